package sparkd;

import java.io.File;
import java.io.FileOutputStream;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.attribute.FileTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.spark.JobArtifactSet;
import org.apache.spark.SparkConf;
import org.apache.spark.SparkEnv;
import org.apache.spark.TaskContext;
import org.apache.spark.api.plugin.DriverPlugin;
import org.apache.spark.api.plugin.ExecutorPlugin;
import org.apache.spark.api.plugin.PluginContext;
import org.apache.spark.api.plugin.SparkPlugin;
import org.apache.spark.executor.CoarseGrainedExecutorBackend;
import org.apache.spark.executor.Executor;
import org.apache.spark.util.Utils$;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.collection.Iterator;

/**
 * Records the jars, files, archives and scratch directories that Spark creates for an executor. It never fails a task.
 *
 * The worker deletes them after the executor has terminated, and keeps the files that tasks wrote. staged_files.py describes the records.
 */
public class FetchedFiles implements SparkPlugin, ExecutorPlugin {
    private static final String FETCHED = ".sparkd-fetched";
    private static final String FETCHING = ".sparkd-fetching";
    private static final String SCRATCH = ".sparkd-scratch";
    /** The worker deletes this directory without a record. */
    private static final String PACKAGES = "__packages__";
    private static final String ATTRIBUTES = "unix:isDirectory,size,lastModifiedTime,ctime";
    private static final String ROOT_DIRECTORIES_METHOD = "getOrCreateLocalRootDirs";
    private static final Logger LOG = LoggerFactory.getLogger(FetchedFiles.class);
    private final Set<File> recorded = new HashSet<>();
    private static boolean failureLogged;
    private static boolean initialized;
    private static boolean scratchRecorded;

    /** Records the names that the worker deletes completely if the executor terminates before init, and therefore before any task. */
    static synchronized void recordInitialNames(SparkConf conf) throws IOException, ReflectiveOperationException {
        recordScratch();
        // If the application has replaced the list of plugins, init does not run and the record would stay while tasks write files.
        if (!initialized && conf.get("spark.plugins.defaultList", "").contains(FetchedFiles.class.getName())) {
            for (File file : initialFiles(conf)) {
                append(FETCHING, file + "\0");
            }
        }
    }

    private static synchronized void deleteInitialNames() {
        initialized = true;
        new File(FETCHING).delete();
    }

    private static List<File> initialFiles(SparkConf conf) {
        List<File> files = new ArrayList<>();
        for (String kind : Arrays.asList("jar", "file", "archive")) {
            for (String url : conf.get("spark.app.initial." + kind + ".urls", "").split(",")) {
                add(files, ".", url, kind.equals("archive"));
            }
        }
        return files;
    }

    /** Spark calls this after it has fetched the application's initial files, and before any task. */
    @Override
    public synchronized void init(PluginContext context, Map<String, String> settings) {
        try {
            record(selectNew(initialFiles(context.conf())));
            recordScratch();
        } catch (IOException | ReflectiveOperationException | RuntimeException | LinkageError error) {
            logOnce(error);
        } finally {
            deleteInitialNames();
        }
    }

    /** Spark calls this after it has fetched a task's files. The lock delays other tasks, which could change the files. */
    @Override
    public synchronized void onTaskStart() {
        try {
            Executor executor = ((CoarseGrainedExecutorBackend) SparkEnv.get().executorBackend().get()).executor();
            JobArtifactSet artifacts = executor.runningTasks().get(TaskContext.get().taskAttemptId()).taskDescription().artifacts();
            String directory = artifacts.state().isDefined() ? "./" + artifacts.state().get().uuid() : ".";
            List<File> files = new ArrayList<>();
            addAll(files, directory, artifacts.jars().keysIterator(), false);
            addAll(files, directory, artifacts.files().keysIterator(), false);
            addAll(files, directory, artifacts.archives().keysIterator(), true);
            List<File> added = selectNew(files);
            if (!added.isEmpty()) {
                record(added);
            }
        } catch (IOException | RuntimeException | LinkageError error) {
            logOnce(error);
        }
    }

    /** Returns the existing files that no earlier call has received. */
    private List<File> selectNew(List<File> files) {
        List<File> added = new ArrayList<>();
        for (File file : files) {
            if (recorded.add(file) && file.exists()) {
                added.add(file);
            }
        }
        return added;
    }

    private static void addAll(List<File> files, String directory, Iterator<String> urls, boolean isArchive) {
        while (urls.hasNext()) {
            add(files, directory, urls.next(), isArchive);
        }
    }

    /** Source of the names: org.apache.spark.executor.Executor.updateDependencies. */
    private static void add(List<File> files, String directory, String url, boolean isArchive) {
        URI uri = URI.create(url);
        String name = isArchive && uri.getFragment() != null ? uri.getFragment() : new File(uri.getPath()).getName();
        File file = new File(directory, name);
        // An archive with the name "." is unpacked among the logs and the tasks' files.
        boolean hasOwnName = !name.isEmpty() && !file.getName().equals(".") && !file.getName().equals("..");
        if (hasOwnName && !name.equals(PACKAGES)) {
            files.add(file);
        }
    }

    private static void record(List<File> files) throws IOException {
        StringBuilder entries = new StringBuilder();
        for (File file : files) {
            describe(file, entries);
        }
        append(FETCHED, entries.toString());
    }

    private static void describe(File file, StringBuilder entries) throws IOException {
        Map<String, Object> state = Files.readAttributes(file.toPath(), ATTRIBUTES, LinkOption.NOFOLLOW_LINKS);
        if ((Boolean) state.get("isDirectory")) {
            for (File child : file.listFiles()) {
                describe(child, entries);
            }
        } else {
            long modifiedMs = ((FileTime) state.get("lastModifiedTime")).toMillis();
            long changedMs = ((FileTime) state.get("ctime")).toMillis();
            entries.append(state.get("size") + " " + modifiedMs + " " + changedMs + " " + file + "\0");
        }
    }

    /** Records the directories that Spark's shutdown hooks delete, because these hooks do not run after SIGKILL. */
    private static synchronized void recordScratch() throws IOException, ReflectiveOperationException {
        if (scratchRecorded) {
            return;
        }
        SparkEnv env = SparkEnv.get();
        // Each JVM has its own root directories, which contain its fetch cache.
        List<String> directories = new ArrayList<>(Arrays.asList(localRootDirectories(env.conf())));
        if (!env.blockManager().externalShuffleServiceEnabled()) {
            directories.addAll(Arrays.asList(env.blockManager().getLocalDiskDirs()));
        }
        append(SCRATCH, String.join("\0", directories) + "\0");
        scratchRecorded = true;
    }

    private static String[] localRootDirectories(SparkConf conf) throws ReflectiveOperationException {
        // Reflection is necessary, because the parameter's type differs between Spark 3.5 and 4.3.
        for (Method method : Utils$.class.getMethods()) {
            if (method.getName().equals(ROOT_DIRECTORIES_METHOD)) {
                return (String[]) method.invoke(Utils$.MODULE$, conf);
            }
        }
        throw new NoSuchMethodException(ROOT_DIRECTORIES_METHOD);
    }

    private static void append(String name, String text) throws IOException {
        try (FileOutputStream out = new FileOutputStream(name, true)) {
            out.write(text.getBytes(StandardCharsets.UTF_8));
        }
    }

    static synchronized void logOnce(Throwable error) {
        if (!failureLogged) {
            failureLogged = true;
            LOG.info("Cannot record the fetched files, so the worker keeps them as long as the logs: {}", error.toString());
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
