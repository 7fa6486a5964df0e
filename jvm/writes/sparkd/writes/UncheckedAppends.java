package sparkd.writes;

import java.net.URI;
import org.apache.spark.sql.SaveMode;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.catalyst.catalog.CatalogTable;
import org.apache.spark.sql.catalyst.plans.logical.AppendData;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.catalyst.util.CaseInsensitiveMap;
import org.apache.spark.sql.catalyst.util.CaseInsensitiveMap$;
import org.apache.spark.sql.execution.datasources.InsertIntoHadoopFsRelationCommand;
import org.apache.spark.sql.execution.datasources.SaveIntoDataSourceCommand;
import scala.collection.immutable.Map;

/** Warns about the appends of a repeated attempt that RepeatedAppends cannot compare, such as those to S3, Delta Lake or Iceberg. */
final class UncheckedAppends {
    /** Delta Lake skips a repeated write that has this option or property. It is never set automatically, because it can lose rows. */
    private static final String TRANSACTION_OPTION = "txnAppId";
    private static final String TRANSACTION_PROPERTY = "spark.databricks.delta.write.txnAppId";

    private UncheckedAppends() {}

    static void warnIfRepeated(SparkSession session, LogicalPlan node, Attempt attempt) {
        if (attempt.isRepetition()) {
            warn(session, describeTarget(session, node), attempt);
        }
    }

    /** Warns about a repeated attempt's append to `target`, unless that is null. */
    static void warn(SparkSession session, String target, Attempt attempt) {
        if (target != null && attempt.isRepetition() && RunningQuery.isBatch(session) && Switches.isEnabled(RepeatedAppends.KEY, session)) {
            attempt.notices.warn("Attempt " + attempt.number + " appends to " + target + ", where sparkd cannot detect the rows of an "
                    + "earlier attempt, so rows may be repeated. Overwrite one partition, or identify the Delta Lake transaction. "
                    + RepeatedAppends.RECIPES);
        }
    }

    /** Returns the target of an append that is not compared, or null for any other plan. The text contains no credentials. */
    private static String describeTarget(SparkSession session, LogicalPlan node) {
        if (node instanceof InsertIntoHadoopFsRelationCommand) {
            InsertIntoHadoopFsRelationCommand write = (InsertIntoHadoopFsRelationCommand) node;
            URI output = write.outputPath().toUri();
            return write.mode() == SaveMode.Append && Checks.localPath(output) == null ? withoutLogin(output.toString()) : null;
        }
        if (node instanceof AppendData) {
            AppendData append = (AppendData) node;
            return hasTransaction(session, append.writeOptions()) ? null : withoutLogin(append.table().name());
        }
        if (node instanceof SaveIntoDataSourceCommand) {
            SaveIntoDataSourceCommand save = (SaveIntoDataSourceCommand) node;
            if (save.mode() != SaveMode.Append || hasTransaction(session, save.options())) {
                return null;
            }
            CaseInsensitiveMap<String> options = CaseInsensitiveMap$.MODULE$.apply(save.options());
            return options.contains("path") ? withoutLogin(options.get("path").get()) : save.dataSource().getClass().getSimpleName();
        }
        // Spark can be built without Hive's classes.
        if (node.nodeName().equals("InsertIntoHiveTable") && !Scala.<Boolean>call(node, "overwrite")) {
            return "the Hive table " + Scala.<CatalogTable>call(node, "table").identifier().unquotedString();
        }
        return null;
    }

    private static boolean hasTransaction(SparkSession session, Map<String, String> options) {
        return CaseInsensitiveMap$.MODULE$.apply(options).contains(TRANSACTION_OPTION)
                || session.sessionState().conf().contains(TRANSACTION_PROPERTY);
    }

    private static String withoutLogin(String url) {
        return url.replaceFirst("://[^/]*@", "://");
    }
}
