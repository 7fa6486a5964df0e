"""A QEMU guest that replaces a deployed lab host. Killing QEMU loses the guest's page cache, whereas killing a container does not."""

import shutil
import socket
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path

from labs import GATEWAY, NETWORK, ROOT, WAIT_TIMEOUT_S, Lab, run, until

HOST = "spark-a"
ADDRESS = f"{NETWORK}.11"
MEMORY = "6g"
TAP_DEVICE = "spark-ha-vm"
ZOOKEEPER_PORT = 2181
KERNEL_OPTIONS = (
    "init=/guest-init.sh",
    f"GUEST_ADDRESS={ADDRESS}",
    f"systemd.hostname={HOST}",
    # Under emulation, the services would exceed their start timeouts if they all started at boot.
    "systemd.unit=basic.target",
    "systemd.wants=ssh.service",
    "systemd.wants=systemd-user-sessions.service",
    "systemd.default_timeout_start_sec=600",
    # The test must not depend on the time of day.
    "systemd.mask=spark-backup.timer",
    # Periodic writeback would hide a missing sync.
    "sysctl.vm.dirty_writeback_centisecs=0",
)


def show_progress(step: str):
    print(f"\n[{time.strftime('%H:%M:%S')}] {step}", flush=True)


def is_listening(port: int) -> bool:
    with socket.socket() as connection:
        return connection.connect_ex((ADDRESS, port)) == 0


@contextmanager
def fallback_route():
    """Make connections to the guest fail while its tap device is missing. They would otherwise follow the default route."""
    # If pytest is killed and the route remains, its high metric keeps the next lab's network usable.
    route = ["unreachable", f"{NETWORK}.0/24", "metric", "1000"]
    run("ip", "route", "replace", *route)
    try:
        yield
    finally:
        run("ip", "route", "delete", *route)


class VirtualHost:
    """The guest has the container's address and keys, so the lab's inventory and client bundle also work with the guest."""

    def __init__(self, lab: Lab, directory: Path):
        self._lab = lab
        self._kernel = directory / "kernel"
        self._initrd = directory / "initrd"
        self._disk = directory / "disk"
        self._console = directory / "console"
        self._qemu: subprocess.Popen | None = None

    def copy_container(self):
        """Install Debian's kernel in the container, stop the container, and copy its files to the guest's disk."""
        show_progress("Installing Debian's kernel and AppArmor")
        self._lab.on_host(HOST, "apt-get update")
        self._lab.on_host(HOST, "DEBIAN_FRONTEND=noninteractive apt-get install --yes linux-image-cloud-amd64 tiny-initramfs apparmor")
        self._lab.on_host(HOST, (ROOT / "tests/vm/initrd.sh").read_text())
        self._lab.stop_hosts()
        show_progress("Copying the host's files to a disk image")
        root = Path(run("podman", "mount", HOST).strip())
        try:
            shutil.copy(root / "vmlinuz", self._kernel)
            shutil.copy(root / "boot/virtio.img", self._initrd)
            shutil.copy(Path(__file__).with_name("guest-init.sh"), root)
            # With this file, systemd would detect a container and ignore the kernel's command line.
            (root / "run/.containerenv").unlink(missing_ok=True)
            run("mke2fs", "-q", "-t", "ext4", "-d", root, self._disk, "20G")
        finally:
            run("podman", "unmount", HOST)

    def boot(self):
        """Start QEMU, and wait for sshd. The cluster's services do not start."""
        show_progress("Booting the guest")
        # The kernel kills QEMU if pytest dies, and removes the tap device when QEMU exits.
        command = ["setpriv", "--pdeathsig", "KILL", ROOT / "tests/vm/boot.sh"]
        command += [self._kernel, self._initrd, self._disk, " ".join(KERNEL_OPTIONS)]
        # JVMs can crash with more than one emulated CPU.
        command += ["-accel", "tcg", "-cpu", "Nehalem", "-smp", "1", "-m", MEMORY]
        command += ["-nic", f"tap,ifname={TAP_DEVICE},script=no,downscript=no,model=virtio"]
        with self._console.open("w") as console:
            self._qemu = subprocess.Popen(command, stdout=console, stderr=subprocess.STDOUT)
        self._wait_for(lambda: TAP_DEVICE in dict(socket.if_nameindex()).values(), "QEMU's tap device")
        run("ip", "address", "add", GATEWAY, "peer", ADDRESS, "dev", TAP_DEVICE)
        run("ip", "link", "set", TAP_DEVICE, "up")
        self._wait_for(lambda: self._succeeds("true"), "a login to the guest")

    def cut_power(self):
        if self._qemu:
            self._qemu.kill()
            self._qemu.wait()

    def start_services(self):
        """Start ZooKeeper, the master and the worker. Each service starts when the previous service is ready."""
        show_progress("Starting ZooKeeper")
        self.run("systemctl start zookeeper")
        self._wait_for(lambda: is_listening(ZOOKEEPER_PORT), "ZooKeeper's client port")
        show_progress("Starting the master")
        self.run("systemctl start spark-master")
        client = self._lab.client
        client.patience_s = WAIT_TIMEOUT_S
        client.workers()  # The request waits for a leader.
        show_progress("Starting the worker")
        self.run("systemctl start spark-worker")
        self._wait_for(lambda: any(worker["state"] == "ALIVE" for worker in client.workers()), "the worker's registration")

    def run(self, script: str) -> str:
        """Run a shell script as root in the guest, and return its output."""
        return run(*self._root_shell(), input=script).strip()

    def _succeeds(self, script: str) -> bool:
        return subprocess.run(self._root_shell(), input=script, text=True, capture_output=True).returncode == 0

    def _root_shell(self) -> list[str]:
        keys = self._lab.shared.parent
        options = ["-F", "none", "-i", f"{keys}/id_ed25519", "-o", f"UserKnownHostsFile={keys}/known_hosts", "-o", "BatchMode=yes"]
        return ["ssh", *options, f"admin@{ADDRESS}", "sudo sh -e"]

    def _wait_for(self, condition, what: str):
        def holds():
            assert self._qemu.poll() is None, f"QEMU exited while the test waited for {what}:\n{self._console.read_text()}"
            return condition()

        until(holds, what)
