"""The statements of Spark's SQLQueryTestSuite, on Parquet copies of their data.

The statements come from the suite's result files, in which the inputs are already split and their imports are resolved.
"""
# ruff: noqa: S608

import re
import tempfile
from pathlib import Path

from support.data_servers import CACHE

from ansible_collections.spark_ha.standalone.plugins.module_utils.install import spark_extras
from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads import artifacts
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import maven

from .comparison import Query

SPARK_VERSION = "4.1.4"
TEST_JAR = f"org/apache/spark/spark-sql_2.13/{SPARK_VERSION}/spark-sql_2.13-{SPARK_VERSION}-tests.jar"
TEST_JAR_CHECKSUM = artifacts.Checksum("sha256", "181d59989b9401e18d0b4bf7903e8a14aace7096d68ca869e92d6b66b2c94c63")
#: The files in these directories need functions that only Spark's suite registers, or are scripts that return no single query's rows.
OMITTED_DIRECTORIES = {"udf", "udaf", "udtf", "scripting"}
STATEMENT = re.compile(r"(?s)-- !query\n(.*?)\n-- !query schema\n.*?\n-- !query output\n([^\n]*)")
INVALID = re.compile(r"[\w.]+(Analysis|Parse)Exception")
QUERY = re.compile(r"(?i)\(|(select|with|from|table|values)\b")
SETUP = re.compile(r"(?i)(create|drop|insert|alter|set|reset|use|declare|truncate)\b")
TEMPORARY_VIEW = re.compile(r"(?is)create\s+(?:or\s+replace\s+)?temp(?:orary)?\s+view\s+(\w+).*\b(?:values|union|range)\b")
#: A query without these words reads no table.
READS_TABLE = re.compile(r"(?i)\b(from|table|values)\b")
TOKEN = re.compile(r"""(?s)'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|`[^`]*`|--[^\n]*|-?[\w.]+|\S""")
POSTGRES_INTEGERS = "unique1 unique2 two four ten twenty hundred thousand twothousand fivethous tenthous odd even"
POSTGRES_COLUMNS = ", ".join(f"{name} INT" for name in POSTGRES_INTEGERS.split()) + ", stringu1 STRING, stringu2 STRING, string4 STRING"
#: The tables that the suite creates before each file. Source: SQLQueryTestSuite.createTestTables.
CSV_TABLES = {"aggtest": ("agg", "a INT, b FLOAT"), "onek": ("onek", POSTGRES_COLUMNS), "tenk1": ("tenk", POSTGRES_COLUMNS)}
COMPUTED_TABLES = {
    "testdata": "SELECT int(id) AS key, string(id) AS value FROM range(1, 101)",
    "arraydata": "VALUES (array(1, 2, 3), array(array(1, 2, 3))), (array(2, 3, 4), array(array(2, 3, 4))) AS t(arraycol, nestedarraycol)",
    "mapdata": "SELECT map_from_arrays(sequence(1, n), transform(sequence(1, n), i -> chr(96 + i) || (6 - n))) AS mapcol "
    "FROM VALUES 5, 4, 3, 2, 1 AS t(n)",
}


def download_test_jar(home):
    """Return the path of Spark's test jar in the download cache."""
    (ivy,) = home.glob("jars/ivy-*.jar")
    jar = spark_extras.Jar("spark-sql-tests.jar", f"{maven.read_maven_central_url(ivy)}/{TEST_JAR}", TEST_JAR_CHECKSUM)
    return spark_extras.download_jar(jar, CACHE)[0]


def list_files(jar):
    """Return the names of the test files in Spark's test jar, such as subquery/in-subquery/in-joins.sql."""
    names = [match[1] for path in jar.namelist() if (match := re.fullmatch(r"sql-tests/results/(.+\.sql)\.out", path))]
    return sorted(name for name in names if name.split("/")[0] not in OMITTED_DIRECTORIES)


