package sparkd.writes.plans;

import java.io.File;
import java.io.IOException;
import java.net.URI;
import java.util.Locale;
import java.util.Objects;
import org.apache.hadoop.fs.Path;
import org.apache.spark.SparkContext$;
import org.apache.spark.sql.catalyst.catalog.CatalogTable;
import org.apache.spark.sql.connector.catalog.CatalogPlugin;
import org.apache.spark.sql.connector.catalog.Identifier;
import org.apache.spark.sql.connector.catalog.Table;
import org.apache.spark.sql.connector.catalog.TableCatalog;
import org.apache.spark.sql.execution.datasources.v2.DataSourceV2Relation;

/**
 * A table or directory that a command writes or a query reads.
 *
 * @param label the text for messages, which contains no credentials
 * @param location the canonical URL of the files with a final slash, or null if the location is unknown
 * @param name a name that identifies one table, or null. It can contain credentials.
 */
public record Target(String label, String location, String name) {
    private static final String LOCAL_PREFIX = "file://";

    public static Target ofPath(Path path) throws IOException {
        URI uri = qualify(path).toUri();
        if ("file".equals(uri.getScheme())) {
            // Two paths can lead to one directory through a symbolic link.
            return new Target(uri.getPath(), withFinalSlash(LOCAL_PREFIX + new File(uri.getPath()).getCanonicalPath()), null);
        }
        String host = Objects.toString(uri.getAuthority(), "").replaceFirst("^.*:.*@", "");
        String url = uri.getScheme() + "://" + host + uri.getPath();
        return new Target(url, withFinalSlash(url.replaceFirst("^s3:", "s3a:")), null);
    }

    public static Target ofTable(CatalogTable table) throws IOException {
        String location = table.storage().locationUri().isDefined() ? new Path(table.location()).toString() : null;
        return ofName(table.identifier().unquotedString(), location);
    }

    static Target ofTable(CatalogPlugin catalog, Identifier identifier, Table table) throws IOException {
        String name = catalog.name() + "." + String.join(".", identifier.namespace()) + "." + identifier.name();
        return ofName(name, table == null ? null : table.properties().get(TableCatalog.PROP_LOCATION));
    }

    static Target ofRelation(DataSourceV2Relation relation) throws IOException {
        if (relation.catalog().isDefined() && relation.identifier().isDefined()) {
            return ofTable(relation.catalog().get(), relation.identifier().get(), relation.table());
        }
        return ofUnnamedTable(relation.table());
    }

    /** A data source without a catalog can give all its tables the same name, so that name identifies no table. */
    static Target ofUnnamedTable(Table table) throws IOException {
        String location = table.properties().get(TableCatalog.PROP_LOCATION);
        return location == null ? new Target(withoutLogin(table.name()), null, null) : ofPath(new Path(location));
    }

    private static Target ofName(String name, String location) throws IOException {
        String canonical = location == null ? null : ofPath(new Path(location)).location;
        return new Target(withoutLogin(name), canonical, name.toLowerCase(Locale.ROOT));
    }

    Target withLabel(String newLabel) {
        return new Target(newLabel, location, name);
    }

    /** Returns whether all rows of another target certainly belong to this target. */
    public boolean contains(Target other) {
        if (location != null && other.location != null) {
            return other.location.startsWith(location);
        }
        return name != null && name.equals(other.name);
    }

    /** Returns whether two targets may have common rows. */
    boolean overlaps(Target other) {
        return contains(other) || other.contains(this) || label.equals(other.label) && location == null;
    }

    /** Returns the directory of a target on a file: path, or null for any other target. */
    public java.nio.file.Path localPath() {
        boolean isLocal = location != null && location.startsWith(LOCAL_PREFIX);
        return isLocal ? java.nio.file.Path.of(location.substring(LOCAL_PREFIX.length())) : null;
    }

    private static Path qualify(Path path) throws IOException {
        if (path.toUri().getScheme() != null && path.isAbsolute()) {
            return path;
        }
        return path.getFileSystem(SparkContext$.MODULE$.getActive().get().hadoopConfiguration()).makeQualified(path);
    }

    private static String withFinalSlash(String url) {
        return url.endsWith("/") ? url : url + "/";
    }

    static String withoutLogin(String text) {
        return text.replaceFirst("://[^/]*@", "://");
    }
}
