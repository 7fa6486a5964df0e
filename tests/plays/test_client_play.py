"""client.yml with a master whose files are in a directory of this machine."""

import base64
import json
import ssl
import subprocess
import sys
import time
from pathlib import Path

import pytest
from client_bundles import SPARK_SECRET, deploy, play
from support.computed_defaults import portable_defaults

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.software import python_extras, python_packages
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.certificates import names, pem
from sparkd.shared import writes_jar


def contents(directory: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in directory.iterdir()}


def environment(bundle: Path) -> dict[str, str]:
    output = subprocess.run(["bash", "-c", '. "$1/env.sh" && env', "bash", bundle], capture_output=True, text=True, check=True).stdout
    return dict(line.split("=", 1) for line in output.splitlines() if line.startswith("SPARK"))


def warnings_after(days: int, bundle: Path) -> str:
    """Return the error output of env.sh on a later day."""
    script = f'set -eu; date() {{ echo {int(time.time()) + days * 86400}; }}; . "$1/env.sh"'
    return subprocess.run(["bash", "-c", script, "bash", bundle], capture_output=True, text=True, check=True).stderr


def test_secure_bundle(tmp_path: Path) -> None:
    deploy(tmp_path)
    bundle = tmp_path / "bundle"
    code, output = play(tmp_path, cluster_secure=True, client_host_names="laptop.example.com")
    assert code == 0 and "not valid for down" in output, output
    first = contents(bundle)
    assert not [path for path in (bundle, *bundle.iterdir()) if path.stat().st_mode & 0o077]
    assert SPARK_SECRET.encode() in first["spark-defaults.conf"]
    claims = json.loads(base64.urlsafe_b64decode(first["token"].split(b".")[1] + b"=="))
    assert (claims["sub"], claims["role"]) == ("ada", "operator")
    assert b" --allow-user=ada \\\n" in first["sparkd-proxy.service"]
    assert names.is_valid_for_name(
        pem.parse_installed_certificates(first["driver.pem"].decode())[0], names.to_x509_name("laptop.example.com")
    )
    assert ["driver.pem" in warnings_after(days, bundle) for days in (699, 701, 731)] == [False, True, True]

    moved = bundle.rename(tmp_path / "other place")
    variables = environment(moved)
    assert (variables["SPARK_CONF_DIR"], variables["SPARKD_MASTERS"]) == (str(moved), "https://down:6066,https://m:6066")
    ssl.create_default_context(cafile=variables["SPARKD_CA_FILE"])
    moved.rename(bundle)

    assert play(tmp_path, cluster_secure=True, client_host_names="laptop.example.com")[0] == 0
    assert contents(bundle) == first

    (tmp_path / "sparkd").mkdir()
    (tmp_path / "sparkd/revocations.json").write_text(json.dumps([{"kind": "token", "name": claims["jti"], "at_ms": 1}]))
    assert play(tmp_path, cluster_secure=True, client_host_names="laptop.example.com", cluster_master_state_dir=str(tmp_path))[0] == 0
    assert [name for name, content in contents(bundle).items() if content != first[name]] == ["token"]

    assert play(tmp_path, cluster_secure=True, client_role="viewer")[0] == 0
    assert not [name for name, content in contents(bundle).items() if SPARK_SECRET.encode() in content or name.startswith("driver")]


def test_open_bundle(tmp_path: Path) -> None:
    deploy(tmp_path)
    code, output = play(tmp_path, client_dir=str(tmp_path))
    assert code != 0 and "contains other files" in output, output
    code, output = play(tmp_path)
    assert code == 0, output
    variables = environment(tmp_path / "bundle")
    assert variables["SPARKD_MASTERS"] == "down:6066,m:6066" and "SPARKD_CA_FILE" not in variables
    assert {writes_jar.NAME, "sitecustomize.py", "sparkd_pyspark.py"} <= contents(tmp_path / "bundle").keys()
    assert "spark.authenticate" not in (tmp_path / "bundle/spark-defaults.conf").read_text()


def test_a_bundle_names_the_deployed_python_packages(tmp_path: Path) -> None:
    deploy(tmp_path)
    lock = "".join(f"{pin} \\\n    --hash=sha256:{'0' * 64}\n" for pin in ("pandas==2.3.3", "pyarrow==21.0.0"))
    directory, bundle = tmp_path / python_packages.environment_name(lock), tmp_path / "bundle"
    directory.mkdir()
    (directory / ".artifact.sha256").touch()
    (directory / "requirements.lock").write_text(lock)
    (tmp_path / "python3").write_text(python_packages.build_launcher_script(f"{directory}/bin/python3"))
    code, output = play(tmp_path, cluster_packages_dir=str(tmp_path), spark_python=sys.executable)
    assert code == 0, output
    assert (bundle / "requirements.txt").read_text() == "pandas==2.3.3\npyarrow==21.0.0\n"
    defaults = (bundle / "spark-defaults.conf").read_text()
    assert f"SPARK_HA_PACKAGES {directory}" in defaults and "arrow.enabled" not in defaults

    (tmp_path / "pandas-3.0.0.dist-info").mkdir()
    (tmp_path / "pandas-3.0.0.dist-info/METADATA").write_text("Name: pandas\nVersion: 3.0.0\n")
    script = '. "$1/env.sh" && . "$1/env.sh" && echo "$PYSPARK_DRIVER_PYTHON $PYSPARK_PYTHON"'
    variables = {"PATH": "/usr/bin:/bin", "PYSPARK_PYTHON": sys.executable, "PYTHONPATH": str(tmp_path)}
    done = subprocess.run(["bash", "-c", script, "bash", bundle], env=variables, capture_output=True, text=True, check=True)
    assert done.stdout.split() == [sys.executable, f"{tmp_path}/python3"] and "pandas==2.3.3" in done.stderr


