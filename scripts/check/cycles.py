#!/usr/bin/env python3
"""Reports import cycles among the Rust files of a crate that cross folders or have more than four files.

    scripts/check/cycles.py [FOLDER...]

A file imports the file that defines a name, however the name is re-exported. Test code and comments do not count.
A file without a `mod` line is reported too, because the compiler never sees it.
"""

import posixpath
import re
import subprocess
import sys
from pathlib import Path

MAX_FILES = 4
NOT_CODE = re.compile(r"""//[^\n]*|/\*.*?\*/|\bb?r(#*)".*?"\1|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])'""", re.S)
TEST_ITEM = re.compile(r"^( *)#\[cfg\(test\)\]\n.*?^\1(?! )[^\n]*[;,}] *$", re.M | re.S)  # Relies on rustfmt's indentation.
INLINE_MODULE = re.compile(r"^(?:pub\S* )?mod \w+ \{\n.*?^\}", re.M | re.S)
MODULE = re.compile(r"\bmod (\w+);")
USE = re.compile(r"(?<!#)\b(pub )?use (?!href=)([^;]+);")  # SVG has an element of that name.
PATH = re.compile(r"(?<![\w:])(?<![^.]\.)\w+(?:::\w+)*\b(?!:[^:])")  # Neither a method nor a field.
DEFINITION = re.compile(r"^(?:\S.* )?(?:struct|enum|trait|type|fn|const|static) (\w+)", re.M)


def production_code(text):
    r"""Removes comments, literals and test items. An inline module counts as a part of its file.

    >>> production_code('/// [`a::B`]\n#[cfg(test)]\nmod tests {\n    use c::D;\n}\nf("e::F");').strip()
    'f();'
    """
    code = TEST_ITEM.sub("", NOT_CODE.sub("", text))
    code = INLINE_MODULE.sub(lambda match: re.sub(r"(?<!:)\bsuper::", "self::", match[0]), code)
    return re.sub(r"\bpub\([^)]*\)", "pub", code)


def leaves(tree):
    """Yields (local name, path) for a `use` tree.

    >>> list(leaves("a::{self, b::{C as D}, e::*}"))
    [('a', ('a',)), ('D', ('a', 'b', 'C')), ('*', ('a', 'e'))]
    """
    prefixes = [()]
    for text, alias, end in re.findall(r"([\w:*]*)(?: as (\w+))?\s*([{},]|$)", tree):
        path = prefixes[-1] + tuple(re.findall(r"\w+", "" if text == "self" else text))
        if end == "{":
            prefixes.append(path)
        elif text:
            yield "*" if text.endswith("*") else alias or path[-1], path
        if end == "}":
            prefixes.pop()


class Module:
    """A file and, recursively, the files that it declares."""

    def __init__(self, file, files, parent=None):
        code = production_code(files[file])
        uses = [(public, *leaf) for public, tree in USE.findall(code) for leaf in leaves(tree)]
        self.file, self.parent, self.root = file, parent, parent.root if parent else self
        self.defined = set(DEFINITION.findall(code))
        self.aliases = {name: path for _, name, path in uses if name != "_"}
        self.globs = [path for _, name, path in uses if name == "*"]
        # A re-export is an import only if the file also uses the name.
        self.paths = {path for public, _, path in uses if not public}
        self.paths |= {tuple(path.split("::")) for path in PATH.findall(MODULE.sub("", USE.sub("", code)))}
        folder = file.removesuffix(".rs").removesuffix("/mod") if parent else posixpath.dirname(file)
        candidates = [(name, f"{folder}/{name}{end}") for name in MODULE.findall(code) for end in (".rs", "/mod.rs")]
        self.children = {name: Module(child, files, self) for name, child in candidates if child in files}

    def resolve(self, path, visited=()):
        """Returns (file, name) of an item's definition; None for a module, a local name and another crate's item."""
        name, rest = path[0], path[1:]
        if (self, name) in visited:
            return None
        module = {"crate": self.root, "super": self.parent, "self": self}.get(name) or self.children.get(name)
        if module and rest:
            # Macros define names that DEFINITION does not find.
            is_plain = not module.globs and rest[0] not in {"super", *module.children, *module.aliases}
            return (module.file, rest[0]) if is_plain else module.resolve(rest, visited)
        if name in self.defined:
            return self.file, name
        visited = (*visited, (self, name))
        if name in self.aliases:
            return self.resolve(self.aliases[name] + rest, visited)
        found = (self.resolve(glob + path, visited) for glob in self.globs)
        return next((item for item in found if item), None)

    def imports(self):
        """Returns {file: {imported file: names}} for this module and those below it."""
        graph = {self.file: {}}
        for file, name in filter(None, map(self.resolve, self.paths)):
            if file != self.file:
                graph[self.file].setdefault(file, set()).add(name)
        for child in self.children.values():
            graph |= child.imports()
        return graph


