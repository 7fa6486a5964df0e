"""Runs `sparkd submit` with real packaging tools and a local index, and then runs the job from its uploads, without daemons."""

import asyncio
import base64
import functools
import http.server
import os
import shutil
import subprocess
import sys
import tempfile
import threading
from contextlib import contextmanager
from pathlib import Path

import pytest

from sparkd.client import Token
from sparkd.commands.submit import command as submit
from sparkd.core.values import DriverDescription, Upload
from sparkd.processes.launching import staging
from sparkd.shared import pip_config
from support.daemons.wheels import wheel

MINOR = "{}.{}".format(*sys.version_info)
#: The workers have this machine's patch version, because `uv pip compile` writes that version into a pylock.toml.
PATCH = "{}.{}.{}".format(*sys.version_info)
UV = str(Path(sys.executable).with_name("uv"))
MAIN = {"main.py": "import rates; print(rates.VERSION)"}
PROJECT = ("--project", ".")
REQUIREMENTS = ("--working-dir", ".", "--py", "main.py", "--requirements")
#: uv contains this backend, so a build needs no index.
BUILT = '[build-system]\nrequires = ["uv_build"]\nbuild-backend = "uv_build"\n'


def pyproject(*dependencies, name="shop", version="1.0", more=""):
    return {"pyproject.toml": f'[project]\nname = "{name}"\nversion = "{version}"\ndependencies = {list(dependencies)}\n{more}'}


def tree(root, files):
    for name, text in files.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_bytes(text if isinstance(text, bytes) else text.encode())
    return root


def run(*command, cwd=None, env=None):
    done = subprocess.run(command, cwd=cwd, env=env, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr + done.stdout
    return done.stdout.strip()


class IndexHandler(http.server.SimpleHTTPRequestHandler):
    """Serves a directory of indexes. The index `private` needs the login ada:sesame."""

    def send_head(self):
        if self.path.startswith("/private") and self.headers["Authorization"] != f"Basic {base64.b64encode(b'ada:sesame').decode()}":
            return self.send_error(401)
        del self.headers["If-Modified-Since"]  # Tests replace a file within one second.
        return super().send_head()

    def log_message(self, *_):
        pass


@contextmanager
def serving(directory, tls=None):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), functools.partial(IndexHandler, directory=directory)) as server:
        server.socket = tls.wrap_socket(server.socket, server_side=True) if tls else server.socket
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield f"http{'s' * bool(tls)}://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


class Laptop:
    """A project directory, which is the current directory, and a stand-in for the cluster's client."""

    def __init__(self, top, url, monkeypatch, capsys):
        self.top, self.url, self._monkeypatch, self._capsys = top, url, monkeypatch, capsys
        self.cluster = {"pythons": {f"{MINOR} x86_64 2.36": "a"}, "python_versions": [PATCH], "spark_versions": ["4.3"]}
        self.cluster["installed"] = {"pythons": [], "sparks": []}
        self.token = Token()
        self.root = top / "my project"
        self.root.mkdir()
        monkeypatch.chdir(self.root)
        monkeypatch.setattr(submit, "create_client", lambda _: self)
        monkeypatch.setenv("UV_CACHE_DIR", run(UV, "cache", "dir"))  # Poetry, Pipenv and setuptools are downloaded only once.
        monkeypatch.setenv("XDG_CACHE_HOME", str(top / "my cache"))
        monkeypatch.setenv("UV_PYTHON", sys.executable)

    def isolate(self):
        """Replace this machine's settings. pip uses the index `company`, and `public` stands in for uv's default index."""
        for name in [name for name in os.environ if name.startswith(("PIP_", "UV_")) and name != "UV_PYTHON"]:
            self._monkeypatch.delenv(name)
        settings = {"pip/pip.conf": f"[global]\nindex_url = {self.url}/company\nextra-index-url =\n"}
        settings["uv/uv.toml"] = f'index-url = "{self.url}/public"'
        self._monkeypatch.setenv("XDG_CONFIG_HOME", str(tree(self.top / "config", settings)))
        self._monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
        self._monkeypatch.setenv("UV_HTTP_RETRIES", "0")
        return self

    def publish(self, name, *versions, index="company", **options):
        for version in versions or ["1.0"]:
            wheel(self.top / "indexes" / index / name, name, version, **options)

    def mirror(self, name, source, target):
        """Copy the files of a package from one index to another."""
        shutil.copytree(self.top / "indexes" / source / name, self.top / "indexes" / target / name, dirs_exist_ok=True)

    def tool(self, *command):
        """Run a tool from the index that this machine's pip uses."""
        pip = pip_config.read_pip_settings(os.environ, "install")
        variables = {"UV_SYSTEM_CERTS": "true", "UV_INDEX_STRATEGY": "unsafe-best-match", **pip_config.to_uv_environment(pip), **os.environ}
        run(
            UV,
            "tool",
            "run",
            *pip_config.to_uv_options(pip),
            *command,
            env=variables | pip_config.write_ca_bundle_for_uv(pip, os.environ, self.top),
        )

    def write(self, files):
        tree(self.root, files)

    def call(self, *_):
        return {"max_job_bytes": 1 << 30, **self.cluster}

    def submit(self, described, request_id, on_existing, cancelled, uploads):
        async def get(upload, path):
            uploads._files[upload.sha256].seek(0)
            tree(path.parent, {path.name: uploads._files[upload.sha256].read()})

        self.described, self.job = described, Path(tempfile.mkdtemp(dir=self.top), "job")
        self.hashes = {each["kind"]: each["sha256"] for each in uploads._uploads}
        fields = {name: value for name, value in described.items() if name != "spark_commands"}
        description = DriverDescription(**fields, uploads=tuple(Upload(**each) for each in uploads._uploads))
        self._environment = asyncio.run(staging.stage_uploads(description, self.job.parent, get, {})).environment
        return "driver"

    def send(self, *options):
        """Submit a job without running it. `notices` gets the command's stderr."""
        submit.run(list(options or (*PROJECT, "--py", "main.py")))
        self.notices = self._capsys.readouterr().err

    def output(self, *options):
        """Submit a job, and return its stdout. The job cannot read the project's directory."""
        self.send(*options)
        hidden = self.root.rename(self.top / "hidden")
        variables = [f"{name}={value}" for name, value in self._environment.items()]
        try:
            return run("env", *variables, sys.executable, self.described["resource"], *self.described["arguments"], cwd=self.job)
        finally:
            hidden.rename(self.root)


@pytest.fixture
def online(tmp_path, monkeypatch, capsys):
    """A client that gets packaging tools from this machine's index."""
    with serving(tmp_path / "indexes") as url:
        yield Laptop(tmp_path, url, monkeypatch, capsys)


@pytest.fixture
def laptop(online):
    online.write(MAIN)
    return online.isolate()
