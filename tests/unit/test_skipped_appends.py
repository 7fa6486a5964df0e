"""The changelog's commands find and publish the files of an append that release 0.8.0 has skipped."""

import subprocess

from support.data_servers import block


def run_command(heading, replacements, directory):
    script = block(heading, "sh", replacements, "../CHANGELOG.md")
    return subprocess.run(["sh", "-ec", script], cwd=directory, capture_output=True, text=True, check=True).stdout


def test_the_commands_restore_the_files_of_each_partition(tmp_path):
    table = tmp_path / "orders"
    skipped = table / "_skipped-1234567-2"
    for task, partition in (("task_0", "city=New York"), ("task_1", "city=Lima")):
        (skipped / task / partition).mkdir(parents=True)
        (skipped / task / partition / ".part-0.csv.skipped").write_text(task)

    assert run_command("Find skipped appends", {"/srv/shared": str(tmp_path)}, tmp_path) == f"{skipped}\n"
    run_command("Restore skipped rows", {"_skipped-NUMBER-N": skipped.name}, table)
    restored = {str(path.relative_to(table)): path.read_text() for path in table.rglob("*") if path.is_file()}
    assert restored == {"city=New York/part-0.csv": "task_0", "city=Lima/part-0.csv": "task_1"}
