package sparkd.writes.staging;

import java.io.IOException;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.mapreduce.JobContext;
import org.apache.hadoop.mapreduce.JobStatus;
import org.apache.hadoop.mapreduce.TaskAttemptContext;
import org.apache.hadoop.mapreduce.lib.output.FileOutputCommitter;
import org.apache.hadoop.mapreduce.lib.output.PathOutputCommitter;
import org.apache.hadoop.mapreduce.lib.output.PathOutputCommitterFactory;

/** Hadoop's committer with a separate staging directory. It serves the formats other than Parquet, and Parquet with the connector s3. */
public class FileCommitter extends FileOutputCommitter {
    /** This is null in tasks, and for a write that keeps Hadoop's behavior. */
    private Staging staging;

    public FileCommitter(Path output, TaskAttemptContext context) throws IOException {
        super(output, context);
    }

    @Override
    public void setupJob(JobContext context) throws IOException {
        staging = Staging.startIfApplicable(getOutputPath(), context.getConfiguration());
        if (staging == null) {
            super.setupJob(context);
        }
    }

    @Override
    public void commitJob(JobContext context) throws IOException {
        if (staging != null) {
            staging.commit();
        } else {
            super.commitJob(context);
        }
    }

    @Override
    public void abortJob(JobContext context, JobStatus.State state) throws IOException {
        if (staging != null) {
            staging.abort();
        } else {
            super.abortJob(context, state);
        }
    }

    /** Hadoop uses this factory for file: and hdfs: paths. */
    public static class Factory extends PathOutputCommitterFactory {
        @Override
        public PathOutputCommitter createOutputCommitter(Path output, TaskAttemptContext context) throws IOException {
            return new FileCommitter(output, context);
        }
    }
}
