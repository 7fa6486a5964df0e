package org.apache.zookeeper;

import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.nio.channels.SocketChannel;
import java.util.Queue;
import org.apache.zookeeper.client.ZKClientConfig;
import org.apache.zookeeper.common.Time;

/**
 * ZooKeeper's default client socket, with a timeout for establishing the TCP connection.
 *
 * A client without a session divides the requested session timeout among the servers. Spark always requests 60 s, so an Apache master
 * would wait 20 s for a dead host in an ensemble of three. Neither Spark nor ZooKeeper has a setting for that time.
 *
 * This class is in ZooKeeper's package, because the overridden methods are package-private.
 */
class ConnectTimeoutSocket extends ClientCnxnSocketNIO {
    /** Linux repeats a lost SYN after 1 s. A slow server is not affected, because its kernel accepts the connection. */
    private static final int CONNECT_TIMEOUT_MS = 1500;

    private SocketChannel channel;
    private InetSocketAddress server;
    private long deadlineMs;

    ConnectTimeoutSocket(ZKClientConfig config) throws IOException {
        super(config);
    }

    @Override
    void registerAndConnect(SocketChannel channel, InetSocketAddress server) throws IOException {
        this.channel = channel;
        this.server = server;
        super.registerAndConnect(channel, server);
        deadlineMs = Time.currentElapsedTime() + CONNECT_TIMEOUT_MS;
    }

    @Override
    void doTransport(int waitMs, Queue<ClientCnxn.Packet> pending, ClientCnxn client) throws IOException, InterruptedException {
        if (!channel.isConnectionPending()) {
            super.doTransport(waitMs, pending, client);
            return;
        }
        long remainingMs = deadlineMs - Time.currentElapsedTime();
        // Poll once more after the deadline, because the JVM may have been paused. A wait of 0 would be unlimited.
        super.doTransport((int) Math.max(1, Math.min(waitMs, remainingMs)), pending, client);
        if (remainingMs <= 0 && channel.isConnectionPending()) {
            throw new ConnectException(server + " did not accept a connection within " + CONNECT_TIMEOUT_MS + " ms");
        }
    }
}
