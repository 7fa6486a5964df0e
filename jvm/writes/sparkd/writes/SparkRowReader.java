package sparkd.writes;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.execution.datasources.FileFormat;
import org.apache.spark.sql.execution.datasources.csv.CSVFileFormat;
import org.apache.spark.sql.execution.datasources.json.JsonFileFormat;
import org.apache.spark.sql.types.DataType;
import org.apache.spark.sql.types.DataTypes;
import org.apache.spark.sql.types.StructType;

/** Reads a write's files with Spark jobs, using the write's format, options and columns. */
final class SparkRowReader implements RowReader {
    /** This column keeps the text of a row that Spark cannot parse, so that different rows do not both become nulls. */
    private static final String UNPARSED = "_sparkd_unparsed";
    /** The default formats omit the microseconds. */
    private static final String JSON_OPTIONS =
            "map('timestampFormat', 'yyyy-MM-dd HH:mm:ss.SSSSSSXXX', 'timestampNTZFormat', 'yyyy-MM-dd HH:mm:ss.SSSSSS')";

    private final SparkSession session = Scala.call(SparkSession.active(), "cloneSession");
    private final String format;
    private final Map<String, String> options = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    private final StructType schema;
    private final int partitionColumns;

    SparkRowReader(FileFormat format, scala.collection.Map<String, String> writeOptions, StructType dataSchema, int partitionColumns) {
        boolean isParsed = format instanceof CSVFileFormat || format instanceof JsonFileFormat;
        this.format = format.getClass().getName();
        this.schema = isParsed ? dataSchema.add(UNPARSED, DataTypes.StringType) : dataSchema;
        this.partitionColumns = partitionColumns;

        for (scala.collection.Iterator<scala.Tuple2<String, String>> entries = writeOptions.iterator(); entries.hasNext(); ) {
            scala.Tuple2<String, String> entry = entries.next();
            options.put(entry._1(), entry._2());
        }
        options.remove("path");
        options.remove("pathGlobFilter");
        options.put("__globPaths__", "false");
        options.put("recursiveFileLookup", "true"); // This turns off the inference of partition columns.
        options.put("ignoreCorruptFiles", "false");
        options.put("ignoreMissingFiles", "false");
        options.put("mode", "PERMISSIVE");
        options.put("columnNameOfCorruptRecord", UNPARSED);
        options.put("multiLine", String.valueOf(format instanceof CSVFileFormat));
        // Spark would otherwise start a task to list each file.
        session.conf().set("spark.sql.sources.parallelPartitionDiscovery.threshold", String.valueOf(Integer.MAX_VALUE));
    }

    @Override
    public Set<Integer> findConstantTimes(List<Path> files, long fromMs, long toMs) {
        List<Integer> columns = new ArrayList<>();
        List<String> conditions = new ArrayList<>();
        for (int column = 0; column < schema.length(); column++) {
            DataType type = schema.fields()[column].dataType();
            if (type.equals(DataTypes.TimestampType) || type.equals(DataTypes.TimestampNTZType)) {
                String name = nameOf(column);
                columns.add(column);
                conditions.add("count(" + name + ") = count(*) AND min(" + name + ") = max(" + name + ") AND "
                        + "unix_millis(CAST(min(" + name + ") AS TIMESTAMP_LTZ)) BETWEEN " + fromMs + " AND " + toMs);
            }
        }
        Set<Integer> constant = new HashSet<>();
        if (columns.isEmpty()) {
            return constant;
        }
        Row results = read(files).selectExpr(conditions.toArray(new String[0])).collectAsList().get(0);
        for (int index = 0; index < columns.size(); index++) {
            if (Boolean.TRUE.equals(results.get(index))) {
                constant.add(columns.get(index));
            }
        }
        return constant;
    }

    @Override
    public Digest digest(List<Path> files, Set<Integer> ignoredColumns) {
        Dataset<Row> hashes = readAsText(files, ignoredColumns).selectExpr("CAST(xxhash64(text) AS DECIMAL(28, 0)) AS hash");
        Row total = hashes.selectExpr("count(*)", "sum(hash)").collectAsList().get(0);
        return new Digest(total.getLong(0), String.valueOf(total.get(1)));
    }

    @Override
    public boolean shareRow(List<Path> files, List<Path> otherFiles, Set<Integer> ignoredColumns) {
        // Among billions of rows, 64-bit hashes would collide.
        String hash = "unhex(sha2(text, 256)) AS hash";
        Dataset<Row> hashes = readAsText(files, ignoredColumns).selectExpr(hash);
        return !hashes.join(readAsText(otherFiles, ignoredColumns).selectExpr(hash), "hash", "left_semi").isEmpty();
    }

    /** Returns the column `text`, which has each row's partition and values. Spark's hash functions ignore nulls, and reject maps. */
    private Dataset<Row> readAsText(List<Path> files, Set<Integer> ignoredColumns) {
        List<String> fields = new ArrayList<>();
        fields.add("regexp_extract(input_file_name(), '((/[^/]+){" + partitionColumns + "})/[^/]+$', 1) AS directory");
        for (int column = 0; column < schema.length(); column++) {
            if (!ignoredColumns.contains(column)) {
                fields.add(nameOf(column));
            }
        }
        return read(files).selectExpr("to_json(struct(" + String.join(", ", fields) + "), " + JSON_OPTIONS + ") AS text");
    }

    /** Returns the rows with generated column names, so that no user's name appears in an expression. */
    private Dataset<Row> read(List<Path> files) {
        String[] paths = files.stream().map(file -> LocalFiles.toHadoop(file).toString()).toArray(String[]::new);
        String[] names = new String[schema.length()];
        for (int column = 0; column < names.length; column++) {
            names[column] = nameOf(column);
        }
        return session.read().format(format).options(options).schema(schema).load(paths).toDF(names);
    }

    private static String nameOf(int column) {
        return "c" + column;
    }
}
