"""A submitted project runs with the code and the versions that it has on the client."""

import hashlib
import json
import re
import ssl
import sys
from pathlib import Path

import pytest
from support.daemons.project_jobs import BUILT, MAIN, MINOR, PATCH, PROJECT, REQUIREMENTS, UV, pyproject, run, serving, tree
from support.daemons.project_jobs import laptop as laptop
from support.daemons.project_jobs import online as online
from support.daemons.secure_web import SecureWeb
from support.daemons.wheels import wheel
from support.project import require_controller_python

from sparkd import cli
from sparkd.client import ClientError
from sparkd.client.projects.files import select_working_dir_files
from sparkd.commands.common import UsageError
from sparkd.shared.secret_keys import build_redaction_pattern, redact_settings

pytestmark = pytest.mark.extra  # These tests run uv several times each.

both_options = pytest.mark.parametrize("options", [(), (*REQUIREMENTS, "requirements.txt")], ids=["project", "requirements"])


def library(directory, value, version="1.0"):
    return tree(directory, pyproject(name="rates", version=version, more=BUILT) | {"src/rates/__init__.py": f"VERSION = {value!r}"})


@pytest.mark.parametrize("lock", ["uv.lock", "pylock.toml"])
def test_a_lock_gives_its_versions_from_its_index_until_it_is_outdated(laptop, lock):
    laptop.publish("rates", "3.4", "3.22", index="public")
    laptop.publish("pyspark", "3.5.1", index="public")
    laptop.publish("rates", "3.4", "3.22", code="VERSION += ' of the company'")
    laptop.write(pyproject("rates", "pyspark"))
    run(UV, "lock", "-P", "rates==3.4")
    if lock != "uv.lock":
        run(UV, "export", "-o", lock)
        Path("uv.lock").unlink()
    assert laptop.output() == "3.4" and f"Using {lock}" in laptop.notices and not list(laptop.job.parent.rglob("pyspark*"))
    assert "has pyspark==3.5.1, but the job uses the cluster's Spark 4.3" in laptop.notices
    assert laptop.output(*REQUIREMENTS, "pyproject.toml") == "3.22 of the company" and f"{lock} is not used" in laptop.notices
    laptop.write(pyproject("rates>3.4"))
    with pytest.raises(ClientError, match=f"{lock} is outdated"):
        laptop.output()


@pytest.mark.parametrize("locked", [False, True])
def test_groups_and_extras_are_installed_on_request(laptop, locked):
    for name in ("a", "b", "c"):
        laptop.publish(name)
    more = 'optional-dependencies.s3 = ["a"]\n[dependency-groups]\ndev = ["b"]\netl = ["c"]\n[tool.uv]\ndefault-groups = "all"'
    laptop.write(pyproject(more=more) | {"main.py": "import importlib.util; print(*filter(importlib.util.find_spec, 'abc'))"})
    if locked:
        run(UV, "lock", "--index-url", f"{laptop.url}/company")
    assert laptop.output() == "c" and "without --group dev, --extra s3" in laptop.notices
    assert laptop.output(*PROJECT, "--group", "dev", "--extra", "s3", "-m", "main") == "a b c"


def test_an_extra_that_names_the_project_does_not_install_it_from_the_index(laptop):
    laptop.publish("rates")
    laptop.write(pyproject(more='optional-dependencies = {all = ["shop[s3]"], s3 = ["rates"]}\n' + BUILT) | {"src/shop/__init__.py": ""})
    assert laptop.output(*PROJECT, "--extra", "all", "-m", "main") == "1.0"


def test_a_src_layout_runs_in_place_and_an_edit_keeps_the_dependencies(laptop):
    laptop.publish("rates")
    code = "import sys, pathlib, rates\nfrom . import TAX\ndef main():\n"
    code += "    print(TAX, (pathlib.Path(__file__).parents[2] / 'a.sql').read_text(), sys.argv[1:])\nif __name__ == '__main__': main()"
    laptop.write(pyproject("rates", more=f'scripts.shop-etl = "shop.cli:main"\n{BUILT}'))
    laptop.write({"src/shop/cli.py": code, "src/shop/__init__.py": "from .generated import TAX", "a.sql": "sql", ".gitignore": "gen*"})
    hashes = set()
    for tax, program in enumerate([("--", "shop-etl"), ("-m", "shop.cli", "--"), ("--", "sh", "-c", 'shop-etl "$0"')]):
        laptop.write({"src/shop/generated.py": f"TAX = {tax}"})
        assert laptop.output(*PROJECT, *program, "it's $x") == f'{tax} sql ["it\'s $x"]'
        assert ("Building" in laptop.notices) == (tax == 0)
        hashes.add(laptop.hashes["packages"])
    assert len(hashes) == 1
    with pytest.raises(ClientError, match=r"no command shop-elt\. Its entry points are: shop-etl"):
        laptop.output(*PROJECT, "--", "shop-elt")


