package sparkd.writes.staging;

import static sparkd.writes.Tests.assertEquals;
import static sparkd.writes.Tests.assertFails;
import static sparkd.writes.Tests.attempt;
import static sparkd.writes.staging.Write.append;
import static sparkd.writes.staging.Write.hiddenNames;
import static sparkd.writes.staging.Write.overwrite;
import static sparkd.writes.staging.Write.rows;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import sparkd.common.Attempt;

class AbandonedWritesTest {
    static void testARetryRemovesOnlyEarlierAttempts(Path table) throws Exception {
        append(table, attempt(table, 1)).stage("killed");
        Write sameAttempt = append(table, attempt(table, 2)).stage("b");
        Write otherDriver = append(table, attempt(table, "driver-2", 1)).stage("c");
        append(table, attempt(table, 2)).stage("a").commit();
        sameAttempt.commit();
        otherDriver.commit();
        assertEquals(List.of("a", "b", "c"), rows(table));
        assertEquals(List.of(), LocalFiles.list(table, "_temporary*"));
    }

    static void testARetryRemovesTheStagingOfSparkAndHive(Path table) throws Exception {
        append(table.resolve(".spark-staging-a"), attempt(table, 1)).stage("killed");
        append(table.resolve(".hive-staging_hive_1/-ext-10000"), attempt(table, 1)).stage("killed");
        // Spark is moving these files into the table.
        overwrite(table.resolve(".spark-staging-b")).stage("committed").commit();
        append(table.resolve(".hive-staging_hive_2/-ext-10000"), attempt(table, 2)).stage("a").commit();
        assertEquals(List.of(".hive-staging_hive_2", ".spark-staging-b"), hiddenNames(table));
    }

    static void testOtherRemainsStayForSevenDays(Path table) throws Exception {
        append(table, attempt(table, 1)).stage("a").commit();
        overwrite(table).stage("killed");
        for (String name : List.of("_temporary/0", "_temporary-committing-1234", ".hive-staging_a", "_own", "._own", "_skipped-1234-2")) {
            Files.createDirectories(table.resolve(name));
        }
        List<String> all = hiddenNames(table);
        Write.makeOlder(table, 6);
        append(table).stage("b").commit();
        assertEquals(all, hiddenNames(table));
        Write.makeOlder(table, 8);
        append(table).stage("c").commit();
        assertEquals(List.of("._own", "_own", "_skipped-N-2"), hiddenNames(table));
        assertEquals(List.of("a", "b", "c"), rows(table));
    }

    static void testAnEarlierAttemptsRemainsAreNoOutput(Path table) throws Exception {
        overwrite(table, attempt(table, 1)).stage("killed");
        assertFails(table + " has no committed rows", () -> AbandonedWrites.requireNoRemains(table, attempt(table, "driver-2", 2)));
        assertFails(table + " has no committed rows", () -> AbandonedWrites.requireNoRemains(table, attempt(table, 1)));
        AbandonedWrites.requireNoRemains(table, attempt(table, 2));
        assertEquals(false, Files.exists(table));
    }

    static void testALateTaskOfAnAbortedWriteLeavesNoOutput(Path table) throws Exception {
        Write write = append(table).stage("a");
        write.staging.abort();
        write.stage("late");
        AbandonedWrites.requireNoRemains(table, new Attempt(Map.of()));
        assertEquals(false, Files.exists(table));
    }

    static void testCommittedOutputStaysAndAnInterruptedCommitFails(Path table) throws Exception {
        append(table).stage("a").commit();
        append(table, attempt(table, 1)).stage("killed");
        AbandonedWrites.requireNoRemains(table, attempt(table, 2));
        assertEquals(List.of("a"), rows(table));
        Files.createDirectory(table.resolve("_temporary-committing-1234"));
        assertFails("_temporary-committing-1234", () -> AbandonedWrites.requireNoRemains(table, attempt(table, 2)));
    }
}
