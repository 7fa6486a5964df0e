package sparkd.comet;

import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Set;
import org.apache.spark.SparkConf;
import org.apache.spark.SparkContext;
import org.apache.spark.api.plugin.DriverPlugin;
import org.apache.spark.api.plugin.ExecutorPlugin;
import org.apache.spark.api.plugin.PluginContext;
import org.apache.spark.api.plugin.SparkPlugin;

/**
 * Runs an application with Apache DataFusion Comet, and with the settings that keep Spark's results.
 *
 * The settings are applied after the program's own, so a program that sets its plugins or extensions keeps the engine. This needs Spark 4,
 * which creates its shuffle manager and its memory manager after the plugins. Only native applications have Comet on their class path.
 */
public class NativeEngine implements SparkPlugin {
    private static final String DEFAULT_PLUGINS = "spark.plugins.defaultList";
    private static final String SHUFFLE_MANAGER = "org.apache.spark.sql.comet.execution.shuffle.CometShuffleManager";
    /** A worker adds Comet to the class path of an executor with this variable. See shared/native_engine.py. */
    private static final String EXECUTOR_VARIABLE = "SPARKD_NATIVE";
    private static final String[][] DEFAULTS = {
        {"spark.comet.nativeLoadRequired", "true"},
        {"spark.comet.exec.strictFloatingPoint", "true"},
        // A conversion of Spark's rows replaces invalid UTF-8. Fallbacks also relies on native operators having only native scans below.
        {"spark.comet.shuffle.convertFromSparkPlan.enabled", "false"},
        {"spark.comet.convert.broadcastBuildSide.enabled", "false"},
        {"spark.comet.convert.oneRowRelation.enabled", "false"},
        // This reader drops rows for some filters, and after some changes of a table's schema.
        {"spark.comet.scan.icebergNative.enabled", "false"},
        // This operator has wrong results for moving sums and for IGNORE NULLS. The shuffle and the sort below a window remain native.
        {"spark.comet.exec.window.enabled", "false"},
        // Comet's own writers would bypass the committers and the checks of the executors' file system.
        {"spark.comet.write.parquet.enabled", "false"},
        {"spark.comet.write.iceberg.enabled", "false"},
        // Above this threshold, a sort merges its batches before it spills. That merge fails for lack of memory if the rows consist mostly
        // of their keys. Below the threshold, the sort concatenates its batches, and an Arrow column can hold at most 2 GiB of strings.
        {"spark.comet.datafusion.execution.sort_in_place_threshold_bytes", String.valueOf(Integer.MAX_VALUE)},
        {"spark.comet.exec.respectDataFusionConfigs", "true"},
        {"spark.sql.extendedExplainProviders", "org.apache.comet.ExtendedExplainInfo"},
    };
    /** Spark runs each operator that has one of these expressions. */
    private static final String[] DISABLED_EXPRESSIONS = {
        // Comet assumes that -x has the order of x, and omits a sort by -x.
        "UnaryMinus",
        // The last digit of these functions differs between Rust and Java.
        "Acos", "Acosh", "Asin", "Asinh", "Atan", "Atan2", "Atanh", "Cbrt", "Cos", "Cosh", "Cot", "Csc", "Exp", "Expm1", "Log", "Log10",
        "Log2", "Logarithm", "Pow", "Sec", "Sin", "Sinh", "Tan", "Tanh",
        // Dataset.show formats its rows with this expression, and Comet prints some floating-point numbers with other digits.
        "ToPrettyString",
    };

    private final SparkPlugin comet;

    public NativeEngine() throws ReflectiveOperationException {
        try {
            comet = (SparkPlugin) Class.forName("org.apache.spark.CometPlugin").getConstructor().newInstance();
        } catch (ClassNotFoundException error) {
            throw new IllegalStateException("The native engine is not on the class path. Add comet to spark_connectors. In client mode, "
                    + "also pass --driver-class-path $SPARK_HOME/extra-jars/native-engine.jar.", error);
        }
    }

