package sparkd.writes.staging;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.mapreduce.TaskAttemptContext;
import org.apache.hadoop.mapreduce.TaskAttemptID;
import org.apache.hadoop.mapreduce.TaskType;
import org.apache.hadoop.mapreduce.lib.output.FileOutputCommitter;
import org.apache.hadoop.mapreduce.task.TaskAttemptContextImpl;
import org.apache.spark.sql.SaveMode;
import sparkd.common.Attempt;

/** A write without a Spark session. Its tasks use Hadoop's real committer, and each row is a line of text. */
final class Write implements WritePlan {
    final Configuration conf = new Configuration();
    final Path output;
    Path target;
    LocalStaging staging;
    SaveMode mode;
    /** The name of every file, or null for unique names. */
    String fixedName;
    boolean readsTarget;
    private final Attempt attempt;
    private final UUID id = UUID.randomUUID();
    private int tasks;

    private Write(Path output, SaveMode mode, Attempt attempt) {
        this.output = output;
        this.target = output;
        this.mode = mode;
        this.attempt = attempt;
        conf.setInt(FileOutputCommitter.FILEOUTPUTCOMMITTER_ALGORITHM_VERSION, 1);
    }

    static Write append(Path table, Attempt attempt) {
        return new Write(table, SaveMode.Append, attempt);
    }

    static Write append(Path table) {
        return append(table, new Attempt(Map.of()));
    }

    static Write overwrite(Path table, Attempt attempt) {
        return new Write(table, SaveMode.Overwrite, attempt);
    }

    static Write overwrite(Path table) {
        return overwrite(table, new Attempt(Map.of()));
    }

    Write readingItsTarget() {
        readsTarget = true;
        return this;
    }

    Write start() throws IOException {
        return start(Files.isDirectory(target));
    }

    /** `targetExists` is the result of Spark's own check. */
    Write start(boolean targetExists) throws IOException {
        staging = new LocalStaging(FileSystem.getLocal(conf), output, conf, this, attempt);
        staging.start(replacesTarget() && targetExists ? List.of(target) : List.of());
        return this;
    }

    /** Runs one task for each row. A row such as "day=1/a" goes to a partition. */
    Write stage(String... rows) throws IOException {
        if (staging == null) {
            start();
        }
        for (String row : rows) {
            TaskAttemptContext context = context(conf, tasks++);
            FileOutputCommitter committer = new FileOutputCommitter(LocalFiles.toHadoop(output), context);
            String name = fixedName != null ? fixedName : "part-" + tasks + "-" + id + ".txt";
            Path file = Path.of(committer.getWorkPath().toUri().getPath(), row).resolveSibling(name);
            Files.createDirectories(file.getParent());
            Files.writeString(file, row);
            committer.commitTask(context);
        }
        return this;
    }

    /** Commits the write. Like Spark, aborts it after a failure. */
    Write commit() throws IOException {
        try {
            staging.commit();
        } catch (IOException error) {
            staging.abort();
            throw error;
        }
        return this;
    }

    static TaskAttemptContext context(Configuration conf, int task) {
        return new TaskAttemptContextImpl(conf, new TaskAttemptID("job", 0, TaskType.MAP, task, 0));
    }

    /** Returns the sorted rows that Spark would read. */
    static List<String> rows(Path table) throws IOException {
        return read(LocalFiles.listTree(table, Names::isHidden).stream().filter(Files::isRegularFile).toList());
    }

    /** Returns the sorted hidden names in a table, without _SUCCESS, and with N for each write's number. */
    static List<String> hiddenNames(Path table) throws IOException {
        Stream<String> names = LocalFiles.list(table, "[._]*").stream().map(Names::of).filter(name -> !name.contains(Names.SUCCESS));
        return names.map(name -> name.replaceAll("\\d{4,}", "N")).sorted().toList();
    }

    static void makeOlder(Path table, int days) throws IOException {
        for (Path path : LocalFiles.listTree(table, entry -> false)) {
            Files.setLastModifiedTime(path, FileTime.from(Instant.now().minus(Duration.ofDays(days))));
        }
    }

    private static List<String> read(List<Path> files) {
        List<String> rows = new ArrayList<>();
        for (Path file : files) {
            try {
                rows.add(Files.readString(file));
            } catch (IOException error) {
                throw new UncheckedIOException(error);
            }
        }
        Collections.sort(rows);
        return rows;
    }

    @Override
    public SaveMode mode() {
        return mode;
    }

    @Override
    public Path target() {
        return target;
    }

    @Override
    public boolean replacesTarget() {
        return mode == SaveMode.Overwrite;
    }

    @Override
    public boolean readsTarget() {
        return readsTarget;
    }
}
