package sparkd.writes.staging;

import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import sparkd.warehouse.SharedWarehouse;

/** The files of a write's committed tasks. A file TASK/NAME in the staging directory is published as NAME in the output. */
final class StagedFiles {
    private static final String TASKS = Names.TASK_PREFIX + "*";

    /** The write's partition directories and their parents, relative to the output. */
    final Set<Path> directoryNames = new HashSet<>();
    private Path directory;
    /** Maps each file's path in the output to its path in the staging directory. Both paths are relative. */
    private final Map<Path, Path> files = new LinkedHashMap<>();

    StagedFiles(Path directory) throws IOException {
        this.directory = directory;
        for (Path task : LocalFiles.list(directory, TASKS)) {
            for (Path path : LocalFiles.listTree(task, entry -> false)) {
                if (LocalFiles.isDirectory(path)) {
                    directoryNames.add(task.relativize(path));
                } else {
                    files.put(task.relativize(path), directory.relativize(path));
                }
            }
        }
    }

    boolean hasRows() {
        return files.keySet().stream().anyMatch(name -> !Names.isHidden(name));
    }

    /** Returns whether the write has a file for a path that is relative to the output. */
    boolean hasFile(Path name) {
        return files.containsKey(name);
    }

    /** Renames the staging directory. Fails if the target has content. */
    void rename(Path target) throws IOException {
        Files.move(directory, target, StandardCopyOption.ATOMIC_MOVE);
        directory = target;
    }

    void publish(Path output) throws IOException {
        for (Path task : LocalFiles.list(directory, TASKS)) {
            mergeInto(task, output);
        }
    }

    /** Moves the published files back. Directories stay, because another commit may have added files to them. */
    void withdraw(Path output) throws IOException {
        for (Map.Entry<Path, Path> file : files.entrySet()) {
            Path published = output.resolve(file.getKey());
            Path staged = directory.resolve(file.getValue());
            if (Files.exists(published) && !Files.exists(staged)) {
                Files.createDirectories(staged.getParent());
                Files.move(published, staged);
            }
        }
    }

    /** Moves a directory's content. Hadoop's merge would nest a partition's directory if another commit has just created it. */
    private static void mergeInto(Path source, Path target) throws IOException {
        for (Path child : LocalFiles.list(source, "*")) {
            Path destination = target.resolve(child.getFileName());
            if (!LocalFiles.isDirectory(child)) {
                Files.move(child, destination, StandardCopyOption.REPLACE_EXISTING);
            } else if (Files.exists(destination) || !child.toFile().renameTo(destination.toFile())) {
                createIfMissing(destination);
                mergeInto(child, destination);
            }
        }
    }

    private static void createIfMissing(Path directory) throws IOException {
        try {
            Files.createDirectory(directory);
            SharedWarehouse.share(directory.toFile());
        } catch (FileAlreadyExistsException error) {
            if (!Files.isDirectory(directory)) {
                throw error;
            }
        }
    }
}
