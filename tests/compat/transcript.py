"""Runs tests/compat/steps, and compares the results of two releases.

    transcript.py record            prints the transcript of a run
    transcript.py expect OLD        did each step end with the status that it states?
    transcript.py compare OLD NEW   does NEW have everything that OLD has?
"""
import itertools
import json
import os
import re
import stat
import subprocess
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
FIRST_REV = 100
# These values differ between two runs, or are explanations for people.  Only their type counts.
VOLATILE = re.compile(r'(\w+_)?(ns|us|ms|s|time|pid|text)|node|since|until|expires|created|secret'
                      r'|token|ticket|cluster|host_id|access_tag')
# Which calls were slow depends on the machine's load, and only some calls have a path.
OPTIONAL = re.compile(r'.*\.slow\[\d+\]\.path')
ATTRIBUTES = ['gov.check', 'gov.approve', 'gov.freeze', 'gov.keep', 'gov.lifetime', 'gov.guard',
              'system.posix_acl_access']


def read_steps():
    with open(HERE + '/steps') as f:
        text = re.sub(r'\n +', ' ', f.read())
    for line in text.splitlines():
        if line.startswith('['):
            section = line.strip('[]')
        elif line and not line.startswith('#'):
            status, shape, command = re.fullmatch(r'(\d+) (~ )?(.*)', line).groups()
            yield {'section': section, 'expected': int(status), 'shape_only': bool(shape),
                   'command': command}


def parse(line):
    try:
        return json.loads(line)
    except ValueError:
        return line


def describe(path):
    info = os.lstat(path)
    entry = {'mode': oct(info.st_mode), 'owner': [info.st_uid, info.st_gid]}
    if stat.S_ISLNK(info.st_mode):
        return {**entry, 'target': os.readlink(path)}
    for name in {*ATTRIBUTES, *(n for n in os.listxattr(path) if n.startswith('user.'))}:
        try:
            entry[name] = repr(os.getxattr(path, name))
        except OSError:
            pass
    if stat.S_ISREG(info.st_mode):
        with open(path, 'rb') as f:
            entry['content'] = repr(f.read())
    return entry


def read_tree(mount):
    subprocess.run(['gov', 'sync', mount], check=True, stdout=subprocess.DEVNULL)
    return {os.path.relpath(f'{parent}/{name}', mount): describe(f'{parent}/{name}')
            for top in ('config', 'status') for parent, dirs, files in os.walk(f'{mount}/{top}')
            for name in dirs + files}


def run(command):
    is_http = re.match(r'(\w+=\w+ )?http ', command)
    done = subprocess.run(['bash', '-c', f'. {HERE}/helpers.sh; {command}'], timeout=120,
                          stdin=subprocess.DEVNULL, capture_output=True, errors='backslashreplace')
    output = [parse(line) for line in done.stdout.splitlines() if line or not is_http]
    return {'status': output[-1]['status'] if is_http else done.returncode, 'output': output,
            'errors': done.stderr}


def record():
    mount = os.environ['M']
    for mode in itertools.cycle([0o755, 0o775]):
        if int(subprocess.check_output(['gov', 'sync', mount])) >= FIRST_REV:
            break
        os.chmod(mount + '/locks', mode)
    os.chmod(mount + '/locks', 0o1777)
    transcript, before = [], read_tree(mount)
    for step in read_steps():
        result = run(step['command'])
        after = read_tree(mount)
        changes = {path: after.get(path) for path in sorted({*before, *after})
                   if before.get(path) != after.get(path)}
        transcript.append({**step, **result, 'changes': changes})
        before = after
    json.dump(transcript, sys.stdout)


def type_of(value):
    return float if type(value) is int else type(value)


def losses(old, new, where, shape_only):
    """Yields what a reader of `old` would miss in `new`.  An object may gain keys."""
    if shape_only and old is None:
        return
    if type_of(old) != type_of(new):
        yield f'{where}: was {old!r:.200}, is {new!r:.200}'
    elif isinstance(old, dict):
        for key, value in old.items():
            if key in new:
                yield from losses(value, new[key], f'{where}.{key}',
                                  shape_only or bool(VOLATILE.fullmatch(key)))
            elif not OPTIONAL.fullmatch(f'{where}.{key}'):
                yield f'{where}.{key} is missing'
    elif isinstance(old, list) and shape_only:
        for i, value in enumerate(old if new else []):
            yield from min((list(losses(value, other, f'{where}[{i}]', True)) for other in new),
                           key=len)
    elif isinstance(old, list) and len(old) == len(new):
        for i, (value, other) in enumerate(zip(old, new)):
            yield from losses(value, other, f'{where}[{i}]', False)
    elif old != new and not shape_only:
        yield f'{where}: was {old!r:.300}, is {new!r:.300}'


def differences(old, new):
    if old['status'] != new['status']:
        yield f'status: was {old["status"]}, is {new["status"]}: {new["errors"]:.300}'
    if old['output'] and not new['output']:
        yield 'there is no output'
    yield from losses(old['output'], new['output'], 'output', old['shape_only'])
    if old['changes'] != new['changes']:
        yield f'changes to the tree: were {old["changes"]!r:.400}, are {new["changes"]!r:.400}'


def surprises(step):
    if step['status'] != step['expected']:
        yield f'status {step["status"]}: {step["errors"]:.300} {step["output"]!r:.300}'


def report(judge, *transcripts):
    for section, steps in itertools.groupby(zip(*transcripts), lambda s: s[0]['section']):
        findings = [(results[0]['command'], list(judge(*results))) for results in steps]
        print(f'{int(any(found for _, found in findings))}\t{section} ({len(findings)} steps)')
        for command, found in findings:
            for line in [command, *('    ' + f for f in found[:5])] if found else []:
                print('#\t' + line.replace('\n', ' '))


def load(path):
    with open(path) as f:
        return json.load(f)


if sys.argv[1] == 'record':
    record()
else:
    report({'expect': surprises, 'compare': differences}[sys.argv[1]], *map(load, sys.argv[2:]))
