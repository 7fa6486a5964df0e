package sparkd.s3;

import java.io.File;
import java.io.IOException;
import org.apache.hadoop.fs.Path;

/** An upload with the header If-None-Match. The upload uses the file system's credentials and encryption settings. */
interface ConditionalPut {
    /** The name of the object's user metadata that stores the write's id. */
    String WRITE_ID_METADATA = "spark-ha-write-id";

    /** Uploads a file. Throws an exception if the target exists. */
    void send(File content, Path target, String writeId) throws IOException;
}
