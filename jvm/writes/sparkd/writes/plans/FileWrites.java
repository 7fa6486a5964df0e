package sparkd.writes.plans;

import java.io.IOException;
import java.util.List;
import org.apache.hadoop.fs.Path;
import org.apache.spark.sql.SaveMode;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.catalyst.catalog.CatalogTable;
import org.apache.spark.sql.catalyst.catalog.ExternalCatalogUtils;
import org.apache.spark.sql.catalyst.catalog.SessionCatalog;
import org.apache.spark.sql.catalyst.expressions.Attribute;
import org.apache.spark.sql.catalyst.util.CaseInsensitiveMap;
import org.apache.spark.sql.execution.datasources.DataSource;
import org.apache.spark.sql.execution.datasources.FileFormat;
import org.apache.spark.sql.execution.datasources.InsertIntoHadoopFsRelationCommand;
import org.apache.spark.sql.execution.datasources.v2.FileDataSourceV2;
import scala.Option;
import sparkd.common.Scala;
import sparkd.writes.plans.Write.Effect;

/** Describes the writes in Spark's built-in file formats, such as Parquet and CSV. */
public final class FileWrites {
    private FileWrites() {}

    static Write describe(InsertIntoHadoopFsRelationCommand insert) throws IOException {
        Target target = Target.ofPath(targetDirectory(insert));
        if (insert.catalogTable().isDefined()) {
            target = target.withLabel(insert.catalogTable().get().identifier().unquotedString());
        }
        Effect effect = Effect.UNREPEATABLE;
        if (insert.mode() == SaveMode.Overwrite && !Sources.reads(insert.query(), target)) {
            effect = replacesTargetDirectory(insert) ? Effect.REPLACES_ALL : Effect.REPEATABLE;
        }
        // On other file systems, the next attempt would take the staged files for existing output, and would write nothing.
        boolean hasLastingRemains = insert.mode() == SaveMode.Ignore && target.localPath() == null;
        String stagedOutput = hasLastingRemains ? null : Target.ofPath(insert.outputPath()).location();
        return new Write(target, effect, WriteCommands.ignoreCase(insert.options()), stagedOutput);
    }

    /**
     * Describes the creation of a table, or returns null if the nested write describes the command.
     * The nested write of a new table is always an overwrite, whichever mode the program has requested.
     */
    static Write describeCreation(SparkSession session, CatalogTable table, SaveMode mode) throws IOException {
        SessionCatalog catalog = session.sessionState().catalog();
        if (mode == SaveMode.Overwrite || catalog.tableExists(table.identifier())) {
            return null;
        }
        Target directory = Target.ofPath(directoryOfNewTable(catalog, table));
        CaseInsensitiveMap<String> options = WriteCommands.ignoreCase(table.storage().properties());
        return new Write(directory.withLabel(table.identifier().unquotedString()), Effect.UNREPEATABLE, options, directory.location());
    }

    public static Path directoryOfNewTable(SessionCatalog catalog, CatalogTable table) {
        return new Path(table.storage().locationUri().isDefined() ? table.location() : catalog.defaultTablePath(table.identifier()));
    }

    /** Returns whether a table has one of Spark's built-in file formats. */
    public static boolean hasFileFormat(SparkSession session, CatalogTable table) {
        if (table.provider().isEmpty() || table.provider().get().equalsIgnoreCase("hive")) {
            return false;
        }
        Class<?> provider = DataSource.lookupDataSource(table.provider().get(), session.sessionState().conf());
        return FileFormat.class.isAssignableFrom(provider) || FileDataSourceV2.class.isAssignableFrom(provider);
    }

    /** Returns the directory that receives all rows: the output, or the directory of a static partition. */
    public static Path targetDirectory(InsertIntoHadoopFsRelationCommand insert) {
        Path directory = insert.outputPath();
        List<Attribute> partitionColumns = Scala.callForList(insert, "partitionColumns");
        for (Attribute column : partitionColumns) {
            Option<String> value = insert.staticPartitions().get(column.name());
            if (value.isDefined()) {
                directory = directory.suffix("/" + ExternalCatalogUtils.getPartitionPathString(column.name(), value.get()));
            }
        }
        return directory;
    }

    /** Returns whether a write replaces all rows in its target directory. */
    public static boolean replacesTargetDirectory(InsertIntoHadoopFsRelationCommand insert) {
        return insert.mode() == SaveMode.Overwrite && !insert.dynamicPartitionOverwrite();
    }
}
