"""Checks a template without its inputs: a validator sees neither services nor other directories."""

import os
import sys
from typing import NoReturn

from jinja2 import nodes

from . import Failure, errors, sandbox
from .language import check_header, make_environment
from .text import decode


def validate(path: str) -> None:
    with open(path, "rb") as file:
        source = check_header(path, decode(path, file.read()))
    sandbox.confine()  # the compiler evaluates constant expressions
    env = make_environment()
    syntax = env.parse(source, filename=path)
    # Inside a condition, Jinja itself reports an unknown name only when the branch runs.
    for node in syntax.find_all((nodes.Filter, nodes.Test)):
        if node.name not in (env.filters if isinstance(node, nodes.Filter) else env.tests):
            raise Failure(f"{path}:{node.lineno}: there is no filter or test '{node.name}'")
    env.compile(syntax, filename=path)


def main(path: str) -> NoReturn:
    try:
        validate(path)
    except Exception as error:
        print(errors.explain(error, path), file=sys.stderr, flush=True)
        os._exit(1)
    os._exit(0)
