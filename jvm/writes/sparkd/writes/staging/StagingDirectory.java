package sparkd.writes.staging;

import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileUtil;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import sparkd.common.Attempt;

/**
 * The directory in which the tasks of one write store their files.
 *
 * Hadoop's tasks write to OUTPUT/_temporary/NUMBER, and the commit of a writer without this jar deletes _temporary file by file. That path
 * is therefore only a link. Its deletion is atomic, so a commit never mistakes a partly deleted directory for a complete one.
 */
final class StagingDirectory {
    private static final Logger LOG = LoggerFactory.getLogger(StagingDirectory.class);
    /** Another write can remove the empty _temporary, or can have created it without its final permissions. */
    private static final int CREATE_ATTEMPTS = 5;
    private static final long CREATE_PAUSE_MS = 100;
    private static final int PERMISSION_BITS = 07777;

    final Path path;
    /** The directory's path during the commit. */
    final Path committing;
    /** Hadoop's file system applies the job's fs.permissions.umask-mode. */
    private final FileSystem files;
    private final Path output;
    private final Path temporary;
    private final Path link;
    private final Attempt attempt;
    /** The directories that did not exist before this write, with each directory before its content. */
    private final List<Path> created = new ArrayList<>();
    private boolean isLinked;

    StagingDirectory(FileSystem files, Path output, int number, Attempt attempt) {
        this.files = files;
        this.output = output;
        this.attempt = attempt;
        this.path = output.resolve(Names.STAGING_PREFIX + number);
        this.committing = output.resolve(Names.COMMITTING_PREFIX + number);
        this.temporary = output.resolve(Names.TEMPORARY);
        this.link = temporary.resolve(String.valueOf(number));
    }

    void create() throws IOException {
        for (int tries = 1; ; tries++) {
            try {
                createOnce();
                return;
            } catch (IOException error) {
                if (tries == CREATE_ATTEMPTS) {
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

    private void createOnce() throws IOException {
        createDirectories(path);
        AbandonedWrites.recordAttempt(path, attempt);
        createFile(path.resolve(Names.SUCCESS));
        boolean hadTemporary = Files.exists(temporary);
        createDirectories(temporary);
        if (!hadTemporary) {
            shareTemporary();
        }
        try {
            Files.createSymbolicLink(link, temporary.relativize(path));
            isLinked = true;
        } catch (IOException | UnsupportedOperationException error) {
            // The move fails too, unless the file system lacks symbolic links.
            Files.move(path, link);
            attempt.notices.warn(output + " does not support symbolic links, so a write can lose rows if an RDD write or a driver without "
                    + "sparkd commits there at the same moment.");
        }
    }

    /** Creates a directory and its parents. `removeCreatedDirectories` removes them again. */
    void createDirectories(Path directory) throws IOException {
        int position = created.size();
        for (Path missing = directory; missing != null && Files.notExists(missing); missing = missing.getParent()) {
            // Other writes may be about to use a parent of the table.
            boolean isAboveTable = !missing.startsWith(AbandonedWrites.tableOf(output));
            if (!isAboveTable) {
                created.add(position, missing);
            }
        }
        files.mkdirs(LocalFiles.toHadoop(directory));
    }

    /** Creates an empty file with the permissions of the job's output. */
    private void createFile(Path file) throws IOException {
        files.create(LocalFiles.toHadoop(file)).close();
    }

    /** Lets every account that can write to the output create its link, also after this write has crashed. */
    private void shareTemporary() {
        try {
            int mode = (int) Files.getAttribute(temporary, "unix:mode") | (int) Files.getAttribute(output, "unix:mode");
            Files.setAttribute(temporary, "unix:gid", Files.getAttribute(output, "unix:gid"));
            Files.setAttribute(temporary, "unix:mode", mode & PERMISSION_BITS);
        } catch (IOException | UnsupportedOperationException error) {
            LOG.debug("Cannot give {} the permissions of its parent: {}", temporary, error.toString());
        }
    }

    /** Removes the tasks' access to the directory, and returns their files. Fails if another writer has deleted any of the files. */
    StagedFiles close() throws IOException {
        // Only the removal of the link proves that it existed, because a network file system caches its attributes.
        boolean wasAttached = isLinked ? Files.isSymbolicLink(link) && link.toFile().delete() : link.toFile().renameTo(path.toFile());
        if (!wasAttached) {
            throw Staging.deleted(link);
        }
        StagedFiles staged = new StagedFiles(path);
        requireMarker(path);
        return staged;
    }

    /** Renames the directory for its commit, and returns the time at which the write started, by the file server's clock. */
    FileTime beginCommit(StagedFiles staged) throws IOException {
        try {
            staged.rename(committing);
        } catch (NoSuchFileException error) {
            throw Staging.deleted(link);
        } catch (IOException error) {
            throw new IOException("Cannot rename the staging directory " + path + ", so no rows were published. If the file system cannot "
                    + "rename directories, set " + Staging.KEY + "=false.", error);
        }
        requireMarker(committing);
        return Files.getLastModifiedTime(committing.resolve(Names.SUCCESS));
    }

    /** AbandonedWrites deletes this marker before any other file. */
    private void requireMarker(Path directory) throws IOException {
        if (!Files.exists(directory.resolve(Names.SUCCESS))) {
            throw Staging.deleted(link);
        }
    }

    /** Removes the link and the directory, but not `committing`. Also removes _temporary if no other write uses it. Never fails. */
    void remove() {
        FileUtil.fullyDelete(link.toFile());
        FileUtil.fullyDelete(path.toFile());
        LocalFiles.removeIfEmpty(temporary);
    }

    /** Removes the directories that this write has created and left empty, because a retry would take them for output. Never fails. */
    void removeCreatedDirectories() {
        for (int index = created.size() - 1; index >= 0; index--) {
            LocalFiles.removeIfEmpty(created.get(index));
        }
    }
}
