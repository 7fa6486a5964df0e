import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Paths;
import java.util.Arrays;
import java.util.Collections;
import java.util.Random;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.spark.MapOutputTrackerMaster;
import org.apache.spark.SparkConf;
import org.apache.spark.SparkEnv;
import org.apache.spark.api.java.JavaSparkContext;
import org.apache.spark.network.buffer.ManagedBuffer;
import org.apache.spark.network.shuffle.BlockFetchingListener;
import org.apache.spark.rpc.RpcAddress;
import org.apache.spark.rpc.RpcEndpointRef;
import org.apache.spark.rpc.RpcTimeout;
import org.apache.spark.scheduler.MapStatus$;
import org.apache.spark.storage.BlockManagerId;
import scala.Option;
import scala.concurrent.Future;
import scala.reflect.ClassTag;

/**
 * Blocks simulated executors on fetches from an unreachable host, and counts their queries to a real driver.
 *
 * The arguments are the executor jar, a closed port, and the numbers of executors and of map outputs. Each executor is a class loader with
 * its own copy of the plugin LostHosts.
 */
public class BlockedExecutors {
    private static final String LOST_HOST = "127.0.0.2";
    private static final int SHUFFLE_ID = 1000;
    private static final int REDUCERS = 200;
    private static final int TASK_SLOTS = 4;
    private static final long BLOCKED_S = 5;
    private static final long TIMEOUT_S = 120;
    private static final AtomicLong QUERIES = new AtomicLong();
    private static final Semaphore FAILURES = new Semaphore(0);

    public static void main(String[] arguments) throws Exception {
        URL jar = Paths.get(arguments[0]).toUri().toURL();
        int port = Integer.parseInt(arguments[1]);
        int executors = Integer.parseInt(arguments[2]);
        SparkConf conf = new SparkConf().setMaster("local").setAppName("blocked").set("spark.ui.enabled", "false");
        try (JavaSparkContext context = new JavaSparkContext(conf.set("spark.driver.host", "127.0.0.1"))) {
            context.setLogLevel("ERROR");
            MapOutputTrackerMaster tracker = (MapOutputTrackerMaster) SparkEnv.get().mapOutputTracker();
            registerShuffle(tracker, port, Integer.parseInt(arguments[3]));
            CountingEndpoint endpoint = new CountingEndpoint(conf, tracker.trackerEndpoint());
            tracker.trackerEndpoint_$eq(endpoint);

            long startNs = System.nanoTime();
            ClassLoader lastExecutor = null;
            for (int executor = 0; executor < executors; executor++) {
                lastExecutor = startExecutor(jar, port);
            }
            TimeUnit.SECONDS.sleep(BLOCKED_S);
            System.out.println("rows=" + context.parallelize(Collections.nCopies(1000, 1), 4).count());
            System.out.println("queries=" + QUERIES.get());
            System.out.println("seconds=" + (System.nanoTime() - startNs) / 1e9);
            System.out.println("response_bytes=" + endpoint.responseBytes);
            System.out.println("failed_early=" + FAILURES.drainPermits());

            // The driver has a broadcast variable only on its own host.
            track(lastExecutor, port, "broadcast_" + context.broadcast(Arrays.asList(1, 2)).id() + "_piece0");
            System.out.println("abandoned_broadcasts=" + countFailures(1));
            tracker.removeOutputsOnHost(LOST_HOST);
            System.out.println("abandoned_shuffle_fetches=" + countFailures(executors * TASK_SLOTS));
        }
    }

    private static void registerShuffle(MapOutputTrackerMaster tracker, int port, int maps) {
        Random random = new Random(0);
        tracker.registerShuffle(SHUFFLE_ID, maps, REDUCERS);
        for (int map = 0; map < maps; map++) {
            BlockManagerId location = BlockManagerId.apply("1", map % 3 == 0 ? LOST_HOST : "127.0.0.3", port, Option.empty());
            long[] sizes = random.longs(REDUCERS, 1, 1 << 20).toArray();
            tracker.registerMapOutput(SHUFFLE_ID, map, MapStatus$.MODULE$.apply(location, sizes, map, 0));
        }
    }

    private static ClassLoader startExecutor(URL jar, int port) throws ReflectiveOperationException {
        ClassLoader executor = new URLClassLoader(new URL[] {jar}, SparkEnv.class.getClassLoader());
        for (int task = 0; task < TASK_SLOTS; task++) {
            track(executor, port, "shuffle_" + SHUFFLE_ID + "_0_" + task);
        }
        Method startWatching = executor.loadClass("sparkd.LostHosts").getDeclaredMethod("startWatching");
        startWatching.setAccessible(true);
        startWatching.invoke(null);
        return executor;
    }

    private static void track(ClassLoader executor, int port, String block) throws ReflectiveOperationException {
        Class<?> fetch = executor.loadClass("sparkd.Fetch");
        Method track = fetch.getDeclaredMethod("track", String.class, int.class, String[].class, BlockFetchingListener.class);
        track.setAccessible(true);
        track.invoke(null, LOST_HOST, port, new String[] {block}, new FailureCounter());
    }

    private static int countFailures(int expected) throws InterruptedException {
        int awaited = FAILURES.tryAcquire(expected, TIMEOUT_S, TimeUnit.SECONDS) ? expected : 0;
        return awaited + FAILURES.drainPermits();
    }

    private static class FailureCounter implements BlockFetchingListener {
        @Override
        public void onBlockFetchSuccess(String block, ManagedBuffer buffer) {}

        @Override
        public void onBlockFetchFailure(String block, Throwable error) {
            FAILURES.release();
        }
    }

    /** Forwards the queries for map outputs to the driver's endpoint. */
    private static class CountingEndpoint extends RpcEndpointRef {
        private final RpcEndpointRef driver;
        volatile int responseBytes;

        CountingEndpoint(SparkConf conf, RpcEndpointRef driver) {
            super(conf);
            this.driver = driver;
        }

        @Override
        public <T> T askSync(Object message, RpcTimeout timeout, ClassTag<T> type) {
            T response = driver.askSync(message, timeout, type);
            if (response instanceof byte[]) {
                QUERIES.incrementAndGet();
                responseBytes = ((byte[]) response).length;
            }
            return response;
        }

        @Override
        public <T> Future<T> ask(Object message, RpcTimeout timeout, ClassTag<T> type) {
            return driver.ask(message, timeout, type);
        }

        @Override
        public void send(Object message) {
            driver.send(message);
        }

        @Override
        public RpcAddress address() {
            return driver.address();
        }

        @Override
        public String name() {
            return driver.name();
        }
    }
}
