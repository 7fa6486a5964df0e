package sparkd.writes.repetition;

import java.io.IOException;
import org.apache.hadoop.fs.Path;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.execution.QueryExecution;
import org.apache.spark.sql.execution.command.ExplainCommand;
import sparkd.common.Attempt;
import sparkd.common.Executions;
import sparkd.common.Switches;
import sparkd.writes.plans.Target;
import sparkd.writes.plans.Write;
import sparkd.writes.plans.Write.Effect;
import sparkd.writes.plans.WriteCommands;
import sparkd.writes.repetition.WriteRecord.Kind;

/** Records each write that the cluster must not repeat, before the write changes its target. core/writes.py has the leader's part. */
public final class UnrepeatableWrites {
    /** With the value false, the program declares that it handles its own restart. */
    private static final String KEY = "spark.ha.skipRepeatedAppends";
    /** A stream sets this property in its thread. Its checkpoint, and not the job's attempt, decides which batches it repeats. */
    private static final String STREAM_ID = "sql.streaming.queryId";

    private static final WriteRecord RECORD = new WriteRecord(System.getenv());
    private static final RunningWrites RUNNING = new RunningWrites();

    private UnrepeatableWrites() {}

    /** Handles a command that Spark has analyzed and is about to execute. A write of files gets its record only before its commit. */
    public static void beforeCommand(SparkSession session, LogicalPlan command) throws IOException {
        if (!RECORD.isRequired() || session.sparkContext().getLocalProperty(STREAM_ID) != null || isExplained()) {
            return;
        }
        Write write = WriteCommands.describe(session, command);
        if (write == null || isInDriverDirectory(write.target())) {
            return;
        }
        if (write.isUnrepeatable() && (!Switches.isEnabled(KEY, session, write.options()) || RUNNING.isReplaced(write.target()))) {
            return;
        }
        if (write.isUnrepeatable() && write.stagedOutput() == null) {
            record(write);
        } else if (write.stagedOutput() != null || write.effect() == Effect.REPLACES_ALL) {
            RUNNING.add(session.sparkContext(), command, write);
        }
    }

    /** Handles a write of files whose next step can publish rows. */
    public static void beforePublishing(Path output) throws IOException {
        Write write = RECORD.isRequired() ? RUNNING.findUnrepeatable(Target.ofPath(output).location()) : null;
        if (write != null) {
            record(write);
        }
    }

    private static void record(Write write) throws IOException {
        RECORD.add(write.effect() == Effect.TRANSACTION ? Kind.TRANSACTION : Kind.WRITE, write.target().label());
    }

    private static boolean isExplained() {
        QueryExecution execution = Executions.current();
        return execution != null && execution.logical() instanceof ExplainCommand;
    }

    private static boolean isInDriverDirectory(Target target) throws IOException {
        return target.localPath() != null && Attempt.CURRENT.isInDriverDirectory(target.localPath());
    }
}
