"""The jars of the default zookeeper_version. They come from Maven Central, and stand in for the directory lib of Apache's tarball."""

import subprocess
import tempfile
from pathlib import Path

from spark_programs import home_of
from support.inventories import DEFAULTS
from support.project import script

VERSION = DEFAULTS["zookeeper_version"]
#: The tarball also has the dependencies with the scope provided. Its Logback would write debug messages without a configuration file.
MODULE = f"""<ivy-module version="2.0"><info organisation="spark-ha" module="zookeeper"/><dependencies>
<dependency org="org.apache.zookeeper" name="zookeeper" rev="{VERSION}" conf="default->default,provided"/>
<dependency org="org.slf4j" name="slf4j-simple" rev="2.0.13" conf="default->master"/>
</dependencies></ivy-module>"""


def fetch_release_jars() -> Path:
    """Return the directory of the jars in the download cache. The Ivy in Spark's jars downloads them once."""
    cache = script("../jvm/build").LIBRARY_CACHE
    directory = cache / f"zookeeper-{VERSION}"
    if directory.exists():
        return directory
    (ivy,) = home_of("4.3").glob("jars/ivy-*.jar")
    cache.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=cache) as work:
        Path(work, "ivy.xml").write_text(MODULE)
        retrieval = ["-types", "jar", "bundle", "-retrieve", "lib/[artifact]-[revision](-[classifier]).[ext]"]
        subprocess.run(["java", "-jar", ivy, "-error", "-cache", f"{work}/cache", *retrieval], cwd=work, check=True)
        if not directory.exists():  # A test in another process may have finished first.
            Path(work, "lib").rename(directory)
    return directory
