package sparkd;

import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.Map;
import org.apache.spark.api.plugin.DriverPlugin;
import org.apache.spark.api.plugin.ExecutorPlugin;
import org.apache.spark.api.plugin.PluginContext;
import org.apache.spark.api.plugin.SparkPlugin;

/** Makes a driver's uploaded files available on an executor under the paths that they have on the driver. See staging.py. */
public class ProjectFiles implements SparkPlugin, ExecutorPlugin {
    private static final String COPY = "__project__";
    private static final String ON_DRIVER = System.getenv("SPARKD_JOB_DIR");
    /** A task may have created the directory itself on this host, so the test uses the record that job_files.py writes next to it. */
    static final boolean ELSEWHERE = ON_DRIVER != null && !new File(ON_DRIVER, "../.staged.json").exists();

    /** Returns whether an absolute path is in the driver's working directory, and this host does not have that directory. */
    static boolean onlyOnDriver(String path) {
        return ELSEWHERE && (path + "/").startsWith(ON_DRIVER + "/");
    }

    /** Returns this executor's copy of a file in the driver's working directory. Spark puts --files and --archives next to COPY. */
    static File copyOf(String path) {
        String name = path.substring(ON_DRIVER.length());
        return new File((new File(COPY + name).exists() ? COPY : ".") + name).getAbsoluteFile();
    }

    /** Links the project into the working directory. Spark calls this after it has unpacked spark.archives, and before any task. */
    @Override
    public void init(PluginContext context, Map<String, String> settings) {
        if (!new File(COPY).isDirectory()) {
            return;
        }
        // A later SparkContext.addFile must be able to replace a link.
        context.conf().setIfMissing("spark.files.overwrite", "true");
        try (DirectoryStream<Path> entries = Files.newDirectoryStream(Paths.get(COPY))) {
            for (Path entry : entries) {
                if (!Files.exists(entry.getFileName(), LinkOption.NOFOLLOW_LINKS)) {
                    Files.createSymbolicLink(entry.getFileName(), entry);
                }
            }
        } catch (IOException error) {
            throw new UncheckedIOException(error);
        }
    }

    @Override
    public DriverPlugin driverPlugin() {
        return null;
    }

    @Override
    public ExecutorPlugin executorPlugin() {
        return this;
    }
}
