package sparkd.writes.plans;

import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;
import org.apache.hadoop.fs.Path;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.catalyst.util.CaseInsensitiveMap;
import org.apache.spark.sql.execution.datasources.LogicalRelation;
import org.apache.spark.sql.execution.datasources.jdbc.JDBCRelation;
import org.apache.spark.sql.sources.DataSourceRegister;

/** Identifies the targets of data sources that are addressed by their options, such as JDBC and a Delta Lake path. */
final class DataSourceWrites {
    /** The options in which common data sources expect the target's name. Other options can contain credentials. */
    private static final List<String> NAME_OPTIONS = List.of("dbtable", "table", "topic", "collection", "path");

    private DataSourceWrites() {}

    static Target targetOf(Object provider, CaseInsensitiveMap<String> options) throws IOException {
        if (isDelta(provider) && options.contains("path")) {
            return Target.ofPath(new Path(options.get("path").get()));
        }
        if (options.contains("url") && options.contains("dbtable")) {
            return jdbcTarget(options);
        }
        String format = provider instanceof DataSourceRegister source ? source.shortName() : provider.getClass().getName();
        for (String option : NAME_OPTIONS) {
            if (options.contains(option)) {
                return new Target(Target.withoutLogin(options.get(option).get()) + " (" + format + ")", null, null);
            }
        }
        return new Target("the data source " + format, null, null);
    }

    static Target jdbcTarget(CaseInsensitiveMap<String> options) {
        String table = options.get("dbtable").get();
        return new Target("the database table " + table, null, options.get("url").get() + " " + table);
    }

    static boolean isDelta(Object implementation) {
        String name = implementation.getClass().getName();
        return name.startsWith("org.apache.spark.sql.delta.") || name.startsWith("io.delta.");
    }

    /** Returns whether a query may read the target of a data source whose relations have no location. */
    static boolean readsOwnTarget(LogicalPlan query, Object provider, CaseInsensitiveMap<String> options) {
        for (LogicalPlan leaf : Sources.leavesOf(query)) {
            if (!(leaf instanceof LogicalRelation source)) {
                continue;
            }
            if (source.relation() instanceof JDBCRelation jdbc) {
                if (mentionsTable(jdbc, options)) {
                    return true;
                }
            } else if (!isDelta(provider) && source.relation().getClass().getPackageName().equals(provider.getClass().getPackageName())) {
                // The relation of a third party's data source does not reveal its table.
                return true;
            }
        }
        return false;
    }

    /** A JDBC source can be any query, so every mention of the table's name on the same server counts. */
    private static boolean mentionsTable(JDBCRelation source, CaseInsensitiveMap<String> options) {
        if (!options.contains("url") || !options.contains("dbtable")) {
            return false;
        }
        if (!withoutParameters(source.jdbcOptions().url()).equals(withoutParameters(options.get("url").get()))) {
            return false;
        }
        String unqualifiedName = options.get("dbtable").get().replaceFirst("^.*\\.", "").replaceAll("[\"`\\[\\]]", "");
        Pattern mention = Pattern.compile("(?<!\\w)" + Pattern.quote(unqualifiedName) + "(?!\\w)", Pattern.CASE_INSENSITIVE);
        return mention.matcher(source.jdbcOptions().tableOrQuery()).find();
    }

    private static String withoutParameters(String url) {
        return url.replaceFirst("[?;].*", "");
    }
}
