"""Random queries on three small tables. A seed determines the query and its settings.

Every relation has the same columns, so that any relation can be the input of any other.
"""
# ruff: noqa: S311, S608

import datetime
import random
import re
from decimal import Decimal

import pyarrow
from pyarrow.parquet import write_table

from .comparison import Query

TABLES = ("t0", "t1", "t2")
FILES_PER_TABLE = 2
ROWS_PER_FILE = 14
NULL_SHARE = 0.15
DATES = [datetime.date.fromisoformat(text) for text in ("1500-03-01", "1969-12-31", "2020-02-29", "2021-01-03", "2024-12-30", "2026-01-31")]
TIMES = [datetime.datetime.combine(date, datetime.time(4 * index, 30, 59, 500 * index), datetime.UTC) for index, date in enumerate(DATES)]
#: Each column's type in the templates, its type in the files, and its values.
COLUMNS = {
    "k": ("int", pyarrow.int32(), range(6)),
    "i": ("int", pyarrow.int32(), (-7, -1, 0, 1, 2, 3, 100)),
    "n": ("long", pyarrow.int64(), (-(2**31), -5, 0, 1, 2, 12, 2**31 - 1, 10**12)),
    "f": ("double", pyarrow.float64(), (-2.5, -0.0, 0.0, 0.125, 0.5, 1.0, 3.75, 1024.0, 1e17)),
    "m": ("decimal", pyarrow.decimal128(10, 2), [Decimal(text) for text in ("-12.35", "0", "0.05", "1", "2.5", "99999.99")]),
    "s": ("string", pyarrow.string(), ("", " a ", "a", "Ab", "a,b,c", "12", "-3.5", "2024-02-29", "straße", "日本語", "a%_")),
    "d": ("date", pyarrow.date32(), DATES),
    "ts": ("timestamp", pyarrow.timestamp("us", "UTC"), TIMES),
    "b": ("boolean", pyarrow.bool_(), (True, False)),
    "a": ("array", pyarrow.list_(pyarrow.int32()), ([], [None], [1], [1, 2, 3], [3, None, 1], [2, 2], [0, -1, 100])),
}
LITERALS = {
    "int": ("0", "1", "2", "-1", "3"),
    "long": ("0L", "7L", "-3L"),
    "double": ("0.0D", "1.5D", "-2.0D", "double('NaN')", "double('Infinity')"),
    "decimal": ("0.5", "2.25", "-1.005", "12345678901234567890.123456"),
    "string": ("''", "'a'", "','", "'12'"),
    "date": ("DATE '2020-03-01'", "DATE '1970-01-01'"),
    "timestamp": ("TIMESTAMP '2021-01-03 12:30:00'",),
    "boolean": ("true", "false", "boolean(NULL)"),
    "array": ("array(1, 2)", "array(100, NULL)"),
}
#: In a template, a type in braces is an expression of that type. {T} is one type that is chosen for the whole template.
TEMPLATES = {
    "int": """
        ({int} + {int}); ({int} - {int}); ({int} * {int}); (- {int}); abs({int}); try_mod({int}, {int}); pmod({int}, 3); ({int} & {int})
        try_add({int}, {int}); try_multiply({int}, 2147483647); try_cast({long} AS INT); try_cast({string} AS INT); int({boolean})
        try_cast({double} AS INT); try_cast({decimal} AS INT); length({string}); instr({string}, {string}); ascii({string}); size({array})
        year({date}); month({date}); dayofweek({date}); weekofyear({date}); dayofyear({date}); quarter({date}); datediff({date}, {date})
        hour({timestamp}); second({timestamp}); get({array}, {int}); try_element_at({array}, -1); array_max({array}); array_min({array})
        hash({T}); shiftleft({int}, 2); round({int}, -1); aggregate({array}, 0, (x, y) -> x + y); named_struct('x', {int}, 'y', {T}).x""",
    "long": """
        ({long} + {int}); ({long} - {long}); try_multiply({long}, {long}); ({long} DIV nullif({int}, 0)); bigint({int}); floor({double})
        ceil({double}); xxhash64({T}); unix_micros({timestamp}); unix_timestamp({date}); array_position({array}, {int}); ({long} % 7)""",
    "double": """
        ({double} + {double}); ({double} * {int}); try_divide({double}, {double}); try_divide({long}, {int}); double({decimal})
        (- {double}); abs({double}); sqrt({double}); round({double}, 1); nanvl({double}, {double}); try_cast({string} AS DOUBLE)
        signum({double}); exp({double}); ln({double}); log10({double}); pow({double}, {double}); sin({double})
        months_between({date}, {date})""",
    "decimal": """
        ({decimal} + {decimal}); ({decimal} - {int}); try_multiply({decimal}, {decimal}); try_divide({decimal}, {decimal}); abs({decimal})
        try_mod({decimal}, {decimal}); round({decimal}, 1); round({decimal}, -1); bround({decimal}, 1); floor({decimal}); ceil({decimal})
        try_cast({double} AS DECIMAL(12, 3)); try_cast({long} AS DECIMAL(11, 1)); try_cast({decimal} AS DECIMAL(5, 1))
        try_cast({string} AS DECIMAL(10, 2)); try_cast({decimal} AS DECIMAL(38, 18))""",
    "string": """
        concat({string}, {string}); concat_ws('-', {string}, {string}); upper({string}); lower({string}); trim({string}); string({T})
        substring({string}, {int}, {int}); left({string}, {int}); right({string}, {int}); lpad({string}, {int} % 9, 'xy'); reverse({string})
        repeat({string}, {int} % 4); replace({string}, 'a', {string}); regexp_replace({string}, '[a-c]+', '_'); initcap({string})
        get(split({string}, ','), 1); substring_index({string}, ',', {int}); translate({string}, 'ab', 'x'); md5({string}); hex({long})
        date_format({timestamp}, 'yyyy-MM-dd HH:mm'); array_join(CAST({array} AS ARRAY<STRING>), ',', '?')""",
    "date": """
        date_add({date}, {int} % 999); date_sub({date}, {int} % 999); add_months({date}, {int} % 99); last_day({date}); date({timestamp})
        trunc({date}, 'month'); trunc({date}, 'week'); next_day({date}, 'MO'); try_cast({string} AS DATE)""",
    "timestamp": """
        timestamp({date}); date_trunc('hour', {timestamp}); date_trunc('quarter', {timestamp}); ({timestamp} + INTERVAL 90 MINUTES)
        timestamp_seconds({int}); try_cast({string} AS TIMESTAMP)""",
    "boolean": """
        ({T} = {T}); ({T} < {T}); ({T} >= {T}); ({T} <=> {T}); ({T} IS DISTINCT FROM {T}); ({T} IS NULL); ({T} IS NOT NULL)
        ({T} IN ({T}, {T})); ({int} NOT IN (1, 2, NULL)); ({T} BETWEEN {T} AND {T}); ({boolean} AND {boolean}); ({boolean} OR {boolean})
        (NOT {boolean}); ({boolean} IS NOT TRUE); ({string} LIKE '%a_'); ({string} RLIKE '^[a-z]'); contains({string}, {string})
        startswith({string}, {string}); isnan({double}); array_contains({array}, {int}); arrays_overlap({array}, {array})
        exists({array}, x -> x > 1); (i <> 0 AND 100 / i > {int}); ({decimal} > {long}); ({date} < {timestamp})""",
    "array": """
        array({int}, {int}); array_distinct({array}); sort_array({array}); array_union({array}, {array}); array_except({array}, {array})
        array_intersect({array}, {array}); array_remove({array}, {int}); array_append({array}, {int}); array_compact({array})
        concat({array}, {array}); reverse({array}); slice({array}, -2, 2); array_repeat({int}, {int} % 3); array_insert({array}, 2, {int})
        flatten(array({array}, {array})); transform({array}, x -> x + 1); filter({array}, x -> x > 1)""",
}
TEMPLATES_OF_ALL_TYPES = """
    coalesce({T}, {T}); if({boolean}, {T}, {T}); CASE WHEN {boolean} THEN {T} WHEN {boolean} THEN {T} END; nullif({T}, {T})
    greatest({T}, {T}); least({T}, {T})"""
