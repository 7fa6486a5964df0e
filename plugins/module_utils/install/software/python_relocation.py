"""Give an unpacked Python the CA certificates and time zones that it cannot find, because it was built for another directory.

The unpacked interpreter runs this script with -I -S, so an earlier repair has no effect on the checks. The repair is a .pth file, which
also applies to the environments of spark_python_packages. The script prints one line "spark-ha|RESULT" for each result: "changed", or
the name of a variable for which no usable path exists.
"""

from __future__ import annotations

import os
import ssl
import sys
import sysconfig
import zoneinfo
from collections.abc import Sequence
from pathlib import Path

MARK = "spark-ha|"
PTH_FILE = "spark_ha_paths.pth"
#: The host's files come first, because the operating system updates them, and they include the site's own certificate authorities.
CA_FILES = (
    "/etc/ssl/certs/ca-certificates.crt",
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
    "/etc/ssl/ca-bundle.pem",
    f"{sys.base_prefix}/ssl/cacert.pem",
)
ZONE_DIRECTORIES = ("/usr/share/zoneinfo", f"{sys.base_prefix}/share/zoneinfo")


def has_certificates(ca_file: str) -> bool:
    """Return whether a file contains CA certificates."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    try:
        context.load_verify_locations(ca_file)
    except OSError:
        return False
    return context.cert_store_stats()["x509_ca"] > 0


def has_time_zones(directory: str) -> bool:
    """Return whether a directory contains the time zone database."""
    return Path(directory, "Asia/Tokyo").is_file()


def required_environment_variables(ca_file: str, ca_directory: str, zone_path: Sequence[str]) -> dict[str, str]:
    """Return the variables that an interpreter with these built-in paths needs. A value is empty if no usable path exists."""
    variables = {}
    if not has_certificates(ca_file) and not any(Path(ca_directory).glob("*.0")):
        variables["SSL_CERT_FILE"] = next(filter(has_certificates, CA_FILES), "")
    if not any(map(has_time_zones, zone_path)):
        variables["PYTHONTZPATH"] = next(filter(has_time_zones, ZONE_DIRECTORIES), "")
    return variables


def write_environment_pth_file(path: Path, variables: dict[str, str], check_mode: bool) -> bool:
    """Write a .pth file that sets the variables unless a job has set them, and return whether the file changes."""
    text = "".join(f"import os; os.environ.setdefault({name!r}, {value!r})\n" for name, value in variables.items() if value)
    if text == (path.read_text(encoding="utf-8") if path.exists() else ""):
        return False
    if not check_mode:
        path.parent.mkdir(exist_ok=True)
        scratch = path.with_suffix(".new")
        with scratch.open("w", encoding="utf-8") as file:
            file.write(text)
            file.flush()
            os.fsync(file.fileno())
        scratch.replace(path)
    return True


def main() -> None:
    """Check and repair the running interpreter. With the argument --check, change nothing."""
    os.umask(0o022)
    defaults = ssl.get_default_verify_paths()
    os.environ.pop("PYTHONTZPATH", None)
    zoneinfo.reset_tzpath()
    variables = required_environment_variables(defaults.openssl_cafile, defaults.openssl_capath, zoneinfo.TZPATH)
    results = [name for name, value in variables.items() if not value]
    if write_environment_pth_file(Path(sysconfig.get_path("purelib"), PTH_FILE), variables, "--check" in sys.argv):
        results.append("changed")
    sys.stdout.writelines(f"{MARK}{result}\n" for result in results)


if __name__ == "__main__":
    main()
