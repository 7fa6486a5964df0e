package sparkd.common;

import org.apache.hadoop.conf.Configuration;
import org.apache.spark.SparkEnv;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.catalyst.util.CaseInsensitiveMap;

/** Reads the Spark properties that turn a protection off. Each has the default true. */
public final class Switches {
    private Switches() {}

    /** Reads a property for a write. Spark copies a SQL session's properties and a write's options into `conf`. */
    public static boolean isEnabled(String key, Configuration conf) {
        SparkEnv env = SparkEnv.get();
        String applicationValue = env == null ? "true" : env.conf().get(key, "true");
        return !isFalse(conf.get(key, applicationValue));
    }

    /** Reads a property for a write whose options take precedence over the session. */
    public static boolean isEnabled(String key, SparkSession session, CaseInsensitiveMap<String> options) {
        return options.contains(key) ? !isFalse(options.get(key).get()) : isEnabled(key, session);
    }

    public static boolean isEnabled(String key, SparkSession session) {
        return !isFalse(session.sessionState().conf().getConfString(key, "true"));
    }

    private static boolean isFalse(String value) {
        return value.trim().equalsIgnoreCase("false");
    }
}
