package sparkha;

import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.util.Arrays;
import javassist.util.proxy.MethodHandler;
import javassist.util.proxy.ProxyFactory;
import javassist.util.proxy.ProxyObject;
import org.apache.hadoop.fs.Path;
import org.apache.spark.sql.catalyst.plans.logical.LogicalPlan;
import org.apache.spark.sql.catalyst.plans.logical.SubqueryAlias;
import org.apache.spark.sql.catalyst.plans.logical.View;
import org.apache.spark.sql.classic.Dataset;
import org.apache.spark.sql.classic.SparkSession;
import org.apache.spark.sql.execution.CacheManager;
import org.apache.spark.sql.execution.datasources.CatalogFileIndex;
import org.apache.spark.sql.execution.datasources.HadoopFsRelation;
import org.apache.spark.sql.execution.datasources.InMemoryFileIndex;
import org.apache.spark.sql.execution.datasources.LogicalRelation;
import org.apache.spark.sql.internal.SharedState;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import scala.collection.Seq;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Replaces the server's CacheManager. Passes each call to the calling session's cache, and each invalidation also to all other caches.
 *
 * Spark's extension point for cache keys cannot separate the sessions. A write finds the outdated entries by the same key, so a key that
 * contains the session would hide the other sessions' entries from the write.
 *
 * The replacement is a proxy instead of a subclass, because the signatures of CacheManager differ between Spark's minor versions.
 */
final class CacheRouter implements MethodHandler {
    private static final Logger LOG = LoggerFactory.getLogger(CacheRouter.class);

    /** Replaces the CacheManager, unless an earlier call has replaced it. Spark has no setting for this class. */
    static synchronized void install(SharedState state) {
        if (state.cacheManager() instanceof ProxyObject) {
            return;
        }
        ProxyFactory factory = new ProxyFactory();
        factory.setSuperclass(CacheManager.class);
        // A name with $ belongs to a method that Scala has generated, such as a default argument.
        factory.setFilter(method -> method.getDeclaringClass() == CacheManager.class && !method.getName().contains("$"));
        try {
            Field field = SharedState.class.getDeclaredField("cacheManager");
            field.setAccessible(true);
            field.set(state, factory.create(new Class<?>[0], new Object[0], new CacheRouter()));
        } catch (ReflectiveOperationException error) {
            String problem = "Cannot give each session its own cache with Spark " + state.sparkContext().version();
            throw new IllegalStateException(problem + ". Set spark_version to a version that spark-ha supports.", error);
        }
    }

    @Override
    public Object invoke(Object proxy, Method method, Method inherited, Object[] arguments) throws Throwable {
        SessionCache callersCache = SessionCache.of(callingSession(arguments));
        if (invalidatesAllSessions(method.getName(), arguments)) {
            for (SessionCache cache : SessionCache.all()) {
                if (cache == callersCache) {
                    continue;
                }
                // A session keeps the list of files of each table that it has read, also without cache().
                cache.owner().sessionState().catalog().invalidateAllCachedTables();
                if (!cache.manager().isEmpty()) {
                    invalidate(cache, method, arguments);
                }
            }
        }
        try {
            return method.invoke(callersCache.manager(), arguments);
        } catch (InvocationTargetException error) {
            throw error.getCause();
        }
    }

    private static SparkSession callingSession(Object[] arguments) {
        Object first = arguments.length > 0 ? arguments[0] : null;
        if (first instanceof SparkSession session) {
            return session;
        }
        if (first instanceof Dataset<?> dataset) {
            return dataset.sparkSession();
        }
        return SparkSession.active();
    }

    /** Returns whether a call can follow a change of data that other sessions read. */
    private static boolean invalidatesAllSessions(String method, Object[] arguments) {
        return switch (method) {
            // The first boolean is `cascade`. It is false for unpersist(), which changes no data.
            case "uncacheQuery" -> firstOfType(Boolean.class, arguments);
            // A name with a single part is the session's own temporary view.
            case "uncacheTableOrView" -> firstOfType(Seq.class, arguments).size() > 1;
            default -> method.startsWith("recache") || method.startsWith("uncache");
        };
    }

    private static <T> T firstOfType(Class<T> type, Object[] arguments) {
        return Arrays.stream(arguments).filter(type::isInstance).map(type::cast).findFirst().orElseThrow();
    }

    /** Repeats an invalidation in another session's cache. */
    private static void invalidate(SessionCache cache, Method method, Object[] arguments) {
        // Spark plans the entries again in the given session. The caller's session would add its own settings and cached rows to them.
        Object[] ownersArguments = Arrays.stream(arguments).map(value -> value instanceof SparkSession ? cache.owner() : value).toArray();
        try {
            if (method.getName().equals("recacheByPlan")) {
                refreshFileLists(cache, firstOfType(LogicalPlan.class, arguments));
            }
            method.invoke(cache.manager(), ownersArguments);
        } catch (Exception error) {
            // The caller's write is already committed, so it must not fail. The remaining entries may be outdated.
            LOG.warn("Clearing the cache of session {}, because {} failed", cache.owner().sessionUUID(), method.getName(), error);
            cache.manager().clearCache();
        }
    }

    /** Lists the files of a table or a view again. Each session has its own lists, and REFRESH TABLE renews only those of the caller. */
    private static void refreshFileLists(SessionCache cache, LogicalPlan plan) {
        if (plan instanceof SubqueryAlias alias) {
            refreshFileLists(cache, alias.child());
        } else if (plan instanceof View view) {
            CollectionConverters.asJava(view.collectLeaves()).forEach(leaf -> refreshFileLists(cache, leaf));
        } else if (plan instanceof LogicalRelation table && table.relation() instanceof HadoopFsRelation files) {
            // Delta Lake's index reads the table's log for each query, and needs no refresh.
            if (files.location() instanceof InMemoryFileIndex || files.location() instanceof CatalogFileIndex) {
                for (Path root : CollectionConverters.asJava(files.location().rootPaths())) {
                    cache.manager().recacheByPath(cache.owner(), root.toString());
                }
            }
        }
    }
}
