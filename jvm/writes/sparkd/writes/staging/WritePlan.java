package sparkd.writes.staging;

import java.io.IOException;
import java.nio.file.Path;
import org.apache.spark.sql.SaveMode;

/** The facts about a write that only Spark's query plan has. */
interface WritePlan {
    SaveMode mode();

    /** Returns the directory that receives all rows: the output, or the directory of a static partition. */
    Path target();

    /** Returns whether the write replaces all rows in `target`. A dynamic overwrite does not. */
    boolean replacesTarget();

    /** Returns whether the write's query may read rows in `target`. */
    boolean readsTarget() throws IOException;
}