def test_a_directory_without_packaging_runs_with_its_own_sitecustomize(laptop):
    laptop.write({"shop/__main__.py": "import os; from .names import A; print(A, os.environ['B'])", "shop/names.py": "A = 1"})
    laptop.write({"sitecustomize.py": "import os; os.environ['B'] = '2'"})
    assert laptop.output(*PROJECT, "--", "python3", "-m", "shop") == "1 2"


def test_a_scripts_inline_metadata_takes_precedence(laptop):
    laptop.publish("rates", "1.0", "2.0")
    laptop.write({"main.py": f'# /// script\n# dependencies = ["rates<2"]\n# ///\n{MAIN["main.py"]}', "requirements.txt": "rates"})
    assert laptop.output() == "1.0"
    run(UV, "lock", "--script", "main.py", "--index-url", f"{laptop.url}/company")
    laptop.publish("rates", "1.5")
    assert laptop.output() == "1.0" and "Using main.py.lock" in laptop.notices


def test_uvs_settings_for_compiled_files_change_nothing_silently(laptop):
    laptop.publish("rates")
    laptop.publish("omitted")
    laptop.publish("windows", tag="py3-none-win_amd64")
    more = '[tool.uv.pip]\nuniversal = true\nno-emit-package = ["omitted"]'
    laptop.write(pyproject("rates", "omitted", 'windows; os_name == "nt"', more=more) | {"requirements.txt": "rates==0.9"})
    assert laptop.output() == "1.0" and "leaves out omitted" in laptop.notices and "requirements.txt is not used" in laptop.notices


def test_path_dependencies_bring_neither_ignored_nor_unpackaged_files(laptop):
    laptop.publish("other")
    for path in ("../rates", "libs/rates"):
        tree(library(laptop.root / path, 7), {".gitignore": ".key", "src/rates/.key": "secret", "src/other.py": "VERSION = 'stray'"})
        laptop.write({"requirements.txt": f"./{path}\nother", "main.py": "import rates, other; print(rates.VERSION, other.VERSION)"})
        assert laptop.output() == "7 1.0" and not list(laptop.job.rglob(".key"))


def test_the_hash_of_a_wheel_without_a_name_is_verified(laptop):
    wheel(laptop.root / "wheels", "rates")
    digest = hashlib.sha256((path := next(Path("wheels").iterdir())).read_bytes()).hexdigest()
    laptop.write({"good.txt": f"./{path} --hash=sha256:{digest}", "bad.txt": f"./{path} --hash=sha256:{digest[::-1]}"})
    assert laptop.output(*REQUIREMENTS, "good.txt") == "1.0"
    with pytest.raises(ClientError, match="hash"):
        laptop.output(*REQUIREMENTS, "bad.txt")


def test_workspace_members_have_their_current_code(laptop):
    laptop.write(pyproject("rates", more='[tool.uv]\nsources.rates.workspace = true\nworkspace.members = ["libs/*"]'))
    tree(laptop.root / "libs/job", pyproject("rates", name="job") | MAIN)
    library(laptop.root / "libs/rates", 19)
    assert laptop.output() == laptop.output(*REQUIREMENTS, "pyproject.toml") == "19"
    run(UV, "lock")
    library(laptop.root / "libs/rates", 7)
    assert laptop.output() == laptop.output(*REQUIREMENTS, "pyproject.toml") == "7"
    assert laptop.output("--project", "libs/job", "-m", "main") == "7" and "Using ../../uv.lock" in laptop.notices


@both_options
def test_a_rebuilt_wheel_is_installed(laptop, options):
    laptop.write({"requirements.txt": "--no-index\n--find-links wheels\nrates"})
    for version, tax in (("1.0", 19), ("1.0", 17), ("1.1", 7)):
        wheel(laptop.root / "wheels", "rates", version, code=f"VERSION = {tax}")
        assert laptop.output(*options) == str(tax)


