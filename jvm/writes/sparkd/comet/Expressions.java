package sparkd.comet;

import java.util.stream.Stream;
import org.apache.spark.sql.catalyst.expressions.ArrayContains;
import org.apache.spark.sql.catalyst.expressions.Cast;
import org.apache.spark.sql.catalyst.expressions.ConditionalExpression;
import org.apache.spark.sql.catalyst.expressions.ConvertTimezone;
import org.apache.spark.sql.catalyst.expressions.Expression;
import org.apache.spark.sql.catalyst.expressions.GetTimeField;
import org.apache.spark.sql.catalyst.expressions.LeafExpression;
import org.apache.spark.sql.catalyst.expressions.MakeTimestamp;
import org.apache.spark.sql.catalyst.expressions.PlanExpression;
import org.apache.spark.sql.catalyst.expressions.Remainder;
import org.apache.spark.sql.catalyst.expressions.TimeZoneAwareExpression;
import org.apache.spark.sql.catalyst.expressions.ToPrettyString;
import org.apache.spark.sql.catalyst.expressions.UTCTimestamp;
import org.apache.spark.sql.catalyst.expressions.UnaryExpression;
import org.apache.spark.sql.catalyst.expressions.UnixTime;
import org.apache.spark.sql.catalyst.expressions.aggregate.AggregateExpression;
import org.apache.spark.sql.types.BinaryType;
import org.apache.spark.sql.types.DataType;
import org.apache.spark.sql.types.DecimalType;
import org.apache.spark.sql.types.DoubleType;
import org.apache.spark.sql.types.FloatType;
import org.apache.spark.sql.types.StringType;
import org.apache.spark.sql.types.TimestampType;
import sparkd.common.Scala;

/** Finds the expressions whose results differ in Comet, although Comet would run them. */
final class Expressions {
    private Expressions() {}

    /** Returns why Spark must evaluate an expression, or null. */
    static String check(Expression expression) {
        if (usesZoneRules(expression)) {
            return expression.prettyName() + " needs Java's time zone database, because its zone is not a fixed offset such as UTC";
        }
        if (expression instanceof Cast) {
            return checkCast(inputType(expression), expression.dataType());
        }
        if (expression instanceof Remainder && hasNegativeScale((Remainder) expression)) {
            return "Comet's remainder is wrong for some decimals with a negative scale";
        }
        if (needsColumn(expression) && expression.exists(part -> part instanceof ConditionalExpression || part instanceof PlanExpression)) {
            return expression.prettyName() + " fails in Comet if a condition or a subquery gives it one value for a whole batch";
        }
        if (expression instanceof AggregateExpression && filtersComputedArgument((AggregateExpression) expression)) {
            return "Comet computes an aggregate's argument for the rows that its FILTER drops, and can fail on them";
        }
        return null;
    }

    private static boolean needsColumn(Expression expression) {
        return expression instanceof GetTimeField || expression instanceof UnixTime || expression instanceof ArrayContains;
    }

    private static boolean filtersComputedArgument(AggregateExpression aggregate) {
        return aggregate.filter().isDefined()
                && !Scala.callForList(aggregate.aggregateFunction(), "children").stream().allMatch(LeafExpression.class::isInstance);
    }

    private static String checkCast(DataType from, DataType to) {
        if (has(from, BinaryType.class) && has(to, StringType.class)) {
            return "A cast from binary to string must keep invalid UTF-8";
        }
        if (has(from, StringType.class) && has(to, TimestampType.class)) {
            return "A cast from string to timestamp needs Java's time zone database, because the string can name a zone";
        }
        if (has(from, StringType.class) && has(to, DecimalType.class)) {
            return "A cast from string to decimal must round a number with more than 38 digits";
        }
        if ((has(from, FloatType.class) || has(from, DoubleType.class)) && has(to, StringType.class)) {
            return "A cast from a floating-point number to string must print the same digits as Java";
        }
        return null;
    }

    private static boolean hasNegativeScale(Remainder remainder) {
        return Stream.of(remainder.left().dataType(), remainder.right().dataType())
                .anyMatch(type -> type instanceof DecimalType && ((DecimalType) type).scale() < 0);
    }

    /** Comet's own database can be older or newer than Java's, and has no daylight saving time after 2099. */
    private static boolean usesZoneRules(Expression expression) {
        boolean namesZone = expression instanceof UTCTimestamp
                || expression instanceof ConvertTimezone
                || expression instanceof MakeTimestamp && ((MakeTimestamp) expression).timezone().isDefined();
        if (namesZone) {
            return true;
        }
        if (!(expression instanceof TimeZoneAwareExpression)) {
            return false;
        }
        TimeZoneAwareExpression aware = (TimeZoneAwareExpression) expression;
        if (aware.timeZoneId().isEmpty() || aware.zoneId().getRules().isFixedOffset()) {
            return false;
        }
        // These two expressions have a zone whatever their types are.
        if (expression instanceof Cast || expression instanceof ToPrettyString) {
            return has(inputType(expression), TimestampType.class) || has(expression.dataType(), TimestampType.class);
        }
        return true;
    }

    private static DataType inputType(Expression expression) {
        return ((UnaryExpression) expression).child().dataType();
    }

    /** Returns whether a type, or a type nested in it, has a class. */
    static boolean has(DataType type, Class<? extends DataType> wanted) {
        return type.existsRecursively(wanted::isInstance);
    }
}
