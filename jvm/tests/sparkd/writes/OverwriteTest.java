package sparkd.writes;

import static sparkd.writes.Tests.assertEquals;
import static sparkd.writes.Tests.assertFails;
import static sparkd.writes.Write.append;
import static sparkd.writes.Write.hiddenNames;
import static sparkd.writes.Write.overwrite;
import static sparkd.writes.Write.rows;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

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

    static void testConcurrentAppendsSurvive(Path table) throws Exception {
        append(table).stage("day=1/old").commit();
        Write running = append(table).stage("day=1/running");
        Write write = overwrite(table).stage("day=2/new");
        append(table).stage("day=1/during").commit();
        write.commit();
        running.commit();
        assertEquals(List.of("day=1/during", "day=1/running", "day=2/new"), rows(table));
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
        assertFails("_temporary-committing-1234", overwrite(table).reading(table.resolve("day=1/part-0"), 1)::start);
        assertEquals(List.of(), hiddenNames(table));
        overwrite(table).reading(table.resolveSibling("source"), 1).stage("new").commit();
        overwrite(table).reading(table.resolve("part-0"), 1).stage("newer").commit();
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
