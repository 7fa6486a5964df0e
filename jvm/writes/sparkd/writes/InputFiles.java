package sparkd.writes;

import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The files that a write's query reads. They distinguish a repeated write from the next write of a program that consumes its input. */
final class InputFiles {
    /** Spark puts the id of a write into the name of each of its files. */
    private static final Pattern WRITE_ID = Pattern.compile("part-\\d+-(?<id>\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12})[^/]*$");
    /** A hash of the sources of each of this attempt's writes, by write id. */
    private static final Map<String, String> ORIGINS = new ConcurrentHashMap<>();

    private final Map<URI, Long> modificationTimes;

    InputFiles(Map<URI, Long> modificationTimes) {
        this.modificationTimes = modificationTimes;
    }

    boolean hasFileBelow(List<Path> directories) throws IOException {
        Set<Path> parents = new HashSet<>();
        for (URI file : modificationTimes.keySet()) {
            if (isLocal(file)) {
                parents.add(Paths.get(file.getPath()).getParent());
            }
        }
        for (Path directory : directories) {
            Path realDirectory = directory.toRealPath();
            for (Path parent : parents) {
                if (parent.toFile().getCanonicalFile().toPath().startsWith(realDirectory)) {
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * Returns the files with names that do not depend on the attempt.
     *
     * An uploaded file is identified by its relative path. An intermediate result has other file names in each attempt, so its alias
     * consists of its directory and its own sources.
     */
    List<Source> sources(Attempt attempt) throws IOException {
        List<Source> sources = new ArrayList<>();
        // Resolving the links of each file would be slow on a network file system.
        Map<Path, Path> uploadedDirectories = new HashMap<>();
        for (Map.Entry<URI, Long> input : modificationTimes.entrySet()) {
            URI file = input.getKey();
            String name = file.toString();
            Path uploaded = null;
            if (isLocal(file)) {
                Path path = Paths.get(file.getPath());
                if (!uploadedDirectories.containsKey(path.getParent())) {
                    uploadedDirectories.put(path.getParent(), attempt.relativeToDriver(path.getParent()));
                }
                uploaded = uploadedDirectories.get(path.getParent());
                name = uploaded == null ? path.toString() : "./" + uploaded.resolve(path.getFileName());
            }
            String origin = ORIGINS.get(writeIdOf(name));
            Source source = new Source();
            source.name = hash(name);
            source.alias = origin == null ? null : hash(name.substring(0, name.lastIndexOf('/') + 1) + origin);
            source.modifiedMs = uploaded == null ? input.getValue() : Source.NO_TIME;
            sources.add(source);
        }
        return sources;
    }

    /** Records that a write's files, of which `names` has at least one, are an intermediate result of this attempt. */
    static void recordResult(List<String> names, List<Source> sources, Attempt attempt) {
        String writeId = writeIdOf(names.get(0));
        if (writeId.isEmpty()) {
            return;
        }
        long startedMs = attempt.startedMs();
        Set<String> versions = new TreeSet<>();
        for (Source source : sources) {
            long version = source.modifiedMs >= startedMs ? Source.NO_TIME : source.modifiedMs;
            versions.add(source.alias != null ? source.alias : source.name + "@" + version);
        }
        ORIGINS.put(writeId, hash(versions.toString()));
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
