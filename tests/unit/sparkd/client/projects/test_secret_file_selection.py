"""Private keys and files with logins are selected for an upload only if an ignore file names them."""

import json
import textwrap

import pytest
from support.daemons.project_jobs import run, tree

from sparkd.client.projects.files import report_omitted_files, select_files

both_options = pytest.mark.parametrize("is_project", [True, False], ids=["project", "working-dir"])


def pem(label):
    return f"-----BEGIN {label}-----\nZHVtbXk=\n-----END {label}-----\n"


SECRET = {
    **dict.fromkeys(("prod.env", "conf/Orders.ENV", "prod.env~", ".netrc", ".pypirc", "id_ed25519", "ssh/id_rsa"), "A=1"),
    **dict.fromkeys(("prod.env.local", "prod.env.bak", "_netrc", ".pgpass", ".git-credentials"), "A=1"),
    "values.yaml": "tls:\n  key: |\n" + textwrap.indent(pem("PRIVATE KEY"), "    "),
    "legacy.key": pem("RSA PRIVATE KEY").replace("\n", "\nProc-Type: 4,ENCRYPTED\n", 1),
    "key.pem": pem("PRIVATE KEY"),
    "deploy": pem("OPENSSH PRIVATE KEY"),
    "windows.key": "\ufeff" + pem("RSA PRIVATE KEY").replace("\n", "\r\n"),
    "snowflake.p8": pem("ENCRYPTED PRIVATE KEY"),
    "certs/client.pem": pem("CERTIFICATE") + pem("EC PRIVATE KEY"),
    "signing.asc": pem("PGP PRIVATE KEY BLOCK"),
    "sftp.ppk": "PuTTY-User-Key-File-3: ssh-ed25519\n",
    "credentials.json": json.dumps({"type": "service_account", "private_key": pem("PRIVATE KEY")}, indent=2),
    "shop-4f2a.json": json.dumps({"private_key": pem("PRIVATE KEY")}, separators=(",", ":")),
}
HARMLESS = {
    **dict.fromkeys(("example.env", "prod.sample.env", "prod.env.example", "settings.env.py", "id_rsa.pub", "old.env/notes"), "A=1"),
    "ca.pem": pem("CERTIFICATE"),
    "public.key": pem("PUBLIC KEY"),
    "schemas/credentials.json": json.dumps({"private_key": "string"}),
    "README.md": "The key starts with `-----BEGIN PRIVATE KEY-----`.",
    "docs/keys.md": "The file starts with:\n\n-----BEGIN PRIVATE KEY-----\n\nKeep the file private.\n",
    "docs/format.md": "-----BEGIN PRIVATE KEY-----\n...\n-----END PRIVATE KEY-----\n",
    "fixtures.py": f'KEY = """\n{pem("PRIVATE KEY")}"""',
    "corpus.txt": pem("PRIVATE KEY") + "text\n" * 20_000,
}


def select(root, is_project):
    """Return the selected files, and the messages for the user."""
    notices = []
    files = select_files(root, notices.append, is_project=is_project)
    report_omitted_files(files, files.paths, notices.append)
    return files.paths.keys() & {*SECRET, *HARMLESS}, "\n".join(notices)


@pytest.fixture
def root(tmp_path):
    run("sh", "-c", "git init && git add --force .", cwd=tree(tmp_path, SECRET | HARMLESS))
    return tmp_path


@both_options
def test_tracked_secrets_are_left_out_and_all_named(root, is_project):
    names, notices = select(root, is_project)
    assert names == HARMLESS.keys()
    assert [name for name in SECRET if name not in notices] == []
    assert "!.git-credentials to .sparkdignore" in notices and "--env-file conf/Orders.ENV" in notices


@both_options
@pytest.mark.parametrize(
    ("patterns", "included"),
    [
        ("!*\n!*.pem\n!*.json\n!certs/\n!certs\n!certs/**\n!key.pem/", ()),
        ("!key.pem\n!/.netrc\n!**/client.pem\n!*.env", ("key.pem", ".netrc", "certs/client.pem", "prod.env")),
        ("\n".join(f"!{name}" for name in SECRET), SECRET),
    ],
    ids=["general", "some", "all"],
)
def test_only_a_pattern_that_names_a_secret_includes_it(root, is_project, patterns, included):
    tree(root, {".sparkdignore": patterns})
    assert select(root, is_project)[0] == {*HARMLESS, *included}


@pytest.mark.parametrize("ignored", ["", "*.env"])
def test_the_notices_pattern_and_option_work_for_a_name_with_special_characters(tmp_path, ignored):
    tree(tmp_path, {"a [1].env": "A=1", ".gitignore": ignored})
    pattern = r"!a \[1].env"
    notices = select(tmp_path, is_project=False)[1]
    assert f"{pattern} to .sparkdignore" in notices and "--env-file 'a [1].env'" in notices
    tree(tmp_path, {".sparkdignore": pattern})
    assert "a [1].env" in select_files(tmp_path, print, is_project=False).paths
