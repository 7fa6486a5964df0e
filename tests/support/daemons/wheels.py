"""Builds tiny wheels, so that tests of requirements need no index."""

import zipfile


def wheel(directory, name, version="1.0", requires=(), tag="py3-none-any", more="", code="", files=None):
    """Write a wheel whose module has the constants VERSION and TAG, followed by `code`. `more` has further metadata.

    `files` maps the names of further files to their text.
    """
    directory.mkdir(parents=True, exist_ok=True)
    info = f"{name}-{version}.dist-info"
    metadata = f"Metadata-Version: 2.1\nName: {name}\nVersion: {version}\n" + "".join(f"Requires-Dist: {each}\n" for each in requires)
    with zipfile.ZipFile(directory / f"{name}-{version}-{tag}.whl", "w") as archive:
        archive.writestr(f"{name}.py", f"VERSION, TAG = {version!r}, {tag!r}\n{code}")
        for path, text in (files or {}).items():
            archive.writestr(path, text)
        archive.writestr(f"{info}/METADATA", metadata + more)
        archive.writestr(f"{info}/WHEEL", f"Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: {tag}\n")
        archive.writestr(f"{info}/RECORD", "")
