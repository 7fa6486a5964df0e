package sparkd.writes.staging;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.apache.spark.sql.SaveMode;

/**
 * The part of a write that replaces a directory's content. It does nothing for an append.
 *
 * The commit deletes only the files that existed at the write's start, so an append that commits in between keeps its rows. Two
 * overlapping overwrites would both keep their rows too. Each one therefore creates a claim file and deletes all other claims, and commits
 * only with its claim.
 * A dynamic overwrite needs no claim, because Spark replaces its partitions completely. It deletes the other claims in its commit.
 */
final class Overwrite {
    static final String KEY = "spark.ha.deferOverwrite";

    private final Path output;
    private final WritePlan plan;
    private final int number;
    private final boolean isDynamic;
    /** This is null for an append, for a dynamic overwrite, and for a write whose plan is unknown. */
    private final Path claim;
    /** The paths that the commit deletes, with each directory before its content. */
    private final List<Path> replaced = new ArrayList<>();
    /** The staging directories that other writes had in the replaced directories when this write started. */
    private final List<Path> earlierStaging = new ArrayList<>();
    /** The claims of other overwrites that this write has deleted. */
    private final List<Path> revoked = new ArrayList<>();

    Overwrite(Path output, int number, WritePlan plan) {
        this.output = output;
        this.plan = plan;
        this.number = number;
        this.isDynamic = plan != null && Names.isSparkStaging(output);
        boolean needsClaim = plan != null && plan.mode() != SaveMode.Append && !isDynamic;
        this.claim = needsClaim ? plan.target().resolve(Names.CLAIM_PREFIX + number) : null;
    }

    /** Claims the write's target, and lists the content of the replaced directories. Spark has requested the deletion of `requested`. */
    void start(StagingDirectory staging, List<Path> requested) throws IOException {
        Set<Path> directories = new LinkedHashSet<>(requested);
        if (claim != null) {
            staging.createDirectories(claim.getParent());
            Files.createFile(claim);
            // An overwrite that has lost its claim withdraws its files. Any other has published all its files before the listing below.
            deleteOtherClaims();
            // An NFS client may have cached the target's absence, so Spark's check of its existence proves nothing.
            if (plan.replacesTarget()) {
                directories.add(plan.target());
            } else {
                requireNoRows();
            }
        }
        for (Path directory : directories) {
            replaced.add(directory);
            listReplaced(directory);
        }
        requireWritable();
        requireCompleteInput();
    }

    private void requireNoRows() throws IOException {
        if (!LocalFiles.list(plan.target(), "*").stream().allMatch(Names::isHidden)) {
            throw new FileAlreadyExistsException(plan.target().toString(), null, "another write has just created this output");
        }
    }

    private void listReplaced(Path directory) throws IOException {
        for (Path entry : LocalFiles.list(directory, "*")) {
            if (Names.isUncommitted(entry)) {
                listEarlierStaging(entry);
            } else if (!Names.isKeptByOverwrite(entry)) {
                replaced.add(entry);
                if (LocalFiles.isDirectory(entry)) {
                    listReplaced(entry);
                }
            }
        }
    }

    private void listEarlierStaging(Path entry) throws IOException {
        String name = Names.of(entry);
        if (name.equals(Names.TEMPORARY)) {
            for (Path staging : LocalFiles.list(entry, "[0-9]*")) {
                listEarlierStaging(staging);
            }
            return;
        }
        boolean isOwn = name.equals(String.valueOf(number)) || name.equals(Names.STAGING_PREFIX + number);
        if (!isOwn && !Names.isClaim(entry)) {
            earlierStaging.add(entry);
        }
    }

    private void deleteOtherClaims() throws IOException {
        Path target = claim.getParent();
        List<Path> paths = LocalFiles.listTree(target, path -> Names.isUncommitted(path) && !Names.isClaim(path));
        for (Path partition = target; Names.of(partition).contains("="); partition = partition.getParent()) {
            paths.addAll(LocalFiles.list(partition.getParent(), Names.CLAIM_PREFIX + "*"));
        }
        revoke(paths);
    }

