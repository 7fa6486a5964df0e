"""Step 4: installs packages for the workers' platform, and builds source directories."""

from __future__ import annotations

import email
import filecmp
import hashlib
import re
import shutil
import zipfile
from collections.abc import Iterable, Mapping, Sequence
from importlib.metadata import Distribution, PathDistribution
from pathlib import Path

from packaging.requirements import Requirement

from . import pylock, stdlib
from .cache import file_sha256
from .errors import COMPILED, BuildError
from .files import select_files
from .platforms import PROVIDED, Platform
from .pylock import Package
from .requirements_file import parse_requirements
from .secret_files import describe_omitted_secret_file, looks_like_secret
from .tools import WITHOUT_COMPILER, Tools
from .values import BuiltDirectory, Installation, Project, Resolution

#: In these files, uv records where and when it installed a package. They would make equal packages give different archives.
_VOLATILE_FILE = re.compile(r"\.lock|[^/]*\.dist-info/(uv_\w+|direct_url)\.json")
#: The start of a script that names the client's interpreter. uv writes the second form for a path with spaces.
_SHEBANG = re.compile(rb"\A#!(.*python.*|/bin/sh\n'''exec'.*\n' ''')")
_COMPILED_FILE = re.compile(r"\.(so(\.\d+)*|dylib|pyd)$")


def install_resolved_packages(
    project: Project, resolution: Resolution, already_built: Sequence[BuiltDirectory], tools: Tools
) -> Installation:
    """Build the source directories, and install the other packages unless the cache has their archive."""
    needed = [package for package in resolution.packages if package.name not in PROVIDED]
    built = _build_source_directories(needed, already_built, tools)
    packages = [package for package in needed if not package.select_locations("directory")]
    built_files: dict[str, Path] = {}
    if project.packages_only:  # With --project, `layout` adds these files to the uploaded directory instead.
        for directory in built:
            built_files |= list_installed_files(directory.installed)
    key = _archive_cache_key(packages, built_files, tools)
    cached_archive = tools.cache.find_archive(key)
    if cached_archive:
        return Installation(key, built, cached_archive=cached_archive)
    files = _install_packages(project.source_name, packages, tools) | built_files
    return Installation(key, built, files=tuple(files.items()))


def _build_source_directories(
    packages: Iterable[Package], already_built: Sequence[BuiltDirectory], tools: Tools
) -> tuple[BuiltDirectory, ...]:
    built = {directory.source: directory for directory in already_built}
    for package in packages:
        for location in package.select_locations("directory"):
            source = Path(location.path, location.subdirectory).resolve()
            if source not in built:
                built[source] = build_and_install_directory(source, tools)
    return tuple(built.values())


def build_and_install_directory(source: Path, tools: Tools) -> BuiltDirectory:
    """Build and install the current code of a source directory."""
    output = tools.cache.create_temporary_directory()
    options = ["--wheel", f"--python={tools.interpreter_for_builds}", f"--out-dir={output}", str(source)]
    variables = WITHOUT_COMPILER | tools.out_of_tree_build_env() | tools.indexes.build_backend_env_variables()
    tools.run_uv(f"build {source}", "build", options, variables=variables)
    wheel = next(output.glob("*.whl"))
    _reject_compiled_packages(list_distributions(wheel))
    installed = _install_into_new_directory(str(source), ["--no-cache", "--no-config", str(wheel)], tools)
    _remove_apparent_secrets(installed, source, tools)
    return BuiltDirectory(source, installed)


def _remove_apparent_secrets(installed: Path, source: Path, tools: Tools) -> None:
    """Delete the files such as .env or private keys that a build has copied, unless an ignore file of `source` includes them."""
    copies = {name: path for name, path in list_installed_files(installed).items() if looks_like_secret(path)}
    if not copies:
        return
    included = list(filter(looks_like_secret, select_files(source, lambda _: None, is_project=True).paths.values()))
    for name, path in copies.items():
        if not any(filecmp.cmp(path, original, shallow=False) for original in included):
            path.unlink()
            tools.notice(f"Left out {name} of the built package. To upload it, add the line !{path.name} to {source / '.sparkdignore'}.")


def _remove_secret_files(installed: Path, tools: Tools) -> None:
    for name, path in list_installed_files(installed).items():
        if tools.secrets.is_secret_file(path):
            path.unlink()
            tools.notice(describe_omitted_secret_file(f"{name} of the built package"))


def _local_package_files(package: Package) -> list[Path]:
    return [Path(location.path) for location in package.locations if location.path and Path(location.path).is_file()]