def test_a_git_dependency_follows_its_branch(laptop):
    laptop.write({"requirements.txt": f"-e git+file://{laptop.top}/rates@main#egg=rates"})
    for tax in (19, 7):
        commit = "git init -b main && git add . && git -c user.name=a -c user.email=a@example.org commit -m change"
        run("sh", "-c", commit, cwd=library(laptop.top / "rates", tax))
        assert laptop.output() == str(tax)


def test_a_source_distribution_is_built_only_if_no_wheel_satisfies_the_requirement(laptop):
    laptop.publish("rates", "1.0")
    other = tree(laptop.top / "other", pyproject(name="other", more=BUILT) | {"src/other/__init__.py": ""})
    for source in (other, library(laptop.top / "rates", "source", "2.0")):
        run(UV, "build", "--sdist", "-o", laptop.top / "indexes/company" / source.name, source)
    for text, expected in (("other\nrates", "1.0"), ("rates>1", "source")):
        laptop.write({"requirements.txt": text})
        assert laptop.output() == expected


def test_hashes_and_the_login_of_a_requirements_file_apply(laptop):
    laptop.publish("rates", index="private")
    digest = hashlib.sha256(next(laptop.top.rglob("*.whl")).read_bytes()).hexdigest()
    text = f"-i {laptop.url.replace('//', '//ada:sesame@')}/private\nrates==1.0 \\\n  --hash=sha256:"
    laptop.write({"requirements.txt": text + digest})
    assert laptop.output() == "1.0"
    assert not any(b"sesame" in path.read_bytes() for path in laptop.top.glob("my cache/sparkd/*/*"))
    laptop.write({"requirements.txt": text + digest[::-1]})
    with pytest.raises(ClientError, match="hash"):
        laptop.output()


@both_options
@pytest.mark.parametrize("requirement", ["pyspark[sql]", "indirect"])
def test_the_packages_of_pysparks_extras_are_kept(laptop, options, requirement):
    laptop.publish("pyspark", requires=["py4j", "rates; extra == 'sql'"], more="Provides-Extra: sql\n")
    laptop.publish("indirect", requires=["pyspark[sql]"])
    laptop.publish("rates")
    laptop.write({"requirements.txt": requirement})
    assert laptop.output(*options) == "1.0" and not list(laptop.job.parent.rglob("pyspark*"))


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"requirements.txt": 'rates==1.0 ; python_version >= "3.99"'}, f"No package in requirements.txt applies to Python {PATCH}"),
        (pyproject(more='requires-python = ">=3.99"'), f"requires Python >=3.99, but the workers have Python {PATCH}"),
    ],
)
def test_another_python_fails_a_project_and_is_a_warning_for_requirements(laptop, files, message):
    laptop.write(files | {"main.py": "print(1)"})
    with pytest.raises(ClientError, match=message):
        laptop.output()
    assert laptop.output(*REQUIREMENTS, *files) == "1" and message in laptop.notices


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"environment.yml": "dependencies: [rates]"}, "pip list --format=freeze"),
        ({"Pipfile": ""}, "pipenv lock"),
        ({"pyproject.toml": "[project"}, "not valid TOML"),
        ({"pyproject.toml": '[tool.poetry.dependencies]\npython = "~3.8 || ^3.99"'}, "requires Python"),
        ({"requirements.txt": "typo"}, "not on the index"),
        ({"requirements.txt": "rates<1\nrates>1"}, "No available versions"),
        ({"requirements.txt": "rates"}, "no wheel for this platform"),
    ],
)
def test_an_error_names_its_cause(laptop, files, message):
    laptop.publish("rates", tag="py3-none-win_amd64")
    laptop.write(files)
    with pytest.raises(ClientError, match=message):
        laptop.output()


def test_setuptools_leaves_no_files_and_compiled_code_is_rejected(online):
    setup = "from setuptools import *\nsetup(name='shop', version='1', packages=['shop'], package_dir={'shop': 'code'}, %s)"
    online.write({"setup.py": setup % "install_requires=['sparkd_test_rates']", "requirements.txt": "-f wheels\n-e .", "a.c": ""})
    online.write({"code/__init__.py": "A = 42", "main.py": "import shop, sparkd_test_rates; print(shop.A)"})
    wheel(online.root / "wheels", "sparkd_test_rates")
    before = set(online.root.rglob("*"))
    assert online.output() == "42"
    online.write({"setup.py": setup % "ext_modules=[Extension('a', ['a.c'])]"})
    with pytest.raises(ClientError, match="has compiled code"):
        online.output()
    assert set(online.root.rglob("*")) == before


