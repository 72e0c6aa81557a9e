#!/usr/bin/env python3
"""Corrects the CycloneDX document that cargo-cyclonedx wrote for a package, in place.

    scripts/release/sbom.py althing-node FILE

It removes the crates that only `althing-workspace-hack` depends on, which are compiled but not linked, and adds the standard libraries of Rust, C and
C++ that a static program contains.
"""

import json
import sys
from pathlib import Path
from platform import freedesktop_os_release
from urllib.parse import quote

from licences import crates_of, output, runtime_of


def main(package, path):
    with open(path, encoding="utf-8") as file:
        # The references of the workspace's own packages name the folder of the checkout, which is no part of the program.
        document = json.loads(file.read().replace(Path(__file__).resolve().parents[2].as_uri(), "file://."))
    linked = crates_of([package])
    document["components"] = [it for it in document["components"] if (it["name"], f"v{it['version']}") in linked]
    root = document["metadata"]["component"]["bom-ref"]
    system = freedesktop_os_release()
    distribution = f"{system['ID']}-{system.get('VERSION_ID', 'unstable')}"
    # Debian's advisories name the source package and the release.
    libraries = [
        (name, version, f"pkg:deb/{system['ID']}/{quote(name)}@{quote(version)}?distro={distribution}&upstream={quote(source)}", licence)
        for name, version, source, licence in runtime_of(linked)
    ]
    rust = output(["rustc", "--version"]).split()[1]
    libraries.append(("rust-std", rust, f"pkg:generic/rust-std@{rust}", "MIT OR Apache-2.0"))
    runtime = []
    for name, version, url, licence in libraries:
        runtime.append(url)
        component = {"type": "library", "bom-ref": url, "name": name, "version": version, "purl": url}
        document["components"].append(component | {"licenses": [{"expression": licence}]})
    kept = {root} | {it["bom-ref"] for it in document["components"]}
    document["dependencies"] = [it for it in document["dependencies"] if it["ref"] in kept]
    for dependency in document["dependencies"]:
        needed = [it for it in dependency.get("dependsOn", []) if it in kept]
        dependency["dependsOn"] = needed + (runtime if dependency["ref"] == root else [])
    with open(path, "w", encoding="utf-8") as file:
        json.dump(document, file, indent=2)


if __name__ == "__main__":
    main(*sys.argv[1:])
