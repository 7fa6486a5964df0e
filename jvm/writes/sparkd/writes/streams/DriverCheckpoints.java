package sparkd.writes.streams;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.Path;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.catalyst.streaming.WriteToStream;
import sparkd.common.Attempt;
import sparkd.common.Storage;
import sparkd.common.Switches;
import sparkd.writes.plans.Target;

/**
 * Rejects a stream whose next run would not find its checkpoint, and a stream whose checkpoint is behind its file sink.
 *
 * A run without the checkpoint starts at the first batch. A file sink skips the batches that it already has, and other sinks repeat rows.
 */
public final class DriverCheckpoints {
    private static final String KEY = "spark.sparkd.checkLocalWrites";
    /** Makes the executors reject a checkpoint that the driver does not share. See CheckpointCheck.java. */
    private static final String NEEDS_LASTING_CHECKPOINT = "sparkd.needsLastingCheckpoint";
    /** The classes of the sinks whose output does not outlive the driver. Their packages depend on Spark's version. */
    private static final Pattern TRANSIENT_SINK = Pattern.compile("org\\.apache\\.spark\\..*\\.(MemorySink|ConsoleTable\\$|NoopTable\\$)");
    /** A sink's path is private, but its description contains the path. */
    private static final Pattern SINK_WITH_PATH = Pattern.compile("(?s)(?<kind>File|Delta)Sink\\[(?<path>.+)\\]");
    private static final Pattern BATCH_FILE = Pattern.compile("(?<id>\\d{1,18})(\\.compact)?");
    private static final String DEFAULT_LOCATION_KEY = "spark.sql.streaming.checkpointLocation";
    private static final Pattern UUID = Pattern.compile("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");
    private static final String RUNS_AGAIN = "This job is scheduled, supervised or retried, so it would lose or repeat rows. ";
    private static final String REMEDY = "Set checkpointLocation to a directory that all hosts mount, or to a URL such as s3a: or hdfs:.";

    private DriverCheckpoints() {}

    public static void check(SparkSession session, WriteToStream stream, Attempt attempt) throws IOException {
        boolean isTransient = TRANSIENT_SINK.matcher(stream.sink().getClass().getName()).matches();
        // The stream's thread and its tasks inherit the properties of this thread.
        session.sparkContext().setLocalProperty(NEEDS_LASTING_CHECKPOINT, String.valueOf(attempt.runsAgain && !isTransient));
        if (isTransient || !Switches.isEnabled(KEY, session)) {
            return;
        }
        if (stream.deleteCheckpointOnStop()) {
            if (attempt.runsAgain) {
                String problem = "The stream has no checkpointLocation, so each run starts from the beginning. ";
                throw rejection(problem + RUNS_AGAIN + REMEDY, attempt);
            }
            return;
        }
        Path checkpoint = new Path(stream.resolvedCheckpointLocation());
        if (attempt.runsAgain && hasRandomName(session, stream, checkpoint)) {
            throw rejection("The stream has no queryName, so each run gets a new checkpoint in " + DEFAULT_LOCATION_KEY + ". " + RUNS_AGAIN
                    + "Set queryName, or the stream's own checkpointLocation.", attempt);
        }
        check(checkpoint, stream.sink().toString(), session.sessionState().newHadoopConf(), attempt);
    }

    /** Returns whether Spark has generated the checkpoint's name, as it does for an unnamed stream in the session's default location. */
    private static boolean hasRandomName(SparkSession session, WriteToStream stream, Path checkpoint) throws IOException {
        String defaultLocation = session.sessionState().conf().getConfString(DEFAULT_LOCATION_KEY, null);
        if (defaultLocation == null || stream.name() != null || !UUID.matcher(checkpoint.getName()).matches()) {
            return false;
        }
        return Target.ofPath(new Path(defaultLocation)).contains(Target.ofPath(checkpoint));
    }

    /** Checks an explicit checkpoint. `sink` is the sink's description. */
    static void check(Path checkpoint, String sink, Configuration conf, Attempt attempt) throws IOException {
        String subject = "The stream's checkpoint " + describe(checkpoint);
        Matcher sinkWithPath = SINK_WITH_PATH.matcher(sink);
        if (sinkWithPath.matches()) {
            Path output = new Path(sinkWithPath.group("path"));
            boolean isFileSink = sinkWithPath.group("kind").equals("File");
            if (isFileSink && lastBatch(new Path(output, "_spark_metadata"), conf) > lastBatch(new Path(checkpoint, "offsets"), conf)) {
                throw rejection(describe(output) + " already has batches that the checkpoint " + describe(checkpoint) + " lacks, so Spark "
                        + "would skip the new rows. Use the checkpoint that wrote these batches, or a new output directory. "
                        + REMEDY, attempt);
            }
            if (isInDriverDirectory(output, conf, attempt)) {
                return;
            }
        }
        if (isInDriverDirectory(checkpoint, conf, attempt)) {
            String problem = subject + " is in the driver's directory, which the next run does not get. ";
            if (attempt.runsAgain) {
                throw rejection(problem + RUNS_AGAIN + REMEDY, attempt);
            }
            attempt.notices.warn(problem + "That run would lose or repeat rows. " + REMEDY);
        } else if (attempt.runsAgain && isPrivateToThisHost(checkpoint, conf, attempt)) {
            String problem = subject + " is on a disk that this host does not export, and the next run may be on another worker. ";
            throw rejection(problem + RUNS_AGAIN + REMEDY, attempt);
        }
    }

    private static IOException rejection(String reason, Attempt attempt) {
        String message = reason + " To turn off this check, set " + KEY + "=false.";
        attempt.notices.preventRetries(message);
        return new IOException(message);
    }

    private static String describe(Path path) throws IOException {
        return path.toUri().getScheme() == null ? path.toString() : Target.ofPath(path).label();
    }

    private static boolean isInDriverDirectory(Path path, Configuration conf, Attempt attempt) throws IOException {
        java.nio.file.Path local = localPath(path, conf);
        return local != null && attempt.isInDriverDirectory(local);
    }

    private static boolean isPrivateToThisHost(Path path, Configuration conf, Attempt attempt) throws IOException {
        java.nio.file.Path local = localPath(path, conf);
        return local != null && attempt.otherHost != null && Storage.of(local.toFile(), attempt.otherHost).isPrivate;
    }

    /** Returns the directory of a file: path, or null for any other path. */
    private static java.nio.file.Path localPath(Path path, Configuration conf) throws IOException {
        return Target.ofPath(path.getFileSystem(conf).makeQualified(path)).localPath();
    }

    /** Returns the highest batch id in a metadata log, or -1. */
    private static long lastBatch(Path log, Configuration conf) throws IOException {
        long last = -1;
        try {
            for (FileStatus file : log.getFileSystem(conf).listStatus(log)) {
                Matcher batch = BATCH_FILE.matcher(file.getPath().getName());
                if (batch.matches()) {
                    last = Math.max(last, Long.parseLong(batch.group("id")));
                }
            }
        } catch (FileNotFoundException error) {
            return -1;
        }
        return last;
    }
}