def _archive_cache_key(packages: Sequence[Package], built_files: Mapping[str, Path], tools: Tools) -> str:
    """Return the cache key. It includes the content of local files, which can change without a new version."""
    paths = [path for package in packages for path in _local_package_files(package)]
    digests = [file_sha256(path) for path in (*paths, *built_files.values())]
    if paths:  # A local wheel can contain a secret file, which an archive for other secret files would still have.
        digests += sorted(hashlib.sha256(content).hexdigest() for content in tools.secrets.contents)
    return tools.cache.entry_path(pylock.render_without_logins(packages), list(built_files), digests).name


def _install_packages(source_name: str, packages: Sequence[Package], tools: Tools) -> dict[str, Path]:
    if not packages:
        return {}
    count = "1 package" if len(packages) == 1 else f"{len(packages)} packages"
    tools.notice(f"Building {source_name} for {tools.platform}: {count}")
    lock = tools.cache.write_temporary_file("pylock.toml", pylock.render_toml(packages))
    refresh = [f"--refresh-package={package.name}" for package in packages if _local_package_files(package)]
    target = _install_into_new_directory(source_name, [f"--requirement={lock}", *refresh], tools)
    built_here = [package for package in list_distributions(target) if package.read_text("uv_build.json")]
    _reject_compiled_packages(built_here)
    return list_installed_files(target)


def _install_into_new_directory(name: str, arguments: Sequence[str], tools: Tools) -> Path:
    """Install into a new directory, adapt its files to the workers, and return the directory."""
    target = tools.cache.create_temporary_directory()
    options = [f"--target={target}", "--link-mode=copy", "--no-deps", *arguments]
    # The resolution has already applied these variables, and uv rejects them together with a pylock.toml.
    unset = {"UV_CONSTRAINT": "", "UV_OVERRIDE": ""}
    tools.run_uv_for_worker_platform(
        f"install {name}", "pip install", options, variables=unset | tools.indexes.build_backend_env_variables()
    )
    for script in filter(Path.is_file, target.glob("bin/*")):
        script.write_bytes(_SHEBANG.sub(b"#!/usr/bin/env python3", script.read_bytes()))
    for record in target.glob("*.dist-info/RECORD"):
        rows = record.read_text("utf-8").splitlines(keepends=True)
        record.write_text("".join(row for row in rows if not _VOLATILE_FILE.fullmatch(row.partition(",")[0])), "utf-8")
    _remove_stdlib_shadowing_modules(target, tools.platform)
    _remove_secret_files(target, tools)
    return target


def _remove_stdlib_shadowing_modules(target: Path, platform: Platform) -> None:
    """Delete the installed modules that would hide the standard library. A directory without __init__.py hides nothing."""
    standard = stdlib.module_names(platform.python)
    for path in list(target.iterdir()):
        if path.name in standard and any(path.glob("__init__.*")):
            shutil.rmtree(path)
        elif path.is_file() and path.name.partition(".")[0] in standard and path.suffix in (".py", ".pyc", ".so"):
            path.unlink()


def _reject_compiled_packages(packages: Iterable[Distribution]) -> None:
    for package in packages:
        compiled = [file for file in package.files or () if _COMPILED_FILE.search(file.name)]
        tags = email.message_from_string(package.read_text("WHEEL") or "").get_all("Tag", ())
        if compiled and not any(tag.endswith("-any") for tag in tags):
            raise BuildError(f"{package.name} {package.version} has compiled code ({compiled[0]}). {COMPILED}")


def list_installed_files(directory: Path) -> dict[str, Path]:
    """Return the installed files to upload, by name."""
    files = {}
    for path in sorted(directory.rglob("*")):
        name = path.relative_to(directory).as_posix()
        if path.is_file() and not _VOLATILE_FILE.fullmatch(name):
            files[name] = path
    return files


def list_distributions(location: Path) -> list[Distribution]:
    """Return the packages in a directory or an archive."""
    top = location if location.is_dir() else zipfile.Path(location)
    return [PathDistribution(entry) for entry in top.iterdir() if entry.name.endswith(".dist-info")]


def read_installed_requirements(archive: Path, built: Iterable[BuiltDirectory], platform: Platform) -> tuple[Requirement, ...]:
    """Return what the installed packages require on the workers."""
    texts: list[str] = []
    for location in (archive, *(directory.installed for directory in built)):
        for package in list_distributions(location):
            texts += package.requires or ()
    return platform.select_applicable_requirements(parse_requirements(texts))
