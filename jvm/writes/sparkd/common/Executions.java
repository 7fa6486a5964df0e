package sparkd.common;

import org.apache.spark.SparkContext;
import org.apache.spark.SparkContext$;
import org.apache.spark.sql.execution.QueryExecution;
import org.apache.spark.sql.execution.SQLExecution;
import scala.Option;

/** Finds the plans that Spark SQL executes. */
public final class Executions {
    private Executions() {}

    /** Returns the innermost command or query that this thread executes, or null. */
    public static QueryExecution current() {
        Option<SparkContext> context = SparkContext$.MODULE$.getActive();
        String id = context.isDefined() ? context.get().getLocalProperty(SQLExecution.EXECUTION_ID_KEY()) : null;
        return id == null ? null : SQLExecution.getQueryExecution(Long.parseLong(id));
    }
}
