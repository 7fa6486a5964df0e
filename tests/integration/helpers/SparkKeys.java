import java.lang.reflect.Method;

/** Prints what the configuration objects of a Spark call their keys: OBJECT METHOD KEY, with tabs between. Arguments: names of objects. */
public class SparkKeys {
    public static void main(String[] objects) throws Exception {
        String home = "org.apache.spark.internal.config.";
        Class<?> entry = Class.forName(home + "ConfigEntry");
        for (String name : objects) {
            Class<?> type = Class.forName(home + name);
            Object object = type.getField("MODULE$").get(null);
            for (Method method : type.getMethods()) {
                if (method.getParameterCount() == 0 && entry.isAssignableFrom(method.getReturnType())) {
                    System.out.println(name + "\t" + method.getName() + "\t" + entry.getMethod("key").invoke(method.invoke(object)));
                }
            }
        }
    }
}
