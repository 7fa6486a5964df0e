package sparkd.writes.staging;

import static sparkd.writes.Tests.assertEquals;
import static sparkd.writes.Tests.assertFails;
import static sparkd.writes.Tests.attempt;
import static sparkd.writes.staging.Write.append;
import static sparkd.writes.staging.Write.hiddenNames;
import static sparkd.writes.staging.Write.rows;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.RawLocalFileSystem;
import org.apache.hadoop.mapreduce.TaskAttemptContext;
import org.apache.hadoop.mapreduce.lib.output.FileOutputCommitter;

class StagingTest {
    static void testOverlappingAppendsKeepAllRows(Path table) throws Exception {
        Write first = append(table).stage("day=1/a");
        append(table).stage("day=1/b").commit();
        first.stage("day=2/c").commit();
        assertEquals(List.of("day=1/a", "day=1/b", "day=2/c"), rows(table));
        assertEquals(List.of(), hiddenNames(table));
    }

    static void testAStockCommitFailsAWriteWithoutPublishingRows(Path table) throws Exception {
        Write write = append(table).stage("a");
        TaskAttemptContext stock = Write.context(new Configuration(), 0);
        new FileOutputCommitter(LocalFiles.toHadoop(table), stock).commitJob(stock);
        write.stage("b");
        assertFails("Another writer has deleted the staging directory", write::commit);
        assertEquals(List.of(), rows(table));
    }

    /** A recursive deletion of _temporary that is interrupted after any of its steps must not cause a partial commit. */
    static void testAnUnfinishedDeletionNeverLosesRows(Path base) throws Exception {
        for (int steps = 0; steps < 5; steps++) {
            Path table = base.resolve("steps-" + steps);
            Write write = append(table).stage("a", "b", "c");
            List<Path> paths = LocalFiles.listTree(table.resolve(Names.TEMPORARY), path -> Names.of(path).contains(Names.SUCCESS));
            for (int index = paths.size() - 1; index >= Math.max(0, paths.size() - steps); index--) {
                Files.delete(paths.get(index));
            }
            if (steps == 0) {
                write.commit();
            } else {
                assertFails("no rows were published", write::commit);
            }
            assertEquals(steps == 0 ? List.of("a", "b", "c") : List.of(), rows(table));
        }
    }

    static void testAFailedCommitPublishesNothing(Path table) throws Exception {
        append(table).stage("day=1/old").commit();
        Files.createSymbolicLink(table.resolve("day=5"), table.resolve("missing"));
        Write write = append(table, attempt(table, 1));
        for (int day = 0; day < 10; day++) {
            write.stage("day=" + day + "/a");
        }
        assertFails("failed, and published no rows", write::commit);
        assertEquals(List.of("day=1/old"), rows(table));
        assertEquals(List.of(), hiddenNames(table));
    }

    static void testAnAbortRemovesOnlyTheDirectoryThatItCreated(Path table) throws Exception {
        append(table).stage("a").staging.abort();
        assertEquals(false, Files.exists(table));
        Files.createDirectory(table);
        append(table).stage("a").staging.abort();
        assertEquals(List.of(), LocalFiles.list(table, "*"));
        assertEquals(true, Files.exists(table));
    }

    static void testAFileSystemWithoutChecksumsIsProtected(Path table) throws Exception {
        Configuration conf = new Configuration();
        conf.set("fs.file.impl", RawLocalFileSystem.class.getName());
        conf.setBoolean("fs.file.impl.disable.cache", true);
        conf.set("spark.sql.sources.writeJobUUID", "write");
        TaskAttemptContext context = Write.context(conf, 0);
        new FileCommitter(LocalFiles.toHadoop(table), context).setupJob(context);
        assertEquals(List.of("_temporary", "_temporary-N"), hiddenNames(table));
    }
}
