package sparkd.warehouse;

import java.io.IOException;
import java.net.URISyntaxException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.DelegateToFileSystem;
import org.apache.hadoop.fs.FsConstants;

/**
 * Applies SharedWarehouse to FileContext, through which Delta Lake and streams write their logs.
 *
 * This class replaces Hadoop's RawLocalFs, whose constructors are not public and accept no other file system.
 */
public class SharingRawFs extends DelegateToFileSystem {
    public SharingRawFs(Configuration conf) throws IOException, URISyntaxException {
        super(FsConstants.LOCAL_FS_URI, new SharingRawFileSystem(), conf, FsConstants.LOCAL_FS_URI.getScheme(), false);
    }

    @Override
    public int getUriDefaultPort() {
        return -1;
    }

    /** The operating system validates the names. Hadoop's rule would reject a colon. */
    @Override
    public boolean isValidName(String name) {
        return true;
    }
}
