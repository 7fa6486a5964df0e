import java.io.*;
import java.lang.reflect.*;
import java.nio.charset.StandardCharsets;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.TimeUnit;

/** Java's side of test_java_peer.py. `write DIR` writes NAME.bin and NAME.txt; `read DIR` reads each .bin, writes .txt and .again. */
public class JavaPeer {
  enum Colour { RED, GREEN { @Override int mixed() { return 2; } }; int mixed() { return 1; } }

  static class Base implements Serializable {
    private static final long serialVersionUID = 11L;
    private int number = 7;
    private String text = "base";
  }

  static class Odd extends Base {
    private static final long serialVersionUID = 12L;
    private boolean z = true;
    private byte b = -5;
    private char c = '\u20ac';
    private double d = -0.5;
    private float f = 1.25f;
    private int i = Integer.MIN_VALUE;
    private long j = Long.MIN_VALUE;
    private short s = -300;
    private String text = "odd";
    private Object other = this;
    private transient String more = "";

    private void writeObject(ObjectOutputStream out) throws IOException {
      out.defaultWriteObject();
      out.writeInt(more.length());
      out.writeChars(more);
      out.writeObject("between");
      out.writeUTF("last");
    }

    private void readObject(ObjectInputStream in) throws IOException, ClassNotFoundException {
      in.defaultReadObject();
      char[] found = new char[in.readInt()];
      for (int at = 0; at < found.length; at++) found[at] = in.readChar();
      more = new String(found);
      if (!in.readObject().equals("between") || !in.readUTF().equals("last")) throw new StreamCorruptedException("odd");
    }
  }

  static class Point implements Externalizable {
    private static final long serialVersionUID = 13L;
    private int x;
    private Object tag;

    public Point() {}

    @Override public void writeExternal(ObjectOutput out) throws IOException { out.writeInt(x); out.writeObject(tag); }
    @Override public void readExternal(ObjectInput in) throws IOException, ClassNotFoundException { x = in.readInt(); tag = in.readObject(); }
  }

  static class Handler implements InvocationHandler, Serializable {
    private static final long serialVersionUID = 14L;
    private String name = "handler";

    @Override public Object invoke(Object proxy, Method method, Object[] arguments) { return method.getName().equals("toString") ? name : null; }
  }

  record Pair(Object one, int two) implements Serializable {}

  static class Annotating extends ObjectOutputStream {
    Annotating(OutputStream out) throws IOException { super(out); }

    @Override protected void annotateClass(Class<?> type) throws IOException { writeUTF(type.getName()); writeObject("note"); writeInt(1); }
  }

  /** What an object is, as text; the test has the same for what it reads. */
  static class Describer {
    private final IdentityHashMap<Object, Integer> seen = new IdentityHashMap<>();
    private final StringBuilder out = new StringBuilder();

    void describe(Object value) throws IllegalAccessException {
      if (value == null) { out.append("null"); return; }
      if (value instanceof String text) { quote(text); return; }
      if (value instanceof Character unit) { out.append("Character:").append((int) unit); return; }
      if (value instanceof Float || value instanceof Double) {
        out.append(value.getClass().getSimpleName()).append(':').append(Long.toHexString(Double.doubleToLongBits(((Number) value).doubleValue())));
        return;
      }
      if (value instanceof Number || value instanceof Boolean) { out.append(value.getClass().getSimpleName()).append(':').append(value); return; }
      if (value instanceof Enum<?> constant) { out.append(constant.getDeclaringClass().getName()).append('.').append(constant.name()); return; }
      if (value instanceof Class<?> type) { out.append("class ").append(type.getName()); return; }
      Integer known = seen.putIfAbsent(value, seen.size());
      if (known != null) { out.append('#').append(known); return; }
      if (Proxy.isProxyClass(value.getClass())) {
        out.append("proxy");
        for (Class<?> type : value.getClass().getInterfaces()) out.append(' ').append(type.getName());
        out.append('{');
        describe(Proxy.getInvocationHandler(value));
        out.append('}');
        return;
      }
      out.append(value.getClass().getName()).append('{');
      if (value.getClass().isArray()) {
        for (int at = 0; at < Array.getLength(value); at++) { describe(Array.get(value, at)); out.append(','); }
      } else if (value instanceof Date date) {
        out.append(date.getTime());
      } else if (value instanceof Collection<?> all) {
        for (Object entry : all) { describe(entry); out.append(','); }
      } else if (value instanceof Map<?, ?> all) {
        for (Map.Entry<?, ?> entry : all.entrySet()) { describe(entry.getKey()); out.append('='); describe(entry.getValue()); out.append(','); }
      } else {
        fields(value.getClass(), value);
      }
      out.append('}');
    }

    private void fields(Class<?> type, Object value) throws IllegalAccessException {
      if (type == Object.class || type == Record.class) return;
      fields(type.getSuperclass(), value);
      Field[] all = type.getDeclaredFields();
      Arrays.sort(all, Comparator.comparing(Field::getName));
      for (Field field : all) {
        if (Modifier.isStatic(field.getModifiers())) continue;
        field.setAccessible(true);
        out.append(field.getName()).append('=');
        describe(field.get(value));
        out.append(',');
      }
    }

