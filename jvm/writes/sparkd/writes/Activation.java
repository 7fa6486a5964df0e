package sparkd.writes;

import java.util.Objects;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FilterFileSystem;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import sparkd.writes.staging.FileCommitter;
import sparkd.writes.staging.ParquetCommitter;

/**
 * Makes this jar's classes Hadoop's defaults in every JVM that has the jar on its class path.
 *
 * No Spark property names these classes, so no submission can carry them to a process without the jar. Hadoop instantiates every class in
 * META-INF/services before it opens its first file system, which is the only reason why this class is a FileSystem.
 *
 * A driver sends its Hadoop configuration to its executors, which may lack the jar. The XML files therefore set each key to a variable,
 * whose value is the stock class. A system property overrides a variable, and only a JVM with the jar has these system properties.
 */
public class Activation extends FilterFileSystem {
    private static final Logger LOG = LoggerFactory.getLogger(Activation.class);

    static {
        try {
            Configuration site = new Configuration();
            if (site.get("mapreduce.outputcommitter.factory.scheme.file") == null) {
                activate("file-committer", FileCommitter.Factory.class);
            }
            if (site.get("mapreduce.outputcommitter.factory.scheme.hdfs") == null) {
                activate("hdfs-committer", FileCommitter.Factory.class);
            }
            if (site.get("spark.sql.parquet.output.committer.class") == null) {
                activate("parquet-committer", ParquetCommitter.class);
            }
            if (Objects.equals(site.get(ExclusiveLocalFs.IMPLEMENTATION_KEY), ExclusiveLocalFs.STOCK_IMPLEMENTATION)) {
                activate("local-fs", ExclusiveLocalFs.class);
            }
            if (Activation.class.getResource("/org/apache/hadoop/fs/s3a/S3AFileSystem.class") != null) {
                activateS3(site);
            }
        } catch (RuntimeException | LinkageError error) {
            LOG.warn("Retried or overlapping writes to a shared directory can lose or repeat rows: {}", error.toString());
        }
    }

    /** Uses class names, so that a JVM loads S3's classes only when it opens an S3 URL. */
    private static void activateS3(Configuration site) {
        if (StockS3.FILE_SYSTEM.equals(site.get(StockS3.KEY))) {
            activate("s3-file-system", "sparkd.s3.ExclusiveS3FileSystem");
        }
        if ("org.apache.hadoop.fs.s3a.S3A".equals(site.get("fs.AbstractFileSystem.s3a.impl"))) {
            activate("s3-file-context", "sparkd.s3.ExclusiveS3A");
        }
    }

    static boolean hasReplacedS3() {
        return System.getProperty("sparkd.writes.s3-file-system") != null;
    }

    private static void activate(String name, Class<?> implementation) {
        activate(name, implementation.getName());
    }

    private static void activate(String name, String className) {
        System.setProperty("sparkd.writes." + name, className);
        Configuration.addDefaultResource("sparkd/writes/" + name + ".xml");
    }

    @Override
    public String getScheme() {
        return "sparkd-unused";
    }
}
