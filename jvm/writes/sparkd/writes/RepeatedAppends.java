package sparkd.writes;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.hadoop.conf.Configuration;

/**
 * Keeps one write of a repeated attempt from appending the rows that an earlier attempt has committed.
 *
 * The order of the writes proves nothing, because a program may resume with its next input. This class therefore compares the rows.
 * It never deletes rows, because the program may have consumed their source.
 */
final class RepeatedAppends {
    static final String KEY = "spark.ha.skipRepeatedAppends";
    /** A notice ends with this text if the table may have repeated rows. */
    static final String RECIPES = "See \"Write each row once\" in the manual.";
    private static final String OPT_OUT = "To append regardless of earlier attempts, set " + KEY + "=false.";

    private final Path output;
    private final WritePlan plan;
    private final Attempt attempt;
    private final boolean isEnabled;
    private final Path receiptPath;
    private List<Source> sources;

    RepeatedAppends(Path output, int number, Configuration conf, WritePlan plan, Attempt attempt) {
        this.output = output;
        this.plan = plan;
        this.attempt = attempt;
        this.isEnabled = attempt.isRepeatable && plan != null && plan.isBatch() && !LocalStaging.tasksPublish(conf)
                && Switches.isEnabled(KEY, conf);
        this.receiptPath = Receipt.pathOf(output, attempt, number);
    }

    /**
     * Moves the staged files away if an earlier attempt has published the same rows, and returns their directory.
     * Returns null if the files must be published. Throws an exception if publishing them could repeat rows, and skipping could lose rows.
     */
    Path skipIfRepeated(StagedFiles staged) throws IOException {
        if (!isEnabled) {
            return null;
        }
        // Even an empty append completes the interrupted commits.
        boolean followsAttempt = plan.isAppend() && attempt.isRepetition();
        List<EarlierAppend> candidates = followsAttempt ? EarlierAppend.load(output, attempt) : new ArrayList<>();
        if (staged.dataNames().isEmpty()) {
            return null;
        }
        sources = plan.inputs().sources(attempt);
        InputFiles.recordResult(staged.dataNames(), sources, attempt);
        Set<Path> partitions = EarlierAppend.partitionsOf(staged.dataNames());
        candidates.removeIf(earlier -> !earlier.sharesPartition(partitions));
        if (candidates.isEmpty()) {
            return null;
        }
        try {
            return compare(staged, candidates);
        } catch (Exception error) {
            if (error instanceof IOException) {
                throw error;
            }
            // Scala throws undeclared exceptions. The cause can be a shutdown, so the rows must not be published.
            throw new IOException("Cannot compare the append to " + output + " with an earlier attempt's rows. " + OPT_OUT, error);
        }
    }

    private Path compare(StagedFiles staged, List<EarlierAppend> candidates) throws IOException {
        RowReader reader = plan.reader();
        Rows rows = new Rows(staged.dataFiles(), attempt.startedMs(), System.currentTimeMillis());
        if (rows.count(reader) == 0) {
            return null;
        }
        if (rows.count(reader) == 1 && sources.isEmpty()) {
            // Such a row is usually a log entry, whose timestamp is its content.
            rows.includeLoadTimes();
        }
        List<Rows> related = new ArrayList<>();
        Set<String> risks = new LinkedHashSet<>();
        for (EarlierAppend earlier : candidates) {
            String earlierAttempt = "attempt " + earlier.receipt.attempt;
            Rows published = earlier.findPublishedRows();
            if (published.files.size() < earlier.receipt.files.size()) {
                risks.add("files that " + earlierAttempt + " appended there no longer exist");
            }
            if (published.files.isEmpty()) {
                continue;
            }
            if (!earlier.receipt.layout.equals(plan.layout()) || !rows.isReadable(reader) || !published.isReadable(reader)) {
                risks.add("its format or its columns cannot be compared with those of " + earlierAttempt);
                continue;
            }
            Source.Relation relation = Source.compare(sources, attempt.startedMs(), earlier.receipt);
            boolean isEqual = earlier.isRepeatedBy(rows, published, reader);
            if (relation == Source.Relation.OTHER) {
                if (isEqual) {
                    risks.add(earlierAttempt + " appended the same rows from other input files");
                }
            } else if (relation == Source.Relation.SAME && isEqual) {
                if (skip(staged, earlier, rows.count(reader))) {
                    return earlier.skipped;
                }
            } else {
                related.add(published);
                if (published.count(reader) == rows.count(reader)) {
                    risks.add(earlierAttempt + " appended as many rows, which may differ only in generated values");
                }
            }
        }
        requireNoCommonRow(rows, related);
        if (!risks.isEmpty()) {
            attempt.notices.warn("An append to " + output + " may repeat rows, because " + String.join(", and ", risks) + ". " + RECIPES);
        }
        return null;
    }

    /** Returns false if another thread or process of this attempt has just repeated the earlier append. */
    private boolean skip(StagedFiles staged, EarlierAppend earlier, long rows) throws IOException {
        try {
            staged.rename(earlier.skipped);
        } catch (IOException error) {
            if (Files.exists(earlier.skipped)) {
                return false;
            }
            throw error;
        }
        staged.hide();
        InputFiles.recordResult(earlier.receipt.files, sources, attempt);
        attempt.notices.inform("Skipped an append of " + rows + (rows == 1 ? " row" : " rows") + " to " + output + ", because attempt "
                + earlier.receipt.attempt + " has committed the same rows. The skipped files stay in " + earlier.skipped.getFileName()
                + " for seven days. " + OPT_OUT);
        return true;
    }

    private void requireNoCommonRow(Rows rows, List<Rows> related) throws IOException {
        // One join covers all earlier appends that have the same ignored columns.
        Map<Set<Integer>, List<Path>> filesByIgnoredColumns = new HashMap<>();
        for (Rows published : related) {
            Set<Integer> ignored = rows.commonLoadTimes(published, plan.reader());
            filesByIgnoredColumns.computeIfAbsent(ignored, columns -> new ArrayList<>()).addAll(published.files);
        }
        for (Map.Entry<Set<Integer>, List<Path>> group : filesByIgnoredColumns.entrySet()) {
            if (plan.reader().shareRow(rows.files, group.getValue(), group.getKey())) {
                String message = "An append to " + output + " was not published, because an earlier attempt has appended some of its "
                        + "rows, but had different rows or input files. Remove the common rows from the input or from the table, and "
                        + "submit the job again. The table's hidden file ._*-receipt-* lists the earlier attempt's data files. " + OPT_OUT;
                attempt.notices.preventRetries(message);
                throw new IOException(message);
            }
        }
    }

    /** Stores the write's receipt. It must be durable before the first file is published. */
    void recordReceipt(StagedFiles staged, StagingDirectory directory) throws IOException {
        if (!isEnabled || !plan.isRequestedAsAppend() || staged.dataNames().isEmpty() || attempt.relativeToDriver(output) != null) {
            return;
        }
        Receipt receipt = new Receipt();
        receipt.attempt = attempt.number;
        receipt.startedMs = attempt.startedMs();
        receipt.committedMs = System.currentTimeMillis();
        receipt.layout = plan.layout();
        receipt.files = staged.dataNames();
        receipt.sources = sources;
        Path draft = directory.committing.resolve("_receipt");
        directory.createFile(draft);
        receipt.write(draft, receiptPath);
    }

    void removeReceipt() throws IOException {
        if (isEnabled) {
            Files.deleteIfExists(receiptPath);
        }
    }
}
