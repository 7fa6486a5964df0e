package sparkd.writes;

import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.Map;

/** The attempt of a driver in cluster mode, as the worker describes it in the environment. See launch.py. Other JVMs have no attempt. */
final class Attempt {
    static final Attempt CURRENT = new Attempt(System.getenv());

    /** The attempt's number, from 1. It is 0 if this JVM is not a driver in cluster mode. */
    final int number;
    /** Whether the driver is a batch that the leader may repeat. Its attempts never overlap. */
    final boolean isRepeatable;
    /** Whether the program is expected to run again in another directory, because it is scheduled, supervised or retried. */
    final boolean runsAgain;
    final Notices notices;
    private final Map<String, String> environment;
    /** The names of this driver's files contain this text, followed by the attempt's number. */
    private final String label;

    Attempt(Map<String, String> environment) {
        String driverId = environment.getOrDefault("SPARK_DRIVER_ID", "");
        String numberText = environment.getOrDefault("SPARKD_ATTEMPT", "");
        boolean isDriver = driverId.matches("[\\w.-]+") && numberText.matches("\\d{1,9}");
        this.environment = environment;
        this.label = driverId + "-attempt-";
        this.number = isDriver ? Integer.parseInt(numberText) : 0;
        this.isRepeatable = isDriver && environment.containsKey("SPARKD_REPEATABLE");
        this.runsAgain = environment.containsKey("SPARKD_RUNS_AGAIN");
        this.notices = new Notices(environment.get("SPARKD_NOTICES_FILE"));
    }

    /** Returns whether this is a later attempt of a repeatable batch, so that an earlier attempt may have committed its writes. */
    boolean isRepetition() {
        return isRepeatable && number > 1;
    }

    /** Returns this attempt's name, which is safe in a file name. */
    String name() {
        return label + number;
    }

    /** Returns whether a name belongs to any attempt of this driver. */
    boolean isOfSameDriver(String name) {
        return number > 0 && name.startsWith(label) && name.substring(label.length()).matches("\\d{1,9}");
    }

    /** Returns whether a name belongs to an earlier attempt of this driver. */
    boolean isLaterThan(String name) {
        return isOfSameDriver(name) && Integer.parseInt(name.substring(label.length())) < number;
    }

    /** Returns the name of the empty file that marks a staging directory as this attempt's. */
    String markName() {
        return "_" + name();
    }

    boolean isEarlierMark(String fileName) {
        return fileName.startsWith("_") && isLaterThan(fileName.substring(1));
    }

    /** Returns a time before the program started. A Python program can run for a long time before it starts its JVM. */
    long startedMs() {
        String started = environment.get("SPARKD_ATTEMPT_STARTED_MS");
        return started != null ? Long.parseLong(started) : ManagementFactory.getRuntimeMXBean().getStartTime();
    }

    /** Returns a path relative to the driver's directory, which no later attempt gets. Returns null for a path outside that directory. */
    Path relativeToDriver(Path path) throws IOException {
        String variable = environment.get("SPARKD_DRIVER_DIR");
        if (variable == null) {
            return null;
        }
        // A project can contain a link to shared storage.
        Path directory = Paths.get(variable).toFile().getCanonicalFile().toPath();
        Path canonical = path.toFile().getCanonicalFile().toPath();
        return canonical.startsWith(directory) ? directory.relativize(canonical) : null;
    }
}
