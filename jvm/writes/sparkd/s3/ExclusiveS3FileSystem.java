package sparkd.s3;

import java.io.IOException;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.PathIsNotEmptyDirectoryException;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.fs.s3a.S3AFileSystem;
import org.apache.hadoop.util.Progressable;

/** Hadoop's file system for S3, with which concurrent writers neither replace each other's commits nor delete each other's tasks. */
public class ExclusiveS3FileSystem extends S3AFileSystem {
    /** The magic committer of Hadoop 3.3 stages all writes to a table in this subdirectory. Later releases use a name for each write. */
    private static final String SHARED_STAGING = "__magic";
    /** The directory __magic/job-ID of this thread's write. Spark sets up and commits a write in one thread. */
    private static final ThreadLocal<Path> JOB_DIRECTORY = new ThreadLocal<>();

    private final ConditionalWrites writes = new ConditionalWrites(this);

    /** Delta Lake commits with this method before its release 4.5, which sends the condition itself. */
    @Override
    public FSDataOutputStream create(Path target, FsPermission permission, boolean overwrite, int bufferSize, short replication,
            long blockSize, Progressable progress) throws IOException {
        if (!overwrite && ConditionalWrites.appliesToCreate(target)) {
            return new FSDataOutputStream(writes.create(target), null);
        }
        return super.create(target, permission, overwrite, bufferSize, replication, blockSize, progress);
    }

    /** A stream commits with this method if its URL has the scheme s3:, for which Hadoop has no FileContext. */
    @Override
    public boolean rename(Path source, Path target) throws IOException {
        if (ConditionalWrites.appliesToRename(source)) {
            writes.rename(source, target);
            return true;
        }
        return super.rename(source, target);
    }

    @Override
    public boolean mkdirs(Path directory, FsPermission permission) throws IOException {
        if (!directory.isRoot() && directory.getParent().getName().equals(SHARED_STAGING)) {
            JOB_DIRECTORY.set(directory);
        }
        return super.mkdirs(directory, permission);
    }

    /**
     * Keeps the directories of other writes when a committer deletes __magic (HADOOP-18797).
     *
     * A subclass of the committer would not be enough, because common S3 settings select Hadoop's committer by its class name.
     */
    @Override
    public boolean delete(Path path, boolean recursive) throws IOException {
        Path jobDirectory = JOB_DIRECTORY.get();
        if (jobDirectory == null || !path.equals(jobDirectory.getParent())) {
            return super.delete(path, recursive);
        }
        // JOB_DIRECTORY stays set, because a failed commit cleans up twice.
        super.delete(jobDirectory, recursive);
        try {
            return super.delete(path, false);
        } catch (PathIsNotEmptyDirectoryException usedByAnotherWrite) {
            return false;
        }
    }
}
