package sparkd;

import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.spark.GetMapOutputStatuses;
import org.apache.spark.MapOutputTracker;
import org.apache.spark.SparkEnv;
import org.apache.spark.api.plugin.DriverPlugin;
import org.apache.spark.api.plugin.ExecutorPlugin;
import org.apache.spark.api.plugin.PluginContext;
import org.apache.spark.api.plugin.SparkPlugin;
import org.apache.spark.network.netty.NettyBlockTransferService;
import org.apache.spark.network.shuffle.BlockFetchingListener;
import org.apache.spark.network.shuffle.DownloadFileManager;
import org.apache.spark.network.shuffle.ExternalBlockStoreClient;
import org.apache.spark.rpc.RpcEndpointRef;
import org.apache.spark.rpc.RpcTimeout;
import org.apache.spark.scheduler.MapStatus;
import org.apache.spark.storage.BlockId;
import org.apache.spark.storage.BlockManager;
import org.apache.spark.storage.BlockManagerId;
import org.apache.spark.storage.BlockManagerMaster;
import org.objenesis.ObjenesisStd;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.collection.Iterator;
import scala.collection.Seq;
import scala.concurrent.duration.FiniteDuration;
import scala.reflect.ClassTag$;

/**
 * Fails a fetch from an unreachable host as soon as the driver has discarded that host's copy of the data.
 *
 * The driver discards the data when the leader reports the host as lost, but Spark's executors continue to wait and to retry. This plugin
 * never decides that a host is lost, because Spark aborts a job after four failed stage attempts. A slow disk, a restart of the shuffle
 * service and a short partition therefore keep Spark's timeouts and retries.
 */
public class LostHosts implements SparkPlugin, ExecutorPlugin {
    private static final Logger LOG = LoggerFactory.getLogger(LostHosts.class);
    private static final String KEY = "spark.ha.abandonLostFetches";
    private static final String UNAVAILABLE = "Fetches from a lost host will wait for Spark's timeouts: {}";
    private static final long POLL_MS = 250;
    /** A failed probe only causes a query to the driver, so its timeout can be short. */
    private static final int PROBE_TIMEOUT_MS = 250;
    /** The driver does not respond to a query about a shuffle that it has removed. */
    private static final long QUERY_TIMEOUT_S = 5;
    /** All executors query the driver at the same time. Spark broadcasts a response above 512 KiB, so a pause lasts at most 4 s. */
    private static final long RESPONSE_BYTES_PER_S = 128 * 1024;

    @Override
    public void init(PluginContext context, Map<String, String> settings) {
        try {
            Runtime.getRuntime().addShutdownHook(new Thread(LostHosts::interruptHeartbeat, "sparkd-interrupt-heartbeat"));
            if (context.conf().getBoolean(KEY, true)) {
                trackFetches(SparkEnv.get().blockManager());
                startWatching();
            }
        } catch (ReflectiveOperationException | RuntimeException | LinkageError error) {
            LOG.warn(UNAVAILABLE, error.toString());
        }
    }

    /** A stopping executor waits up to 10 s for its heartbeat to a lost driver, and the driver's next attempt waits for the executor. */
    private static void interruptHeartbeat() {
        for (Thread thread : Thread.getAllStackTraces().keySet()) {
            if (thread.getName().equals("executor-heartbeater")) {
                thread.interrupt();
            }
        }
    }

    /** Replaces the block manager's two clients with copies that track their fetches. */
    private static void trackFetches(BlockManager manager) throws ReflectiveOperationException {
        Field serviceField = accessible(BlockManager.class.getDeclaredField("blockTransferService"));
        Field clientField = accessible(BlockManager.class.getDeclaredField("blockStoreClient"));
        Object service = copyAs(TransferService.class, manager.blockTransferService());
        Object client = manager.externalShuffleServiceEnabled() ? copyAs(ShuffleClient.class, manager.blockStoreClient()) : service;
        serviceField.set(manager, service);
        clientField.set(manager, client);
    }

    /** Returns an instance of a subclass with the original's fields. Unlike a wrapper, it inherits the methods of every Spark version. */
    private static Object copyAs(Class<?> subclass, Object original) throws ReflectiveOperationException {
        if (original.getClass() != subclass.getSuperclass()) {
            throw new IllegalStateException("Spark fetches blocks with the unknown " + original.getClass());
        }
        Object copy = new ObjenesisStd().newInstance(subclass);
        for (Class<?> type = original.getClass(); type != null; type = type.getSuperclass()) {
            for (Field field : type.getDeclaredFields()) {
                if (!Modifier.isStatic(field.getModifiers())) {
                    accessible(field).set(copy, field.get(original));
                }
            }
        }
        return copy;
    }

    private static Field accessible(Field field) {
        field.setAccessible(true);
        return field;
    }

    private static void startWatching() {
        Thread thread = new Thread(LostHosts::watchFetches, "sparkd-lost-hosts");
        thread.setDaemon(true);
        thread.start();
    }

