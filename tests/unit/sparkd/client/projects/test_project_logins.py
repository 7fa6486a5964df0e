"""An index that rejects its login fails the submission, so that a public package cannot replace a private package."""

import json
import os
import re
import shutil
import subprocess
from urllib.parse import urlsplit

import pytest
from support.daemons.project_jobs import BUILT, MAIN, MINOR, REQUIREMENTS, UV, IndexHandler, pyproject, run, serving
from support.daemons.project_jobs import laptop as laptop
from support.daemons.project_jobs import online as online
from support.project import require_controller_python

from ansible_collections.spark_ha.standalone.plugins.module_utils.install.downloads.artifacts import ArtifactError
from sparkd.client import ClientError

pytestmark = pytest.mark.extra  # These tests run uv several times each.

SOURCES = {
    "requirements": {"requirements.txt": "rates"},
    "pyproject": pyproject("rates"),
    "script": {"main.py": f'# /// script\n# dependencies = ["rates"]\n# ///\n{MAIN["main.py"]}'},
}


@pytest.fixture
def statuses(monkeypatch):
    """Maps the prefixes of paths to the errors with which the indexes respond. The server also works as an HTTP proxy for itself."""
    by_prefix = {}
    send_head = IndexHandler.send_head

    def respond(handler):
        handler.path = urlsplit(handler.path).path
        for prefix, status in by_prefix.items():
            if handler.path.startswith(prefix):
                return handler.send_error(status)
        return send_head(handler)

    monkeypatch.setattr(IndexHandler, "send_head", respond)
    return by_prefix


@pytest.fixture
def private(laptop, monkeypatch):
    """The URL of pip's extra index, with its login. The main index has an older version of the package."""
    laptop.publish("rates", "2.0", index="private")
    laptop.publish("rates", "0.1")
    laptop.mirror("rates", "company", "private")
    url = f"{laptop.url.replace('//', '//ada:sesame@')}/private"
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", url)
    return url


def assert_rejected(laptop, status, *options):
    with pytest.raises(ClientError, match=rf"{laptop.url}/private\S* rejected the login \(HTTP {status}\).*netrc") as raised:
        laptop.send(*options)
    assert "sesame" not in str(raised.value)


@pytest.mark.parametrize("status", [401, 403])
@pytest.mark.parametrize("source", SOURCES)
def test_a_rejected_login_fails_with_and_without_cached_versions(laptop, private, statuses, source, status):
    laptop.write(SOURCES[source])
    for _ in range(2):
        statuses["/private"] = status
        assert_rejected(laptop, status)
        statuses.clear()
        assert laptop.output() == "2.0"


@pytest.mark.parametrize("status", [401, 403])
@pytest.mark.parametrize("options", ["-i PRIVATE", "-i PRIVATE\n--extra-index-url PUBLIC", "-i PUBLIC\n--extra-index-url PRIVATE"])
def test_the_position_of_the_index_does_not_matter(laptop, private, statuses, options, status):
    laptop.write({"requirements.txt": options.replace("PRIVATE", private).replace("PUBLIC", f"{laptop.url}/company") + "\nrates"})
    statuses["/private"] = status
    assert_rejected(laptop, status)


@pytest.mark.parametrize("setting", ["UV_INDEX_STRATEGY=unsafe-best-match", "RUST_LOG=off", "UV_LOG_CONTEXT=1"])
def test_the_users_variables_do_not_hide_a_rejection(laptop, private, statuses, monkeypatch, setting):
    monkeypatch.setenv(*setting.split("="))
    laptop.write(SOURCES["requirements"])
    statuses["/private"] = 403
    assert_rejected(laptop, 403, *REQUIREMENTS, "requirements.txt")


@pytest.mark.parametrize("status", [401, 403])
@pytest.mark.parametrize("lock", ["Pipfile.lock", "uv.lock", "pylock.toml"])
def test_a_rejected_login_fails_a_locked_project(laptop, private, statuses, lock, status):
    laptop.publish("rates", "2.0")
    laptop.write(pyproject("rates"))
    if lock == "uv.lock":
        run(UV, "lock", "--no-cache", f"--index-url={laptop.url}/company", f"--extra-index-url={private}")
    elif lock == "pylock.toml":
        run(UV, "pip", "compile", "--no-cache", "pyproject.toml", f"--index-url={private}", f"--output-file={lock}")
    else:
        meta = {"sources": [{"name": "own", "url": private}]}
        laptop.write({lock: json.dumps({"_meta": meta, "default": {"rates": {"version": "==2.0", "index": "own"}}})})
    statuses["/private"] = status
    assert_rejected(laptop, status)


def test_a_rejected_login_fails_for_a_build_requirement(laptop, private, statuses):
    laptop.write(pyproject(more=BUILT.replace("uv_build", "rates")))
    statuses["/private"] = 403
    assert_rejected(laptop, 403)


