"""A Spark session and HTTP clients on this machine, which observe the cluster during a fault."""

import contextlib
import http.client
import itertools
import subprocess
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from client_runtimes import start_client_driver
from labs import until

from sparkd.client import rest

TASK_SLOTS = 6


class Session:
    """Runs job.py with one executor on each host, and records the time of each line that the driver prints."""

    def __init__(self, lab):
        self._lab = lab
        self._lines = []
        self._directory = None
        self._job_start = 0.0
        options = f"--conf spark.dynamicAllocation.enabled=false --executor-cores 2 --total-executor-cores {TASK_SLOTS}"
        self._driver = start_client_driver(lab, Path(__file__).with_name("job.py"), options, stderr=subprocess.STDOUT)
        self._reader = threading.Thread(target=self._record_output)
        self._reader.start()

    def _record_output(self):
        with (self._lab.directory / "driver.log").open("a", buffering=1) as log:
            for line in self._driver.stdout:
                self._lines.append((time.time(), line))
                log.write(line)

    def close(self):
        with self._driver:
            self._driver.terminate()
            self._reader.join()

    def times_of(self, text):
        """Return the times at which the driver has printed `text` since the start of the last job."""
        self._assert_running()
        return [moment for moment, line in self._lines if moment >= self._job_start and text in line]

    def _assert_running(self):
        assert self._driver.poll() is None, "".join(line for _, line in self._lines[-60:])

    def _send(self, command):
        self._job_start = time.time()
        print(command, f"/srv/shared/{self._directory.name}", file=self._driver.stdin, flush=True)

    def start(self, command):
        """Start the job `map` or `shuffle`, and wait until a map task is held in every task slot."""
        self._directory = self._lab.shared_directory(uuid.uuid4().hex)
        self._send(command)
        until(self._all_tasks_started, "a task in every slot")

    def _all_tasks_started(self):
        self._assert_running()
        return len(list(self._directory.glob("started-*"))) == TASK_SLOTS

    def repeat(self):
        """Start the last stage of the previous job again."""
        self._send("repeat")

    def finish(self):
        """Release the held tasks, and check that the job returns each row once. Return the time of the result."""
        (self._directory / "release").touch()
        result_times = until(lambda: self.times_of("each row once:"), "the job to finish")
        assert self.times_of("each row once: True")
        return result_times[0]

    def lost_hosts(self):
        """Return the hosts that have lost an executor since the start of the last job."""
        return {host for host in self._lab.hosts if self.loss_times(host)}

    def loss_times(self, host):
        # Spark logs "Lost executor N on ADDRESS: REASON".
        return self.times_of(f" on {self._lab.hosts[host]}: ")


class Leadership:
    """Polls each master every 0.1 s with `is_alive`, a function that returns whether a host's master reports ALIVE."""

    def __init__(self, hosts, is_alive):
        self._is_alive = is_alive
        self._stop = threading.Event()
        self._samples = []
        self._latest = dict.fromkeys(hosts, False)

    @contextlib.contextmanager
    def observe(self):
        """Observe the masters from before the block until its end."""
        with ThreadPoolExecutor() as pool:
            pollers = [pool.submit(self._poll, host) for host in self._latest]
            try:
                self.wait_for_leader()
                yield self
            finally:
                self._stop.set()
        for poller in pollers:
            poller.result()

    def wait_for_leader(self, other_than=None):
        until(lambda: any(alive for host, alive in self._latest.items() if host != other_than), "a leader")

    def _poll(self, host):
        while not self._stop.wait(0.1):
            sent = time.time()
            alive = self._is_alive(host)
            # A request to a dead host fails only after a timeout, which belongs to the outage.
            self._samples.append((time.time() if alive else sent, host, alive))
            self._latest[host] = alive

    @property
    def no_leader_s(self):
        """The total time during which no master reported ALIVE, after the first such report."""
        samples = itertools.dropwhile(lambda sample: not sample[2], sorted(self._samples))
        alive = {}
        total_s = 0.0
        for (moment, host, is_alive), (next_moment, _, _) in itertools.pairwise(samples):
            alive[host] = is_alive
            if not any(alive.values()):
                total_s += next_moment - moment
        return total_s

    def __str__(self):
        return f"no leader {self.no_leader_s:.1f} s"


class Availability(Leadership):
    """Polls sparkd's masters, and also submits a job every 0.5 s."""

    def __init__(self, lab):
        super().__init__(lab.hosts, self._reports_alive)
        self._lab = lab
        self._addresses = {lab.host_at(address[0]): address for address in lab.client.masters}
        self._clients = {host: lab.new_client() for host in lab.hosts}
        self._accepted = {}
        self._epochs = set()

    @contextlib.contextmanager
    def observe(self):
        """Observe the cluster from before the block until a submission is accepted after the block."""
        with ThreadPoolExecutor() as pool, super().observe():
            submitter = pool.submit(self._submit)
            self._wait_for_submissions()
            yield self
            self._wait_for_submissions()
        submitter.result()
        for driver_id in self._accepted:
            self._lab.client.kill(driver_id)

    def _wait_for_submissions(self):
        before = len(self._accepted)
        until(lambda: len(self._accepted) >= before + 2, "accepted submissions")

    def _reports_alive(self, host):
        client = self._clients[host]
        try:
            body = rest.request(self._addresses[host], "GET", f"{rest.PREFIX}/leader", None, client.token.header(), 2, client.tls).body
        except (OSError, http.client.HTTPException, ValueError):  # A crash can truncate the JSON response.
            return False
        if body.get("status") != "ALIVE":
            return False
        self._epochs.add(str(body["epoch"]))
        return True

    def _submit(self):
        client = self._lab.new_client()
        # The job is too large to start, so it costs only a write.
        description = {"kind": "command", "argv": ["true"], "cores": 64}
        while not self._stop.wait(0.5):
            driver_id = client.submit(description, rest.new_request_id())
            self._accepted[driver_id] = time.time()

    @property
    def longest_gap_s(self):
        """The longest time between two accepted submissions."""
        return max(later - earlier for earlier, later in itertools.pairwise(self._accepted.values()))

    @property
    def failovers(self):
        return len(self._epochs) - 1

    def __str__(self):
        return f"{super().__str__()}, longest submission gap {self.longest_gap_s:.1f} s, failovers {self.failovers}"
