package sparkd.writes;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Objects;
import sparkd.common.Attempt;

/** Runs the tests, and has their assertions. JUnit would need a Maven repository. */
public final class Tests {
    public interface Action {
        void run() throws Exception;
    }

    /** Runs each CLASS#testNAME(Path) in a new subdirectory of the first argument, and writes its failure to the file `failure` there. */
    public static void main(String[] arguments) throws Exception {
        for (int index = 1; index < arguments.length; index++) {
            String[] classAndMethod = arguments[index].split("#");
            Method test = Class.forName(classAndMethod[0]).getDeclaredMethod(classAndMethod[1], Path.class);
            test.setAccessible(true);
            Path directory = Files.createDirectory(Path.of(arguments[0], arguments[index]));
            StringWriter failure = new StringWriter();
            try {
                test.invoke(null, directory.resolve("table"));
            } catch (InvocationTargetException error) {
                error.getCause().printStackTrace(new PrintWriter(failure));
            }
            Files.writeString(directory.resolve("failure"), failure.toString());
        }
    }

    /** Returns an attempt of a driver with retries. Its directory and its notices are beside the table. */
    public static Attempt attempt(Path table, int number) {
        return attempt(table, "driver-1", number);
    }

    public static Attempt attempt(Path table, String driverId, int number) {
        return new Attempt(Map.of(
                "SPARK_DRIVER_ID", driverId,
                "SPARKD_ATTEMPT", String.valueOf(number),
                "SPARKD_NOTICES_FILE", table.resolveSibling("notices").toString(),
                "SPARKD_DRIVER_DIR", table.resolveSibling("attempt-" + number).toString()));
    }

    public static void assertEquals(Object expected, Object actual) {
        if (!Objects.equals(expected, actual)) {
            throw new AssertionError("expected " + expected + ", but got " + actual);
        }
    }

    public static void assertContains(String part, String text) {
        if (!text.contains(part)) {
            throw new AssertionError("expected \"" + part + "\" in \"" + text + "\"");
        }
    }

    public static void assertFails(String messagePart, Action action) throws Exception {
        try {
            action.run();
        } catch (IOException error) {
            assertContains(messagePart, error.getMessage());
            return;
        }
        throw new AssertionError("expected a failure with \"" + messagePart + "\"");
    }
}