    @Override
    public DriverPlugin driverPlugin() {
        DriverPlugin cometDriver = comet.driverPlugin();
        return new DriverPlugin() {
            @Override
            public Map<String, String> init(SparkContext context, PluginContext pluginContext) {
                rejectConflicts(context.conf());
                configure(context.conf());
                reserveOffHeapMemory(context.conf(), context.isLocal() ? "spark.driver.memory" : "spark.executor.memory");
                context.executorEnvs().put(EXECUTOR_VARIABLE, "1");
                return cometDriver.init(context, pluginContext);
            }

            @Override
            public void registerMetrics(String applicationId, PluginContext pluginContext) {
                cometDriver.registerMetrics(applicationId, pluginContext);
            }

            @Override
            public Object receive(Object message) throws Exception {
                return cometDriver.receive(message);
            }

            @Override
            public void shutdown() {
                cometDriver.shutdown();
            }
        };
    }

    @Override
    public ExecutorPlugin executorPlugin() {
        return comet.executorPlugin();
    }

    private static void rejectConflicts(SparkConf conf) {
        if (conf.getBoolean("spark.io.encryption.enabled", false)) {
            throw conflict("spark.io.encryption.enabled=true", "it does not encrypt its shuffle and spill files");
        }
        if (!conf.getBoolean("spark.memory.offHeap.enabled", true)) {
            throw conflict("spark.memory.offHeap.enabled=false", "it needs off-heap memory");
        }
        String manager = conf.get("spark.shuffle.manager", "sort");
        if (!manager.equalsIgnoreCase("sort") && !manager.equals(SHUFFLE_MANAGER)) {
            throw conflict("spark.shuffle.manager=" + manager, "it has its own shuffle manager");
        }
    }

    private static IllegalArgumentException conflict(String setting, String reason) {
        return new IllegalArgumentException(
                "The native engine cannot run with " + setting + ", because " + reason + ". Remove that setting, or --native.");
    }

    private static void configure(SparkConf conf) {
        for (String[] setting : DEFAULTS) {
            conf.setIfMissing(setting[0], setting[1]);
        }
        for (String expression : DISABLED_EXPRESSIONS) {
            conf.setIfMissing("spark.comet.expression." + expression + ".enabled", "false");
        }
        conf.set("spark.shuffle.manager", SHUFFLE_MANAGER);
        prepend(conf, "spark.sql.extensions", Fallbacks.class.getName());

        // The driver's default list would replace the list with which a worker starts sparkd's executor plugins.
        Set<String> defaultPlugins = entries(conf, DEFAULT_PLUGINS);
        defaultPlugins.remove(NativeEngine.class.getName());
        if (defaultPlugins.isEmpty()) {
            conf.remove(DEFAULT_PLUGINS);
        }
        prepend(conf, "spark.plugins", NativeEngine.class.getName());
    }

    /** Adds half of the heap's size as off-heap memory, unless the job or the computed sizes have set that memory. */
    private static void reserveOffHeapMemory(SparkConf conf, String heapKey) {
        String heap = conf.get(heapKey, "1g").trim();
        long heapMb = heap.matches("\\d+") ? Long.parseLong(heap) : conf.getSizeAsMb(heapKey, "1g");
        conf.set("spark.memory.offHeap.enabled", "true");
        conf.setIfMissing("spark.memory.offHeap.size", heapMb / 2 + "m");
    }

    private static void prepend(SparkConf conf, String key, String name) {
        Set<String> names = new LinkedHashSet<>();
        names.add(name);
        names.addAll(entries(conf, key));
        conf.set(key, String.join(",", names));
    }

    private static Set<String> entries(SparkConf conf, String key) {
        Set<String> names = new LinkedHashSet<>(Arrays.asList(conf.get(key, "").split("[,\\s]+")));
        names.remove("");
        return names;
    }
}
