package sparkd.writes;

import java.nio.file.Path;

/** The facts about a write that only Spark's query plan has. */
interface WritePlan {
    /** Returns whether Spark adds the rows to the existing rows. */
    boolean isAppend();

    /** Returns whether the program has requested an append. Spark turns an append that creates a table into an overwrite. */
    boolean isRequestedAsAppend();

    /** Returns the directory that receives all rows: the output, or the directory of a static partition. */
    Path target();

    /** Returns whether the write belongs to a batch, and not to a stream's foreachBatch or to a Connect server. */
    boolean isBatch();

    /** Returns the file format and the columns. Only the rows of writes with equal layouts can be equal. */
    String layout();

    InputFiles inputs();

    RowReader reader();
}
