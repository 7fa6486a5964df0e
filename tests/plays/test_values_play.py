"""Unquoted and encrypted values, from real inventories and through Ansible's own parsers."""

import json
import re
import textwrap
from pathlib import Path
from typing import Any

from ansible.parsing.vault import VaultLib, VaultSecret
from playing import run

HOSTS = "[spark_masters]\na\n[spark_workers]\na\n[all:vars]\nansible_connection=local\nspark_recovery_mode=NONE\n"
PREFLIGHT = {"ansible.builtin.import_role": {"name": "preflight", "tasks_from": "inventory"}}


def encrypted(text: str) -> str:
    return str(VaultLib().encrypt(text, VaultSecret(b"test")).decode())


def inline(text: str) -> str:
    return "!vault |\n" + textwrap.indent(encrypted(text), "    ")


def play(folder: Path, files: dict[str, str], *arguments: str, task: dict[str, Any] = PREFLIGHT) -> tuple[int, str]:
    playbook = json.dumps([{"hosts": "all", "gather_facts": False, "tasks": [task]}])
    for name, text in {"hosts.ini": HOSTS, "password": "test", "play.yml": playbook, **files}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    code, output = run(folder / "hosts.ini", folder / "play.yml", "--vault-password-file", str(folder / "password"), *arguments)
    return code, " ".join(output.replace(str(folder), "").split())


def test_converted_values_are_reported_from_every_source(tmp_path: Path) -> None:
    main = """
        shared: &shared {spark.myapp.anchored: &mode 017}
        company: {build: 0100, unrelated: 0644}
        spark_worker_cores: 010
        spark_defaults:
          <<: *shared
          spark.hadoop.fs.permissions.umask-mode: 027
          spark.sql.session.timeZone: +10:00
          spark.hadoop.javax.jdo.option.ConnectionPassword: 0123456
          spark.myapp.label: "build-{{ company.build }}"
          spark.myapp.pin: "{{ vault_pin }}"
          spark.myapp.list: [é, 0x1F]
          spark.myapp.since: 2024-01-01T10:00:00Z
    """
    files = {
        "hosts.ini": HOSTS + "cluster_name=2.20\n",
        "group_vars/all/main.yml": textwrap.dedent(main),
        "group_vars/all/vault.yml": encrypted("vault_pin: 07654321\n"),
        "extra.yml": "spark_environment: {APP_VERSION: 1.10, COUNTRY: NO}\nspark_group: on\n",
        "extra.json": '{"spark_history_properties": {"spark.history.version": 3.30}}',
    }
    extra = ("-e", f"@{tmp_path}/extra.yml", "-e", f"@{tmp_path}/extra.json", "-e", "{spark_user: 0755}")
    code, output = play(tmp_path, files, *extra)
    assert code != 0
    quoted = {"017", "0100", "027", "+10:00", "0x1F", "2024-01-01T10:00:00Z", "2.20", "1.10", "NO", "3.30", "0755", "on", "..."}
    assert set(re.findall(r'in quotes: "([^"]+)"', output)) == quoted, output
    for part in ("main.yml:7, so 23 would", "ConnectionPassword: (not shown)", "vault_pin: (not shown)", "spark_worker_cores: 010"):
        assert part in output
    assert not re.search(f"0123456|42798|7654321|{0o7654321}", output)


def test_ordinary_values_cause_no_message(tmp_path: Path) -> None:
    main = """
        file_mode: 0644
        share: 0.50
        SPARK_WORKER_CORES: 4
        spark_worker_cores: "{{ SPARK_WORKER_CORES }}"
        spark_worker_memory: "{{ (8192 * share) | int }}m"
        spark_shuffle_service: yes
        spark_loggers: {org.apache.kafka: off}
        spark_conf_files: {app.conf: {content: text, secret: yes}}
        spark_environment: {MODE: "{{ '%04o' % file_mode }}", DEBUG: False, UMASK: "027", DAY: 2024-01-01}
        spark_defaults:
          spark.executor.cores: 2
          spark.memory.fraction: 0.60
          spark.speculation: yes
          spark.sql.adaptive.enabled: on
          spark.sql.files.maxRecordsPerFile: 1_000_000
    """
    code, output = play(tmp_path, {"group_vars/all.yml": textwrap.dedent(main)})
    assert code == 0 and "Fix:" not in output, output


def test_a_warning_without_a_value_has_no_empty_field(tmp_path: Path) -> None:
    _, output = play(tmp_path, {"group_vars/all.yml": "spark_environment: {TOOLS: $HOME/bin}\n"})
    assert "spark_environment, TOOLS. The value is used literally" in output, output


def test_messages_contain_no_encrypted_value(tmp_path: Path) -> None:
    files = {
        "group_vars/all/main.yml": f"spark_defaults:\n  spark.app.id: 'x-{{{{ vault_id }}}}'\n  spark.yarn.queue: {inline('hunter3')}",
        "group_vars/all/vault.yml": encrypted("vault_id: hunter2-abc\nspark_conf: {a: hunter4}\n"),
    }
    _, output = play(tmp_path, files)
    assert "spark.app.id" in output and "spark.yarn.queue" in output, output
    assert output.count("Fix:") == 3 and "hunter" not in output, output


def test_encrypted_values_are_secrets_under_any_name(tmp_path: Path) -> None:
    main = f"plain: {{a: '{{{{ cores }}}}', b: text}}\njoined: {{a: 'x{{{{ vault_id }}}}y'}}\ndirect:\n  a: {inline('x')}"
    files = {"group_vars/all/main.yml": main, "group_vars/all/vault.yml": encrypted("vault_id: hunter2-abc\ncores: 2\n")}
    answers = " ".join(f"{name}={{{{ lookup('spark_ha.standalone.has_secret', '{name}') }}}}" for name in ("plain", "joined", "direct"))
    _, output = play(tmp_path, files, task={"ansible.builtin.fail": {"msg": answers}})
    assert "plain=False joined=True direct=True" in output, output


def test_the_role_alone_rejects_the_rotation_of_a_given_secret(tmp_path: Path) -> None:
    task = {"ansible.builtin.import_role": {"name": "sparkd", "tasks_from": "secrets", "rolespec_validate": False}}
    variables = f"sparkd_rotate=rest sparkd_rest_key=hunter2 spark_state_dir={tmp_path}/state"
    code, output = play(tmp_path, {}, "-e", variables, task=task)
    assert code != 0 and "cannot replace a secret that the inventory sets" in output, output
    assert "hunter2" not in output and not (tmp_path / "state").exists()
