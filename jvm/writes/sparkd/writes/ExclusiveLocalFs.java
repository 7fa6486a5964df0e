package sparkd.writes;

import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Paths;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.ChecksumFs;
import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.Path;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import sparkd.common.Attempt;
import sparkd.common.Switches;
import sparkd.warehouse.SharingRawFs;

/**
 * FileContext's implementation of file: paths, whose rename without OVERWRITE never replaces a file.
 *
 * Delta Lake's log and a stream's checkpoint detect a second writer through that rename. Hadoop checks the target and then calls
 * rename(2), so two writers can both succeed. link(2) fails atomically if the target exists, also on NFS.
 */
public class ExclusiveLocalFs extends ChecksumFs {
    static final String IMPLEMENTATION_KEY = "fs.AbstractFileSystem.file.impl";
    static final String STOCK_IMPLEMENTATION = "org.apache.hadoop.fs.local.LocalFs";
    private static final String KEY = "spark.ha.exclusiveRenames";
    private static final Logger LOG = LoggerFactory.getLogger(ExclusiveLocalFs.class);
    private static final AtomicBoolean HAS_WARNED = new AtomicBoolean();
    private final boolean isEnabled;

    public ExclusiveLocalFs(URI uri, Configuration conf) throws IOException, URISyntaxException {
        super(new SharingRawFs(conf));
        isEnabled = Switches.isEnabled(KEY, conf);
    }

    @Override
    public void renameInternal(Path source, Path target, boolean overwrite) throws IOException {
        boolean isExclusive = isEnabled && !overwrite && Files.isRegularFile(localPath(source), LinkOption.NOFOLLOW_LINKS);
        if (isExclusive && link(localPath(source), localPath(target))) {
            completeRename(source, target);
        } else {
            super.renameInternal(source, target, overwrite);
        }
    }

    private static java.nio.file.Path localPath(Path path) {
        return Paths.get(path.toUri().getPath());
    }

    /** Creates a hard link, or returns false if the file system has no hard links. Throws an exception if the target exists. */
    private static boolean link(java.nio.file.Path source, java.nio.file.Path target) throws IOException {
        // This check comes first, so that a rename of a file to itself is not mistaken for a lost reply.
        if (Files.exists(target, LinkOption.NOFOLLOW_LINKS)) {
            throw conflict(target);
        }
        try {
            Files.createLink(target, source);
            return true;
        } catch (IOException | UnsupportedOperationException error) {
            // If the reply of an NFS server is lost, the repeated request fails although the link exists.
            if (Files.isRegularFile(target, LinkOption.NOFOLLOW_LINKS) && Files.isSameFile(source, target)) {
                return true;
            }
            if (error instanceof java.nio.file.FileAlreadyExistsException) {
                throw conflict(target);
            }
            if (canLink(source, target.getParent())) {
                throw error;
            }
            if (Files.isWritable(target.getParent()) && !HAS_WARNED.getAndSet(true)) {
                String risk = " has no hard links, so two writers can commit the same version: ";
                Attempt.CURRENT.notices.warn(target.getParent() + risk + error);
            }
            return false;
        }
    }

    private static FileAlreadyExistsException conflict(java.nio.file.Path target) {
        return new FileAlreadyExistsException("Rename destination " + target + " already exists.");
    }

    /** Returns whether another name can be linked. Java does not report the error number of a failed link. */
    private static boolean canLink(java.nio.file.Path source, java.nio.file.Path directory) {
        try {
            Files.delete(Files.createLink(directory.resolve(".link-" + UUID.randomUUID()), source));
            return true;
        } catch (IOException | UnsupportedOperationException error) {
            return false;
        }
    }

    /** Moves the checksum file and removes the old name. The link has committed the file, so a failure must not cause a second commit. */
    private void completeRename(Path source, Path target) {
        try {
            java.nio.file.Path checksum = localPath(getChecksumFile(target));
            if (!localPath(getChecksumFile(source)).toFile().renameTo(checksum.toFile())) {
                Files.deleteIfExists(checksum);
            }
            Files.deleteIfExists(localPath(source));
        } catch (IOException error) {
            LOG.warn("Cannot clean up after renaming {} to {}: {}", source, target, error.toString());
        }
    }
}
