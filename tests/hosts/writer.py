"""Writes files and keeps one open, until it is told to end: writer.py DIR END

Each write is a file of its own, made and closed; the first line is what could not be
done, and how long the longest took.
"""
import os
import sys
import time


def main() -> int:
    where, end = sys.argv[1:]
    longest, n, refused = 0.0, 0, []
    with open(os.path.join(where, 'open'), 'w', encoding='ascii') as kept:
        kept.write('begun\n')
        while not os.path.exists(end):
            began = time.monotonic()
            try:
                with open(os.path.join(where, f'w.{n}'), 'x', encoding='ascii') as f:
                    f.write(f'{n}\n')
            except OSError as e:
                refused.append(f'w.{n}: {e.strerror}')
            longest = max(longest, time.monotonic() - began)
            n += 1
        kept.write('ended\n')
    there = sum(os.path.getsize(os.path.join(where, f'w.{i}')) > 0 for i in range(n))
    print(f'# {n} writes, the longest took {longest * 1000:.0f} ms', file=sys.stderr)
    if refused or there != n:
        print(f'# {there} are there; refused: {refused[:5]}', file=sys.stderr)
    return bool(refused) or there != n


sys.exit(main())
