package sparkd.writes.staging;

import java.io.IOException;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.mapreduce.MRJobConfig;
import sparkd.common.Attempt;
import sparkd.common.Switches;

/**
 * The separate staging directory of one DataFrame write, as the driver uses it.
 *
 * Hadoop stages tasks in OUTPUT/_temporary/NUMBER, and Spark always uses the number 0. A commit then publishes the tasks of crashed and
 * overlapping writes too, and deletes all of _temporary. Here each write has its own number, which the stock committers in the tasks read
 * from the job's configuration.
 */
interface Staging {
    String KEY = "spark.ha.separateStaging";
    /** The numbers of other writers count their attempts, and are therefore smaller. */
    int SMALLEST_NUMBER = 1000;
    /** Spark sets this key for DataFrame writes. An RDD write does not send the driver's changes of the configuration to its tasks. */
    String WRITE_ID_KEY = "spark.sql.sources.writeJobUUID";

    /** Publishes the files of this write's committed tasks. */
    void commit() throws IOException;

    void abort() throws IOException;

    /** Starts a write. Returns null if the write keeps Hadoop's behavior. */
    static Staging startIfApplicable(Path output, Configuration conf) throws IOException {
        boolean isDataFrameWrite = output != null && conf.get(WRITE_ID_KEY) != null;
        if (!isDataFrameWrite || !Switches.isEnabled(KEY, conf)) {
            return null;
        }
        FileSystem files = output.getFileSystem(conf);
        java.nio.file.Path localOutput = LocalFiles.fromHadoop(files, output);
        if (localOutput != null) {
            return LocalStaging.start(files, localOutput, conf);
        }
        return HdfsStaging.SCHEME.equals(files.getUri().getScheme()) ? HdfsStaging.start(files, output, conf, Attempt.CURRENT) : null;
    }

    /** Selects a write's number, and records it in the job's configuration. */
    static int assignNumber(Configuration conf) {
        int number = ThreadLocalRandom.current().nextInt(SMALLEST_NUMBER, Integer.MAX_VALUE);
        conf.setInt(MRJobConfig.APPLICATION_ATTEMPT_ID, number);
        return number;
    }

    static IOException deleted(Object directory) {
        return new IOException("Another writer has deleted the staging directory " + directory + ", so no rows were published. The cause "
                + "can be an overwrite, an RDD write, or a write by a driver without " + KEY + ". Run this write again.");
    }
}
