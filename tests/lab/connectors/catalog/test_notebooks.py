"""dbt, notebooks and Spark's launchers through Spark Connect, with the commands of docs/spark-connect.md and a new catalog."""

import re
import subprocess

import pytest
from client_runtimes import client_environ, connect_virtualenv
from labs import GATEWAY, until
from pyarrow.parquet import read_table
from support.data_servers import block

from sparkd.up import free_ports

PAGE = "spark-connect.md"
SESSION = "from pyspark.sql import SparkSession\nspark = SparkSession.builder.getOrCreate()\n"
DBT_PROJECT = "{name: shop, version: '1.0', profile: shop, flags: {send_anonymous_usage_stats: false}}"
DBT_MODEL = """
{{ config(materialized='incremental', file_format='delta', incremental_strategy='merge', unique_key='id') }}
select id + 1000 * {{ var('day') }} as id, {{ var('day') }} as day from range(1000)
"""
PIPELINE = "{name: numbers, storage: 's3a://lake/data/pipeline', libraries: [{glob: {include: 'transformations/**'}}]}"
#: Prints the start times of a host's services, and the checksum of the properties that new jobs get.
HOST_STATE = """
systemctl show -p ExecMainStartTimestampMonotonic spark-master spark-worker spark-connect spark-history spark-shuffle zookeeper
sha256sum /etc/spark/spark-defaults.conf
"""


class Notebook:
    """Runs commands after connect.sh, with only the packages that the manual names."""

    def __init__(self, laptop, programs):
        self.laptop = laptop
        self.project = laptop.project
        self.variables = {"PATH": f"{programs}:/usr/bin:/bin", "SPARK_HOME": "", "PYTHONPATH": "", "DO_NOT_TRACK": "1"}

    def shell(self, *command):
        return self.laptop.shell(*command, scripts=("connect.sh",), **self.variables)

    def run(self, code):
        (self.project / "cell.py").write_text(f"{SESSION}{code}\nspark.stop()\n")
        return self.shell("python3", "cell.py").strip()

    def dbt(self, day):
        (self.project / "models").mkdir(exist_ok=True)
        (self.project / "models/orders.sql").write_text(DBT_MODEL)
        (self.project / "dbt_project.yml").write_text(DBT_PROJECT)
        (self.project / "profiles.yml").write_text(block("Run dbt", "yaml", page=PAGE))
        assert "Completed successfully" in self.shell("dbt", "run", "--vars", f"{{day: {day}}}")

    def ids(self, table):
        return [int(word) for word in self.run(f"print(*sorted(row.id for row in spark.table('{table}').collect()))").split()]


@pytest.fixture
def notebook(laptop, client_programs):
    return Notebook(laptop, client_programs)


@pytest.fixture
def launcher(lab, laptop, home):
    """A function that runs a launcher of a full Spark by its path after connect.sh, and returns the finished process."""

    def launch(name, *arguments):
        command = lab.bundle_command(home / "bin" / name, *arguments, scripts=("connect.sh",))
        environ = client_environ(connect_virtualenv()) | {"SPARK_HOME": str(home)}
        return subprocess.run(command, cwd=laptop.project, env=environ, input="", capture_output=True, text=True, timeout=600)

    return launch


def host_states(lab):
    return {host: lab.on_host(host, HOST_STATE) for host in lab.hosts}


@pytest.mark.lab_first
def test_dbt_keeps_its_rows_when_the_cluster_gets_a_catalog(lab, servers, notebook):
    notebook.dbt(day=1)
    notebook.dbt(day=2)

    lab.set_variables({"spark_catalog_url": ""})
    assert "replaces all earlier rows" in lab.play("site.yml", succeeds=False)

    before = host_states(lab)
    unreachable = f"{GATEWAY}:{free_ports(1)[0]}"
    lab.set_variables({"spark_catalog_url": f"postgresql://{unreachable}/metastore"})
    assert f"cannot log in to jdbc:postgresql://{unreachable}/metastore" in lab.play("site.yml", succeeds=False)
    lab.set_variables({"spark_catalog_url": servers.recipes["spark_catalog_url"], "vault_catalog_password": "wrong-canary"})
    output = lab.play("site.yml", "-vvv", succeeds=False)
    assert "Correct spark_catalog_password" in output
    assert "wrong-canary" not in output
    assert host_states(lab) == before

    lab.set_variables({"vault_catalog_password": servers.password})
    output = lab.play_verbatim("site.yml", "--diff")
    assert servers.password not in output
    statements = re.findall(r"CREATE (?:DATABASE|TABLE) .*;", output)
    assert len(statements) == 2
    notebook.run("\n".join(f"spark.sql({statement!r})" for statement in statements))
    for user in ("ada", "bob"):
        lab.write_bundle(user)

    notebook.dbt(day=3)
    assert notebook.ids("shop.orders") == list(range(1000, 4000))
    lab.on_host("spark-a", "systemctl restart spark-connect")
    notebook.dbt(day=4)
    assert notebook.ids("shop.orders") == list(range(1000, 5000))


