package sparkd.writes;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.apache.spark.sql.Dataset;
import org.apache.spark.sql.Row;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.execution.datasources.FileFormat;
import org.apache.spark.sql.sources.DataSourceRegister;
import org.apache.spark.sql.types.DataType;
import org.apache.spark.sql.types.DataTypes;
import org.apache.spark.sql.types.StructField;
import org.apache.spark.sql.types.StructType;

/** Reads a write's files with Spark jobs, using the write's format, options and columns. */
final class SparkRowReader implements RowReader {
    /** These formats return exactly the written values. Any format outside both lists could return equal values for different rows. */
    private static final List<String> EXACT_FORMATS = Arrays.asList("parquet", "orc", "avro", "text");
    /** These formats must parse their rows, which can fail. */
    private static final List<String> PARSED_FORMATS = Arrays.asList("csv", "json", "xml");
    /** This column has the text of a row that Spark cannot parse. */
    private static final String UNPARSED = "_sparkd_unparsed";
    /** The default formats omit the microseconds. */
    private static final String JSON_OPTIONS =
            "map('timestampFormat', 'yyyy-MM-dd HH:mm:ss.SSSSSSXXX', 'timestampNTZFormat', 'yyyy-MM-dd HH:mm:ss.SSSSSS')";

    private final SparkSession session = Scala.call(SparkSession.active(), "cloneSession");
    /** The short name of a format of Spark, or an empty string for any other format. */
    private final String format;
    private final Map<String, String> options = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    private final StructType schema;
    private final int partitionColumns;

    SparkRowReader(FileFormat fileFormat, scala.collection.Map<String, String> writeOptions, StructType schema, int partitionColumns) {
        boolean isOfSpark = fileFormat instanceof DataSourceRegister && fileFormat.getClass().getName().startsWith("org.apache.spark.sql.");
        this.format = isOfSpark ? ((DataSourceRegister) fileFormat).shortName() : "";
        this.schema = schema;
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
        options.put("multiLine", String.valueOf(!format.equals("json")));
        if (format.equals("json")) {
            options.putIfAbsent("lineSep", "\n"); // Spark requires this option with an encoding.
        }
        // Spark would otherwise start a task to list each file.
        session.conf().set("spark.sql.sources.parallelPartitionDiscovery.threshold", String.valueOf(Integer.MAX_VALUE));
    }

    private boolean isReadable() {
        return EXACT_FORMATS.contains(format) || PARSED_FORMATS.contains(format);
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
        if (columns.isEmpty() || !isReadable()) {
            return constant;
        }
        Row results = read(files, columns).selectExpr(conditions.toArray(new String[0])).collectAsList().get(0);
        for (int index = 0; index < columns.size(); index++) {
            if (Boolean.TRUE.equals(results.get(index))) {
                constant.add(columns.get(index));
            }
        }
        return constant;
    }

    @Override
    public Digest digest(List<Path> files, Set<Integer> ignoredColumns) {
        if (!isReadable()) {
            return Digest.UNREADABLE;
        }
        Row total = readAsText(files, ignoredColumns)
                .selectExpr("count(*)", "sum(CAST(xxhash64(text) AS DECIMAL(28, 0)))", "count(unparsed)")
                .collectAsList().get(0);
        return total.getLong(2) > 0 ? Digest.UNREADABLE : new Digest(total.getLong(0), String.valueOf(total.get(1)));
    }

    @Override
    public boolean shareRow(List<Path> files, List<Path> otherFiles, Set<Integer> ignoredColumns) {
        // Among billions of rows, 64-bit hashes would collide.
        String hash = "unhex(sha2(text, 256)) AS hash";
        Dataset<Row> hashes = readAsText(files, ignoredColumns).selectExpr(hash);
        return !hashes.join(readAsText(otherFiles, ignoredColumns).selectExpr(hash), "hash", "left_semi").isEmpty();
    }

    /** Returns the columns `unparsed` and `text`, which has a row's partition and values. Spark's hashes ignore nulls, and reject maps. */
    private Dataset<Row> readAsText(List<Path> files, Set<Integer> ignoredColumns) {
        List<String> fields = new ArrayList<>();
        fields.add("regexp_extract(input_file_name(), '((/[^/]+){" + partitionColumns + "})/[^/]+$', 1) AS directory");
        for (int column = 0; column < schema.length(); column++) {
            // Spark rejects a query that reads only the column of unparsed rows.
            fields.add(ignoredColumns.contains(column) ? "isnull(" + nameOf(column) + ")" : nameOf(column));
        }
        String text = "to_json(struct(" + String.join(", ", fields) + "), " + JSON_OPTIONS + ") AS text";
        String unparsed = PARSED_FORMATS.contains(format) ? nameOf(schema.length()) : "NULL";
        return read(files, new ArrayList<>()).selectExpr(text, unparsed + " AS unparsed");
    }

    /**
     * Returns the rows with generated column names, so that no user's name appears in an expression.
     * Spark cannot parse all values that it writes to CSV and JSON, so their columns are strings, except for `typedColumns`.
     */
    private Dataset<Row> read(List<Path> files, List<Integer> typedColumns) {
        boolean keepsText = format.equals("csv") || format.equals("json");
        StructType readSchema = new StructType();
        for (int column = 0; column < schema.length(); column++) {
            StructField field = schema.fields()[column];
            boolean isText = keepsText && !typedColumns.contains(column);
            readSchema = readSchema.add(field.name(), isText ? DataTypes.StringType : field.dataType());
        }
        if (PARSED_FORMATS.contains(format)) {
            readSchema = readSchema.add(UNPARSED, DataTypes.StringType);
        }
        String[] paths = files.stream().map(file -> LocalFiles.toHadoop(file).toString()).toArray(String[]::new);
        String[] names = IntStream.range(0, readSchema.length()).mapToObj(SparkRowReader::nameOf).toArray(String[]::new);
        return session.read().format(format).options(options).schema(readSchema).load(paths).toDF(names);
    }

    private static String nameOf(int column) {
        return "c" + column;
    }
}
