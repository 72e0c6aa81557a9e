#!/usr/bin/env python3
"""Prints the licences of everything that is compiled into these packages, each text once, under the crates that it covers.

    scripts/release/licences.py althing-local althing-node
"""

import json
import os
import re
import subprocess
import sys

# The libraries of the building machine that a static program contains, with their licences. RocksDB alone needs the last.
RUNTIME = {
    "libc.a": "LGPL-2.1-or-later",
    "libgcc_eh.a": "GPL-3.0-or-later WITH GCC-exception-3.1",
    "libstdc++.a": "GPL-3.0-or-later WITH GCC-exception-3.1",
}


def output(command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def licences_in(package):
    """The files of a crate with licences; those of crates that bring C sources along are in folders below."""
    files = []
    for folder, below, names in os.walk(os.path.dirname(package["manifest_path"])):
        files += [os.path.join(folder, name) for name in names if re.match(r"(?i)(licen[cs]e|copying|notice|copyright)", name)]
        below[:] = sorted(below) if package["links"] else []
    return sorted(files)


def crates_of(packages):
    """The crates that are linked into these packages, as {(name, "v" + version)}."""
    tree = ["cargo", "tree", "--locked", "--edges=normal", "--prune=althing-workspace-hack", "--prefix=none", "--format={p}"]
    tree += [option for name in packages for option in ("--package", name)]
    # release.sh builds the node with this feature.
    if "althing-node" in packages:
        tree.append("--features=althing-node/mongodb")
    return {tuple(line.split()[:2]) for line in output(tree).splitlines() if line}


def runtime_of(crates):
    """Yields name, version, source package and licence of each Debian package that has a part of the runtime of these crates."""
    has_rocksdb = any(name == "librocksdb-sys" for name, _ in crates)
    for library, licence in RUNTIME.items():
        if library != "libstdc++.a" or has_rocksdb:
            path = os.path.realpath(output(["cc", f"-print-file-name={library}"]).strip())
            package = output(["dpkg-query", "--search", path]).partition(": ")[0]
            version, source = output(["dpkg-query", "--show", "--showformat=${Version} ${source:Package}", package]).split()
            yield package.partition(":")[0], version, source, licence


def runtime_notices(crates):
    """Yields title and text for each part of the runtime, and for the licence that glibc's notice only names."""
    for name, version, _, licence in runtime_of(crates):
        with open(f"/usr/share/doc/{name}/copyright", encoding="utf-8") as file:
            yield f"{name} {version} ({licence}); source: `apt-get source {name}={version}`", file.read().strip()
    with open("/usr/share/common-licenses/LGPL-2.1", encoding="utf-8") as file:
        yield "The licence of glibc. `make dist` in Althing's source links the programs with another glibc.", file.read().strip()


def main(wanted):
    compiled = crates_of(wanted)
    metadata = json.loads(output(["cargo", "metadata", "--locked", "--all-features", "--format-version=1"]))
    packages = [package for package in metadata["packages"] if (package["name"], f"v{package['version']}") in compiled]
    texts, without = {}, []
    for package in sorted(packages, key=lambda package: package["name"]):
        if package["source"] is None:
            continue
        title = f"{package['name']} {package['version']} ({package['license']})"
        files = licences_in(package)
        if not files:
            without.append(title)
        for name in files:
            with open(name, encoding="utf-8", errors="replace") as file:
                texts.setdefault(file.read().strip(), []).append(title)
    for title, text in runtime_notices(compiled):
        texts.setdefault(text, []).append(title)
    for text, titles in texts.items():
        print(f"{'=' * 100}\n" + "\n".join(titles) + f"\n{'-' * 100}\n{text}\n")
    if without:
        print(f"{'=' * 100}\nPublished without a licence's text, under the licence named behind it:\n" + "\n".join(without))


if __name__ == "__main__":
    main(sys.argv[1:])
