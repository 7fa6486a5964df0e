"""Home directories that root cannot enter, or that several hosts share."""

import errno
import os
import pwd
import shutil
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.project import ROOT

from ansible_collections.spark_ha.standalone.plugins.module_utils.topology import ssh_files, user_files
from ansible_collections.spark_ha.standalone.plugins.modules import ssh_user_key
from ansible_collections.spark_ha.standalone.plugins.plugin_utils.provision import prepare_upload_directory

NOBODY = pwd.getpwnam("nobody")
#: Gives the account "nobody" the home in argv[1], and uses that home as the modules do.
USE_HOME = """
import os, pwd, sys
from pathlib import Path
from unittest.mock import Mock
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership import claims, takeover
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.host import Host
from ansible_collections.spark_ha.standalone.plugins.module_utils.ownership.survey import Survey
from ansible_collections.spark_ha.standalone.plugins.modules import ssh_user_key

root, nobody = Path(sys.argv[1]), pwd.getpwnam("nobody")
with_home = lambda home: lambda name: pwd.struct_passwd((*nobody[:5], home, "/bin/sh"))
variables = {"spark_user": "nobody", "spark_group": "nogroup", "spark_home": "/opt/spark/current", "spark_user_home": "/nfs/new"}
request = {"spark": claims.build_spark_claims(variables.get, [])}

pwd.getpwnam = Mock(side_effect=KeyError)
assert [item.kind for item in Survey(Host(root), request).conflicts] == ["new home"]

pwd.getpwnam = with_home("/nfs/spark")
survey = Survey(Host(root), request)
assert [item.kind for item in survey.conflicts] == ["profile"]
takeover.replace_foreign_files(survey, "stamp")
assert not Survey(Host(root), request).conflicts

pwd.getpwnam = with_home(f"{root}/nfs/spark")
module = Mock(params={"user": "nobody", "comment": "", "fips": False, "extra_sources": []}, check_mode=False, fail_json=None)
ssh_user_key.AnsibleModule = lambda **_: module
ssh_user_key.main()
ssh_user_key.main()
first, second = (call.kwargs for call in module.exit_json.call_args_list)
assert first["changed"] and not second["changed"] and first["public_key"] == second["public_key"] != ""
"""


@pytest.fixture
def ssh_keygen() -> None:
    if not shutil.which("ssh-keygen"):
        pytest.skip("no ssh-keygen: install openssh-client")


@pytest.mark.usefixtures("ssh_keygen")
def test_a_home_that_root_cannot_enter(other_users, public_directory: Path) -> None:
    home = public_directory / "nfs/spark"
    home.mkdir(parents=True)
    (home / ".bashrc").write_text("export SPARK_HOME=/old\n")
    for path in (home.parent, home, home / ".bashrc"):
        os.chown(path, NOBODY.pw_uid, NOBODY.pw_gid)
        path.chmod(0o700)
    # Without these capabilities, root has as little access to the home as on NFS with root_squash.
    squashed = ["setpriv", "--bounding-set=-dac_override,-dac_read_search,-fowner", "--inh-caps=-all"]
    subprocess.run([*squashed, sys.executable, "-c", USE_HOME, public_directory], check=True, cwd=ROOT / "collections")
    backup = public_directory / "var/lib/spark-ha/backup/stamp/nfs/spark/.bashrc"
    assert (backup.read_text(), backup.stat().st_mode & 0o777) == ("export SPARK_HOME=/old\n", 0o700)


def test_an_upload_avoids_a_temporary_directory_that_root_cannot_enter() -> None:
    for code, expected in ((0, "~/.ansible/tmp"), (1, "/var/tmp")):
        options, action = {"remote_tmp": "~/.ansible/tmp"}, Mock()
        action._connection._shell = Mock(tmpdir=None, set_option=options.__setitem__)
        action._make_tmp_path = lambda options=options: options["remote_tmp"]
        action._low_level_execute_command.return_value = {"rc": code}
        assert prepare_upload_directory(action) == expected


@pytest.mark.usefixtures("ssh_keygen")
def test_the_first_key_in_a_shared_home_is_kept(tmp_path: Path) -> None:
    key, me = tmp_path / ".ssh/id_ed25519", pwd.getpwuid(os.getuid())
    ssh_user_key.create_key(me, key, "ed25519", "spark@a")
    first = {path.name: path.read_text() for path in key.parent.iterdir()}
    ssh_user_key.create_key(me, key, "ed25519", "spark@b")
    assert {path.name: path.read_text() for path in key.parent.iterdir()} == first
    assert sorted(first) == ["id_ed25519", "id_ed25519.pub"]


def test_hosts_that_share_a_home_write_the_same_known_hosts() -> None:
    peers = [ssh_files.Peer(host, (host,), 22, key, (f"ssh-ed25519 {host}",)) for host, key in (("a", "k 1"), ("b", "k 1"), ("c", "k 2"))]
    text = ssh_files.render_known_hosts("", peers, "a")
    assert text == ssh_files.render_known_hosts("", peers, "b")
    assert [line[0] for line in text.splitlines() if "localhost" in line] == ["a", "b"]
    assert ssh_files.render_known_hosts(text, [ssh_files.Peer("a", ("a",), 22, "", ()), *peers[1:]], "b") == text


def test_a_file_that_another_host_replaces_is_read_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(user_files.untrusted_files, "read_bytes", Mock(side_effect=[OSError(errno.ESTALE, "stale"), b"new"]))
    assert user_files.read_user_file(tmp_path / "known_hosts") == "new"
