"""check.py STEP...: run steps of the scenario, as root on a host. A step without `@everywhere` does nothing on hosts other than ha1."""

from __future__ import annotations

import asyncio
import json
import os
import pwd
import re
import shutil
import socket
import ssl
import subprocess
import sys
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

sys.path.insert(0, "/opt/sparkd/current/lib")

from sparkd.rpc.spark import handshake
from sparkd.settings import SparkAuth

HOSTS, HERE = ("ha1", "ha2"), socket.gethostname().partition(".")[0]
ACCOUNTS = {"alice": "spark-alice", "bob": "bob"}
OTHER = {"alice": "bob", "bob": "alice"}
OPERATOR = "spark-ha"
PROJECT, RUN, PRIVATE = Path(__file__).with_name("project"), Path("/srv/shared/run"), Path("/etc/spark/users")
WORK, HISTORY, WAREHOUSE = Path("/var/lib/spark/work"), Path("/srv/shared/history"), Path("/srv/shared/warehouse")
BUNDLE = Path("/srv/shared/bundle")
HOSTS_TOKEN, PROBE_TOKEN = Path("/etc/spark/operator.token"), Path("/etc/spark-ha/access/token")
EXPOSED = (HOSTS_TOKEN, Path("/etc/spark-ha/tls/web-ca.pem"), Path("/var/lib/spark/secrets/cluster.secret"))
SMALL = "--driver-memory 512m --executor-memory 512m --executor-cores 1"
SERVICES = ("zookeeper", "spark-master", "spark-worker", "spark-shuffle", "spark-history", "spark-connect")
DAEMON_SECRETS = (
    "/var/lib/spark/secrets/cluster.secret",
    "/etc/spark-master/users",
    "/etc/spark-master/rest.key",
    "/etc/spark/daemon-secrets.opts",
    "/etc/spark/operator.token",
    "/etc/spark/users/spark-ha/token",
    "/etc/spark-ha/tls/host-web.pem",
    "/etc/spark-ha/tls/host-web.p12",
    "/etc/spark-ha/tls/master-web.pem",
    "/home/spark/.ssh/id_ed25519",
)
EVERYWHERE: set[str] = set()


def everywhere(step: Callable[[], None]) -> Callable[[], None]:
    """Mark a step that runs on each host."""
    EVERYWHERE.add(step.__name__)
    return step


def expect(condition: object, *details: object) -> None:
    """Fail with the details unless the condition holds."""
    if not condition:
        raise AssertionError("\n".join(map(str, details)))


def until(find: Callable[[], Any], timeout_s: float = 500) -> Any:
    """Return the first true result of a function."""
    deadline = time.monotonic() + timeout_s
    while not (found := find()):
        expect(time.monotonic() < deadline, "timed out")
        time.sleep(0.5)
    return found


def shell(account: str, command: str, check: bool = True) -> subprocess.CompletedProcess[str]:
    """Run a command in an account's login shell."""
    done = subprocess.run(["runuser", "-l", account, "-c", command], capture_output=True, text=True, timeout=900, check=False)
    expect(not check or done.returncode == 0, account, command, done.stdout[-3000:], done.stderr[-3000:])
    return done


def token(account: str) -> str:
    """Return an account's token."""
    return (PRIVATE / account / "token").read_text().strip()


def request(bearer: str, method: str, url: str) -> tuple[int, str]:
    """Return the status and the body of a response. The status is 0 if the server is down."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations("/etc/spark-ha/tls/web-ca.pem")
    asked = urllib.request.Request(f"https://{url}", method=method, headers={"Authorization": f"Bearer {bearer}"})
    try:
        with urllib.request.urlopen(asked, context=context, timeout=60) as response:  # noqa: S310 The scheme is fixed.
            return response.status, response.read().decode(errors="replace")
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()
    except OSError as error:
        return 0, str(error)


def state() -> dict[str, Any]:
    """Wait for a leader with both workers, and return its /json/ with the additional key `leader`."""

    def find() -> dict[str, Any] | None:
        for host in HOSTS:
            status, text = request(PROBE_TOKEN.read_text().strip(), "GET", f"{host}:8080/json/")
            if status == 200 and (found := json.loads(text))["status"] == "ALIVE" and found["aliveworkers"] == len(HOSTS):
                return {**found, "leader": host}
        return None

    return dict(until(find))


def work_of(user: str) -> list[str]:
    """Return the ids of a user's running applications and drivers."""
    found = state()
    return [entry["id"] for entry in found["activeapps"] + found["activedrivers"] if entry["owner"] == user]


