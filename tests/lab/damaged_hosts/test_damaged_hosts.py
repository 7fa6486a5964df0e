"""The status and `sparkd check` name the cause of a damaged host or network first, and their remedies repair the cluster."""

import json
import re
import shlex
import subprocess
import textwrap
from concurrent.futures import ThreadPoolExecutor

import pytest
from labs import LAB_NAME, NETWORK, PROGRAMS, ROOT, run, until

WORK = "/var/lib/spark/work"
#: This firewall allows ssh, established connections and some ports, and applies a verdict to all other TCP packets.
FIREWALL = """
nft add table inet fw
nft add chain inet fw in '{{ type filter hook input priority 0; }}'
nft add rule inet fw in ct state established,related accept
nft add rule inet fw in iifname lo accept
nft add rule inet fw in tcp dport '{{ 22, {allowed} }}' accept
nft add rule inet fw in meta l4proto tcp {verdict}
"""
SERVICE_PORTS = "2181, 6066, 7077, 7078, 7337, 8080, 8081"
#: Matches the findings that only a damaged host or network may cause.
DAMAGE = re.compile(r"TCP connections|resolve|keeps restarting")


def status(lab, *options):
    command = [PROGRAMS / "ansible-playbook", "-i", lab.inventory, "playbooks/status.yml", "-e", "status_format=json", *options]
    done = subprocess.run(command, cwd=ROOT, stdin=subprocess.DEVNULL, capture_output=True, text=True)
    report = json.loads(done.stdout)
    print(json.dumps({name: report[name] for name in ("problems", "warnings", "verdict")}, indent=1))
    assert done.returncode == (0 if report["healthy"] else 2), done.stderr[-3000:]
    return report


def only_problem(report, code, host):
    assert [(problem["code"], problem["host"]) for problem in report["problems"]] == [(code, host)]
    return report["problems"][0]


def expect_healthy(lab):
    report = status(lab, "-e", "status_wait_s=90")
    assert report["healthy"]
    assert [warning for warning in report["warnings"] if DAMAGE.search(warning)] == []


def sparkd(*arguments, host="spark-a"):
    """Run a command in root's login shell on a host, and return the finished process."""
    command = ["podman", "exec", "-w", "/root", host, "bash", "-lc", shlex.join(["sparkd", *arguments])]
    done = subprocess.run(command, capture_output=True, text=True)
    print("sparkd", *arguments, done.stdout, done.stderr)
    return done


def check(host="spark-a"):
    return json.loads(sparkd("check", "--json", "--patience", "0", host=host).stdout)["problems"]


def driver(driver_id):
    return json.loads(sparkd("status", "--json", driver_id).stdout)


def worker_host(driver_id):
    return until(lambda: driver(driver_id)["worker_address"], "the driver's worker").partition(":")[0]


def procedure(fix):
    """Return the section of the manual that a fix names."""
    heading, page = re.search(r'follow "(.+?)" in (\S+\.md)', fix).groups()
    return re.search(rf"(?s)# {re.escape(heading)}\n(.*?)\n#", (ROOT / page).read_text())[1]


def script_of(section):
    return textwrap.dedent(re.search(r"(?s)```sh\n(.*?)```", section)[1])


def wait_for_restarts(lab, host, unit):
    count = f"systemctl show --value -p NRestarts {unit} || echo 0"  # systemd does not respond at the start of a boot.
    until(lambda: int(lab.on_host(host, count)) >= 4, f"restarts of {unit}")


@pytest.fixture
def firewall(lab):
    """A function that turns on a firewall on some hosts until the test ends."""

    def turn_on(hosts, allowed, verdict="drop"):
        for host in hosts:
            lab.on_host(host, FIREWALL.format(allowed=allowed, verdict=verdict))

    yield turn_on
    for host in lab.hosts:
        lab.on_host(host, "nft delete table inet fw 2>/dev/null || true")


def test_a_busy_cluster_has_no_new_finding_during_a_rolling_restart(lab):
    jobs = [sparkd("submit", "--memory", "64m", "--", "sha256sum", "/dev/zero").stdout.strip() for _ in range(2)]
    findings = []
    with ThreadPoolExecutor() as threads:
        expect_healthy(lab)
        assert check() == []
        restart = threads.submit(lab.play, "playbooks/restart.yml")
        while not restart.done():
            report = status(lab)
            findings += [problem["message"] for problem in (*report["problems"], *check())] + report["warnings"]
        restart.result()
    for job in jobs:
        sparkd("kill", job)
    assert [finding for finding in findings if DAMAGE.search(finding)] == []


