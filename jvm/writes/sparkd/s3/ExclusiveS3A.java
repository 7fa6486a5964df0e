package sparkd.s3;

import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.s3a.S3A;
import org.apache.hadoop.fs.s3a.S3AFileSystem;

/** FileContext's implementation of s3a: URLs, with which a stream commits. The base class ignores fs.s3a.impl. */
public class ExclusiveS3A extends S3A {
    private final ConditionalWrites writes = new ConditionalWrites((S3AFileSystem) fsImpl);

    public ExclusiveS3A(URI uri, Configuration conf) throws IOException, URISyntaxException {
        super(uri, conf);
    }

    @Override
    public void renameInternal(Path source, Path target, boolean overwrite) throws IOException {
        if (!overwrite && ConditionalWrites.appliesToRename(source)) {
            writes.rename(source, target);
        } else {
            super.renameInternal(source, target, overwrite);
        }
    }
}
