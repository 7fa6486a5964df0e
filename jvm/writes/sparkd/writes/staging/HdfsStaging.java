package sparkd.writes.staging;

import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.RemoteIterator;
import org.apache.hadoop.fs.permission.FsPermission;
import org.apache.hadoop.mapreduce.lib.output.FileOutputCommitter;
import org.apache.hadoop.security.AccessControlException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import sparkd.common.Attempt;

/** The staging directory of a write to HDFS. HDFS renames and deletes a whole directory atomically, so the directory needs no link. */
final class HdfsStaging implements Staging {
    static final String SCHEME = "hdfs";
    private static final Logger LOG = LoggerFactory.getLogger(HdfsStaging.class);

    private final FileSystem files;
    private final Path output;
    private final Configuration conf;
    private final Attempt attempt;
    private final Path temporary;
    private final Path directory;
    private final Path committing;

    private HdfsStaging(FileSystem files, Path output, Configuration conf, Attempt attempt) {
        int number = Staging.assignNumber(conf);
        this.files = files;
        this.output = output;
        this.conf = conf;
        this.attempt = attempt;
        this.temporary = new Path(output, Names.TEMPORARY);
        this.directory = new Path(temporary, String.valueOf(number));
        this.committing = new Path(output, Names.COMMITTING_PREFIX + number);
    }

    static HdfsStaging start(FileSystem files, Path output, Configuration conf, Attempt attempt) throws IOException {
        HdfsStaging staging = new HdfsStaging(files, output, conf, attempt);
        staging.create();
        CommitProtocol.confirmStaging();
        return staging;
    }

    private void create() throws IOException {
        boolean hadTemporary = files.exists(temporary);
        files.create(new Path(directory, Names.SUCCESS)).close();
        if (attempt.number > 0) {
            files.create(new Path(directory, attempt.markName())).close();
        }
        if (!hadTemporary) {
            shareTemporary();
        }
    }

    /** Lets every account that can write to the output create its staging directory, also after this write has crashed. */
    private void shareTemporary() throws IOException {
        try {
            short mode = files.getFileStatus(temporary).getPermission().toShort();
            files.setPermission(temporary, new FsPermission((short) (mode | files.getFileStatus(output).getPermission().toShort())));
        } catch (AccessControlException error) {
            LOG.debug("Another account has just created {}: {}", temporary, error.toString());
        }
    }

    @Override
    public void commit() throws IOException {
        Path success = new Path(committing, Names.SUCCESS);
        if (!files.rename(directory, committing) || !files.exists(success)) {
            files.delete(committing, true);
            throw Staging.deleted(directory);
        }
        // The name node's clock decides, because this host's clock may differ.
        long startedMs = files.getFileStatus(success).getModificationTime();
        try {
            for (FileStatus task : files.listStatus(committing, path -> path.getName().startsWith(Names.TASK_PREFIX))) {
                mergeInto(task.getPath(), output);
            }
        } catch (IOException error) {
            throw new IOException("The commit failed, and " + output + " may have a part of the write's rows: " + error + ". " + committing
                    + " has the files that were not published.", error);
        }
        // The rows are published, so the write must not fail.
        try {
            files.delete(committing, true);
            removeAbandoned(startedMs - AbandonedWrites.ABANDONED_AFTER_MS);
            removeTemporaryIfEmpty();
            if (conf.getBoolean(FileOutputCommitter.SUCCESSFUL_JOB_OUTPUT_DIR_MARKER, true)) {
                // Another account may own the old file.
                files.delete(new Path(output, Names.SUCCESS), false);
                files.create(new Path(output, Names.SUCCESS)).close();
            }
        } catch (IOException error) {
            LOG.warn("Cannot clean up after the commit to {}: {}", output, error.toString());
        }
    }

    /** Moves only files. The rename of a directory would nest it if another commit has just created the target. */
    private void mergeInto(Path source, Path target) throws IOException {
        for (FileStatus child : files.listStatus(source)) {
            Path destination = new Path(target, child.getPath().getName());
            if (child.isDirectory()) {
                files.mkdirs(destination);
                mergeInto(child.getPath(), destination);
            } else if (!files.rename(child.getPath(), destination)) {
                throw new IOException("Cannot rename " + child.getPath() + " to " + destination);
            }
        }
    }

    private void removeAbandoned(long cutoffMs) {
        try {
            for (FileStatus staging : files.listStatus(temporary)) {
                if (isAbandoned(staging, cutoffMs)) {
                    files.delete(staging.getPath(), true);
                }
            }
        } catch (IOException error) {
            LOG.debug("Cannot remove the abandoned directories in {}: {}", temporary, error.toString());
        }
    }

    private boolean isAbandoned(FileStatus staging, long cutoffMs) throws IOException {
        if (files.listStatus(staging.getPath(), path -> attempt.isEarlierMark(path.getName())).length > 0) {
            return true;
        }
        if (staging.getModificationTime() > cutoffMs) {
            return false;
        }
        for (RemoteIterator<? extends FileStatus> content = files.listFiles(staging.getPath(), true); content.hasNext(); ) {
            if (content.next().getModificationTime() > cutoffMs) {
                return false;
            }
        }
        return true;
    }

    private void removeTemporaryIfEmpty() {
        try {
            files.delete(temporary, false);
        } catch (IOException error) {
            LOG.debug("Another write uses {}: {}", temporary, error.toString());
        }
    }

    /** Keeps the directory of a failed commit, which shows that the table may have a part of the rows. */
    @Override
    public void abort() throws IOException {
        files.delete(directory, true);
        removeTemporaryIfEmpty();
    }
}
