"""Keeps undefined names and null values from becoming text, or an empty loop."""

from typing import Any, NoReturn

import jinja2

from . import Failure


class Undefined(jinja2.StrictUndefined):
    def __repr__(self) -> str:
        """Jinja's own class would print as "Undefined" inside a list."""
        return str(self)


class Null:
    """A null of JSON or YAML.  With ~ or join, Python's None would become the text "None"."""

    def __repr__(self) -> NoReturn:
        raise Failure("cannot print a null value")

    def __bool__(self) -> bool:
        return False

    def __eq__(self, other: object) -> bool:
        return is_null(other)

    def __hash__(self) -> int:
        return hash(None)


NULL = Null()


def is_null(value: object) -> bool:
    return value is None or value is NULL


def mark_nulls(document: object) -> object:
    """YAML's aliases can repeat a container, or form a cycle."""
    top = [document]
    pending: list[Any] = [top]
    seen = set()
    while pending:
        container = pending.pop()
        pairs = container.items() if isinstance(container, dict) else enumerate(container)
        for key, value in pairs:
            if value is None:
                container[key] = NULL
            elif isinstance(value, (dict, list)) and id(value) not in seen:
                seen.add(id(value))
                pending.append(value)
    return top[0]


def check_defined(value: object) -> object:
    if isinstance(value, Undefined):
        str(value)  # raises its error
    return value


def check_printed(value: object) -> object:
    """Python's notation for a list or a mapping suits no configuration file."""
    if isinstance(value, (str, int, jinja2.Undefined)):
        return value
    if is_null(value):
        return str(NULL)  # raises its error
    if callable(value) or hasattr(value, "__iter__"):
        raise Failure(f"cannot print a value of type {type(value).__name__}; use join or to_json")
    return value
