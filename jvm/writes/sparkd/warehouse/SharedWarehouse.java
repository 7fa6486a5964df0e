package sparkd.warehouse;

import java.io.File;
import java.io.IOException;
import org.apache.hadoop.fs.Path;
import org.apache.spark.SparkEnv;

/**
 * Makes the new files of one directory readable by all accounts, while a job's other output keeps its private umask.
 *
 * A default ACL cannot do this. Hadoop sets the mode of each new file with chmod, which also resets the ACL's mask.
 */
public final class SharedWarehouse {
    /** The property with the directory's absolute path. Spark passes it to the executors. */
    private static final String KEY = "spark.ha.sharedWarehouse";

    private SharedWarehouse() {}

    /** Lets all accounts read a file or directory that this process has created, if it is in the shared warehouse. */
    public static void share(File created) throws IOException {
        if (!contains(created)) {
            return;
        }
        boolean ownerOnly = false;
        if (!created.setReadable(true, ownerOnly) || created.isDirectory() && !created.setExecutable(true, ownerOnly)) {
            throw new IOException("Cannot make " + created + " readable by other users. Check its owner, or set " + KEY + " to \"\".");
        }
    }

    private static boolean contains(File file) {
        SparkEnv env = SparkEnv.get();
        String warehouse = env == null ? "" : env.conf().get(KEY, "");
        // Hadoop's paths are normalized. Unlike those of java.nio, they also accept names that the locale cannot encode.
        return !warehouse.isEmpty() && (new Path(null, null, file.getAbsolutePath()) + "/").startsWith(new Path(warehouse) + "/");
    }
}
