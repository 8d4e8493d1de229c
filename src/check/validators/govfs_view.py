"""Helpers for validators that follow includes.  govfs-check(8) describes the environment.

The validators edit their private copy of the directory, and keep its line numbers.
"""

import functools
import os
import subprocess
import sys
from pathlib import Path

COPY = os.environ.get("GOV_COPY", "")
MOUNT = os.environ.get("GOV_MOUNT", "")
VIEW = os.environ.get("GOV_VIEW", "")
SCRATCH = Path(os.environ.get("TMPDIR", "/tmp"))
if not COPY:
    sys.exit(f"run this validator as: govfs-check {Path(sys.argv[0]).name} FILE")
TOP = Path(COPY, VIEW)


def require_view() -> None:
    """Without a view, a wildcard include would match nothing and pass."""
    if not VIEW:
        sys.exit("the directory with the gov.check rule exceeds 8 MiB or 4096 names, or you may "
                 "not list it; set the rule on a smaller directory")


def in_copy(path: str) -> str:
    """Translate an absolute path into the tree.  Other paths are returned unchanged."""
    prefix = f"{MOUNT}/" if MOUNT else f"/{VIEW}/"
    return COPY + path[len(MOUNT):] if path.startswith(prefix) else path


def editable(path: Path) -> Path:
    """Resolve links, also absolute ones into the tree, which may not be mounted here."""
    if path.is_symlink() and TOP in path.parents:
        target = in_copy(os.readlink(path))
        path.unlink()
        path.symlink_to(target)
    return Path(in_copy(os.path.realpath(path)))


def require_included(pattern: Path, where: str) -> None:
    """Reject an include whose files the view withholds."""
    pattern = Path(os.path.normpath(pattern))
    if Path(COPY) not in pattern.parents:
        return
    require_view()
    if TOP not in pattern.parents:
        sys.exit(f"{where}: {pattern} is outside the directory that has the gov.check rule; "
                 "set the rule on a common parent")


def nearest(name: str, start: Path) -> "Path | None":
    """Find a file in the directory of `start`, or in a parent within the view."""
    for directory in start.parents:
        if os.path.exists(directory / name):
            return directory / name
        if directory == TOP:
            break
    return None


def read(path: Path) -> str:
    try:
        return path.read_bytes().decode(errors="surrogateescape")
    except OSError as error:
        sys.exit(f"{path}: {error.strerror}")


def write(path: Path, text: str) -> None:
    path.write_bytes(text.encode(errors="surrogateescape"))


def run(*command: "str | Path", marker: str = "") -> None:
    """Run a tool.  If it fails, exit with its first errors: the lines that have the marker."""
    try:
        result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                stdin=subprocess.DEVNULL, errors="replace", check=False)
    except OSError as error:
        sys.exit(f"cannot run {command[0]} on this host: {error.strerror}; install it, or write "
                 "from a host that has it")
    if result.returncode != 0:
        lines = result.stdout.replace(COPY, MOUNT).splitlines()
        errors = [line for line in lines if marker in line] or lines
        sys.exit("\n".join(errors)[:380] or f"{command[0]} exited with {result.returncode}")


def is_withheld(path: Path) -> bool:
    """Is this key or certificate out of reach?  One that is missing from the view is an error."""
    try:
        if path.is_dir():
            return any(is_withheld(entry) for entry in path.iterdir() if entry.is_file())
        path.open("rb").close()
    except FileNotFoundError:
        return TOP not in editable(path).parents
    except OSError:
        return True
    return False


@functools.lru_cache(maxsize=None)
def throwaway_certificate() -> str:
    """Return a PEM file with a new key and its certificate."""
    key, certificate = SCRATCH / "throwaway.key", SCRATCH / "throwaway.pem"
    run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
        "-nodes", "-subj", "/CN=validator", "-keyout", key, "-out", certificate)
    write(certificate, read(certificate) + read(key))
    return str(certificate)
