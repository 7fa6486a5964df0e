package sparkd.warehouse;

import java.io.IOException;
import org.apache.hadoop.fs.LocalFileSystem;
import org.apache.hadoop.fs.Path;

/**
 * The file: file system of a driver or a Connect server. It applies SharedWarehouse.
 *
 * Hadoop selects the last class that META-INF/services registers for a scheme, unless fs.file.impl is set.
 */
public class DriverFileSystem extends LocalFileSystem {
    public DriverFileSystem() {
        super(new SharingRawFileSystem());
    }

    /** Never replaces a file, like Hive's ProxyLocalFileSystem, which stock Spark selects. */
    @Override
    @SuppressWarnings("deprecation")
    public boolean rename(Path source, Path target) throws IOException {
        return !isFile(target) && super.rename(source, target);
    }
}
