"""Masters and workers share sparkd's secrets, and a replaced REST key stays valid during the overlap period."""

import json
import os
import re
import sys
from pathlib import Path

import pytest
import yaml
from playing import run
from support.preflight_samples import sample_facts

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.backup import file as backup_file
from sparkd.coordination import backup, records
from sparkd.core.codec import encode
from sparkd.core.revocations import Revocation
from sparkd.master.revocations import INSTALLED_NAME

GROUPS = {"spark_masters": ("a", "b"), "spark_workers": ("w",)}


@pytest.mark.gate
@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to root")
def test_masters_keep_the_previous_rest_key_after_a_rotation(tmp_path: Path) -> None:
    everyone = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{"spark_user": "root", "spark_group": "root", "spark_recovery_mode": "NONE", "cluster_secure": False},
        "spark_state_dir": f"{tmp_path}/{{{{ inventory_hostname }}}}",
    }
    groups = {name: {"hosts": dict.fromkeys(hosts)} for name, hosts in GROUPS.items()}
    (tmp_path / "hosts.json").write_text(json.dumps({**groups, "all": {"vars": everyone}}))
    task = {"ansible.builtin.include_role": {"name": "sparkd", "tasks_from": "secrets"}}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}]))

    def secrets(name: str, hosts: str, *arguments: str) -> str:
        code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", *arguments)
        assert code == 0, output
        (text,) = {(tmp_path / host / "secrets" / name).read_text() for host in hosts}
        assert text.split()[0] not in output
        return text

    first = secrets("rest.key", "abw")
    assert secrets("rest.keys", "ab") == first
    second = secrets("rest.key", "abw", "-e", '{"sparkd_rotate": ["rest"]}')
    assert second != first
    assert re.fullmatch(rf"{second}{first.strip()} \d+\n", secrets("rest.keys", "ab"))
    assert not (tmp_path / "w/secrets/rest.keys").exists()
    assert secrets("rest.keys", "ab", "-e", "sparkd_rest_overlap_s=0") == second


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to root")
def test_secrets_survive_the_loss_of_masters(tmp_path: Path) -> None:
    everyone = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{"spark_user": "root", "spark_group": "root", "spark_recovery_mode": "NONE", "cluster_secure": False},
        "sparkd_secrets_dir": f"{tmp_path}/{{{{ inventory_hostname }}}}",
        "spark_state_dir": str(tmp_path / "state"),
    }
    task = {"ansible.builtin.import_role": {"name": "sparkd", "tasks_from": "secrets", "rolespec_validate": False}}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}]))
    (tmp_path / "ssh").write_text("#!/bin/sh\nexit 255\n")
    (tmp_path / "ssh").chmod(0o755)
    dead = {"ansible_connection": "ssh", "ansible_ssh_executable": str(tmp_path / "ssh")}

    def play(masters: dict[str, object], *arguments: str) -> tuple[int, str]:
        groups = {"spark_masters": {"hosts": masters}, "spark_workers": {"hosts": {"w": {}}}, "all": {"vars": everyone}}
        (tmp_path / "hosts.json").write_text(json.dumps(groups))
        return run(tmp_path / "hosts.json", tmp_path / "play.yml", *arguments)

    code, output = play({"dead": dead, "a": {}}, "--limit", "!dead")
    assert code != 0 and "dead cannot be reached" in output, output
    assert not (tmp_path / "a").exists()

    (tmp_path / "p").mkdir()
    (tmp_path / "p/rest.key").write_text("written-by-an-application")
    os.chown(tmp_path / "p/rest.key", 1, 1)
    code, output = play({"p": {}})
    assert code != 0 and "No master has trustworthy secrets" in output, output

    (tmp_path / "w").mkdir()
    (tmp_path / "w/cluster.secret").write_text("from-the-worker\n")
    code, output = play({"a": {}})
    assert code == 0, output
    assert (tmp_path / "a/cluster.secret").read_text() == "from-the-worker\n"

    code, output = play({"dead": dead, "a": {}, "b": {}}, "--limit", "b")
    assert code == 0, output
    assert (tmp_path / "b/zookeeper.secret").read_text() == (tmp_path / "a/zookeeper.secret").read_text()


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to root")
def test_a_secure_cluster_keeps_its_secrets_out_of_the_spark_users_directory(tmp_path: Path) -> None:
    host = f"{tmp_path}/{{{{ inventory_hostname }}}}"
    everyone = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{"spark_user": "root", "spark_group": "root", "spark_master_user": "root", "spark_state_dir": host},
    }
    paths = {"cluster_secure_secrets_dir": f"{host}/master", "cluster_viewer_token_file": f"{host}/etc/access/token"}
    groups = {"spark_masters": {"hosts": {"m": {}}}, "spark_workers": {"hosts": {"w": {}}}, "all": {"vars": everyone}}
    (tmp_path / "hosts.json").write_text(json.dumps(groups))
    task = {"ansible.builtin.import_role": {"name": "sparkd", "tasks_from": "secrets", "rolespec_validate": False}}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}]))

    def deploy(secure: bool) -> dict[str, str]:
        code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", "--diff", "-e", json.dumps({**paths, "cluster_secure": secure}))
        assert code == 0, output
        files = {str(path.relative_to(tmp_path)): path.read_text() for path in tmp_path.glob("[mw]/**/*") if path.is_file()}
        assert not [name for name, text in files.items() if text.strip() in output]
        return files

    opened = deploy(False)
    unchanged = {**paths, "cluster_secure": True, "sparkd_rest_key": opened["m/secrets/rest.key"].strip()}
    code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", "-e", json.dumps(unchanged))
    assert code != 0 and "must not keep them: sparkd_rest_key." in " ".join(output.split())
    assert not (tmp_path / "m/master").exists()

    # The worker must not record the new secrets' versions, because the next run would then reject the master's secrets as outdated.
    master_fails = {"ansible.builtin.fail": {}, "when": "inventory_hostname == 'm'"}
    (tmp_path / "failing.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [master_fails, task]}]))
    code, output = run(tmp_path / "hosts.json", tmp_path / "failing.yml", "-e", json.dumps({**paths, "cluster_secure": True}))
    assert code != 0 and "All masters have failed" in output, output
    assert deploy(False) == opened

    secure = deploy(True)
    assert {name for name in secure if "/secrets/" in name} == {"w/secrets/cluster.secret", "w/secrets/spark.secret"}
    names = ("cluster.secret", "rest.key", "zookeeper.secret")
    assert all(secure[f"m/master/{name}"] != opened[f"m/secrets/{name}"] for name in names)
    assert secure["m/master/previous-zookeeper.secret"] == opened["m/secrets/zookeeper.secret"]
    assert secure["m/master/users"].startswith("admin:$2b$") and secure["w/etc/access/token"] == secure["m/etc/access/token"]
    (tmp_path / "m/secrets/rest.key").write_text("written-by-an-application")
    assert deploy(True) == secure

    # The store's ACLs have not changed, as after an interrupted switch. Going back must therefore keep the previous secret too.
    reopened = deploy(False)
    assert all(reopened[f"m/secrets/{name}"] == secure[f"m/master/{name}"] for name in (*names, "previous-zookeeper.secret"))
    assert "w/secrets/spark.secret" not in reopened


@pytest.mark.gate
@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to root")
def test_a_new_master_gets_the_secrets_and_the_cas_of_the_master_that_it_replaces(tmp_path: Path) -> None:
    # `item` is the host to which a task is delegated.
    host = f"{tmp_path}/{{{{ item | default(inventory_hostname) }}}}"
    everyone = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{"spark_user": "root", "spark_group": "root", "spark_master_user": "root", "spark_submit_group": "root"},
        **{"cluster_secure": True, "spark_recovery_mode": "NONE", "spark_state_dir": host},
    }
    paths = {f"cluster_{name}_dir": f"{host}/{name}" for name in ("secure_secrets", "tls", "access", "ca")}
    paths["cluster_viewer_token_file"] = f"{host}/access/token"
    tasks = [
        {"ansible.builtin.import_role": {"name": role, "tasks_from": entry, "rolespec_validate": False}}
        for role, entry in (("sparkd", "secrets"), ("certificates", "main"), ("certificates", "remove"))
    ]
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": tasks}]))

    def deploy(master: str, clients: dict[str, object]) -> None:
        groups = {"spark_masters": {"hosts": {master: {}}}, "spark_clients": {"hosts": clients}, "all": {"vars": everyone}}
        (tmp_path / "hosts.json").write_text(json.dumps(groups))
        code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", "-e", json.dumps(paths))
        assert code == 0, output

    def files(name: str, directory: str) -> dict[str, str]:
        return {path.name: path.read_text() for path in (tmp_path / name / directory).glob("*")}

    deploy("m1", {})
    secrets, authorities = files("m1", "secure_secrets"), files("m1", "ca")
    assert "admin.password" in secrets and "web.pem" in authorities
    deploy("m2", {"m1": {"__preflight_host": {"facts": sample_facts(security={"services": ["master"]})}}})
    assert files("m2", "secure_secrets") == secrets and files("m2", "ca") == authorities
    assert files("m1", "secure_secrets") == secrets and not files("m1", "ca")