    /** Fails the running static overwrites of a dynamic overwrite's partitions, which would add their rows to the new partitions. */
    void supersedeStaticOverwrites(StagedFiles staged) throws IOException {
        if (!isDynamic || !staged.hasRows()) {
            return;
        }
        Path table = output.getParent();
        revoke(LocalFiles.list(table, Names.CLAIM_PREFIX + "*"));
        for (Path partition : staged.directoryNames) {
            revoke(LocalFiles.list(table.resolve(partition), Names.CLAIM_PREFIX + "*"));
        }
    }

    private void revoke(List<Path> paths) throws IOException {
        for (Path path : paths) {
            if (Names.isClaim(path) && !path.equals(claim) && Files.deleteIfExists(path)) {
                revoked.add(path);
            }
        }
    }

    /** Fails now, because a commit that cannot delete a file would leave both the old and the new rows. */
    private void requireWritable() throws IOException {
        for (Path path : replaced) {
            if (LocalFiles.isDirectory(path) && !Files.isWritable(path)) {
                throw new AccessDeniedException(path.toString(), null, "the overwrite cannot delete the files in this directory");
            }
        }
    }

    /** Fails if the write reads its own target after an interrupted commit, because it would make the incomplete rows permanent. */
    private void requireCompleteInput() throws IOException {
        if (replaced.isEmpty()) {
            return;
        }
        List<Path> interrupted = LocalFiles.list(output, Names.COMMITTING_PREFIX + "*");
        replaced.stream().filter(Names::isCommitting).forEach(interrupted::add);
        if (!interrupted.isEmpty() && (plan == null || plan.readsTarget())) {
            throw new IOException("This overwrite reads its own target, but the commit of another write to " + output + " is incomplete, "
                    + "so rows may be missing or repeated there. Write the rows again from their source, or repair the table and delete "
                    + interrupted.get(0) + ".");
        }
    }

    /** Fails if a later overwrite has started. */
    void requireClaim() throws IOException {
        if (claim != null && !Files.exists(claim)) {
            throw superseded(claim.getParent());
        }
    }

    /** Removes the claim after the new files are published. Fails if a later overwrite has started. */
    void releaseClaim() throws IOException {
        if (claim != null && !Files.deleteIfExists(claim)) {
            throw superseded(claim.getParent());
        }
    }

    static IOException superseded(Object target) {
        return new IOException("Another overwrite or creation of " + target + " overlapped this write, so this write is "
                + "discarded. Run one such write at a time, for example with `sparkd submit --exclusive NAME`.");
    }

    /** Deletes the replaced paths that must not exist while the new files are published. */
    void deleteObstacles(StagedFiles staged) throws IOException {
        if (replaced.contains(output)) {
            Files.deleteIfExists(output.resolve(Names.SUCCESS));
        }
        for (Path path : replaced) {
            // A partition's new files would otherwise follow a link to another table.
            if (staged.directoryNames.contains(output.relativize(path)) && !LocalFiles.isDirectory(path)) {
                Files.deleteIfExists(path);
            }
        }
    }

    /** Deletes as many replaced paths as possible. A commit protocol with fixed names has already replaced some files. */
    void deleteReplaced(StagedFiles staged) throws IOException {
        IOException firstError = null;
        for (int index = replaced.size() - 1; index >= 0; index--) {
            Path path = replaced.get(index);
            if (LocalFiles.isDirectory(path)) {
                LocalFiles.removeIfEmpty(path);
            } else if (!staged.hasFile(output.relativize(path))) {
                try {
                    Files.deleteIfExists(path);
                } catch (IOException error) {
                    firstError = firstError == null ? error : firstError;
                }
            }
        }
        if (firstError != null) {
            throw firstError;
        }
    }

    /** Removes the staged files of the earlier writes and of the superseded overwrites, which may have been killed. Never fails. */
    void removeEarlierStaging() {
        for (Path entry : earlierStaging) {
            AbandonedWrites.removeUncommitted(entry);
            if (Names.of(entry.getParent()).equals(Names.TEMPORARY)) {
                LocalFiles.removeIfEmpty(entry.getParent());
            }
        }
        for (Path other : revoked) {
            String otherNumber = Names.of(other).substring(Names.CLAIM_PREFIX.length());
            // The claim of a static partition is in the partition's directory, and its staging directory is in the table.
            AbandonedWrites.removeStaging(other.getParent(), otherNumber);
            AbandonedWrites.removeStaging(output, otherNumber);
        }
    }

    /** Never fails. */
    void abort() {
        if (claim != null) {
            claim.toFile().delete();
        }
    }
}
