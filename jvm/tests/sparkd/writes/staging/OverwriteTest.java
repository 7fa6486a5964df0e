package sparkd.writes.staging;

import static sparkd.writes.Tests.assertEquals;
import static sparkd.writes.Tests.assertFails;
import static sparkd.writes.staging.Write.append;
import static sparkd.writes.staging.Write.hiddenNames;
import static sparkd.writes.staging.Write.overwrite;
import static sparkd.writes.staging.Write.rows;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.spark.sql.SaveMode;

class OverwriteTest {
    static void testTheOldRowsStayUntilTheCommit(Path table) throws Exception {
        append(table).stage("day=1/old", "day=2/old").commit();
        overwrite(table).stage("day=1/failed").staging.abort();
        Write write = overwrite(table).stage("day=1/new");
        assertEquals(List.of("day=1/old", "day=2/old"), rows(table));
        write.commit();
        assertEquals(List.of("day=1/new"), rows(table));
        assertEquals(List.of(false, true), List.of(Files.exists(table.resolve("day=2")), Files.exists(table.resolve("_SUCCESS"))));
        assertEquals(List.of(), hiddenNames(table));
    }

    static void testAnAppendThatCommitsOrStartsDuringAnOverwriteKeepsItsRows(Path table) throws Exception {
        append(table).stage("day=1/old").commit();
        Write committedDuring = append(table).stage("day=1/committed");
        Write write = overwrite(table).stage("day=2/new");
        committedDuring.commit();
        Write startedDuring = append(table).stage("day=1/started");
        write.commit();
        startedDuring.commit();
        assertEquals(List.of("day=1/committed", "day=1/started", "day=2/new"), rows(table));
    }

    static void testAnOverwriteRemovesEarlierStagingAndARunningAppendFails(Path table) throws Exception {
        Write running = append(table).stage("day=1/running");
        append(table.resolve("day=3")).stage("killed");
        overwrite(table.resolve(".spark-staging-a")).stage("day=1/killed");
        overwrite(table).stage("day=2/new").commit();
        assertEquals(1L, LocalFiles.listTree(table, path -> false).stream().filter(path -> Names.of(path).endsWith(".txt")).count());
        assertEquals(List.of(), hiddenNames(table));
        assertFails("no rows were published", running::commit);
        assertEquals(List.of("day=2/new"), rows(table));
    }

    static void testAnOverwriteOfAPartitionOrAFailedOverwriteKeepsARunningAppend(Path table) throws Exception {
        Write running = append(table).stage("day=1/running");
        partition(table, "day=2").stage("day=2/new").commit();
        overwrite(table).stage("failed").staging.abort();
        running.commit();
        assertEquals(List.of("day=1/running", "day=2/new"), rows(table));
    }

    static void testAFileWithTheNameOfAnOldFileIsKept(Path table) throws Exception {
        for (String row : List.of("day=1/old", "day=1/new")) {
            Write write = overwrite(table);
            write.fixedName = "export.txt";
            write.stage(row).commit();
            assertEquals(List.of(row), rows(table));
        }
    }

    static void testRowsThatSparksCheckHasMissedAreReplacedOrFailACreation(Path table) throws Exception {
        overwrite(table).stage("a").commit();
        overwrite(table).start(false).stage("b").commit();
        Write creation = overwrite(table);
        creation.mode = SaveMode.ErrorIfExists;
        assertFails("another write has just created this output", creation::start);
        assertEquals(List.of("b"), rows(table));
    }

    static void testSkippedAppendsAndOpenFilesOfNfsAreKept(Path table) throws Exception {
        append(table).stage("day=1/old").commit();
        Path open = Files.createFile(table.resolve("day=1/.nfs000000000001"));
        Path skipped = Files.createFile(Files.createDirectories(table.resolve("_skipped-1234-2/task_0")).resolve(".part-0.skipped"));
        Write.makeOlder(table, 8);
        overwrite(table).stage("day=2/new").commit();
        assertEquals(List.of(true, true), List.of(Files.exists(open), Files.exists(skipped)));
        assertEquals(List.of("day=2/new"), rows(table));
    }

