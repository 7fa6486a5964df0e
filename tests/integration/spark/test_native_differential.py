"""Compare the native engine's rows with Spark's, for Spark's own SQL tests, the TPC-DS queries and generated queries.

The release gate runs a sample. `make native-differential` sets SPARKD_NATIVE_DIFFERENTIAL=full. SPARKD_FIRST_SEED selects the sample and
the generated queries. To repeat some queries, set SPARKD_NATIVE_QUERIES to a regular expression for their origins in a failure's message.
"""

import os
import random
import re
import zipfile

import pytest
from native_differential import generator, spark_inputs, tpcds
from native_differential.comparison import Outcome, Report
from native_differential.server import running_server
from s3_jobs import install

IS_FULL = os.environ.get("SPARKD_NATIVE_DIFFERENTIAL") == "full"
FIRST_SEED = int(os.environ.get("SPARKD_FIRST_SEED") or 0)
SELECTION = os.environ.get("SPARKD_NATIVE_QUERIES", "")
GENERATED_QUERIES = 1000 if IS_FULL else 100
SAMPLED_FILES = 6
SAMPLED_TPCDS_QUERIES = 6
#: Each source must have this many queries that ran natively and returned rows, so that the test cannot pass through fallbacks.
MINIMUM = {"inputs": 1000, "tpcds": 70, "generated": 500} if IS_FULL else {"inputs": 20, "tpcds": 2, "generated": 40}

pytestmark = [pytest.mark.gate, pytest.mark.timeout(2 * 3600)]


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    return install(tmp_path_factory.mktemp("native"), {"spark_version": spark_inputs.SPARK_VERSION, "spark_connectors": ["comet"]})


@pytest.fixture(scope="module")
def server(tmp_path_factory, home):
    with running_server(home, tmp_path_factory.mktemp("server")) as server:
        yield server


@pytest.fixture(scope="module")
def jar(home):
    with zipfile.ZipFile(spark_inputs.download_test_jar(home)) as jar:
        yield jar


def is_selected(origin):
    return re.search(SELECTION, origin) is not None


def sample(population, size):
    return random.Random(FIRST_SEED).sample(population, size)  # noqa: S311


def assert_no_difference(source, report):
    print(f"\nQueries of the source {source}:\n{report}")
    assert not report.differences, "\n\n".join(report.differences)
    if not SELECTION:
        assert report.count(Outcome.EQUAL) >= MINIMUM[source]


def test_generated_queries(server):
    generator.create_tables(server)
    report = Report()
    for query in map(generator.generate_query, range(FIRST_SEED, FIRST_SEED + GENERATED_QUERIES)):
        if is_selected(query.origin):
            report.compare(server, query)
    assert_no_difference("generated", report)


def test_tpcds_queries(server, jar):
    tpcds.create_tables(server, jar)
    queries = tpcds.read_queries(jar)
    report = Report()
    for query in queries if IS_FULL else sample(queries, SAMPLED_TPCDS_QUERIES):
        if is_selected(query.origin):
            report.compare(server, query)
    assert_no_difference("tpcds", report)


def test_the_inputs_of_sparks_sql_tests(server, jar):
    inputs = spark_inputs.SparkInputs(server, jar)
    names = spark_inputs.list_files(jar)
    if not IS_FULL:
        # Many other files have only constant expressions, which Spark evaluates while it plans a query.
        names = sample([name for name in names if re.search("join|group|window|subquery", name)], SAMPLED_FILES)
    report = Report()
    for name in filter(is_selected, names):
        for query in inputs.queries(name):
            report.compare(server, query)
    assert_no_difference("inputs", report)
