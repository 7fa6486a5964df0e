package sparkha;

import org.apache.spark.scheduler.SparkListener;
import org.apache.spark.scheduler.SparkListenerEvent;
import org.apache.spark.sql.connect.service.SparkListenerConnectSessionClosed;

/** Frees a session's cache when the session closes. Spark would keep the cached data until the server stops (SPARK-50569). */
public class CacheCleaner extends SparkListener {
    @Override
    public void onOtherEvent(SparkListenerEvent event) {
        if (event instanceof SparkListenerConnectSessionClosed) {
            // All sessions are checked, because Spark drops events when its queue is full.
            SessionCache.removeClosed();
        }
    }
}
