package sparkd.comet;

import org.apache.spark.sql.execution.SparkPlan;
import org.apache.spark.sql.execution.exchange.Exchange;
import org.apache.spark.sql.execution.joins.SortMergeJoinExec;
import sparkd.common.Scala;

/**
 * Finds the sort-merge joins for which Comet assumes a wrong order of the output. It then omits a later sort.
 *
 * Comet assumes the order of one input, followed by the order of the other input. That is wrong if the second order has more keys than
 * the join.
 * Source: apache/datafusion-comet, pull request 7942.
 */
final class MergeJoins {
    private MergeJoins() {}

    /** Returns why Spark must run a join, or null. */
    static String check(SortMergeJoinExec join) {
        int keyCount = Scala.callForList(join, "leftKeys").size();
        if (hasLongerOrder(join, keyCount)) {
            return "An input of the sort-merge join is sorted by more than the join keys";
        }
        return null;
    }

    /**
     * Returns whether any operator down to the next exchanges has an order with more than `keyCount` keys. Comet can assume an order that
     * Spark has lost on the way up. After a stage has finished, some of these operators are already Comet's.
     */
    private static boolean hasLongerOrder(SparkPlan operator, int keyCount) {
        if (operator instanceof Exchange) {
            return false;
        }
        if (Scala.callForList(operator, "outputOrdering").size() > keyCount) {
            return true;
        }
        return Scala.<SparkPlan>callForList(operator, "children").stream().anyMatch(child -> hasLongerOrder(child, keyCount));
    }
}
