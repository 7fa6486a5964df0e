import java.io.OutputStream;
import java.util.EnumSet;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.CreateFlag;
import org.apache.hadoop.fs.FileAlreadyExistsException;
import org.apache.hadoop.fs.FileContext;
import org.apache.hadoop.fs.Path;

/** CommitVersion DIRECTORY WRITER [KEY VALUE]: commits two versions as a stream or Delta Lake does, and prints each result. */
public class CommitVersion {
    public static void main(String[] arguments) throws Exception {
        Configuration conf = new Configuration();
        if (arguments.length > 2) {
            conf.set(arguments[2], arguments[3]);
        }
        Path directory = new Path(arguments[0]);
        directory.getFileSystem(conf).mkdirs(directory);
        FileContext files = FileContext.getFileContext(conf);
        for (String version : new String[] {"1.json", "2.json"}) {
            Path temporary = new Path(directory, arguments[1] + ".tmp");
            try (OutputStream out = files.create(temporary, EnumSet.of(CreateFlag.CREATE))) {
                out.write(arguments[1].getBytes());
            }
            try {
                files.rename(temporary, new Path(directory, version));
                System.out.println("committed");
            } catch (FileAlreadyExistsException conflict) {
                files.delete(temporary, false);
                System.out.println("conflict");
            }
        }
        Path last = new Path(directory, "2.json");
        try {
            files.rename(last, last);
            throw new AssertionError("A file was renamed to itself.");
        } catch (FileAlreadyExistsException expected) {
            // The tests check that the file still exists.
        }
    }
}
