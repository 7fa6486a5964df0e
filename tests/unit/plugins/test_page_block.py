"""Generated sections of documentation pages."""

from __future__ import annotations

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.page_block import END, mark, put


def test_only_the_named_section_is_replaced() -> None:
    page = f"a\n{mark('one', 's')}old\n{END}\n{mark('two', 's')}stays\n{END}\nb\n"
    assert put(page, "one", "s", "new\n") == page.replace("old", "new")
    assert put(put(page, "one", "s", ""), "one", "s", "old\n") == page


@pytest.mark.parametrize("page", ["", mark("one", "s"), f"{mark('one', 'other')}{END}"])
def test_a_page_without_markers_is_rejected(page: str) -> None:
    with pytest.raises(ValueError, match="no markers for one"):
        put(page, "one", "s", "x")
