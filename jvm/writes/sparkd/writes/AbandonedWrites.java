package sparkd.writes;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.hadoop.fs.FileUtil;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Removes the staging directories of crashed writes, whose files a reader with a recursive pattern would count as rows.
 *
 * A directory of an earlier attempt of this driver is removed at once. Any other write may still be running, and gets seven days.
 */
final class AbandonedWrites {
    private static final Logger LOG = LoggerFactory.getLogger(AbandonedWrites.class);
    private static final long ABANDONED_AFTER_MS = TimeUnit.DAYS.toMillis(7);
    /** Spark stages a dynamic overwrite in such a directory of the table, and passes that directory to the committer as the output. */
    private static final String OVERWRITE_PREFIX = ".spark-staging-";
    /** The worker sets these variables for a driver in cluster mode. */
    private static final String DRIVER_ID = System.getenv("SPARK_DRIVER_ID");
    private static final String ATTEMPT = System.getenv("SPARKD_ATTEMPT");
    private static final boolean HAS_ATTEMPT = DRIVER_ID != null && DRIVER_ID.matches("[\\w.-]+") && isNumber(ATTEMPT);
    /** An empty file in the staging directory has this prefix and the attempt's number as its name. */
    private static final String ATTEMPT_PREFIX = "_" + DRIVER_ID + "-attempt-";

    private AbandonedWrites() {}

    /** Marks a staging directory as this attempt's. */
    static void recordAttempt(Path staging) throws IOException {
        if (HAS_ATTEMPT) {
            Files.write(staging.resolve(ATTEMPT_PREFIX + ATTEMPT), new byte[0]);
        }
    }

    /** Removes the abandoned directories of a table. `now` is a recent time of the file server's clock. Never fails. */
    static void removeFrom(Path output, FileTime now) {
        boolean isDynamicOverwrite = String.valueOf(output.getFileName()).startsWith(OVERWRITE_PREFIX);
        Path table = isDynamicOverwrite ? output.getParent() : output;
        Path temporary = table.resolve(Staging.TEMPORARY);
        FileTime cutoff = FileTime.fromMillis(now.toMillis() - ABANDONED_AFTER_MS);
        try {
            List<Path> candidates = Staging.list(table, "{" + Staging.COMMITTING_PREFIX + "," + OVERWRITE_PREFIX + "}*");
            if (Files.isDirectory(temporary, LinkOption.NOFOLLOW_LINKS)) {
                candidates.addAll(Staging.list(temporary, "[0-9]*"));
            }
            for (Path candidate : candidates) {
                removeIfAbandoned(candidate, cutoff);
            }
            temporary.toFile().delete(); // This fails if another write uses the directory.
        } catch (IOException error) {
            LOG.info("Cannot list the staging directories in {}: {}", table, error.toString());
        }
    }

    private static void removeIfAbandoned(Path staging, FileTime cutoff) {
        try {
            boolean isDirectory = Files.isDirectory(staging, LinkOption.NOFOLLOW_LINKS);
            if (isDirectory && (isOfEarlierAttempt(staging) || !hasChangedSince(staging, cutoff))) {
                // If the write is still running, its commit must fail even while this removal is incomplete.
                Files.deleteIfExists(staging.resolve(Staging.SUCCESS));
                FileUtil.fullyDelete(staging.toFile());
            }
        } catch (IOException error) {
            LOG.info("Cannot remove the staging directory {}: {}", staging, error.toString());
        }
    }

    private static boolean isOfEarlierAttempt(Path staging) throws IOException {
        // An earlier attempt may still be running, and an interrupted commit would publish a part of its rows.
        if (!HAS_ATTEMPT || staging.getFileName().toString().startsWith(Staging.COMMITTING_PREFIX)) {
            return false;
        }
        for (Path mark : Staging.list(staging, ATTEMPT_PREFIX + "*")) {
            String number = mark.getFileName().toString().substring(ATTEMPT_PREFIX.length());
            if (isNumber(number) && Integer.parseInt(number) < Integer.parseInt(ATTEMPT)) {
                return true;
            }
        }
        return false;
    }

    private static boolean isNumber(String text) {
        return text != null && text.matches("\\d{1,9}");
    }

    private static boolean hasChangedSince(Path path, FileTime cutoff) throws IOException {
        if (Files.getLastModifiedTime(path, LinkOption.NOFOLLOW_LINKS).compareTo(cutoff) > 0) {
            return true;
        }
        if (Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS)) {
            for (Path child : Staging.list(path, "*")) {
                if (hasChangedSince(child, cutoff)) {
                    return true;
                }
            }
        }
        return false;
    }
}
