import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.Serializable;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.spark.ExecutorAllocationClient;
import org.apache.spark.SparkEnv;
import org.apache.spark.api.java.JavaRDD;
import org.apache.spark.api.java.JavaSparkContext;
import org.apache.spark.scheduler.ExecutorDecommissionInfo;
import org.apache.spark.storage.BlockManager;

/** Decommissions an executor while a checkpoint's block is arriving there, and prints the checkpoint's count. Needs three executors. */
public class LateBlock {
    /** A row whose first migration lasts until the receiver has completed a round of its own migration. */
    static class Row implements Serializable {
        final String origin = SparkEnv.get().executorId();
        final String receiverFile;

        Row(String receiverFile) {
            this.receiverFile = receiverFile;
        }

        private void readObject(ObjectInputStream stream) throws IOException, ClassNotFoundException, InterruptedException {
            stream.defaultReadObject();
            if (Files.exists(Path.of(receiverFile))) {
                return;
            }
            Files.writeString(Path.of(receiverFile), SparkEnv.get().executorId());
            BlockManager manager = SparkEnv.get().blockManager();
            while (manager.decommissioner().isEmpty() || (Long) manager.lastMigrationInfo()._1() == 0) {
                Thread.sleep(10);
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        String receiverFile = arguments[0];
        try (JavaSparkContext context = new JavaSparkContext()) {
            awaitExecutors(context, 3);
            JavaRDD<Row> rows = context.parallelize(List.of(receiverFile), 1).map(Row::new);
            rows.rdd().localCheckpoint();
            rows.count();
            decommission(context, rows.map(row -> row.origin).first());
            while (Path.of(receiverFile).toFile().length() == 0) {
                Thread.sleep(10);
            }
            decommission(context, Files.readString(Path.of(receiverFile)));
            awaitExecutors(context, 1);
            System.out.println(rows.count());
        }
    }

    private static void decommission(JavaSparkContext context, String executorId) {
        ExecutorAllocationClient backend = (ExecutorAllocationClient) context.sc().schedulerBackend();
        backend.decommissionExecutor(executorId, new ExecutorDecommissionInfo("test", scala.Option.empty()), true, false);
    }

    private static void awaitExecutors(JavaSparkContext context, int count) throws InterruptedException {
        // The status also lists the driver.
        while (context.sc().getExecutorMemoryStatus().size() != count + 1) {
            Thread.sleep(100);
        }
    }
}
