#!/usr/bin/env python3
"""Fails for a field of the node's configuration that no key sets or that the node never reads.

The compiler reports neither, because the fields are public. The search is by name, so a field that shares its name with another can escape it.
"""

import re
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CONFIG = ROOT / "node/types/src/config"
# The folders below node/ whose code uses the configuration.
READERS = ("src", "replica/src", "network/src", "ledger/src/storage", "ledger/src/store")


def code(path):
    """The source without its comments and tests."""
    return re.sub(r"(?m)^\s*//.*", "", path.read_text().split("#[cfg(test)]\nmod tests {")[0])


def unused(definition, users):
    """The public fields that `users` never names. Borrowed fields belong to constants.

    >>> unused("pub limit: u32, pub limit_mb: u32, pub file: &'static str,", "config.limit_mb")
    ['limit']
    """
    return [field for field in re.findall(r"pub (\w+): [^&]", definition) if not re.search(rf"\.{field}\b", users)]


def main():
    sources = [path for folder in READERS for path in (ROOT / "node" / folder).rglob("*.rs")]
    node = "".join(code(path) for path in sources if not path.stem.endswith(("tests", "testing")))
    faults = []
    for name in ("node", "group"):
        definition = code(CONFIG / f"{name}.rs")
        faults += [f"{name}.rs: {field} has no row in {name}_file.rs" for field in unused(definition, code(CONFIG / f"{name}_file.rs"))]
        faults += [f"{name}.rs: {field} is never read by the node" for field in unused(definition, node + definition)]
    sys.exit("\n".join(f"{CONFIG.relative_to(ROOT)}/{fault}" for fault in faults) or None)


if __name__ == "__main__":
    main()
