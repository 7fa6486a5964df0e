import java.io.File;
import java.io.FileOutputStream;
import java.io.ObjectOutputStream;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Writes Scala's collections, as the Scala on the class path does, into a directory: one stream per file. */
public class ScalaWrites {
  static Object call(Object target, Class<?> of, String name, Object... arguments) throws Exception {
    for (var method : of.getMethods()) {
      if (method.getName().equals(name) && method.getParameterCount() == arguments.length && fits(method.getParameterTypes(), arguments)) {
        return method.invoke(target, arguments);
      }
    }
    throw new NoSuchMethodException(of + "." + name);
  }

  static boolean fits(Class<?>[] types, Object[] arguments) {
    for (int n = 0; n < types.length; n++) {
      Class<?> type = types[n] == int.class ? Integer.class : types[n];
      if (arguments[n] != null && !type.isInstance(arguments[n])) return false;
    }
    return true;
  }

  static Object module(String name) throws Exception {
    return Class.forName(name + "$").getField("MODULE$").get(null);
  }

  /** Builds with the companion's builder: newBuilder, addOne or $plus$eq, result. */
  static Object built(String companion, List<?> elements) throws Exception {
    Object owner = module(companion);
    Object builder = call(owner, owner.getClass(), "newBuilder");
    Class<?> type = Class.forName("scala.collection.mutable.Builder");
    for (Object one : elements) call(builder, type, "$plus$eq", one);
    return call(builder, type, "result");
  }

  static List<Object> numbers(int from, int to) {
    List<Object> all = new ArrayList<>();
    for (int n = from; n < to; n++) all.add(n);
    return all;
  }

  static List<Object> entries(int count) {
    List<Object> all = new ArrayList<>();
    for (int n = 0; n < count; n++) all.add(new scala.Tuple2<Object, Object>("k" + n, n));
    return all;
  }

  public static void main(String[] arguments) throws Exception {
    boolean old = arguments[1].equals("2.12");
    Map<String, Object> all = new LinkedHashMap<>();
    for (String name : new String[] {"immutable.List", "immutable.Vector", "mutable.ArrayBuffer"}) {
      for (int size : new int[] {0, 1, 5}) {
        all.put("seq-" + name + "-" + size, built("scala.collection." + name, numbers(0, size)));
      }
    }
    for (int size : new int[] {32, 33, 1025}) {
      all.put("seq-immutable.Vector-" + size, built("scala.collection.immutable.Vector", numbers(0, size)));
    }
    Class<?> vector = Class.forName("scala.collection.immutable.Vector");
    Object changed = built("scala.collection.immutable.Vector", numbers(0, 1500));
    if (old) {
      // Leaves the focus in the middle, and dirty.
      changed = call(changed, vector, "updateAt", 700, 700);
      changed = call(changed, vector, "updateAt", 3, 3);
    }
    changed = call(changed, vector, "drop", 40);
    changed = call(changed, vector, "dropRight", 60);
    all.put("from40-immutable.Vector-1400", changed);
    for (String name : new String[] {"immutable.Map", "mutable.HashMap", "immutable.HashMap", "mutable.LinkedHashMap"}) {
      for (int size : new int[] {0, 1, 2, 3, 4, 5, 40}) {
        all.put("map-" + name + "-" + size, built("scala.collection." + name, entries(size)));
      }
    }
    for (int size : new int[] {0, 3, 5}) {
      Object map = built("scala.collection.immutable.Map", entries(size));
      scala.Function1<Object, Object> missing = (scala.Function1<Object, Object> & java.io.Serializable) key -> 0;
      all.put("map-immutable.Map.withDefault-" + size, call(map, Class.forName("scala.collection.immutable.Map"), "withDefault", missing));
    }
    Object predef = module("scala.Predef");
    Object[] words = {"0", "1", "2"};
    if (old) {
      all.put("text-mutable.WrappedArray-3", call(predef, predef.getClass(), "wrapRefArray", (Object) words));
      Object ints = call(predef, predef.getClass(), "wrapIntArray", (Object) new int[] {0, 1, 2});
      all.put("seq-mutable.WrappedArray.ofInt-3", ints);
      Object wrapper = module("scala.collection.JavaConverters");
      all.put("text-wrapped-3", call(wrapper, wrapper.getClass(), "asScalaBuffer", new ArrayList<>(List.of(words))));
      all.put("seq-mutable.ArraySeq-5", built("scala.collection.mutable.ArraySeq", numbers(0, 5)));
    } else {
      Object arrays = module("scala.collection.immutable.ArraySeq");
      all.put("text-immutable.ArraySeq-3", call(arrays, arrays.getClass(), "unsafeWrapArray", (Object) words));
      all.put("seq-immutable.ArraySeq.ofInt-3", call(arrays, arrays.getClass(), "unsafeWrapArray", (Object) new int[] {0, 1, 2}));
      Object mutable = module("scala.collection.mutable.ArraySeq");
      all.put("text-mutable.ArraySeq-3", call(mutable, mutable.getClass(), "make", (Object) words));
    }
    Object range = module("scala.collection.immutable.Range");
    all.put("seq-immutable.Range-5", call(range, range.getClass(), "apply", 0, 5));
    all.put("seq-immutable.Range.inclusive-5", call(range, range.getClass(), "inclusive", 0, 4));
    for (var entry : all.entrySet()) {
      try (var out = new ObjectOutputStream(new FileOutputStream(new File(arguments[0], entry.getKey() + ".bin")))) {
        out.writeObject(entry.getValue());
      }
    }
  }
}