def processes(account: str) -> list[str]:
    """Return the ids of an account's JVMs on this host."""
    return subprocess.run(["pgrep", "-u", account, "-x", "java"], capture_output=True, text=True, check=False).stdout.split()


def ask(user: str, name: str) -> Any:
    """Send a request to a user's steady.py, and return the response."""
    response = RUN / user / f"{name}.json"
    response.unlink(missing_ok=True)
    (RUN / user / name).touch()
    until(response.exists)
    return json.loads(response.read_text())


def has_history() -> bool:
    """Return whether the scenario has a history server."""
    return HISTORY.exists()


def bundle_is_private() -> None:
    """Verify that bob's bundle sets the umask. Then remove the property, which the worker must supply for older bundles."""
    path, line = BUNDLE / "spark-defaults.conf", "spark.hadoop.fs.permissions.umask-mode 077\n"
    expect(line in path.read_text(), "the bundle has no umask")
    path.write_text(path.read_text().replace(line, ""))


def start() -> None:
    """Start alice's job in client mode, and bob's job in cluster mode from his client bundle and an uploaded project."""
    for directory in (RUN, *(WAREHOUSE / user for user in ACCOUNTS)):
        shutil.rmtree(directory, ignore_errors=True)
    for user, account in ACCOUNTS.items():
        (RUN / user).mkdir(parents=True)
        shutil.chown(RUN / user, account)
    options = f"{SMALL} --total-executor-cores 2 --conf spark.dynamicAllocation.enabled=false"  # The jobs have barrier stages.
    shell(ACCOUNTS["alice"], f"setsid -f spark-submit {options} {PROJECT}/steady.py {RUN}/alice >{RUN}/alice/log 2>&1 </dev/null")
    shell("root", f"grep extraJavaOptions /etc/spark/spark-defaults.conf >>{BUNDLE}/spark-defaults.conf && chown -R bob {BUNDLE}")
    shell(ACCOUNTS["bob"], f". {BUNDLE}/env.sh && cd {PROJECT} && sparkd submit {options} --working-dir . --py steady.py -- {RUN}/bob")
    for user in ACCOUNTS:
        expect(ask(user, "sum") == sum(range(1000)))
    expect(ask("bob", "udfs") == [42, 42])


def defaults_are_inherited() -> None:
    """Verify that the inventory's time zone reaches a host's job, and a bundle's jobs in both modes. The date in UTC is 2025-12-31."""
    for user in ACCOUNTS:
        results = [ask(user, "day"), ask(user, "has_key")]
        expect(results == ["2026-01-01", True], user, results)
    output = shell(ACCOUNTS["bob"], f". {BUNDLE}/env.sh && spark-submit --master local {PROJECT}/day.py").stdout
    expect(output.split() == ["2026-01-01", "None"], output)


def data_is_delivered() -> None:
    """Verify bob's reads and writes of local paths, and that only he can fetch a file that the worker's account cannot read."""
    found = ask("bob", "paths")
    expect(found == [[(PROJECT / "attempts.py").read_text()] * 2, 100, "not shared"], found)
    program = "sh -c 'id -un >account; chmod 600 account'"
    submit = f"sparkd submit --wait --memory 64m --overwrite --output account -- {program}"
    driver, account = shell(ACCOUNTS["bob"], f"{submit} && cat account").stdout.split()
    statuses = [request(token(name), "GET", f"{state()['leader']}:6066/sparkd/v1/drivers/{driver}/files")[0] for name in ACCOUNTS.values()]
    expect((account, statuses) == (ACCOUNTS["bob"], [404, 200]), account, statuses)


