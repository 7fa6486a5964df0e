package sparkd.s3;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import org.apache.hadoop.fs.FSDataOutputStream;
import org.apache.hadoop.fs.FSDataOutputStreamBuilder;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.Path;

/** The conditional upload of Hadoop 3.4.2 and later, which Spark has since version 4.1. */
final class CreateOptionPut implements ConditionalPut {
    static final String OPTION = "fs.option.create.conditional.overwrite";
    private final FileSystem files;

    CreateOptionPut(FileSystem files) {
        this.files = files;
    }

    @Override
    public void send(File content, Path target, String writeId) throws IOException {
        FSDataOutputStreamBuilder<?, ?> builder = files.createFile(target);
        builder.must(OPTION, true);
        builder.must("fs.s3a.create.header." + WRITE_ID_METADATA, writeId);
        FSDataOutputStream stream = builder.build();
        try {
            Files.copy(content.toPath(), stream);
        } catch (IOException error) {
            // Closing the stream would commit a part of the content.
            stream.abort();
            throw error;
        }
        stream.close();
    }
}
