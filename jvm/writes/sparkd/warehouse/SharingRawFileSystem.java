package sparkd.warehouse;

import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.RawLocalFileSystem;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.io.IOUtils;

/** Applies SharedWarehouse to each new file and directory. Spark, Hive, Delta Lake and Iceberg create them through these two methods. */
public class SharingRawFileSystem extends RawLocalFileSystem {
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