def files_of(user: str) -> dict[str, list[Path]]:
    """Return a user's files on this host by kind."""
    account, ids = ACCOUNTS[user], work_of(user)
    uid = pwd.getpwnam(account).pw_uid
    work = [path for name in ids for path in (WORK / name).rglob("*")]
    scratch = [path for root in ("/var/lib/spark/local", "/tmp") for path in Path(root).rglob("*")]  # noqa: S108 Spark's default
    scratch = [path for path in scratch if path.is_file() and path.lstat().st_uid == uid]
    kinds = {
        "logs": [path for path in work if path.name in ("stdout", "stderr")],
        "work directory": [path for path in work if path.name not in ("stdout", "stderr")],
        "shuffle data": [path for path in scratch if path.name.startswith("shuffle_")],
        "scratch files": [path for path in scratch if not path.name.startswith("shuffle_")],
        **({"event log": [path for name in ids for path in HISTORY.glob(f"{name}*")]} if has_history() else {}),
        "table": list((WAREHOUSE / user).glob("*")),
        "private files": list((PRIVATE / account).glob("*")),
        "environment": [Path("/proc", pid, "environ") for pid in processes(account)],
    }
    # A symlink may lead to a public file.
    return {kind: [path for path in paths if path.is_file() and not path.is_symlink()] for kind, paths in kinds.items()}


def targets() -> Iterator[tuple[str, str, list[Path]]]:
    """Yield the owner, the kind and the paths of everything on this host that other users must not open."""
    for user in ACCOUNTS:
        yield from ((user, kind, paths) for kind, paths in files_of(user).items())
    yield "daemons", "uploads", [path for path in Path("/var/lib/spark-master").rglob("*") if path.is_file() and "uploads" in path.parts]
    yield "daemons", "launch files", list(Path("/var/lib/spark").rglob("launch.json"))
    yield from (("daemons", path, [Path(path)]) for path in DAEMON_SECRETS)


@everywhere
def list_targets() -> None:
    """Write the table for attempts.py, after root has opened each target."""
    entries = [[user, "process", "signal", pid] for user, account in ACCOUNTS.items() for pid in processes(account)]
    for owner, kind, paths in targets():
        expect(paths, f"{HERE} has no {kind} of {owner}")
        for path in paths:
            os.close(os.open(path, os.O_RDONLY) if kind != "environment" else os.open(path.parent, os.O_RDONLY))
            entries += [[owner, kind, operation, str(path)] for operation in ("read", "write")]
    (RUN / f"{HERE}.json").write_text(json.dumps(entries))


def files_are_denied() -> None:
    """Try each target from each user's executors, driver and login shell, and from the Connect server's account."""
    connect = {"connect": "spark-connect"} if Path("/etc/systemd/system/spark-connect.service").exists() else {}
    for user, account in (ACCOUNTS | connect).items():
        results = [json.loads(shell(account, f"/opt/spark-ha/python3 {PROJECT}/attempts.py {RUN}").stdout)]
        if user in ACCOUNTS:
            results += ask(user, "attempts")
            expect({host for host, _, _ in results[1:3]} == set(HOSTS), "the executors are not on both hosts")
        for host, ran_as, allowed in results:
            expect(ran_as == account, f"{user}'s code ran as {ran_as}")
            expect(all(entry[0] == user for entry in allowed), f"{user} on {host} may:", *(entry for entry in allowed if entry[0] != user))
            own = {entry[1] for entry in allowed}
            needed = {"shuffle data", "table", "private files", "process", *(["event log"] if has_history() else [])}
            expect(user not in ACCOUNTS or own >= needed, user, host, own)
    for user, account in ACCOUNTS.items():
        table = WAREHOUSE / OTHER[user]
        expect(shell(account, f"mv {table} {table}.moved || rm -r {table}", check=False).returncode and (table / "_SUCCESS").exists())


def connect_is_private() -> None:
    """Verify that the Connect server has its own account, and that users without the grant cannot read its token."""
    for account in ACCOUNTS.values():
        expect(shell(account, "cat /etc/spark/connect.env", check=False).returncode and Path("/etc/spark/connect.env").exists())
    expect(processes("spark-connect"), "the Connect server does not run as spark-connect")


