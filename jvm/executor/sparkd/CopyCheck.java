package sparkd;

import java.io.File;
import java.io.IOError;
import java.io.IOException;
import java.util.Optional;
import org.apache.spark.SparkEnv;
import org.apache.spark.rpc.RpcEndpointNotFoundException;
import org.apache.spark.rpc.RpcEndpointRef;
import org.apache.spark.util.RpcUtils;
import scala.reflect.ClassTag$;
import sparkd.uploads.DriverFiles;
import sparkd.uploads.Fingerprints;

/**
 * Fails a read of this executor's copy of an uploaded file or directory if the driver has another version.
 *
 * It throws IOError, because with ignoreCorruptFiles, Spark would catch an exception and continue without the file's rows.
 */
final class CopyCheck {
    private static final String REMEDIES = "Keep uploaded files unchanged, and write new data to a directory that all hosts mount, "
            + "or to a URL such as s3a: or hdfs:. Without shared storage, pass the rows to createDataFrame, "
            + "or run the job on one host with `sparkd submit --output PATH`.";
    /** The driver's endpoint, or null before the first read. */
    private static Optional<RpcEndpointRef> endpoint;

    private CopyCheck() {}

    /** Throws IOError if this executor's copy of an absolute path in the driver's working directory differs from the driver's version. */
    static void check(String path) {
        File copy = ProjectFiles.copyOf(path);
        try {
            // ExecutorFileSystem reports a path without a copy as not uploaded.
            if (!copy.exists() || !findEndpoint().isPresent()) {
                return;
            }
            String onDriver = findEndpoint().get().askSync(path, ClassTag$.MODULE$.<String>apply(String.class));
            if (!onDriver.equals(Fingerprints.of(copy))) {
                String change = onDriver.equals(Fingerprints.MISSING) ? " was deleted" : " was changed";
                throw new IOError(new IOException(path + change + " after the upload, so the hosts have different versions. " + REMEDIES));
            }
        } catch (Exception error) {
            throw new IOError(new IOException("Cannot compare this executor's copy of " + path + " with the driver's version.", error));
        }
    }

    /** Returns the driver's endpoint. A driver has none if an older release started it, or if it has turned off static metrics sources. */
    private static synchronized Optional<RpcEndpointRef> findEndpoint() {
        if (endpoint == null) {
            try {
                endpoint = Optional.of(RpcUtils.makeDriverRef(DriverFiles.ENDPOINT, SparkEnv.get().conf(), SparkEnv.get().rpcEnv()));
            } catch (Exception error) {
                if (!(error.getCause() instanceof RpcEndpointNotFoundException)) {
                    throw error;
                }
                endpoint = Optional.empty();
            }
        }
        return endpoint;
    }
}