def test_a_poetry_lock_gives_its_versions_from_its_index(online, monkeypatch):
    for name, value in {"HTTP_BASIC_OWN_USERNAME": "ada", "HTTP_BASIC_OWN_PASSWORD": "sesame", "KEYRING_ENABLED": "false"}.items():
        monkeypatch.setenv(f"POETRY_{name}", value)
    text = f'[tool.poetry]\npackage-mode = false\nsource = [{{name = "own", url = "{online.url}/private"}}]\n'
    text += '[tool.poetry.dependencies]\npython = "^3.11"\nrates = '
    online.write(MAIN | {"pyproject.toml": text + '"*"', "poetry.toml": "virtualenvs.create = false"})
    online.publish("rates", "3.4", index="private")
    online.tool("--with=poetry-plugin-export", "poetry", "lock")
    online.publish("rates", "3.22", index="private")
    assert online.output() == "3.4"
    online.write({"pyproject.toml": text + '">3.4"'})
    with pytest.raises(ClientError, match=r"outdated.*`poetry lock`"):
        online.output()


def test_a_pipenv_lock_gives_its_versions_from_its_index(online):
    online.publish("rates", "3.4", "3.22")
    meta = {"requires": {}, "sources": [{"name": "own", "url": f"{online.url}/company", "verify_ssl": True}]}
    content = json.dumps({"_meta": meta, "default": {"rates": "*"}, "develop": {}}, separators=(",", ":"))
    meta |= {"hash": {"sha256": hashlib.sha256(content.encode()).hexdigest()}, "pipfile-spec": 6}
    locked = {"rates": {"version": "==3.4", "index": "own"}, "colours": {"version": "==1", "markers": "os_name == 'nt'"}}
    text = f'[[source]]\nname = "own"\nurl = "{online.url}/company"\nverify_ssl = true\n[packages]\nrates = '
    online.write(MAIN | {"Pipfile": text + '"*"', "Pipfile.lock": json.dumps({"_meta": meta, "default": locked, "develop": {}})})
    assert online.output() == "3.4"
    online.write({"Pipfile": text + '">3.4"'})
    with pytest.raises(ClientError, match=r"outdated.*`pipenv lock`"):
        online.output()


def on_controller(laptop):
    """Return the version of rates that spark_python_packages installs."""
    require_controller_python()
    from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import python_lock

    target = python_lock.Target(MINOR, "x86_64", 2)
    archive = python_lock.build_package_archive(
        python_lock.resolve_requirements_lock(["rates"], [target]), target, laptop.top / "controller"
    )
    run("tar", "-xf", archive["path"], cwd=laptop.top)
    return run(sys.executable, "-c", MAIN["main.py"], cwd=laptop.top / f"lib/python{MINOR}/site-packages")


def test_client_and_controller_use_pips_ca_and_the_hosts_python_and_glibc(laptop, monkeypatch):
    abi = "cp{0}{1}-cp{0}{1}".format(*sys.version_info)
    laptop.publish("rates", "1.0", tag=f"{abi}-linux_x86_64", more=f"Requires-Python: >={MINOR}.1\n")
    laptop.publish("rates", "2.0", tag=f"{abi}-manylinux_2_39_x86_64")
    laptop.write({"requirements.txt": "rates"})
    secure, tls = SecureWeb(laptop.top), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(secure.master_key)
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", str(secure.ca.file))
    with serving(laptop.top / "indexes", tls) as url:
        monkeypatch.setenv("PIP_INDEX_URL", f"{url}/company")
        assert laptop.output() == on_controller(laptop) == "1.0"
    assert laptop.output() == "1.0" and "unreachable" in laptop.notices


@pytest.mark.parametrize(("machine", "expected"), [("x86_64", "extra"), ("aarch64", "company")])
def test_client_and_controller_select_the_same_index(laptop, monkeypatch, machine, expected):
    for index, architecture in (("company", "x86_64"), ("extra", machine)):
        laptop.publish("rates", index=index, tag=f"py3-none-manylinux_2_17_{architecture}", code=f"VERSION = {index!r}")
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", f"{laptop.url}/extra")
    monkeypatch.setenv("UV_INDEX_STRATEGY", "unsafe-best-match")
    laptop.write({"requirements.txt": "rates"})
    assert laptop.output() == on_controller(laptop) == expected


