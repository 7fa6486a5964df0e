package sparkd.writes.staging;

import java.nio.file.Path;
import java.util.regex.Pattern;
import org.apache.hadoop.mapreduce.lib.output.FileOutputCommitter;

/** The hidden names that writes create in an output directory. Most prefixes are followed by the write's number. */
final class Names {
    /** Tasks write below TEMPORARY/NUMBER. A writer without this jar deletes the whole directory. */
    static final String TEMPORARY = FileOutputCommitter.PENDING_DIR_NAME;
    /** The staging directory, to which TEMPORARY/NUMBER links. */
    static final String STAGING_PREFIX = TEMPORARY + "-";
    /** The staging directory during the commit. If it remains, the table may have a part of the write's rows. */
    static final String COMMITTING_PREFIX = STAGING_PREFIX + "committing-";
    /** An empty file in the directory that a running write replaces. */
    static final String CLAIM_PREFIX = STAGING_PREFIX + "overwrite-";
    /** S3's magic committer stages a write below a directory with this prefix. */
    static final String S3_STAGING_PREFIX = "__magic";
    /** A committed task has a directory with this prefix in the staging directory. */
    static final String TASK_PREFIX = "task_";
    /** The driver creates this file in the staging directory. A task recreates a deleted directory, but not this file. */
    static final String SUCCESS = FileOutputCommitter.SUCCEEDED_FILE_NAME;
    private static final Pattern SKIPPED_APPEND = Pattern.compile("_skipped-\\d+-\\d+");

    private Names() {}

    /** Returns whether a directory is Spark's own staging directory of a dynamic overwrite, or of a write to a Hive table. */
    static boolean isSparkStaging(Path path) {
        return isSparkStaging(of(path));
    }

    static boolean isSparkStaging(String name) {
        return name.startsWith(".spark-staging-") || name.startsWith(".hive-staging");
    }

    static boolean isCommitting(Path path) {
        return of(path).startsWith(COMMITTING_PREFIX);
    }

    static boolean isClaim(Path path) {
        return of(path).matches(CLAIM_PREFIX + "\\d+");
    }

    /** Returns whether a path belongs to a write that is running, or that has crashed before its commit. */
    static boolean isUncommitted(Path path) {
        String name = of(path);
        return name.equals(TEMPORARY) || name.matches(STAGING_PREFIX + "\\d+") || isClaim(path) || isSparkStaging(path);
    }

    /**
     * Returns whether an overwrite must keep a path.
     *
     * An NFS client renames a deleted file that is still open to .nfsNUMBER, and removes that file later.
     * Stored by 0.8.0: a directory _skipped-NUMBER-N, which can have the only copy of the rows of an append that was not published.
     */
    static boolean isKeptByOverwrite(Path path) {
        return of(path).startsWith(".nfs") || SKIPPED_APPEND.matcher(of(path)).matches();
    }

    /** Returns whether Spark ignores a file, as it does with checksum files. */
    static boolean isHidden(Path file) {
        return of(file).startsWith(".") || of(file).startsWith("_");
    }

    static String of(Path path) {
        return String.valueOf(path.getFileName());
    }
}