@pytest.mark.gate
@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to root")
def test_a_user_is_removed_only_from_all_masters_and_with_consent(tmp_path: Path) -> None:
    host = f"{tmp_path}/{{{{ item | default(inventory_hostname) }}}}"
    everyone = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{"spark_user": "root", "spark_group": "root", "spark_master_user": "root", "spark_state_dir": host},
        **{"cluster_secure": True, "spark_separate_users": True, "spark_recovery_mode": "NONE"},
    }
    leader = {"__preflight_host": {"facts": sample_facts(master={"status": "ALIVE", "owners": {"app-1": "ada", "app-2": "bob"}})}}
    (tmp_path / "hosts.json").write_text(json.dumps({"spark_masters": {"hosts": {"a": {}, "b": leader}}, "all": {"vars": everyone}}))
    task = {"ansible.builtin.import_role": {"name": "sparkd", "tasks_from": "secrets", "rolespec_validate": False}}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}]))

    def deploy(names: list[str], *arguments: str) -> tuple[int, str, str]:
        given = {"cluster_secure_secrets_dir": f"{host}/master", "cluster_viewer_token_file": f"{host}/access/token"}
        extra = json.dumps({**given, "spark_web_users": {name: {"role": "submitter"} for name in names}})
        code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", "--diff", "-v", "-e", extra, *arguments)
        (users,) = {(tmp_path / master / "master/users").read_text() for master in "ab"}
        assert not [secret for secret in re.findall(r"\w{64}", users) if secret in output]
        return code, " ".join(output.split()), users

    code, output, first = deploy(["ada", "bob"])
    assert code == 0, output
    existing = json.dumps({"spark_web_users": {"cy": {"role": "operator", "account": "root"}}})
    code, output, users = deploy([], "-e", existing, "-e", "accept_application_loss=true")
    assert code != 0 and "the account root has the uid 0" in output and users == first, output
    code, output, users = deploy(["bob"], "--limit", "a", "-e", "accept_application_loss=true")
    assert code != 0 and "does not include b" in output and users == first, output
    code, output, users = deploy(["bob"])
    assert code != 0 and "app-1 (ada)" in output and "app-2" not in output and users == first, output
    code, output, users = deploy(["bob"], "-e", "accept_application_loss=true")
    assert code == 0 and set(users.split()) - set(first.split()) == {"ada::removed"}, output
    code, output, kept = deploy([])
    assert code != 0 and "spark_web_users is empty" in output and kept == users, output
    (tmp_path / "large.json").write_text(json.dumps({"spark_web_users": {"bob": {"role": "submitter", "queues": ["q" * 2**20]}}}))
    code, output, kept = deploy([], "-e", f"@{tmp_path}/large.json")
    assert code != 0 and "the masters read only" in output and kept == users, output[-2000:]


