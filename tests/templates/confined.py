"""Prints the results of system calls or of filters, with or without the sandbox; see sandbox.t."""
import os
import re
import resource
import socket
import sys

from govfs_template import language, sandbox

PID = os.getpid()
CALLS = {
    'open': lambda: os.open('file', os.O_RDONLY),
    'create': lambda: os.open('new', os.O_WRONLY | os.O_CREAT),
    'stat': lambda: os.stat('file'),
    'list': os.listdir,
    'unlink': lambda: os.unlink('file'),
    'inet': lambda: socket.socket(socket.AF_INET),
    'unix': lambda: socket.socket(socket.AF_UNIX),
    'fork': lambda: os.fork() or os._exit(0),
    'signal': lambda: os.kill(PID, 0),
    'limit': lambda: resource.prlimit(0, resource.RLIMIT_CORE, (0, 0)),
    'exec': lambda: os.execv('/bin/echo', ['echo', 'exec ok']),
}
VALUES = ['<b>é &amp; www.example.org</b>', 'a = 2020-01-02', 'a: 2020-01-02', 1.5, [2], {'a': 1}]


def try_calls():
    for name, call in CALLS.items():
        try:
            call()
            print(name, 'ok')
        except PermissionError:
            print(name, 'refused')


def try_filters():
    env = language.make_environment()
    for name in sorted(env.filters.keys() - {'random'}):
        for arguments in '', '(2)', '("a", "é")':
            expression = env.compile_expression(f'value | {name}{arguments}')
            for value in VALUES:
                try:
                    print(name, re.sub('0x[0-9a-f]+', '', ascii(expression(value=value))))
                except Exception as error:
                    print(name, type(error).__name__)


if sys.argv[2] == 'confined':
    sandbox.confine()
{'calls': try_calls, 'filters': try_filters}[sys.argv[1]]()
