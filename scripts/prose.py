#!/usr/bin/env python3
"""Checks Rust sources and Markdown pages against the rules of docs/glossary.md, "Writing": scripts/prose.py [PATH…]."""

import re
import subprocess
import sys
from pathlib import Path

TEST_NAME_MAX = 60
TEST_OPENING = re.compile(r"(what|whatever|who|whose|whoever|nobody)_")
COMMENT = re.compile(r"(?:^[ \t]*//.*\n)+", re.M)
OPENING = re.compile(r"\b(What|Whatever|Who|Whom|Whose|Whoever|Nobody)\b(?!`)")
# A doc comment of one line, and the item or field below it.
SHORT_DOC = re.compile(
    r"^[ \t]*/// (\w[\w'-]*(?: [\w'-]+){0,2})\.\n(?:[ \t]*#\[.*\n)*[ \t]*"
    r"(?:(?:pub(?:\([^)]*\))?|const|async|fn|struct|enum|type|trait|static|mod) )*(\w+)",
    re.M,
)
FILLERS = set("a an the its it is of one which why where when that this these their all".split())
# End-to-end cases on a cluster have no attribute.
TEST = re.compile(
    r"#\[(?:tokio::)?test\b.*\n(?:\s*#\[.*\n)*\s*(?:async )?fn (\w+)|async fn (\w+)\(\s*\w+: (?:Case|&Site),?\s*\)"
)
# Markdown that is not prose: code blocks and code spans, which may quote a program.
CODE = re.compile(r"^ *```(?s:.*?)^ *```|`(?:[^`\n]|\n(?!\n))+`", re.M)


def repeats(comment, name):
    """
    >>> repeats("Its block hash", "BlockHash"), repeats("Which", "node"), repeats("In seconds", "timeout")
    (True, True, False)
    """
    words = {word.lower() for word in re.findall(r"[A-Z]?[a-z0-9]+|[A-Z]+", name)}
    return set(comment.lower().split()) <= words | FILLERS


def violations(text):
    r"""Yields the offset and the message of each.

    >>> [offset for offset, _ in violations("/// A list. Who is in it votes.\nstruct A;\n/// Its name.\npub name: A,\n")]
    [12, 42]
    >>> len(list(violations("#[test]\nfn " + "a" * 61))), len(list(violations("#[test]\nfn " + "a" * 60)))
    (1, 0)
    >>> [len(list(violations(f"#[test]\nfn {name}"))) for name in ("who_votes_is_listed", "whole_list_is_read")]
    [1, 0]
    """
    for comment in COMMENT.finditer(text):
        for word in OPENING.finditer(comment[0]):
            yield comment.start() + word.start(), f'a sentence begins with "{word[1]}": name the thing first'
        short = SHORT_DOC.match(text, comment.start())
        if short and repeats(*short.groups()):
            yield short.start(), f'"{short[1]}" adds nothing to the name {short[2]}: give a unit or a reason, or delete it'
    for test in TEST.finditer(text):
        name = test[test.lastindex]
        if len(name) > TEST_NAME_MAX:
            yield test.start(test.lastindex), f"{name} has more than {TEST_NAME_MAX} characters"
        if opening := TEST_OPENING.match(name):
            yield test.start(test.lastindex), f'{name} begins with "{opening[1]}": name the subject first'


def page_violations(text):
    r"""Yields the offset and the message of each, for Markdown.

    >>> [offset for offset, _ in page_violations("# What it is\nA list. Nobody votes.\n## Why Althing\n")]
    [2, 21]
    >>> list(page_violations("# Votes\nWhen asked who votes, it prints `Who\nelse`.\n```\n# Why\nWhat\n```\n"))
    []
    """
    prose = CODE.sub(lambda code: "_" * len(code[0]), text)
    for word in OPENING.finditer(prose):
        yield word.start(), f'a sentence or heading begins with "{word[1]}": name the thing first'


def file_violations(path, text):
    r"""Skips the historical records: the changelog and the bodies of ADRs.

    >>> names = "README.md", "docs/adr/0001-node-packages.md", "CHANGELOG.md"
    >>> [len(list(file_violations(Path(name), "# Who votes\nNobody.\n"))) for name in names]
    [2, 1, 0]
    """
    if path.suffix == ".rs":
        return violations(text)
    if path.name == "CHANGELOG.md":
        return ()
    return page_violations(text.partition("\n")[0] if path.match("adr/[0-9]*") else text)


def main():
    listed = subprocess.check_output(["git", "ls-files", "--cached", "--others", "--exclude-standard", *sys.argv[1:]], text=True)
    count = 0
    for path in map(Path, listed.splitlines()):
        if path.suffix in (".rs", ".md") and path.is_file():
            text = path.read_text()
            for offset, message in file_violations(path, text):
                line = text.count("\n", 0, offset) + 1
                print(f"{path}:{line}: {message}")
                count += 1
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main())
