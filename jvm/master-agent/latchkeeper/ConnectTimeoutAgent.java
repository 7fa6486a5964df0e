package latchkeeper;

/**
 * Selects ConnectTimeoutSocket for an Apache master, unless the user has selected a ZooKeeper client socket.
 *
 * The agent changes no bytecode. Java adds an agent's jar to the class path, so the user's SPARK_DAEMON_CLASSPATH needs no entry for it.
 */
public class ConnectTimeoutAgent {
    public static void premain(String arguments) {
        System.getProperties().putIfAbsent("zookeeper.clientCnxnSocket", "org.apache.zookeeper.ConnectTimeoutSocket");
    }
}
