"""Writers change files and note each revision; then moments of the archive are compared with that.

    moments.py MOUNT STATE URL CHANGES EACH

Each is reached from the one before (steps.c); some are restored by themselves, too.
"""
import concurrent.futures
import io
import json
import os
import subprocess
import sys
import tarfile
import time

MOUNT, STATE, URL = sys.argv[1:4]
CHANGES, EACH = map(int, sys.argv[4:6])
WRITERS, FILES = 8, 4
CHECKPOINTS, BY_THEMSELVES = 3, 10
PROGRAMS = os.path.dirname(os.environ['GOV'])


def gov(*words):
    return subprocess.run(['gov', *words, '--state', STATE], check=True,
                          stdout=subprocess.PIPE).stdout


def write(writer):
    """Each file has one writer: so its revision is that of his change."""
    made = []
    for n in range(CHANGES // WRITERS):
        name, text = f'{writer}.{n % FILES}', b'%d\n' % n
        with open(f'{MOUNT}/config/moments/{name}', 'wb') as f:
            f.write(text)
        made.append((int(os.getxattr(f.name, 'gov.rev')), name, text))
        if writer == 0 and n % (CHANGES // WRITERS // CHECKPOINTS) == 0:
            gov('checkpoint')
    return made


def differs(moment):
    rev, want = moment
    got = subprocess.run([f'{PROGRAMS}/govfs-archive', '-c', '/dev/null', 'fetch', '--tar', '--to',
                          str(rev), URL], capture_output=True)
    if got.returncode != 0:
        return got.stderr.decode()
    with tarfile.open(fileobj=io.BytesIO(got.stdout)) as tar:
        files = {os.path.basename(m.name): tar.extractfile(m).read() for m in tar
                 if m.isfile() and 'config/moments/' in m.name}
    return None if files == want else f'revision {rev} is not as it was'


def moments(changes):
    files = {}
    for n, (rev, name, text) in enumerate(changes, 1):
        files[name] = text
        if n % EACH == 0:
            yield rev, dict(files)


def main():
    began = time.monotonic()
    with concurrent.futures.ProcessPoolExecutor(WRITERS) as pool:
        changes = sorted(c for made in pool.map(write, range(WRITERS)) for c in made)
    while json.loads(gov('status', '--json'))['archive']['rev'] < changes[-1][0]:
        time.sleep(0.1)
    shipped = time.monotonic()
    every = list(moments(changes))
    lines = b''.join(b'%d config/moments/%s %s' % (rev, name.encode(), text)
                     for rev, files in every for name, text in files.items())
    steps = subprocess.run([f'{PROGRAMS}/tests/long/steps', URL, f'{STATE}.steps'], input=lines,
                           stdout=subprocess.PIPE)
    wrong = steps.stdout.decode().splitlines()
    wrong += filter(None, map(differs, every[::-(len(every) // BY_THEMSELVES)]))
    print(f'# {len(changes)} changes shipped in {shipped - began:.0f} s; {len(every)} moments '
          f'restored in {time.monotonic() - shipped:.0f} s, {len(wrong)} wrong', *wrong[:5],
          sep='\n# ')
    return len(wrong) > 0 or steps.returncode != 0


if __name__ == '__main__':
    sys.exit(main())
