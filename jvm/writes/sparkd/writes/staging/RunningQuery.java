package sparkd.writes.staging;

import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.apache.spark.sql.SaveMode;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.execution.QueryExecution;
import org.apache.spark.sql.execution.datasources.InsertIntoHadoopFsRelationCommand;
import sparkd.common.Executions;
import sparkd.common.Scala;
import sparkd.writes.plans.FileWrites;
import sparkd.writes.plans.Sources;
import sparkd.writes.plans.Target;

/** The plan of the write that the current thread executes. */
record RunningQuery(InsertIntoHadoopFsRelationCommand write) implements WritePlan {
    /** Returns the plan of the write with a committer's output. Returns null for another kind of write, such as one to a Hive table. */
    static RunningQuery findWrite(Path output) {
        QueryExecution execution = Executions.current();
        if (execution == null) {
            return null;
        }
        Path table = AbandonedWrites.tableOf(output);
        List<InsertIntoHadoopFsRelationCommand> writes = new ArrayList<>();
        for (LogicalPlan node : Scala.nodesOf(execution.analyzed())) {
            if (node instanceof InsertIntoHadoopFsRelationCommand write && pathOf(write.outputPath()).equals(table)) {
                writes.add(write);
            }
        }
        // One statement can have several writes to a table. They are interchangeable only if all are appends.
        boolean isAmbiguous = writes.size() > 1 && writes.stream().anyMatch(write -> write.mode() != SaveMode.Append);
        return writes.isEmpty() || isAmbiguous ? null : new RunningQuery(writes.get(0));
    }

    /** Returns a URL's path, without its scheme and its host. */
    static Path pathOf(org.apache.hadoop.fs.Path url) {
        return Path.of(url.toUri().getPath());
    }

    @Override
    public SaveMode mode() {
        return write.mode();
    }

    @Override
    public Path target() {
        return pathOf(FileWrites.targetDirectory(write));
    }

    @Override
    public boolean replacesTarget() {
        return FileWrites.replacesTargetDirectory(write);
    }

    @Override
    public boolean readsTarget() throws IOException {
        return Sources.reads(write.query(), Target.ofPath(FileWrites.targetDirectory(write)));
    }
}
