package sparkd.comet;

import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.fs.FileStatus;
import org.apache.spark.sql.catalyst.expressions.Expression;
import org.apache.spark.sql.catalyst.expressions.PlanExpression;
import org.apache.spark.sql.execution.FileSourceScanExec;
import org.apache.spark.sql.execution.datasources.FileIndex;
import org.apache.spark.sql.execution.datasources.FileStatusWithMetadata;
import org.apache.spark.sql.execution.datasources.PartitionDirectory;
import scala.collection.immutable.Nil$;
import sparkd.common.Scala;

/** Collects the files of a scan, from the listing that Spark already has. */
final class ScannedFiles {
    private static final Object NO_FILTERS = Nil$.MODULE$;

    private ScannedFiles() {}

    /** Returns the files that a scan can read. */
    static List<FileStatus> list(FileSourceScanExec scan) {
        FileIndex index = scan.relation().location();
        List<PartitionDirectory> partitions = Scala.callForList(index, "listFiles", staticPartitionFilters(scan), NO_FILTERS);
        List<FileStatus> files = new ArrayList<>();
        for (PartitionDirectory partition : partitions) {
            Scala.<FileStatusWithMetadata>callForList(partition, "files").forEach(file -> files.add(file.fileStatus()));
        }
        return files;
    }

    private static Object staticPartitionFilters(FileSourceScanExec scan) {
        List<Expression> filters = Scala.callForList(scan, "partitionFilters");
        boolean needsSubquery = filters.stream().anyMatch(filter -> filter.exists(part -> part instanceof PlanExpression));
        return needsSubquery ? NO_FILTERS : Scala.call(scan, "partitionFilters");
    }
}