    private void quote(String text) {
      out.append('"');
      if (text.length() > 1000) { out.append(text.length()).append(' ').append(text.hashCode()).append('"'); return; }
      for (char unit : text.toCharArray()) out.append(unit > 32 && unit < 127 ? String.valueOf(unit) : String.format("\\u%04x", (int) unit));
      out.append('"');
    }

    @Override public String toString() { return out.toString(); }
  }

  static String described(Object value) throws Exception {
    Describer describer = new Describer();
    describer.describe(value);
    return describer.toString();
  }

  static byte[] serialized(Object value, boolean annotating) throws IOException {
    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
    try (ObjectOutputStream out = annotating ? new Annotating(bytes) : new ObjectOutputStream(bytes)) { out.writeObject(value); }
    return bytes.toByteArray();
  }

  static Map<String, Object> all() {
    Map<String, Object> all = new LinkedHashMap<>();
    String astral = "a\0\u00fc\u20ac\ud83d\ude00\ud800";
    all.put("strings", new Object[] {"", "plain", astral, "x".repeat(65535), "x".repeat(65536), "\u20ac".repeat(40000), astral});
    all.put("equal", new String[] {new String("one"), new String("one")});
    all.put("boxed", new Object[] {1, -1L, (short) 2, (byte) -3, 'x', 1.5, -2.5f, true, Double.NaN, Float.POSITIVE_INFINITY});
    all.put("arrays", new Object[] {new int[][] {{1, -2}, {}, null}, new long[] {Long.MIN_VALUE}, new byte[300], new char[] {'\ud800'},
      new boolean[] {true, false}, new double[] {0.1}, new float[] {0.1f}, new short[] {-1}, new String[0][0], new int[0]});
    Object[] cycle = new Object[3];
    cycle[0] = cycle;
    cycle[1] = new ArrayList<>(Arrays.asList(cycle, null, "a"));
    cycle[2] = cycle[1];
    all.put("cycle", cycle);
    Map<Object, Object> map = new LinkedHashMap<>();
    for (int at = 0; at < 20; at++) map.put("key" + at, new ArrayList<>(Collections.nCopies(at, at)));
    all.put("collections", new Object[] {map, new ArrayDeque<>(List.of(1, 2)), new LinkedList<>(List.of("a", "b")), new HashMap<>(Map.of("k", "v"))});
    all.put("enums", new Object[] {"RED", Colour.RED, Colour.GREEN, TimeUnit.SECONDS, Colour.RED, "RED", Colour.class});
    all.put("classes", new Object[] {int.class, String.class, int[].class, Runnable.class, Odd.class, ArrayList.class, Colour[].class});
    Odd odd = new Odd();
    Odd large = new Odd();
    large.more = "\u20acuro".repeat(700);
    large.other = odd;
    all.put("odd", new Object[] {odd, large, odd});
    Point point = new Point();
    point.x = 5;
    point.tag = new Object[] {point, "tag"};
    all.put("external", point);
    all.put("proxy", Proxy.newProxyInstance(JavaPeer.class.getClassLoader(), new Class<?>[] {Runnable.class, Comparable.class}, new Handler()));
    all.put("record", new Pair(new Pair(null, 1), 2));
    all.put("date", new Date(1234567890123L));
    return all;
  }

  public static void main(String[] arguments) throws Exception {
    Path folder = Path.of(arguments[1]);
    if (arguments[0].equals("write")) {
      for (Map.Entry<String, Object> entry : all().entrySet()) {
        Files.write(folder.resolve(entry.getKey() + ".bin"), serialized(entry.getValue(), false));
        Files.writeString(folder.resolve(entry.getKey() + ".txt"), described(entry.getValue()), StandardCharsets.US_ASCII);
      }
      Files.write(folder.resolve("annotated.bin"), serialized(all().get("odd"), true));
      Files.writeString(folder.resolve("annotated.txt"), described(all().get("odd")), StandardCharsets.US_ASCII);
      Exception failure = new IllegalStateException("outer", new IOException("inner"));
      Files.write(folder.resolve("throwable.bin"), serialized(failure, false));
      return;
    }
    try (DirectoryStream<Path> files = Files.newDirectoryStream(folder, "*.bin")) {
      for (Path file : files) {
        String stem = file.getFileName().toString().replace(".bin", "");
        String text;
        try (ObjectInputStream in = new ObjectInputStream(new ByteArrayInputStream(Files.readAllBytes(file)))) {
          Object value = in.readObject();
          text = described(value);
          Files.write(folder.resolve(stem + ".again"), serialized(value, false));
        } catch (IOException | ClassNotFoundException failure) {
          text = failure.toString();
        }
        Files.writeString(folder.resolve(stem + ".txt"), text, StandardCharsets.US_ASCII);
      }
    }
  }
}
