package sparkd.writes.streams;

import static sparkd.writes.Tests.assertContains;
import static sparkd.writes.Tests.assertFails;
import static sparkd.writes.Tests.attempt;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import sparkd.common.Attempt;

class DriverCheckpointsTest {
    static void testOnlyASinkThatIsAheadOfTheCheckpointFails(Path table) throws Exception {
        Path checkpoint = table.resolveSibling("attempt-1/checkpoint");
        createBatch(table.resolve("_spark_metadata"), "9.compact");
        createBatch(checkpoint.resolve("offsets"), "8");
        assertFails("already has batches", () -> check(checkpoint, "FileSink[" + table + "]", attempt(table, 1)));
        createBatch(checkpoint.resolve("offsets"), "9");
        check(checkpoint, "FileSink[" + table + "]", attempt(table, 1));
        assertContains("warning The stream's checkpoint " + checkpoint, Files.readString(table.resolveSibling("notices")));
    }

    static void testASinkThatIsAheadOfASharedCheckpointFailsAOneOffJob(Path table) throws Exception {
        createBatch(table.resolve("_spark_metadata"), "0");
        assertFails("already has batches", () -> check(table.resolveSibling("new"), "FileSink[" + table + "]", new Attempt(Map.of())));
    }

    static void testAJobThatRunsAgainFailsUnlessItsOutputIsInItsDirectoryToo(Path directory) throws Exception {
        Attempt attempt = new Attempt(Map.of("SPARKD_DRIVER_DIR", directory.toString(), "SPARKD_RUNS_AGAIN", "1"));
        assertFails("scheduled, supervised or retried", () -> check(directory.resolve("checkpoint"), "ForeachBatchSink", attempt));
        check(directory.resolve("checkpoint"), "FileSink[" + directory.resolve("out") + "]", attempt);
        Files.createSymbolicLink(Files.createDirectory(directory).resolve("shared"), directory.getParent());
        check(directory.resolve("shared/checkpoint"), "ForeachBatchSink", attempt);
    }

    private static void createBatch(Path log, String name) throws Exception {
        Files.createFile(Files.createDirectories(log).resolve(name));
    }

    private static void check(Path checkpoint, String sink, Attempt attempt) throws Exception {
        DriverCheckpoints.check(new org.apache.hadoop.fs.Path(checkpoint.toUri()), sink, new Configuration(), attempt);
    }
}
