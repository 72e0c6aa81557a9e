#!/usr/bin/env python3
"""A preprocessor for mdBook: adds a page for each linked file or folder that docs/SUMMARY.md lacks, so that the book needs no checkout."""

import json
import posixpath
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "scripts" / "check"))

from references import RECORDS, links


def book_path(name):
    """The path of a file's page in the book. Files outside docs/ go below repository/."""
    return name.removeprefix("docs/") if name.startswith("docs/") else f"repository/{name.removesuffix('.md')}.md"


def relink(name, text, linked):
    """Points the links of a page into the book, and appends their targets to `linked`."""
    for match, target, _ in reversed(list(links(name, text))):
        path, mark, anchor = match[1].partition("#")
        if not path:
            continue
        if target == "docs":
            target = "docs/introduction.md"
        elif (ROOT / target / "README.md").is_file():
            target = posixpath.normpath(f"{target}/README.md")
        linked.append(target)
        link = posixpath.relpath(book_path(target), posixpath.dirname(book_path(name)) or ".")
        text = f"{text[: match.start(1)]}{link}{mark}{anchor}{text[match.end(1) :]}"
    return text


def listing(name):
    """A page with the text of a file, or of every tracked file in a folder."""
    path = (ROOT / name).resolve()
    page = f"# {name}\n"
    for file in subprocess.check_output(["git", "ls-files", path], cwd=ROOT, text=True).splitlines():
        file = ROOT / file
        if file.is_file():
            heading = f"\n## {file.relative_to(path)}\n" if path.is_dir() else ""
            page += f"{heading}\n`````{file.suffix[1:]}\n{file.read_text('utf-8', 'replace').rstrip()}\n`````\n"
    return page


def chapters(items):
    for item in items:
        if "Chapter" in item:
            yield item["Chapter"]
            yield from chapters(item["Chapter"]["sub_items"])


def main():
    _, book = json.load(sys.stdin)
    pages = {f"docs/{chapter['path']}": chapter for chapter in chapters(book["items"])}
    linked = []
    for name, chapter in pages.items():
        chapter["content"] = relink(name, chapter["content"], linked)
    added = {}
    # The list grows while it is read: an added page has links too.
    for name in linked:
        is_page = name.endswith(".md")
        # mdBook copies the pictures in docs/ itself.
        if name not in pages and name not in added and (is_page or not name.startswith("docs/")):
            added[name] = relink(name, (ROOT / name).read_text(), linked) if is_page else listing(name)
    for name, content in sorted(added.items()):
        is_record = name.startswith("docs/adr/")
        parent = pages[RECORDS if is_record else "docs/contributing/repository.md"]
        chapter = {
            "name": content.partition("\n")[0].lstrip("# ") if is_record else name,
            "content": content,
            "number": [*parent["number"], len(parent["sub_items"]) + 1],
            "sub_items": [],
            "path": book_path(name),
            "source_path": book_path(name),
            "parent_names": [parent["name"]],
        }
        parent["sub_items"].append({"Chapter": chapter})
    json.dump(book, sys.stdout)


# mdBook first asks `supports RENDERER`, and takes success for yes.
if __name__ == "__main__" and len(sys.argv) == 1:
    main()
