package sparkd.uploads;

import com.codahale.metrics.MetricRegistry;
import java.io.File;
import java.nio.file.Paths;
import org.apache.spark.SparkEnv;
import org.apache.spark.metrics.source.Source;
import org.apache.spark.rpc.IsolatedRpcEndpoint;
import org.apache.spark.rpc.RpcCallContext;
import org.apache.spark.rpc.RpcEnv;
import scala.PartialFunction;
import scala.runtime.AbstractPartialFunction;
import scala.runtime.BoxedUnit;

/**
 * A driver's RPC endpoint that returns the fingerprint of a path in the driver's working directory. CopyCheck.java is its client.
 *
 * staging.py configures this class as a metrics source without metrics. Each source has its own property, whereas a program can replace
 * the list of plugins or listeners.
 */
public class DriverFiles implements Source, IsolatedRpcEndpoint {
    public static final String ENDPOINT = "sparkd-driver-files";
    /** The checksum of one large file must not delay the requests for all other files. */
    private static final int THREADS = 4;
    private final RpcEnv rpcEnv = SparkEnv.get().rpcEnv();
    private final String directory = SparkEnv.get().conf().get("spark.executorEnv.SPARKD_JOB_DIR");

    public DriverFiles() {
        rpcEnv.setupEndpoint(ENDPOINT, this);
    }

    @Override
    public PartialFunction<Object, BoxedUnit> receiveAndReply(RpcCallContext context) {
        return new AbstractPartialFunction<Object, BoxedUnit>() {
            @Override
            public boolean isDefinedAt(Object message) {
                return message instanceof String && Paths.get((String) message).normalize().startsWith(directory);
            }

            @Override
            public BoxedUnit apply(Object path) {
                context.reply(Fingerprints.of(new File((String) path)));
                return BoxedUnit.UNIT;
            }
        };
    }

    @Override
    public RpcEnv rpcEnv() {
        return rpcEnv;
    }

    @Override
    public int threadCount() {
        return THREADS;
    }

    @Override
    public String sourceName() {
        return "sparkd-uploads";
    }

    @Override
    public MetricRegistry metricRegistry() {
        return new MetricRegistry();
    }
}
