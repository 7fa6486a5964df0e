package sparkd;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import org.apache.spark.network.buffer.ManagedBuffer;
import org.apache.spark.network.shuffle.BlockFetchingListener;

/** One request for blocks, which LostHosts can abandon. It passes exactly one result for each block to Spark's listener. */
final class Fetch implements BlockFetchingListener {
    /** The name of a shuffle block is this prefix, the shuffle's id, an underscore and the block's position. */
    static final String SHUFFLE = "shuffle_";
    /** The leader needs longer than this to report a host as lost. */
    private static final long RECENT_NS = TimeUnit.SECONDS.toNanos(2);
    private static final Set<Fetch> PENDING = ConcurrentHashMap.newKeySet();
    private static final Map<String, Long> LAST_RESPONSE_NS = new ConcurrentHashMap<>();

    final String host;
    final int port;
    /** The name of a block, or shuffle_ID for all blocks of a shuffle. */
    final String data;
    private final Set<String> missing = ConcurrentHashMap.newKeySet();
    private final BlockFetchingListener listener;

    private Fetch(String host, int port, String[] blocks, BlockFetchingListener listener) {
        this.host = host;
        this.port = port;
        this.data = dataOf(blocks[0]);
        this.listener = listener;
        missing.addAll(Arrays.asList(blocks));
    }

    /** Records a request as pending, and returns the listener for its results. */
    static BlockFetchingListener track(String host, int port, String[] blocks, BlockFetchingListener listener) {
        if (blocks.length == 0) {
            return listener;
        }
        Fetch fetch = new Fetch(host, port, blocks, listener);
        PENDING.add(fetch);
        return fetch;
    }

    private static String dataOf(String block) {
        return block.startsWith(SHUFFLE) ? block.substring(0, block.indexOf('_', SHUFFLE.length())) : block;
    }

    static List<Fetch> pending() {
        return new ArrayList<>(PENDING);
    }

    static void recordResponse(String host) {
        LAST_RESPONSE_NS.put(host, System.nanoTime());
    }

    static boolean hasRecentResponse(String host) {
        Long lastNs = LAST_RESPONSE_NS.get(host);
        return lastNs != null && System.nanoTime() - lastNs < RECENT_NS;
    }

    @Override
    public void onBlockFetchSuccess(String block, ManagedBuffer buffer) {
        recordResponse(host);
        if (complete(block)) {
            listener.onBlockFetchSuccess(block, buffer);
        }
    }

    @Override
    public void onBlockFetchFailure(String block, Throwable error) {
        if (complete(block)) {
            listener.onBlockFetchFailure(block, error);
        }
    }

    /** Fails the missing blocks. Spark's retries continue in the background, and their results are ignored. */
    void abandon() {
        IOException error = new IOException("The host " + host + " is lost, and the driver has discarded its copy of " + data);
        for (String block : missing) {
            onBlockFetchFailure(block, error);
        }
    }

    /** Returns whether this is the block's first result. */
    private boolean complete(String block) {
        boolean isFirst = missing.remove(block);
        if (missing.isEmpty()) {
            PENDING.remove(this);
        }
        return isFirst;
    }
}
