package sparkd.writes;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.mapreduce.TaskAttemptContext;
import org.apache.hadoop.mapreduce.TaskAttemptID;
import org.apache.hadoop.mapreduce.TaskType;
import org.apache.hadoop.mapreduce.lib.output.FileOutputCommitter;
import org.apache.hadoop.mapreduce.task.TaskAttemptContextImpl;

/** A write without a Spark session. Its tasks use Hadoop's real committer, and each row is a line of text. */
final class Write implements WritePlan, RowReader {
    final Configuration conf = new Configuration();
    final Map<URI, Long> inputs = new HashMap<>();
    final Path output;
    Path target;
    LocalStaging staging;
    /** The number of times that the write has read rows. */
    int reads;
    private final boolean isAppend;
    private final Attempt attempt;
    private final UUID id = UUID.randomUUID();
    private int tasks;

    private Write(Path output, boolean isAppend, Attempt attempt) {
        this.output = output;
        this.target = output;
        this.isAppend = isAppend;
        this.attempt = attempt;
        conf.setInt(FileOutputCommitter.FILEOUTPUTCOMMITTER_ALGORITHM_VERSION, 1);
    }

    static Write append(Path table, Attempt attempt) {
        return new Write(table, true, attempt);
    }

    static Write append(Path table) {
        return append(table, new Attempt(Map.of()));
    }

    static Write overwrite(Path table, Attempt attempt) {
        return new Write(table, false, attempt);
    }

    static Write overwrite(Path table) {
        return overwrite(table, new Attempt(Map.of()));
    }

    /** Returns an attempt of a driver with retries. Its directory and its notices are beside the table. */
    static Attempt attempt(Path table, int number) {
        return attempt(table, "driver-1", number);
    }

    static Attempt attempt(Path table, String driverId, int number) {
        return new Attempt(Map.of(
                "SPARK_DRIVER_ID", driverId,
                "SPARKD_ATTEMPT", String.valueOf(number),
                "SPARKD_REPEATABLE", "1",
                "SPARKD_ATTEMPT_STARTED_MS", String.valueOf(number * 1000),
                "SPARKD_NOTICES_FILE", table.resolveSibling("notices").toString(),
                "SPARKD_DRIVER_DIR", table.resolveSibling("attempt-" + number).toString()));
    }

    Write reading(Path file, long modifiedMs) {
        inputs.put(file.toUri(), modifiedMs);
        return this;
    }

    Write start() throws IOException {
        staging = new LocalStaging(FileSystem.getLocal(conf), output, conf, this, attempt);
        staging.start(!isAppend && Files.isDirectory(target) ? List.of(target) : List.of());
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
            Path file = Path.of(committer.getWorkPath().toUri().getPath(), row).resolveSibling("part-" + tasks + "-" + id + ".txt");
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

    static String notices(Path table) throws IOException {
        Path file = table.resolveSibling("notices");
        return Files.exists(file) ? Files.readString(file) : "";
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
    public boolean isAppend() {
        return isAppend;
    }

    @Override
    public boolean isRequestedAsAppend() {
        return isAppend;
    }

    @Override
    public Path target() {
        return target;
    }

    @Override
    public boolean isBatch() {
        return true;
    }

    @Override
    public String layout() {
        return "text";
    }

    @Override
    public InputFiles inputs() {
        return new InputFiles(inputs);
    }

    @Override
    public RowReader reader() {
        return this;
    }

    @Override
    public Set<Integer> findConstantTimes(List<Path> files, long fromMs, long toMs) {
        return Set.of();
    }

    @Override
    public Digest digest(List<Path> files, Set<Integer> ignoredColumns) {
        reads++;
        return new Digest(files.size(), read(files).toString());
    }

    @Override
    public boolean shareRow(List<Path> files, List<Path> otherFiles, Set<Integer> ignoredColumns) {
        reads++;
        return !Collections.disjoint(read(files), read(otherFiles));
    }
}
