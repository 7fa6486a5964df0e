package sparkd.writes;

import java.io.File;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileUtil;
import org.apache.hadoop.fs.LocalFileSystem;
import org.apache.hadoop.mapreduce.MRJobConfig;
import org.apache.hadoop.mapreduce.lib.output.FileOutputCommitter;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The staging directory of one DataFrame write, as the driver uses it.
 *
 * Hadoop stages tasks in OUTPUT/_temporary/NUMBER, and Spark always uses the number 0. A commit then publishes the tasks of crashed and
 * overlapping writes too, and deletes all of _temporary. This class gives each write its own number, which the stock committers in the
 * tasks read from the job's configuration.
 */
final class Staging {
    private static final Logger LOG = LoggerFactory.getLogger(Staging.class);
    private static final String KEY = "spark.ha.separateStaging";
    /** Spark sets this key for DataFrame writes. An RDD write does not send the driver's changes of the configuration to its tasks. */
    private static final String WRITE_ID_KEY = "spark.sql.sources.writeJobUUID";
    static final String TEMPORARY = FileOutputCommitter.PENDING_DIR_NAME;
    static final String COMMITTING_PREFIX = TEMPORARY + "-committing-";
    /** The driver creates this file before the tasks start. A task recreates a deleted staging directory, but not this file. */
    static final String SUCCESS = FileOutputCommitter.SUCCEEDED_FILE_NAME;
    /** Another write can remove the empty _temporary, or can have created it without its final permissions. */
    private static final int CREATE_ATTEMPTS = 5;
    private static final long CREATE_PAUSE_MS = 100;
    private static final int PERMISSION_BITS = 07777;

    private final Configuration conf;
    private final Path output;
    private final Path temporary;
    private final Path directory;
    /** The directory's name during the commit. It is outside _temporary, which a writer without this class deletes. */
    private final Path committing;
    private IOException creationError;

    private Staging(Path output, int number, Configuration conf) {
        this.conf = conf;
        this.output = output;
        this.temporary = output.resolve(TEMPORARY);
        this.directory = temporary.resolve(String.valueOf(number));
        this.committing = output.resolve(COMMITTING_PREFIX + number);
    }

    /** Returns whether a write gets its own staging directory. A job's own fs.file.impl may store its files anywhere. */
    static boolean appliesTo(org.apache.hadoop.fs.Path output, Configuration conf) throws IOException {
        boolean isDataFrameWrite = output != null && conf.get(WRITE_ID_KEY) != null;
        return isDataFrameWrite && output.getFileSystem(conf) instanceof LocalFileSystem && Activation.isEnabled(KEY, conf);
    }

    /** Creates a staging directory, and records its number in the job's configuration. */
    static Staging create(org.apache.hadoop.fs.Path output, Configuration conf) throws IOException {
        File outputFile = ((LocalFileSystem) output.getFileSystem(conf)).pathToFile(output);
        int number = ThreadLocalRandom.current().nextInt(1, Integer.MAX_VALUE);
        conf.setInt(MRJobConfig.APPLICATION_ATTEMPT_ID, number);
        Staging staging = new Staging(outputFile.toPath(), number, conf);
        try {
            staging.createWithRetries();
        } catch (IOException error) {
            // As with Hadoop's committer, the tasks still start. Their error explains a path that the hosts do not share.
            LOG.error("Cannot create the staging directory {}: {}", staging.directory, error.toString());
            staging.creationError = error;
        }
        return staging;
    }

    private void createWithRetries() throws IOException {
        for (int attempt = 1; ; attempt++) {
            try {
                createDirectories();
                return;
            } catch (IOException error) {
                if (attempt == CREATE_ATTEMPTS) {
                    throw error;
                }
            }
            try {
                Thread.sleep(CREATE_PAUSE_MS);
            } catch (InterruptedException error) {
                Thread.currentThread().interrupt();
                throw new InterruptedIOException();
            }
        }
    }

    /** Creates the directories through Hadoop, which applies the job's fs.permissions.umask-mode. */
    private void createDirectories() throws IOException {
        FileSystem files = FileSystem.getLocal(conf);
        boolean hadTemporary = Files.exists(temporary);
        files.mkdirs(hadoopPath(temporary));
        if (!hadTemporary) {
            shareTemporary();
        }
        files.create(hadoopPath(directory.resolve(SUCCESS))).close();
        AbandonedWrites.recordAttempt(directory);
    }

