"""The local directory of --from.  It is loaded in advance, because the sandbox allows no open()."""

from __future__ import annotations

import base64
import errno
import os

from . import Failure, Json
from .inputs import error_result

MAX_BYTES = 64 << 20
ENTRY_BYTES = 256  # so that the limit also bounds the number of files


class Checkout:
    def __init__(self, local: str, top: str) -> None:
        """`top` is the directory of the tree that `local` replaces."""
        self.local, self.top = local, top
        self.directories: dict[str, list[str]] = {}
        self.files: dict[str, bytes] = {}
        self.refused: set[str] = set()
        self.bytes_left = MAX_BYTES
        try:
            self.load(local, top)
        except OSError as error:
            raise Failure(f"--from {error.filename}: {error.strerror}") from None

    def load(self, local: str, directory: str) -> None:
        """A pull request could point a link at its CI runner's files, and .git can hold a token."""
        entries = [entry for entry in os.scandir(local) if entry.name != ".git"]
        self.directories[directory] = [entry.name for entry in entries]
        for entry in entries:
            path = os.path.join(directory, entry.name)
            if entry.is_dir(follow_symlinks=False):
                self.load(entry.path, path)
            elif entry.is_file(follow_symlinks=False):
                with open(os.open(entry.path, os.O_RDONLY | os.O_NOFOLLOW), "rb") as file:
                    self.files[path] = file.read(self.bytes_left)
            else:
                self.refused.add(path)
            self.bytes_left -= ENTRY_BYTES + len(self.files.get(path, b""))
            if self.bytes_left < 0:
                raise Failure(f"--from {self.local}: is larger than {MAX_BYTES >> 20} MiB")

    def get(self, kind: str, path: str) -> Json:
        """The result that govfsd would give for a path at or below `top`."""
        if path in self.directories:
            return error_result(errno.EISDIR) if kind == "content" else {
                "names": self.directories[path]}
        if path in self.files:
            return error_result(errno.EINVAL, "is not a directory") if kind == "names" else {
                "content_base64": base64.b64encode(self.files[path]).decode()}
        while path and path not in self.refused:
            path = os.path.dirname(path)
        if path:
            return error_result(errno.ELOOP, "--from reads no symbolic links or special files")
        return error_result(errno.ENOENT)
