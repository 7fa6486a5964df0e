package sparkha;

/**
 * A Java agent that gives a ZooKeeper follower a shorter timeout for its leader. The argument is that timeout in milliseconds.
 *
 * This class names no class of ZooKeeper, because the JVM does not start if it cannot link an agent's main class.
 */
public class LeaderTimeoutAgent {
    public static void premain(String timeoutMs) {
        Thread thread = new Thread(() -> run(timeoutMs), "leader-timeout");
        thread.setDaemon(true);
        thread.start();
    }

    private static void run(String timeoutMs) {
        try {
            new FollowerTimeout(Integer.parseInt(timeoutMs)).enforce();
        } catch (InterruptedException | RuntimeException | LinkageError error) {
            System.err.println("zookeeper_leader_timeout_ms has no effect, so only syncLimit detects a lost leader: " + error);
        }
    }
}
