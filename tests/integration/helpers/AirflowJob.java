import java.net.URI;
import java.util.List;
import org.apache.spark.SparkConf;
import org.apache.spark.api.java.JavaSparkContext;

/** The jar job of airflow_tasks.py. Its arguments are the outcome, and a URL that responds after the failover. */
public class AirflowJob {
  public static void main(String[] arguments) throws Exception {
    if (!arguments[0].equals("success")) {
      URI.create(arguments[1]).toURL().openStream().close();
      throw new IllegalStateException("the job fails on purpose");
    }
    try (JavaSparkContext context = new JavaSparkContext(new SparkConf())) {
      URI.create(arguments[1]).toURL().openStream().close();
      int sum = context.parallelize(List.of(1, 2, 3), 2).reduce(Integer::sum);
      if (sum != 6) {
        throw new IllegalStateException("the sum is " + sum);
      }
    }
  }
}
