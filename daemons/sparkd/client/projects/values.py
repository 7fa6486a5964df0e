"""The values that the steps of a build pass to each other, in the order of the steps. No I/O."""

from __future__ import annotations

import enum
import os
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from packaging.requirements import Requirement

from .errors import BuildError
from .manifests import Manifest, Selection
from .pylock import Package
from .requirements_file import Line, RequirementsFile

#: Prints a progress message or a warning.
Notice = Callable[[str], None]


@dataclass(frozen=True)
class Request:
    """The options of a submission. All paths are absolute."""

    root: Path
    #: The file of --requirements.
    source: Path | None = None
    selection: Selection = field(default_factory=Selection)
    #: The job's .py file, which can have inline dependencies.
    script: Path | None = None
    #: True for --requirements without --project. The project is then not installed, source directories go into the archive, and some
    #: errors are only warnings.
    packages_only: bool = False


class SourceKind(enum.Enum):
    """The kind of file that lists a project's dependencies."""

    NONE = enum.auto()
    LOCK = enum.auto()
    MANIFEST = enum.auto()
    SCRIPT = enum.auto()
    REQUIREMENTS = enum.auto()


@dataclass(frozen=True)
class Project:
    """A project and its dependency file `source`. With the kind NONE, `source` is the root."""

    root: Path
    manifest: Manifest
    source: Path
    kind: SourceKind
    #: The content of the source for the kind REQUIREMENTS, and otherwise empty.
    requirements_file: RequirementsFile
    selection: Selection
    packages_only: bool

    @property
    def source_name(self) -> str:
        """The source as messages name it."""
        return "the project" if self.kind is SourceKind.NONE else os.path.relpath(self.source, self.root)

    @property
    def script_with_inline_dependencies(self) -> Path | None:
        """The script whose inline metadata or lock is the source."""
        if self.source.name.endswith(".py.lock"):
            return self.source.with_suffix("")
        return self.source if self.kind is SourceKind.SCRIPT else None

    def reject_or_warn(self, problem: str, notice: Notice) -> None:
        """Raise BuildError for --project. For --requirements alone, only print a warning."""
        if not self.packages_only:
            raise BuildError(problem)
        notice(f"warning: {problem}")


@dataclass(frozen=True)
class Pin:
    """A locked version whose files must be found on an index. The URLs in `indexes` include their logins."""

    line: Line
    indexes: tuple[str, ...]


@dataclass(frozen=True)
class Locked:
    """The content of a lock. A format that records the URLs of its files gives `packages`, and any other format gives `pins`."""

    packages: tuple[Package, ...] = ()
    pins: tuple[Pin, ...] = ()
    #: False if no tool has checked that the lock is current. The lock is then compared with the direct requirements.
    is_checked: bool = True


@dataclass(frozen=True)
class Unlocked:
    """A source without a lock. `uv pip compile` reads it through `arguments` and `stdin`."""

    arguments: tuple[str, ...]
    stdin: str = ""
    #: The requirements that the source names.
    declared: tuple[Requirement, ...] = ()
    #: The content of the source. Packages keep their versions until it changes.
    fingerprint: str = ""


@dataclass(frozen=True)
class BuiltDirectory:
    """A source directory, and the temporary directory into which its wheel was installed."""

    source: Path
    installed: Path


@dataclass(frozen=True)
class Dependencies:
    """What a project needs."""

    listed: Locked | Unlocked
    #: The requirements in the project's own metadata that apply to the workers.
    direct: tuple[Requirement, ...]
    #: The project itself, if it was built to read that metadata.
    built: tuple[BuiltDirectory, ...]


@dataclass(frozen=True)
class Resolution:
    """The packages to install. Their URLs include the logins."""

    packages: tuple[Package, ...]
    #: False if PySpark was excluded from the resolution, so that the packages of extras such as pyspark[sql] may be missing.
    covers_spark_extras: bool


@dataclass(frozen=True)
class Installation:
    """The installed packages: either their archive from the cache, or the files for a new archive."""

    key: str
    built: tuple[BuiltDirectory, ...]
    cached_archive: Path | None = None
    #: Pairs of a name in the archive and a file.
    files: tuple[tuple[str, Path], ...] = ()


@dataclass(frozen=True)
class Build:
    """The result of all steps. The archive's name is KEY.SHA256.zip."""

    project: Project
    archive: Path
    built: tuple[BuiltDirectory, ...]
    #: What the installed packages require on the workers.
    required: tuple[Requirement, ...]
