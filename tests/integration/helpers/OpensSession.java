import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import org.apache.zookeeper.Watcher;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.HostProvider;

/** Opens a ZooKeeper session, and prints the root's children. Unlike ZooKeeper's default client, it tries the servers in order. */
public class OpensSession implements HostProvider {
    /** ZooKeeper's own connect timeout follows from this value, and must not expire in a test. */
    private static final int SESSION_TIMEOUT_MS = 3_600_000;

    private final List<InetSocketAddress> servers;
    private int attempts;

    OpensSession(String connectString) {
        servers = new ConnectStringParser(connectString).getServerAddresses();
    }

    public static void main(String[] arguments) throws Exception {
        CountDownLatch connected = new CountDownLatch(1);
        Watcher watcher = event -> {
            if (event.getState() == Watcher.Event.KeeperState.SyncConnected) {
                connected.countDown();
            }
        };
        try (ZooKeeper client = new ZooKeeper(arguments[0], SESSION_TIMEOUT_MS, watcher, false, new OpensSession(arguments[0]))) {
            connected.await();
            System.out.println("children: " + client.getChildren("/", false));
            System.out.println("socket: " + client.getClientConfig().getProperty("zookeeper.clientCnxnSocket"));
        }
    }

    public InetSocketAddress next(long spinDelayMs) {
        InetSocketAddress server = servers.get(attempts++ % servers.size());
        return new InetSocketAddress(server.getHostString(), server.getPort());
    }

    public int size() {
        return servers.size();
    }

    public void onConnected() {}

    public boolean updateServerList(Collection<InetSocketAddress> newServers, InetSocketAddress current) {
        return false;
    }
}
