package sparkd.writes;

import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.spark.SparkContext;
import org.apache.spark.SparkContext$;
import org.apache.spark.sql.SaveMode;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.catalyst.catalog.ExternalCatalogUtils;
import org.apache.spark.sql.catalyst.expressions.Attribute;
import org.apache.spark.sql.catalyst.expressions.ExprId;
import org.apache.spark.sql.execution.QueryExecution;
import org.apache.spark.sql.execution.SQLExecution;
import org.apache.spark.sql.execution.datasources.InsertIntoHadoopFsRelationCommand;
import org.apache.spark.sql.types.StructType;
import scala.Option;
import scala.runtime.BoxedUnit;

/** The plan of the write that the current thread executes. */
final class RunningQuery implements WritePlan {
    /** A Connect server adds a tag with this prefix to each job. */
    private static final String CONNECT_TAG = "SparkConnect_";

    private final QueryExecution execution;
    private final InsertIntoHadoopFsRelationCommand write;
    private final Path output;
    private final List<Attribute> partitionColumns;
    private RowReader reader;

    private RunningQuery(QueryExecution execution, InsertIntoHadoopFsRelationCommand write, Path output) {
        this.execution = execution;
        this.write = write;
        this.output = output;
        this.partitionColumns = Scala.callForList(write, "partitionColumns");
    }

    /** Returns the plan of the write with a committer's output. Returns null for another kind of write, such as one to a Hive table. */
    static WritePlan findWrite(Path output) {
        QueryExecution execution = findExecution(SQLExecution.EXECUTION_ID_KEY());
        if (execution == null) {
            return null;
        }
        Path table = AbandonedWrites.tableOf(output);
        List<InsertIntoHadoopFsRelationCommand> writes = new ArrayList<>();
        execution.analyzed().foreach(node -> {
            if (node instanceof InsertIntoHadoopFsRelationCommand) {
                writes.add((InsertIntoHadoopFsRelationCommand) node);
            }
            return BoxedUnit.UNIT;
        });
        writes.removeIf(write -> !Paths.get(write.outputPath().toUri().getPath()).equals(table));
        // One statement can have several writes to a table. They are interchangeable only if all are appends.
        boolean isAmbiguous = writes.size() > 1 && writes.stream().anyMatch(write -> write.mode() != SaveMode.Append);
        if (isAmbiguous && writes.stream().anyMatch(write -> write.mode() == SaveMode.Append)) {
            UncheckedAppends.warn(SparkSession.active(), table + " in a statement that also overwrites there", Attempt.CURRENT);
        }
        return writes.isEmpty() || isAmbiguous ? null : new RunningQuery(execution, writes.get(0), output);
    }

    private static QueryExecution findExecution(String idKey) {
        Option<SparkContext> context = SparkContext$.MODULE$.getActive();
        String id = context.isDefined() ? context.get().getLocalProperty(idKey) : null;
        return id == null ? null : SQLExecution.getQueryExecution(Long.parseLong(id));
    }

    /** Returns whether a session's current work is a batch. foreachBatch can use its own threads, so no stream may be active. */
    static boolean isBatch(SparkSession session) {
        Map<?, ?> streams = session.sharedState().activeStreamingQueries();
        String tags = session.sparkContext().getLocalProperty("spark.job.tags");
        return streams.isEmpty() && (tags == null || !tags.contains(CONNECT_TAG));
    }

    @Override
    public boolean isBatch() {
        return isBatch(SparkSession.active());
    }

    @Override
    public boolean isAppend() {
        return write.mode() == SaveMode.Append;
    }

    @Override
    public boolean isRequestedAsAppend() {
        QueryExecution root = findExecution(SQLExecution.EXECUTION_ROOT_ID_KEY());
        // The class of saveAsTable's command depends on Spark's version.
        boolean hasMode = root != null && Scala.findMethod(root.analyzed(), "mode", 0) != null;
        return isAppend() || hasMode && Scala.<Object>call(root.analyzed(), "mode") == SaveMode.Append;
    }

    @Override
    public Path target() {
        Path target = output;
        for (Attribute column : partitionColumns) {
            Option<String> value = write.staticPartitions().get(column.name());
            if (value.isDefined()) {
                target = target.resolve(ExternalCatalogUtils.getPartitionPathString(column.name(), value.get()));
            }
        }
        return target;
    }

    @Override
    public String layout() {
        return write.fileFormat().getClass().getName() + " " + dataSchema().catalogString();
    }

    @Override
    public InputFiles inputs() {
        return new InputFiles(ScannedFiles.of(execution.sparkPlan()));
    }

    @Override
    public RowReader reader() {
        if (reader == null) {
            reader = new SparkRowReader(write.fileFormat(), write.options(), dataSchema(), partitionColumns.size());
        }
        return reader;
    }

    /** Returns the columns that the files contain. */
    private StructType dataSchema() {
        Set<ExprId> partitionIds = new HashSet<>();
        partitionColumns.forEach(column -> partitionIds.add(column.exprId()));
        StructType schema = new StructType();
        for (Attribute column : Scala.<Attribute>callForList(write, "outputColumns")) {
            if (!partitionIds.contains(column.exprId())) {
                schema = schema.add(column.name(), column.dataType());
            }
        }
        return schema;
    }
}