def routes_are_denied() -> None:
    """Request a sample of routes as the owner and as the other user, and try to kill the other user's work."""
    web, rest = (f"{state()['leader']}:{port}" for port in (8080, 6066))
    reads = {
        "app": [f"{web}/app/?appId=ID", f"{web}/proxy/ID/jobs/", f"{rest}/sparkd/v1/explain/ID", f"{rest}/sparkd/v1/logs/ID?executor=0"],
        "driver": [f"{web}/driver/?driverId=ID", f"{rest}/sparkd/v1/drivers/ID", f"{rest}/sparkd/v1/logs/ID"],
    }
    kills = {"app": f"{rest}/sparkd/v1/applications/ID/kill", "driver": f"{rest}/sparkd/v1/drivers/ID/kill"}
    for user, account in ACCOUNTS.items():
        own, other, ids = token(account), token(ACCOUNTS[OTHER[user]]), work_of(user)
        expect(ids, f"{user} has no work")
        for name in ids:
            kind = name.partition("-")[0]
            for url in (url.replace("ID", name) for url in reads[kind]):
                statuses = request(own, "GET", url)[0], request(other, "GET", url)[0]
                expect(statuses in ((200, 403), (200, 404)), url, statuses)
            for url in (f"{web}/", f"{web}/json/", f"{rest}/sparkd/v1/{'applications' if kind == 'app' else 'drivers'}"):
                expect(name in request(own, "GET", url)[1] and name not in request(other, "GET", url)[1], url, name)
            expect(request(other, "POST", kills[kind].replace("ID", name))[0] in (403, 404), name)
            if kind == "driver":
                request(other, "POST", f"{rest}/v1/submissions/kill/{name}")
        expect(request(other, "POST", f"{rest}/v1/submissions/killall")[0] == 403)
        expect(ask(user, "sum") == sum(range(1000)) and work_of(user) == ids, f"{user}'s work was killed")


@everywhere
def record_processes() -> None:
    """Record the jobs' JVMs on this host, and the leader."""
    (RUN / f"{HERE}.pids").write_text(str([processes(account) for account in ACCOUNTS.values()]))
    (RUN / f"{HERE}.leader").write_text(state()["leader"])


@everywhere
def kill_leader() -> None:
    """Kill the recorded leader if it runs on this host, and verify that the fence removes its latch."""
    if (RUN / f"{HERE}.leader").read_text() == HERE:
        helpers = shell("root", f"pgrep -P {main_pid('spark-master')}", check=False).stdout.split()
        expect(helpers, "the master has no fence process")
        since = time.time()
        subprocess.run(["systemctl", "kill", "--signal=KILL", "--kill-who=main", "spark-master"], check=True)
        until(lambda: "event=fence result='fenced'" in shell("root", f"journalctl -t spark-master -S @{since:.3f}").stdout, 60)
        expect(state()["leader"] != HERE, "the leader has not changed")


def main_pid(unit: str) -> str:
    """Return the process id of a service."""
    return subprocess.check_output(["systemctl", "show", "--property=MainPID", "--value", unit], text=True).strip()


@everywhere
def restart_worker() -> None:
    """Restart this host's worker."""
    subprocess.run(["systemctl", "restart", "spark-worker"], check=True)


@everywhere
def jobs_continue() -> None:
    """Verify that both jobs compute the right result with the same processes."""
    user = list(ACCOUNTS)[HOSTS.index(HERE)]
    expect(work_of(user) and ask(user, "sum") == sum(range(1000)))
    # The JVMs of a job that has just failed may still be exiting.
    until(lambda: (RUN / f"{HERE}.pids").read_text() == str([processes(account) for account in ACCOUNTS.values()]), 60)


def finish() -> None:
    """End both jobs, and verify that the history server shows them only to a user with the grant."""
    ids = [name for user in ACCOUNTS for name in work_of(user)]
    for user in ACCOUNTS:
        (RUN / user / "stop").touch()
    until(lambda: not any(map(work_of, ACCOUNTS)))
    found = state()
    ended = {entry["id"]: entry["state"] for entry in found["completedapps"] + found["completeddrivers"]}
    expect({ended[name] for name in ids} == {"FINISHED"}, ended)
    if not has_history():
        return
    url = f"{found['leader']}:8080/history-server/api/v1/applications"
    until(lambda: all(name in request(token(ACCOUNTS["alice"]), "GET", url)[1] for name in ids if name.startswith("app-")))
    expect(request(token(ACCOUNTS["bob"]), "GET", url)[0] == 403)