AGGREGATES = """
    count(*); count({T}); count(DISTINCT {T}); min({T}); max({T}); sum({int}); try_sum({long}); sum(DISTINCT {int}); try_sum({decimal})
    try_avg({decimal}); avg({int}); sum(f); avg(f); stddev(i); var_pop(m); count_if({boolean}); bool_and({boolean}); bit_xor({long})
    sum({int}) FILTER (WHERE {boolean}); sort_array(collect_list({int})); sort_array(collect_set({string})); median({int})
    max(100 / i) FILTER (WHERE i <> 0); count({T}) FILTER (WHERE b); sum(m) FILTER (WHERE {boolean})"""
#: Rows with equal sort keys get equal values from these functions.
RANKS = ("rank()", "dense_rank()", "count(i)", "sum(i)", "max(n)")
#: These functions need a total order.
ROW_FUNCTIONS = """
    row_number(); ntile(3); lag({T}); lead({T}, 2); lag({int}) IGNORE NULLS; lead({int}, 2) IGNORE NULLS; percent_rank(); cume_dist()"""
FRAME_FUNCTIONS = """
    sum({int}); avg({int}); sum(m); avg(m); sum(f); avg({double}); min({T}); max({T}); count({T}); first({T}); last({T}, true)
    nth_value({T}, 2)"""
