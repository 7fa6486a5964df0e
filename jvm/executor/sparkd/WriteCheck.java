package sparkd;

import java.io.File;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.Arrays;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.spark.SparkEnv;
import org.apache.spark.TaskContext;
import sparkd.common.Storage;

/**
 * Fails a task whose output the driver could not commit, because the path is on storage that the driver does not share.
 *
 * Before the tasks start, the driver creates a marker directory in the output: _temporary/0 for a batch, and _spark_metadata for a stream.
 * A recent marker shows that the path is shared, and costs one stat call. Only the other cases need the mount table.
 * Delta Lake and Iceberg create no marker for a write.
 */
final class WriteCheck {
    private static final String SHARED_STORAGE = "Use a directory that all hosts mount, or a URL such as s3a: or hdfs:. "
            + "For saveAsTable, an operator must set spark_warehouse_dir to such a location. ";
    /** A Connect server adds a tag with this prefix to each job. */
    private static final String CONNECT_TAG = "SparkConnect_";
    private static final String KEY = "spark.sparkd.checkLocalWrites";
    private static final Pattern BATCH = Pattern.compile(
            "(?s)(?<attempt>(?<marker>(?<output>.*?)(/\\.spark-staging-[^/]+)?/_temporary/\\d+)/_temporary/attempt_[^/]+)/.*");
    private static final Pattern STREAM = Pattern.compile("(?s)(?<output>.*?)(/[^/=]+=[^/]*)*/part-[^/]*");
    private static final Pattern PARTITION_AND_FILE = Pattern.compile("(/[^/=]+=[^/]*)*/[^/]*$");
    private static final Pattern SPARK_WRITER = Pattern.compile("org\\.apache\\.spark\\..*(DataWriter|WriteConfigUtil|SparkHadoopWriter.)");
    private static final Pattern DELTA = Pattern.compile("org\\.apache\\.spark\\.sql\\.delta\\..*");
    /** These writers never call the code that computes their rows, which may create local files of its own. */
    private static final Pattern PARQUET_WRITER = Pattern.compile("org\\.apache\\.spark\\..*\\.ParquetOutputWriter");
    private static final Pattern ICEBERG_WRITER = Pattern.compile("org\\.apache\\.iceberg\\.spark\\.source\\.Spark\\w*Write\\$.*");
    /** The tolerated difference between the clocks, and a little more than the time for which NFS caches a directory (acdirmax). */
    private static final long SKEW_MS = 2_000, CACHE_MS = 70_000;
    /** The time from which each marker has been missing, so that the retries of a task do not wait again. */
    private static final Map<File, Long> MISSING_SINCE = new ConcurrentHashMap<>();

    private WriteCheck() {}

    /** Throws an exception if a file with this absolute path would be lost. */
    static void check(String path) throws IOException {
        if (TaskContext.get() == null || !isEnabled()) {
            return;
        }
        Matcher batch = BATCH.matcher(path), stream = STREAM.matcher(path);
        if (ProjectFiles.onlyOnDriver(path)) {
            throw notShared(batch.matches() ? batch.group("output") : path, "");
        } else if (batch.matches()) {
            checkBatch(new File(batch.group("output")), new File(batch.group("marker")), new File(batch.group("attempt")));
        } else if (!property("sql.streaming.queryId", "").isEmpty() && stream.matches()) {
            checkStream(new File(stream.group("output")), new File(path).getParentFile());
        } else if (isCalledBy(ICEBERG_WRITER) || isCalledBy(PARQUET_WRITER) && isCalledBy(DELTA)) {
            checkTable(new File(PARTITION_AND_FILE.matcher(path).replaceFirst("")));
        }
    }

    /** Returns whether the current task's job has the check turned on. */
    static boolean isEnabled() {
        return !property(KEY, "true").trim().equalsIgnoreCase("false");
    }

    /** Returns the advice for a path that is not shared. */
    static String remedies() {
        if (TaskContext.get() != null && property("spark.job.tags", "").contains(CONNECT_TAG)) {
            return SHARED_STORAGE + "A Spark Connect session cannot use the client's paths. "
                    + "To save rows on the client, get them with toPandas() or toArrow().";
        }
        return SHARED_STORAGE + "Without shared storage, use a relative path, and run the job on one host with `sparkd submit --output PATH`.";
    }

