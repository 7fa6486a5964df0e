package sparkd.s3;

import java.io.BufferedOutputStream;
import java.io.File;
import java.io.FileNotFoundException;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InterruptedIOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.Arrays;
import java.util.UUID;
import java.util.regex.Pattern;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.LocalDirAllocator;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.s3a.Constants;
import org.apache.hadoop.fs.s3a.S3AFileSystem;
import org.apache.hadoop.io.IOUtils;
import org.apache.hadoop.util.VersionInfo;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import sparkd.common.Switches;

/**
 * Commits a Delta Lake version or a stream's batch with the header If-None-Match, so that only one writer succeeds.
 *
 * Hadoop checks that an object is absent and then writes it, so two writers can both succeed. Only commit files get the condition. Data
 * files have unique names, and can be too large for a local copy.
 */
final class ConditionalWrites {
    private static final String KEY = "spark.ha.conditionalWrites";
    private static final String OPT_OUT = "If only one driver writes at a time, you can set " + KEY + "=false.";
    private static final Pattern DELTA_VERSION = Pattern.compile(".*/_delta_log/\\d{20}\\.json");
    /** Spark writes a batch's offsets, commit or file list, and a stream's id, to .NAME.UUID.tmp, and renames that file to NAME. */
    private static final Pattern STAGED_STREAM_FILE = Pattern.compile("\\.(\\d+|\\d+\\.compact|metadata)\\.[0-9a-f-]{36}\\.tmp");
    /** Amazon S3 can reject a request with the status 409 while another request for the same object is in progress. */
    private static final int ATTEMPTS = 3;
    private static final long RETRY_DELAY_MS = 1000;
    private static final Logger LOG = LoggerFactory.getLogger(ConditionalWrites.class);

    private final S3AFileSystem files;
    private ConditionalPut put;

    ConditionalWrites(S3AFileSystem files) {
        this.files = files;
    }

    /** Returns whether the creation of a file commits a Delta Lake version. */
    static boolean appliesToCreate(Path target) {
        return DELTA_VERSION.matcher(target.toUri().getPath()).matches() && isEnabled();
    }

    /** Returns whether the rename of a file commits an entry of a stream's log. */
    static boolean appliesToRename(Path source) {
        return STAGED_STREAM_FILE.matcher(source.getName()).matches() && isEnabled();
    }

    /** Reads only the application's property, because all sessions share one cached file system. */
    private static boolean isEnabled() {
        return Switches.isEnabled(KEY, new Configuration(false));
    }

    /** Returns a stream whose close() creates the target, or throws FileAlreadyExistsException. */
    OutputStream create(Path target) throws IOException {
        File buffer = createBuffer();
        return new BufferedOutputStream(new FileOutputStream(buffer)) {
            private boolean isClosed;

            @Override
            public void close() throws IOException {
                if (isClosed) {
                    return;
                }
                isClosed = true;
                try {
                    super.close();
                    commit(buffer, target);
                } finally {
                    Files.deleteIfExists(buffer.toPath());
                }
            }
        };
    }

    /** Moves a file, or throws FileAlreadyExistsException. Hadoop's rename uses a copy request, which has no condition. */
    void rename(Path source, Path target) throws IOException {
        File buffer = createBuffer();
        try (InputStream content = files.open(source)) {
            IOUtils.copyBytes(content, new FileOutputStream(buffer), files.getConf(), true);
            commit(buffer, target);
        } finally {
            Files.deleteIfExists(buffer.toPath());
        }
        try {
            files.delete(source, false);
        } catch (IOException error) {
            LOG.warn("Cannot delete {} after committing {}: {}", source, target, error.toString());
        }
    }

    private File createBuffer() throws IOException {
        LocalDirAllocator disks = new LocalDirAllocator(Constants.BUFFER_DIR);
        return disks.createTmpFileForWrite("commit-", LocalDirAllocator.SIZE_UNKNOWN, files.getConf());
    }

    private void commit(File content, Path target) throws IOException {
        ConditionalPut request = selectPut(target);
        // This check keeps Hadoop's partial protection on a server that ignores the condition.
        if (files.exists(target)) {
            throw conflict(target);
        }
        String writeId = UUID.randomUUID().toString();
        for (int attempt = 1; ; attempt++) {
            try {
                request.send(content, target, writeId);
                return;
            } catch (IOException error) {
                if (wasCommitted(target, writeId)) {
                    return;
                }
                if (attempt == ATTEMPTS) {
                    throw new IOException("The conditional write of " + target + " failed: " + error + ". Check that the S3 server "
                            + "supports the header If-None-Match. " + OPT_OUT, error);
                }
            }
            pause();
        }
    }

    /**
     * Returns whether a failed request has created the target. Throws FileAlreadyExistsException if another writer has created it.
     *
     * If a response is lost, the repeated request fails the condition. Only the id identifies the writer, because two attempts of a
     * stream can write the same bytes.
     */
    private boolean wasCommitted(Path target, String writeId) throws IOException {
        byte[] storedId;
        try {
            storedId = files.getXAttr(target, Constants.XA_HEADER_PREFIX + ConditionalPut.WRITE_ID_METADATA);
        } catch (FileNotFoundException absent) {
            return false;
        }
        if (!Arrays.equals(storedId, writeId.getBytes(StandardCharsets.UTF_8))) {
            throw conflict(target);
        }
        return true;
    }

    private synchronized ConditionalPut selectPut(Path target) throws IOException {
        if (put != null) {
            return put;
        }
        if (files.hasPathCapability(target, CreateOptionPut.OPTION)) {
            put = new CreateOptionPut(files);
        } else if (VersionInfo.getVersion().equals(Hadoop334Put.VERSION)) {
            put = new Hadoop334Put(files);
        } else {
            throw new IOException("Cannot commit " + target + " safely, because Hadoop " + VersionInfo.getVersion() + " has no conditional "
                    + "writes, or fs.s3a.create.conditional.enabled is false. Use Spark 3.5, or Spark 4.1 or later. " + OPT_OUT);
        }
        return put;
    }

    private static FileAlreadyExistsException conflict(Path target) {
        return new FileAlreadyExistsException("Another writer has already committed " + target);
    }

    private static void pause() throws InterruptedIOException {
        try {
            Thread.sleep(RETRY_DELAY_MS);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException("Interrupted before the retry of a conditional write");
        }
    }
}
