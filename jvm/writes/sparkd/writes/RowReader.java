package sparkd.writes;

import java.nio.file.Path;
import java.util.List;
import java.util.Set;

/** Reads files that have one write's layout. A row includes its partition, and a column is identified by its position. */
interface RowReader {
    /** Returns the timestamp columns in which all rows have the same value, if that value lies in the interval. */
    Set<Integer> findConstantTimes(List<Path> files, long fromMs, long toMs);

    /** Returns a digest that does not depend on the rows' order or on their division into files. */
    Digest digest(List<Path> files, Set<Integer> ignoredColumns);

    boolean shareRow(List<Path> files, List<Path> otherFiles, Set<Integer> ignoredColumns);

    /** The number of rows, and the sum of their hashes. */
    final class Digest {
        /** The digest of files whose rows Spark cannot read back. It matches no digest. */
        static final Digest UNREADABLE = new Digest(-1, "");

        final long rows;
        final String sum;

        Digest(long rows, String sum) {
            this.rows = rows;
            this.sum = sum;
        }

        boolean matches(Digest other) {
            return this != UNREADABLE && rows == other.rows && sum.equals(other.sum);
        }
    }
}
