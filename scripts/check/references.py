#!/usr/bin/env python3
"""Reports references in tracked files to missing pages, spec sections, ADRs, link targets and anchors, and pages that the book lacks.

    scripts/check/references.py          checks the repository
    scripts/check/references.py FOLDER   checks only the links and anchors of the pages in this folder, such as an unpacked release archive
"""

import posixpath
import re
import subprocess
import sys
from pathlib import Path
from urllib.parse import unquote

ROOT = Path(__file__).resolve().parents[2]
SELF = "scripts/check/references.py"  # Skipped: its examples are dead on purpose.
CONTENTS = "docs/SUMMARY.md"
RECORDS = "docs/adr/README.md"
GAP = r"(?: |\n[ \t]*(?://[/!]?|#)? *)"  # A citation can continue on the next line of a comment.
AND = rf"(?:,|{GAP}and){GAP}"
NUMBER = r"\d+(?:\.\d+)?\b"
URL = re.compile(r"://[^\s)]+")
PAGE = re.compile(r"(?<![\w./*{}$-])[\w./-]*\w\.md\b(?!\()")
SECTIONS = re.compile(rf"(spec/\w+\.md)`?{GAP}(?:sections? )?({NUMBER}(?:{AND}{NUMBER})*)")
ADRS = re.compile(rf"ADRs?{GAP}(\d{{4}}(?:{AND}0\d{{3}})*)")
LINK = re.compile(r"(?:\]\(|^\[[^]^\n]+\]: +)(?![a-z]+:)([^\s)]+)", re.M)
FENCE = re.compile(r"^ *```.*?^ *```", re.M | re.S)
CODE = re.compile(r"`[^`\n]*`")


def blank(pattern, text):
    """Replaces matches by spaces, which preserves offsets."""
    return pattern.sub(lambda match: " " * len(match[0]), text)


def anchors(text):
    r"""Returns the anchors that GitHub gives to the headings.

    >>> anchors("# 3. The `a_b` key\n```\n# comment\n```\n## Use\n## Use")
    ['3-the-a_b-key', 'use', 'use-1']
    """
    titles = re.findall(r"^#+ +(.*\S)", blank(FENCE, text), re.M)
    slugs = [re.sub(r"\]\(.*?\)|[^\w -]", "", title.lower()).replace(" ", "-") for title in titles]
    return [f"{slug}-{slugs[:i].count(slug)}" if slug in slugs[:i] else slug for i, slug in enumerate(slugs)]


def dead_citations(text, files):
    r"""Yields (offset, message). A page may be named by the end of its path.

    >>> files = {"docs/spec/a.md": "## 1. One", "docs/adr/0001-b.md": ""}
    >>> list(dead_citations("spec/a.md 1, ADR 0001, ../a.md, *.md, https://example.org/c.md", files))
    []
    >>> [message for _, message in dead_citations("C.md, spec/a.md 1 and\n/// 2, ADR 0001, 0002", files)]
    ['no page C.md', 'no section 2 in spec/a.md', 'no ADR 0002']
    """
    for match in PAGE.finditer(blank(URL, text) if ".md" in text else ""):
        suffix = "/" + re.sub(r"^(\.*/)+", "", match[0])
        if not any(f"/{name}".endswith(suffix) for name in files):
            yield match.start(), f"no page {match[0]}"
    for match in SECTIONS.finditer(text):
        sections = re.findall(r"^## (\d+)\. ", files.get(f"docs/{match[1]}", ""), re.M)
        for number in re.findall(NUMBER, match[2]):
            if number not in sections:
                yield match.start(), f"no section {number} in {match[1]}"
    for match in ADRS.finditer(text):
        for number in re.findall(NUMBER, match[1]):
            if not any(name.startswith(f"docs/adr/{number}-") for name in files):
                yield match.start(), f"no ADR {number}"


def links(page, text):
    """Yields (match, target, anchor) for each relative link of a Markdown page. The target is a path from the root."""
    for match in LINK.finditer(blank(CODE, blank(FENCE, text))):
        path, _, anchor = unquote(match[1]).partition("#")
        target = posixpath.normpath(posixpath.join(posixpath.dirname(page), path)) if path else page
        yield match, target, anchor


def exists(target, files):
    """Returns whether the path is one of the files, or a folder that contains one."""
    return target == "." or any(f"{name}/".startswith(f"{target}/") for name in files)


def dead_links(page, files):
    r"""Yields (offset, message) for the relative links of a Markdown page.

    >>> text = "# Top\n[a](#top) [b](../d/) [c](https://example.org) `[d](code)` [e](gone) [f](a.md#end)"
    >>> [message for _, message in dead_links("d/a.md", {"d/a.md": text})]
    ['dead link gone', 'dead anchor a.md#end']
    """
    for match, target, anchor in links(page, files[page]):
        if not exists(target, files):
            yield match.start(), f"dead link {match[1]}"
        elif anchor and target.endswith(".md") and anchor not in anchors(files[target]):
            yield match.start(), f"dead anchor {match[1]}"


def unlisted_pages(files):
    """Yields the pages of docs/ that the book's contents lack. The decision records have their own list.

    >>> files = {"docs/SUMMARY.md": "[A](a.md)", "docs/a.md": "", "docs/b/a.md": "", "docs/adr/0001-c.md": "", "README.md": ""}
    >>> list(unlisted_pages(files))
    [('docs/b/a.md', 'docs/SUMMARY.md'), ('docs/adr/0001-c.md', 'docs/adr/README.md')]
    """
    for name in files:
        if name.startswith("docs/") and name.endswith(".md") and name != CONTENTS:
            index = RECORDS if name.startswith("docs/adr/") and name != RECORDS else CONTENTS
            if posixpath.relpath(name, posixpath.dirname(index)) not in LINK.findall(files.get(index, "")):
                yield name, index


def read(path):
    """Returns no text for a symbolic link to a folder."""
    return path.read_text("utf-8", "replace") if path.is_file() else ""


def tracked_files():
    """Returns the names of the files that Git tracks."""
    names = subprocess.check_output(["git", "ls-files", "-z"], cwd=ROOT, text=True).split("\0")
    return [name for name in names if name and (ROOT / name).exists()]


def pages_in(folder):
    """Returns the text of each Markdown page below a folder, by its name. Other files are listed with an empty text."""
    paths = sorted(path for path in folder.rglob("*") if path.exists())
    return {path.relative_to(folder).as_posix(): read(path) if path.suffix == ".md" else "" for path in paths}


def located(name, text, found):
    """Yields each (offset, message) of a file as FILE:LINE: MESSAGE."""
    for offset, message in sorted(found):
        line = text.count("\n", 0, offset) + 1
        yield f"{name}:{line}: {message}"


def errors_of_repository():
    files = {name: read(ROOT / name) for name in tracked_files()}
    for name, index in unlisted_pages(files):
        yield f"{name}:1: not listed in {index}"
    for name, text in files.items():
        if name == SELF or "\0" in text:
            continue
        found = [*dead_citations(text, files), *(dead_links(name, files) if name.endswith(".md") else ())]
        yield from located(name, text, found)


def errors_of_folder(folder):
    files = pages_in(Path(folder))
    if not files:
        yield f"{folder}: expected a folder with files"
    for name, text in files.items():
        yield from located(name, text, dead_links(name, files))


if __name__ == "__main__":
    errors = errors_of_folder(sys.argv[1]) if sys.argv[1:] else errors_of_repository()
    sys.exit("\n".join(errors) or 0)