def test_public_addresses_cause_no_finding(lab, tmp_path):
    # ssh uses the real address, so the inventory's address stands for one that NAT translates.
    hosts = {
        name: {"ansible_host": f"{NETWORK}.{200 + number}", "ansible_ssh_extra_args": f"-o HostName={address}"}
        for number, (name, address) in enumerate(lab.hosts.items())
    }
    (tmp_path / "public.json").write_text(json.dumps({"all": {"hosts": hosts}}))
    report = status(lab, "-i", tmp_path / "public.json")
    run(PROGRAMS / "ansible", "-i", lab.inventory, "-i", tmp_path / "public.json", "all", "-m", "meta", "-a", "reset_connection")
    assert (report["problems"], report["warnings"]) == ([], status(lab)["warnings"])


def test_the_probes_flood_no_log(lab):
    def complaints():
        logs = [lab.on_host(host, "journalctl -u zookeeper -u spark-master -o short-precise") for host in lab.hosts]
        return {line for log in logs for line in log.splitlines() if re.search("WARN|ERROR|Exception|connection request", line)}

    expect_healthy(lab)
    before = complaints()
    for _ in range(5):
        assert check() == []
    assert sorted(complaints() - before) == []


def test_a_later_firewall_is_found_before_and_after_it_costs_the_leader(lab, firewall):
    firewall(lab.hosts, SERVICE_PORTS)
    report = status(lab)
    problem = only_problem(report, "port_blocked", "")
    assert all(word in problem["message"] for word in ("keeper", "spark-b", "spark-c", "2888", "3888"))
    (found,) = check()
    assert (found["code"], "spark-b -> keeper: 2888, 3888" in found["message"]) == ("port_blocked", True)
    assert "spark-a ->" not in found["message"]
    assert status(lab, "-e", "preflight_network_test=false")["healthy"]

    lab.on_host(report["ensemble"]["leader"], "systemctl kill -s KILL zookeeper")
    until(lambda: "no_leader" in [found["code"] for found in check()], "the loss of the leader")
    assert [found["code"] for found in check()] == ["port_blocked", "no_leader"]
    problem = only_problem(status(lab), "port_blocked", "")
    assert problem["message"].endswith("the cluster has no leader")
    assert "start.yml" not in problem["fix"]

    for destinations, sources in re.findall(r"destination (.*)\n +ports all +source (\S+)", problem["fix"]):
        for host in re.findall(r"(\S+) \(", destinations):
            lab.on_host(host, f"nft insert rule inet fw in ip saddr '{{ {sources} }}' meta l4proto tcp accept")
    expect_healthy(lab)
    until(lambda: check() == [], "a check without problems")


def test_a_rejecting_firewall_is_a_warning_unless_a_failover_needs_the_port(lab, firewall):
    firewall(["spark-c"], "1024-7336, 7338-65535", "reject with tcp reset")
    report = status(lab)
    assert report["healthy"]
    assert [warning for warning in report["warnings"] if "to spark-c (port 7337) are blocked" in warning]
    assert check() == []

    firewall(["keeper"], "2181", "reject with tcp reset")
    only_problem(status(lab), "port_blocked", "keeper")
    assert [(found["code"], found["host"]) for found in check()] == [("port_blocked", "keeper")]


def test_a_zookeeper_server_that_fails_at_every_start(lab):
    lab.on_host("spark-b", ": > /var/lib/zookeeper/version-2/currentEpoch; systemctl kill -s KILL zookeeper")
    wait_for_restarts(lab, "spark-b", "zookeeper")
    problem = only_problem(status(lab), "zookeeper_down", "spark-b")
    assert re.search("keeps restarting.*Unable to load database", problem["message"])
    assert [found["fix"] for found in check() if "start the" in found["fix"]] == []

    lab.on_host("spark-b", script_of(procedure(problem["fix"])))
    lab.play("site.yml")
    expect_healthy(lab)