    private static void checkBatch(File output, File marker, File attempt) throws IOException {
        long modified = marker.lastModified(), start = startTime() - SKEW_MS;
        if (modified > Math.max(start, 0)) {
            MISSING_SINCE.remove(marker);
            return;
        }
        Storage storage = Storage.of(output, driverHost());
        if (modified > 0 && !storage.isPrivate) {
            return; // An append reuses the marker of a job that has crashed.
        }
        // S3A's staging committers and users' own writers use the same names for local files, and need no directory from the driver.
        if (attempt.exists() || !isCalledBy(SPARK_WRITER)) {
            return;
        }
        if (modified > 0) {
            throw notShared(output.getPath(), " If the path is shared, delete " + marker + ", which an earlier job left.");
        }
        boolean removedByConcurrentJob = !storage.isPrivate && new File(output, "_SUCCESS").lastModified() > Math.max(start, 0);
        if (!removedByConcurrentJob && (storage.isLocal || !appears(marker))) {
            // Hadoop only logs the driver's failure to create the marker.
            throw notShared(output.getPath(), " If the path is shared, the driver could not write there, so check its permissions.");
        }
    }

    /** Checks a stream's file. A restarted stream has an old marker, and a table format has none, so only private storage can fail. */
    private static void checkStream(File output, File directory) throws IOException {
        if (!Storage.of(output, driverHost()).isPrivate || !isCalledBy(SPARK_WRITER)) {
            return;
        }
        for (; directory != null; directory = directory.getParentFile()) {
            if (new File(directory, "_spark_metadata").exists() || new File(directory, "_delta_log").exists()) {
                return;
            }
        }
        throw notShared(output.getPath(), "");
    }

    /** Checks a table's file. A log on this host proves nothing, because the driver of an earlier job may have run here. */
    private static void checkTable(File output) throws IOException {
        if (Storage.of(output, driverHost()).isPrivate && isDriverOnAnotherHost()) {
            throw notShared(output.getPath(), "");
        }
    }

    /** A driver on this host may share the worker's private mounts. Behind NAT, the host's address is on none of its interfaces. */
    private static boolean isDriverOnAnotherHost() throws IOException {
        return ProjectFiles.ELSEWHERE || !driverHost().equals(executorHost()) && !Storage.isThisHost(driverHost());
    }

    /** Returns a time before the driver created the marker: the query's start if its id contains that, or else the application's. */
    private static long startTime() {
        String query = property("spark.sql.execution.query.id", "");
        return query.matches("\\p{XDigit}{8}-\\p{XDigit}{4}-7.{21}")
                ? UUID.fromString(query).getMostSignificantBits() >>> 16
                : Long.parseLong(property("spark.app.startTime", "0"));
    }

    /** Waits for a directory whose absence a network file system may have cached. */
    private static boolean appears(File marker) throws IOException {
        long deadline = MISSING_SINCE.computeIfAbsent(marker, key -> System.currentTimeMillis()) + CACHE_MS;
        while (!existsAfterRefresh(marker)) {
            if (System.currentTimeMillis() > deadline || TaskContext.get().isInterrupted()) {
                return false;
            }
            try {
                Thread.sleep(500);
            } catch (InterruptedException error) {
                throw new InterruptedIOException();
            }
        }
        MISSING_SINCE.remove(marker);
        return true;
    }

    /** Lists a directory and its parents from the top, because NFS validates its cache when a directory is opened. */
    private static boolean existsAfterRefresh(File directory) {
        return directory == null || existsAfterRefresh(directory.getParentFile()) && (directory.list() != null || directory.exists());
    }

    private static boolean isCalledBy(Pattern className) {
        return Arrays.stream(new Throwable().getStackTrace()).anyMatch(frame -> className.matcher(frame.getClassName()).matches());
    }

    /** Returns a property. A task also has the properties of its SQL session, which a Spark Connect client can set. */
    static String property(String key, String fallback) {
        String value = TaskContext.get().getLocalProperty(key);
        return value != null ? value : SparkEnv.get().conf().get(key, fallback);
    }

    static String driverHost() {
        return property("spark.driver.host", "");
    }

    private static String executorHost() {
        return SparkEnv.get().blockManager().blockManagerId().host();
    }

    private static IOException notShared(String output, String advice) {
        return new IOException(output + " is not shared between this executor's host, " + executorHost()
                + ", and the driver's host, " + driverHost() + ", so rows would be lost. " + remedies() + advice
                + " To turn off this check, set " + KEY + "=false.");
    }
}
