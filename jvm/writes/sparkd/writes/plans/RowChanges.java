package sparkd.writes.plans;

import java.io.IOException;
import java.util.List;
import org.apache.spark.sql.catalyst.expressions.Alias;
import org.apache.spark.sql.catalyst.expressions.Attribute;
import org.apache.spark.sql.catalyst.expressions.AttributeSet;
import org.apache.spark.sql.catalyst.expressions.Cast;
import org.apache.spark.sql.catalyst.expressions.Expression;
import org.apache.spark.sql.catalyst.expressions.If;
import org.apache.spark.sql.catalyst.expressions.Literal;
import org.apache.spark.sql.catalyst.expressions.objects.AssertNotNull;
import org.apache.spark.sql.catalyst.plans.logical.Expand;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.catalyst.plans.logical.MergeRows;
import org.apache.spark.sql.catalyst.plans.logical.Project;
import org.apache.spark.sql.catalyst.plans.logical.RowLevelWrite;
import org.apache.spark.sql.catalyst.util.RowDeltaUtils;
import org.apache.spark.sql.connector.write.RowLevelOperation;
import org.apache.spark.sql.types.DataTypes;
import scala.Option;
import scala.collection.Iterable;
import sparkd.common.Scala;

/**
 * Decides whether a DELETE, UPDATE or MERGE has the same result when it runs twice.
 *
 * A condition may use the columns of the row that it tests. A new value must not, and no other part of the command may read the target.
 * A MERGE that deletes matched rows must not insert every other row, because its repetition would insert the deleted rows.
 */
final class RowChanges {
    private static final Literal DELETE_OPERATION = new Literal(RowDeltaUtils.DELETE_OPERATION(), DataTypes.IntegerType);

    private final AttributeSet targetColumns;

    private RowChanges(LogicalPlan table) {
        this.targetColumns = table.outputSet();
    }

    /** Inspects Delta Lake's DeleteCommand, UpdateCommand or MergeIntoCommand. */
    static boolean isRepeatableInDelta(LogicalPlan command, Target target) throws IOException {
        if (Sources.subqueryReads(command, target)) {
            return false;
        }
        LogicalPlan table = Scala.call(command, "target");
        RowChanges changes = new RowChanges(table);
        return switch (command.nodeName()) {
            case "UpdateCommand" -> changes.areIndependent(Scala.callForList(command, "updateExpressions"), table);
            case "MergeIntoCommand" -> changes.isRepeatableDeltaMerge(command, target);
            default -> true;
        };
    }

    private boolean isRepeatableDeltaMerge(LogicalPlan merge, Target target) throws IOException {
        // A condition such as `ON false` would not find the rows that the first MERGE has inserted.
        if (!usesTarget(Scala.call(merge, "condition")) || Sources.reads(Scala.call(merge, "source"), target)) {
            return false;
        }
        List<Object> clauses = Scala.callForList(merge, "matchedClauses");
        boolean deletesMatch = clauses.stream().anyMatch(clause -> clause.getClass().getSimpleName().endsWith("DeleteClause"));
        List<Object> inserts = Scala.callForList(merge, "notMatchedClauses");
        if (deletesMatch && inserts.stream().anyMatch(clause -> Scala.<Option<?>>call(clause, "condition").isEmpty())) {
            return false;
        }
        clauses.addAll(Scala.callForList(merge, "notMatchedBySourceClauses"));
        for (Object clause : clauses) {
            for (Object action : Scala.callForList(clause, "resolvedActions")) {
                String column = String.join(".", Scala.<String>callForList(action, "targetColNameParts"));
                if (!isIndependent(Scala.call(action, "expr"), column)) {
                    return false;
                }
            }
        }
        return true;
    }

    /** Inspects the query into which Spark has rewritten a command for a table format such as Iceberg. */
    static boolean isRepeatable(RowLevelWrite write, Target target) throws IOException {
        RowChanges changes = new RowChanges((LogicalPlan) write.table());
        if (Sources.reads(write.query(), target)) {
            return false;
        }
        if (write.operation().command() == RowLevelOperation.Command.MERGE && !changes.usesTarget(write.condition())) {
            return false;
        }
        return Scala.nodesOf(write.query()).stream().allMatch(changes::hasIndependentOutput);
    }

    private boolean hasIndependentOutput(LogicalPlan node) {
        if (node instanceof Project) {
            return areIndependent(Scala.callForList(node, "projectList"), node);
        }
        if (node instanceof Expand) {
            return areIndependentRows(Scala.callForList(node, "projections"), node);
        }
        if (node instanceof MergeRows) {
            List<Object> instructions = Scala.callForList(node, "matchedInstructions");
            List<MergeRows.Instruction> inserts = Scala.callForList(node, "notMatchedInstructions");
            boolean insertsEveryRow = inserts.stream().anyMatch(insert -> insert.condition().equals(Literal.TrueLiteral()));
            if (insertsEveryRow && instructions.stream().anyMatch(instruction -> isDeletion(instruction, node))) {
                return false;
            }
            instructions.addAll(Scala.callForList(node, "notMatchedBySourceInstructions"));
            return instructions.stream().allMatch(instruction -> areIndependentRows(Scala.callForList(instruction, "outputs"), node));
        }
        return true;
    }

    /** A table that rewrites its files gets no row for a deletion. Any other table gets a row with the operation's number. */
    private static boolean isDeletion(Object instruction, LogicalPlan merge) {
        List<Iterable<Expression>> rows = Scala.callForList(instruction, "outputs");
        if (rows.isEmpty()) {
            return true;
        }
        boolean hasOperation = Scala.<Attribute>callForList(merge, "output").get(0).name().equals(RowDeltaUtils.OPERATION_COLUMN());
        return hasOperation && rows.size() == 1 && rows.get(0).head().equals(DELETE_OPERATION);
    }

    private boolean areIndependentRows(List<Iterable<Expression>> rows, LogicalPlan node) {
        return rows.stream().allMatch(row -> areIndependent(Scala.toList(row), node));
    }

    /** Checks the values for the output columns of `node`, which have the same order. */
    private boolean areIndependent(List<Expression> values, LogicalPlan node) {
        List<Attribute> columns = Scala.callForList(node, "output");
        for (int index = 0; index < values.size(); index++) {
            if (!isIndependent(values.get(index), columns.get(index).name())) {
                return false;
            }
        }
        return true;
    }

    /** Returns whether a column keeps its value, or gets a value that does not come from the target. */
    private boolean isIndependent(Expression value, String column) {
        // Spark turns an assignment and its WHERE clause into IF(condition, new value, old value).
        if (unwrap(value) instanceof If choice && isColumn(choice.falseValue(), column)) {
            return isIndependent(choice.trueValue(), column);
        }
        return isColumn(value, column) || !usesTarget(value);
    }

    private boolean usesTarget(Expression expression) {
        return !expression.references().intersect(targetColumns).isEmpty();
    }

    private static boolean isColumn(Expression value, String column) {
        return unwrap(value) instanceof Attribute attribute && attribute.name().equalsIgnoreCase(column);
    }

    /** Removes the expressions with which the analyzer adapts a value to its column. */
    private static Expression unwrap(Expression value) {
        boolean isWrapper = value instanceof Alias || value instanceof Cast || value instanceof AssertNotNull;
        return isWrapper ? unwrap(Scala.call(value, "child")) : value;
    }
}
