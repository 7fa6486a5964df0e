import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.apache.commons.lang3.exception.ExceptionUtils;
import org.apache.spark.sql.SparkSessionExtensions;
import org.apache.spark.sql.SparkSessionExtensionsProvider;
import org.apache.spark.sql.catalyst.InternalRow;
import org.apache.spark.sql.catalyst.expressions.Ascending$;
import org.apache.spark.sql.catalyst.expressions.Attribute;
import org.apache.spark.sql.catalyst.expressions.Expression;
import org.apache.spark.sql.catalyst.expressions.NullsFirst$;
import org.apache.spark.sql.catalyst.expressions.SortOrder;
import org.apache.spark.sql.catalyst.expressions.XxHash64;
import org.apache.spark.sql.catalyst.plans.logical.GlobalLimit;
import org.apache.spark.sql.catalyst.plans.logical.LocalLimit;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.catalyst.plans.logical.Offset;
import org.apache.spark.sql.catalyst.plans.logical.Project;
import org.apache.spark.sql.catalyst.plans.logical.Sort;
import org.apache.spark.sql.catalyst.plans.logical.WithCTE;
import org.apache.spark.sql.catalyst.rules.Rule;
import org.apache.spark.sql.catalyst.util.ArrayData;
import org.apache.spark.sql.catalyst.util.MapData;
import org.apache.spark.sql.classic.SparkSession;
import org.apache.spark.sql.execution.ColumnarRule;
import org.apache.spark.sql.execution.FileSourceScanExec;
import org.apache.spark.sql.execution.QueryExecution;
import org.apache.spark.sql.execution.SQLExecution;
import org.apache.spark.sql.execution.SortExec;
import org.apache.spark.sql.execution.SparkPlan;
import org.apache.spark.sql.execution.adaptive.AdaptiveSparkPlanExec;
import org.apache.spark.sql.execution.adaptive.QueryStageExec;
import org.apache.spark.sql.types.ArrayType;
import org.apache.spark.sql.types.DataType;
import org.apache.spark.sql.types.MapType;
import org.apache.spark.sql.types.StructType;
import scala.Option;
import scala.collection.immutable.Seq;
import scala.jdk.javaapi.CollectionConverters;
import scala.runtime.BoxedUnit;

/** Runs the SQL of each JSON request on stdin, and writes one JSON response to stdout. See server.py. */
public class QueryServer implements SparkSessionExtensionsProvider {
    /** A value other than 0 selects another order in which each scan returns its rows. */
    private static final String ROW_ORDER = "spark.test.rowOrder";

    public record Request(String action, String sql, Map<String, String> settings) {}

    public static class Response {
        public String error = "";
        public List<List<Object>> rows = new ArrayList<>();
        public List<String> types = new ArrayList<>();
        public List<Integer> sortColumns = new ArrayList<>();
        public Set<String> operators = new TreeSet<>();
    }

