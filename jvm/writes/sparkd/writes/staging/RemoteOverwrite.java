package sparkd.writes.staging;

import java.io.FileNotFoundException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.LocatedFileStatus;
import org.apache.hadoop.fs.Path;
import org.apache.hadoop.fs.RemoteIterator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * An overwrite on HDFS or S3, which deletes the old files only after the committer has published the new files.
 *
 * It uses claims as Overwrite does on a file: path, but another class publishes the files, so it recognizes its own files by their names.
 */
final class RemoteOverwrite {
    private static final Logger LOG = LoggerFactory.getLogger(RemoteOverwrite.class);
    /** Each deletion is a request to the server. */
    private static final int DELETING_THREADS = 16;

    private final FileSystem files;
    private final Path output;
    private final List<Path> directories;
    /** Spark puts this text into the name of each of the write's files. */
    private final String jobId;
    private final Path claim;
    /** The paths that the commit deletes. */
    private final Set<Path> replaced = new HashSet<>();
    /** The ids of the overwrites whose claims this write has deleted. */
    private final Set<String> supersededIds = new HashSet<>();

    /** The first of `directories` is the write's target. The others are partitions with their own locations. */
    RemoteOverwrite(FileSystem files, Path output, List<Path> directories, String jobId, Configuration conf) {
        this.files = files;
        this.output = files.makeQualified(output);
        this.directories = directories.stream().map(files::makeQualified).toList();
        this.jobId = jobId;
        // S3's committer names its staging directory after the same id.
        this.claim = new Path(this.directories.get(0), Names.CLAIM_PREFIX + conf.get(Staging.WRITE_ID_KEY));
    }

    /** Claims the target, and lists the old files. Call this before the committer creates its staging directory. */
    void start() throws IOException {
        files.create(claim).close();
        // An overwrite that has lost its claim withdraws its files. Any other has published all its files before the listing below.
        deleteOtherClaims();
        // The server's clock decides, because this host's clock may differ.
        long abandonedBeforeMs = files.getFileStatus(claim).getModificationTime() - AbandonedWrites.ABANDONED_AFTER_MS;
        boolean isHdfs = HdfsStaging.SCHEME.equals(files.getUri().getScheme());
        for (FileStatus file : listFiles()) {
            Path path = file.getPath();
            Path staging = findStagingDirectory(path);
            if (isClaim(path) || path.equals(new Path(output, Names.SUCCESS))) {
                continue;
            }
            if (staging == null || file.getModificationTime() < abandonedBeforeMs && !isHdfs) {
                replaced.add(path);
            } else if (isHdfs) {
                // HDFS deletes a directory atomically, so a running append fails visibly. On S3, it could lose a part of its rows.
                replaced.add(staging);
            }
        }
    }

    private void deleteOtherClaims() throws IOException {
        List<FileStatus> candidates = listFiles();
        for (Path partition = claim.getParent(); partition.getName().contains("="); partition = partition.getParent()) {
            candidates.addAll(List.of(files.listStatus(partition.getParent())));
        }
        for (FileStatus candidate : candidates) {
            Path path = candidate.getPath();
            if (isClaim(path) && !path.equals(claim)) {
                files.delete(path, false);
                supersededIds.add(path.getName().substring(Names.CLAIM_PREFIX.length()));
            }
        }
    }

    private static boolean isClaim(Path path) {
        return path.getName().startsWith(Names.CLAIM_PREFIX);
    }

    /** Returns the directory of the uncommitted write that has staged a file, or null for any other file. */
    private Path findStagingDirectory(Path file) {
        Path staging = null;
        for (Path path = file; !path.isRoot() && !directories.contains(path); path = path.getParent()) {
            String name = path.getName();
            boolean isHadoopStaging = path.getParent().getName().equals(Names.TEMPORARY);
            if (isHadoopStaging || name.startsWith(Names.S3_STAGING_PREFIX) || Names.isSparkStaging(name)) {
                staging = path;
            }
        }
        return staging;
    }

    private List<FileStatus> listFiles() throws IOException {
        List<FileStatus> content = new ArrayList<>();
        for (Path directory : directories) {
            try {
                for (RemoteIterator<LocatedFileStatus> iterator = files.listFiles(directory, true); iterator.hasNext(); ) {
                    content.add(iterator.next());
                }
            } catch (FileNotFoundException error) {
                // Another write has removed its staging directory during the listing. The rest of the listing is still needed.
                if (files.exists(directory)) {
                    return listFiles();
                }
            }
        }
        return content;
    }

    /** Fails if a later overwrite has started. */
    void requireClaim() throws IOException {
        if (!files.exists(claim)) {
            throw Overwrite.superseded(claim.getParent());
        }
    }

    /** Deletes the old files after the commit. If a later overwrite has started, deletes the new files instead, and fails. */
    void finish() throws IOException {
        if (!files.delete(claim, false)) {
            deleteAll(listFiles().stream().map(FileStatus::getPath).filter(path -> path.getName().contains(jobId)).toList());
            throw Overwrite.superseded(claim.getParent());
        }
        try {
            deleteAll(replaced);
        } catch (IOException error) {
            throw new IOException("The commit failed, and " + claim.getParent() + " has the new rows and a part of the replaced rows: "
                    + error + ". Repeat the overwrite.", error);
        }
        removeEmptyDirectories();
        removeSupersededStaging();
    }

    private void deleteAll(Collection<Path> paths) throws IOException {
        List<Callable<Boolean>> deletions = new ArrayList<>();
        paths.forEach(path -> deletions.add(() -> files.delete(path, true)));
        ExecutorService threads = Executors.newFixedThreadPool(DELETING_THREADS);
        try {
            for (Future<Boolean> deletion : threads.invokeAll(deletions)) {
                deletion.get();
            }
        } catch (ExecutionException error) {
            throw new IOException(error.getCause());
        } catch (InterruptedException error) {
            Thread.currentThread().interrupt();
            throw new InterruptedIOException();
        } finally {
            threads.shutdown();
        }
    }

    /** Removes the directories of the partitions that have no new rows. Never fails. */
    private void removeEmptyDirectories() {
        Set<Path> parents = new HashSet<>();
        for (Path path : replaced) {
            for (Path parent = path; !directories.contains(parent); parent = parent.getParent()) {
                parents.add(parent);
            }
        }
        parents.removeAll(replaced);
        for (Path parent : parents.stream().sorted(Comparator.comparingInt(Path::depth).reversed()).toList()) {
            try {
                files.delete(parent, false);
            } catch (IOException error) {
                LOG.debug("{} has new files: {}", parent, error.toString());
            }
        }
    }

    /** Removes the staged files on S3 of the superseded overwrites, which may have been killed. Never fails. */
    private void removeSupersededStaging() {
        try {
            for (String id : supersededIds) {
                // The name depends on Hadoop's version.
                files.delete(new Path(output, Names.S3_STAGING_PREFIX + "_job-" + id), true);
                files.delete(new Path(output, Names.S3_STAGING_PREFIX + "/job-" + id), true);
            }
        } catch (IOException error) {
            LOG.info("Cannot remove the staged files of an earlier overwrite of {}: {}", output, error.toString());
        }
    }

    /** Never fails. */
    void abort() {
        try {
            files.delete(claim, false);
        } catch (IOException error) {
            LOG.info("Cannot remove {}: {}", claim, error.toString());
        }
    }
}
