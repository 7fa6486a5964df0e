"""Generated sections of documentation pages."""

import pytest

from ansible_collections.spark_ha.standalone.plugins.plugin_utils.page_block import END, replace_section, section_start_marker


def test_only_the_named_section_is_replaced() -> None:
    page = f"a\n{section_start_marker('one', 's')}old\n{END}\n{section_start_marker('two', 's')}stays\n{END}\nb\n"
    assert replace_section(page, "one", "s", "new\n") == page.replace("old", "new")
    assert replace_section(replace_section(page, "one", "s", ""), "one", "s", "old\n") == page


@pytest.mark.parametrize("page", ["", section_start_marker("one", "s"), f"{section_start_marker('one', 'other')}{END}"])
def test_a_page_without_markers_is_rejected(page: str) -> None:
    with pytest.raises(ValueError, match="no markers for one"):
        replace_section(page, "one", "s", "x")
