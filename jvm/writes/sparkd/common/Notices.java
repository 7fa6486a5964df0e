package sparkd.common;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.nio.file.StandardOpenOption;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Logs each message once, and appends it to the file from which the worker adds it to the job's status. */
public final class Notices {
    private static final Logger LOG = LoggerFactory.getLogger(Notices.class);

    /** This is null if the JVM is not a driver in cluster mode. */
    private final String file;
    private final Set<String> reported = ConcurrentHashMap.newKeySet();

    Notices(String file) {
        this.file = file;
    }

    public void warn(String message) {
        report("warning", message);
    }

    /** Reports an error that every retry would repeat. If this attempt fails, the leader starts no other attempt. */
    public void preventRetries(String message) {
        report("final", message);
    }

    private void report(String kind, String message) {
        if (!reported.add(message)) {
            return;
        }
        LOG.warn(message);
        if (file == null) {
            return;
        }
        String line = kind + " " + message.replaceAll("\\R", " ") + "\n";
        try {
            Files.write(Paths.get(file), line.getBytes(StandardCharsets.UTF_8), StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException error) {
            LOG.warn("Cannot add the message to the job's status: {}", error.toString());
        }
    }
}
