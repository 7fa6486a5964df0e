"""Each committed jar contains the current files of its directory in jvm/. An integration test also compares the classes."""

import pytest
from support.project import ROOT, script

build = script("../jvm/build")


@pytest.mark.parametrize("name", build.JARS)
def test_a_jar_has_the_current_sources(name):
    entries = build.read_jar(build.JARS[name])
    sources = {entry: content for entry, content in entries.items() if not entry.endswith(".class")}
    assert sources == build.read_tree(ROOT / "jvm" / name), "run jvm/build"
