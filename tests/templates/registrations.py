"""Writes random registrations: registrations.py PLAIN-DIRECTORY NACOS-DIRECTORY"""
import json
import os
import random
import sys
from pathlib import Path

ODD = ['', '', '', '~', '%', '#', ' ', '; }', '\n', '"', '$x', 'é', '\udcff', '.', '-', '{{']
HOSTS = ['10.0.0.1', '[::1]', '[::ffff:1.2.3.4]', 'web.internal', '_a-b', 'UPPER'] * 4 + [
    'unix', '10.0.0.256', '010.0.0.1', '::1', '-a', 'a;b', 'a' * 64, '', 'é']
BEFORE = [''] * 4 + ['\ufeff', ' \t', '\n']
AFTER = ['', '\n', '\r\n'] * 3 + [' weight=3', ';', '\0', '\x0c', '\udcff', ' ' * 5000 + '}']
pick = random.Random(os.environ['GOV_SEED']).choice


def register(directory, name, content, flag):
    file = Path(directory, name)
    if pick(range(20)) == 0 and 0 < len(content) < 100 and '\0' not in content:
        file.symlink_to(content)
    else:
        file.write_bytes(os.fsencode(content))
        file.chmod(pick([0o644] * 6 + [0o640]))
    if pick(range(8)) == 0:
        Path(directory, flag % name).touch()


def nacos_content():
    fields = {'enabled': pick([True] * 6 + [False, 0]), 'healthy': pick([True] * 6 + [False]),
              'weight': pick([1, 0.5] * 16 + [-1, '1; }', None, [], 1e300]),
              'metadata': pick([{f'k{pick(ODD)}': f'v{pick(ODD)}', 'n': {}}] * 12 + [None, 'x'])}
    return pick([json.dumps(fields)] * 40 + ['', '[]', '{', '[' * 5000, '\udcff', ' ' * 70000])


for port in range(1, 201):
    address = f'{pick(HOSTS)}:{pick([port] * 20 + [0, 65536, "080", "+1"])}'
    register(sys.argv[1], f'{pick(ODD)}i{port}{pick(ODD)}', pick(BEFORE) + address + pick(AFTER),
             '.%s.disabled')
    register(sys.argv[2], f'{address}@C{port}{pick(ODD + ["%update"])}', nacos_content(),
             '%s%%disabled')