def memory_limit() -> None:
    """Exceed the limit in alice's executor."""
    options = f"{SMALL} --total-executor-cores 1 --conf spark.task.maxFailures=1"
    driver = shell(ACCOUNTS["alice"], f"sparkd submit {options} --py {PROJECT}/short.py -- greedy").stdout.strip()
    expect(shell(ACCOUNTS["alice"], f"sparkd status --wait {driver}", check=False).returncode == 1, "the greedy job did not fail")
    log = shell(ACCOUNTS["alice"], f"sparkd logs {driver} 2>&1").stdout
    reason = "".join(re.findall(r"SparkException: Job aborted.*", log))
    expect(all(text in reason for text in ("memory limit", "1152 MiB", "peak", "spark.executor.memoryOverhead")), reason or log[-3000:])


def computed_sizes_fit() -> None:
    """Run a job from a bundle without any size option. Its tasks need more cores than the computed executor has."""
    output = shell(ACCOUNTS["bob"], f". {BUNDLE}/env.sh && sparkd submit --follow --py {PROJECT}/sized.py").stdout
    expect(output.split() == ["499500", "true"], output)
    application = max(state()["completedapps"], key=lambda entry: entry["starttime"])
    expect(4096 < application["memoryperexecutor"] <= 6144, "the memory was not scaled from 2 cores to 4", application)


def pandas_fits() -> None:
    """Run a pandas job with the default memory settings."""
    output = shell(ACCOUNTS["bob"], f"spark-submit --total-executor-cores 2 {PROJECT}/short.py pandas").stdout
    expect("result 5050" in output, output)


def runs_as(account: str, options: str = "") -> subprocess.CompletedProcess[str]:
    """Submit a driver that prints its account."""
    return shell(account, f"sparkd submit --follow --memory 64m {options} -- /usr/bin/id -un", check=False)


def queues() -> None:
    """Verify that only alice may use the queue etl."""
    alice, bob = (runs_as(account, "--queue etl") for account in ACCOUNTS.values())
    expect(alice.stdout.strip() == ACCOUNTS["alice"], alice)
    expect(bob.returncode and "etl" in bob.stderr and not bob.stdout, bob)
    expect(runs_as(ACCOUNTS["bob"]).stdout.strip() == ACCOUNTS["bob"])


def secret_in(path: Path) -> str:
    """Return the Spark secret in a properties file."""
    return str(re.findall(r"(?m)^spark\.authenticate\.secret (\S+)", path.read_text())[0])


def is_accepted(secret: str) -> bool:
    """Return whether the leader accepts an application's handshake."""

    async def connect() -> bool:
        reader, writer = await asyncio.open_connection(state()["leader"], 7077)
        try:
            await handshake.authenticate(handshake.ClientHandshake(SparkAuth(secret, cipher="gcm", version=2)), reader, writer)
        except handshake.AuthError:
            return False
        finally:
            writer.close()
        return True

    return asyncio.run(connect())


def shared_secret_works() -> None:
    """Run a job with the configuration from before the switch."""
    expect(is_accepted(secret_in(Path("/root/shared.conf"))))
    options = f"--properties-file /root/shared.conf {SMALL} --total-executor-cores 1"
    output = shell("root", f"spark-submit {options} {PROJECT}/short.py account").stdout
    expect("result spark-shared" in output, output)


def services() -> str:
    """Return the process ids of this host's services."""
    return subprocess.run(["systemctl", "show", "-p", "Id,MainPID", *SERVICES], capture_output=True, text=True, check=True).stdout


@everywhere
def before_changes() -> None:
    """Record the services and bob's credentials, and start a driver of one user. Bob also gets a schedule."""
    Path("/root/services").write_text(services())
    shutil.copytree(PRIVATE / "bob", "/root/bob", dirs_exist_ok=True)
    user = list(ACCOUNTS)[HOSTS.index(HERE)]
    shell(ACCOUNTS[user], "sparkd submit --memory 64m -- /bin/sleep 3000")
    if user == "bob":
        shell("bob", "sparkd submit --schedule @yearly --name of-bob --timeout 1h -- true")


@everywhere
def nothing_restarted() -> None:
    """Verify that the services have the same processes as in before_changes."""
    expect(Path("/root/services").read_text() == services(), services())


def users_changed() -> None:
    """Verify that bob's work and credentials have ended, that alice's driver still runs, and that carol can submit."""
    until(lambda: not work_of("bob") and not state().get("schedules"))
    expect(work_of("alice"), "alice's driver has ended")
    expect(request(Path("/root/bob/token").read_text().strip(), "GET", f"{state()['leader']}:8080/json/")[0] == 403)
    expect(not is_accepted(secret_in(Path("/root/bob/spark-defaults.conf"))), "bob's secret still works")
    expect(runs_as("spark-carol").stdout.strip() == "spark-carol")


