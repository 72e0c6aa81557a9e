#!/usr/bin/env python3
"""Prints the licences of everything that is compiled into these packages, each text once, under the crates that it covers.

    scripts/licences.py althing-cli althing-node
"""

import json
import os
import re
import subprocess
import sys

# The packages of the building machine that a static program contains, with their licences.
RUNTIME = {
    "libc6": "LGPL-2.1-or-later",
    "libgcc-s1": "GPL-3.0-or-later WITH GCC-exception-3.1",
    "libstdc++6": "GPL-3.0-or-later WITH GCC-exception-3.1",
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
    tree = ["cargo", "tree", "--locked", "--edges=normal", "--prune=althing-features", "--prefix=none", "--format={p}"]
    tree += [option for name in packages for option in ("--package", name)]
    return {tuple(line.split()[:2]) for line in output(tree).splitlines() if line}


def runtime_version(name):
    return output(["dpkg-query", "--show", "--showformat=${Version}\\n", name]).split()[0]


def runtime_notices():
    """Yields title and text for each part of the runtime, and for the licence that glibc's notice only names."""
    for name, licence in RUNTIME.items():
        version = runtime_version(name)
        with open(f"/usr/share/doc/{name}/copyright", encoding="utf-8") as file:
            yield f"{name} {version} ({licence}); source: `apt-get source {name}={version}`", file.read().strip()
    with open("/usr/share/common-licenses/LGPL-2.1", encoding="utf-8") as file:
        yield "The licence of libc6. `make dist` in Althing's source links the programs with another glibc.", file.read().strip()


def main(wanted):
    compiled = crates_of(wanted)
    metadata = json.loads(output(["cargo", "metadata", "--locked", "--format-version=1"]))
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
    for title, text in runtime_notices():
        texts.setdefault(text, []).append(title)
    for text, titles in texts.items():
        print(f"{'=' * 100}\n" + "\n".join(titles) + f"\n{'-' * 100}\n{text}\n")
    if without:
        print(f"{'=' * 100}\nPublished without a licence's text, under the licence named behind it:\n" + "\n".join(without))


if __name__ == "__main__":
    main(sys.argv[1:])