FRAMES = ("UNBOUNDED PRECEDING AND CURRENT ROW", "2 PRECEDING AND 1 FOLLOWING", "1 FOLLOWING AND UNBOUNDED FOLLOWING")
DIRECTIONS = ("", "", "", "DESC", "NULLS LAST", "DESC NULLS FIRST")
#: -0.0 and 0.0 are equal keys, so either can come first or represent a group.
KEY_COLUMNS = [name for name in COLUMNS if name != "f"]


def create_tables(server):
    generator = random.Random(0)
    server.reset()
    for table in TABLES:
        directory = server.directory / table
        directory.mkdir()
        for number in range(FILES_PER_TABLE):
            columns = {}
            for name, (_, file_type, domain) in COLUMNS.items():
                values = [None if generator.random() < NULL_SHARE else generator.choice(domain) for _ in range(ROWS_PER_FILE)]
                columns[name] = pyarrow.array(values, file_type)
            write_table(pyarrow.table(columns), directory / f"{number}.parquet")
        server.create_view(table, directory)


def generate_query(seed):
    builder = QueryBuilder(seed)
    shape = builder.choose(builder.select_expressions, builder.select_aggregates, builder.select_windows, builder.select_ranks)
    sql = shape(builder.relation(builder.choose(0, 1, 1, 2, 2)))
    settings = {"spark.sql.ansi.enabled": builder.choose("true", "true", "false")}
    # With small batches, groups, frames and runs of equal keys span several batches, as they do in large tables.
    settings |= builder.choose({}, {"spark.comet.batchSize": "5", "spark.comet.shuffle.jvm.batchSize": "5"})
    return Query(f"seed {seed}", sql, settings)


def split_templates(text):
    return re.split(r"\s*[;\n]\s*", text.strip())


