"""A job gets the versions that pip installs. SPARKD_PIP_SEEDS sets the number of generated cases."""

import hashlib
import json
import os
import random
import ssl
import sys

import pytest
from support.daemons.project_jobs import REQUIREMENTS, UV, pyproject, run, serving, tree
from support.daemons.project_jobs import laptop as laptop
from support.daemons.project_jobs import online as online
from support.daemons.secure_web import SecureWeb
from support.daemons.wheels import wheel
from support.random_budget import scale_to_budget

from sparkd.client import ClientError
from sparkd.client.projects import requirements_file
from sparkd.client.projects.cache import Cache

pytestmark = pytest.mark.extra  # These tests run uv several times each.

VERSIONS = ("1.0", "2.0", "3.0", "4.0", "5.0rc1")


def versions_from_pip():
    options = ["--dry-run", "--ignore-installed", "--quiet", "--no-cache-dir", "--disable-pip-version-check", "--report=-"]
    report = json.loads(run(sys.executable, "-m", "pip", "install", *options, "-r", "requirements.txt"))
    return {f"{package['metadata']['name']}-{package['metadata']['version']}" for package in report["install"]}


@pytest.mark.parametrize("seed", range(int(os.environ.get("SPARKD_PIP_SEEDS", scale_to_budget(4)))))
def test_generated_index_options_select_the_same_versions_as_pip(laptop, monkeypatch, seed):
    rng = random.Random(seed)  # noqa: S311
    names = [f"package{number}" for number in range(8)]
    for name in names:
        for index in ("company", "main"):
            laptop.publish(name, "0.1", rng.choice(VERSIONS), index=index)
        for index in rng.sample(("extra", "private", "configured"), 2):
            laptop.publish(name, rng.choice(VERSIONS), index=index)
        wheel(laptop.root / "wheels", name, rng.choice(VERSIONS[:2]))
    options = [
        f"{rng.choice(('-i ', '--index-url ', '--index-url='))}{laptop.url}/main",
        f"--extra-index-url {laptop.url}/extra  # a comment",
        f"--extra-index-url={laptop.url.replace('//', '//ada:${PASSWORD}@')}/private",
        "--find-links wheels",
        "--pre",
        "-c limits.txt",
    ]
    lines = [option for option in options if rng.random() < 0.5]
    split = rng.randrange(len(lines) + 1)
    requirements = [name + rng.choice(("", "", "<4", "!=4.0", "==0.1")) for name in names]
    laptop.write({"base.txt": "\n".join(lines[:split]), "requirements.txt": "\n".join(["-r base.txt", *lines[split:], *requirements])})
    laptop.write({"limits.txt": "package0<2\npackage1<3", "pip-limits.txt": "package1<2\npackage2<2\npackage3<3\nunused==1"})
    monkeypatch.setenv("PASSWORD", "sesame")
    monkeypatch.setenv("UV_INDEX_STRATEGY", "unsafe-best-match")  # The indexes have different packages under each name.
    for name, value in {"PIP_EXTRA_INDEX_URL": f"{laptop.url}/configured", "PIP_CONSTRAINT": "pip-limits.txt"}.items():
        if rng.random() < 0.6:
            monkeypatch.setenv(name, value)
    laptop.send()
    assert {path.stem for path in laptop.job.parent.rglob("*.dist-info")} == versions_from_pip()


@pytest.fixture
def extra(laptop):
    """The URL of an index with an old copy of a package."""
    laptop.publish("rates", "2.0", "3.0")
    laptop.publish("rates", "1.0", index="extra")
    laptop.mirror("rates", "extra", "company")
    return f"{laptop.url}/extra"


def test_an_extra_index_in_the_file_does_not_hide_the_main_index(laptop, extra):
    for requirement, expected in (("rates", "3.0"), ("rates==2.0", "2.0")):
        laptop.write({"requirements.txt": f"--extra-index-url {extra}\n{requirement}"})
        assert laptop.output(*REQUIREMENTS, "requirements.txt") == expected


def test_the_index_in_the_file_replaces_pips_extra_indexes(laptop, extra, monkeypatch):
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", f"{laptop.url}/company")
    laptop.write({"requirements.txt": f"-i {extra}\nrates"})
    assert laptop.output() == "1.0" and f"replaces the configured extra index {laptop.url}/company" in laptop.notices
    laptop.write({"requirements.txt": f"-i {extra}\n--extra-index-url {laptop.url}/company\nrates"})
    assert laptop.output() == "3.0" and "replaces" not in laptop.notices


