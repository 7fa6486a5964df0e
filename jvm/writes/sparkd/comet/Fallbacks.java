package sparkd.comet;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.apache.hadoop.fs.FileStatus;
import org.apache.spark.SparkContext;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.SparkSessionExtensions;
import org.apache.spark.sql.SparkSessionExtensionsProvider;
import org.apache.spark.sql.catalyst.expressions.Expression;
import org.apache.spark.sql.catalyst.rules.Rule;
import org.apache.spark.sql.catalyst.trees.TreeNodeTag;
import org.apache.spark.sql.execution.ColumnarRule;
import org.apache.spark.sql.execution.FileSourceScanExec;
import org.apache.spark.sql.execution.SparkPlan;
import org.apache.spark.sql.execution.datasources.parquet.ParquetFileFormat;
import org.apache.spark.sql.execution.joins.SortMergeJoinExec;
import org.apache.spark.sql.types.ArrayType;
import org.apache.spark.sql.types.TimestampType;
import scala.runtime.BoxedUnit;
import sparkd.common.Scala;

/**
 * Keeps a scan or a join in Spark if Comet would return other results, or would bypass sparkd's checks. The operators above it then also
 * stay there.
 *
 * Spark applies the extensions in their order, so this class must precede Comet's extension.
 */
public class Fallbacks implements SparkSessionExtensionsProvider {
    private static final List<String> NATIVE_SCHEMES = Arrays.asList("file", "s3a");
    /**
     * Comet converts no operator with this tag, unless a program turns off spark.comet.exec.makeDate.operatorFallback.enabled. Despite its
     * name, the tag applies to every kind of operator.
     */
    private static final TreeNodeTag<String> SPARK_EVALUATION = new TreeNodeTag<>("comet.makeDateSparkEvaluation");

    @Override
    public BoxedUnit apply(SparkSessionExtensions extensions) {
        // Comet converts an adaptive plan before its stages exist, and any other plan in a columnar rule.
        extensions.injectQueryStagePrepRule(MarkOperators::new);
        extensions.injectColumnar(session -> new ColumnarRule() {
            @Override
            public Rule<SparkPlan> preColumnarTransitions() {
                return new MarkOperators(session);
            }
        });
        return BoxedUnit.UNIT;
    }

    private static class MarkOperators extends Rule<SparkPlan> {
        private final SparkContext context;

        MarkOperators(SparkSession session) {
            context = session.sparkContext();
        }

        @Override
        public SparkPlan apply(SparkPlan plan) {
            List<SparkPlan> operators = Scala.nodesOf(plan);
            String planReason = findDifferingExpression(operators);
            for (SparkPlan operator : operators) {
                if (operator instanceof FileSourceScanExec) {
                    addReason(operator, planReason != null ? planReason : checkFiles((FileSourceScanExec) operator));
                } else if (operator instanceof SortMergeJoinExec) {
                    keepInSpark(operator, MergeJoins.check((SortMergeJoinExec) operator));
                }
            }
            return plan;
        }

        /** Returns why Spark must read a scan's files, or null. */
        private String checkFiles(FileSourceScanExec scan) {
            if (scan.relation().fileFormat().getClass() != ParquetFileFormat.class) {
                return null; // Comet reads no other format.
            }
            if (scan.requiredSchema().existsRecursively(type -> type instanceof ArrayType && Expressions.has(type, TimestampType.class))) {
                return "In Parquet's legacy format for arrays, Comet misreads timestamps before 1677 and after 2262";
            }
            String jobDirectory = context.isLocal() ? null : context.conf().get("spark.executorEnv.SPARKD_JOB_DIR", null);
            List<FileStatus> files = ScannedFiles.list(scan);
            for (FileStatus file : files) {
                String scheme = file.getPath().toUri().getScheme();
                if (!NATIVE_SCHEMES.contains(scheme)) {
                    return "Only Spark reads files with the scheme " + scheme;
                }
                if (jobDirectory != null && file.getPath().toUri().getPath().startsWith(jobDirectory + "/")) {
                    return "Only Spark reads an executor's copy of the job's own files";
                }
            }
            return LegacyDates.check(scan, files);
        }
    }

    private static String findDifferingExpression(List<SparkPlan> operators) {
        List<Expression> expressions = new ArrayList<>();
        for (SparkPlan operator : operators) {
            Scala.<Expression>callForList(operator, "expressions").forEach(root -> expressions.addAll(Scala.nodesOf(root)));
        }
        for (Expression expression : expressions) {
            String reason = Expressions.check(expression);
            if (reason != null) {
                return reason;
            }
        }
        return null;
    }

    /** Comet does not convert a file scan that has a reason, and shows the reason in the extended plan. */
    private static void addReason(SparkPlan scan, String reason) {
        if (reason != null) {
            Object reasons = new scala.collection.immutable.Set.Set1<>(reason);
            Scala.call(cometObject("CometSparkSessionExtensions"), "withFallbackReasons", scan, reasons);
        }
    }

    private static void keepInSpark(SparkPlan operator, String reason) {
        if (reason != null) {
            operator.setTagValue(SPARK_EVALUATION, reason);
        }
    }

    private static Object cometObject(String name) {
        try {
            return Class.forName("org.apache.comet." + name + "$").getField("MODULE$").get(null);
        } catch (ReflectiveOperationException error) {
            throw new IllegalStateException("This release of Comet is not supported. Use the release of the connector comet.", error);
        }
    }
}
