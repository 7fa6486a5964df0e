package sparkd;

import java.io.File;
import java.io.IOException;
import java.lang.reflect.Field;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.hadoop.fs.Path;
import org.apache.spark.TaskContext;
import org.apache.spark.api.plugin.DriverPlugin;
import org.apache.spark.api.plugin.ExecutorPlugin;
import org.apache.spark.api.plugin.SparkPlugin;
import org.apache.spark.sql.execution.streaming.state.StateStore$;
import org.apache.spark.sql.execution.streaming.state.StateStoreProviderId;
import org.apache.spark.util.TaskCompletionListener;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.collection.Iterator;
import scala.collection.mutable.HashMap;
import sparkd.common.Storage;

/**
 * Reports a stream that writes state to a checkpoint that the driver does not share. If the stream's job runs again, the task fails.
 *
 * State stores write through Hadoop's FileContext, which bypasses ExecutorFileSystem. This plugin therefore inspects the loaded stores.
 */
public class CheckpointCheck implements SparkPlugin, ExecutorPlugin {
    /** The worker reports this file in the executor's working directory. See sampling.py. */
    private static final String MARKER = ".unshared-state";
    /** The driver sets this property of a stream's tasks. See DriverCheckpoints.java. */
    private static final String NEEDS_LASTING_CHECKPOINT = "sparkd.needsLastingCheckpoint";
    private static final Logger LOG = LoggerFactory.getLogger(CheckpointCheck.class);
    private final Set<String> checkedRuns = ConcurrentHashMap.newKeySet();

    @Override
    public void onTaskStart() {
        String queryId = WriteCheck.property("sql.streaming.queryId", "");
        String runId = WriteCheck.property("spark.jobGroup.id", "");
        if (!queryId.isEmpty() && !checkedRuns.contains(runId) && WriteCheck.isEnabled()) {
            boolean mustLast = Boolean.parseBoolean(WriteCheck.property(NEEDS_LASTING_CHECKPOINT, ""));
            // Spark calls onTaskSucceeded only after it has removed the task's properties.
            TaskContext.get().addTaskCompletionListener((TaskCompletionListener) context -> check(queryId, runId, mustLast));
        }
    }

    private void check(String queryId, String runId, boolean mustLast) {
        Path checkpoint = findUnsharedCheckpoint(queryId, runId);
        if (checkpoint == null) {
            return;
        }
        String problem = "The checkpoint " + checkpoint + " is not shared with the driver's host, " + WriteCheck.driverHost() + ".";
        if (mustLast) {
            throw new IllegalStateException(problem + " This job is scheduled, supervised or retried, so it would lose or repeat rows. "
                    + "Set checkpointLocation to a directory that all hosts mount, or to a URL such as s3a: or hdfs:. "
                    + "To turn off this check, set spark.sparkd.checkLocalWrites=false.");
        }
        if (checkedRuns.add(runId)) {
            LOG.warn(problem);
        }
    }

    /** Returns a query run's checkpoint and creates the marker if the driver does not share that checkpoint. Otherwise returns null. */
    private Path findUnsharedCheckpoint(String queryId, String runId) {
        try {
            Path state = findStateDirectory(runId);
            if (state == null) {
                return null;
            }
            if (isUnshared(state.getParent(), queryId)) {
                new File(MARKER).createNewFile();
                return state.getParent();
            }
        } catch (IOException | ReflectiveOperationException | RuntimeException | LinkageError error) {
            LOG.info("Cannot check whether the stream's checkpoint is shared: {}", error.toString());
        }
        checkedRuns.add(runId);
        return null;
    }

    /** Returns the directory of a query run's state stores, or null if this executor has loaded none. */
    private static Path findStateDirectory(String runId) throws ReflectiveOperationException {
        HashMap<?, ?> providers = loadedProviders();
        synchronized (providers) {
            for (Iterator<?> ids = providers.keysIterator(); ids.hasNext(); ) {
                StateStoreProviderId id = (StateStoreProviderId) ids.next();
                if (id.queryRunId().toString().equals(runId)) {
                    return new Path(id.storeId().checkpointRootLocation());
                }
            }
        }
        return null;
    }

    /** Returns a private field of Spark's StateStore. Scala may add a prefix to the field's name. */
    private static HashMap<?, ?> loadedProviders() throws ReflectiveOperationException {
        for (Field field : StateStore$.class.getDeclaredFields()) {
            if (field.getName().endsWith("loadedProviders")) {
                field.setAccessible(true);
                return (HashMap<?, ?>) field.get(StateStore$.MODULE$);
            }
        }
        throw new NoSuchFieldException("loadedProviders");
    }

    /** The driver writes the query's id to the file `metadata` before any task starts. A network file system may hide it for a while. */
    private static boolean isUnshared(Path checkpoint, String queryId) throws IOException {
        boolean isTemporary = checkpoint.getName().matches("temporary-[\\p{XDigit}-]{36}");
        if (isTemporary || !"file".equals(checkpoint.toUri().getScheme())) {
            return false;
        }
        File directory = new File(checkpoint.toUri().getPath());
        return Storage.of(directory, WriteCheck.driverHost()).isLocal && !Storage.read(directory + "/metadata").contains(queryId);
    }

    @Override
    public DriverPlugin driverPlugin() {
        return null;
    }

    @Override
    public ExecutorPlugin executorPlugin() {
        return this;
    }
}
