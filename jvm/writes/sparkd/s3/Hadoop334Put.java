package sparkd.s3;

import com.amazonaws.AmazonClientException;
import com.amazonaws.services.s3.AmazonS3;
import com.amazonaws.services.s3.model.PutObjectRequest;
import java.io.File;
import java.io.IOException;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.s3a.S3AFileSystem;

/** The conditional upload for Spark 3.5, whose Hadoop has no option for it. Only this class needs version 1 of the AWS SDK. */
final class Hadoop334Put implements ConditionalPut {
    /** Hadoop 3.3.5 has changed the methods that this class calls. */
    static final String VERSION = "3.3.4";
    private final S3AFileSystem files;
    private final AmazonS3 client;

    Hadoop334Put(S3AFileSystem files) {
        this.files = files;
        // Hadoop's own putObject would retry a failed condition for minutes. The SDK retries only transient errors.
        client = files.getAmazonS3ClientForTesting("conditional writes");
    }

    @Override
    public void send(File content, Path target, String writeId) throws IOException {
        PutObjectRequest request = files.getWriteOperationHelper().createPutObjectRequest(files.pathToKey(target), content);
        request.putCustomRequestHeader("If-None-Match", "*");
        request.getMetadata().addUserMetadata(WRITE_ID_METADATA, writeId);
        try {
            client.putObject(request);
        } catch (AmazonClientException error) {
            throw new IOException(error.getMessage(), error);
        }
    }
}
