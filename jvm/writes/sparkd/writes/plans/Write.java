package sparkd.writes.plans;

import org.apache.spark.sql.catalyst.util.CaseInsensitiveMap;

/**
 * A command that changes rows.
 *
 * @param options the options of the DataFrame writer
 * @param stagedOutput the location of the commit protocol's output, or null if the command can have an effect before the commit
 */
public record Write(Target target, Effect effect, CaseInsensitiveMap<String> options, String stagedOutput) {
    /** What happens if the program runs again after the write. */
    public enum Effect {
        /** The second write has the same result, and no earlier row of the target remains. */
        REPLACES_ALL,
        /** The second write has the same result. */
        REPEATABLE,
        /** Delta Lake skips the second write, because the program has identified the transaction. */
        TRANSACTION,
        /** The second write changes the rows again, or it fails or does nothing because the target exists. */
        UNREPEATABLE
    }

    public boolean isUnrepeatable() {
        return effect == Effect.UNREPEATABLE || effect == Effect.TRANSACTION;
    }
}
