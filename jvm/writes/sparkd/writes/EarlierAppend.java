package sparkd.writes;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.hadoop.fs.FileUtil;

/** An append that an earlier attempt of this driver has committed, or has begun to commit. */
final class EarlierAppend {
    /** The appends that this attempt has loaded, by the path of the attempt's skipped directory. */
    private static final Map<Path, EarlierAppend> LOADED = new ConcurrentHashMap<>();

    final Receipt receipt;
    /** The directory that receives the files of the write that repeats this append. Its existence prevents a second skip. */
    final Path skipped;
    private final Path table;
    private final Set<Path> partitions;
    /** The files that this attempt has published to complete the commit. This is null if the commit was complete. */
    private Rows remainder;
    private Rows published;

    private EarlierAppend(Path receiptPath, Path skipped) throws IOException {
        this.receipt = Receipt.read(receiptPath);
        this.skipped = skipped;
        this.table = receiptPath.getParent();
        this.partitions = partitionsOf(receipt.files);
    }

    /** Returns a table's earlier appends that this attempt has not repeated yet, in the order of their commits. Completes each commit. */
    static synchronized List<EarlierAppend> load(Path table, Attempt attempt) throws IOException {
        Set<Path> entries = new HashSet<>(LocalFiles.list(table, "[._]*"));
        List<EarlierAppend> appends = new ArrayList<>();
        for (Path entry : entries) {
            if (!attempt.isLaterThan(Receipt.attemptOf(entry))) {
                continue;
            }
            String number = Names.of(entry).substring(Names.of(entry).lastIndexOf('-') + 1);
            Path skipped = table.resolve(Names.SKIPPED_PREFIX + number + "-" + attempt.number);
            if (entries.contains(skipped)) {
                LOADED.remove(skipped);
                continue;
            }
            if (!LOADED.containsKey(skipped)) {
                EarlierAppend append = new EarlierAppend(entry, skipped);
                append.completeCommit(table.resolve(Names.COMMITTING_PREFIX + number), attempt);
                LOADED.put(skipped, append);
            }
            appends.add(LOADED.get(skipped));
        }
        appends.sort((first, second) -> Long.compare(first.receipt.committedMs, second.receipt.committedMs));
        return appends;
    }

    private void completeCommit(Path committing, Attempt attempt) throws IOException {
        if (!LocalFiles.isDirectory(committing)) {
            return;
        }
        StagedFiles staged = new StagedFiles(committing);
        staged.publish(table);
        FileUtil.fullyDelete(committing.toFile());
        if (!staged.dataNames().isEmpty()) {
            remainder = rowsOf(existingFiles(staged.dataNames()));
            attempt.notices.inform("Completed the interrupted commit of attempt " + receipt.attempt + " in " + table + ".");
        }
    }

    /** Returns the directories of a write's files, relative to the table. */
    static Set<Path> partitionsOf(List<String> names) {
        Set<Path> partitions = new HashSet<>();
        for (String name : names) {
            partitions.add(Paths.get(name).getParent());
        }
        return partitions;
    }

    boolean sharesPartition(Set<Path> otherPartitions) {
        return !Collections.disjoint(partitions, otherPartitions);
    }

    /** Returns the rows of the files that still exist. An overwrite or a compaction may have deleted some or all files. */
    synchronized Rows findPublishedRows() {
        List<Path> files = existingFiles(receipt.files);
        if (published == null || !published.files.equals(files)) {
            published = rowsOf(files);
        }
        return published;
    }

    /**
     * Returns whether a write has exactly the rows that this append has published.
     * A program that appends only the missing rows has read the table before the commit was completed, and so repeats only the remainder.
     */
    boolean isRepeatedBy(Rows rows, Rows publishedRows, RowReader reader) {
        if (publishedRows.files.size() < receipt.files.size()) {
            return false;
        }
        return rows.matches(publishedRows, reader) || remainder != null && rows.matches(remainder, reader);
    }

    private Rows rowsOf(List<Path> files) {
        return new Rows(files, receipt.startedMs, receipt.committedMs);
    }

    private List<Path> existingFiles(List<String> names) {
        List<Path> files = new ArrayList<>();
        for (String name : names) {
            if (Files.exists(table.resolve(name))) {
                files.add(table.resolve(name));
            }
        }
        return files;
    }
}
