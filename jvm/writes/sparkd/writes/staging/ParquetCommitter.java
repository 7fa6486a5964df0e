package sparkd.writes.staging;

import java.io.IOException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.mapreduce.JobContext;
import org.apache.hadoop.mapreduce.JobStatus;
import org.apache.hadoop.mapreduce.TaskAttemptContext;
import org.apache.parquet.hadoop.ParquetOutputCommitter;

/** Parquet's committer with a separate staging directory. Parquet does not use Hadoop's committer factories. */
public class ParquetCommitter extends ParquetOutputCommitter {
    /** Spark stores the name of Parquet's committer under this key, from which the tasks load the class. */
    private static final String TASK_COMMITTER_KEY = "spark.sql.sources.outputCommitterClass";
    /** This is null for a write that keeps Hadoop's behavior. */
    private Staging staging;

    public ParquetCommitter(Path output, TaskAttemptContext context) throws IOException {
        super(output, context);
    }

    @Override
    public void setupJob(JobContext context) throws IOException {
        Configuration conf = context.getConfiguration();
        // An executor may lack this class.
        conf.set(TASK_COMMITTER_KEY, ParquetOutputCommitter.class.getName());
        staging = Staging.startIfApplicable(getOutputPath(), conf);
        if (staging == null) {
            super.setupJob(context);
        }
    }

    @Override
    public void commitJob(JobContext context) throws IOException {
        if (staging != null) {
            staging.commit();
            writeMetaDataFile(context.getConfiguration(), getOutputPath());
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
}
