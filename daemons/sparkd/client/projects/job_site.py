"""Makes a project importable in each Python process of its job. `sparkd submit --project` uploads this file as sitecustomize.py.

It runs on the jobs' Python, without sparkd.
"""

import importlib.machinery
import importlib.util
import json
import os
import site
import sys
from pathlib import Path


def _add_project_to_search_paths() -> None:
    """Extend sys.path and PATH, as a virtual environment would."""
    root = Path(__file__).absolute().parent
    paths = json.loads((root / ".sparkd/paths.json").read_text())
    project_site = str(root / ".sparkd/site")
    position = sys.path.index(str(root))
    packages = [path for path in sys.path[position:] if Path(path).name in ("packages", "__packages__")][:1]
    sys.path.insert(position, project_site)
    # As in an editable installation, a source file that is not packaged hides neither a dependency nor the standard library.
    position = _host_packages_position()
    sys.path[position:position] = [str(root / name) for name in paths["first"] if name != "."]
    for directory in (project_site, *packages):
        site.addsitedir(directory)  # PYTHONPATH alone does not apply .pth files.
    sys.path += [str(root / name) for name in paths["last"] if str(root / name) not in sys.path]
    commands = [f"{directory}/bin" for directory in (project_site, *packages)]
    os.environ["PATH"] = os.pathsep.join(dict.fromkeys(commands + os.get_exec_path()))
    os.environ["SPARKD_PYTHON"] = sys.executable
    _run_shadowed_sitecustomize()


def _host_packages_position() -> int:
    """Return the position in sys.path at which the host's packages begin."""
    directories = {*site.getsitepackages(), site.getusersitepackages()}
    return next((position for position, path in enumerate(sys.path) if path in directories), len(sys.path))


def _run_shadowed_sitecustomize() -> None:
    """Run the sitecustomize module of the project or of the host, which this file hides."""
    others = [path for path in sys.path if not Path(path, ".sparkd/paths.json").exists()]
    hidden = importlib.machinery.PathFinder.find_spec(__name__, others)
    if hidden and hidden.loader:
        hidden.loader.exec_module(importlib.util.module_from_spec(hidden))


if __name__ == "sitecustomize":
    _add_project_to_search_paths()
