package sparkd.writes;

import java.net.URI;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.spark.sql.catalyst.expressions.Expression;
import org.apache.spark.sql.catalyst.expressions.PlanExpression;
import org.apache.spark.sql.execution.FileSourceScanExec;
import org.apache.spark.sql.execution.SparkPlan;
import org.apache.spark.sql.execution.adaptive.AdaptiveSparkPlanExec;
import org.apache.spark.sql.execution.datasources.FileIndex;
import org.apache.spark.sql.execution.datasources.FileStatusWithMetadata;
import org.apache.spark.sql.execution.datasources.HadoopFsRelation;
import org.apache.spark.sql.execution.datasources.LogicalRelation;
import org.apache.spark.sql.execution.datasources.PartitionDirectory;
import org.apache.spark.sql.execution.datasources.PartitioningAwareFileIndex;
import scala.collection.immutable.Nil$;

/** Collects the files that a physical plan scans, from the listings that Spark already has. */
final class ScannedFiles {
    private static final Object NO_FILTERS = Nil$.MODULE$;

    private final Map<URI, Long> modificationTimes = new HashMap<>();
    private final Set<Object> visited = Collections.newSetFromMap(new IdentityHashMap<>());

    private ScannedFiles() {}

    /** Returns the modification time of each file. */
    static Map<URI, Long> of(SparkPlan plan) {
        ScannedFiles files = new ScannedFiles();
        files.visit(plan);
        return files.modificationTimes;
    }

    private void visit(Object node) {
        if (!visited.add(node)) {
            return;
        }
        if (node instanceof FileSourceScanExec) {
            addScan((FileSourceScanExec) node);
        } else if (node instanceof LogicalRelation && ((LogicalRelation) node).relation() instanceof HadoopFsRelation) {
            // A subquery is still a logical plan.
            addIndex(((HadoopFsRelation) ((LogicalRelation) node).relation()).location(), NO_FILTERS);
        } else if (node instanceof AdaptiveSparkPlanExec) {
            visit(((AdaptiveSparkPlanExec) node).inputPlan());
        }
        Scala.callForList(node, "children").forEach(this::visit);
        // The inner children are subqueries and the plans of cached DataFrames.
        Scala.callForList(node, "innerChildren").forEach(this::visit);
    }

    private void addScan(FileSourceScanExec scan) {
        List<Expression> filters = Scala.callForList(scan, "partitionFilters");
        boolean needsSubquery = filters.stream().anyMatch(filter -> filter.exists(part -> part instanceof PlanExpression));
        addIndex(scan.relation().location(), needsSubquery ? NO_FILTERS : Scala.call(scan, "partitionFilters"));
    }

    private void addIndex(FileIndex index, Object partitionFilters) {
        if (!(index instanceof PartitioningAwareFileIndex)) {
            // Delta Lake's index would start a job for a listing with other filters.
            for (String file : index.inputFiles()) {
                modificationTimes.put(URI.create(file), Source.NO_TIME);
            }
            return;
        }
        for (PartitionDirectory partition : Scala.<PartitionDirectory>callForList(index, "listFiles", partitionFilters, NO_FILTERS)) {
            for (FileStatusWithMetadata file : Scala.<FileStatusWithMetadata>callForList(partition, "files")) {
                modificationTimes.put(file.getPath().toUri(), file.getModificationTime());
            }
        }
    }
}