@pytest.mark.parametrize("lines", ["EXTRA\nINDEX", "INDEX\nEXTRA\n-r base.txt", "EXTRA\n-i ./wheels"])
def test_an_extra_index_that_pip_ignores_is_rejected(laptop, extra, lines):
    index = f"-i {laptop.url}/company"
    lines = lines.replace("EXTRA", f"--extra-index-url {extra.replace('//', '//ada:hush@')}").replace("INDEX", index)
    laptop.write({"requirements.txt": f"{lines}\nrates", "base.txt": index})
    file = "base.txt" if "base.txt" in lines else "requirements.txt"
    with pytest.raises(ClientError, match=f"--extra-index-url {extra} precedes the --index-url in .*{file}"):
        laptop.output()


def test_an_extra_index_that_is_repeated_after_the_index_is_used(laptop, extra):
    option = f"--extra-index-url {laptop.url}/company"
    laptop.write({"requirements.txt": f"{option}\n-i {extra}\n{option}\nrates"})
    assert laptop.output() == "3.0"


@pytest.mark.parametrize(
    ("path", "text"),
    [
        ("uv.toml", 'index-strategy = "first-index"'),
        ("pyproject.toml", '[tool.uv.pip]\nindex-strategy = "first-index"'),
        ("../config/uv/uv.toml", '[[index]]\nurl = "EXTRA"'),
    ],
)
def test_pips_strategy_does_not_override_uvs_settings(laptop, extra, monkeypatch, path, text):
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", extra)
    laptop.write({"requirements.txt": "rates", path: text.replace("EXTRA", extra)})
    assert laptop.output() == "1.0"


def test_pips_strategy_applies_to_a_pyproject_only_on_request(laptop, extra, monkeypatch):
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", extra)
    laptop.write(pyproject("rates==2.0"))
    assert laptop.output() == "2.0"
    laptop.write(pyproject("rates"))
    assert laptop.output() == "1.0" and "UV_INDEX_STRATEGY=unsafe-best-match" in laptop.notices
    monkeypatch.setenv("UV_INDEX_STRATEGY", "unsafe-best-match")
    assert laptop.output() == "3.0"
    monkeypatch.delenv("UV_INDEX_STRATEGY")
    laptop.write(pyproject("rates", more='[tool.uv]\nindex-strategy = "unsafe-best-match"'))
    assert laptop.output() == "3.0" and "take precedence" not in laptop.notices


def test_a_locked_version_is_found_if_the_extra_index_has_it_only_for_other_platforms(laptop, extra, monkeypatch):
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", extra)
    laptop.publish("rates", "2.0", index="extra", tag="py3-none-win_amd64")
    digest = hashlib.sha256((laptop.top / "indexes/company/rates/rates-2.0-py3-none-any.whl").read_bytes()).hexdigest()
    laptop.write({"Pipfile.lock": json.dumps({"_meta": {}, "default": {"rates": {"version": "==2.0", "hashes": [f"sha256:{digest}"]}}})})
    assert laptop.output() == "2.0"


def test_pips_constraints_apply_unless_the_project_is_locked(laptop, monkeypatch):
    laptop.publish("rates", "1.0", "2.0", "3.0")
    laptop.write(pyproject("rates"))
    monkeypatch.setenv("PIP_CONSTRAINT", "limits.txt")
    with pytest.raises(ClientError, match="Correct PIP_CONSTRAINT"):
        laptop.send()
    for limit, expected in (("rates<2", "1.0"), ("rates<3", "2.0")):
        laptop.write({"limits.txt": limit})
        assert laptop.output() == expected
    laptop.write({"Pipfile.lock": json.dumps({"_meta": {}, "default": {"rates": {"version": "==3.0"}}})})
    assert laptop.output() == "3.0"
    run(UV, "lock", "--index-url", f"{laptop.url}/company")
    assert laptop.output() == "3.0"


@pytest.mark.parametrize("variable", ["UV_CONSTRAINT", "UV_OVERRIDE"])
def test_uvs_variables_apply_together_with_pips_constraints(laptop, monkeypatch, variable):
    laptop.publish("rates", "1.0", "2.0", "3.0")
    laptop.write({"requirements.txt": "rates", "uv.txt": "rates!=3.0", "pip.txt": "rates!=2.0"})
    monkeypatch.setenv(variable, "uv.txt")
    monkeypatch.setenv("PIP_CONSTRAINT", "pip.txt")
    assert laptop.output() == "1.0"


