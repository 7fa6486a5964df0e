"""Compare a query's native result with its ordinary result, and count the outcomes."""

import enum
import math
import re
from collections import Counter
from dataclasses import dataclass, field

from .server import ORDINARY

NO_BROADCASTS = {"spark.sql.autoBroadcastJoinThreshold": "-1"}
#: These operators only read files, or pass rows to Spark.
SCAN_OPERATORS = re.compile(r"Comet\w*(Scan|ColumnarToRow|EmptyRelation|Subquery)\w*")
#: These aggregates add floating-point numbers in an unspecified order.
SUMS = re.compile(r"(?i)\b(try_)?(sum|avg|mean|std\w*|var\w+|covar\w+|corr|regr_\w+|skewness|kurtosis)\s*\(")
SUM_TOLERANCE = 1e-11
#: No fallback can prevent this failure, because only a file's rows show it.
INVALID_UTF8 = re.compile(r"(?is)FAILED_READ_FILE.*Root cause:.*(non|invalid) utf-?8")
#: Two rows keep their order in all of these attempts with a probability of 1 in 4,096.
ROW_ORDERS = 12


class Outcome(enum.Enum):
    EQUAL = "native and equal"
    EQUAL_AND_EMPTY = "native and equal, without rows"
    ONLY_SCAN = "equal, with only a native scan"
    ORDINARY = "no native operator"
    BOTH_FAIL = "fails in both engines"
    NONDETERMINISTIC = "nondeterministic in Spark"
    INVALID_UTF8 = "fails natively on a file with invalid UTF-8, as documented"
    DIFFERENT = "different"


@dataclass(frozen=True)
class Query:
    """`origin` identifies the query in a failure's message."""

    origin: str
    sql: str
    settings: dict[str, str] = field(default_factory=dict)


class Report:
    """The outcomes of one source's queries. A text that occurs several times counts once, with its last outcome."""

    def __init__(self):
        self.outcomes = {}
        self.differences = []
        self.merge_joins = set()

    def count(self, *outcomes):
        return sum(outcome in outcomes for outcome in self.outcomes.values())

    def __str__(self):
        counts = Counter(self.outcomes.values())
        lines = [f"{counts[outcome]:6} {outcome.value}" for outcome in Outcome]
        return "\n".join([*lines, f"{len(self.merge_joins):6} of all these queries had a native sort-merge join"])

    def compare(self, server, query):
        """Run a query with and without the engine. If its plan has a broadcast, also run it natively without broadcast joins."""
        self.outcomes[" ".join(query.sql.split())] = self._find_outcome(server, query)

    def _find_outcome(self, server, query):
        native = server.query_if_native(query.sql, query.settings)
        if native is None:
            return Outcome.ORDINARY
        if INVALID_UTF8.search(native.error):
            return Outcome.INVALID_UTF8
        expected = server.query(query.sql, query.settings | ORDINARY)
        runs = [(query.settings, native)]
        if any("Broadcast" in name for name in native.operators):
            runs.append((query.settings | NO_BROADCASTS, server.query(query.sql, query.settings | NO_BROADCASTS)))
        for settings, actual in runs:
            if "CometSortMergeJoinExec" in actual.operators:
                self.merge_joins.add(query.sql)
            if are_equal(query, expected, actual):
                continue
            if is_nondeterministic(server, query, expected, actual):
                return Outcome.NONDETERMINISTIC
            self.differences.append(describe_difference(query, settings, expected, actual))
            return Outcome.DIFFERENT
        return classify_equal_result(native)


def classify_equal_result(native):
    if native.error:
        return Outcome.BOTH_FAIL
    operators = [name for name in native.operators if name.startswith("Comet")]
    if not operators:
        return Outcome.ORDINARY
    if all(SCAN_OPERATORS.fullmatch(name) for name in operators):
        return Outcome.ONLY_SCAN
    return Outcome.EQUAL if native.rows else Outcome.EQUAL_AND_EMPTY


def is_nondeterministic(server, query, expected, native):
    """Return whether Spark's own result changes with the order of the input rows, the number of partitions or the kind of join.

    Other rows in Spark do not explain a native failure.
    """
    for attempt in range(1, ROW_ORDERS + 1):
        settings = query.settings | ORDINARY | {"spark.test.rowOrder": str(attempt), "spark.sql.shuffle.partitions": str(1 + attempt % 3)}
        if attempt % 2:
            settings |= NO_BROADCASTS
        varied = server.query(query.sql, settings)
        if not are_equal(query, expected, varied) and bool(varied.error) == bool(native.error):
            return True
    return False


def are_equal(query, expected, actual):
    """Return whether two results differ at most in the texts of errors, the order of unordered rows and the last digits of sums."""
    if expected.error or actual.error:
        return bool(expected.error and actual.error)
    if len(expected.rows) != len(actual.rows):
        return False
    inexact = set()
    if SUMS.search(query.sql):
        inexact = {column for column, name in enumerate(expected.types) if name in ("float", "double")}

    def sort_key(row):
        exact_values = [repr(value) for column, value in enumerate(row) if column not in inexact]
        return exact_values, [f"{float(row[column] or 'nan'):.6e}" for column in sorted(inexact)]

    def have_equal_columns(rows, other_rows, columns):
        for row, other in zip(rows, other_rows, strict=True):
            if not all(are_equal_values(row[column], other[column], column in inexact) for column in columns):
                return False
        return True

    if not have_equal_columns(expected.rows, actual.rows, expected.sort_columns):
        return False
    return have_equal_columns(sorted(expected.rows, key=sort_key), sorted(actual.rows, key=sort_key), range(len(expected.types)))


def are_equal_values(expected, actual, is_inexact):
    if expected == actual:
        return True
    if not is_inexact or expected is None or actual is None:
        return False
    return math.isclose(float(expected), float(actual), rel_tol=SUM_TOLERANCE)


def describe_difference(query, settings, expected, actual):
    """Return the query, and the errors or the first rows that only one engine has."""
    lines = [f"{query.origin} with {settings}", query.sql]
    for engine, result, other in (("Spark", expected, actual), ("native", actual, expected)):
        own_rows = Counter(map(str, result.rows)) - Counter(map(str, other.rows))
        summary = f"{len(result.rows)} rows, with {sorted(own_rows)[:3] or result.rows[:3]}"
        lines.append(f"{engine}: {result.error or summary}"[:700])
    return "\n".join(lines)