class QueryBuilder:
    def __init__(self, seed):
        self.random = random.Random(seed)
        # An engine omits a sort if its input seems sorted. Such decisions need several operators that sort by the same column.
        self.sort_column = self.choose("i", "n", "m", "d", "s")

    def choose(self, *choices):
        return self.random.choice(choices)

    def expression(self, value_type, depth):
        if depth == 0:
            columns = [name for name, (column_type, _, _) in COLUMNS.items() if column_type == value_type]
            return self.random.choice(columns if self.random.random() < 0.8 else LITERALS[value_type])
        if self.random.random() < 0.15:
            return self.fill(TEMPLATES_OF_ALL_TYPES.replace("{T}", f"{{{value_type}}}"), depth - 1)
        return self.fill(TEMPLATES[value_type], depth - 1)

    def fill(self, templates, depth):
        """Return one of the templates, with expressions of at most this depth."""
        template = self.choose(*split_templates(templates)).replace("{T}", f"{{{self.choose(*TEMPLATES)}}}")
        return re.sub(r"\{(\w+)\}", lambda match: self.expression(match[1], self.random.randint(0, depth)), template)

    def relation(self, depth):
        if depth == 0:
            return self.choose(*TABLES)
        shape = self.choose(self.join, self.join, self.join, self.filter, self.rank, self.group, self.combine, self.explode, self.subquery)
        return f"({shape(depth - 1)})"

    def join_input(self, depth):
        return self.choose(self.relation(depth), f"({self.rank(0)})")

    def join(self, depth):
        kind = self.choose("INNER", "INNER", "LEFT", "LEFT", "RIGHT", "FULL", "LEFT SEMI", "LEFT ANTI")
        other = self.choose(*KEY_COLUMNS)
        extra = self.choose("", "", "", f"AND l.{other} < r.{other}", f"AND l.{other} <=> r.{other}", "AND (l.b OR r.i > 0)")
        sides = ("l",) if kind in ("LEFT SEMI", "LEFT ANTI") else ("l", "r")
        columns = ", ".join(f"{self.choose(*sides)}.{name}" for name in COLUMNS)
        return f"SELECT {columns} FROM {self.join_input(depth)} l {kind} JOIN {self.join_input(depth)} r ON l.k = r.k {extra}"

    def filter(self, depth):
        return f"SELECT * FROM {self.relation(depth)} WHERE {self.expression('boolean', 2)}"

    def rank(self, depth):
        ranked = f"SELECT *, rank() OVER (PARTITION BY k ORDER BY {self.sort_column}) AS position FROM {self.relation(depth)}"
        return f"SELECT * EXCEPT (position) FROM ({ranked}) WHERE position {self.choose('<= 3', '<> 2')}"

    def group(self, depth):
        keys = ("k", self.sort_column)
        columns = ", ".join(name if name in keys else f"{self.choose('min', 'max')}({name}) AS {name}" for name in COLUMNS)
        return f"SELECT {columns} FROM {self.relation(depth)} GROUP BY {', '.join(keys)}"

    def combine(self, depth):
        operator = self.choose("UNION ALL", "UNION", "EXCEPT", "EXCEPT ALL", "INTERSECT", "INTERSECT ALL")
        return f"SELECT * FROM {self.relation(depth)} {operator} {self.filter(0)}"

    def explode(self, depth):
        columns = ", ".join("element AS i" if name == "i" else name for name in COLUMNS)
        return f"SELECT {columns} FROM {self.relation(depth)} LATERAL VIEW {self.choose('', 'OUTER')} explode(a) AS element"

    def subquery(self, depth):
        column = self.choose(*KEY_COLUMNS)
        inner = f"FROM {self.choose(*TABLES)} r WHERE r.k {self.choose('= l.k', '= 1')}"
        condition = self.choose(
            f"{column} {self.choose('IN', 'NOT IN')} (SELECT r.{column} {inner})",
            f"{self.choose('', 'NOT', 'b OR')} EXISTS (SELECT 1 {inner} AND r.{column} > l.{column})",
            f"{column} < (SELECT max(r.{column}) {inner})",
        )
        return f"SELECT * FROM {self.relation(depth)} l WHERE {condition}"

    def select_expressions(self, source):
        columns = ", ".join(f"{self.expression(self.choose(*TEMPLATES), 2)} AS c{number}" for number in range(4))
        key = self.choose(*KEY_COLUMNS)
        return f"SELECT {key}, {columns} FROM {source} {self.choose('', f'ORDER BY {key} {self.choose(*DIRECTIONS)}')}"

    def select_aggregates(self, source):
        keys = ", ".join(self.choose(["k"], ["k", self.sort_column], self.random.sample(KEY_COLUMNS, 2)))
        aggregates = ", ".join(self.fill(AGGREGATES, 1) for _ in range(3))
        return self.choose(
            f"SELECT {aggregates} FROM {source}",
            f"SELECT {keys}, {aggregates} FROM {source} GROUP BY {keys}",
            f"SELECT {keys}, {aggregates} FROM {source} GROUP BY {keys} ORDER BY {keys} {self.choose(*DIRECTIONS)} LIMIT 7",
            f"SELECT {keys}, {aggregates} FROM {source} GROUP BY {self.choose('ROLLUP', 'CUBE')}({keys})",
        )

    def select_windows(self, source):
        keys = [*self.random.sample(KEY_COLUMNS, len(KEY_COLUMNS)), "f"]
        window = f"{self.choose('', 'PARTITION BY k')} ORDER BY {', '.join(f'{key} {self.choose(*DIRECTIONS)}' for key in keys)}"
        numbered = f"{self.fill(ROW_FUNCTIONS, 1)} OVER ({window})"
        framed = f"{self.fill(FRAME_FUNCTIONS, 1)} OVER ({window} ROWS BETWEEN {self.choose(*FRAMES)})"
        return f"SELECT k, i, {numbered}, {framed} FROM {source}"

    def select_ranks(self, source):
        window = f"PARTITION BY k ORDER BY {self.sort_column} {self.choose(*DIRECTIONS)}"
        ranged = f"sum(i) OVER (PARTITION BY k ORDER BY {self.choose('i', '-i', 'n')} RANGE BETWEEN {self.choose(*FRAMES)})"
        return f"SELECT k, {self.sort_column}, {self.choose(*RANKS)} OVER ({window}), {self.choose('b', 'b', ranged)} FROM {source}"