def cache_as_0_5_0(laptop, monkeypatch):
    """Submit the project with the cache keys of release 0.5.0."""

    def entry(cache, *key):
        return cache.directory / hashlib.sha256(repr((str(cache.platform), key)).encode()).hexdigest()

    with monkeypatch.context() as patch:
        patch.setattr(Cache, "entry_path", entry)
        laptop.send()


def test_versions_and_archives_that_0_5_0_cached_are_not_reused(laptop, monkeypatch):
    laptop.publish("rates", "0.1")
    laptop.write({"requirements.txt": f"--extra-index-url {laptop.url}/extra\nrates"})
    cache_as_0_5_0(laptop, monkeypatch)
    laptop.publish("rates", "2.0", index="extra")
    laptop.mirror("rates", "company", "extra")
    assert laptop.output() == "2.0"
    laptop.write({"requirements.txt": "rates==0.1"})
    assert laptop.output() == "0.1" and "Building" in laptop.notices


def test_versions_that_0_5_0_cached_are_no_fallback_for_an_unreachable_index(laptop, monkeypatch):
    laptop.publish("rates", "0.1")
    with serving(laptop.top / "indexes") as url:
        laptop.write({"requirements.txt": f"--extra-index-url {url}/extra\nrates"})
        cache_as_0_5_0(laptop, monkeypatch)
    with pytest.raises(ClientError, match="A download failed"):
        laptop.send()


def test_an_untrusted_index_works_with_trusted_host_or_with_its_ca(laptop, monkeypatch):
    laptop.publish("rates", "1.0", "2.0")
    secure = SecureWeb(laptop.top)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(secure.master_key)
    with serving(laptop.top / "indexes", tls) as url:
        laptop.write({"requirements.txt": f"-i {url}/company\n--trusted-host 127.0.0.1\nrates<2"})
        assert laptop.output() == "1.0"
        laptop.write({"requirements.txt": f"-i {url}/company\nrates"})
        with pytest.raises(ClientError, match="Set PIP_CERT"):
            laptop.send()
        monkeypatch.setenv("PIP_CERT", str(secure.ca.file))
        assert laptop.output() == "2.0"


@pytest.mark.parametrize(
    ("text", "name", "location"),
    [
        ("My_Rates[s3]>=1 ; os_name == 'posix'", "my-rates", ""),
        ("rates>=1.*", "rates", ""),
        ("rates @ https://host/r.zip#egg=rates", "rates", "https://host/r.zip#egg=rates"),
        ("rates-1-py3-none-any.whl", "", "rates-1-py3-none-any.whl"),
        ("./my wheels/r.whl ; os_name == 'posix'", "", "./my wheels/r.whl"),
    ],
)
def test_each_form_of_a_requirement_keeps_its_hashes(tmp_path, text, name, location):
    tree(tmp_path, {"a.txt": "-r my file.txt", "my file.txt": f"{text} \\\r\n\t--hash=sha256:a --hash sha256:b # c".encode("utf-16")})
    line = requirements_file.read_with_includes(tmp_path / "a.txt").lines[-1]
    assert (line.name, line.location, line.hashes) == (name, location, ("sha256:a", "sha256:b"))


@pytest.mark.parametrize("include", ["-rdeps/base.txt", "-r deps/base.txt"])
def test_short_options_need_no_space_before_their_value(laptop, include):
    laptop.publish("rates", "1.0", "2.0", index="main")
    wheel(laptop.root / "deps" / "wheels", "taxes", "1.0")
    laptop.write(
        {
            "requirements.txt": include,
            "deps/base.txt": f"-i{laptop.url}/main\n-rmore.txt  # a comment\n-climits.txt\n-fwheels",
            "deps/more.txt": "rates\ntaxes",
            "deps/limits.txt": "rates<2\nunused==1",
        }
    )
    laptop.send()
    assert {path.stem for path in laptop.job.parent.rglob("*.dist-info")} == versions_from_pip() == {"rates-1.0", "taxes-1.0"}


def test_flattening_ends_at_a_cycle_and_leaves_a_missing_file_for_uv_to_report(tmp_path):
    tree(tmp_path, {"a.txt": "-rb.txt\n-rmissing.txt", "b.txt": "-ra.txt\nrates"})
    assert requirements_file.inline_included_files(tmp_path / "a.txt") == ["rates", "-r missing.txt"]
