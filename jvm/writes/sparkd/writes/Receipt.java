package sparkd.writes;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.FileOutputStream;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The record of one append of a repeatable driver. It is a hidden JSON file in the table, with this class's public fields. */
final class Receipt {
    private static final Logger LOG = LoggerFactory.getLogger(Receipt.class);
    private static final Pattern NAME = Pattern.compile("\\._(?<attempt>.+-attempt-\\d+)-receipt-\\d+");
    /** A later release can add fields, and its attempts can alternate with this release's during an upgrade. */
    private static final ObjectMapper JSON = new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

    public int attempt;
    /** The start of the attempt. */
    public long startedMs;
    public long committedMs;
    /** See WritePlan.layout. */
    public String layout;
    /** The paths of the data files, relative to the table. */
    public List<String> files;
    public List<Source> sources;

    static Path pathOf(Path table, Attempt attempt, int number) {
        return table.resolve("._" + attempt.name() + "-receipt-" + number);
    }

    static boolean isReceipt(Path path) {
        return NAME.matcher(Names.of(path)).matches();
    }

    /** Returns the name of the attempt that has written a receipt, or an empty string for any other file. */
    static String attemptOf(Path path) {
        Matcher name = NAME.matcher(Names.of(path));
        return name.matches() ? name.group("attempt") : "";
    }

    static Receipt read(Path path) throws IOException {
        return JSON.readValue(path.toFile(), Receipt.class);
    }

    /** Writes the receipt to `draft`, and renames that file to `path`. The receipt then survives a power cut. */
    void write(Path draft, Path path) throws IOException {
        try (FileOutputStream stream = new FileOutputStream(draft.toFile())) {
            stream.write(JSON.writeValueAsBytes(this));
            stream.getFD().sync();
        }
        Files.move(draft, path, StandardCopyOption.ATOMIC_MOVE);
        try (FileChannel directory = FileChannel.open(path.getParent())) {
            directory.force(true);
        } catch (IOException error) {
            // Some network file systems cannot flush a directory. Their servers store a rename before they respond.
            LOG.debug("Cannot flush {}: {}", path.getParent(), error.toString());
        }
    }
}
