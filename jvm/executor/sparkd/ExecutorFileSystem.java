package sparkd;

import java.io.File;
import java.io.FileNotFoundException;
import java.io.IOException;
import org.apache.hadoop.fs.FSDataInputStream;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.LocalFileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.util.Progressable;
import sparkd.warehouse.SharingRawFileSystem;

/**
 * The file: file system of an executor. It reads uploaded files from the executor's copy, and applies CopyCheck, WriteCheck and
 * SharedWarehouse.
 *
 * Hadoop selects the last class that META-INF/services registers for a scheme, unless fs.file.impl is set.
 */
public class ExecutorFileSystem extends LocalFileSystem {
    public ExecutorFileSystem() {
        super(new Raw());
    }

    @Override
    public FSDataOutputStream create(
            Path path, FsPermission mode, boolean overwrite, int buffer, short replication, long block, Progressable progress)
            throws IOException {
        WriteCheck.check(makeQualified(path).toUri().getPath());
        return super.create(path, mode, overwrite, buffer, replication, block, progress);
    }

    @Override
    public FSDataInputStream open(Path path, int buffer) throws IOException {
        if (Raw.isRedirected(path)) {
            CopyCheck.check(path.toUri().getPath());
        }
        return super.open(path, buffer);
    }

    private static class Raw extends SharingRawFileSystem {
        @Override
        public File pathToFile(Path path) {
            File file = super.pathToFile(path);
            return isRedirected(path) ? ProjectFiles.copyOf(file.getPath()) : file;
        }

        @Override
        public FileStatus getFileStatus(Path path) throws IOException {
            if (!isRedirected(path)) {
                return super.getFileStatus(path);
            }
            File copy = pathToFile(path);
            if (!copy.exists()) {
                throw new FileNotFoundException(notUploaded(path));
            }
            // The status must have the driver's path, because executors also list files for the driver.
            return new FileStatus(copy.length(), copy.isDirectory(), 1, getDefaultBlockSize(path), copy.lastModified(), makeQualified(path));
        }

        @Override
        public FileStatus[] listStatus(Path path) throws IOException {
            if (!isRedirected(path)) {
                return super.listStatus(path);
            }
            CopyCheck.check(path.toUri().getPath()); // An old listing would omit the files and bytes that the driver has added.
            if (pathToFile(path).isDirectory()) {
                return super.listStatus(path);
            }
            if (!pathToFile(path).exists()) {
                throw new IOException(notUploaded(path)); // After a FileNotFoundException, Spark would continue without these rows.
            }
            return new FileStatus[] {getFileStatus(path)};
        }

        private static boolean isRedirected(Path path) {
            return ProjectFiles.onlyOnDriver(path.toUri().getPath());
        }

        private static String notUploaded(Path path) {
            return path.toUri().getPath() + " was not uploaded with the job, so other hosts than the driver's do not have it. "
                    + WriteCheck.remedies();
        }
    }
}
