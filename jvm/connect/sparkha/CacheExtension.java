package sparkha;

import org.apache.spark.sql.SparkSessionExtensions;
import org.apache.spark.sql.SparkSessionExtensionsProvider;
import org.apache.spark.sql.classic.SparkSession;
import scala.runtime.BoxedUnit;

/**
 * Gives each session of a Connect server its own cache.
 *
 * Spark finds this class through META-INF/services, so spark.sql.extensions stays as the user has set it. The check rule checks nothing. It
 * is only a hook that runs before a session can cache a query or start a stream, because both need an analyzed plan.
 */
public class CacheExtension implements SparkSessionExtensionsProvider {
    @Override
    public BoxedUnit apply(SparkSessionExtensions extensions) {
        extensions.injectCheckRule(created -> {
            SparkSession session = (SparkSession) created;
            CacheRouter.install(session.sharedState());
            return plan -> {
                SessionCache.assignOwner(session);
                return BoxedUnit.UNIT;
            };
        });
        return BoxedUnit.UNIT;
    }
}
