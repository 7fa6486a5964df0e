package sparkd.writes.staging;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.hadoop.fs.FileUtil;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import sparkd.common.Attempt;

/**
 * Removes the remains of crashed writes.
 *
 * The staging directory of an earlier attempt of this driver is removed at once. Any other write may still be running, and gets seven days.
 */
public final class AbandonedWrites {
    private static final Logger LOG = LoggerFactory.getLogger(AbandonedWrites.class);
    static final long ABANDONED_AFTER_MS = TimeUnit.DAYS.toMillis(7);
    private static final FileTime NEVER = FileTime.fromMillis(Long.MIN_VALUE);

    private AbandonedWrites() {}

    /** Returns the table of a committer's output. Spark stages some writes itself, in a directory of the table. */
    static Path tableOf(Path output) {
        Path sparkStaging = findSparkStaging(output);
        return sparkStaging == null ? output : sparkStaging.getParent();
    }

    /** A dynamic overwrite's output is Spark's staging directory. A Hive table's output is a subdirectory of it. */
    private static Path findSparkStaging(Path output) {
        if (Names.isSparkStaging(output)) {
            return output;
        }
        return output.getParent() != null && Names.isSparkStaging(output.getParent()) ? output.getParent() : null;
    }

    /** Marks a staging directory, and Spark's staging directory around it, as this attempt's. */
    static void recordAttempt(Path staging, Attempt attempt) throws IOException {
        if (attempt.number == 0) {
            return;
        }
        Files.write(staging.resolve(attempt.markName()), new byte[0]);
        Path sparkStaging = findSparkStaging(staging.getParent());
        if (sparkStaging != null) {
            Files.write(sparkStaging.resolve(attempt.markName()), new byte[0]);
        }
    }

    /** Removes the mark from Spark's staging directory, because a later attempt must not interrupt Spark's commit. Never fails. */
    static void forgetAttempt(Path output, Attempt attempt) {
        Path sparkStaging = findSparkStaging(output);
        if (sparkStaging != null) {
            sparkStaging.resolve(attempt.markName()).toFile().delete();
        }
    }

    /** Removes all that is abandoned in a table. `now` is a recent time of the file server's clock. Never fails. */
    static void removeFrom(Path output, FileTime now, Attempt attempt) {
        remove(tableOf(output), FileTime.fromMillis(now.toMillis() - ABANDONED_AFTER_MS), attempt);
    }

    /**
     * Prepares an output for Spark's check of its existence, which would take the remains of a crashed write for committed rows.
     * Removes the output if it has only the remains of this driver. Throws an exception if it has other remains.
     */
    public static void requireNoRemains(Path output, Attempt attempt) throws IOException {
        if (!Files.isDirectory(output) || !Files.isReadable(output)) {
            return;
        }
        List<Path> entries = LocalFiles.list(output, "*");
        List<Path> interrupted = entries.stream().filter(Names::isCommitting).collect(Collectors.toList());
        if (!interrupted.isEmpty()) {
            throw new IOException("The commit of a write to " + output + " is incomplete, so rows may be missing there. If no other job "
                    + "writes there, check the table's rows, and delete " + interrupted.get(0) + ". If the table is new, overwrite it.");
        }
        if (entries.isEmpty() || !entries.stream().allMatch(Names::isUncommitted)) {
            return;
        }
        remove(output, NEVER, attempt);
        if (!LocalFiles.list(output, "*").isEmpty()) {
            throw new IOException(output + " has no committed rows, but only the staged files of another write, which is still running or "
                    + "was killed. If no other job writes there, delete " + output + ", and run this job again.");
        }
        LocalFiles.removeIfEmpty(output);
    }

    /** Removes the staging directories of this driver's earlier attempts. Never fails. */
    public static void removeEarlierAttempts(Path table, Attempt attempt) {
        remove(table, NEVER, attempt);
    }

    /** Removes the staging directory of a write that cannot commit. Never fails. */
    static void removeStaging(Path table, String number) {
        FileUtil.fullyDelete(table.resolve(Names.TEMPORARY).resolve(number).toFile());
        FileUtil.fullyDelete(table.resolve(Names.STAGING_PREFIX + number).toFile());
    }

    /** Removes an uncommitted entry of a table, whichever write it belongs to. A running write then fails in its commit. Never fails. */
    static void removeUncommitted(Path entry) {
        try {
            // Spark's staging directory has no uncommitted content while Spark moves its files into the table.
            if (!Names.isSparkStaging(entry) || hasUncommittedContent(entry)) {
                removeEntry(entry);
            }
        } catch (IOException error) {
            LOG.info("Cannot remove {}: {}", entry, error.toString());
        }
    }