def test_pips_index_is_used_without_pip_and_never_replaced_silently(laptop, monkeypatch):
    laptop.publish("rates", "1.0")
    laptop.publish("rates", "99.0", index="public")
    laptop.write({"requirements.txt": "rates"})
    run(UV, "venv", laptop.top / "bare")
    (laptop.top / "bare/bin/uv").symlink_to(UV)
    monkeypatch.setattr(sys, "executable", str(laptop.top / "bare/bin/python"))
    assert laptop.output() == "1.0"
    tree(laptop.top, {"config/pip/pip.conf": "index-url = without a section"})
    with pytest.raises(ClientError, match="index is unknown"):
        laptop.output()


def test_a_project_has_the_files_that_git_selects_unless_sparkdignore_differs(laptop):
    tree(laptop.top, {"config/git/ignore": ".tool"})
    names = {".tool", "logs.py", "data/a.csv", "data/b.csv", "notes/private.txt", "lib/old.py", "lib/new.py", "a/big.bin"}
    laptop.write(dict.fromkeys(names, ""))
    run("sh", "-c", "git init && git add logs.py lib/old.py a")
    laptop.write({".gitignore": "log*\ndata/\nlib/", ".sparkdignore": "!data/a.csv\n*.bin", "a/.gitignore": "!big.bin", "main.py": ""})
    laptop.write({"notes/.sparkdignore": "private.txt".encode("utf-16")})
    laptop.output()
    assert {name for name in names if (laptop.job / name).exists()} == {"logs.py", "data/a.csv", "lib/old.py"}
    assert names & select_working_dir_files(laptop.root, (notices := []).append).keys() == {".tool", "a/big.bin"}
    assert "data/, lib/, logs.py" in notices[0]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-be"])
def test_a_byte_order_mark_selects_the_encoding(laptop, encoding):
    mark = "\ufeff" if encoding == "utf-16-be" else ""
    files = {".gitignore": "für.txt\r\n", ".sparkdignore": "ß.txt\r\n", ".env": "B=für\r\n"}
    laptop.write({name: (mark + text).encode(encoding) for name, text in files.items()})
    laptop.write({"für.txt": "", "ß.txt": "", "kept.txt": ""})
    laptop.send("--working-dir", ".", "--env-file", ".env", "--py", "main.py")
    assert [path.name for path in laptop.job.glob("*.txt")] == ["kept.txt"]
    assert laptop.described["environment"]["B"] == "für"


@pytest.mark.parametrize("content", ["# für\n".encode("cp1252"), "# a\n".encode("utf-16-le")], ids=["cp1252", "nul"])
@pytest.mark.parametrize(
    ("name", "options"),
    [
        (".gitignore", ("--working-dir", ".")),
        (".sparkdignore", ("--working-dir", ".")),
        (".env", ("--working-dir", ".", "--env-file", ".env")),
        ("requirements.txt", PROJECT),
        ("pyproject.toml", PROJECT),
        ("pip.conf", PROJECT),
        ("main.py", PROJECT),
    ],
)
def test_a_file_in_another_encoding_is_rejected_by_name(laptop, monkeypatch, name, options, content):
    laptop.write({"pip.conf": "", name: content})
    monkeypatch.setenv("PIP_CONFIG_FILE", str(laptop.root / "pip.conf"))
    with pytest.raises((ClientError, UsageError), match=re.escape(f"{name} is not UTF-8 text. Save it as UTF-8.")):
        laptop.send(*options, "--py", "main.py")


def test_a_python_file_can_declare_its_encoding(laptop):
    laptop.write({"main.py": "# coding: cp1252\nprint(ascii('ü'))".encode("cp1252")})
    assert laptop.output() == r"'\xfc'"


