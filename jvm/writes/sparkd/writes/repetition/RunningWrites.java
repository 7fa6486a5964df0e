package sparkd.writes.repetition;

import java.util.Collections;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.TimeoutException;
import org.apache.spark.SparkContext;
import org.apache.spark.SparkContext$;
import org.apache.spark.scheduler.SparkListener;
import org.apache.spark.scheduler.SparkListenerEvent;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.execution.ui.SparkListenerSQLExecutionEnd;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import sparkd.common.Scala;
import sparkd.writes.plans.Target;
import sparkd.writes.plans.Write;
import sparkd.writes.plans.Write.Effect;

/**
 * The writes that have started and not ended, and the targets whose rows this attempt has replaced completely.
 *
 * Spark reports the end of a command asynchronously, and may drop that report. A missing report can only cause an unnecessary record.
 */
final class RunningWrites extends SparkListener {
    private static final Logger LOG = LoggerFactory.getLogger(RunningWrites.class);

    private final Set<SparkContext> observedContexts = Collections.newSetFromMap(new WeakHashMap<>());
    private final Map<LogicalPlan, Write> running = new IdentityHashMap<>();
    private final Set<Target> replaced = new HashSet<>();

    synchronized void add(SparkContext context, LogicalPlan command, Write write) {
        if (observedContexts.add(context)) {
            context.addSparkListener(this);
        }
        running.put(command, write);
    }

    @Override
    public synchronized void onOtherEvent(SparkListenerEvent event) {
        if (running.isEmpty() || !(event instanceof SparkListenerSQLExecutionEnd end) || end.qe() == null) {
            return;
        }
        for (LogicalPlan node : Scala.nodesOf(end.qe().logical())) {
            Write write = running.remove(node);
            // Only a successful overwrite counts, because a program may catch an error and continue.
            if (write != null && write.effect() == Effect.REPLACES_ALL && end.executionFailure().isEmpty()) {
                replaced.add(write.target());
            }
        }
    }

    /** Returns whether this attempt has replaced all rows of a target. The next attempt does that too, which undoes the later writes. */
    boolean isReplaced(Target target) {
        if (listRunning().stream().anyMatch(write -> write.effect() == Effect.REPLACES_ALL && write.target().contains(target))) {
            waitForReports();
        }
        synchronized (this) {
            return replaced.stream().anyMatch(candidate -> candidate.contains(target));
        }
    }

    /** Returns a running unrepeatable write with a commit protocol's output, or null. */
    Write findUnrepeatable(String output) {
        List<Write> candidates = listRunning(output);
        if (candidates.stream().anyMatch(Write::isUnrepeatable) && !candidates.stream().allMatch(Write::isUnrepeatable)) {
            // The committing write may be an overwrite that follows a failed append.
            waitForReports();
            candidates = listRunning(output);
        }
        return candidates.stream().filter(Write::isUnrepeatable).findFirst().orElse(null);
    }

    private List<Write> listRunning(String output) {
        return listRunning().stream().filter(write -> output.equals(write.stagedOutput())).toList();
    }

    private synchronized List<Write> listRunning() {
        return List.copyOf(running.values());
    }

    private static void waitForReports() {
        try {
            SparkContext$.MODULE$.getActive().get().listenerBus().waitUntilEmpty();
        } catch (TimeoutException error) {
            LOG.info("Spark has not yet reported the end of earlier writes: {}", error.toString());
        }
    }
}
