package sparkd;

import com.codahale.metrics.MetricRegistry;
import org.apache.spark.SparkEnv;
import org.apache.spark.metrics.source.Source;

/**
 * Lets FetchedFiles record the initial files and the fetch cache early, because an executor can be killed while it fetches those files.
 *
 * Spark loads plugins only after that fetch, but it loads metrics sources before. This source has no metrics.
 */
public class InitialFiles implements Source {
    private static final long POLL_MS = 10;

    public InitialFiles() {
        Thread thread = new Thread(InitialFiles::recordWhenConfigured, "sparkd-initial-files");
        thread.setDaemon(true);
        thread.start();
    }

    private static void recordWhenConfigured() {
        try {
            while (SparkEnv.get() == null) {
                Thread.sleep(POLL_MS);
            }
            FetchedFiles.recordInitialNames(SparkEnv.get().conf());
        } catch (Exception | LinkageError error) {
            // An uncaught exception would terminate the executor.
            FetchedFiles.logOnce(error);
        }
    }

    @Override
    public String sourceName() {
        return "sparkd";
    }

    @Override
    public MetricRegistry metricRegistry() {
        return new MetricRegistry();
    }
}