def carol_manages_alice() -> None:
    """Verify that carol can repeat alice's schedule and read its output, but cannot delete it."""
    alice = ACCOUNTS["alice"]
    shell(alice, "sparkd submit --schedule @yearly --name of-alice --timeout 1h --memory 64m -- id -un")
    expect(shell("spark-carol", "sparkd schedule run of-alice --follow").stdout.strip() == alice)
    expect("belongs to alice" in shell("spark-carol", "sparkd schedule delete of-alice", check=False).stderr)
    shell(alice, "sparkd schedule delete of-alice")


def shared_secret_is_rejected() -> None:
    """Verify that the leader accepts a user's secret, but not the shared secret."""
    expect(is_accepted(secret_in(PRIVATE / "spark-carol/spark-defaults.conf")))
    expect(not is_accepted(secret_in(Path("/root/shared.conf"))))


def status_with(bearer: str) -> int:
    """Return the status of the leader's response to a token."""
    return request(bearer.strip(), "GET", f"{state()['leader']}:8080/json/")[0]


def credentials() -> list[str]:
    """Return the credentials that jobs can read without separate users, starting with the hosts' token."""
    key = re.findall(r"PRIVATE KEY-----\n([^-]+)-----END", Path("/etc/spark-ha/tls/host-web.pem").read_text())[0]
    return [*(path.read_text() for path in EXPOSED), key]


def before_switch() -> None:
    """Fill all cores, and queue drivers that finish only under the account that they have after the switch."""
    submitter, account = (ACCOUNTS["alice"], "spark") if PRIVATE.exists() else ("root", "spark-shared")
    for _ in range(11):
        shell(submitter, f"sparkd submit --memory 64m -- sh -c 'test $(id -un) = {account} || sleep 3000'")
    ids = [entry["id"] for entry in state()["activedrivers"] if entry["state"] == "SUBMITTED"]
    expect(len(ids) >= 3, ids)
    Path("/root/switch").write_text(json.dumps({"queued": ids, "credentials": credentials()}))


def queued_drivers_finish() -> None:
    """Verify that the switch has killed none of the drivers that were queued."""
    until(lambda: not state()["activedrivers"], 120)
    ended = {entry["id"]: entry["state"] for entry in state()["completeddrivers"]}
    expect({ended[name] for name in json.loads(Path("/root/switch").read_text())["queued"]} == {"FINISHED"}, ended)


def credentials_are_replaced() -> None:
    """Verify that turning users on has replaced each credential."""
    before = json.loads(Path("/root/switch").read_text())["credentials"]
    expect(not set(before) & set(credentials()), "a credential was kept")
    expect([status_with(before[0]), status_with(credentials()[0])] == [403, 200])


def revoke_host_tokens() -> None:
    """Revoke alice's token by its subject, and the hosts' token by its id."""
    revoked = [token(ACCOUNTS["alice"]), HOSTS_TOKEN.read_text()]
    Path("/root/revoked").write_text(" ".join(revoked))
    expect("generation" in shell(OPERATOR, "sparkd revoke --subject alice").stdout)
    shell("root", f"sparkd revoke {HOSTS_TOKEN}")
    expect(list(map(status_with, revoked)) == [403, 403])


def host_tokens_are_replaced() -> None:
    """Verify that only the new tokens work."""
    tokens = [*Path("/root/revoked").read_text().split(), token(ACCOUNTS["alice"]), HOSTS_TOKEN.read_text()]
    expect(list(map(status_with, tokens)) == [403, 403, 200, 200])


def users_are_off() -> None:
    """Verify that nothing was rotated, that alice submits as spark, and that bob stays removed."""
    expect(json.loads(Path("/root/switch").read_text())["credentials"] == credentials(), "a credential was replaced")
    expect(runs_as(ACCOUNTS["alice"]).stdout.strip() == "spark" and not PRIVATE.exists())
    expect([status_with(shell("root", f"sparkd token --subject {name}").stdout) for name in ACCOUNTS] == [200, 403])


if __name__ == "__main__":
    for step in sys.argv[1:]:
        if HOSTS[0] == HERE or step in EVERYWHERE:
            globals()[step]()
