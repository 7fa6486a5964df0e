package sparkd.writes;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * The part of a write that replaces a directory's content. It does nothing for an append.
 *
 * The commit deletes only the files that existed at the write's start, so a concurrent append keeps its rows. Two overlapping overwrites
 * would both keep their rows too. Each one therefore creates a claim file and deletes all other claims, and commits only with its claim.
 * A dynamic overwrite needs no claim, because Spark replaces its partitions completely. It deletes the other claims in its commit.
 */
final class Overwrite {
    static final String KEY = "spark.ha.deferOverwrite";

    private final Path output;
    private final WritePlan plan;
    private final Attempt attempt;
    private final boolean isDynamic;
    /** This is null for an append, for a dynamic overwrite, and for a write whose plan is unknown. */
    private final Path claim;
    /** The paths that the commit deletes, with each directory before its content. */
    private final List<Path> replaced = new ArrayList<>();
    /** The claims of other overwrites that this write has deleted. */
    private final List<Path> revoked = new ArrayList<>();

    Overwrite(Path output, int number, WritePlan plan, Attempt attempt) {
        this.output = output;
        this.plan = plan;
        this.attempt = attempt;
        this.isDynamic = plan != null && Names.isSparkStaging(output);
        this.claim = plan == null || plan.isAppend() || isDynamic ? null : plan.target().resolve(Names.CLAIM_PREFIX + number);
    }

    /** Claims the write's target, and lists the content of the replaced directories. */
    void start(StagingDirectory staging, List<Path> directories) throws IOException {
        if (claim != null) {
            staging.createDirectories(claim.getParent());
            Files.createFile(claim);
            // An overwrite that has lost its claim withdraws its files. Any other has published all its files before the listing below.
            deleteOtherClaims();
        }
        for (Path directory : directories) {
            replaced.add(directory);
            replaced.addAll(LocalFiles.listTree(directory, Names::isUncommitted));
        }
        requireWritable();
        checkOwnInput(directories);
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
        if (!isDynamic || staged.dataNames().isEmpty()) {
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

    /** Checks a write that reads its own target. After an interrupted commit, it would make the incomplete rows permanent. */
    private void checkOwnInput(List<Path> directories) throws IOException {
        if (directories.isEmpty()) {
            return;
        }
        List<Path> interrupted = LocalFiles.list(output, Names.COMMITTING_PREFIX + "*");
        replaced.stream().filter(Names::isCommitting).forEach(interrupted::add);
        if (!interrupted.isEmpty() && (plan == null || plan.inputs().hasFileBelow(directories))) {
            throw new IOException("This overwrite reads its own target, but the commit of another write to " + output + " is incomplete, "
                    + "so rows may be missing or repeated there. Write the rows again from their source, or repair the table and delete "
                    + interrupted.get(0) + ".");
        }
        if (attempt.isRepetition() && plan != null && plan.inputs().hasFileBelow(directories)) {
            attempt.notices.warn("Attempt " + attempt.number + " overwrites " + output + " with a query that reads that directory. If an "
                    + "earlier attempt has committed this overwrite, the query's change is applied twice.");
        }
    }

    /** Fails if a later overwrite has started. */
    void requireClaim() throws IOException {
        if (claim != null && !Files.exists(claim)) {
            throw superseded();
        }
    }

    /** Removes the claim after the new files are published. Fails if a later overwrite has started. */
    void releaseClaim() throws IOException {
        if (claim != null && !Files.deleteIfExists(claim)) {
            throw superseded();
        }
    }

    private IOException superseded() {
        return new IOException("Another overwrite or creation of " + claim.getParent() + " overlapped this write, so this write is "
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

    void deleteReplaced() throws IOException {
        for (int index = replaced.size() - 1; index >= 0; index--) {
            Path path = replaced.get(index);
            if (LocalFiles.isDirectory(path)) {
                LocalFiles.removeIfEmpty(path);
            } else {
                Files.deleteIfExists(path);
            }
        }
    }

    /** Removes the staged files of the overwrites that this write has superseded, which may have been killed. Never fails. */
    void removeSuperseded() {
        for (Path other : revoked) {
            String number = Names.of(other).substring(Names.CLAIM_PREFIX.length());
            // The claim of a static partition is in the partition's directory, and its staging directory is in the table.
            AbandonedWrites.removeStaging(other.getParent(), number);
            AbandonedWrites.removeStaging(output, number);
        }
    }

    /** Never fails. */
    void abort() {
        if (claim != null) {
            claim.toFile().delete();
        }
    }
}