def cycles(graph):
    """Returns the largest sets of files that all reach each other.

    >>> cycles({"a": "b", "b": "ac", "c": ""})
    [('a', 'b')]
    """
    reach = {file: set(imported) for file, imported in graph.items()}
    for via in graph:
        for reached in reach.values():
            if via in reached:
                reached |= reach[via]
    return sorted({tuple(sorted(other for other in reach[file] if file in reach[other])) for file in graph} - {()})


def report(root, files):
    """Yields the lines that describe the forbidden cycles of a crate.

    >>> files = {"s/lib.rs": "mod a; mod b; pub use a::A;", "s/a.rs": "struct A(super::b::B);", "s/b/mod.rs": "use crate::A;"}
    >>> list(report("s/lib.rs", files))
    ['s: import cycle of 2 files across folders', '  a.rs -> b/mod.rs: B', '  b/mod.rs -> a.rs: A']
    >>> def ring(size):
    ...     files = {f"s/m{i}.rs": f"use crate::m{(i + 1) % size}::T{i};" for i in range(size)}
    ...     return report("s/lib.rs", files | {"s/lib.rs": "".join(f"mod m{i};" for i in range(size))})
    >>> list(ring(4)), next(ring(5))
    ([], 's: import cycle of 5 files')
    """
    graph = Module(root, files).imports()
    source = posixpath.dirname(root)
    for cycle in cycles(graph):
        across = len(set(map(posixpath.dirname, cycle))) > 1
        if across or len(cycle) > MAX_FILES:
            yield f"{source}: import cycle of {len(cycle)} files{' across folders' if across else ''}"
            for file in cycle:
                for other in sorted(graph[file].keys() & cycle):
                    yield f"  {file} -> {other}: {', '.join(sorted(graph[file][other]))}".replace(f" {source}/", " ")


def undeclared(files):
    """Yields a line for each file that the module of its folder does not declare.

    >>> list(undeclared({"it/main.rs": "mod a;", "it/a.rs": "", "it/b.rs": "", "it/c/mod.rs": "", "examples/d.rs": ""}))
    ['it/b.rs: no `mod b;` declares it', 'it/c/mod.rs: no `mod c;` declares it']
    """
    by_path = {posixpath.basename(path.removesuffix("/mod.rs").removesuffix(".rs")) for text in files.values() for path in re.findall(r'#\[path = "(.*)"', text)}
    for file in files:
        folder, name = posixpath.split(file.removesuffix("/mod.rs").removesuffix(".rs"))
        parents = [files[parent] for end in ("/mod.rs", "/lib.rs", "/main.rs", ".rs") if (parent := folder + end) in files]
        if parents and name not in {"lib", "main", *by_path} and not any(f"mod {name};" in parent for parent in parents):
            yield f"{file}: no `mod {name};` declares it"


def main():
    root = Path(__file__).resolve().parents[2]
    command = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", *sys.argv[1:]]
    names = subprocess.check_output(command, cwd=root, text=True).split("\0")
    files = {name: (root / name).read_text("utf-8") for name in names if name.endswith(".rs") and (root / name).exists()}
    crates = [name for name in files if name.endswith(("src/lib.rs", "src/main.rs"))]
    sys.exit("\n".join([*undeclared(files), *(line for crate in crates for line in report(crate, files))]) or 0)


if __name__ == "__main__":
    main()
