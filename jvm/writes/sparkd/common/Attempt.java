package sparkd.common;

import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;

/** The attempt of a driver in cluster mode, as the worker describes it in the environment. See launch.py. Other JVMs have no attempt. */
public final class Attempt {
    public static final Attempt CURRENT = new Attempt(System.getenv());

    /** The attempt's number, from 1. It is 0 if this JVM is not a driver in cluster mode. */
    public final int number;
    /** Whether the program is expected to run again in another directory, because it is scheduled, supervised or retried. */
    public final boolean runsAgain;
    /** The host of another worker, on which the program may run next. It is null if there is none. */
    public final String otherHost;
    public final Notices notices;
    private final String driverDirectory;
    /** The names of this driver's marker files start with this text, followed by the attempt's number. */
    private final String markPrefix;

    public Attempt(Map<String, String> environment) {
        String driverId = environment.getOrDefault("SPARK_DRIVER_ID", "");
        String numberText = environment.getOrDefault("SPARKD_ATTEMPT", "");
        boolean isDriver = driverId.matches("[\\w.-]+") && numberText.matches("\\d{1,9}");
        this.number = isDriver ? Integer.parseInt(numberText) : 0;
        this.runsAgain = environment.containsKey("SPARKD_RUNS_AGAIN");
        this.otherHost = environment.get("SPARKD_OTHER_HOST");
        this.notices = new Notices(environment.get("SPARKD_NOTICES_FILE"));
        this.driverDirectory = environment.get("SPARKD_DRIVER_DIR");
        this.markPrefix = "_" + driverId + "-attempt-";
    }

    /** Returns the name of the empty file that marks a staging directory as this attempt's. */
    public String markName() {
        return markPrefix + number;
    }

    /** Returns whether a file marks a staging directory of an earlier attempt of this driver. */
    public boolean isEarlierMark(String fileName) {
        if (number == 0 || !fileName.startsWith(markPrefix)) {
            return false;
        }
        String numberText = fileName.substring(markPrefix.length());
        return numberText.matches("\\d{1,9}") && Integer.parseInt(numberText) < number;
    }

    /** Returns whether a path is in the driver's directory, which no later attempt gets. */
    public boolean isInDriverDirectory(Path path) throws IOException {
        if (driverDirectory == null) {
            return false;
        }
        // A project can contain a link to shared storage.
        Path directory = Path.of(driverDirectory).toFile().getCanonicalFile().toPath();
        return path.toFile().getCanonicalFile().toPath().startsWith(directory);
    }
}