@pytest.mark.skipif(os.geteuid() != 0, reason="only root can read the secrets")
@pytest.mark.parametrize("separate", [True, False])
def test_a_switch_validates_the_accounts_before_it_stops_the_cluster(tmp_path: Path, separate: bool) -> None:
    plays = yaml.safe_load((Path(__file__).parents[2] / "site.yml").read_text())
    play = next(play for play in plays if play.get("hosts") == "switching_security")
    stop = {"ansible.builtin.fail": {"msg": "the cluster stops"}}
    tasks = [stop if task["name"] == "Stop the cluster" else task for task in play["tasks"] if "certificates" not in task["name"]]
    (tmp_path / "play.yml").write_text(json.dumps([play | {"hosts": "all", "tasks": tasks}]))
    everyone = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{
            "cluster_secure": True,
            "spark_state_dir": str(tmp_path),
            "spark_web_users": {"ada": {"role": "operator", "account": "no-such"}},
        },
        **({"spark_separate_users": True} if separate else {}),
    }
    groups = {"zookeeper": {"hosts": {"z": {}}}, "spark_masters": {"hosts": {"m": {}}}, "spark_workers": {"hosts": {"w": {}}}}
    (tmp_path / "hosts.json").write_text(json.dumps({**groups, "all": {"vars": everyone}}))
    output = run(tmp_path / "hosts.json", tmp_path / "play.yml", "-e", f"cluster_secure_secrets_dir={tmp_path}/master")[1]
    assert ("no-such does not exist on this worker" in output, "the cluster stops" in output) == (separate, not separate), output


