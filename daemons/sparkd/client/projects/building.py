"""Builds the packages of a project or of a requirements file."""

from __future__ import annotations

from collections.abc import Sequence

from .cache import Cache
from .checks import check_built_packages
from .finding import inspect_project_directory
from .indexes import collect_index_settings
from .installing import install_resolved_packages, read_installed_requirements
from .packing import pack_installation
from .platforms import Platform
from .reading import read_dependencies
from .resolving import has_spark_extras, resolve_dependencies
from .secret_files import SecretFiles
from .tools import Tools
from .values import Build, BuiltDirectory, Notice, Project, Request, Resolution


def build_project(request: Request, platform: Platform, cache: Cache, notice: Notice, secrets: SecretFiles) -> Build:
    """Find the project, read its dependencies, and resolve, install and pack them. Raises BuildError, OSError."""
    project = inspect_project_directory(request, notice)
    tools = Tools(project.root, platform, collect_index_settings(project, notice), cache, notice, secrets)
    dependencies = read_dependencies(project, tools)
    resolution = resolve_dependencies(project, dependencies, tools)
    result = _install_and_pack(project, resolution, dependencies.built, tools)
    # Only the installed metadata shows that another package requires an extra such as pyspark[sql].
    if has_spark_extras(result.required) and not resolution.covers_spark_extras:
        resolution = resolve_dependencies(project, dependencies, tools, with_spark_extras=True)
        result = _install_and_pack(project, resolution, result.built, tools)
    check_built_packages(result, dependencies, resolution, tools)
    return result


def _install_and_pack(project: Project, resolution: Resolution, already_built: Sequence[BuiltDirectory], tools: Tools) -> Build:
    installation = install_resolved_packages(project, resolution, already_built, tools)
    archive = pack_installation(installation, tools.cache)
    return Build(project, archive, installation.built, read_installed_requirements(archive, installation.built, tools.platform))
