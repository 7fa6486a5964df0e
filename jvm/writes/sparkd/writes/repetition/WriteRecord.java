package sparkd.writes.repetition;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The file from which the worker reports the unrepeatable writes of this attempt. See write_records.py.
 *
 * A job that runs again after the loss of its host cannot depend on that file. Its writes therefore also wait for a marker file, which the
 * worker creates when the leader has stored a write of the same kind.
 */
final class WriteRecord {
    enum Kind {
        WRITE,
        TRANSACTION
    }

    private static final Logger LOG = LoggerFactory.getLogger(WriteRecord.class);
    private static final long POLL_MS = 10;
    private static final Duration SILENT_WAIT = Duration.ofSeconds(3);
    /** The job's status shows only the first targets, and each line costs a flush. */
    private static final int MAX_LINES = 10;

    private final String file;
    private final String markerPrefix;
    private final Duration timeout;
    private final String rejection;
    private final Set<String> lines = new HashSet<>();
    private final Set<Kind> recordedKinds = new HashSet<>();
    private final Set<Kind> storedKinds = new HashSet<>();

    WriteRecord(Map<String, String> environment) {
        this.file = environment.get("SPARKD_WRITES_FILE");
        this.markerPrefix = environment.get("SPARKD_WRITES_STORED");
        this.timeout = Duration.ofSeconds(Long.parseLong(environment.getOrDefault("SPARKD_WRITES_WAIT_S", "0")));
        this.rejection = environment.get("SPARKD_WRITES_REJECTED");
    }

    /** Returns whether this JVM belongs to a job that the cluster may repeat. */
    boolean isRequired() {
        return file != null || rejection != null;
    }

    /** Records a write durably. If this method throws an exception, the write must not continue. */
    synchronized void add(Kind requestedKind, String target) throws IOException {
        if (rejection != null) {
            throw failure(target, rejection, null);
        }
        // If the program has deleted the file, a new file must not claim that the earlier writes were harmless.
        boolean isDeleted = !Files.exists(Path.of(file));
        Kind kind = isDeleted ? Kind.WRITE : requestedKind;
        String kindName = kind.name().toLowerCase(Locale.ROOT);
        String line = kindName + " " + target.replaceAll("\\R", " ") + "\n";
        if (isDeleted || !recordedKinds.contains(kind) || lines.size() < MAX_LINES && !lines.contains(line)) {
            appendLine(line, target);
            lines.add(line);
            recordedKinds.add(kind);
        }
        // A stored WRITE already prevents every repetition.
        if (markerPrefix != null && !storedKinds.contains(kind) && !storedKinds.contains(Kind.WRITE)) {
            waitForLeader(Path.of(markerPrefix + "-" + kindName), target);
            storedKinds.add(kind);
        }
    }

    private void appendLine(String line, String target) throws IOException {
        try (FileOutputStream output = new FileOutputStream(file, true)) {
            output.write(line.getBytes(StandardCharsets.UTF_8));
            output.getFD().sync();
        } catch (IOException error) {
            throw failure(target, "The driver cannot record the write in " + file + ": " + error.getMessage() + ".", error);
        }
    }

    private void waitForLeader(Path marker, String target) throws IOException {
        long startedNs = System.nanoTime();
        boolean hasLogged = false;
        while (!Files.exists(marker)) {
            Duration waited = Duration.ofNanos(System.nanoTime() - startedNs);
            if (waited.compareTo(timeout) > 0) {
                throw failure(target, "No leader has stored the record of the write within " + timeout.toSeconds() + " s.", null);
            }
            if (!hasLogged && waited.compareTo(SILENT_WAIT) > 0) {
                LOG.warn("The write to {} waits until the cluster's leader has stored its record.", target);
                hasLogged = true;
            }
            try {
                Thread.sleep(POLL_MS);
            } catch (InterruptedException error) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException("The write to " + target + " was interrupted, and published no rows.");
            }
        }
    }

    private static IOException failure(String target, String reason, IOException cause) {
        return new IOException("The write to " + target + " published no rows, because the cluster could repeat it. " + reason, cause);
    }
}
