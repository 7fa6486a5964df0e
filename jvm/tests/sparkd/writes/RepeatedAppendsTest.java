package sparkd.writes;

import static sparkd.writes.Tests.assertContains;
import static sparkd.writes.Tests.assertEquals;
import static sparkd.writes.Tests.assertFails;
import static sparkd.writes.Write.append;
import static sparkd.writes.Write.attempt;
import static sparkd.writes.Write.notices;
import static sparkd.writes.Write.rows;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.hadoop.fs.FileUtil;

class RepeatedAppendsTest {
    static void testEachReceiptSkipsOneWriteOfEachAttempt(Path table) throws Exception {
        for (int number = 1; number <= 3; number++) {
            for (int write = 0; write < number; write++) {
                append(table, attempt(table, number)).stage("a").commit();
            }
            assertEquals(number, rows(table).size());
        }
    }

    static void testAFirstAttemptReadsNothingAndALoopReadsEachWriteTwice(Path table) throws Exception {
        for (int number = 1; number <= 2; number++) {
            int reads = 0;
            for (int write = 0; write < 20; write++) {
                reads += append(table, attempt(table, number)).stage("row " + write).commit().reads;
            }
            assertEquals(number == 1 ? 0 : 40, reads);
        }
        assertEquals(20, rows(table).size());
    }

    static void testSkippedFilesAreKeptButHidden(Path table) throws Exception {
        append(table, attempt(table, 1)).stage("day=1/a").commit();
        append(table, attempt(table, 2)).stage("day=1/a").commit();
        Path skipped = LocalFiles.list(table, "_skipped-*").get(0);
        List<Path> files = LocalFiles.listTree(skipped, path -> false).stream().filter(path -> Names.of(path).contains("part-")).toList();
        assertEquals(true, files.size() == 1 && Names.of(files.get(0)).matches("\\.part-.*\\.skipped"));
        assertEquals("day=1/a", Files.readString(files.get(0)));
        assertContains("info Skipped an append of 1 row to " + table, notices(table));
    }

    static void testAnotherDriverOrTheSameAttemptSkipsNothing(Path table) throws Exception {
        append(table, attempt(table, "driver-10", 1)).stage("a").commit();
        append(table, attempt(table, 2)).stage("a").commit();
        append(table, attempt(table, 2)).stage("a").commit();
        assertEquals(List.of("a", "a", "a"), rows(table));
    }

    static void testAnInterruptedCommitIsCompleted(Path table) throws Exception {
        append(table, attempt(table, 1)).stage("day=1/a", "day=2/b").commit();
        String receipt = Names.of(LocalFiles.list(table, "._*-receipt-*").get(0));
        Path task = table.resolve(Names.COMMITTING_PREFIX + receipt.substring(receipt.lastIndexOf('-') + 1)).resolve("task_0");
        Files.move(table.resolve("day=2"), Files.createDirectories(task).resolve("day=2"));
        AbandonedWrites.requireNoRemains(table, attempt(table, 2));
        append(table, attempt(table, 2)).stage("day=3/c").commit();
        assertEquals(List.of("day=1/a", "day=2/b", "day=3/c"), rows(table));
    }

    static void testAPartialOverlapFailsAndPreventsRetries(Path table) throws Exception {
        append(table, attempt(table, 1)).stage("a", "b").commit();
        assertFails("was not published", append(table, attempt(table, 2)).stage("b", "c")::commit);
        assertEquals(List.of("a", "b"), rows(table));
        assertContains("final An append to", notices(table));
    }

    static void testAReceiptWithoutAllItsFilesSkipsNothing(Path table) throws Exception {
        append(table, attempt(table, 1)).stage("day=1/a", "day=2/b").commit();
        FileUtil.fullyDelete(table.resolve("day=2").toFile());
        assertFails("was not published", append(table, attempt(table, 2)).stage("day=1/a")::commit);
        FileUtil.fullyDelete(table.resolve("day=1").toFile());
        append(table, attempt(table, 2)).stage("day=1/a", "day=2/b").commit();
        assertEquals(List.of("day=1/a", "day=2/b"), rows(table));
        assertContains("no longer exist", notices(table));
    }

    static void testEqualRowsFromOtherFilesArePublished(Path table) throws Exception {
        append(table, attempt(table, 1)).reading(table.resolveSibling("a.csv"), 1).stage("a").commit();
        append(table, attempt(table, 2)).reading(table.resolveSibling("b.csv"), 1).stage("a").commit();
        assertEquals(List.of("a", "a"), rows(table));
        assertContains("the same rows from other input files", notices(table));
    }

    static void testEqualRowsAreSkippedOnlyIfAllEarlierFilesWereReadAgain(Path table) throws Exception {
        Path first = table.resolveSibling("a.csv");
        Path second = table.resolveSibling("b.csv");
        Path lookup = table.resolveSibling("lookup.csv");
        append(table, attempt(table, 1)).reading(first, 1).reading(lookup, 1).stage("a").commit();
        assertFails("not published", append(table, attempt(table, 2)).reading(second, 1).reading(lookup, 1).stage("a")::commit);
        assertFails("not published", append(table, attempt(table, 2)).reading(first, 2).reading(lookup, 1).stage("a")::commit);
        append(table, attempt(table, 2)).reading(first, 1).reading(second, 1).reading(lookup, 1).stage("a").commit();
        assertEquals(List.of("a"), rows(table));
    }

    static void testUploadedAndDownloadedFilesAreTheSameInputInEachAttempt(Path table) throws Exception {
        for (int number = 1; number <= 2; number++) {
            Write write = append(table, attempt(table, number));
            write.reading(table.resolveSibling("attempt-" + number + "/job/a.csv"), number);
            write.reading(table.resolveSibling("download.csv"), number * 1000 + 1).stage("a").commit();
        }
        assertEquals(List.of("a"), rows(table));
    }

    static void testADriverKeepsItsOwnOldReceipts(Path table) throws Exception {
        append(table, attempt(table, 1)).stage("a").commit();
        Write.makeOlder(table, 8);
        append(table, attempt(table, 1)).stage("b").commit();
        append(table, attempt(table, 2)).stage("a").commit();
        assertEquals(List.of("a", "b"), rows(table));
    }
}
