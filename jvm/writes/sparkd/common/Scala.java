package sparkd.common;

import java.lang.invoke.MethodType;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.spark.sql.catalyst.trees.TreeNode;
import scala.collection.Iterable;
import scala.collection.Iterator;
import scala.runtime.BoxedUnit;

/** Calls Spark's methods whose signatures differ between its versions. In particular, Seq is another class in Scala 2.12 than in 2.13. */
public final class Scala {
    private Scala() {}

    /** Calls the only public method that has a name and accepts the arguments. Throws its exception unchanged, as Scala code does. */
    @SuppressWarnings("unchecked")
    public static <T> T call(Object target, String name, Object... arguments) {
        try {
            return (T) findMethod(target.getClass(), name, arguments).invoke(target, arguments);
        } catch (InvocationTargetException error) {
            throw rethrow(error.getCause());
        } catch (IllegalAccessException error) {
            throw new IllegalStateException(error);
        }
    }

    private static Method findMethod(Class<?> type, String name, Object[] arguments) {
        Method match = null;
        for (Method method : type.getMethods()) {
            if (!method.getName().equals(name) || !accepts(method, arguments)) {
                continue;
            }
            // Methods that differ only in their return type have the same implementation.
            if (match != null && !Arrays.equals(match.getParameterTypes(), method.getParameterTypes())) {
                throw new NoSuchMethodError(type.getName() + "." + name + " is ambiguous: " + match + " and " + method);
            }
            match = method;
        }
        if (match == null) {
            throw new NoSuchMethodError(type.getName() + "." + name);
        }
        return match;
    }

    private static boolean accepts(Method method, Object[] arguments) {
        if (method.getParameterCount() != arguments.length) {
            return false;
        }
        MethodType boxed = MethodType.methodType(void.class, method.getParameterTypes()).wrap();
        for (int index = 0; index < arguments.length; index++) {
            if (arguments[index] != null && !boxed.parameterType(index).isInstance(arguments[index])) {
                return false;
            }
        }
        return true;
    }

    /** Calls a method that returns a Seq. */
    public static <T> List<T> callForList(Object target, String name, Object... arguments) {
        return toList(call(target, name, arguments));
    }

    public static <T> List<T> toList(Iterable<T> sequence) {
        List<T> elements = new ArrayList<>();
        for (Iterator<T> iterator = sequence.iterator(); iterator.hasNext(); ) {
            elements.add(iterator.next());
        }
        return elements;
    }

    /** Returns the nodes of a plan or an expression, with each node before its children. */
    public static <T extends TreeNode<T>> List<T> nodesOf(T tree) {
        List<T> nodes = new ArrayList<>();
        tree.foreach(node -> {
            nodes.add(node);
            return BoxedUnit.UNIT;
        });
        return nodes;
    }

    /** Throws a checked exception from a method whose Scala declaration lists none. */
    @SuppressWarnings("unchecked")
    public static <E extends Throwable> RuntimeException rethrow(Throwable error) throws E {
        throw (E) error;
    }
}
