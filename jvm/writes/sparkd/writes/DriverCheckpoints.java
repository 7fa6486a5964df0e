package sparkd.writes;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.Path;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.catalyst.streaming.WriteToStream;

/**
 * Rejects or reports a stream whose checkpoint is in the driver's directory, which no later run gets.
 *
 * Each run then starts at the same batch. A file sink skips the batches that it already has, and other sinks repeat their rows.
 */
final class DriverCheckpoints {
    private static final String KEY = "spark.sparkd.checkLocalWrites";
    /** Makes the executors reject a checkpoint that the driver does not share. See CheckpointCheck.java. */
    private static final String NEEDS_LASTING_CHECKPOINT = "sparkd.needsLastingCheckpoint";
    /** The classes of the sinks whose output does not outlive the driver. Their packages depend on Spark's version. */
    private static final Pattern TRANSIENT_SINK = Pattern.compile("org\\.apache\\.spark\\..*\\.(MemorySink|ConsoleTable\\$|NoopTable\\$)");
    /** A sink's path is private, but its description contains the path. */
    private static final Pattern SINK_WITH_PATH = Pattern.compile("(?s)(?<kind>File|Delta)Sink\\[(?<path>.+)\\]");
    private static final Pattern BATCH_FILE = Pattern.compile("(?<id>\\d{1,18})(\\.compact)?");
    private static final String REMEDY = "Set checkpointLocation to a directory that all hosts mount, or to a URL such as s3a: or hdfs:.";

    private DriverCheckpoints() {}

    static void check(SparkSession session, WriteToStream stream, Attempt attempt) throws IOException {
        boolean isTemporary = stream.deleteCheckpointOnStop();
        boolean isTransient = isTemporary || TRANSIENT_SINK.matcher(stream.sink().getClass().getName()).matches();
        // The stream's thread and its tasks inherit the properties of this thread.
        session.sparkContext().setLocalProperty(NEEDS_LASTING_CHECKPOINT, String.valueOf(attempt.runsAgain && !isTransient));
        if (isTransient || !Switches.isEnabled(KEY, session)) {
            return;
        }
        Path checkpoint = new Path(stream.resolvedCheckpointLocation());
        check(checkpoint, stream.sink().toString(), session.sessionState().newHadoopConf(), attempt);
    }

    /** Checks an explicit checkpoint. `sink` is the sink's description. */
    static void check(Path checkpoint, String sink, Configuration conf, Attempt attempt) throws IOException {
        if (!isInDriverDirectory(checkpoint, conf, attempt)) {
            return;
        }
        String problem = "The stream's checkpoint " + checkpoint.toUri().getPath() + " is in the driver's directory, which the next run "
                + "does not get. ";
        Matcher sinkWithPath = SINK_WITH_PATH.matcher(sink);
        if (sinkWithPath.matches()) {
            Path output = new Path(sinkWithPath.group("path"));
            if (isInDriverDirectory(output, conf, attempt)) {
                return;
            }
            boolean isFileSink = sinkWithPath.group("kind").equals("File");
            if (isFileSink && lastBatch(new Path(output, "_spark_metadata"), conf) > lastBatch(new Path(checkpoint, "offsets"), conf)) {
                throw rejection(problem + output.toUri().getPath() + " already has batches that this checkpoint lacks, so Spark would skip "
                        + "the new rows. " + REMEDY + " Move the earlier checkpoint there, or use a new output directory.", attempt);
            }
        }
        if (attempt.runsAgain) {
            throw rejection(problem + "This job is scheduled, supervised or retried, so it would lose or repeat rows. " + REMEDY, attempt);
        }
        attempt.notices.warn(problem + "That run would lose or repeat rows. " + REMEDY);
    }

    private static IOException rejection(String reason, Attempt attempt) {
        String message = reason + " To turn off this check, set " + KEY + "=false.";
        attempt.notices.preventRetries(message);
        return new IOException(message);
    }

    private static boolean isInDriverDirectory(Path path, Configuration conf, Attempt attempt) throws IOException {
        java.nio.file.Path local = Checks.localPath(path.getFileSystem(conf).makeQualified(path).toUri());
        return local != null && attempt.relativeToDriver(local) != null;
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
