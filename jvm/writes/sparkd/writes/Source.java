package sparkd.writes;

import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** An input file as a receipt records it. Its names are hashes, which keep private paths out of a shared table. */
final class Source {
    /** How the sources of a write relate to the sources of an earlier write. */
    enum Relation {
        /** The write has read all the earlier write's files again. This includes an earlier write that read no files. */
        SAME,
        /** Both writes have read files, but no common file. */
        OTHER,
        /** The write has not read some of the earlier write's files, or those files have changed. */
        MIXED
    }

    /** This time stands for a file that cannot change, or whose modification time is meaningless. */
    static final long NO_TIME = 0;

    public String name;
    /** For an intermediate result of the attempt, a name that the next attempt's result also has. It is null for any other file. */
    public String alias;
    public long modifiedMs;

    /** Compares the sources of a write with those of an earlier write. `startedMs` is the start of the current attempt. */
    static Relation compare(List<Source> sources, long startedMs, Receipt earlier) {
        Map<String, Source> byName = new HashMap<>();
        Set<String> aliases = new HashSet<>();
        for (Source source : sources) {
            byName.put(source.name, source);
            aliases.add(source.alias);
        }
        int common = 0;
        int unchanged = 0;
        for (Source before : earlier.sources) {
            Source now = byName.get(before.name);
            if (before.alias != null && aliases.contains(before.alias)) {
                common++;
                unchanged++;
            } else if (now != null) {
                boolean isDownloadedByEachAttempt = before.modifiedMs >= earlier.startedMs && now.modifiedMs >= startedMs;
                common++;
                unchanged += now.modifiedMs == before.modifiedMs || isDownloadedByEachAttempt ? 1 : 0;
            }
        }
        if (unchanged == earlier.sources.size()) {
            return Relation.SAME;
        }
        return common == 0 && !sources.isEmpty() ? Relation.OTHER : Relation.MIXED;
    }
}
