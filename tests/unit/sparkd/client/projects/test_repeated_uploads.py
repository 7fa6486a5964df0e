"""A fetch or a tool's cache does not change the archive of a directory, so a request id can be repeated."""

import io

import pytest
from support.daemons.project_jobs import tree

from sparkd.client.projects.files import select_files
from sparkd.client.projects.packing import write_reproducible_zip

pytestmark = pytest.mark.parametrize("is_project", [True, False], ids=["project", "working-dir"])


def select(root, is_project):
    return select_files(root, print, ["out/a/d"], is_project=is_project).paths


def pack(root, is_project):
    archive = io.BytesIO()
    write_reproducible_zip(select(root, is_project), archive)
    return archive.getvalue()


@pytest.mark.parametrize("added", [{"out/a/d/part-0": "1"}, {".pytest_cache/.gitignore": "*\n", ".pytest_cache/v/cache/nodeids": "[]"}])
def test_the_archive_stays_the_same(tmp_path, is_project, added):
    first = pack(tree(tmp_path, {"main.py": ""}), is_project)
    assert pack(tree(tmp_path, added), is_project) == first


def test_the_directories_that_a_program_may_expect_are_uploaded(tmp_path, is_project):
    tree(tmp_path, {"logs/.gitignore": "*\n", ".state/.gitignore": "*\n!.gitignore\n"})
    assert select(tmp_path, is_project).keys() == {"logs/", ".state/", ".state/.gitignore", "out/", "out/a/"}
