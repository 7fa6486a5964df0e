package sparkd;

import java.lang.reflect.Field;
import java.util.Collections;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.apache.spark.SparkConf;
import org.apache.spark.SparkEnv;
import org.apache.spark.api.plugin.DriverPlugin;
import org.apache.spark.api.plugin.ExecutorPlugin;
import org.apache.spark.api.plugin.PluginContext;
import org.apache.spark.api.plugin.SparkPlugin;
import org.apache.spark.network.netty.NettyBlockTransferService;
import org.apache.spark.storage.BlockId;
import org.apache.spark.storage.BlockInfo;
import org.apache.spark.storage.BlockManager;
import org.apache.spark.storage.BlockManagerDecommissioner;
import org.apache.spark.storage.BlockManagerMaster;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.Option;
import scala.Tuple2;
import scala.collection.Iterator;
import scala.collection.Seq;

/**
 * Makes Spark's migration of RDD blocks safe when dynamic allocation releases all executors but one.
 *
 * Spark lets a decommissioned executor exit after one round of migration without a failure. That rule loses a block that was still
 * arriving when the round began. It also keeps the executor forever if no peer has the memory for a MEMORY_ONLY block.
 * When the last executor's worker is drained, Spark finds no peer and discards the blocks, although a replacement is starting.
 * Source: BlockManagerDecommissioner and CoarseGrainedExecutorBackend.decommissionSelf.
 */
public class BlockMigration implements SparkPlugin, ExecutorPlugin {
    private static final Logger LOG = LoggerFactory.getLogger(BlockMigration.class);
    /** Spark does not notify plugins of decommissioning. It first evaluates its exit rule after 1 s. */
    private static final long POLL_MS = 100;
    /** A full cluster cannot start a replacement, and the drain must then continue. */
    private static final long REPLACEMENT_TIMEOUT_NS = TimeUnit.MINUTES.toNanos(2);

    @Override
    public void init(PluginContext context, Map<String, String> settings) {
        Thread thread = new Thread(BlockMigration::install, "sparkd-block-migration");
        thread.setDaemon(true);
        thread.start();
    }

    private static void install() {
        try {
            BlockManager manager = SparkEnv.get().blockManager();
            uploadAsStreams(manager);
            while (manager.decommissioner().isEmpty()) {
                Thread.sleep(POLL_MS);
            }
            manager.decommissioner_$eq(Option.apply(new ExitRule(manager)));
        } catch (InterruptedException | ReflectiveOperationException | RuntimeException | LinkageError error) {
            LOG.warn("Cannot protect the migration of cached blocks: {}", error.toString());
        }
    }

    /** Makes peers receive large blocks in files. Otherwise the last executor buffers up to 200 MiB for each sender in its memory. */
    private static void uploadAsStreams(BlockManager manager) throws ReflectiveOperationException {
        // Only the transfer service gets the property, because it would also send fetched shuffle blocks to the disk.
        Object service = manager.blockTransferService();
        Field conf = NettyBlockTransferService.class.getDeclaredField("conf");
        conf.setAccessible(true);
        conf.set(service, manager.conf().clone().setIfMissing("spark.network.maxRemoteBlockSizeFetchToMem", "1m"));
    }

    /** Decides when the executor may exit. Spark's own decommissioner moves the blocks. */
    private static class ExitRule extends BlockManagerDecommissioner {
        private final BlockManager manager;
        private final BlockManagerDecommissioner migration;
        private final long startNs = System.nanoTime();

        ExitRule(BlockManager manager) {
            super(manager.conf(), manager);
            this.manager = manager;
            this.migration = manager.decommissioner().get();
        }

        /** Returns the start time of the last complete round, and whether the migration has finished. */
        @Override
        public Tuple2<Object, Object> lastMigrationInfo() {
            Tuple2<Object, Object> info = migration.lastMigrationInfo();
            try {
                if (migration.stoppedRDD()) {
                    return expectsReplacement() && !moveToReplacement() ? new Tuple2<>(info._1(), false) : info;
                }
                return new Tuple2<>(info._1(), !isMovingShuffles() && !holdsEssentialBlock());
            } catch (Exception | LinkageError error) {
                // Scala throws undeclared checked exceptions, which would terminate the thread that exits the executor.
                LOG.warn("Cannot check for remaining cached blocks: {}", error.toString());
                return info;
            }
        }

        /** Returns whether the application keeps its cached blocks on a minimum number of executors. A Connect server does not. */
        private boolean expectsReplacement() {
            SparkConf conf = manager.conf();
            return conf.getBoolean("spark.storage.decommission.rddBlocks.enabled", false)
                && conf.getBoolean("spark.dynamicAllocation.enabled", false)
                && conf.getInt("spark.dynamicAllocation.minExecutors", 0) > 0;
        }

        /** Runs a round of the migration that Spark has stopped, if a peer exists. Returns whether the executor may exit. */
        private boolean moveToReplacement() throws ReflectiveOperationException {
            if (!activePeers().isEmpty()) {
                migration.decommissionRddCacheBlocks();
            }
            return !holdsEssentialBlock() || System.nanoTime() - startNs > REPLACEMENT_TIMEOUT_NS;
        }

        private boolean isMovingShuffles() {
            // Scala adds the class's name to the name of this private member.
            return migration.shuffleBlocksLeft() && !migration.org$apache$spark$storage$BlockManagerDecommissioner$$stoppedShuffle();
        }

        /** Returns whether an exit would lose a block that may use the disk, as a local checkpoint does. Spark may evict any other. */
        private boolean holdsEssentialBlock() throws ReflectiveOperationException {
            // The entries include the blocks that are still being written.
            for (Iterator<Tuple2<BlockId, BlockInfo>> entries = manager.blockInfoManager().entries(); entries.hasNext(); ) {
                Tuple2<BlockId, BlockInfo> entry = entries.next();
                if (entry._1().isRDD() && entry._2().level().useDisk() && !isOnActivePeer(entry._1())) {
                    return true;
                }
            }
            return false;
        }

        /** Returns whether an executor that is not decommissioned has a copy of a block. */
        private boolean isOnActivePeer(BlockId block) throws ReflectiveOperationException {
            // Reflection is necessary, because the return types differ between Scala 2.12 and 2.13.
            Object locations = BlockManagerMaster.class.getMethod("getLocations", BlockId.class).invoke(manager.master(), block);
            return !Collections.disjoint(toSet((Seq<?>) locations), activePeers());
        }

        private Set<Object> activePeers() throws ReflectiveOperationException {
            return toSet((Seq<?>) BlockManager.class.getMethod("getPeers", boolean.class).invoke(manager, true));
        }

        private static Set<Object> toSet(Seq<?> sequence) {
            Set<Object> elements = new HashSet<>();
            for (Iterator<?> iterator = sequence.iterator(); iterator.hasNext(); ) {
                elements.add(iterator.next());
            }
            return elements;
        }

        @Override
        public void stop() {
            migration.stop();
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
