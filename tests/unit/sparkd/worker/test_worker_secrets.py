"""A worker reports its current secrets, and gives them to a restarted driver."""

import sys

from support.daemons.worker_harness import SECRET, Master, settings, until, working

from sparkd.config.precedence import PORTABLE_FILE
from sparkd.config.supplied_secrets import fingerprint_secret
from sparkd.core.values import INHERITS_PROPERTY, DriverDescription
from sparkd.worker.secret_fingerprints import SecretFingerprints

KEY = "spark.db.password"
#: The first run changes the worker's secret, deletes the program's source, and fails.
PROGRAM = f"""
import os, pathlib, shlex, sys
directory = pathlib.Path(os.environ["SPARK_CONF_DIR"])
(directory / "seen").write_text(pathlib.Path(shlex.split(os.environ["PYSPARK_SUBMIT_ARGS"])[1]).read_text())
if (directory / "job.py").exists():
    (directory / "job.py").unlink()
    (directory / "spark-defaults.conf").write_text("{KEY} rotated")
    sys.exit(1)
"""


def configure(directory, text):
    directory.mkdir(exist_ok=True)
    (directory / PORTABLE_FILE).touch()
    (directory / "spark-defaults.conf").write_text(text)
    return directory


async def test_a_supervised_restart_gets_the_current_secret_and_keeps_its_program(tmp_path):
    conf = configure(tmp_path / "conf", f"{KEY} leaked")
    (conf / "job.py").write_text(PROGRAM)
    environment = {"SPARK_CONF_DIR": str(conf), "PYSPARK_PYTHON": sys.executable}
    master = await Master().start()
    try:
        async with working(settings(tmp_path / "work", master.port, environment=environment)):
            assert (await master.registered()).worker.secret_fingerprints == {KEY: fingerprint_secret(KEY, "leaked", SECRET)}
            properties = {INHERITS_PROPERTY: "true"}
            master.launch(DriverDescription("python", resource=str(conf / "job.py"), properties=properties, supervise=True))
            ended = await until(lambda: [entry for entry in master.entries() if entry.state != "RUNNING"], "the driver's exit")
            assert (ended[0].state, ended[0].runs) == ("FINISHED", 2)
            assert "rotated" in (conf / "seen").read_text()
            rotated = {KEY: fingerprint_secret(KEY, "rotated", SECRET)}
            await until(lambda: master.registers[-1].worker.secret_fingerprints == rotated, "the new fingerprint")
    finally:
        await master.stop()


def test_a_worker_reports_only_the_secrets_that_all_its_spark_versions_inherit(tmp_path):
    directories = [configure(tmp_path / name, f"{KEY} same\nspark.other.password {name}") for name in ("a", "b")]
    secrets = SecretFingerprints(directories, SECRET)
    assert secrets.refresh_fingerprints()
    assert list(secrets.current) == [KEY]
    assert not secrets.refresh_fingerprints()
    assert secrets.refresh_fingerprints((SECRET, b"new secret"))
    assert secrets.current[KEY].split() == [fingerprint_secret(KEY, "same", SECRET), fingerprint_secret(KEY, "same", b"new secret")]
    (directories[0] / PORTABLE_FILE).unlink()
    assert secrets.refresh_fingerprints()
    assert not secrets.current
