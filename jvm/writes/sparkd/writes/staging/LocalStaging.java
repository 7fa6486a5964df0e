package sparkd.writes.staging;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.FileUtil;
import org.apache.hadoop.mapreduce.lib.output.FileOutputCommitter;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import sparkd.common.Attempt;

/** The driver's steps of one DataFrame write to a file: path. */
final class LocalStaging implements Staging {
    private static final Logger LOG = LoggerFactory.getLogger(LocalStaging.class);

    private final Configuration conf;
    private final Path output;
    private final Attempt attempt;
    private final StagingDirectory directory;
    private final Overwrite overwrite;
    private IOException creationError;
    /** Whether the output may have only a part of this write's changes. */
    private boolean isPartial;

    LocalStaging(FileSystem files, Path output, Configuration conf, WritePlan plan, Attempt attempt) {
        int number = Staging.assignNumber(conf);
        this.conf = conf;
        this.output = output;
        this.attempt = attempt;
        this.directory = new StagingDirectory(files, output, number, attempt);
        this.overwrite = new Overwrite(output, number, plan);
    }

    /** Starts the write that Spark executes in this thread. */
    static LocalStaging start(FileSystem files, Path output, Configuration conf) throws IOException {
        if (tasksPublish(conf)) {
            Attempt.CURRENT.notices.warn("The write to " + AbandonedWrites.tableOf(output) + " uses the commit algorithm 2, so a "
                    + "failure publishes a part of its rows. Remove the property "
                    + FileOutputCommitter.FILEOUTPUTCOMMITTER_ALGORITHM_VERSION + ".");
        }
        RunningQuery plan = RunningQuery.findWrite(output);
        LocalStaging staging = new LocalStaging(files, output, conf, plan, Attempt.CURRENT);
        staging.start(CommitProtocol.takeDeferredDeletions(plan));
        return staging;
    }

    /** Returns whether each task publishes its own files, as with Hadoop's commit algorithm 2. */
    static boolean tasksPublish(Configuration conf) {
        return conf.getInt(FileOutputCommitter.FILEOUTPUTCOMMITTER_ALGORITHM_VERSION, 1) != 1;
    }

    /** Creates the staging directory. The commit will delete the current content of the directories in `replaced`. */
    void start(List<Path> replaced) throws IOException {
        try {
            directory.create();
        } catch (IOException error) {
            // As with Hadoop's committer, the tasks still start. Their error explains a path that the hosts do not share.
            LOG.error("Cannot create the staging directory {}: {}", directory.path, error.toString());
            creationError = error;
            return;
        }
        try {
            overwrite.start(directory, replaced);
        } catch (IOException error) {
            // Spark does not abort a write whose setup has failed.
            abort();
            throw error;
        }
    }

    /** Publishes the files of this write's committed tasks. */
    @Override
    public void commit() throws IOException {
        if (creationError != null) {
            throw new IOException("Cannot create a staging directory in " + output + ". Check the permissions there.", creationError);
        }
        overwrite.requireClaim();
        StagedFiles staged = directory.close();
        overwrite.supersedeStaticOverwrites(staged);
        AbandonedWrites.forgetAttempt(output, attempt);
        FileTime started = directory.beginCommit(staged);
        publish(staged);
        publishSuccess(directory.committing);
        FileUtil.fullyDelete(directory.committing.toFile());
        directory.remove();
        overwrite.removeEarlierStaging();
        AbandonedWrites.removeFrom(output, started, attempt);
    }

    /** Publishes the new files before it deletes the replaced files, so that a crash loses no row. */
    private void publish(StagedFiles staged) throws IOException {
        isPartial = true;
        try {
            overwrite.deleteObstacles(staged);
            staged.publish(output);
            overwrite.releaseClaim();
        } catch (IOException error) {
            rollBack(staged, error);
            throw new IOException("The commit to " + output + " failed, and published no rows: " + error, error);
        }
        try {
            overwrite.deleteReplaced(staged);
        } catch (IOException error) {
            throw partialCommit("has the new rows and a part of the replaced rows", error);
        }
        isPartial = false;
    }

    private void rollBack(StagedFiles staged, IOException cause) throws IOException {
        try {
            staged.withdraw(output);
        } catch (IOException error) {
            cause.addSuppressed(error);
            throw partialCommit("may have a part of the write's rows", cause);
        }
        isPartial = false;
    }

    private IOException partialCommit(String state, IOException cause) {
        return new IOException("The commit failed, and " + output + " " + state + ": " + cause + ". " + directory.committing
                + " marks the incomplete commit, and has the files that were not published.", cause);
    }

    /** Replaces _SUCCESS by a rename, because another account may own that file. The rows are published, so the write must not fail. */
    private void publishSuccess(Path staging) {
        if (!conf.getBoolean(FileOutputCommitter.SUCCESSFUL_JOB_OUTPUT_DIR_MARKER, true)) {
            return;
        }
        try {
            // Truncating the empty file sets its modification time to the time of the commit.
            Files.write(staging.resolve(Names.SUCCESS), new byte[0]);
            for (Path file : LocalFiles.list(staging, "{" + Names.SUCCESS + ",." + Names.SUCCESS + ".crc}")) {
                Files.move(file, output.resolve(file.getFileName()), StandardCopyOption.ATOMIC_MOVE);
            }
        } catch (IOException error) {
            LOG.warn("Cannot write {}: {}", output.resolve(Names.SUCCESS), error.toString());
        }
    }

    /** Removes all that this write has created, unless it is the sign of an incomplete commit. Never fails. */
    @Override
    public void abort() {
        if (!isPartial) {
            FileUtil.fullyDelete(directory.committing.toFile());
        }
        overwrite.abort();
        AbandonedWrites.forgetAttempt(output, attempt);
        directory.remove();
        directory.removeCreatedDirectories();
    }
}
