package sparkd.uploads;

import java.io.File;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.commons.codec.digest.DigestUtils;

/**
 * Computes a text that is equal on two hosts if Spark would read the same data from a path on both.
 *
 * A driver and its executors can have different releases, so the text for a given content must never change.
 */
public final class Fingerprints {
    /** The fingerprint of a path that is neither a file nor a directory. */
    public static final String MISSING = "missing";
    /** `mv` and `cp -p` can replace a file without changing its size and modification time, but no program can restore the change time. */
    private static final String VERSION_ATTRIBUTES = "unix:ino,size,lastModifiedTime,ctime";
    private static final Map<File, Checksum> CHECKSUMS = new ConcurrentHashMap<>();

    private Fingerprints() {}

    /** Returns the fingerprint of a file's content or of a directory's listing. A file is read only once for each of its versions. */
    public static String of(File path) {
        File[] entries = path.listFiles();
        if (entries != null) {
            return ofListing(entries);
        }
        return path.isFile() ? CHECKSUMS.compute(path, Fingerprints::currentChecksum).value : MISSING;
    }

    private static String ofListing(File[] entries) {
        Map<String, Long> sizes = new TreeMap<>();
        for (File entry : entries) {
            if (!isIgnoredBySpark(entry.getName())) {
                sizes.put(entry.getName(), entry.isDirectory() ? -1 : entry.length());
            }
        }
        return "directory " + DigestUtils.sha256Hex(sizes.toString());
    }

    /** Source: org.apache.spark.util.HadoopFSUtils.shouldFilterOutPathName. An example is __pycache__. */
    private static boolean isIgnoredBySpark(String name) {
        return name.startsWith(".") || name.startsWith("_") && !name.contains("=");
    }

    private static Checksum currentChecksum(File file, Checksum cached) {
        try {
            Map<String, Object> version = Files.readAttributes(file.toPath(), VERSION_ATTRIBUTES);
            if (cached != null && cached.version.equals(version)) {
                return cached;
            }
            try (InputStream content = Files.newInputStream(file.toPath())) {
                return new Checksum(version, DigestUtils.sha256Hex(content));
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    private static final class Checksum {
        final Map<String, Object> version;
        final String value;

        Checksum(Map<String, Object> version, String value) {
            this.version = version;
            this.value = value;
        }
    }
}