    private static void watchFetches() {
        try {
            while (true) {
                Thread.sleep(POLL_MS);
                for (Map.Entry<String, List<Fetch>> entry : blockedFetchesByData().entrySet()) {
                    abandonIfDiscarded(entry.getKey(), entry.getValue());
                }
            }
        } catch (InterruptedException | LinkageError error) {
            LOG.warn(UNAVAILABLE, error.toString());
        }
    }

    /** Returns the pending fetches from hosts that do not respond. */
    private static Map<String, List<Fetch>> blockedFetchesByData() {
        Map<String, Boolean> responsesByHost = new HashMap<>();
        Map<String, List<Fetch>> blocked = new HashMap<>();
        for (Fetch fetch : Fetch.pending()) {
            if (!responsesByHost.computeIfAbsent(fetch.host, host -> responds(host, fetch.port))) {
                blocked.computeIfAbsent(fetch.data, data -> new ArrayList<>()).add(fetch);
            }
        }
        return blocked;
    }

    /** Returns whether a host has recently responded, or accepts a connection. Its kernel accepts one even if the server is slow. */
    private static boolean responds(String host, int port) {
        if (Fetch.hasRecentResponse(host)) {
            return true;
        }
        try (Socket probe = new Socket(Proxy.NO_PROXY)) {
            probe.connect(new InetSocketAddress(host, port), PROBE_TIMEOUT_MS);
            Fetch.recordResponse(host);
            return true;
        } catch (IOException error) {
            return false;
        }
    }

    /** Abandons the fetches from hosts that no longer have the data according to the driver. The executor's own cache is out of date. */
    private static void abandonIfDiscarded(String data, List<Fetch> fetches) throws InterruptedException {
        long responseBytes = 0;
        try {
            Set<String> hosts;
            if (data.startsWith(Fetch.SHUFFLE)) {
                byte[] statuses = queryMapStatuses(Integer.parseInt(data.substring(Fetch.SHUFFLE.length())));
                responseBytes = statuses.length;
                hosts = hostsOfMapStatuses(statuses);
            } else {
                hosts = queryHostsOfBlock(data);
            }
            for (Fetch fetch : fetches) {
                if (!hosts.contains(fetch.host)) {
                    LOG.warn("Abandoning a fetch of {}, because the host {} is lost", data, fetch.host);
                    fetch.abandon();
                }
            }
        } catch (Exception error) {
            // Scala throws undeclared checked exceptions, and an uncaught exception would terminate the executor.
            LOG.info("Cannot query the locations of {}: {}", data, error.toString());
        }
        Thread.sleep(TimeUnit.SECONDS.toMillis(responseBytes) / RESPONSE_BYTES_PER_S);
    }

    private static byte[] queryMapStatuses(int shuffleId) {
        RpcEndpointRef tracker = SparkEnv.get().mapOutputTracker().trackerEndpoint();
        RpcTimeout timeout = new RpcTimeout(new FiniteDuration(QUERY_TIMEOUT_S, TimeUnit.SECONDS), KEY);
        return tracker.askSync(new GetMapOutputStatuses(shuffleId), timeout, ClassTag$.MODULE$.apply(byte[].class));
    }

    private static Set<String> hostsOfMapStatuses(byte[] statuses) {
        Set<String> hosts = new HashSet<>();
        for (MapStatus status : MapOutputTracker.<MapStatus>deserializeOutputStatuses(statuses, SparkEnv.get().conf())) {
            if (status != null) {
                hosts.add(status.location().host());
            }
        }
        return hosts;
    }

    private static Set<String> queryHostsOfBlock(String block) throws ReflectiveOperationException {
        // Reflection is necessary, because the return types differ between Scala 2.12 and 2.13.
        BlockManagerMaster master = SparkEnv.get().blockManager().master();
        Seq<?> locations = (Seq<?>) BlockManagerMaster.class.getMethod("getLocations", BlockId.class).invoke(master, BlockId.apply(block));
        Set<String> hosts = new HashSet<>();
        for (Iterator<?> iterator = locations.iterator(); iterator.hasNext(); ) {
            hosts.add(((BlockManagerId) iterator.next()).host());
        }
        return hosts;
    }

    /** Fetches from shuffle services. The constructor never runs. */
    private static class ShuffleClient extends ExternalBlockStoreClient {
        ShuffleClient() {
            super(null, null, false, 0);
        }

        @Override
        public void fetchBlocks(
                String host, int port, String executor, String[] blocks, BlockFetchingListener listener, DownloadFileManager files) {
            super.fetchBlocks(host, port, executor, blocks, Fetch.track(host, port, blocks, listener), files);
        }
    }

    /** Fetches broadcast variables and cached blocks from executors, and shuffles without a shuffle service. The constructor never runs. */
    private static class TransferService extends NettyBlockTransferService {
        TransferService() {
            super(null, null, null, null, null, 0, 0, null);
        }

        @Override
        public void fetchBlocks(
                String host, int port, String executor, String[] blocks, BlockFetchingListener listener, DownloadFileManager files) {
            super.fetchBlocks(host, port, executor, blocks, Fetch.track(host, port, blocks, listener), files);
        }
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
