"""A replacement for ssh that makes every host unreachable without using the network."""

from pathlib import Path


def failing_ssh(folder: Path) -> str:
    """Return the path of a script that appends its arguments to ``ssh.log`` and fails as ssh does for a dead host."""
    script = folder / "ssh"
    script.write_text(f'#!/bin/sh\necho "$@" >> {folder}/ssh.log\necho No route to host >&2\nexit 255\n')
    script.chmod(0o755)
    return str(script)
