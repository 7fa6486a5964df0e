package sparkd.writes;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The files that a write's query reads. They distinguish a repeated write from the next write of a program that consumes its input. */
final class InputFiles {
    /** How the sources of a write relate to the sources of an earlier write. */
    enum Relation {
        /** The write has read all the earlier write's files again. This includes an earlier write that read no files. */
        SAME,
        /** Both writes have read files, but no common file. */
        OTHER,
        /** The write has not read some of the earlier write's files, or those files have changed. */
        MIXED
    }

    /** This version stands for a file that cannot change, or whose modification time is meaningless. */
    static final long NO_VERSION = 0;
    /** Spark puts the id of a write into the name of each of its files. */
    private static final Pattern WRITE_ID = Pattern.compile("part-\\d+-(?<id>\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12})[^/]*$");
    /** The sources of this attempt's writes, by write id. */
    private static final Map<String, Map<String, Long>> SOURCES_OF_WRITES = new ConcurrentHashMap<>();

    private final Map<URI, Long> modificationTimes;

    InputFiles(Map<URI, Long> modificationTimes) {
        this.modificationTimes = modificationTimes;
    }

    boolean hasFileBelow(List<Path> directories) throws IOException {
        for (Path directory : directories) {
            Path realDirectory = directory.toRealPath();
            for (URI file : modificationTimes.keySet()) {
                if (isLocal(file) && Paths.get(file.getPath()).toFile().getCanonicalFile().toPath().startsWith(realDirectory)) {
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * Returns the modification time of each source, by a hash of its name. The hash keeps private paths out of a shared table.
     *
     * Each attempt has other paths for its uploaded files and for its intermediate results. An uploaded file is therefore identified by
     * its relative path, and an intermediate result by its own sources.
     */
    Map<String, Long> sources(Attempt attempt) throws IOException {
        Map<String, Long> sources = new HashMap<>();
        Map<String, Map<String, Long>> intermediateResults = new HashMap<>();
        for (Map.Entry<URI, Long> input : modificationTimes.entrySet()) {
            URI file = input.getKey();
            String writeId = writeIdOf(file.getPath());
            if (SOURCES_OF_WRITES.containsKey(writeId)) {
                intermediateResults.put(writeId, SOURCES_OF_WRITES.get(writeId));
                continue;
            }
            Path uploaded = isLocal(file) ? attempt.relativeToDriver(Paths.get(file.getPath())) : null;
            if (uploaded != null) {
                sources.put(hash(uploaded.toString()), NO_VERSION);
            } else {
                sources.put(hash(isLocal(file) ? file.getPath() : file.toString()), input.getValue());
            }
        }
        intermediateResults.values().forEach(sources::putAll);
        return sources;
    }

    /** Records the sources of the write that has created the file `name`. */
    static void recordWrite(String name, Map<String, Long> sources) {
        String writeId = writeIdOf(name);
        if (!writeId.isEmpty()) {
            SOURCES_OF_WRITES.put(writeId, sources);
        }
    }

    /** Compares the sources of a write with those of an earlier write. `startedMs` is the start of the current attempt. */
    static Relation compare(Map<String, Long> sources, long startedMs, Receipt earlier) {
        if (!sources.isEmpty() && !earlier.sources.isEmpty() && Collections.disjoint(sources.keySet(), earlier.sources.keySet())) {
            return Relation.OTHER;
        }
        for (Map.Entry<String, Long> source : earlier.sources.entrySet()) {
            Long modified = sources.get(source.getKey());
            if (modified == null) {
                return Relation.MIXED;
            }
            boolean isDownloadedByEachAttempt = source.getValue() >= earlier.startedMs && modified >= startedMs;
            if (!modified.equals(source.getValue()) && !isDownloadedByEachAttempt) {
                return Relation.MIXED;
            }
        }
        return Relation.SAME;
    }

    private static String writeIdOf(String path) {
        Matcher matcher = WRITE_ID.matcher(path);
        return matcher.find() ? matcher.group("id") : "";
    }

    private static boolean isLocal(URI file) {
        return "file".equals(file.getScheme());
    }

    private static String hash(String name) {
        return UUID.nameUUIDFromBytes(name.getBytes(StandardCharsets.UTF_8)).toString();
    }
}
