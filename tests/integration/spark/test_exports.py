"""The check of unshared paths recognizes the usual ways to export a directory. It runs in a mount namespace with its own /etc."""

import subprocess
from pathlib import Path

import pytest
from unshared_cluster import UNSHARE

import sparkd.processes.launching

JAR = Path(sparkd.processes.launching.__file__).with_name("sparkd-writes.jar")
#: The driver's address only has to differ from this host's addresses. Nothing connects to it.
PROBE = """import sparkd.common.Storage;
public class Probe {
    public static void main(String[] paths) throws Exception {
        for (String path : paths) {
            System.out.println(Storage.of(new java.io.File(path), "192.0.2.1").isPrivate ? "private" : "shared");
        }
    }
}
"""
SCRIPT = """set -e
mount -t tmpfs none disk
mkdir -p disk/data/ada disk/database disk/export disk/etc/samba
ln -s data disk/link
mount --bind disk/data disk/export
cp -r /etc/java* /etc/alternatives disk/etc 2>/dev/null || true
mount --bind disk/etc /etc
mount -t tmpfs none /var/lib
mkdir -p /var/lib/nfs /var/lib/samba/usershares
cp configuration "$1"
exec java -cp "$2:." Probe disk/data/ada/table disk/database/table
"""


@pytest.mark.parametrize(
    ("file", "text", "expected"),
    [
        ("/var/lib/nfs/etab", "", ["private", "private"]),
        ("/var/lib/nfs/etab", "{disk}/export\t*(rw)\n", ["shared", "private"]),
        ("/etc/samba/smb.conf", "[data]\n path = {disk}/link\n; include = other.conf\n", ["shared", "private"]),
        ("/etc/samba/smb.conf", "[data]\n path = {disk}/data/%U\n", ["shared", "private"]),
        ("/var/lib/samba/usershares/data", "path={disk}/data\n", ["shared", "private"]),
        ("/etc/samba/smb.conf", "[global]\n include = other.conf\n", ["shared", "shared"]),
    ],
    ids=["no export", "a bind mount", "a symbolic link", "a variable", "a user's share", "an included file"],
)
def test_only_a_directory_that_is_not_exported_is_private(tmp_path, file, text, expected):
    (tmp_path / "disk").mkdir()
    (tmp_path / "configuration").write_text(text.format(disk=tmp_path / "disk"))
    (tmp_path / "Probe.java").write_text(PROBE)
    subprocess.run(["javac", "-proc:none", "-cp", JAR, "-sourcepath", "none", "-d", ".", "Probe.java"], cwd=tmp_path, check=True)
    namespace = [*UNSHARE, "--pid", "--fork", "--mount-proc"]
    if subprocess.run([*namespace, "true"], capture_output=True).returncode:
        pytest.skip("needs root or user namespaces")
    done = subprocess.run([*namespace, "sh", "-c", SCRIPT, "sh", file, JAR], cwd=tmp_path, capture_output=True, text=True)
    assert done.stdout.split() == expected, done.stderr
