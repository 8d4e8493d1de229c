"""Exchanges lines of JSON with gov.  cli/govservices/cmd_render.c lists the messages."""

import json
import os
import sys
from typing import NoReturn

from . import Json

MAX_MESSAGE = 700  # characters; a reloader reports only the end of a longer one
MAX_WARNINGS = 100


def send(message: Json, payload: bytes = b"") -> None:
    sys.stdout.buffer.write(json.dumps(message, separators=(",", ":")).encode() + b"\n")
    sys.stdout.buffer.write(payload)
    sys.stdout.buffer.flush()


def receive() -> Json:
    line = sys.stdin.buffer.readline()
    if not line:
        os._exit(1)
    message: Json = json.loads(line)
    return message


def ask(message: Json) -> Json:
    send(message)
    return receive()


def printable(text: str) -> str:
    return "".join(c if c.isprintable() else ascii(c)[1:-1] for c in text[:MAX_MESSAGE])


def fail(text: str) -> NoReturn:
    send({"error": printable(text)})
    os._exit(1)


def succeed(output: bytes, warnings: list[str]) -> NoReturn:
    shown = list(map(printable, warnings[:MAX_WARNINGS]))
    if len(warnings) > len(shown):
        shown.append(f"and {len(warnings) - len(shown)} more warnings")
    send({"output": len(output), "warnings": shown}, output)
    os._exit(0)