    static void testTheDeletionContinuesAfterAnError(Path table) throws Exception {
        append(table).stage("day=1/old", "day=2/old", "day=3/old").commit();
        Write write = overwrite(table).stage("day=4/new");
        // The listed file's directory becomes a loop of links, which even root cannot enter.
        Files.move(table.resolve("day=2"), table.resolveSibling("moved"));
        Files.createSymbolicLink(table.resolve("day=2"), table.resolve("day=2"));
        assertFails("has the new rows and a part of the replaced rows", write::commit);
        assertEquals(List.of("day=4/new"), rows(table));
    }

    static void testTheEarlierOfTwoOverwritesFails(Path table) throws Exception {
        Write first = overwrite(table).stage("first");
        Write second = overwrite(table).stage("second");
        assertFails("Another overwrite", first::commit);
        second.commit();
        assertEquals(List.of("second"), rows(table));
    }

    static void testAnOverwriteRemovesTheFilesOfAKilledOverwrite(Path table) throws Exception {
        for (Write killed : List.of(overwrite(table), partition(table, "day=1"))) {
            killed.stage("day=1/killed");
            overwrite(table).stage("new").commit();
            assertEquals(List.of(), hiddenNames(table));
        }
    }

    static void testADynamicOverwriteSupersedesStaticOverwritesOfItsPartitions(Path table) throws Exception {
        for (Write superseded : List.of(overwrite(table), partition(table, "day=1"))) {
            superseded.stage("day=1/hour=2/static");
            overwrite(table.resolve(".spark-staging-a")).stage("day=1/hour=2/dynamic").commit();
            assertFails("Another overwrite", superseded::commit);
        }
        Write otherDay = partition(table, "day=2").stage("day=2/static");
        overwrite(table.resolve(".spark-staging-b")).stage("day=1/hour=2/dynamic").commit();
        otherDay.commit();
        assertEquals(List.of("day=2/static"), rows(table));
    }

    static void testOnlyOverwritesOfTheSameRowsConflict(Path table) throws Exception {
        Write whole = overwrite(table).stage("day=1/whole");
        Write superseded = partition(table, "day=1").stage("day=1/superseded");
        Write first = partition(table, "day=1").stage("day=1/a");
        partition(table, "day=2").stage("day=2/b").commit();
        first.commit();
        assertFails("Another overwrite", whole::commit);
        assertFails("Another overwrite", superseded::commit);
        assertEquals(List.of("day=1/a", "day=2/b"), rows(table));

        Write byPath = overwrite(table.resolve("day=2")).stage("lost");
        overwrite(table).stage("day=2/c").commit();
        assertFails("Another overwrite", byPath::commit);
        assertEquals(List.of("day=2/c"), rows(table));
    }

    static void testAnInterruptedCommitBlocksOnlyAWriteThatReadsItsTarget(Path table) throws Exception {
        append(table).stage("day=1/old").commit();
        Files.createDirectory(table.resolve("day=1/_temporary-committing-1234"));
        assertFails("_temporary-committing-1234", overwrite(table).readingItsTarget()::start);
        assertEquals(List.of(), hiddenNames(table));
        overwrite(table).stage("new").commit();
        overwrite(table).readingItsTarget().stage("newer").commit();
        assertEquals(List.of("newer"), rows(table));
    }

    static void testALinkIsDeletedWithoutItsTarget(Path table) throws Exception {
        Path other = table.resolveSibling("other");
        append(other).stage("kept").commit();
        Files.createSymbolicLink(Files.createDirectory(table).resolve("day=1"), other);
        overwrite(table).stage("day=2/new").commit();
        assertEquals(List.of("kept"), rows(other));
        assertEquals(false, Files.exists(table.resolve("day=1")));
    }

    static void testANewPartitionIsNotWrittenThroughAReplacedLink(Path table) throws Exception {
        Path other = table.resolveSibling("other");
        append(other).stage("kept").commit();
        Files.createSymbolicLink(Files.createDirectory(table).resolve("day=1"), other);
        overwrite(table).stage("day=1/new").commit();
        assertEquals(List.of("kept"), rows(other));
        assertEquals(List.of("day=1/new"), rows(table));
    }

    private static Write partition(Path table, String name) {
        Write write = overwrite(table);
        write.target = table.resolve(name);
        return write;
    }
}
