package sparkd.writes;

import java.net.URI;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.hadoop.fs.FileStatus;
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
public final class ScannedFiles {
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
            FileSourceScanExec scan = (FileSourceScanExec) node;
            addIndex(scan.relation().location(), staticPartitionFilters(scan));
        } else if (node.getClass().getSimpleName().equals("CometNativeScanExec")) {
            // A cached DataFrame of a native job has a plan that Comet has converted.
            visit(Scala.call(node, "originalPlan"));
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

    /** Returns the files that a scan can read. */
    public static List<FileStatus> list(FileSourceScanExec scan) {
        return list(scan.relation().location(), staticPartitionFilters(scan));
    }

    private static List<FileStatus> list(FileIndex index, Object partitionFilters) {
        List<FileStatus> files = new ArrayList<>();
        for (PartitionDirectory partition : Scala.<PartitionDirectory>callForList(index, "listFiles", partitionFilters, NO_FILTERS)) {
            Scala.<FileStatusWithMetadata>callForList(partition, "files").forEach(file -> files.add(file.fileStatus()));
        }
        return files;
    }

    private static Object staticPartitionFilters(FileSourceScanExec scan) {
        List<Expression> filters = Scala.callForList(scan, "partitionFilters");
        boolean needsSubquery = filters.stream().anyMatch(filter -> filter.exists(part -> part instanceof PlanExpression));
        return needsSubquery ? NO_FILTERS : Scala.call(scan, "partitionFilters");
    }

    private void addIndex(FileIndex index, Object partitionFilters) {
        if (!(index instanceof PartitioningAwareFileIndex)) {
            // Delta Lake's index would start a job for a listing with other filters.
            for (String file : index.inputFiles()) {
                modificationTimes.put(URI.create(file), Source.NO_TIME);
            }
            return;
        }
        for (FileStatus file : list(index, partitionFilters)) {
            modificationTimes.put(file.getPath().toUri(), file.getModificationTime());
        }
    }
}
