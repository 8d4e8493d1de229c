"""Turns the content of a file into a template's value."""

import base64
import re

from . import Failure, Json
from .strict import is_null

WORD = re.compile(r"[\w/][\w.:/@,+-]*|\[[0-9a-fA-F:.]+\][\w:@-]*", re.ASCII)


def is_word(value: object) -> bool:
    """Is it free of anything that ends a word, a string or a line of a configuration file?"""
    return not is_null(value) and WORD.fullmatch(str(value)) is not None


def normalize(text: str) -> str:
    return text.removeprefix("\ufeff").replace("\r\n", "\n")


def decode(path: str, content: bytes) -> str:
    try:
        return normalize(content.decode())
    except UnicodeDecodeError:
        raise Failure(f"{path}: is not UTF-8") from None


def text_of(path: str, result: Json) -> str:
    if "content" in result:
        return normalize(result["content"])
    return decode(path, base64.b64decode(result["content_base64"]))
