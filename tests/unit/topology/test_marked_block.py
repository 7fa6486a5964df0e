"""The managed block in files that also contain the user's lines."""

from hypothesis import given
from hypothesis import strategies as st

from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.marked_block import (
    BEGIN,
    END,
    append_managed_block,
    split_managed_block,
)

LINES = st.lists(st.sampled_from(["ssh-rsa A me", "", "  x", BEGIN, END]))


def test_lines_after_an_unterminated_block_are_preserved() -> None:
    assert split_managed_block(f"mine\n{BEGIN}\nours\nalso mine\n") == (["mine", "ours", "also mine"], [])
    assert split_managed_block(f"{BEGIN}\nmine\n{BEGIN}\nours\n{END}\nlast\n") == (["mine", "last"], ["ours"])


@given(LINES)
def test_no_line_is_ever_lost(lines: list[str]) -> None:
    outside, block = split_managed_block("\n".join(lines))
    kept = [line for line in "\n".join(lines).splitlines() if line.strip() not in (BEGIN, END)]
    assert sorted(outside + block) == sorted(kept)
    again = split_managed_block(append_managed_block(outside, block))
    assert again == (outside, block) or not block
