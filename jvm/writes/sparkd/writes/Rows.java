package sparkd.writes;

import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The rows in some files of one write. The results are cached, because a loop compares many writes with the same earlier writes. */
final class Rows {
    /** A timestamp can be truncated to whole seconds. */
    private static final long TRUNCATION_MS = 1000;

    final List<Path> files;
    private final long startedMs;
    private final long committedMs;
    private final Map<Set<Integer>, RowReader.Digest> digests = new HashMap<>();
    private Set<Integer> loadTimes;

    /** `startedMs` is the start of the attempt that wrote the files. */
    Rows(List<Path> files, long startedMs, long committedMs) {
        this.files = files;
        this.startedMs = startedMs;
        this.committedMs = committedMs;
    }

    /** Makes every later comparison include all timestamps. */
    synchronized void includeLoadTimes() {
        loadTimes = new HashSet<>();
    }

    /** Returns the columns in which both writes have stored their own time, as current_timestamp() does. A comparison ignores them. */
    Set<Integer> commonLoadTimes(Rows other, RowReader reader) {
        Set<Integer> columns = new HashSet<>(loadTimes(reader));
        if (!columns.isEmpty()) {
            columns.retainAll(other.loadTimes(reader));
        }
        return columns;
    }

    boolean matches(Rows other, RowReader reader) {
        Set<Integer> ignored = commonLoadTimes(other, reader);
        return digest(ignored, reader).matches(other.digest(ignored, reader));
    }

    long count(RowReader reader) {
        return anyDigest(reader).rows;
    }

    boolean isReadable(RowReader reader) {
        return anyDigest(reader) != RowReader.Digest.UNREADABLE;
    }

    private synchronized RowReader.Digest anyDigest(RowReader reader) {
        return digests.isEmpty() ? digest(loadTimes(reader), reader) : digests.values().iterator().next();
    }

    private synchronized Set<Integer> loadTimes(RowReader reader) {
        if (loadTimes == null) {
            loadTimes = reader.findConstantTimes(files, startedMs - TRUNCATION_MS, committedMs);
        }
        return loadTimes;
    }

    private synchronized RowReader.Digest digest(Set<Integer> ignored, RowReader reader) {
        return digests.computeIfAbsent(ignored, columns -> reader.digest(files, columns));
    }
}