def test_an_env_file_is_named_and_its_values_are_secrets(laptop):
    laptop.write({".gitignore": ".env", "main.py": "import os; print(os.environ.get('T', 'orders'), os.environ.get('B'))"})
    laptop.write({".env": '\ufeffexport T="orders #test" # comment\r\nB=file\r\nJAVA_HOME=/laptop\r\n'})
    assert laptop.output() == "orders None" and "--env-file .env" in laptop.notices
    assert laptop.output(*PROJECT, "--env-file", ".env", "--env", "B=flag", "-m", "main") == "orders #test flag"
    properties = laptop.described["properties"]
    assert properties["spark.executorEnv.T"] == "orders #test" and "/laptop" not in str(laptop.described)
    assert "orders" not in str(redact_settings(properties)) and re.search(build_redaction_pattern(properties), "spark.executorEnv.T")
    laptop.write({".env": "A=1\nT='pa${A}word'\nB=$A/${A}/${absent:-2}/pa$word"})
    assert laptop.output(*PROJECT, "--env-file", ".env", "-m", "main") == "pa${A}word 1/1/2/pa$word"
    laptop.write({".env": "A=1\n\nB='secret"})
    with pytest.raises(UsageError, match="line 3: expected NAME=VALUE"):
        laptop.output(*PROJECT, "--env-file", ".env", "-m", "main")


@pytest.mark.parametrize(
    ("written", "expected"),
    [
        (r'"pa\$word"', "pa$word"),
        (r"pa\$word", "pa$word"),
        (r'"cost \$A \${A}"', "cost $A ${A}"),
        (r'"domain\\$A"', r"domain\1"),
        (r'"a\\b\n\\\$A" # comment', "a\\b\n\\$A"),
        (r"'pa\$A'", r"pa\$A"),
        ('"Tr0ub$_!9"', "Tr0ub$_!9"),
    ],
)
def test_dollar_signs_in_an_env_file(laptop, monkeypatch, written, expected):
    monkeypatch.setenv("_", "/usr/bin/sparkd")
    laptop.write({".env": f"A=1\nB={written}\n"})
    laptop.send("--working-dir", ".", "--env-file", ".env", "--py", "main.py")
    assert laptop.described["environment"]["B"] == expected


def test_windows_needs_wsl(monkeypatch, capsys):
    monkeypatch.setattr(sys, "platform", "win32")
    assert cli.run(["submit", "--help"]) == 2 and "WSL" in capsys.readouterr().err


@pytest.mark.parametrize(
    "files",
    [
        {"deps/prod.txt": "-r base.txt", "deps/base.txt": "EDITABLE\nrates==1.0"},
        {"deps/prod.txt": "-r base.txt\nEDITABLE", "deps/base.txt": "rates==1.0"},
        {"deps/prod.txt": "-c limits.txt\nEDITABLE\nrates", "deps/limits.txt": "rates==1.0", "limits.txt": "rates==2.0"},
    ],
)
def test_an_editable_url_works_with_included_files(laptop, files):
    laptop.publish("rates", "1.0", "2.0")
    library = tree(laptop.top / "taxes", pyproject(name="taxes", more=BUILT) | {"src/taxes/__init__.py": ""})
    run("sh", "-c", "git init && git add . && git -c user.name=a -c user.email=a@example.org commit -m first", cwd=library)
    laptop.write({name: text.replace("EDITABLE", f"-e git+{library.as_uri()}#egg=taxes") for name, text in files.items()})
    laptop.write({"main.py": "import rates, taxes; print(rates.VERSION)"})
    assert laptop.output(*PROJECT, "--requirements", "deps/prod.txt", "--py", "main.py") == "1.0"


@pytest.mark.parametrize("command", ["spark-submit", "spark-sql", "spark-pipelines"])
def test_a_project_can_run_a_spark_command_that_the_client_lacks(laptop, command):
    laptop.write({"requirements.txt": ""})
    laptop.send(*PROJECT, "--", command, "x")
    assert laptop.described["arguments"] == [command, "x"]
    assert laptop.described["spark_commands"]


def test_an_unchanged_project_has_the_same_hash_after_a_rebuild(laptop, monkeypatch):
    """A repeated request id is rejected if this hash differs."""
    laptop.write(pyproject(more=f'scripts.shop-etl = "shop:main"\n{BUILT}') | {"src/shop/__init__.py": "def main(): pass"})
    hashes = set()
    for cache in ("first", "first", "second"):
        monkeypatch.setenv("XDG_CACHE_HOME", str(laptop.top / cache))
        Path("pyproject.toml").touch()
        laptop.send(*PROJECT, "--", "shop-etl")
        hashes.add(laptop.hashes["directory"])
    assert (laptop.top / "second").is_dir()
    assert len(hashes) == 1
