"""Names the modules of the workers' standard library. No I/O.

In a virtual environment, the standard library precedes all packages, so an old backport such as argparse or enum34 is never imported. A
job's packages are on PYTHONPATH, which precedes the standard library, so such modules must not be uploaded.
"""

from __future__ import annotations

import sys

from packaging.version import Version

#: The client can have another Python than the workers. A test compares these tables with typeshed.
_ADDED = {
    "3.9": "graphlib zoneinfo",
    "3.11": "tomllib",
    "3.14": "annotationlib compression",
    "3.15": "profiling",
}
_REMOVED = {
    "3.10": "formatter parser symbol",
    "3.11": "binhex",
    "3.12": "asynchat asyncore distutils imp smtpd",
    "3.13": "aifc audioop cgi cgitb chunk crypt imghdr lib2to3 mailcap nis nntplib ossaudiodev pipes sndhdr spwd sunau telnetlib uu xdrlib",
    "3.15": "sre_compile sre_constants sre_parse",
}
_WINDOWS_ONLY = frozenset(("msilib", "msvcrt", "nt", "winreg", "winsound"))


def module_names(python: str) -> frozenset[str]:
    """Return the public top-level modules of a Python version on Linux."""
    names = {name for name in sys.stdlib_module_names if not name.startswith("_")}
    for changed in (*_ADDED.values(), *_REMOVED.values()):
        names.update(changed.split())
    for version, added in _ADDED.items():
        if Version(python) < Version(version):
            names.difference_update(added.split())
    for version, removed in _REMOVED.items():
        if Version(python) >= Version(version):
            names.difference_update(removed.split())
    return frozenset(names - _WINDOWS_ONLY)
