package sparkha;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.spark.sql.classic.SparkSession;
import org.apache.spark.sql.connect.service.SparkConnectService$;
import org.apache.spark.sql.execution.CacheManager;

/** The cache of one Connect session. The clones that Spark creates for streams and cached queries use the same cache. */
record SessionCache(SparkSession owner, CacheManager manager) {
    /** The property with the UUID of the owner. A clone has its own UUID, but inherits the properties. */
    private static final String OWNER = "spark.ha.cacheOwner";

    private static final Map<String, SessionCache> BY_OWNER = new ConcurrentHashMap<>();

    /** Makes a Connect session the owner of its cache. The call must be repeated, because RESET removes the property. */
    static void assignOwner(SparkSession session) {
        if (openSessions().contains(session.sessionUUID())) {
            session.conf().set(OWNER, session.sessionUUID());
            BY_OWNER.computeIfAbsent(session.sessionUUID(), uuid -> new SessionCache(session, new CacheManager()));
        }
    }

    /** Returns the cache of a session or a clone. */
    static SessionCache of(SparkSession session) {
        assignOwner(session);
        String owner = session.conf().get(OWNER, session.sessionUUID());
        return BY_OWNER.computeIfAbsent(owner, uuid -> new SessionCache(session, new CacheManager()));
    }

    static List<SessionCache> all() {
        return List.copyOf(BY_OWNER.values());
    }

    /** Frees the caches whose owner is not an open Connect session. */
    static void removeClosed() {
        // The owners are read first, so that a session that opens in between keeps its cache.
        Set<String> closed = new HashSet<>(BY_OWNER.keySet());
        closed.removeAll(openSessions());
        for (String owner : closed) {
            BY_OWNER.remove(owner).manager().clearCache();
        }
    }

    private static Set<String> openSessions() {
        Set<String> uuids = new HashSet<>();
        SparkConnectService$.MODULE$.sessionManager().listActiveSessions().foreach(session -> uuids.add(session.serverSessionId()));
        return uuids;
    }
}
