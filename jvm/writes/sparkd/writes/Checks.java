package sparkd.writes;

import java.io.IOException;
import java.net.URI;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import org.apache.spark.SparkContext;
import org.apache.spark.SparkContext$;
import org.apache.spark.sql.SaveMode;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.SparkSessionExtensions;
import org.apache.spark.sql.SparkSessionExtensionsProvider;
import org.apache.spark.sql.catalyst.catalog.CatalogTable;
import org.apache.spark.sql.catalyst.catalog.HiveTableRelation;
import org.apache.spark.sql.catalyst.catalog.SessionCatalog;
import org.apache.spark.sql.catalyst.plans.logical.Command;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.catalyst.streaming.WriteToStream;
import org.apache.spark.sql.execution.command.CreateDataSourceTableAsSelectCommand;
import org.apache.spark.sql.execution.datasources.InsertIntoHadoopFsRelationCommand;
import org.apache.spark.sql.execution.datasources.LogicalRelation;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.Option;
import scala.runtime.BoxedUnit;
import sparkd.common.Attempt;
import sparkd.common.Scala;
import sparkd.writes.plans.FileWrites;
import sparkd.writes.repetition.UnrepeatableWrites;
import sparkd.writes.staging.AbandonedWrites;
import sparkd.writes.staging.CommitProtocol;
import sparkd.writes.staging.TableOverwrites;
import sparkd.writes.streams.DriverCheckpoints;

/**
 * Inspects each analyzed plan before Spark executes it.
 *
 * Spark loads this class through META-INF/services. PySpark 3.5 does not, so sparkd_pyspark.py adds it to spark.sql.extensions.
 * The errors are not AnalysisExceptions, because programs catch those to detect that their output already exists.
 */
public class Checks implements SparkSessionExtensionsProvider {
    private static final Logger LOG = LoggerFactory.getLogger(Checks.class);

    @Override
    public BoxedUnit apply(SparkSessionExtensions extensions) {
        Option<SparkContext> context = SparkContext$.MODULE$.getActive();
        if (context.isDefined()) {
            StockS3.replace(context.get().hadoopConfiguration());
        }
        extensions.injectPostHocResolutionRule(TableOverwrites::new);
        extensions.injectCheckRule(session -> plan -> {
            plan.foreach(node -> {
                try {
                    check(session, node);
                } catch (IOException error) {
                    throw Scala.rethrow(error);
                }
                return BoxedUnit.UNIT;
            });
            return BoxedUnit.UNIT;
        });
        return BoxedUnit.UNIT;
    }

    private static void check(SparkSession session, LogicalPlan node) throws IOException {
        if (node instanceof InsertIntoHadoopFsRelationCommand write) {
            prepareWrite(session, write);
        } else if (node instanceof CreateDataSourceTableAsSelectCommand create) {
            prepareNewTable(session, create.table());
        } else if (node instanceof WriteToStream stream) {
            DriverCheckpoints.check(session, stream, Attempt.CURRENT);
        } else if (node instanceof LogicalRelation relation && relation.catalogTable().isDefined()) {
            requireAccess(relation.catalogTable().get());
        } else if (node instanceof HiveTableRelation relation) {
            requireAccess(relation.tableMeta());
        }
        if (node instanceof Command || node instanceof WriteToStream) {
            StockS3.warnIfSelected(session.sparkContext().hadoopConfiguration());
        }
        if (node instanceof Command) {
            UnrepeatableWrites.beforeCommand(session, node);
        }
    }

    private static void prepareWrite(SparkSession session, InsertIntoHadoopFsRelationCommand write) throws IOException {
        CommitProtocol.activate(session.sessionState().conf());
        Path output = localPath(write.outputPath().toUri());
        if (output != null && (write.mode() == SaveMode.ErrorIfExists || write.mode() == SaveMode.Ignore)) {
            AbandonedWrites.requireNoRemains(output, Attempt.CURRENT);
        }
    }

    /** Spark requires an empty directory for a new managed table, and in some modes for a table with its own location. */
    private static void prepareNewTable(SparkSession session, CatalogTable table) throws IOException {
        SessionCatalog catalog = session.sessionState().catalog();
        if (catalog.tableExists(table.identifier())) {
            return;
        }
        boolean isManaged = table.storage().locationUri().isEmpty();
        Path directory = localPath(FileWrites.directoryOfNewTable(catalog, table).toUri());
        if (directory != null && isManaged) {
            AbandonedWrites.requireNoRemains(directory, Attempt.CURRENT);
        } else if (directory != null) {
            AbandonedWrites.removeEarlierAttempts(directory, Attempt.CURRENT);
        }
    }

    /** Hadoop reports a path below a private directory as missing, and Spark reads a missing partition as empty. */
    private static void requireAccess(CatalogTable table) throws IOException {
        Path directory = table.storage().locationUri().isDefined() ? localPath(table.location()) : null;
        if (directory == null) {
            return;
        }
        try {
            Files.getLastModifiedTime(directory.resolve("."));
        } catch (AccessDeniedException error) {
            throw new IOException("Permission denied: the account " + System.getProperty("user.name") + " cannot read " + directory
                    + ", the directory of the table " + table.identifier().unquotedString() + ". Its owner must grant access. "
                    + "See \"Share tables\" in the manual.");
        } catch (IOException error) {
            // A new table may have no directory yet, and a table can be a single file.
            LOG.debug("Cannot check the access to {}: {}", directory, error.toString());
        }
    }

    /** Returns the path of a file: URL, or null for any other URL. */
    private static Path localPath(URI location) {
        return "file".equals(location.getScheme()) ? Paths.get(location.getPath()) : null;
    }
}
