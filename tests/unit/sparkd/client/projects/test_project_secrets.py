"""Environment files and token files stay on the client."""

import os

import pytest
from support.daemons.project_jobs import BUILT, PROJECT, REQUIREMENTS, pyproject, run, tree
from support.daemons.project_jobs import laptop as laptop
from support.daemons.project_jobs import online as online
from support.daemons.wheels import wheel

from sparkd.client import ClientError, Uploads, connect
from sparkd.commands import common
from sparkd.commands.submit import command

pytestmark = pytest.mark.extra  # These tests run uv several times each.

SECRET = "PASSWORD=hush-hush\n"
WORKING_DIR = ("--working-dir", ".")
both_options = pytest.mark.parametrize("options", [PROJECT, WORKING_DIR], ids=["project", "working-dir"])


def leaked(laptop, text="hush"):
    """Return the names of the job's files that contain a text."""
    return {path.name for path in laptop.job.parent.rglob("*") if path.is_file() and text.encode() in path.read_bytes()}


@both_options
@pytest.mark.parametrize("spelling", ["conf/prod.vars", "./conf/../conf/prod.vars", "../link", "../hard-link"])
def test_an_env_file_is_left_out_under_all_its_names(laptop, options, spelling):
    laptop.write({"conf/prod.vars": SECRET, "build/copy": SECRET, "other.vars": "PASSWORD=hush-HUSH\n", ".sparkdignore": "!prod.vars"})
    (laptop.top / "link").symlink_to(laptop.root / "conf/prod.vars")
    (laptop.top / "hard-link").hardlink_to(laptop.root / "conf/prod.vars")
    (laptop.root / "settings").symlink_to("conf")
    run("sh", "-c", "git init && git add .")
    laptop.send(*options, "--env-file", spelling, "--py", "main.py")
    assert leaked(laptop) == {"other.vars"} and "Left out conf/prod.vars" in laptop.notices
    assert laptop.described["environment"]["PASSWORD"] == "hush-hush"


def test_an_empty_env_file_does_not_hide_empty_modules(laptop):
    laptop.write({"empty.vars": "\n", "shop/__init__.py": "\n"})
    laptop.send(*WORKING_DIR, "--env-file", "empty.vars", "--py", "main.py")
    assert (laptop.job / "shop/__init__.py").is_file()


@pytest.fixture
def token_file(laptop):
    laptop.write({"token": "hush.hush.hush"})
    (laptop.root / "token").chmod(0o600)
    return laptop.root / "token"


@both_options
@pytest.mark.parametrize("given_as", ["option", "variable", "overridden variable"])
def test_a_token_file_is_left_out(laptop, monkeypatch, token_file, options, given_as):
    def create_client(connection):
        laptop.token = common.create_client(connection).token
        return laptop

    monkeypatch.setattr(command, "create_client", create_client)
    (tree(laptop.top, {"other-token": "a.b.c"}) / "other-token").chmod(0o600)
    if given_as != "option":
        monkeypatch.setenv("SPARKD_TOKEN_FILE", str(token_file))
    more = {"option": ["--token-file=token"], "variable": [], "overridden variable": ["--token-file=../other-token"]}[given_as]
    laptop.send(*options, "--masters=127.0.0.1", *more, "--py", "main.py")
    assert not leaked(laptop) and "Left out token" in laptop.notices


@pytest.mark.usefixtures("token_file")
def test_the_python_api_leaves_out_the_same_files(laptop):
    laptop.write({"prod.vars": SECRET, ".env": "A=hush"})
    laptop.token = connect("127.0.0.1", {}, token_file="token").token
    with Uploads(laptop) as uploads:
        uploads.exclude_secret("prod.vars")
        uploads.working_dir(".")
        laptop.submit({"kind": "python", "resource": "main.py"}, "", None, None, uploads)
    assert os.listdir(laptop.job) == ["main.py"]  # noqa: PTH208


def test_an_env_file_in_a_list_of_files_is_rejected(laptop):
    laptop.write({"prod.vars": SECRET})
    with pytest.raises(ClientError, match=r"prod\.vars is the job's environment file"):
        laptop.send(*WORKING_DIR, "--env-file", "prod.vars", "--files", "*", "--py", "main.py")


@both_options
def test_dotenv_files_need_a_pattern_that_names_them(laptop, options):
    secret = (".env", ".env.local", "conf/.env.production", "data/.env", ".env-prod", ".env~", ".envrc")
    harmless = (".env.example", ".env-sample", ".env.production.sample", ".environment", "venv/.env/kept")
    laptop.write(dict.fromkeys(secret + harmless, "A=1") | {".sparkdignore": "!*\n!data/\n!conf/**", "lib/.env/pyvenv.cfg": ""})
    run("sh", "-c", "git init && git add .")

    def uploaded():
        laptop.send(*options, "--py", "main.py")
        return {name for name in (*secret, *harmless, "lib/.env") if (laptop.job / name).exists()}

    assert uploaded() == set(harmless)
    assert all(name in laptop.notices for name in secret) and "!.env to .sparkdignore" in laptop.notices
    laptop.write({".sparkdignore": "!/.env", ".gitignore": "!.env.prod*"})
    assert uploaded() == {*harmless, ".env", "conf/.env.production"}


@pytest.mark.parametrize("options", [(*PROJECT, "--py", "main.py"), (*REQUIREMENTS, "requirements.txt")], ids=["project", "requirements"])
@pytest.mark.parametrize("directory", [".", "../rates"])
def test_a_build_does_not_copy_the_files(laptop, options, directory):
    """The module is in `lib`, so the names of the installed files differ from those of their sources."""
    files = pyproject(name="rates", more=f'{BUILT}[tool.uv.build-backend]\nmodule-root = "lib"')
    files |= {"lib/rates/__init__.py": "VERSION = 7", "lib/rates/prod.vars": SECRET, "lib/rates/.env": "A=hush"}
    files["lib/rates/key.pem"] = "-----BEGIN PRIVATE KEY-----\nhush\n-----END PRIVATE KEY-----\n"
    tree(laptop.root / directory, files)
    laptop.write({"requirements.txt": f"./{directory}"})
    options = (*options, "--env-file", f"{directory}/lib/rates/prod.vars")
    assert laptop.output(*options) == "7" and not leaked(laptop)
    tree(laptop.root / directory, {".sparkdignore": "!.env"})
    assert laptop.output(*options) == "7" and leaked(laptop) == {".env"}
    tree(laptop.root / directory, {".sparkdignore": "!key.pem"})
    assert laptop.output(*options) == "7" and leaked(laptop) == {"key.pem"}


def test_a_local_wheel_loses_the_file_although_its_archive_is_cached(laptop):
    path = laptop.top / "wheels/rates-1.0-py3-none-any.whl"
    wheel(path.parent, "rates", files={"rates.vars": SECRET})
    laptop.write({"requirements.txt": str(path), "../prod.vars": SECRET})
    assert laptop.output() == "1.0" and leaked(laptop) == {"rates.vars"}
    assert laptop.output(*PROJECT, "--env-file", "../prod.vars", "--py", "main.py") == "1.0" and not leaked(laptop)