@pytest.mark.gate
@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to root")
@pytest.mark.parametrize("secure", [True, False])
def test_a_backup_installs_its_revocations_with_its_key(tmp_path: Path, secure: bool) -> None:
    revoked = Revocation("subject", "{{ 1 / 0 }}", 5)  # Users' text must not be evaluated.
    raws = {("meta", revoked.record_id): records.encode("meta", revoked.record_id, 1, encode(revoked))}
    exported = backup.encode(backup.Backup("a" * 32, 1, 1, False, "ZOOKEEPER", raws)).decode()
    secrets = {"rest": "k" * 44, "logins": "olga"}
    (tmp_path / "open.json").write_text(backup_file.encode(backup_file.Backup("c", exported, secrets)))
    secrets |= {"spark": "s" * 44} if secure else {}
    (tmp_path / "backup.json").write_text(backup_file.encode(backup_file.Backup("c", exported, secrets)))
    variables = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{"spark_user": "root", "spark_group": "root", "spark_master_user": "root", "spark_state_dir": str(tmp_path)},
        **{"cluster_secure": secure, "spark_recovery_mode": "NONE", "spark_web_users": {"ada": {}}},
        **{"cluster_secure_secrets_dir": f"{tmp_path}/master", "cluster_viewer_token_file": f"{tmp_path}/access/token"},
    }
    (tmp_path / "hosts.json").write_text(json.dumps({"spark_masters": {"hosts": {"m": {}}}}))
    task = {"ansible.builtin.import_role": {"name": "sparkd", "tasks_from": "secrets", "rolespec_validate": False}}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}]))
    if secure:
        code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", "-e", json.dumps(variables), "-e", f"@{tmp_path}/open.json")
        assert code != 0 and "is from an open cluster" in output, output
    for arguments in (["-e", f"@{tmp_path}/backup.json"], []):
        code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", "-e", json.dumps(variables), *arguments)
        assert code == 0 and (arguments or "changed=0" in output), output
        (installed,) = json.loads((tmp_path / ("master" if secure else "secrets") / INSTALLED_NAME).read_text())
        assert installed["name"] == revoked.name
        assert not secure or "olga::removed" in (tmp_path / "master/users").read_text()


@pytest.mark.gate
@pytest.mark.skipif(os.geteuid() != 0, reason="only root can give files to root")
@pytest.mark.parametrize("secure", [True, False])
def test_a_returning_master_does_not_undo_a_rotation(tmp_path: Path, secure: bool) -> None:
    host = f"{tmp_path}/{{{{ item | default(inventory_hostname) }}}}"
    everyone = {
        **{"ansible_connection": "local", "ansible_python_interpreter": sys.executable, "ansible_become": False},
        **{"spark_user": "root", "spark_group": "root", "spark_master_user": "root", "spark_state_dir": host},
        **{"cluster_secure": secure, "spark_recovery_mode": "NONE"},
    }
    paths = {"cluster_secure_secrets_dir": f"{host}/master", "cluster_viewer_token_file": f"{host}/access/token"}
    task = {"ansible.builtin.import_role": {"name": "sparkd", "tasks_from": "secrets", "rolespec_validate": False}}
    (tmp_path / "play.yml").write_text(json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}]))
    (tmp_path / "ssh").write_text("#!/bin/sh\nexit 255\n")
    (tmp_path / "ssh").chmod(0o755)
    dead = {"ansible_connection": "ssh", "ansible_ssh_executable": str(tmp_path / "ssh")}

    def deploy(absent: str = "", *arguments: str, succeeds: bool = True) -> str:
        groups = {group: {"hosts": {name: dead if name == absent else {} for name in names}} for group, names in GROUPS.items()}
        (tmp_path / "hosts.json").write_text(json.dumps({**groups, "all": {"vars": everyone}}))
        limit = f"!{absent}" if absent else "all"
        code, output = run(tmp_path / "hosts.json", tmp_path / "play.yml", "-e", json.dumps(paths), "--limit", limit, *arguments)
        assert (code == 0) == succeeds, output
        return " ".join(output.split())

    def files(name: str) -> dict[str, str]:
        return {str(path.relative_to(tmp_path / name)): path.read_text() for path in (tmp_path / name).rglob("*") if path.is_file()}

    deploy()
    # A rotation of the cluster secret needs running daemons, so test_secret_rotation_play.py tests it with an absent master.
    deploy("a", "-e", "sparkd_rotate=rest sparkd_rest_overlap_s=0")
    master, worker = files("b"), files("w")
    assert files("a") != master
    assert "The signing key on a is outdated according to w" in deploy("b", succeeds=False)
    deploy()
    assert files("a") == files("b") == master and files("w") == worker
