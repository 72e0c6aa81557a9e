#!/usr/bin/env python3
"""Says when a package that `make up` compiled would be compiled again for tests, because they ask for other features of it.

Cargo gives a crate the features that the selected packages ask for together: `make up` selects four packages, `make test` all of
them, a person one. workspace-hack/Cargo.toml makes the answer the same, and `cargo hakari generate` writes it.

It also fails if a build without the feature `mongodb` compiles MongoDB's driver or its TLS provider.
"""

import json
import subprocess
import sys

UP = ("--package=althing-local", "--package=althing-node", "--package=althing-bridge", "--package=althing-signer")
# The driver and the TLS provider that it forces, which take a minute to compile.
ONLY_WITH_MONGODB = ("mongodb", "aws-lc-sys")


def features(*selection):
    """The features of each crate, as {name and version: {features}}: a crate has two sets where build scripts need others."""
    command = ["cargo", "tree", "--locked", "--prefix=none", "--format={p}|{f}", *selection]
    found = {}
    for line in subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines():
        if line:
            crate, chosen = line.removesuffix(" (*)").split("|")
            found.setdefault(crate, set()).add(chosen)
    return found


def members():
    command = ["cargo", "metadata", "--locked", "--no-deps", "--format-version=1"]
    metadata = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)
    return [package["name"] for package in metadata["packages"]]


def main():
    compiled = features(*UP, "--edges=normal,build")
    again = set()
    for selection in ["--workspace", *(f"--package={name}" for name in members())]:
        for crate, sets in features(selection, "--edges=normal,build,dev").items():
            if crate in compiled:
                again |= {f"{crate}: [{chosen}], for {selection}" for chosen in sets - compiled[crate]}
    for line in sorted(again):
        print(line, file=sys.stderr)
    if again:
        print("Compiled again with these features. Run `cargo hakari generate` (cargo install cargo-hakari)", file=sys.stderr)
    unwanted = [crate for crate in features("--workspace", "--edges=normal,build,dev") if crate.split()[0] in ONLY_WITH_MONGODB]
    for crate in unwanted:
        print(f"{crate} is compiled without the feature `mongodb`; `cargo tree --workspace -i {crate.split()[0]}` shows why", file=sys.stderr)
    return bool(again or unwanted)


if __name__ == "__main__":
    sys.exit(main())
