"""seeds.py TRAFFIC STATE CORPUS NAME...: writes these fuzzers' seeds to CORPUS/NAME.

They come from the recorded log of the last release, the traffic of the tests' clients (one file in
TRAFFIC for each test directory), the control requests of compat/steps, the Raft log in STATE,
TRAFFIC/backup.tar, and examples.py.
"""
import ast
import functools
import io
import random
import re
import struct
import subprocess
import sys
import urllib.parse
from pathlib import Path

from fuzz import examples
from fuzz.examples import sized

TESTS = Path(__file__).parent.parent
TRAFFIC, STATE, CORPUS = map(Path, sys.argv[1:4])
MAX_SEEDS, MAX_LEN, TAR_BLOCK, WAL_BLOCK = 800, 16384, 512, 4096
RECORDED_RESET, RECORDED_ROW = 1, 2  # compat/recorded/format.h


@functools.cache
def workloads():
    """Lists of commands, each starting from a new tree."""
    release = (TESTS / 'releases').read_text().split()[-1]
    log = io.BytesIO(subprocess.check_output(
        ['zstd', '-dc', '--long', TESTS / f'compat/recorded/{release}.zst']))
    found = []

    def field(width):
        return log.read(int.from_bytes(log.read(width), 'little'))
    while kind := log.read(1):
        if kind[0] == RECORDED_RESET:
            field(2)
            found.append([])
        elif kind[0] == RECORDED_ROW:
            field(2)
            field(4)
        else:
            log.read(8)
            if len(command := field(4)) < 1024:
                found[-1].append(command)
            log.read(6)
    return found


def sent(name):
    return [bytes.fromhex(line) for line in (TRAFFIC / name).read_text().split()]


def zookeeper():
    connect, *frames = (sized(frame[4:]) for frame in sent('zookeeper'))
    by_operation = {}
    for frame in frames:
        by_operation.setdefault(frame[6:10], []).append(connect + frame)
    return [seed for seeds in by_operation.values() for seed in seeds[:15]]


def etcd():
    for body in sent('etcd'):
        if body.startswith(b'{'):
            kind = b'txn' if b'"success"' in body else b'put' if b'"value"' in body else b'range'
            yield b'{"request_%s": %s}' % (kind, body)


def nacos():
    for data in sent('nacos'):
        yield data[14:]  # after the headers of an HTTP/2 frame and a gRPC message
        yield from re.findall(rb'\{"ip".*?\}', data)
        yield from map(urllib.parse.unquote_to_bytes, re.findall(rb'=([^& ]{20,})', data))


def properties():
    for node in ast.walk(ast.parse((TESTS / 'apollo/properties.py').read_text())):
        if isinstance(node, ast.Constant) and isinstance(node.value, str):
            yield f'a{node.value}b={node.value}\n'.encode()


def wal():
    for path in (STATE / 'wal').iterdir():
        with open(path, 'rb') as file:
            yield from (b'\0' + file.read(WAL_BLOCK) for _ in range(16))


def backup():
    """The whole file, and each entry alone after the two blocks of the head."""
    tar = (TRAFFIC / 'backup.tar').read_bytes()
    yield from (tar, b'20 mtime=1.23456789\n')
    for at in range(2 * TAR_BLOCK, len(tar), TAR_BLOCK):
        seed = tar[:2 * TAR_BLOCK] + tar[at:at + 4 * TAR_BLOCK]
        yield from (seed, seed.replace(b'config/', b'c/../g/'))


def commands():
    return [command for run in workloads() for command in run]


def frames():
    yield from examples.frames()
    for command in commands()[:20]:
        one = struct.pack('<II', 1, len(command)) + command
        yield from (b'\0\7' + one, b'\3\2' + one)  # FRAME_FORWARD and RELAY_SUBMIT


SEEDS = {
    'api': examples.api,
    'backup': backup,
    'checkpoint': examples.checkpoint,
    'command': commands,
    'conf': examples.conf,
    'control': lambda: sent('requests') + re.findall(
        rb"control '(\{.*?\})'", (TESTS / 'compat/steps').read_bytes(), re.S),
    'etcd': etcd,
    'frames': frames,
    'handshake': lambda: [bytes([bits, n, 40]) + bytes(160)
                          for bits in range(16) for n in range(3)],
    'http': lambda: [b'\7\0' + data for data in sent('etcd') + sent('nacos') if b' HTTP/' in data],
    'import': examples.imports,
    'machine': lambda: [b'\0' + b''.join(map(sized, run[:n]))
                        for run in workloads() for n in (20, 200)],
    'nacos': nacos,
    'net': lambda: [struct.pack('<BIB', 1, len(command), 1) + command for command in commands()],
    'patch': examples.patch,
    'peer': examples.peer,
    'properties': properties,
    'replies': examples.replies,
    'routes': examples.routes,
    'rules': examples.rules,
    'validators': examples.validators,
    'values': examples.values,
    'wal': wal,
    'x500': examples.x500,
    'zookeeper': zookeeper,
}


def main():
    for name in sys.argv[4:]:
        inputs = sorted(set(SEEDS[name]()))
        assert inputs, f'no seeds for {name}'
        (CORPUS / name).mkdir(parents=True, exist_ok=True)
        for i, seed in enumerate(random.Random(1).sample(inputs, min(len(inputs), MAX_SEEDS))):
            (CORPUS / name / f'seed{i}').write_bytes(seed[:MAX_LEN])


main()
