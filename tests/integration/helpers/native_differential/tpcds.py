"""The TPC-DS queries in Spark's test jar, and small tables for them.

At this size, the benchmark's own data matches few filters. Each column therefore takes its values from the queries' literals.
"""

import datetime
import random
import re
from decimal import Decimal

import pyarrow
from pyarrow.parquet import write_table

from .comparison import Query

TABLES = (
    *("store_sales", "store_returns", "catalog_sales", "catalog_returns", "web_sales", "web_returns", "inventory", "store", "call_center"),
    *("catalog_page", "web_site", "web_page", "warehouse", "customer", "customer_address", "customer_demographics", "date_dim"),
    *("household_demographics", "item", "income_band", "promotion", "reason", "ship_mode", "time_dim"),
)
FACT_ROWS = 6000
DATES = [datetime.date(1998, 1, 1) + datetime.timedelta(days) for days in range(5 * 365)]
#: The size of each dimension, by the end of its keys' names. Few items and customers make the channels' sales overlap.
KEY_COUNTS = {"date_sk": len(DATES), "item_sk": 150, "customer_sk": 100, "addr_sk": 60, "address_sk": 60, "demo_sk": 60, "time_sk": 100}
OTHER_KEY_COUNT = 6
NULL_SHARE = 0.02
#: A return copies these columns from its sale.
SALE_COLUMNS = {
    "sr": {"item_sk": "ss_item_sk", "ticket_number": "ss_ticket_number", "customer_sk": "ss_customer_sk"},
    "cr": {"item_sk": "cs_item_sk", "order_number": "cs_order_number", "returning_customer_sk": "cs_bill_customer_sk"},
    "wr": {"item_sk": "ws_item_sk", "order_number": "ws_order_number", "returning_customer_sk": "ws_bill_customer_sk"},
}
LITERAL = r"'[^']*'|-?\d+(?:\.\d+)?"


def read_queries(jar):
    names = sorted(name for name in jar.namelist() if re.fullmatch(r"tpcds(-v2\.7\.0)?/q\w+\.sql", name))
    return [Query(name, jar.read(name).decode()) for name in names]


def read_schemas(jar):
    """Return each table's columns and SQL types. Spark defines them in string constants, in the order of TABLES."""
    constants = re.findall(r"(?:\s+\|`\w+` [\w(,)]+)+", jar.read("org/apache/spark/sql/TPCDSSchema.class").decode("latin-1"))
    schemas = [dict(re.findall(r"`(\w+)` ([A-Z]+)", constant)) for constant in constants]
    return dict(zip(TABLES, schemas, strict=True))


def create_tables(server, jar):
    generator = random.Random(0)  # noqa: S311
    text = "\n".join(query.sql for query in read_queries(jar))
    types = {"INT": pyarrow.int32(), "DECIMAL": pyarrow.decimal128(7, 2), "DATE": pyarrow.date32()}
    values = {}
    server.reset()
    for table, schema in read_schemas(jar).items():
        first_column = next(iter(schema))
        is_fact = table.endswith(("_sales", "_returns", "inventory"))
        size = FACT_ROWS if is_fact else count_keys(first_column)
        for column, sql_type in schema.items():
            domain = find_domain(column, sql_type, text)
            values[column] = [None if generator.random() < NULL_SHARE else generator.choice(domain) for _ in range(size)]
        if not is_fact:
            values[first_column] = list(range(size))
        values |= compute_related_columns(table, first_column.split("_")[0], values, generator)
        columns = {column: pyarrow.array(values[column], types.get(sql_type, pyarrow.string())) for column, sql_type in schema.items()}
        path = server.directory / f"{table}.parquet"
        write_table(pyarrow.table(columns), path)
        server.create_view(table, path)


def count_keys(column):
    return next((count for suffix, count in KEY_COUNTS.items() if column.endswith(suffix)), OTHER_KEY_COUNT)


def find_domain(column, sql_type, text):
    """Return the values from which a column is drawn. A literal that many queries use occurs as often in the list."""
    if column.endswith("_sk"):
        return range(count_keys(column))
    if column.endswith(("_ticket_number", "_order_number")):
        return range(FACT_ROWS // 3)
    if sql_type == "DATE":
        return DATES
    literals = []
    comparison = rf"(?i)\b{column}\s*(?:[<>=]+\s*({LITERAL})|in\s*\(([^()]*)\)|between\s+({LITERAL})|like\s+({LITERAL}))"
    for operands in re.findall(comparison, text):
        literals += [literal.strip("'%") for literal in re.findall(LITERAL, " ".join(operands))]
    if sql_type == "INT":
        numbers = [int(float(literal)) for literal in literals]
        return [*numbers, *range(1, 101, 7)] if "quantity" in column else numbers or range(1, 20)
    if sql_type == "DECIMAL":
        numbers = [Decimal(literal) for literal in literals]
        return numbers if numbers and "gmt" in column else [*numbers, *(Decimal(cents) / 100 for cents in range(1, 20000, 997))]
    return literals or [f"{column.partition('_')[2]} {number}" for number in range(40 if column.endswith("_id") else 5)]


def compute_related_columns(table, prefix, values, generator):
    """Return the columns of a table that depend on other columns."""
    if table == "date_dim":
        return compute_calendar()
    if table in ("catalog_sales", "web_sales"):
        return {f"{prefix}_ship_date_sk": [(day or 0) + generator.randrange(130) for day in values[f"{prefix}_sold_date_sk"]]}
    if table.endswith("_returns"):
        columns = {f"{prefix}_{name}": values[source] for name, source in SALE_COLUMNS[prefix].items()}
        sold_days = values[f"{prefix[0]}s_sold_date_sk"]
        return columns | {f"{prefix}_returned_date_sk": [(day or 0) + generator.randrange(130) for day in sold_days]}
    return {}


def compute_calendar():
    quarters = [(date.month + 2) // 3 for date in DATES]
    return {
        "d_date": DATES,
        "d_year": [date.year for date in DATES],
        "d_moy": [date.month for date in DATES],
        "d_dom": [date.day for date in DATES],
        "d_dow": [date.isoweekday() % 7 for date in DATES],
        "d_day_name": [date.strftime("%A") for date in DATES],
        "d_qoy": quarters,
        "d_quarter_name": [f"{date.year}Q{quarter}" for date, quarter in zip(DATES, quarters, strict=True)],
        "d_month_seq": [(date.year - 1900) * 12 + date.month - 1 for date in DATES],
        "d_week_seq": [(date - datetime.date(1900, 1, 1)).days // 7 for date in DATES],
    }
