#!/usr/bin/env python3
"""Corrects the CycloneDX document that cargo-cyclonedx wrote for a package, in place.

    scripts/sbom.py althing-node FILE

It removes the crates that only `althing-features` depends on, which are compiled but not linked, and adds the C and C++ runtime that a
static program contains.
"""

import json
import subprocess
import sys

from licences import RUNTIME, crates_of, runtime_version


def main(package, path):
    with open(path, encoding="utf-8") as file:
        document = json.load(file)
    linked = crates_of([package])
    document["components"] = [it for it in document["components"] if (it["name"], f"v{it['version']}") in linked]
    root = document["metadata"]["component"]["bom-ref"]
    runtime = []
    system = subprocess.run(["sh", "-c", '. /etc/os-release && printf %s "$ID"'], stdout=subprocess.PIPE, text=True, check=True).stdout
    for name, licence in RUNTIME.items():
        version = runtime_version(name)
        url = f"pkg:deb/{system}/{name}@{version}"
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
