"""The parser of `sparkd submit` and SubmitOptions declare the same options."""

import json

import pytest

from sparkd.client.submit_defaults import Properties
from sparkd.commands.common import UsageError
from sparkd.commands.submit import parser as submit_parser
from sparkd.commands.submit.description import build_driver_description
from sparkd.commands.submit.files import JobFiles
from sparkd.commands.submit.options import PROPERTY_OPTIONS
from sparkd.http.descriptions import parse_description


def describe(*argv):
    options = submit_parser.parse_command_line(["--py", "file:/job.py", *argv])
    return build_driver_description(options, Properties(), JobFiles(options, None, ()))


@pytest.mark.parametrize("option", PROPERTY_OPTIONS, ids=lambda option: option.flag)
def test_a_property_option_overrides_conf(option):
    value = {"MEMORY": "2g", "CORES": "2", "N": "2"}.get(option.metavar, "file:/value")
    assert describe(option.flag, value, "--conf", f"{option.key}=1")["properties"][option.key] == value


def test_a_job_option_is_sent_only_if_it_is_set():
    assert submit_parser.parse_command_line([]).job_fields == {}
    assert describe("--retries", "0")["retries"] == 0


@pytest.mark.parametrize("program", ["--py file:/job.py", "--jar file:/job.jar --class Main", "-- true"])
def test_repeat_writes_sets_one_property_for_each_kind_of_driver(program):
    def parse(words):
        options = submit_parser.parse_command_line(words.split())
        description = build_driver_description(options, Properties(), JobFiles(options, None, ()))
        return parse_description(json.loads(json.dumps(description)))

    assert not parse(program).repeats_writes
    repeating = parse(f"--repeat-writes {program}")
    assert repeating.repeats_writes
    assert repeating.properties == {**parse(program).properties, "spark.ha.skipRepeatedAppends": "false"}


def test_repeat_writes_rejects_only_a_conflicting_conf():
    describe("--repeat-writes", "--conf", "spark.ha.skipRepeatedAppends=False")
    with pytest.raises(UsageError, match="remove one of the options"):
        describe("--repeat-writes", "--conf", "spark.ha.skipRepeatedAppends=true")


def test_an_option_without_a_field_fails(monkeypatch):
    parser = submit_parser.create_parser()
    parser.add_argument("--undeclared")
    monkeypatch.setattr(submit_parser, "create_parser", lambda: parser)
    with pytest.raises(TypeError, match="undeclared"):
        submit_parser.parse_command_line([])
