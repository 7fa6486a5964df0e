package sparkha;

import java.io.IOException;
import java.net.Socket;
import org.apache.zookeeper.server.quorum.Follower;
import org.apache.zookeeper.server.quorum.QuorumPeer;

/**
 * Shortens the read timeout of each connection on which this server follows a leader.
 *
 * ZooKeeper uses syncLimit for two timeouts. The leader waits that long for an acknowledgement, which needs an fsync. A follower waits that
 * long for any packet, although the leader sends a ping twice per tick without using its disk. Only the first timeout must be long.
 * This class uses only public members, which exist since ZooKeeper 3.6. Source: Learner.syncWithLeader and LearnerHandler.ping.
 */
final class FollowerTimeout {
    private static final long POLL_MS = 500;

    private final int timeoutMs;

    FollowerTimeout(int timeoutMs) {
        this.timeoutMs = timeoutMs;
    }

    /** Applies the timeout after every election, until the JVM exits. */
    void enforce() throws InterruptedException {
        QuorumPeer peer = waitForPeer();
        while (true) {
            shortenTimeout(peer);
            Thread.sleep(POLL_MS);
        }
    }

    private static QuorumPeer waitForPeer() throws InterruptedException {
        while (true) {
            Thread.sleep(POLL_MS);
            for (Thread thread : Thread.getAllStackTraces().keySet()) {
                if (thread instanceof QuorumPeer) {
                    return (QuorumPeer) thread;
                }
            }
        }
    }

    private void shortenTimeout(QuorumPeer peer) {
        Follower follower = peer.follower;
        Socket socket = follower == null ? null : follower.getSocket();
        // A follower that is still synchronizing needs initLimit, because the leader then waits for disks and sends no pings.
        if (socket == null || peer.getZabState() != QuorumPeer.ZabState.BROADCAST) {
            return;
        }
        try {
            if (socket.getSoTimeout() > timeoutMs) {
                socket.setSoTimeout(timeoutMs);
                System.err.println("The timeout for ZooKeeper's leader is now " + timeoutMs + " ms");
            }
        } catch (IOException closed) {
            // The server has left this leader.
        }
    }
}
