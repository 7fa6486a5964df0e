package sparkd.comet;

import java.io.IOException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ForkJoinPool;
import org.apache.hadoop.conf.Configuration;
import org.apache.hadoop.fs.FileStatus;
import org.apache.parquet.HadoopReadOptions;
import org.apache.parquet.ParquetReadOptions;
import org.apache.parquet.format.converter.ParquetMetadataConverter;
import org.apache.parquet.hadoop.ParquetFileReader;
import org.apache.parquet.hadoop.util.HadoopInputFile;
import org.apache.spark.sql.execution.FileSourceScanExec;
import org.apache.spark.sql.execution.datasources.HadoopFsRelation;
import org.apache.spark.sql.execution.datasources.parquet.ParquetOptions;
import org.apache.spark.sql.internal.SessionState;
import org.apache.spark.sql.types.DateType;
import org.apache.spark.sql.types.TimestampType;
import sparkd.common.Scala;

/**
 * Finds the Parquet files whose dates Spark converts from the Julian calendar. Comet reads them without the conversion.
 *
 * Source: DataSourceUtils.datetimeRebaseSpec and int96RebaseSpec.
 */
final class LegacyDates {
    /** The calendar that a file's footer states. Only Spark states one. */
    private enum Calendar { GREGORIAN, LEGACY, UNSTATED }

    /** The threads mostly wait for storage. */
    private static final ForkJoinPool READERS = new ForkJoinPool(32);
    private static final int MAX_CACHED_FILES = 100_000;
    /** Spark plans a scan again after each stage. */
    private static final Map<String, Calendar> CACHE = Collections.synchronizedMap(new LinkedHashMap<String, Calendar>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Calendar> eldest) {
            return size() > MAX_CACHED_FILES;
        }
    });

    private LegacyDates() {}

    /** Returns why Spark must read a scan's files, or null. Only a scan of dates or timestamps needs the footers. */
    static String check(FileSourceScanExec scan, List<FileStatus> files) {
        if (!Expressions.has(scan.requiredSchema(), DateType.class) && !Expressions.has(scan.requiredSchema(), TimestampType.class)) {
            return null;
        }
        HadoopFsRelation relation = scan.relation();
        SessionState state = relation.sparkSession().sessionState();
        Configuration conf = state.newHadoopConfWithOptions(relation.options());
        ParquetOptions options = new ParquetOptions(relation.options(), state.conf());
        boolean assumesGregorian = isCorrected(options, "datetimeRebaseModeInRead") && isCorrected(options, "int96RebaseModeInRead");
        return READERS.submit(() -> files.parallelStream()
                        .map(file -> checkFile(file, conf, assumesGregorian))
                        .filter(Objects::nonNull)
                        .findAny()
                        .orElse(null))
                .join();
    }

    private static boolean isCorrected(ParquetOptions options, String mode) {
        return Scala.<Object>call(options, mode).toString().equals("CORRECTED");
    }

    private static String checkFile(FileStatus file, Configuration conf, boolean assumesGregorian) {
        String key = file.getPath() + " " + file.getLen() + " " + file.getModificationTime();
        Calendar calendar = CACHE.get(key);
        if (calendar == null) {
            try {
                calendar = readCalendar(file, conf);
            } catch (IOException | RuntimeException error) {
                return "The driver cannot read the footer of " + file.getPath() + ": " + error;
            }
            CACHE.put(key, calendar);
        }
        boolean isGregorian = calendar == Calendar.GREGORIAN || calendar == Calendar.UNSTATED && assumesGregorian;
        return isGregorian ? null : file.getPath() + " may have dates of the legacy calendar";
    }

    private static Calendar readCalendar(FileStatus file, Configuration conf) throws IOException {
        ParquetReadOptions options =
                HadoopReadOptions.builder(conf, file.getPath()).withMetadataFilter(ParquetMetadataConverter.SKIP_ROW_GROUPS).build();
        Map<String, String> metadata;
        try (ParquetFileReader reader = ParquetFileReader.open(HadoopInputFile.fromStatus(file, conf), options)) {
            metadata = reader.getFileMetaData().getKeyValueMetaData();
        }
        String version = metadata.get("org.apache.spark.version");
        if (version == null) {
            return Calendar.UNSTATED;
        }
        boolean isMarked = metadata.containsKey("org.apache.spark.legacyDateTime") || metadata.containsKey("org.apache.spark.legacyINT96");
        return isMarked || version.compareTo("3.1.0") < 0 ? Calendar.LEGACY : Calendar.GREGORIAN;
    }
}
