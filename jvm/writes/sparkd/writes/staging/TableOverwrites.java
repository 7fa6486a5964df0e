package sparkd.writes.staging;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.apache.hadoop.fs.Path;
import org.apache.spark.sql.SaveMode;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.catalyst.catalog.CatalogTable;
import org.apache.spark.sql.catalyst.catalog.CatalogTableType;
import org.apache.spark.sql.catalyst.catalog.SessionCatalog;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.catalyst.rules.Rule;
import org.apache.spark.sql.execution.datasources.InsertIntoHadoopFsRelationCommand;
import org.apache.spark.sql.types.MetadataBuilder;
import org.apache.spark.sql.types.StructField;
import org.apache.spark.sql.types.StructType;
import scala.Tuple2;
import scala.collection.immutable.Map;
import sparkd.common.Scala;
import sparkd.common.Switches;
import sparkd.writes.plans.FileWrites;
import sparkd.writes.plans.Sources;
import sparkd.writes.plans.Target;
import sparkd.writes.plans.WriteCommands;

/**
 * Turns saveAsTable in the mode overwrite into INSERT OVERWRITE if the table keeps its definition.
 *
 * Spark would drop the table before the query runs, so a failure would lose the old rows. Before Spark 4.1, the DataFrame writer drops the
 * table before any plan exists. Another definition cannot be stored together with its rows, because the catalog has no such transaction.
 */
public final class TableOverwrites extends Rule<LogicalPlan> {
    private static final String COMMAND = "SaveAsV1TableCommand";

    private final SparkSession session;

    public TableOverwrites(SparkSession session) {
        this.session = session;
    }

    @Override
    public LogicalPlan apply(LogicalPlan plan) {
        if (!plan.nodeName().equals(COMMAND) || Scala.<SaveMode>call(plan, "mode") != SaveMode.Overwrite) {
            return plan;
        }
        try {
            LogicalPlan insert = convert(Scala.call(plan, "tableDesc"), Scala.call(plan, "query"));
            return insert == null ? plan : insert;
        } catch (IOException error) {
            throw Scala.rethrow(error);
        }
    }

    /** Returns the equivalent INSERT OVERWRITE, or null if there is none. */
    private LogicalPlan convert(CatalogTable requested, LogicalPlan query) throws IOException {
        SessionCatalog catalog = session.sessionState().catalog();
        boolean isEnabled = Switches.isEnabled(Overwrite.KEY, session, WriteCommands.ignoreCase(requested.storage().properties()));
        if (!isEnabled || !FileWrites.hasFileFormat(session, requested) || !catalog.tableExists(requested.identifier())) {
            return null;
        }
        CatalogTable existing = Scala.call(catalog, "getTableRawMetadata", requested.identifier());
        if (!hasSameStorage(existing, requested) || !hasSameColumns(existing, query.schema())) {
            return null;
        }
        // Spark keeps an external table's files when it drops the table, including the partitions that the new rows do not replace.
        if (existing.tableType().equals(CatalogTableType.EXTERNAL()) && !existing.partitionSchema().isEmpty()) {
            return null;
        }
        if (Sources.reads(query, Target.ofTable(existing))) {
            return null; // Spark rejects this command with its own error.
        }
        String text = "INSERT OVERWRITE TABLE " + existing.identifier().quotedString() + " BY NAME SELECT 1";
        LogicalPlan template = Scala.call(session.sessionState().sqlParser(), "parsePlan", text);
        LogicalPlan statement = template.mapChildren(placeholder -> query);
        LogicalPlan analyzed = session.sessionState().analyzer().execute(statement);
        return analyzed instanceof InsertIntoHadoopFsRelationCommand insert ? withStaticOverwrite(insert) : null;
    }

    private boolean hasSameStorage(CatalogTable existing, CatalogTable requested) throws IOException {
        Path directory = FileWrites.directoryOfNewTable(session.sessionState().catalog(), requested);
        return existing.tableType().equals(requested.tableType())
                && existing.provider().exists(requested.provider().get()::equalsIgnoreCase)
                && Target.ofPath(directory).location().equals(Target.ofTable(existing).location())
                && Scala.callForList(existing, "partitionColumnNames").equals(Scala.callForList(requested, "partitionColumnNames"))
                && existing.bucketSpec().equals(requested.bucketSpec())
                && requested.properties().isEmpty()
                && existing.storage().properties().equals(requested.storage().properties());
    }

    /** A table lists its partition columns last. */
    private static boolean hasSameColumns(CatalogTable existing, StructType schema) {
        List<String> partitionNames = Scala.callForList(existing, "partitionColumnNames");
        List<StructField> fields = new ArrayList<>(List.of(schema.fields()));
        fields.sort(Comparator.comparingInt(field -> partitionNames.indexOf(field.name())));
        return describe(fields).equals(describe(List.of(existing.schema().fields())));
    }

    /** Returns the properties of columns that affect their readers. ML pipelines read a column's metadata. */
    private static List<List<Object>> describe(List<StructField> fields) {
        List<List<Object>> descriptions = new ArrayList<>();
        for (StructField field : fields) {
            MetadataBuilder metadata = new MetadataBuilder().withMetadata(field.metadata()).remove("comment");
            descriptions.add(List.of(field.name(), field.dataType().catalogString(), metadata.build()));
        }
        return descriptions;
    }

    /** saveAsTable replaces all partitions of a managed table, even if the session selects dynamic overwrites. */
    private static LogicalPlan withStaticOverwrite(InsertIntoHadoopFsRelationCommand insert) {
        Map<String, String> options = WriteCommands.ignoreCase(insert.options()).$plus(new Tuple2<>("partitionOverwriteMode", "static"));
        Object[] arguments = new Object[insert.productArity()];
        for (int index = 0; index < arguments.length; index++) {
            arguments[index] = insert.productElement(index) == insert.options() ? options : insert.productElement(index);
        }
        return insert.makeCopy(arguments);
    }
}
