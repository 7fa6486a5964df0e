package sparkd.writes;

import org.apache.hadoop.conf.Configuration;
import sparkd.common.Attempt;

/** Handles a job that names Hadoop's own S3 class in fs.s3a.impl. Many tutorials do that, although the value is only Hadoop's default. */
final class StockS3 {
    static final String KEY = "fs.s3a.impl";
    static final String FILE_SYSTEM = "org.apache.hadoop.fs.s3a.S3AFileSystem";

    private StockS3() {}

    /** Restores the default of Activation in an application's configuration, before its first session opens a file system. */
    static void replace(Configuration conf) {
        if (!Activation.hasReplacedS3()) {
            return;
        }
        for (String key : new String[] {KEY, "fs.s3.impl"}) {
            if (FILE_SYSTEM.equals(conf.get(key))) {
                conf.set(key, "${sparkd.writes.s3-file-system}");
            }
        }
    }

    /** Warns if the program has selected Hadoop's class after the start of its session. */
    static void warnIfSelected(Configuration conf) {
        if (Activation.hasReplacedS3() && FILE_SYSTEM.equals(conf.get(KEY))) {
            Attempt.CURRENT.notices.warn("The program sets " + KEY + " in its running SparkContext, so two drivers can commit the same "
                    + "version on S3, and overlapping appends can lose rows. Remove that line, because S3 works without it.");
        }
    }
}