    private static void remove(Path table, FileTime cutoff, Attempt attempt) {
        Path temporary = table.resolve(Names.TEMPORARY);
        try {
            List<Path> entries = listOwnEntries(table);
            if (LocalFiles.isDirectory(temporary)) {
                entries.addAll(LocalFiles.list(temporary, "[0-9]*"));
            }
            for (Path entry : entries) {
                removeIfAbandoned(entry, cutoff, attempt);
            }
            LocalFiles.removeIfEmpty(temporary);
        } catch (IOException error) {
            LOG.info("Cannot list the staging directories in {}: {}", table, error.toString());
        }
    }

    /** Selects the entries by their names alone, because a table can have many thousands of files. */
    private static List<Path> listOwnEntries(Path table) {
        String[] names = table.toFile().list((directory, name) -> name.startsWith(Names.STAGING_PREFIX) || Names.isSparkStaging(name));
        List<Path> entries = new ArrayList<>();
        for (String name : names == null ? new String[0] : names) {
            entries.add(table.resolve(name));
        }
        return entries;
    }

    private static void removeIfAbandoned(Path entry, FileTime cutoff, Attempt attempt) {
        try {
            if (isAbandoned(entry, cutoff, attempt)) {
                removeEntry(entry);
            }
        } catch (IOException error) {
            LOG.info("Cannot remove {}: {}", entry, error.toString());
        }
    }

    private static boolean isAbandoned(Path entry, FileTime cutoff, Attempt attempt) throws IOException {
        String name = Names.of(entry);
        if (Names.isClaim(entry) || Names.isCommitting(entry)) {
            return !hasChangedSince(entry, cutoff);
        }
        if (Files.isSymbolicLink(entry)) {
            // A write removes its link before it renames its directory.
            return name.matches("\\d+") && Files.notExists(entry);
        }
        boolean isStaging = name.matches("(" + Names.STAGING_PREFIX + ")?\\d+") || Names.isSparkStaging(entry);
        if (!isStaging || !LocalFiles.isDirectory(entry)) {
            return false;
        }
        return isRecreatedByTask(entry) || isOfEarlierAttempt(entry, attempt) || !hasChangedSince(entry, cutoff);
    }

    /** A task that is still running recreates the directory of an aborted write. No commit accepts that directory. */
    private static boolean isRecreatedByTask(Path staging) {
        String name = Names.of(staging);
        boolean isProtectedWrite = name.matches("\\d{1,10}") && Long.parseLong(name) >= Staging.SMALLEST_NUMBER;
        return isProtectedWrite && Files.notExists(staging.resolve(Names.SUCCESS));
    }

    private static boolean hasUncommittedContent(Path directory) throws IOException {
        return LocalFiles.listTree(directory, path -> false).stream().anyMatch(Names::isUncommitted);
    }

    private static boolean isOfEarlierAttempt(Path staging, Attempt attempt) throws IOException {
        return LocalFiles.list(staging, "_*").stream().anyMatch(mark -> attempt.isEarlierMark(Names.of(mark)));
    }

    private static boolean hasChangedSince(Path path, FileTime cutoff) throws IOException {
        if (Files.getLastModifiedTime(path, LinkOption.NOFOLLOW_LINKS).compareTo(cutoff) > 0) {
            return true;
        }
        if (LocalFiles.isDirectory(path)) {
            for (Path child : LocalFiles.list(path, "*")) {
                if (hasChangedSince(child, cutoff)) {
                    return true;
                }
            }
        }
        return false;
    }

    private static void removeEntry(Path entry) throws IOException {
        if (LocalFiles.isDirectory(entry)) {
            // If the write is still running, its commit must fail even while this removal is incomplete.
            for (Path path : LocalFiles.listTree(entry, path -> Names.of(path).startsWith(Names.TASK_PREFIX))) {
                if (Names.of(path).equals(Names.SUCCESS)) {
                    Files.deleteIfExists(path);
                }
            }
        }
        FileUtil.fullyDelete(entry.toFile());
        String number = Names.of(entry).replaceFirst("^" + Names.STAGING_PREFIX, "");
        if (number.matches("\\d+")) {
            Path table = Names.of(entry).equals(number) ? entry.getParent().getParent() : entry.getParent();
            Files.deleteIfExists(table.resolve(Names.CLAIM_PREFIX + number));
        }
    }
}
