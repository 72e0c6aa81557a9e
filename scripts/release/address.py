#!/usr/bin/env python3
"""Sets the repository's address, or checks its copies.

    scripts/release/address.py https://github.com/OWNER/NAME   writes the address into Cargo.toml and into every copy
    scripts/release/address.py --check                         reports each copy that differs from Cargo.toml

The address is the value of `repository` in Cargo.toml, and is empty until the project has one. Scripts read it there. The files that
cannot read it hold copies, which `lines_with` lists.
"""

import re
import sys
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
# The release workflow and its attestations work only on GitHub.
HOST = "https://github.com/"
ADDRESS = re.compile(rf"{re.escape(HOST)}[\w-]+/[\w.-]+(?<!\.git)", re.ASCII)


def lines_with(address):
    """Returns, for each line that holds the address, its file, its beginning and the rest that it must have."""
    return [
        ("Cargo.toml", "repository = ", f'"{address}"'),
        ("charts/althing/Chart.yaml", "home: ", f'"{address}"'),
        ("charts/althing-crds/Chart.yaml", "home: ", f'"{address}"'),
        ("docs/guides/install.md", "repository=", address.removeprefix(HOST) or "OWNER/NAME"),
    ]


def changed_files(address):
    """Returns the new text of each file that does not have this address yet."""
    if address and not ADDRESS.fullmatch(address):
        sys.exit(f"expected an address such as {HOST}OWNER/NAME, without .git or a slash at its end, found '{address}'")
    changed = {}
    for name, beginning, rest in lines_with(address):
        old = (ROOT / name).read_text("utf-8")
        new, count = re.subn(rf"(?m)^{re.escape(beginning)}.*$", beginning + rest, old)
        if count != 1:
            sys.exit(f"{name}: expected one line that begins with '{beginning}', found {count}; correct the file, or scripts/release/address.py")
        if new != old:
            changed[name] = new
    return changed


def check():
    address = tomllib.loads((ROOT / "Cargo.toml").read_text("utf-8"))["workspace"]["package"]["repository"]
    advice = f"run scripts/release/address.py '{address}'"
    errors = [f"{name}: the repository's address differs from the one in Cargo.toml; {advice}" for name in changed_files(address)]
    sys.exit("\n".join(errors) or 0)


def write(address):
    for name, text in changed_files(address).items():
        (ROOT / name).write_text(text, "utf-8")
        print(f"changed {name}")


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["--check"]:
            check()
        case [address] if not address.startswith("-"):
            write(address)
        case _:
            sys.exit(__doc__)
