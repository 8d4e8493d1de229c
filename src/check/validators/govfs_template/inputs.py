"""Fetches a template's inputs, and finds out whether they are from one revision.

Each new input takes a request.  After a pass, one request repeats them all, and govfsd answers it
from one transaction.  If a result differs, the next pass starts with those results.
"""

from __future__ import annotations

import collections
import errno
import os

from . import Failure, Json, channel

MAX_REQUESTS = 20000  # they must fit into one "read-set"
PREFETCH_AFTER = 32  # reads in one directory
Input = tuple[str, str]  # its kind and its name, as in "read-set"


def error_result(code: int, text: str = "") -> Json:
    return {"error": errno.errorcode[code], "text": text or os.strerror(code)}


class Inputs:
    def __init__(self) -> None:
        self.results: dict[Input, Json] = {}
        self.n_reads: collections.Counter[str] = collections.Counter()  # by directory
        self.is_one_reply = True
        self.host = ""
        self.partition: str | None = None
        self.fetch([])

    def fetch(self, inputs: list[Input]) -> None:
        reply = channel.ask({"read": [{"kind": kind, "name": name} for kind, name in inputs]})
        assert len(reply["results"]) == len(inputs)
        self.results.update(zip(inputs, reply["results"]))
        self.is_one_reply = len(inputs) == len(self.results)
        self.host, self.partition = reply["host"], reply.get("partition")

    def confirm(self) -> bool:
        """Were all results true at one moment?  If not, replaces them by such results."""
        if self.is_one_reply:
            return True
        used = dict(self.results)
        self.fetch(list(used))
        return used == self.results

    def request(self, kind: str, name: str) -> Json:
        if (kind, name) not in self.results:
            if len(self.results) == MAX_REQUESTS:
                raise Failure(f"a template can make at most {MAX_REQUESTS} separate reads")
            self.fetch([(kind, name)])
        return self.results[kind, name]

    def prefetched(self, path: str) -> Json | None:
        """A loop over a directory then needs no further pass for a file that has just appeared."""
        directory, _, name = path.rpartition("/")
        self.n_reads[directory] += 1
        if ("names", directory) not in self.results and self.n_reads[directory] <= PREFETCH_AFTER:
            return None
        result = self.request("prefetch", directory)
        if "error" in result or not name:
            return None
        if name not in result["files"]:
            return error_result(errno.ENOENT) if result["complete"] else None
        content = result["files"][name]
        return None if content is None else {"content": content}

    def get(self, kind: str, name: str) -> Json:
        if kind in ("content", "exists") and (kind, name) not in self.results:
            return self.prefetched(name) or self.request(kind, name)
        return self.request(kind, name)
