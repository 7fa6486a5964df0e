package sparkd.writes.staging;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.Serializable;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.mapreduce.JobContext;
import org.apache.hadoop.mapreduce.TaskAttemptContext;
import org.apache.spark.internal.io.FileCommitProtocol;
import org.apache.spark.sql.SaveMode;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.internal.SQLConf;
import scala.Option;
import sparkd.common.Attempt;
import sparkd.common.Scala;
import sparkd.common.Switches;
import sparkd.writes.plans.FileWrites;
import sparkd.writes.repetition.UnrepeatableWrites;

/**
 * Wraps the session's commit protocol in the driver. It defers an overwrite's deletions, and records a write before its rows are published.
 *
 * The wrapper is serialized as the wrapped protocol, so executors do not need this class.
 */
public class CommitProtocol extends FileCommitProtocol implements Serializable {
    private static final String KEY = "spark.sql.sources.commitProtocolClass";
    private static final String WRAPPED_KEY = "spark.ha.wrappedCommitProtocol";
    private static final String S3_COMMITTER_KEY = "fs.s3a.committer.name";
    /** Each of S3's committers sets this key in its setupJob. */
    private static final String S3_JOB_KEY = "fs.s3a.committer.uuid";
    /** The protocol whose setupJob runs in this thread. */
    private static final ThreadLocal<CommitProtocol> STARTING = new ThreadLocal<>();

    private final FileCommitProtocol wrapped;
    private final String jobId;
    private final Path output;
    /** The directories whose deletion Spark has requested. */
    private final List<Path> deferred = new ArrayList<>();
    private FileSystem files;
    /** Whether a class of this package stages the write. */
    private boolean hasStaging;
    /** This is null unless the write is an overwrite on HDFS or S3 whose deletions are deferred. */
    private RemoteOverwrite remoteOverwrite;

    public CommitProtocol(String jobId, String output, boolean isDynamicOverwrite) {
        String wrappedClass = SQLConf.get().getConfString(WRAPPED_KEY, SQLConf.FILE_COMMIT_PROTOCOL_CLASS().defaultValueString());
        this.wrapped = FileCommitProtocol.instantiate(wrappedClass, jobId, output, isDynamicOverwrite);
        this.jobId = jobId;
        this.output = new Path(output);
    }

    /** Makes this class the protocol of a session. */
    public static synchronized void activate(SQLConf conf) {
        if (!conf.fileCommitProtocolClass().equals(CommitProtocol.class.getName())) {
            conf.setConfString(WRAPPED_KEY, conf.fileCommitProtocolClass());
            conf.setConfString(KEY, CommitProtocol.class.getName());
        }
    }

    /** Records that the write that starts in this thread has its own staging directory. */
    static void confirmStaging() {
        CommitProtocol protocol = STARTING.get();
        if (protocol != null) {
            protocol.hasStaging = true;
        }
    }

    /** Confirms the staging of a write to a file: path, and returns the directories whose content the caller must delete in its commit. */
    static List<java.nio.file.Path> takeDeferredDeletions(RunningQuery plan) throws IOException {
        confirmStaging();
        CommitProtocol protocol = STARTING.get();
        if (protocol != null) {
            return protocol.deferred.stream().map(directory -> LocalFiles.fromHadoop(protocol.files, directory)).toList();
        }
        if (plan != null) {
            recordUnwrappedWrite(plan);
        }
        return List.of();
    }

    /** Handles a write in a session without the extension Checks, which has neither a record nor this class as its protocol. */
    private static void recordUnwrappedWrite(RunningQuery plan) throws IOException {
        if (plan.mode() != SaveMode.Append) {
            Attempt.CURRENT.notices.warn("The session lacks sparkd's extension, so a failed overwrite loses the old rows, and the remains "
                    + "of a killed write count as output. Add sparkd.writes.Checks to spark.sql.extensions.");
        }
        UnrepeatableWrites.beforeCommand(SparkSession.active(), plan.write());
        UnrepeatableWrites.beforePublishing(plan.write().outputPath());
    }

    @Override
    public boolean deleteWithJob(FileSystem files, Path path, boolean recursive) {
        // Spark replaces a file or a symbolic link with a directory, which the tasks need.
        if (!isDirectory(files, path)) {
            return wrapped.deleteWithJob(files, path, recursive);
        }
        this.files = files;
        deferred.add(path);
        return true;
    }

    private static boolean isDirectory(FileSystem files, Path path) {
        java.nio.file.Path local = LocalFiles.fromHadoop(files, path);
        if (local != null) {
            return LocalFiles.isDirectory(local);
        }
        try {
            return files.getFileStatus(path).isDirectory();
        } catch (FileNotFoundException error) {
            return false;
        } catch (IOException error) {
            throw Scala.rethrow(error);
        }
    }

    @Override
    public void setupJob(JobContext context) {
        try {
            startWrite(context);
        } catch (IOException error) {
            // Spark does not abort a write whose setup has failed.
            abortRemoteOverwrite();
            throw Scala.rethrow(error);
        }
    }