def test_results_stay_available_after_the_remedy_for_a_damaged_state_file(lab):
    job = sparkd("submit", "--wait", "--memory", "64m", "--", "sh", "-c", "echo data | tee out.txt").stdout.strip()
    host = worker_host(job)
    lab.on_host(host, f": > {WORK}.sparkd/state.json; systemctl kill --kill-whom=main -s KILL spark-worker")
    wait_for_restarts(lab, host, "spark-worker")
    problem = only_problem(status(lab), "worker_down", host)
    assert re.search("keeps restarting.*state.json is damaged", problem["message"])

    lab.on_host(host, script_of(procedure(problem["fix"])))
    expect_healthy(lab)
    assert sparkd("logs", job).stdout == "data\n"
    assert sparkd("fetch", job, "out.txt", "--to", job).returncode == 0
    assert lab.on_host("spark-a", f"cat /root/{job}/out.txt") == "data\n"


def test_a_reverted_workers_partial_result_is_rejected(lab):
    script = "echo part1 | tee out.txt; sleep 15; echo part2 | tee -a out.txt"
    job = sparkd("submit", "--supervise", "--memory", "64m", "--", "sh", "-c", script).stdout.strip()
    host = worker_host(job)
    until(lambda: sparkd("logs", job).stdout, "the job's first line")
    lab.on_host(host, f"mkdir /root/snapshot; cp -a {WORK} {WORK}.sparkd /root/snapshot/")
    until(lambda: driver(job)["state"] == "FINISHED", "the job's end")
    complete = sparkd("logs", job)
    assert (complete.stdout, complete.stderr) == ("part1\npart2\n", "")

    lab.on_host(host, f"systemctl stop spark-worker; rm -r {WORK} {WORK}.sparkd; mv /root/snapshot/* /var/lib/spark/; rmdir /root/snapshot")
    lab.on_host(host, "systemctl start spark-worker")
    expect_healthy(lab)
    fetched = sparkd("fetch", job, "out.txt", "--to", job)
    assert (fetched.returncode, "older than the job's result" in fetched.stderr) == (1, True)
    logs = sparkd("logs", job)
    assert (logs.stdout, logs.stderr.count("may be incomplete")) == ("part1\n", 1)


def test_a_leader_that_cannot_resolve_names(lab):
    leader = status(lab)["leader"]
    client = "spark-b" if leader == "spark-a" else "spark-a"
    lab.on_host(
        leader, "cp /etc/resolv.conf /root/; echo '127.0.0.1 localhost' > /etc/hosts; echo 'nameserver 127.0.0.1' > /etc/resolv.conf"
    )
    try:
        problem = only_problem(status(lab), "name_resolution", leader)
        assert "does not resolve" in problem["message"]
        assert "no leader" not in problem["message"]
        assert [(found["code"], found["host"]) for found in check(client)] == [("name_resolution", leader)]
        assert "ansible-playbook" in problem["fix"] and "site.yml" in problem["fix"]
        lab.play("site.yml")
        expect_healthy(lab)
        assert check(client) == []
    finally:
        lab.on_host(leader, "cat /root/resolv.conf > /etc/resolv.conf")


@pytest.mark.lab_last
def test_a_host_that_returns_with_another_address(lab):
    old, new, network = lab.hosts["spark-b"], f"{NETWORK}.22", f"spark-ha-{LAB_NAME}"
    run(PROGRAMS / "ansible", "-i", lab.inventory, "spark-b", "-m", "meta", "-a", "reset_connection")
    run("podman", "stop", "-t", "0", "spark-b")
    run("podman", "network", "disconnect", network, "spark-b")
    run("podman", "network", "connect", "--ip", new, "--alias", "spark-b", network, "spark-b")
    run("podman", "start", "spark-b")
    lab.hosts_file.write_text(lab.hosts_file.read_text().replace(old, new))
    wait_for_restarts(lab, "spark-b", "spark-worker")
    assert "verify the fingerprint" in only_problem(status(lab), "host_lost", "spark-b")["fix"]

    known_hosts = lab.shared.parent / "known_hosts"
    known_hosts.write_text(known_hosts.read_text() + f"{new} {lab.on_host('spark-b', 'cat /etc/ssh/ssh_host_ed25519_key.pub')}")
    problem = only_problem(status(lab), "name_resolution", "spark-b")
    assert f"spark-b resolves to {old}, but the address of spark-b is {new}" in problem["message"]
    lab.play("site.yml")
    expect_healthy(lab)