def test_a_bundle_selects_an_extra_python(tmp_path: Path) -> None:
    deploy(tmp_path)
    extra = tmp_path / "3.99"
    (extra / python_extras.LINK).parent.mkdir(parents=True)
    (extra / python_extras.LINK).symlink_to(sys.executable)
    # This script is both the cluster's launcher and the client's Python.
    (extra / "python3").write_text("#!/bin/sh\necho 3.99\n")
    (extra / "python3").chmod(0o755)
    code, output = play(tmp_path, cluster_packages_dir=str(tmp_path), spark_python=sys.executable)
    assert code == 0, output
    script = '. "$0/env.sh" >/dev/null && echo "$PYSPARK_PYTHON"'
    selected = subprocess.check_output(["bash", "-c", script, tmp_path / "bundle"], env={"PATH": f"{extra}:/usr/bin:/bin"}, text=True)
    assert selected == f"{extra}/python3\n"


@pytest.mark.gate
def test_a_bundle_connects_through_public_addresses_or_tunnels(tmp_path: Path) -> None:
    deploy(tmp_path)
    code, output = play(tmp_path, client_route="public", client_addresses={"down": "203.0.113.1", "m": "gateway.example:443"})
    assert code == 0 and "does not encrypt" in output, output
    assert environment(tmp_path / "bundle")["SPARKD_CONNECT_TO"] == "down:6066=203.0.113.1:6066,m:6066=gateway.example:443"
    assert play(tmp_path, client_route="tunnel", client_proxy_users="airflow,50000")[0] == 0
    files, routes = contents(tmp_path / "bundle"), b"SPARKD_CONNECT_TO=down:6066=127.0.0.1:16066,m:6066=127.0.0.1:16068"
    assert routes in files["env.sh"] and routes in files["sparkd-proxy.service"]
    assert b" --allow-user=airflow --allow-user=50000 \\\n" in files["sparkd-proxy.service"]
    assert b"-L 127.0.0.1:16068:m:6066 -L 127.0.0.1:16069:m:8080 m\n" in files["README.md"]


def test_a_bundle_with_the_recommended_defaults_extends_pyspark(tmp_path: Path) -> None:
    deploy(tmp_path)
    (tmp_path / "portable-defaults.conf").write_text("".join(f"{key} {value}\n" for key, value in portable_defaults().items()))
    code, output = play(tmp_path, cluster_secure=True, spark_conf_dir=str(tmp_path))
    assert code == 0, output
    script = f". ./env.sh; . ./env.sh; echo $PYTHONPATH; {sys.executable} -c 'import sparkd_pyspark; print(sparkd_pyspark.__file__)'"
    bundle = tmp_path / "bundle"
    printed = subprocess.check_output(["sh", "-c", script], cwd=bundle, env={"PATH": "/usr/bin:/bin", "PYTHONPATH": "/srv"}, text=True)
    assert printed.splitlines() == [f"{bundle}:/srv", f"{bundle}/sparkd_pyspark.py"]
    assert "RegexFilter" in (bundle / "log4j2.properties").read_text()

    script = ". ./env.sh; . ./env.sh; echo $SPARK_DIST_CLASSPATH"
    printed = subprocess.check_output(["sh", "-c", script], cwd=bundle, env={"PATH": "/usr/bin:/bin"}, text=True)
    assert printed == f"{bundle / writes_jar.NAME}\n"
    assert (bundle / writes_jar.NAME).read_bytes() == Path(writes_jar.PATH).read_bytes()


def test_a_bundle_for_the_apache_daemons_has_the_jar_for_writes_unless_it_would_replace_the_workers_class_path(tmp_path: Path) -> None:
    bundle = tmp_path / "bundle"
    code, output = play(tmp_path, spark_daemons="apache")
    assert code == 0, output
    assert Path(environment(bundle)[writes_jar.VARIABLE]).read_bytes() == Path(writes_jar.PATH).read_bytes()

    code, output = play(tmp_path, spark_daemons="apache", spark_environment_lines=["export SPARK_DIST_CLASSPATH=$(hadoop classpath)"])
    assert code == 0 and writes_jar.NAME in output, output
    assert writes_jar.VARIABLE not in environment(bundle)


def test_a_bundle_copies_the_deployed_portable_defaults_and_names_the_others(tmp_path: Path) -> None:
    deploy(tmp_path)
    (tmp_path / "portable-defaults.conf").write_text("spark.sql.session.timeZone Pacific/Apia\nspark.sql.shuffle.partitions 2\n")
    inventory = {"spark.sql.session.timeZone": "not deployed yet", "spark.db.password": "db-secret", "spark.plugins": "a.Plugin"}
    chosen = {"spark.sql.shuffle.partitions": 7}
    code, output = play(tmp_path, cluster_secure=True, spark_conf_dir=str(tmp_path), spark_defaults=inventory, client_spark_defaults=chosen)
    assert code == 0 and ", spark.db.password, spark.plugins." in output, output
    defaults = (tmp_path / "bundle/spark-defaults.conf").read_text()
    copied = (tmp_path / "bundle/copied-defaults.conf").read_text()
    assert "timeZone Pacific/Apia\n" in defaults and "timeZone Pacific/Apia\n" in copied
    assert "partitions 7\n" in defaults and "partitions" not in copied
    assert "db-secret" not in defaults + copied + output and SPARK_SECRET not in copied
