"""Paging and filtering of the driver and application listings of /sparkd/v1.

A listing has the active drivers or applications in submission order, followed by the completed ones in completion order. A cursor is a
position in that order. It is built from sequence numbers that are saved in the state store, so it stays valid after a failover.

A driver or application that completes between two requests can appear on two pages. The later row is then the current one. A listing omits
a row only if that row was evicted from the history between the requests.
"""

from __future__ import annotations

import re
from bisect import bisect_right
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from itertools import chain
from typing import TypeVar

from ..core.entities import Application, Driver, json_size_bytes
from .json_body import JsonBody, encode_object, encode_value
from .responses import BadBody
from .steps import Steps, visit_in_batches

E = TypeVar("E", Driver, Application)

#: A page ends once its rows total this many bytes. One row can be up to 1 MiB, so this keeps every page below pacing.LARGE_BYTES (2 MiB).
PAGE_BYTES = 768 * 1024
#: Estimated size in bytes of a JSON row, excluding its string values.
ROW_BYTES = 450

_CURSOR = re.compile(r"([01])-([0-9]{1,18})-([0-9]{1,18})")

#: The sort key of a driver or application in a listing: (1 if completed else 0, completion sequence number or 0, submission number).
Position = tuple[int, int, int]


@dataclass(frozen=True, slots=True)
class Selection:
    """The query parameters of a listing. Without a limit, the response has all remaining rows."""

    limit: int | None = None
    after: Position = (0, 0, -1)
    state: str = ""


def parse_paging_parameters(query: Mapping[str, str]) -> Selection:
    """Return the `limit`, `after` and `state` parameters. Raises BadBody."""
    limit, after = query.get("limit"), Selection().after
    if limit is not None and not re.fullmatch(r"[1-9][0-9]{0,8}", limit):
        raise BadBody(400, f"limit is {limit[:64]!r}. Use a whole number from 1 to 999999999, or omit limit to get all rows.")
    if cursor := query.get("after"):
        match = _CURSOR.fullmatch(cursor)
        if match is None:
            raise BadBody(400, f"after is {cursor[:64]!r}, which is not a cursor. Use the value of `next` from the previous page.")
        after = (int(match[1]), int(match[2]), int(match[3]))
    return Selection(None if limit is None else int(limit), after, query.get("state", "").upper())


def encode_listing_page(
    name: str,
    active: Mapping[str, E],
    completed: Mapping[str, E],
    make_row: Callable[[E], Mapping[str, object]],
    selection: Selection,
    max_bytes: int | None,
) -> Steps[JsonBody]:
    """Encode the selected entities as the field `name`. With a limit, the field `next` is the cursor of the next page, or null."""
    entities, history = list(active.values()), list(completed.values())
    del entities[: bisect_right(entities, selection.after, key=_active_entity_sort_key)]
    del history[: bisect_right(history, selection.after, key=_completed_entity_sort_key)]
    if selection.state:
        entities = yield from _filter_by_state(entities, selection.state)
        history = yield from _filter_by_state(history, selection.state)
    cursor: str | None = None

    def generate_page_rows() -> Iterator[Mapping[str, object]]:
        nonlocal cursor
        size = 0
        for count, entity in enumerate(chain(entities, history), 1):
            row = make_row(entity)
            if not selection.state or entity.state == selection.state:
                yield row
            if selection.limit is None:
                continue
            size += ROW_BYTES + json_size_bytes(*(value for value in row.values() if isinstance(value, str)))
            if (count == selection.limit or size >= PAGE_BYTES) and count < len(entities) + len(history):
                position = _active_entity_sort_key(entity) if count <= len(entities) else _completed_entity_sort_key(entity)
                cursor = "-".join(map(str, position))
                return

    body = yield from encode_object({name: generate_page_rows()}, max_bytes)
    return body if selection.limit is None else JsonBody({**body.fields, "next": encode_value(cursor)})


def _filter_by_state(entities: list[E], state: str) -> Steps[list[E]]:
    found: list[E] = []
    yield from visit_in_batches(entities, lambda batch: found.extend([entity for entity in batch if entity.state == state]))
    return found


def _active_entity_sort_key(entity: Driver | Application) -> Position:
    return (0, 0, entity.number)


def _completed_entity_sort_key(entity: Driver | Application) -> Position:
    return (1, entity.end_order, entity.number)