def test_a_notebook_reads_the_table_of_a_scheduled_job(lab, laptop, notebook):
    (laptop.project / "nightly.py").write_text(SESSION + 'spark.range(700).write.mode("overwrite").saveAsTable("nightly")')
    laptop.submit("--schedule", "0 2 * * *", "--timeout", "10m", "--name", "nightly", "--py", "nightly.py")
    laptop.shell("sparkd", "schedule", "run", "nightly")
    until(lambda: notebook.run("print(spark.catalog.tableExists('nightly'))") == "True", "the scheduled job's table")
    assert notebook.ids("nightly") == list(range(700))
    laptop.shell("sparkd", "schedule", "delete", "nightly")


def test_the_manuals_commands_run_verbatim(lab, notebook):
    first_command = block("Open a session", "sh", {"~/bundle": str(lab.bundles / "ada")}, PAGE)
    output = notebook.laptop.shell("bash", "-ec", first_command, scripts=(), **notebook.variables)
    assert re.findall(r"\d+", output) == ["0", "1", "2"]

    (notebook.project / "orders.csv").write_text("id\n20\n21\n")
    (notebook.project / "helpers.py").write_text("def double(number):\n    return 2 * number\n")
    use_module = "import helpers\nfrom pyspark.sql.functions import udf\nprint(orders.select(udf(helpers.double)('id')).first()[0])"
    assert notebook.run(block("Use modules and the client's files", "python", page=PAGE) + use_module) == "40"
    assert read_table(notebook.project / "orders.parquet")["id"].to_pylist() == [20, 21]


def test_a_write_to_the_clients_path_names_the_remedy_for_sessions(notebook):
    error = notebook.run("try:\n    spark.range(3).write.parquet('out.parquet')\nexcept Exception as error:\n    print(error)")
    assert "toPandas()" in error
    assert "--output" not in error


def test_a_pipeline_runs_on_the_cluster(servers, launcher, laptop):
    (laptop.project / "transformations").mkdir()
    (laptop.project / "transformations/numbers.sql").write_text("CREATE MATERIALIZED VIEW numbers AS SELECT id FROM range(10)")
    (laptop.project / "spark-pipeline.yml").write_text(PIPELINE)
    done = launcher("spark-pipelines", "run")
    assert done.returncode == 0, done.stdout + done.stderr
    assert servers.s3.column("lake/warehouse/numbers") == list(range(10))
    assert not (laptop.project / "spark-warehouse").exists()


def test_the_other_launchers_use_the_server_or_name_the_right_script(launcher, laptop):
    server = "Spark Connect server on spark-a"
    (laptop.project / "name.py").write_text(SESSION + 'print(spark.conf.get("spark.app.name"))')
    assert server in launcher("spark-submit", "name.py").stdout
    done = launcher("spark-shell")  # Without a terminal, the shell exits at its first prompt.
    assert "Spark connect server version" in done.stdout, done.stdout + done.stderr
    done = launcher("spark-sql", "-e", "SELECT 1")
    assert (done.returncode, "env.sh" in done.stderr) == (1, True)


def test_a_database_outage_blocks_no_other_change(lab, servers):
    port = servers.database.partition(":")[2]
    rules = f"table inet outage {{ chain output {{ type filter hook output priority 0; tcp dport {port} reject; }}; }}"
    for host in lab.hosts:
        lab.on_host(host, f"nft '{rules}'")
    try:
        lab.play("site.yml", "-e", "spark_connect_idle_timeout_s=61")
        assert "executorIdleTimeout 61s" in lab.on_host("spark-a", "tr -s '= ' ' ' < /etc/spark/connect.conf")
    finally:
        for host in lab.hosts:
            lab.on_host(host, "nft delete table inet outage")