@pytest.mark.parametrize("text", ["rates", "--no-index\n--find-links PRIVATE/rates/\nrates"])
def test_a_rejected_download_does_not_count_as_an_unreachable_index(laptop, private, statuses, text):
    laptop.write({"requirements.txt": text.replace("PRIVATE", private)})
    assert laptop.output() == "2.0"
    shutil.rmtree(laptop.top / "my cache/uv")
    statuses["/private/rates/rates-" if text == "rates" else "/private"] = 403
    assert_rejected(laptop, 403)


def test_missing_credentials_do_not_count_as_an_unreachable_index(laptop, private, monkeypatch):
    monkeypatch.delenv("PIP_EXTRA_INDEX_URL")
    settings = f'[[index]]\nurl = "{private}"\nauthenticate = "always"'
    laptop.write(SOURCES["requirements"] | {"uv.toml": settings})
    assert laptop.output() == "2.0"
    laptop.write({"uv.toml": settings.replace("ada:sesame@", "")})
    with pytest.raises(ClientError, match="Put its login"):
        laptop.send()


def test_a_login_from_netrc_is_accepted_after_the_anonymous_request_fails(laptop, private, monkeypatch):
    monkeypatch.setenv("PIP_EXTRA_INDEX_URL", f"{laptop.url}/private")
    laptop.write(SOURCES["requirements"] | {"../netrc": "machine 127.0.0.1 login ada password sesame"})
    assert_rejected(laptop, 401)
    monkeypatch.setenv("NETRC", str(laptop.top / "netrc"))
    assert laptop.output() == "2.0"


def test_pytorchs_index_may_respond_with_403_for_a_missing_package(laptop, statuses, monkeypatch):
    for name in ("http_proxy", "HTTP_PROXY"):  # The proxy keeps the requests for PyTorch's host on loopback.
        monkeypatch.setenv(name, laptop.url)
    for name in ("no_proxy", "NO_PROXY"):
        monkeypatch.setenv(name, "127.0.0.1")
    laptop.publish("torch", index="whl", requires=["rates"])
    laptop.publish("rates", "1.0")
    statuses["/whl/rates"] = 403
    laptop.write({"requirements.txt": "--extra-index-url http://download.pytorch.org/whl\ntorch"})
    assert laptop.output() == "1.0" and "warning" not in laptop.notices


def test_uvs_setting_allows_403_for_another_index(laptop, private, statuses, monkeypatch):
    monkeypatch.delenv("PIP_EXTRA_INDEX_URL")
    laptop.write(SOURCES["requirements"] | {"uv.toml": f'[[index]]\nurl = "{private}/"\nignore-error-codes = [403]'})
    statuses["/private"] = 403
    assert laptop.output() == "0.1"
    statuses["/private"] = 401
    assert_rejected(laptop, 401)


def test_an_unreachable_extra_index_keeps_the_cached_private_package(laptop, private, monkeypatch):
    laptop.write(SOURCES["requirements"])
    with serving(laptop.top / "indexes") as url:
        monkeypatch.setenv("PIP_EXTRA_INDEX_URL", f"{url.replace('//', '//ada:sesame@')}/private")
        assert laptop.output() == "2.0"
    assert laptop.output() == "2.0" and "unreachable" in laptop.notices
    laptop.write({"requirements.txt": "rates>0"})
    with pytest.raises(ClientError, match=r"A download failed.* uv reported:\nerror: "):
        laptop.send()


@pytest.mark.parametrize("status", [401, 403])
def test_a_rejected_login_fails_for_the_clusters_packages(laptop, private, statuses, status):
    require_controller_python()
    from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import python_lock

    statuses["/private"] = status
    with pytest.raises(ArtifactError, match=f"{laptop.url}/private rejected the login"):
        python_lock.resolve_requirements_lock(["rates"], [python_lock.Target(MINOR, "x86_64", 2)])


@pytest.fixture
def changed_log_format(monkeypatch):
    """Make uv log each response without the reason phrase, as in "status=401"."""
    real_run = subprocess.run

    def run_with_other_log(*arguments, **options):
        done = real_run(*arguments, **options)
        if done.stderr:
            text = re.sub(r"(status|HTTP) (\d{3}) [A-Z][\w ]*? for", r"status=\2 for", os.fsdecode(done.stderr))
            done.stderr = text if isinstance(done.stderr, str) else os.fsencode(text)
        return done

    monkeypatch.setattr(subprocess, "run", run_with_other_log)


def test_an_unknown_log_format_does_not_hide_a_rejection(laptop, private, statuses, changed_log_format):
    laptop.write(SOURCES["requirements"])
    statuses["/private"] = 403
    with pytest.raises(ClientError, match=r"unknown format.*pip install 'uv=="):
        laptop.send()
    require_controller_python()
    from ansible_collections.spark_ha.standalone.plugins.plugin_utils.install.downloads import python_lock

    with pytest.raises(ArtifactError, match="unknown format"):
        python_lock.resolve_requirements_lock(["rates"], [python_lock.Target(MINOR, "x86_64", 2)])