    /** Lets every account that can write to the output create its staging directory, also after this write has crashed. */
    private void shareTemporary() {
        try {
            int mode = (int) Files.getAttribute(temporary, "unix:mode") | (int) Files.getAttribute(output, "unix:mode");
            Files.setAttribute(temporary, "unix:gid", Files.getAttribute(output, "unix:gid"));
            Files.setAttribute(temporary, "unix:mode", mode & PERMISSION_BITS);
        } catch (IOException | UnsupportedOperationException error) {
            LOG.debug("Cannot give {} the permissions of its parent: {}", temporary, error.toString());
        }
    }

    private static org.apache.hadoop.fs.Path hadoopPath(Path path) {
        return new org.apache.hadoop.fs.Path("file", null, path.toString());
    }

    /** Publishes the files of this write's committed tasks. Publishes nothing if another writer has deleted the staging directory. */
    void commit() throws IOException {
        if (creationError != null) {
            throw new IOException("Cannot create the staging directory " + directory + ". Check the permissions there.", creationError);
        }
        if (!directory.toFile().renameTo(committing.toFile()) && Files.exists(directory)) {
            throw new IOException("Cannot rename " + directory + " to " + committing + ". Check the permissions there.");
        }
        Path success = committing.resolve(SUCCESS);
        if (!Files.exists(success)) {
            throw new IOException("Another writer has deleted the staging directory " + directory + ", so no rows were published. "
                    + "The cause can be an overwrite, or a write by a driver without " + KEY + ". Run this write again.");
        }
        // The file server's clock decides, because this host's clock may differ.
        FileTime started = Files.getLastModifiedTime(success);
        for (Path task : list(committing, "task_*")) {
            mergeInto(task, output);
        }
        if (conf.getBoolean(FileOutputCommitter.SUCCESSFUL_JOB_OUTPUT_DIR_MARKER, true)) {
            publishSuccess();
        }
        remove();
        AbandonedWrites.removeFrom(output, started);
    }

    /** Moves a directory's content. Hadoop's merge would nest a partition's directory if another commit has just created it. */
    private static void mergeInto(Path source, Path target) throws IOException {
        for (Path child : list(source, "*")) {
            Path destination = target.resolve(child.getFileName());
            if (!Files.isDirectory(child, LinkOption.NOFOLLOW_LINKS)) {
                Files.move(child, destination, StandardCopyOption.REPLACE_EXISTING);
            } else if (Files.exists(destination) || !child.toFile().renameTo(destination.toFile())) {
                createIfMissing(destination);
                mergeInto(child, destination);
            }
        }
    }

    private static void createIfMissing(Path directory) throws IOException {
        try {
            Files.createDirectory(directory);
        } catch (FileAlreadyExistsException error) {
            if (!Files.isDirectory(directory)) {
                throw error;
            }
        }
    }

    /** Replaces _SUCCESS by a rename, because another account may own that file. The rows are published, so the write must not fail. */
    private void publishSuccess() {
        try {
            // Truncating the empty file sets its modification time to the time of the commit.
            Files.write(committing.resolve(SUCCESS), new byte[0]);
            for (Path file : list(committing, "{" + SUCCESS + ",." + SUCCESS + ".crc}")) {
                Files.move(file, output.resolve(file.getFileName()), StandardCopyOption.ATOMIC_MOVE);
            }
        } catch (IOException error) {
            LOG.warn("Cannot write {}: {}", output.resolve(SUCCESS), error.toString());
        }
    }

    /** Removes this write's directories, and _temporary if no other write uses it. Never fails. */
    void remove() {
        FileUtil.fullyDelete(directory.toFile());
        FileUtil.fullyDelete(committing.toFile());
        temporary.toFile().delete();
    }

    static List<Path> list(Path directory, String glob) throws IOException {
        List<Path> entries = new ArrayList<>();
        try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory, glob)) {
            stream.forEach(entries::add);
        } catch (DirectoryIteratorException error) {
            throw error.getCause();
        }
        return entries;
    }
}
