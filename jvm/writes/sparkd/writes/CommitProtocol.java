package sparkd.writes;

import java.io.IOException;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.mapreduce.JobContext;
import org.apache.hadoop.mapreduce.TaskAttemptContext;
import org.apache.spark.internal.io.FileCommitProtocol;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.internal.SQLConf;
import scala.Option;

/**
 * Wraps the session's commit protocol in the driver, and passes an overwrite's deletions to LocalStaging.
 *
 * The wrapper is serialized as the wrapped protocol, so executors do not need this class.
 */
public class CommitProtocol extends FileCommitProtocol implements Serializable {
    private static final String KEY = "spark.sql.sources.commitProtocolClass";
    private static final String WRAPPED_KEY = "spark.ha.wrappedCommitProtocol";
    /** The protocol whose setupJob runs in this thread, until a LocalStaging has taken its deletions. */
    private static final ThreadLocal<CommitProtocol> STARTING = new ThreadLocal<>();

    private final FileCommitProtocol wrapped;
    private final Path output;
    /** Spark stages the files of partitions with their own locations in this directory, and moves them itself. */
    private final Path sparkStaging;
    private final List<java.nio.file.Path> deferred = new ArrayList<>();
    private FileSystem files;

    public CommitProtocol(String jobId, String output, boolean isDynamicOverwrite) {
        String wrappedClass = SQLConf.get().getConfString(WRAPPED_KEY, SQLConf.FILE_COMMIT_PROTOCOL_CLASS().defaultValueString());
        this.wrapped = FileCommitProtocol.instantiate(wrappedClass, jobId, output, isDynamicOverwrite);
        this.output = new Path(output);
        this.sparkStaging = FileCommitProtocol.getStagingDir(output, jobId);
    }

    /** Makes this class the protocol of a session. */
    static synchronized void activate(SQLConf conf) {
        if (!conf.fileCommitProtocolClass().equals(CommitProtocol.class.getName())) {
            conf.setConfString(WRAPPED_KEY, conf.fileCommitProtocolClass());
            conf.setConfString(KEY, CommitProtocol.class.getName());
        }
    }

    /** Returns the directories whose content the caller must delete in its commit. */
    static List<java.nio.file.Path> takeDeferredDeletions(WritePlan plan) {
        CommitProtocol protocol = STARTING.get();
        STARTING.remove();
        if (protocol != null) {
            return protocol.deferred;
        }
        if (plan != null && !plan.isAppend()) {
            Attempt.CURRENT.notices.warn("The session lacks sparkd's extension, so a failed overwrite loses the old rows, and the remains "
                    + "of a killed write count as output. Add " + Checks.class.getName() + " to spark.sql.extensions.");
        }
        return new ArrayList<>();
    }

    @Override
    public boolean deleteWithJob(FileSystem files, Path path, boolean recursive) {
        java.nio.file.Path local = LocalFiles.fromHadoop(files, path);
        // Spark replaces a file or a symbolic link with a directory, which the tasks need.
        if (local == null || !LocalFiles.isDirectory(local)) {
            return wrapped.deleteWithJob(files, path, recursive);
        }
        this.files = files;
        deferred.add(local);
        return true;
    }

    @Override
    public void setupJob(JobContext context) {
        Configuration conf = context.getConfiguration();
        boolean wantsStaging = Switches.isEnabled(Staging.KEY, conf);
        if (!wantsStaging || !Switches.isEnabled(Overwrite.KEY, conf) || LocalStaging.tasksPublish(conf)) {
            deleteNow();
        }
        boolean isProtected;
        STARTING.set(this);
        try {
            wrapped.setupJob(context);
            isProtected = STARTING.get() == null;
        } finally {
            STARTING.remove();
        }
        if (isProtected) {
            return;
        }
        if (wantsStaging && "file".equals(output.toUri().getScheme())) {
            Attempt.CURRENT.notices.warn("The write to " + output.toUri().getPath() + " uses the job's own committer or fs.file.impl, so a "
                    + "failure, a retry or an overlapping write can lose or repeat rows. Remove that setting, or set " + Staging.KEY
                    + "=false to accept the risk.");
        }
        if (!deferred.isEmpty()) {
            // The deletion also removes the directories that the other committer has just created.
            deleteNow();
            wrapped.setupJob(context);
        }
    }

    private void deleteNow() {
        for (java.nio.file.Path directory : deferred) {
            if (LocalFiles.isDirectory(directory) && !wrapped.deleteWithJob(files, LocalFiles.toHadoop(directory), true)) {
                throw Scala.rethrow(new IOException("Unable to clear output directory " + directory + " prior to writing to it."));
            }
        }
        deferred.clear();
    }

    /** Scala 2.12 has this signature. */
    @Override
    public void commitJob(JobContext context, scala.collection.Seq<TaskCommitMessage> tasks) {
        warnAboutOwnLocations();
        wrapped.commitJob(context, tasks);
    }

    /** Scala 2.13 has this signature. */
    public void commitJob(JobContext context, scala.collection.immutable.Seq<TaskCommitMessage> tasks) {
        warnAboutOwnLocations();
        Scala.call(wrapped, "commitJob", context, tasks);
    }

    private void warnAboutOwnLocations() {
        java.nio.file.Path staged = Checks.localPath(sparkStaging.toUri());
        if (!Attempt.CURRENT.isRepetition() || staged == null || !LocalFiles.isDirectory(staged)) {
            return;
        }
        WritePlan plan = RunningQuery.findWrite(staged.getParent());
        if (plan != null && plan.isAppend()) {
            String target = "a partition of " + staged.getParent() + " with its own LOCATION";
            UncheckedAppends.warn(SparkSession.active(), target, Attempt.CURRENT);
        }
    }

    @Override
    public void abortJob(JobContext context) {
        wrapped.abortJob(context);
    }

    @Override
    public void onTaskCommit(TaskCommitMessage message) {
        wrapped.onTaskCommit(message);
    }

    private Object writeReplace() {
        return wrapped;
    }

    @Override
    public void setupTask(TaskAttemptContext context) {
        wrapped.setupTask(context);
    }

    @Override
    @SuppressWarnings("deprecation")
    public String newTaskTempFile(TaskAttemptContext context, Option<String> directory, String extension) {
        return wrapped.newTaskTempFile(context, directory, extension);
    }

    @Override
    @SuppressWarnings("deprecation")
    public String newTaskTempFileAbsPath(TaskAttemptContext context, String directory, String extension) {
        return wrapped.newTaskTempFileAbsPath(context, directory, extension);
    }

    @Override
    public TaskCommitMessage commitTask(TaskAttemptContext context) {
        return wrapped.commitTask(context);
    }

    @Override
    public void abortTask(TaskAttemptContext context) {
        wrapped.abortTask(context);
    }
}
