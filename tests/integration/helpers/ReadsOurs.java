import java.io.FileInputStream;
import java.io.ObjectInputStream;
import java.io.PrintStream;
import java.lang.reflect.Modifier;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Reads every stream of a directory as a process of the Spark on the class path does. A line per file: name, tab, toString, tab, all that
 * is in the object as far as its class serializes it; or name, tab, "FAILED", tab, the exception.
 */
public class ReadsOurs {
  public static void main(String[] arguments) throws Exception {
    PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
    List<Path> files = new ArrayList<>();
    try (var found = Files.list(Path.of(arguments[0]))) {
      found.filter(path -> path.toString().endsWith(".bin")).sorted().forEach(files::add);
    }
    for (Path file : files) {
      String name = file.getFileName().toString().replaceFirst("\\.bin$", "");
      try (var in = new ObjectInputStream(new FileInputStream(file.toFile()))) {
        Object read = in.readObject();
        out.println(plain(name + "\t" + read + "\t" + show(read)));
      } catch (Throwable failed) {
        out.println(plain(name + "\tFAILED\t" + failed));
      }
    }
  }

  static String plain(String text) {
    return text.replace("\n", "\\n");
  }

  static String show(Object value) throws Exception {
    if (value == null) return "null";
    Class<?> type = value.getClass();
    if (value instanceof scala.Option) {
      scala.Option<?> option = (scala.Option<?>) value;
      if (option.isEmpty()) return value == Class.forName("scala.None$").getField("MODULE$").get(null) ? "None" : "ANOTHER None";
      return "Some(" + show(option.get()) + ")";
    }
    if (type.getName().endsWith("$")) {
      return value == type.getField("MODULE$").get(null) ? type.getSimpleName() : "ANOTHER " + type.getSimpleName();
    }
    if (value instanceof Throwable) return value.toString();
    if (value instanceof scala.collection.Map) {
      TreeMap<String, String> sorted = new TreeMap<>();
      var entries = ((scala.collection.Iterable<?>) value).iterator();
      while (entries.hasNext()) {
        var entry = (scala.Tuple2<?, ?>) entries.next();
        sorted.put(show(entry._1()), show(entry._2()));
      }
      return "Map" + sorted;
    }
    if (value instanceof scala.collection.Iterable) {
      List<String> all = new ArrayList<>();
      var elements = ((scala.collection.Iterable<?>) value).iterator();
      while (elements.hasNext()) all.add(show(elements.next()));
      return "Seq" + all;
    }
    if (value instanceof Object[]) {
      List<String> all = new ArrayList<>();
      for (Object one : (Object[]) value) all.add(show(one));
      return "Array" + all;
    }
    if (!type.getName().startsWith("org.apache.spark.")) return type.getSimpleName() + " " + value;
    TreeSet<String> fields = new TreeSet<>();
    for (Class<?> part = type; part != Object.class; part = part.getSuperclass()) {
      for (var field : part.getDeclaredFields()) {
        if ((field.getModifiers() & (Modifier.STATIC | Modifier.TRANSIENT)) != 0) continue;
        field.setAccessible(true);
        fields.add(field.getName() + "=" + show(field.get(value)));
      }
    }
    return type.getSimpleName() + fields;
  }
}
