"""Turns a Python project into files that the workers can run. Start with `building.build_project`, which shows the steps.

The steps, each of which returns an immutable value:

finding       selects the dependency file                  -> Project
reading       reads that file and the project's metadata   -> Dependencies
resolving     selects the versions and their files         -> Resolution
installing    installs them for the workers' platform      -> Installation
packing       writes the archive into the cache            -> Path

`values` defines these types, and `checks` validates them. `files` selects the project's own files, and `layout` adds the built project.

The file formats:

locks               the table of lock formats, each of which has a reader lock_NAME.py
manifests           pyproject.toml, uv.toml, setup.py, setup.cfg and a script's inline metadata
requirements_file   pip's format
pylock              packages and their files, in the format that uv resolves to and installs from
ignore_rules        .gitignore and .sparkdignore
secret_files        the environment files, token files and private keys that are not uploaded
documents, urls     text, TOML and URLs

The environment of a build:

platforms   the workers' Python, architecture and glibc; `stdlib` names their standard modules
versions    selects the job's Python and Spark; `preferences` reads the project's ranges and its local Python
indexes     the index settings and logins; `index_check` protects private packages from public packages of the same name
tools       runs uv, Poetry and Pipenv; `errors` explains their failures
uv_resolver runs `uv pip compile`, and prefers wheels and the last versions
git         lists the files of a repository
cache       cached and temporary files

job_site.py and job_start.py are uploaded, and run in the job. This package imports nothing from the rest of `client`. Its functions raise
BuildError and OSError.
"""
