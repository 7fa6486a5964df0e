"""Scripts for hosts run without the collection."""

import subprocess
import sys
from importlib.util import module_from_spec, spec_from_file_location

import pytest

from ansible_collections.spark_ha.standalone.plugins.module_utils.host_script import build_script

MAIN = """\
import sys
from example.texts import (
    greeting,
)

NAME = "main"
if __name__ == "__main__":
    print(ascii(greeting.TEXT), greeting.NAME, NAME, *sys.argv[1:])
"""
GREETING = """\
NAME = "greeting"
TEXT = '''é\\t"
from __future__ import nothing
'''
"""


@pytest.fixture
def load_module(tmp_path):
    def load(name, source):
        path = tmp_path / f"{name}.py"
        path.write_text(source, encoding="utf-8")
        return module_from_spec(spec_from_file_location(name, path))

    return load


def run_isolated(script, *arguments):
    return subprocess.run([sys.executable, "-IS", "-W", "error", "-", *arguments], input=script, text=True, capture_output=True)


def test_modules_keep_their_source_and_their_namespaces(load_module):
    script = build_script(load_module("example.main", MAIN), [load_module("example.texts.greeting", GREETING)])
    done = run_isolated(script, "argument")
    assert (done.stdout, done.stderr) == (r"""'\xe9\t"\nfrom __future__ import nothing\n' greeting main argument""" + "\n", "")


def test_a_missing_dependency_fails_at_the_start_and_names_the_importing_line(load_module):
    done = run_isolated(build_script(load_module("example.main", MAIN), []))
    assert done.returncode == 1
    assert 'File "example.main", line 2' in done.stderr
    assert "No module named 'example.texts'" in done.stderr


def test_one_changed_source_line_changes_one_line_of_the_script(load_module):
    before = build_script(load_module("example.main", MAIN), []).splitlines()
    after = build_script(load_module("example.main", MAIN.replace('"main"', '"changed"')), []).splitlines()
    assert [new.strip() for old, new in zip(before, after, strict=True) if old != new] == ["""'NAME = "changed"\\n'"""]
