"""The engine of `gov render`, and the validator `template`; see gov-render(1)."""

from typing import Any

Json = dict[str, Any]


class Failure(Exception):
    """There is no output.  The argument is a message for the template's author."""
