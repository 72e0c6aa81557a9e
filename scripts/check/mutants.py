#!/usr/bin/env python3
"""Plants the bugs of node/sim/mutants.toml in a copy of the sources, and requires that the simulator finds each.

The copy is compiled once with all bugs, and an environment variable switches one on. The node's own sources have no such switch.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import time
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TABLE = ROOT / "node/sim/mutants.toml"
SWITCH = """std::convert::identity({ static IS_ON: std::sync::LazyLock<bool> =
    std::sync::LazyLock::new(|| std::env::var("ALTHING_MUTANT").is_ok_and(|name| name == "%s")); *IS_ON })"""


def mutated_sources(mutants):
    """Returns the new text of each file that a mutant changes."""
    sources = {}
    for name, mutant in mutants.items():
        for edit in mutant["edits"]:
            file, old = edit["file"], edit["old"]
            text = sources.get(file) or ((ROOT / file).read_text() if (ROOT / file).exists() else "")
            if text.count(old) != 1:
                sys.exit(f"the mutant {name} needs `{old}` once in {file}, and it occurs {text.count(old)} times; update {TABLE}")
            sources[file] = text.replace(old, edit["new"].replace("MUTANT", SWITCH % name).replace("OLD", old))
    return sources


def output_of(*command):
    result = subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, text=True)
    if result.returncode != 0:
        sys.exit(f"{command[0]} {command[1]} has failed; see its messages above")
    return result.stdout


def build(sources):
    """Compiles the copy, and returns the paths of the simulator and of its tests."""
    target = Path(json.loads(output_of("cargo", "metadata", "--no-deps", "--format-version", "1"))["target_directory"])
    copy = target / "mutants"
    # The copy shares the compiled dependencies. With another version and another name for the program, it overwrites nothing.
    for manifest in "Cargo.toml", "workspace-hack/Cargo.toml":
        sources[manifest] = re.sub(r'(?m)^(version = "[^"]+)', r"\1+mutants", (ROOT / manifest).read_text())
    for file in output_of("git", "ls-files", "--cached", "--others", "--exclude-standard").splitlines():
        if not (ROOT / file).is_file():
            continue
        contents = sources[file].encode() if file in sources else (ROOT / file).read_bytes()
        path = copy / file.replace("bin/althing-sim.rs", "bin/althing-sim-mutants.rs")
        # An unchanged file keeps its time, so that Cargo does not compile it again.
        if not path.exists() or path.read_bytes() != contents:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(contents)
    messages = output_of(
        *("cargo", "build", "--package", "althing-sim", "--bins", "--test", "it", "--message-format", "json-render-diagnostics"),
        *("--manifest-path", copy / "Cargo.toml", "--target-dir", target),
    )
    programs = {it["target"]["name"]: it["executable"] for it in map(json.loads, messages.splitlines()) if it.get("executable")}
    return programs["althing-sim-mutants"], programs["it"]


def run(mutant, *command):
    return subprocess.run(command, env={**os.environ, "ALTHING_MUTANT": mutant}, capture_output=True, text=True)


def find_by_seeds(name, simulator, features, options):
    """Returns whether a seed fails with the mutant and passes without it, and a description."""
    command = [simulator, "--features", features] if features else [simulator]
    result = run(name, *command, "--seeds", f"{options.first_seed}..{2**63}", "--seconds", str(options.seconds))
    found = [(int(seed), what) for seed, what in re.findall(r"(?m)^seed (\d+): VIOLATION of ([^:]+)", result.stdout)]
    if not found:
        return False, (result.stdout or result.stderr).strip().rpartition("\n")[2]
    seed, invariant = min(found)
    if run("", *command, "--replay", str(seed)).returncode != 0:
        return False, f"seed {seed} fails without the mutant too"
    return True, f"seed {seed} violates {invariant}"


def find_by_test(name, tests, test):
    """Returns whether the test fails with the mutant and passes without it, and a description."""
    if run("", tests, test).returncode != 0:
        return False, f"the test {test} fails without the mutant too"
    return run(name, tests, test).returncode != 0, f"the test {test}"


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", help="the mutants to try (default: all)")
    parser.add_argument("--check", action="store_true", help="only check that every edit still applies")
    parser.add_argument("--first-seed", type=int, default=0, help="the seed at which each search begins (default: 0)")
    parser.add_argument("--seconds", type=int, default=300, help="the time for each search (default: 300)")
    options = parser.parse_args()
    mutants = tomllib.loads(TABLE.read_text())
    if unknown := set(options.names) - set(mutants):
        parser.error(f"there is no mutant {min(unknown)}; the names are {', '.join(mutants)}")
    sources = mutated_sources(mutants)
    if options.check:
        return
    simulator, tests = build(sources)
    missed = []
    for name in options.names or mutants:
        began = time.monotonic()
        test, features = mutants[name].get("test"), mutants[name].get("features")
        is_found, how = find_by_test(name, tests, test) if test else find_by_seeds(name, simulator, features, options)
        print(f"{name:<28} {'found ' if is_found else 'MISSED'} {time.monotonic() - began:4.0f} s  {how}", flush=True)
        if not is_found:
            missed.append(name)
    if missed:
        sys.exit(f"the simulator has missed {', '.join(missed)}; it lacks a fault or an invariant")


if __name__ == "__main__":
    main()
