package sparkd.common;

import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Describes the storage below a path, from the mount table. Source of the format: proc_pid_mountinfo(5). */
public final class Storage {
    private static final int DEVICE = 2, ROOT = 3, MOUNT_POINT = 4;
    private static final Pattern SHARE = Pattern.compile("(?im)^\\s*path\\s*=\\s*\"?(?<path>/[^\";\\n]*)");
    private static final Pattern INCLUDE = Pattern.compile("(?im)^\\s*(include\\s*=|%include|%dir|%url)");
    private static final Pattern HOMES = Pattern.compile("(?im)^\\s*\\[homes\\]");
    private static volatile Storage last;

    /** Whether the storage is a disk or memory of this machine, which has no outdated cache. */
    public final boolean isLocal;
    /** Whether the storage is local, and there is no sign that the other host can reach it. */
    public final boolean isPrivate;
    private final File file;

    /** Describes the storage for a process on `otherHost`. The last result is reused, because a job writes many files there. */
    public static Storage of(File file, String otherHost) throws IOException {
        Storage known = last;
        return known != null && known.file.equals(file) ? known : (last = new Storage(file, otherHost));
    }

    private Storage(File file, String otherHost) throws IOException {
        this.file = file;
        String path = file.getCanonicalPath();
        String[] mount = mount("self", path), ofHost = mount("1", path);
        isLocal = mount != null && mount[Arrays.asList(mount).indexOf("-") + 1].matches("ext[234]|xfs|btrfs|zfs|f2fs|tmpfs|overlay");
        if (!isLocal) {
            isPrivate = false;
        } else if (ofHost != null && !location(mount, path).equals(location(ofHost, path))) {
            isPrivate = true; // Only the worker's mount namespace has this directory, as with systemd's PrivateTmp.
        } else {
            boolean whole = mount[ROOT].equals("/") || mount[mount.length - 1].endsWith(",subvol=" + mount[ROOT]);
            boolean containerVolume = !whole && !mount[MOUNT_POINT].equals("/");
            isPrivate = !containerVolume && !isExported(mount, path) && !isThisHost(otherHost);
        }
    }

    /** Returns whether a path may be exported. An export can be a symbolic link or a bind mount of the directory that jobs use. */
    private static boolean isExported(String[] mount, String path) throws IOException {
        for (String export : exports()) {
            String directory = new File(export).getCanonicalPath();
            String[] itsMount = mount("self", directory);
            boolean isOnSameDisk = itsMount != null && contains("/" + location(itsMount, directory), "/" + location(mount, path));
            if (isOnSameDisk || contains(directory, path)) {
                return true;
            }
        }
        return false;
    }

    /** Returns the directories that the kernel's NFS server, Samba or NFS-Ganesha may export. */
    private static List<String> exports() {
        StringBuilder configuration = new StringBuilder(read("/etc/samba/smb.conf") + "\n" + read("/etc/ganesha/ganesha.conf"));
        File[] userShares = new File("/var/lib/samba/usershares").listFiles();
        for (File share : userShares == null ? new File[0] : userShares) {
            configuration.append("\n").append(read(share.getPath()));
        }
        List<String> exports = new ArrayList<>();
        if (INCLUDE.matcher(configuration).find()) {
            exports.add("/"); // An included file can export any directory.
        }
        if (HOMES.matcher(configuration).find()) {
            exports.add("/home");
        }
        Matcher share = SHARE.matcher(configuration);
        while (share.find()) {
            // Samba substitutes variables such as %U, so only the directories before the first variable are known.
            exports.add(share.group("path").trim().replaceFirst("[^/]*%.*", ""));
        }
        table("/var/lib/nfs/etab").filter(fields -> fields.length > 1).forEach(fields -> exports.add(fields[0]));
        return exports;
    }

    public static boolean isThisHost(String host) throws IOException {
        try {
            InetAddress address = InetAddress.getByName(host);
            return address.isLoopbackAddress() || NetworkInterface.getByInetAddress(address) != null;
        } catch (UnknownHostException error) {
            return false;
        }
    }

    /** Returns the fields of the mount that contains a path in a process's namespace, or null if the table cannot be read. */
    private static String[] mount(String process, String path) {
        return table("/proc/" + process + "/mountinfo")
                .filter(fields -> fields.length > MOUNT_POINT && contains(fields[MOUNT_POINT], path))
                .reduce((best, next) -> next[MOUNT_POINT].length() >= best[MOUNT_POINT].length() ? next : best)
                .orElse(null);
    }

    private static File location(String[] mount, String path) {
        return new File(mount[DEVICE] + mount[ROOT] + "/" + path.substring(mount[MOUNT_POINT].length()));
    }

    private static boolean contains(String directory, String path) {
        return directory.equals("/") || directory.startsWith("/") && (path + "/").startsWith(directory + "/");
    }

    private static Stream<String[]> table(String name) {
        return Stream.of(read(name).split("\n"))
                .map(line -> Stream.of(line.split("\\s")).map(field -> field.replace("\\040", " ")).toArray(String[]::new));
    }

    /** Returns a file's text, or an empty string if the file cannot be read. */
    public static String read(String name) {
        try {
            return new String(Files.readAllBytes(Paths.get(name)), StandardCharsets.UTF_8);
        } catch (IOException error) {
            return "";
        }
    }
}