class SparkInputs:
    def __init__(self, server, jar):
        self.server = server
        self.jar = jar
        self.inline_tables = {}
        self.shared_tables = {name: self._write_parquet(sql) for name, sql in COMPUTED_TABLES.items()}
        for name, (file, columns) in CSV_TABLES.items():
            path = jar.extract(f"test-data/postgresql/{file}.data", server.directory)
            server.execute(f"CREATE TEMPORARY VIEW csv_{name} ({columns}) USING csv OPTIONS (path '{path}', delimiter '\\t')")
            self.shared_tables[name] = self._write_parquet(f"TABLE csv_{name}")
        assert all(self.shared_tables.values()), self.shared_tables

    def queries(self, name):
        """Yield a file's queries that read tables, and run its other statements between them."""
        statements = self._read_valid_statements(name)
        if not any(QUERY.match(sql) and READS_TABLE.search(sql) for sql in statements):
            return
        self._start_session(name, "\n".join(statements))
        for sql in statements:
            if SETUP.match(sql):
                self._run_setup(sql)
            elif QUERY.match(sql) and READS_TABLE.search(sql) and not re.search(r"(?i)\binsert\s", sql):
                yield Query(name, self._replace_inline_tables(sql))

    def _read_valid_statements(self, name):
        text = self.jar.read(f"sql-tests/results/{name}.out").decode(errors="replace")
        return [sql.strip() for sql, output in STATEMENT.findall(text) if not INVALID.match(output)]

    def _start_session(self, name, text):
        self.server.reset()
        self.inline_tables.clear()
        if name.startswith("nonansi/"):
            self.server.execute("SET spark.sql.ansi.enabled=false")
        for settings in re.findall(r"(?m)^--SET (.+)", self.jar.read(f"sql-tests/inputs/{name}").decode(errors="replace")):
            self.server.execute(f"SET {settings}")
        for table, path in self.shared_tables.items():
            if table in text.lower():
                self.server.execute(f"CREATE TABLE {table} USING parquet LOCATION '{path}'")

    def _run_setup(self, sql):
        """Run a statement, and store the table or the temporary view that it creates as Parquet. Some statements fail on purpose."""
        error = self.server.execute(re.sub(r"(?i)\busing\s+(csv|json|orc)\b(?!\s+options)", "USING parquet", sql))
        view = TEMPORARY_VIEW.match(sql)
        if view and not error:
            self._store_as_view(f"TABLE {view[1]}", view[1])

    def _store_as_view(self, query, name):
        """Create a temporary view of a Parquet copy of a query's rows, and return its name. Return None if there can be no copy."""
        path = self._write_parquet(query)
        if path is None:
            return None
        self.server.create_view(name, path)
        return name

    def _write_parquet(self, query):
        """Return the directory with a query's rows, or None if the query fails or Parquet cannot store its types."""
        path = Path(tempfile.mkdtemp(prefix="table-", dir=self.server.directory))
        error = self.server.execute(f"INSERT OVERWRITE DIRECTORY '{path}' USING parquet SELECT /*+ COALESCE(1) */ * FROM ({query})")
        return None if error else path

    def _replace_inline_tables(self, sql):
        """Return a query in which each VALUES list is a Parquet table."""
        tokens = list(TOKEN.finditer(sql))
        words = [token[0].lower() for token in tokens]
        pieces = []
        copied = 0
        for index, token in enumerate(tokens):
            if words[index] != "values" or token.start() < copied:
                continue
            end = tokens[find_last_token_of_rows(words, index + 1)].end()
            values = sql[token.start() : end]
            if values not in self.inline_tables:
                self.inline_tables[values] = self._store_as_view(values, f"inline_table_{len(self.inline_tables)}")
            if self.inline_tables[values]:
                is_relation = index > 0 and words[index - 1] in ("from", "join", ",")
                pieces += [sql[copied : token.start()], "" if is_relation else "SELECT * FROM ", self.inline_tables[values]]
                copied = end
        return "".join([*pieces, sql[copied:]])


def find_last_token_of_rows(words, start):
    """Return the end of a comma-separated list, whose items are single tokens or in parentheses."""
    depth = 0
    for index in range(start, len(words)):
        if words[index] == "(":
            depth += 1
        elif words[index] == ")":
            depth -= 1
        continues = "," in words[index : index + 2] or words[index + 1 : index + 2] == ["("]
        if depth == 0 and not continues:
            return index
    return len(words) - 1
