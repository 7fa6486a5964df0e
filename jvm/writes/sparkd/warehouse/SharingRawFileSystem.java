package sparkd.warehouse;

import java.io.File;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.AccessDeniedException;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.RawLocalFileSystem;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.io.IOUtils;

/** Applies SharedWarehouse to each file and directory that Spark, Hive, Delta Lake or Iceberg creates, and reports private paths. */
public class SharingRawFileSystem extends RawLocalFileSystem {
    /** Hadoop reports a path below another account's private directory as missing, and Spark reads a missing partition as empty. */
    @Override
    public FileStatus[] listStatus(Path path) throws IOException {
        try {
            return super.listStatus(path);
        } catch (FileNotFoundException error) {
            File parent = pathToFile(path).getParentFile();
            while (parent != null && !parent.exists()) {
                parent = parent.getParentFile();
            }
            if (parent != null && parent.isDirectory() && !parent.canExecute()) {
                throw new AccessDeniedException(path.toString(), null, "Permission denied: this account cannot enter " + parent);
            }
            throw error;
        }
    }

    @Override
    protected boolean mkOneDirWithMode(Path path, File directory, FsPermission mode) throws IOException {
        boolean isCreated = super.mkOneDirWithMode(path, directory, mode);
        if (isCreated) {
            SharedWarehouse.share(directory);
        }
        return isCreated;
    }

    @Override
    protected OutputStream createOutputStreamWithMode(Path path, boolean append, FsPermission mode) throws IOException {
        OutputStream stream = super.createOutputStreamWithMode(path, append, mode);
        try {
            if (!append) {
                SharedWarehouse.share(pathToFile(path));
            }
            return stream;
        } catch (IOException error) {
            IOUtils.closeStream(stream);
            throw error;
        }
    }
}
