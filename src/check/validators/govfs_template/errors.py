"""Describes an error as FILE:LINE: REASON."""

from __future__ import annotations

from types import FrameType

import jinja2

from . import Failure
from .sandbox import MEMORY_BYTES


def running_line(frame: FrameType | None) -> str | None:
    """The innermost line of a template on the stack."""
    while frame is not None:
        template = frame.f_globals.get("__jinja_template__")
        if template is not None:
            return f"{template.filename}:{template.get_corresponding_lineno(frame.f_lineno or 0)}"
        frame = frame.f_back
    return None


def failed_line(error: Exception) -> str | None:
    """Jinja has replaced the frames of templates in the traceback by frames with their lines."""
    line, step = None, error.__traceback__
    while step is not None:
        if "__jinja_exception__" in step.tb_frame.f_globals:
            line = f"{step.tb_frame.f_code.co_filename}:{step.tb_lineno}"
        step = step.tb_next
    return line


def explain(error: Exception, template: str) -> str:
    if isinstance(error, jinja2.TemplateSyntaxError):
        return f"{error.filename or template}:{error.lineno}: {error.message}"
    line = failed_line(error)
    reason = " ".join(str(error).split()) or type(error).__name__
    if isinstance(error, MemoryError):
        reason = f"a template can use at most {MEMORY_BYTES >> 20} MiB of memory"
    if line is None and isinstance(error, (Failure, jinja2.TemplateNotFound)):
        return reason  # it names its own object
    return f"{line or template}: {reason}"