    public static void main(String[] arguments) throws IOException {
        PrintStream output = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        System.setOut(System.err);
        SparkSession session = SparkSession.builder().getOrCreate();
        session.sparkContext().setLogLevel("OFF");
        ObjectMapper json = new ObjectMapper();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            Request request = json.readValue(line, Request.class);
            if (request.action().equals("reset")) {
                session.sessionState().catalog().reset();
                session = session.newSession();
                SparkSession.setActiveSession(session);
            }
            output.println(json.writeValueAsString(respond(session, request)));
        }
        session.stop();
    }

    private static Response respond(SparkSession session, Request request) {
        Map<String, String> previous = CollectionConverters.asJava(session.conf().getAll());
        request.settings().forEach(session.conf()::set);
        Response response = new Response();
        try {
            if (request.action().equals("execute")) {
                session.sql(request.sql());
            } else if (request.action().startsWith("query")) {
                runQuery(session.sql(request.sql()).queryExecution(), request.action().equals("query if native"), response);
            }
        } catch (Throwable error) {
            response.error = error + " Root cause: " + ExceptionUtils.getRootCause(error);
        }
        for (String key : request.settings().keySet()) {
            if (previous.containsKey(key)) {
                session.conf().set(key, previous.get(key));
            } else {
                session.conf().unset(key);
            }
        }
        return response;
    }

    private static void runQuery(QueryExecution query, boolean needsNativePlan, Response response) {
        addOperators(query.executedPlan(), response.operators);
        if (needsNativePlan && response.operators.stream().noneMatch(name -> name.startsWith("Comet"))) {
            return;
        }
        StructType schema = query.analyzed().schema();
        for (InternalRow row : SQLExecution.withNewExecutionId(query, Option.empty(), () -> query.executedPlan().executeCollect())) {
            response.rows.add(renderRow(row, schema));
        }
        List.of(schema.fields()).forEach(field -> response.types.add(field.dataType().typeName()));
        response.sortColumns = findSortColumns(query.analyzed());
        response.operators.clear();
        addOperators(query.executedPlan(), response.operators);
    }

    private static void addOperators(SparkPlan plan, Set<String> names) {
        names.add(plan.getClass().getSimpleName());
        List<SparkPlan> inputs = new ArrayList<>(CollectionConverters.asJava(plan.children()));
        inputs.addAll(CollectionConverters.asJava(plan.subqueries()));
        if (plan instanceof AdaptiveSparkPlanExec adaptive) {
            inputs.add(adaptive.executedPlan());
        } else if (plan instanceof QueryStageExec stage) {
            inputs.add(stage.plan());
        }
        inputs.forEach(input -> addOperators(input, names));
    }

    /** Returns the positions of the leading keys of a query's ORDER BY, as far as they are among its columns. */
    private static List<Integer> findSortColumns(LogicalPlan query) {
        LogicalPlan plan = query;
        while (plan instanceof GlobalLimit || plan instanceof LocalLimit || plan instanceof Offset || plan instanceof Project
                || plan instanceof WithCTE) {
            plan = plan.children().last();
        }
        List<Integer> positions = new ArrayList<>();
        if (plan instanceof Sort sort && sort.global()) {
            for (SortOrder key : CollectionConverters.asJava(sort.order())) {
                int position = query.output().indexWhere((Attribute column) -> column.semanticEquals(key.child()));
                if (position < 0) {
                    break;
                }
                positions.add(position);
            }
        }
        return positions;
    }

    private static List<Object> renderRow(InternalRow row, StructType schema) {
        List<Object> values = new ArrayList<>();
        for (int index = 0; index < schema.size(); index++) {
            DataType type = schema.fields()[index].dataType();
            values.add(row.isNullAt(index) ? null : render(row.get(index, type), type));
        }
        return values;
    }

    private static List<Object> renderArray(ArrayData array, DataType type) {
        List<Object> values = new ArrayList<>();
        for (int index = 0; index < array.numElements(); index++) {
            values.add(array.isNullAt(index) ? null : render(array.get(index, type), type));
        }
        return values;
    }

    /** Returns Spark's internal value as text, or as a list. A date is therefore a number of days. */
    private static Object render(Object value, DataType type) {
        if (type instanceof StructType struct) {
            return renderRow((InternalRow) value, struct);
        }
        if (type instanceof ArrayType array) {
            return renderArray((ArrayData) value, array.elementType());
        }
        if (type instanceof MapType map) {
            MapData entries = (MapData) value;
            return List.of(renderArray(entries.keyArray(), map.keyType()), renderArray(entries.valueArray(), map.valueType()));
        }
        return value instanceof byte[] bytes ? HexFormat.of().formatHex(bytes) : value.toString();
    }

    @Override
    public BoxedUnit apply(SparkSessionExtensions extensions) {
        extensions.injectColumnar(session -> new ColumnarRule() {
            @Override
            public Rule<SparkPlan> preColumnarTransitions() {
                return new Rule<>() {
                    @Override
                    public SparkPlan apply(SparkPlan plan) {
                        long seed = Long.parseLong(session.conf().get(ROW_ORDER, "0"));
                        return seed == 0 ? plan : reorderScans(plan, seed);
                    }
                };
            }
        });
        return BoxedUnit.UNIT;
    }

    private static SparkPlan reorderScans(SparkPlan plan, long seed) {
        if (!(plan instanceof FileSourceScanExec)) {
            return plan.mapChildren(child -> reorderScans(child, seed));
        }
        Expression hash = new XxHash64(toSeq(List.copyOf(CollectionConverters.asJava(plan.output()))), seed);
        SortOrder key = new SortOrder(hash, Ascending$.MODULE$, NullsFirst$.MODULE$, toSeq(List.of()));
        return new SortExec(toSeq(List.of(key)), false, plan, 0);
    }

    private static <T> Seq<T> toSeq(List<T> elements) {
        return CollectionConverters.asScala(elements).toSeq();
    }
}
