package sparkd.writes.repetition;

import static sparkd.writes.Tests.assertEquals;
import static sparkd.writes.Tests.assertFails;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import sparkd.writes.repetition.WriteRecord.Kind;

class WriteRecordTest {
    static void testEachTargetHasOneLineAndEachKindIsRecordedAfterManyTargets(Path file) throws Exception {
        WriteRecord record = new WriteRecord(Map.of("SPARKD_WRITES_FILE", Files.createFile(file).toString()));
        for (int index = 0; index < 100; index++) {
            record.add(Kind.TRANSACTION, "table\n" + index / 2);
        }
        record.add(Kind.WRITE, "orders");
        List<String> lines = Files.readAllLines(file);
        assertEquals(List.of("transaction table 0", "transaction table 1"), lines.subList(0, 2));
        assertEquals(List.of("write orders"), lines.subList(10, lines.size()));
    }

    static void testAWriteFailsUntilTheLeaderHasStoredItsKind(Path file) throws Exception {
        WriteRecord record = new WriteRecord(Map.of("SPARKD_WRITES_FILE", file.toString(), "SPARKD_WRITES_STORED", file.toString()));
        Files.createFile(file);
        Files.createFile(Path.of(file + "-transaction"));
        record.add(Kind.TRANSACTION, "payments");
        assertFails("No leader has stored", () -> record.add(Kind.WRITE, "orders"));
        assertFails("No leader has stored", () -> record.add(Kind.WRITE, "orders"));
        Files.createFile(Path.of(file + "-write"));
        record.add(Kind.WRITE, "orders");
    }

    static void testADeletedFileIsNotReplacedByAHarmlessRecord(Path file) throws Exception {
        new WriteRecord(Map.of("SPARKD_WRITES_FILE", file.toString())).add(Kind.TRANSACTION, "payments");
        assertEquals(List.of("write payments"), Files.readAllLines(file));
    }

    static void testAWriteFailsIfItsRecordCannotBeStored(Path directory) throws Exception {
        WriteRecord record = new WriteRecord(Map.of("SPARKD_WRITES_FILE", "/dev/full"));
        assertFails("The write to orders published no rows", () -> record.add(Kind.WRITE, "orders"));
        assertFails("cannot record", () -> record.add(Kind.WRITE, "orders"));
    }
}
