"""The unique constraints of Hive's schema, and the SQL that adds them, finds duplicates and removes duplicates. No I/O.

Hive checks for a name and then inserts it, so only the database can reject the second of two simultaneous inserts. Spark reads the files
of a partition once for each of its entries.
"""

# ruff: noqa: S608 - The statements contain only this module's constants.

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass

_LISTED_DUPLICATES = 30


@dataclass(frozen=True)
class Constraint:
    """A unique index of Hive's hive-schema-2.3.0.postgres.sql.

    `key` is the primary key of `table`, and `children` are the tables whose entries refer to that key. `label` is an SQL expression with
    an entry's full name. It can use the `joins`.
    """

    name: str
    table: str
    key: str
    columns: str
    label: str
    joins: str = ""
    children: tuple[str, ...] = ()


_JOIN_DATABASES = 'LEFT JOIN "DBS" USING ("DB_ID")'
#: Parents come first, because merging two parents can give their children the same name.
CONSTRAINTS = (
    Constraint("UNIQUE_DATABASE", "DBS", "DB_ID", '"NAME"', """concat('database ', "NAME")""", children=("TBLS", "FUNCS")),
    Constraint(
        "UNIQUETABLE",
        "TBLS",
        "TBL_ID",
        '"TBL_NAME", "DB_ID"',
        """concat('table ', "NAME", '.', "TBL_NAME")""",
        _JOIN_DATABASES,
        children=("PARTITIONS",),
    ),
    Constraint(
        "UNIQUEPARTITION",
        "PARTITIONS",
        "PART_ID",
        '"PART_NAME", "TBL_ID"',
        """concat('partition ', "PART_NAME", ' of ', "NAME", '.', "TBL_NAME")""",
        f'LEFT JOIN "TBLS" USING ("TBL_ID") {_JOIN_DATABASES}',
    ),
    Constraint(
        "UNIQUEFUNCTION", "FUNCS", "FUNC_ID", '"FUNC_NAME", "DB_ID"', """concat('function ', "NAME", '.', "FUNC_NAME")""", _JOIN_DATABASES
    ),
)
#: Returns the names of the tables and indexes that the Hive client can use.
RELATIONS_QUERY = "SELECT relname FROM pg_class WHERE pg_table_is_visible(oid) AND relname = upper(relname)"


def find_missing_constraints(relations: Collection[str]) -> list[Constraint]:
    """Return the constraints that the existing tables lack. `relations` is the result of RELATIONS_QUERY."""
    return [constraint for constraint in CONSTRAINTS if constraint.table in relations and constraint.name not in relations]


def duplicates_query(constraint: Constraint) -> str:
    """Return the query for the full names that violate a constraint, each with its number of entries."""
    return (
        f"SELECT concat(min({constraint.label}), ' (', count(*), ' entries)') FROM \"{constraint.table}\" {constraint.joins} "
        f"GROUP BY {constraint.columns} HAVING count(*) > 1 ORDER BY 1"
    )


def unique_index_statement(constraint: Constraint) -> str:
    """Return the statement that adds a constraint."""
    return f'CREATE UNIQUE INDEX IF NOT EXISTS "{constraint.name}" ON "{constraint.table}" ({constraint.columns})'


def describe_duplicates(duplicates: Sequence[str], relations: Collection[str]) -> str:
    """Return the message that names the duplicates and has their repair."""
    names = [f"  {name}" for name in duplicates[:_LISTED_DUPLICATES]]
    if len(duplicates) > _LISTED_DUPLICATES:
        names.append(f"  and {len(duplicates) - _LISTED_DUPLICATES} more")
    lines = [
        "The catalog has duplicate entries, which simultaneous jobs have created:",
        *names,
        "Queries have returned the rows of such a partition more than once, so check the results that were computed from it.",
        "Back up the database with pg_dump, run these statements in psql, and run site.yml again.",
        "The statements keep the oldest entry of each name, and change no data file.",
        "",
        "BEGIN;",
    ]
    for constraint in find_missing_constraints(relations):
        lines += _merge_duplicates_statements(constraint, relations)
    return "\n".join([*lines, "COMMIT;"])


def _merge_duplicates_statements(constraint: Constraint, relations: Collection[str]) -> list[str]:
    """Return the statements that move the children of each duplicate to the oldest entry, and delete the duplicate.

    A duplicate's parameters and storage descriptor remain. Hive reaches them only through the deleted id, which it never reuses.
    """
    table = f'"{constraint.table}"'
    key = f'"{constraint.key}"'
    oldest = f"oldest_{constraint.table.lower()}"
    statements = [
        f"CREATE TEMPORARY TABLE {oldest} ON COMMIT DROP AS",
        f"  SELECT {key} AS id, min({key}) OVER (PARTITION BY {constraint.columns}) AS kept FROM {table};",
    ]
    for child in constraint.children:
        if child in relations:
            statements.append(f'UPDATE "{child}" SET {key} = kept FROM {oldest} WHERE {key} = id AND id <> kept;')
    statements.append(f"DELETE FROM {table} USING {oldest} WHERE {key} = id AND id <> kept;")
    return statements
