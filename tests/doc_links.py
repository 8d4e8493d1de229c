"""Print every broken reference in the documentation. Run from the top of the source tree."""
import re
import sys
from pathlib import Path


def prose(page):
    return re.sub(r"```.*?```", "", page.read_text(), flags=re.S)


def anchors(page):
    return {re.sub(r"[^\w -]", "", heading).lower().replace(" ", "-")
            for heading in re.findall(r"^#+ (.*)", prose(page), flags=re.M)}


def broken_links(page):
    for link in re.findall(r"\]\(([^):\s]+)\)", prose(page)):
        path, _, anchor = link.partition("#")
        target = page.parent / path if path else page
        if not target.exists() or (anchor and anchor not in anchors(target)):
            yield link


def broken_mentions(source):
    """Guides, manual pages and manual sections that are named in running text."""
    text = source.read_text()
    for guide in re.findall(r"\bdocs/[\w/-]+\.md", text):
        if not Path(guide).exists():
            yield guide
    mention = r"(?:\b([A-Z]{4,}(?: [A-Z]+)*)\s+(?:in|section of)\s+)?\b(gov[a-z.-]*)\(([1578])\)"
    for section, name, number in re.findall(mention, text):
        manual = Path(f"man/{name}.{number}.in")
        if not manual.exists() or section not in manual.read_text():
            yield f"{section} {name}({number})".strip()


def main():
    pages = [*Path().glob("*.md"), Path("examples/README.md"), *Path("docs").rglob("*.md")]
    others = [Path("CONTRIBUTING"), Path("NEWS"), Path("src/README"), *Path("man").glob("*.in"),
              *Path("src").rglob("*.[ch]")]
    broken = [f"{page}: {link}" for page in pages for link in broken_links(page)]
    broken += [f"{file}: {name}" for file in pages + others for name in broken_mentions(file)]
    if broken:
        sys.exit("\n".join(sorted(broken)))


if __name__ == "__main__":
    main()
