import org.apache.spark.sql.SparkSession;

/** Runs the SQL statement in the first argument, and writes its result to the URL in the second. */
public class Query {
    public static void main(String[] arguments) {
        SparkSession spark = SparkSession.builder().getOrCreate();
        spark.sql(arguments[0]).write().parquet(arguments[1]);
        spark.stop();
    }
}
