package sparkd.writes;

import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.List;
import scala.collection.Iterable;
import scala.collection.Iterator;

/** Calls Spark's methods whose signatures differ between its versions. In particular, Seq is another class in Scala 2.12 than in 2.13. */
public final class Scala {
    private Scala() {}

    /** Returns the public method with a name and a number of parameters, or null. */
    static Method findMethod(Object target, String name, int parameters) {
        for (Method method : target.getClass().getMethods()) {
            if (method.getName().equals(name) && method.getParameterCount() == parameters) {
                return method;
            }
        }
        return null;
    }

    /** Calls a method, and throws its exception unchanged, as Scala code does. */
    @SuppressWarnings("unchecked")
    public static <T> T call(Object target, String name, Object... arguments) {
        Method method = findMethod(target, name, arguments.length);
        if (method == null) {
            throw new NoSuchMethodError(target.getClass().getName() + "." + name);
        }
        try {
            return (T) method.invoke(target, arguments);
        } catch (InvocationTargetException error) {
            throw rethrow(error.getCause());
        } catch (IllegalAccessException error) {
            throw new IllegalStateException(error);
        }
    }

    /** Calls a method that returns a Seq. */
    public static <T> List<T> callForList(Object target, String name, Object... arguments) {
        Iterable<T> sequence = call(target, name, arguments);
        List<T> elements = new ArrayList<>();
        for (Iterator<T> iterator = sequence.iterator(); iterator.hasNext(); ) {
            elements.add(iterator.next());
        }
        return elements;
    }

    /** Throws a checked exception from a method whose Scala declaration lists none. */
    @SuppressWarnings("unchecked")
    static <E extends Throwable> RuntimeException rethrow(Throwable error) throws E {
        throw (E) error;
    }
}
