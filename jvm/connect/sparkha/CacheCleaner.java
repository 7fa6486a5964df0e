package sparkha;

import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.apache.spark.scheduler.SparkListener;
import org.apache.spark.scheduler.SparkListenerEvent;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.connect.service.SparkListenerConnectSessionClosed;
import org.apache.spark.sql.connect.service.SparkListenerConnectSessionStarted;

/**
 * Clears a Connect server's cache when its last user session closes.
 *
 * All sessions of a server share the cached plans, and Spark keeps them after a session has closed (SPARK-50569). A later session that reads
 * the same files would get the old rows. Spark does not record which sessions use a plan, so the cache can only be cleared as a whole.
 */
public class CacheCleaner extends SparkListener {
    /** The user of the sessions that plugins/module_utils/connect/probe.py opens. A probe that times out leaves its session open. */
    private static final String PROBE_USER = "readiness-check";

    /** The user and the id of each open session. Spark delivers all events in one thread. */
    private final Set<List<String>> sessions = new HashSet<>();

    @Override
    public void onOtherEvent(SparkListenerEvent event) {
        if (event instanceof SparkListenerConnectSessionStarted started) {
            if (!PROBE_USER.equals(started.userId())) {
                sessions.add(Arrays.asList(started.userId(), started.sessionId()));
            }
        } else if (event instanceof SparkListenerConnectSessionClosed closed) {
            boolean wasUserSession = sessions.remove(Arrays.asList(closed.userId(), closed.sessionId()));
            if (wasUserSession && sessions.isEmpty()) {
                SparkSession.active().catalog().clearCache();
            }
        }
    }
}
