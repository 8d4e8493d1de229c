#!/usr/bin/python3
"""update_docs.py RESULTS [SOURCE]: copies measured tables into the pages (`make bench-docs`).

RESULTS has tables.md from tests/bench/published, worst.md from tests/bench/wide, or both.  A table
replaces the one with the same header row, and that table's "Measured with" line.  An incomplete
table is left out.  Prints what happened to each table.
"""
import re
import sys
from pathlib import Path

PAGES = ('README.md', 'docs/benchmarks.md', 'docs/contributing/performance.md')
# The "Measured with" line, any text in the same section, the header row and the other rows.
TABLE = re.compile(r'^(Measured with .*\n)((?:(?![|#]).*\n)*)(\|.*\n)((?:\|.*\n)+)', re.MULTILINE)


def replace_table(page: Path, new: re.Match[str]) -> bool:
    text = page.read_text()
    for old in TABLE.finditer(text):
        if old[3] == new[3]:
            page.write_text(text[:old.start()] + new[1] + old[2] + new[3] + new[4] +
                            text[old.end():])
            return True
    return False


def main(results: Path, source: Path) -> None:
    files = [results / name for name in ('tables.md', 'worst.md')]
    measured = ''.join(file.read_text() for file in files if file.exists())
    if not measured:
        sys.exit(f'{results} has no tables; run make bench-published or make bench-wide')
    if 'WARNING' in measured:
        sys.exit(f'{files[0]} reports failed calls; repeat that step')
    for table in TABLE.finditer(measured):
        if re.search('not measured|one round', table[4]):
            outcome = 'incomplete, so not copied'
        else:
            outcome = ', '.join(page for page in PAGES if replace_table(source / page, table))
        print(f'{table[3].split("|")[1].strip()}: {outcome or "in no page"}')


if not 2 <= len(sys.argv) <= 3:
    sys.exit(__doc__)
main(Path(sys.argv[1]), Path(sys.argv[2]) if sys.argv[2:] else Path(__file__).resolve().parents[2])
