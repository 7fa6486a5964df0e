"""The block in /etc/hosts, and the loopback line that would shadow it."""

from hypothesis import given
from hypothesis import strategies as st

from ansible_collections.spark_ha.standalone.plugins.module_utils.topology.etc_hosts import (
    Entry,
    build_entries_and_own_names,
    find_conflicting_lines,
    names_on_own_line,
    render_hosts_file,
)

DEBIAN = "127.0.0.1\tlocalhost\n127.0.1.1\tspark82.example.org\tspark82\n\n::1 localhost ip6-localhost\n"
ENTRIES = [Entry("192.168.88.82", ("spark82", "spark82.example.org")), Entry("192.168.88.83", ("spark83",))]
OWN = ["spark82", "spark82.example.org"]


def test_the_block_is_added_and_the_own_name_is_removed_from_loopback() -> None:
    text = render_hosts_file(DEBIAN, ENTRIES, OWN)
    assert text == (
        "127.0.0.1\tlocalhost\n# spark-ha off: 127.0.1.1\tspark82.example.org\tspark82\n\n::1 localhost ip6-localhost\n"
        "# BEGIN spark-ha\n192.168.88.82 spark82.example.org spark82\n192.168.88.83 spark83\n# END spark-ha\n"
    )


def test_an_alias_on_the_loopback_line_moves_into_the_block() -> None:
    text = render_hosts_file(DEBIAN, [Entry("192.168.88.82", ("spark82",))], ["spark82"])
    assert "\n192.168.88.82 spark82.example.org spark82\n" in text
    assert render_hosts_file(text, [Entry("192.168.88.82", ("spark82",))], ["spark82"]) == text


def test_rendering_is_idempotent_and_empty_entries_revert_it() -> None:
    text = render_hosts_file(DEBIAN, ENTRIES, OWN)
    assert render_hosts_file(text, ENTRIES, OWN) == text
    assert render_hosts_file(text, [], OWN) == DEBIAN


def test_localhost_stays_where_the_own_name_shares_its_line() -> None:
    text = render_hosts_file("127.0.0.1 localhost spark82\n", ENTRIES, OWN)
    assert "# spark-ha off: 127.0.0.1 localhost spark82\n127.0.0.1 localhost  # spark-ha rest\n" in text
    assert render_hosts_file(text, ENTRIES, OWN) == text
    assert render_hosts_file(text, [], OWN) == "127.0.0.1 localhost spark82\n"


def test_a_host_named_localhost_keeps_its_loopback_line() -> None:
    assert render_hosts_file("127.0.0.1 localhost\n", [Entry("10.0.0.1", ("a",))], ["localhost", "localhost.localdomain"]).startswith(
        "127.0.0.1 localhost\n"
    )


def test_unknown_addresses_keep_their_line_and_hosts_that_left_lose_it() -> None:
    text = render_hosts_file(DEBIAN, ENTRIES, OWN)
    limited = render_hosts_file(text, [Entry("192.168.88.82", ("spark82",)), Entry(None, ("spark83",)), Entry(None, ("spark85",))], OWN)
    assert "\n192.168.88.83 spark83\n" in limited
    assert "spark85" not in limited
    assert "spark83" not in render_hosts_file(text, ENTRIES[:1], OWN)


def test_conflicting_lines_are_reported() -> None:
    assert find_conflicting_lines("10.9.9.9 spark83 # old\n192.168.88.83 spark83\n127.0.1.1 spark82\n", ENTRIES) == [
        "10.9.9.9 spark83 # old"
    ]


WORDS = st.lists(st.sampled_from(["localhost", "spark82", "SPARK82", "other", "spark82.example.org"]), min_size=1, max_size=4).map(" ".join)
LINES = st.builds(lambda address, names: f"{address} {names}", st.sampled_from(["127.0.0.1", "127.0.1.1", "::1", "10.1.1.1"]), WORDS)


@given(st.lists(st.one_of(LINES, st.just("# a comment"), st.just("")), max_size=6))
def test_any_file_renders_idempotently_and_reversibly_without_loopback_shadowing(lines: list[str]) -> None:
    before = "\n".join(lines).rstrip("\n") + "\n"
    text = render_hosts_file(before, ENTRIES, OWN)
    assert render_hosts_file(text, ENTRIES, OWN) == text
    assert render_hosts_file(text, [], OWN).rstrip() == before.rstrip()
    for line in text.splitlines():
        fields = line.split("#")[0].split()
        if fields and (fields[0].startswith("127.") or fields[0] == "::1"):
            assert not {name.lower() for name in fields[1:]} & set(OWN)


def test_own_line_has_the_name_that_a_reverse_lookup_returns_before_and_after_the_file_is_written() -> None:
    peer = {"host": "192.0.2.3", "ip": "192.0.2.3", "names": []}
    before = "127.0.0.1 localhost\n127.0.1.1 fld-c.example.com fld-c\n"
    after = render_hosts_file(before, *build_entries_and_own_names([peer], "192.0.2.3", ["fld-c"]))
    assert "192.0.2.3 fld-c.example.com fld-c\n" in after
    assert names_on_own_line(before, peer, ["fld-c"]) == names_on_own_line(after, peer, ["fld-c"]) == ["fld-c.example.com", "fld-c"]
