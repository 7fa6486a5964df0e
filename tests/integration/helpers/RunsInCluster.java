import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.TreeMap;
import org.apache.spark.SparkConf;
import org.apache.spark.api.java.JavaSparkContext;
import scala.Tuple2;

/**
 * An application in a jar: counts words on the cluster, writes what it is into DESK/PID, and stays until DESK/stop is there. Each run of a
 * supervised driver is another PID.
 */
public class RunsInCluster {
  public static void main(String[] arguments) throws Exception {
    Path desk = Paths.get(arguments[0]);
    try (JavaSparkContext context = new JavaSparkContext(new SparkConf().setAppName("runs in the cluster"))) {
      List<String> lines = new ArrayList<>();
      for (int number = 0; number < 200; number++) {
        lines.add("a rose is a rose");
        lines.add("is a rose");
      }
      List<Tuple2<String, Integer>> counts =
          context
              .parallelize(lines, 4)
              .flatMap(line -> Arrays.asList(line.split(" ")).iterator())
              .mapToPair(word -> new Tuple2<>(word, 1))
              .reduceByKey(Integer::sum, 2)
              .collect();
      TreeMap<String, Integer> words = new TreeMap<>();
      for (Tuple2<String, Integer> count : counts) {
        words.put(count._1(), count._2());
      }
      long pid = ProcessHandle.current().pid();
      String text = context.sc().applicationId() + " " + context.version() + " " + words + "\n";
      Path fresh = desk.resolve(pid + ".new");
      Files.write(fresh, text.getBytes(StandardCharsets.UTF_8));
      Files.move(fresh, desk.resolve("pid-" + pid), StandardCopyOption.ATOMIC_MOVE);
      while (!Files.exists(desk.resolve("stop"))) {
        Thread.sleep(50);
      }
    }
  }
}
