package sparkd.writes.staging;

import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.LocalFileSystem;
import org.apache.hadoop.fs.RawLocalFileSystem;

/** Operations on file: paths. They never follow a link, and tolerate that other writes delete directories. */
final class LocalFiles {
    private LocalFiles() {}

    /** Returns the local path of a Hadoop path, or null if the file system may store its files anywhere else. */
    static Path fromHadoop(FileSystem files, org.apache.hadoop.fs.Path path) {
        if (files instanceof LocalFileSystem) {
            return ((LocalFileSystem) files).pathToFile(path).toPath();
        }
        if (files instanceof RawLocalFileSystem) {
            return ((RawLocalFileSystem) files).pathToFile(path).toPath();
        }
        return null;
    }

    static org.apache.hadoop.fs.Path toHadoop(Path path) {
        return new org.apache.hadoop.fs.Path("file", null, path.toString());
    }

    static boolean isDirectory(Path path) {
        return Files.isDirectory(path, LinkOption.NOFOLLOW_LINKS);
    }

    /** Returns the entries of a directory whose names match a pattern. A missing directory has none. */
    static List<Path> list(Path directory, String glob) throws IOException {
        List<Path> entries = new ArrayList<>();
        try (DirectoryStream<Path> stream = Files.newDirectoryStream(directory, glob)) {
            stream.forEach(entries::add);
        } catch (NoSuchFileException error) {
            return entries;
        } catch (DirectoryIteratorException error) {
            throw error.getCause();
        }
        return entries;
    }

    /** Returns all paths below a directory, with each directory before its content. An excluded directory is not entered. */
    static List<Path> listTree(Path directory, Predicate<Path> isExcluded) throws IOException {
        List<Path> paths = new ArrayList<>();
        for (Path entry : list(directory, "*")) {
            if (isExcluded.test(entry)) {
                continue;
            }
            paths.add(entry);
            if (isDirectory(entry)) {
                paths.addAll(listTree(entry, isExcluded));
            }
        }
        return paths;
    }

    /** Removes a directory unless it has content, such as the files of another write. Never fails. */
    static void removeIfEmpty(Path directory) {
        if (isDirectory(directory)) {
            directory.toFile().delete();
        }
    }
}
