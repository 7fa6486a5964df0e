package sparkd.comet;

import org.apache.spark.sql.catalyst.plans.JoinType;
import org.apache.spark.sql.catalyst.plans.LeftOuter$;
import org.apache.spark.sql.catalyst.plans.RightOuter$;
import org.apache.spark.sql.execution.SparkPlan;
import org.apache.spark.sql.execution.exchange.Exchange;
import org.apache.spark.sql.execution.joins.SortMergeJoinExec;
import sparkd.common.Scala;

/**
 * Finds the sort-merge joins for which Comet assumes a wrong order of the output. It then omits a later sort, or repeats a group.
 *
 * Comet assumes the order of one input, followed by the order of the other input. That holds only if the join keys determine both orders.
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
        // Among the rows of one key, the condition can give some a match and others NULL.
        if (isOneSidedOuter(join.joinType()) && join.condition().isDefined()) {
            return "The outer sort-merge join has a condition besides its keys";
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

    private static boolean isOneSidedOuter(JoinType type) {
        return type == LeftOuter$.MODULE$ || type == RightOuter$.MODULE$;
    }
}