    private void startWrite(JobContext context) throws IOException {
        Configuration conf = context.getConfiguration();
        files = output.getFileSystem(conf);
        boolean isLocal = LocalFiles.fromHadoop(files, output) != null;
        boolean wantsStaging = Switches.isEnabled(Staging.KEY, conf);
        boolean wantsDeferral = wantsStaging && Switches.isEnabled(Overwrite.KEY, conf) && !LocalStaging.tasksPublish(conf);
        if (!wantsDeferral || !isLocal && !canDeferRemoteDeletions(conf)) {
            deleteNow();
        } else if (!isLocal) {
            startRemoteOverwrite(conf);
        }
        STARTING.set(this);
        try {
            wrapped.setupJob(context);
        } finally {
            STARTING.remove();
        }
        boolean isStagedOnS3 = conf.get(S3_JOB_KEY) != null;
        if (!hasStaging && !isStagedOnS3) {
            startUnprotectedWrite(context, wantsStaging);
        } else if (hasStaging && LocalStaging.tasksPublish(conf)) {
            UnrepeatableWrites.beforePublishing(output);
        }
    }

    /** Other committers publish the files of crashed writes, or expect an empty output. Other protocols may reuse the old files' names. */
    private boolean canDeferRemoteDeletions(Configuration conf) {
        if (!wrapped.getClass().getName().startsWith("org.apache.spark.")) {
            return false;
        }
        String scheme = files.getUri().getScheme();
        // The file system's configuration includes the settings of its bucket.
        String s3Committer = conf.getTrimmed(S3_COMMITTER_KEY, files.getConf().getTrimmed(S3_COMMITTER_KEY, ""));
        return scheme.equals(HdfsStaging.SCHEME) || scheme.startsWith("s3") && s3Committer.equals("magic");
    }

    /** An overwrite needs a claim even if its target does not exist yet. */
    private void startRemoteOverwrite(Configuration conf) throws IOException {
        Set<Path> directories = new LinkedHashSet<>();
        RunningQuery plan = RunningQuery.findWrite(RunningQuery.pathOf(output));
        if (plan != null && plan.replacesTarget()) {
            directories.add(files.makeQualified(FileWrites.targetDirectory(plan.write())));
        }
        directories.addAll(deferred);
        if (!directories.isEmpty()) {
            remoteOverwrite = new RemoteOverwrite(files, output, List.copyOf(directories), jobId, conf);
            remoteOverwrite.start();
        }
    }

    /** Continues as stock Spark with a committer that may publish rows at any time. */
    private void startUnprotectedWrite(JobContext context, boolean wantsStaging) throws IOException {
        if (wantsStaging && "file".equals(output.toUri().getScheme())) {
            Attempt.CURRENT.notices.warn("The write to " + output.toUri().getPath() + " uses the job's own committer or fs.file.impl, so a "
                    + "failure, a retry or an overlapping write can lose or repeat rows. Remove that setting, or set " + Staging.KEY
                    + "=false to accept the risk.");
        }
        abortRemoteOverwrite();
        UnrepeatableWrites.beforePublishing(output);
        if (!deferred.isEmpty()) {
            // The deletion also removes the directories that the other committer has just created.
            deleteNow();
            wrapped.setupJob(context);
        }
    }

    private void deleteNow() throws IOException {
        if (!deferred.isEmpty()) {
            UnrepeatableWrites.beforePublishing(output);
        }
        for (Path directory : deferred) {
            if (isDirectory(files, directory) && !wrapped.deleteWithJob(files, directory, true)) {
                throw new IOException("Unable to clear output directory " + directory + " prior to writing to it.");
            }
        }
        deferred.clear();
    }

    /** Scala 2.12 has this signature. */
    @Override
    public void commitJob(JobContext context, scala.collection.Seq<TaskCommitMessage> tasks) {
        commit(() -> wrapped.commitJob(context, tasks));
    }

    /** Scala 2.13 has this signature. */
    public void commitJob(JobContext context, scala.collection.immutable.Seq<TaskCommitMessage> tasks) {
        commit(() -> Scala.call(wrapped, "commitJob", context, tasks));
    }

    private void commit(Runnable publish) {
        try {
            if (remoteOverwrite != null) {
                remoteOverwrite.requireClaim();
            }
            UnrepeatableWrites.beforePublishing(output);
            publish.run();
            if (remoteOverwrite != null) {
                remoteOverwrite.finish();
            }
        } catch (IOException error) {
            throw Scala.rethrow(error);
        }
    }

    @Override
    public void abortJob(JobContext context) {
        abortRemoteOverwrite();
        wrapped.abortJob(context);
    }

    private void abortRemoteOverwrite() {
        if (remoteOverwrite != null) {
            remoteOverwrite.abort();
            remoteOverwrite = null;
        }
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
