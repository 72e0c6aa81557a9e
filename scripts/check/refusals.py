#!/usr/bin/env python3
"""Lists the refusals of consensus, replication and the replica that no seed of the simulator reaches.

A refusal is a place that rejects a message, a block or stored data. The simulator is compiled with coverage counters, and the
counter at each such place shows whether it has run. node/sim/refusals.toml must say why no seed reaches a refusal, and one of the
tests of those crates or of the simulator must then reach it.
"""

import argparse
import bisect
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
TABLE = ROOT / "node/sim/refusals.toml"
CRATES = ["consensus", "replication", "replica"]
# The place of `ok_or` is the question mark after it, because its argument is evaluated in any case. `map_err` usually passes on
# another refusal, so it counts only where it reports a signature or names a refusal of its own.
REFUSAL = re.compile(
    r"""\bErr\((?!\s*(?:[a-z_]+|\.\.)\))
    | \.(?:refuse|message_refused|punish)\(
    | \b(?:Some|then_some)\(Refusal::
    | \.ok_or(?:_else)?\(
    | \.map_err\(\|\w+\|\s*(?=[\w:]*(?:Signature|Refusal::))""",
    re.VERBOSE,
)
# These errors reject no input: the node is stopping, or has found a bug in itself.
NO_REFUSAL = re.compile(r"JoinError::Stopped|HaltReason::internal\(")
# A program writes its counters only if its own crate is compiled with the option too.
WRAPPER = """#!/bin/sh
case $CARGO_PKG_NAME/$CARGO_CRATE_NAME/$CARGO_BIN_NAME in
  %s | althing-sim/it/ | */althing-sim) exec "$@" -C instrument-coverage ;;
  *) exec "$@" ;;
esac
""" % " | ".join(f"althing-{name}/*" for name in CRATES)


@dataclass(frozen=True)
class Refusal:
    file: str
    position: tuple[int, int]
    function: str
    text: str


def end_of_call(text, start):
    """Returns the offset after the parenthesis that closes the first one from `start` on.

    >>> end_of_call('Err(f(")")) => 1', 0)
    11
    """
    depth = 0
    for token in re.compile(r'"(?:\\.|[^"\\])*"|[()]', re.DOTALL).finditer(text, start):
        depth += {"(": 1, ")": -1}.get(token[0], 0)
        if depth == 0:
            return token.end()
    return len(text)


def refusals_in(file, text):
    """Finds the refusals in a source file, apart from its tests and from patterns that only match an error.

    >>> code = 'fn f() {\\n  match g() { Err(E::A) => return Err(E::B), _ => x.ok_or(E::C)? }\\n}'
    >>> [(it.function, it.position, it.text) for it in refusals_in("f.rs", code)]
    [('f', (2, 35), 'Err(E::B)'), ('f', (2, 64), '.ok_or(E::C)')]
    >>> list(refusals_in("f.rs", 'fn f() { Err(HaltReason::internal("a bug")) }'))
    []
    """
    text = text.partition("#[cfg(test)]\nmod tests {")[0]
    for match in REFUSAL.finditer(text):
        offset = match.start()
        line_start = text.rfind("\n", 0, offset) + 1
        end = end_of_call(text, offset) if match[0].endswith(("(", "::")) else match.end()
        rest = re.match(r"[\s),]*(=>|=\s|if\b|\|)?", text[end:])
        is_pattern = rest[1] or re.search(r"matches!\(|\blet \S*$", text[line_start:offset])
        if is_pattern or text[line_start:offset].lstrip().startswith("//"):
            continue
        quoted = " ".join(text[offset:end].split())
        if NO_REFUSAL.search(quoted):
            continue
        if match[0].startswith(".ok_or"):
            if not text.startswith("?", end):
                continue
            offset, line_start = end, text.rfind("\n", 0, end) + 1
        elif match[0].startswith(".map_err"):
            offset, line_start = match.end(), text.rfind("\n", 0, match.end()) + 1
        function = re.findall(r"\bfn (\w+)", text[:offset])[-1]
        yield Refusal(file, (text.count("\n", 0, offset) + 1, offset - line_start + 1), function, quoted)


def all_refusals():
    paths = (path for name in CRATES for path in sorted((ROOT / "node" / name / "src").rglob("*.rs")))
    paths = (path for path in paths if not re.search(r"(tests|testing|fuzzing)\.rs$", path.name))
    return [it for path in paths for it in refusals_in(str(path.relative_to(ROOT)), path.read_text())]


def output_of(*command, **environment):
    result = subprocess.run(command, cwd=ROOT, env={**os.environ, **environment}, stdout=subprocess.PIPE, text=True)
    if result.returncode != 0:
        sys.exit(f"{result.stdout[-3000:]}\n{command[0]} {command[1]} has failed; see its messages above")
    return result.stdout


def build():
    """Compiles with coverage counters, and returns the paths of the simulator and of the tests."""
    target = Path(json.loads(output_of("cargo", "metadata", "--no-deps", "--format-version", "1"))["target_directory"])
    # Cargo keeps what a wrapper has compiled apart from the ordinary build, and shares the dependencies with it.
    wrapper = target / "coverage/rustc"
    if not wrapper.exists() or wrapper.read_text() != WRAPPER:
        wrapper.parent.mkdir(parents=True, exist_ok=True)
        wrapper.write_text(WRAPPER)
        wrapper.chmod(0o755)
    packages = [f"--package=althing-{name}" for name in [*CRATES, "sim"]]
    messages = output_of(
        *("cargo", "build", *packages, "--bins", "--tests", "--message-format", "json-render-diagnostics"),
        RUSTC_WORKSPACE_WRAPPER=str(wrapper),
    )
    programs = [it for it in map(json.loads, messages.splitlines()) if it.get("executable")]
    simulator = next(it["executable"] for it in programs if not it["profile"]["test"])
    # The next ordinary build replaces the program under its usual name.
    return shutil.copy(simulator, wrapper.parent), [it["executable"] for it in programs if it["profile"]["test"]]


def reached(refusals, programs, profiles, tools):
    """Returns the refusals that have run according to the profiles in a folder."""
    merged = profiles / "merged"
    output_of(tools / "llvm-profdata", "merge", "--sparse", "--output", merged, *profiles.glob("*.profraw"))
    objects = [f"--object={program}" for program in programs]
    report = output_of(tools / "llvm-cov", "export", "--skip-expansions", "--skip-functions", f"--instr-profile={merged}", *objects)
    segments = {str((ROOT / it["filename"]).resolve()): it["segments"] for it in json.loads(report)["data"][0]["files"]}

    def has_run(refusal):
        # A segment is [line, column, count, has a count, …]. Punctuation between two regions has none of its own.
        counted = [it for it in segments.get(str(ROOT / refusal.file), []) if it[3]]
        index = bisect.bisect_right(counted, refusal.position, key=lambda it: tuple(it[:2]))
        return index > 0 and counted[index - 1][2] > 0

    return set(filter(has_run, refusals))


def run_seeds(simulator, options, profiles):
    # Threads would contend for the counters, so each processor gets a process.
    environment = {**os.environ, "LLVM_PROFILE_FILE": f"{profiles}/%p.profraw"}
    count = os.cpu_count()
    bounds = [options.first_seed + options.seeds * index // count for index in range(count + 1)]
    commands = [[simulator, "--threads=1", f"--seeds={first}..{end}"] for first, end in zip(bounds, bounds[1:])]
    processes = [subprocess.Popen(it, env=environment, stdout=subprocess.PIPE, text=True) for it in commands]
    outputs = [it.communicate()[0] for it in processes]
    if failed := [output for it, output in zip(processes, outputs) if it.returncode != 0]:
        sys.exit(failed[0])


def explains(entry, refusal):
    return f"{refusal.file} {refusal.function}" in entry["places"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("tools", type=Path, nargs="?", help="the folder with llvm-cov and llvm-profdata of the compiler's LLVM")
    parser.add_argument("--check", action="store_true", help="only check that every place in the table still has a refusal")
    parser.add_argument("--first-seed", type=int, default=0, help="the first seed (default: 0)")
    parser.add_argument("--seeds", type=int, default=2000, help="the number of seeds (default: 2000)")
    options = parser.parse_args()
    refusals = all_refusals()
    entries = tomllib.loads(TABLE.read_text())["unreached"]
    for place in (place for entry in entries for place in entry["places"]):
        if not any(explains({"places": [place]}, it) for it in refusals):
            sys.exit(f"there is no refusal in `{place}`; update {TABLE}")
    if options.check:
        return
    if not options.tools:
        parser.error("name the folder of LLVM's tools, or run make test-full PART=refusals")
    simulator, tests = build()
    with tempfile.TemporaryDirectory() as of_seeds, tempfile.TemporaryDirectory() as of_tests:
        for test in tests:
            output_of(test, "--quiet", "--skip", "seeds::", "--skip", "long::", LLVM_PROFILE_FILE=f"{of_tests}/%p.profraw")
        by_tests = reached(refusals, tests, Path(of_tests), options.tools)
        run_seeds(simulator, options, of_seeds)
        by_seeds = reached(refusals, [simulator], Path(of_seeds), options.tools)
    faults = 0
    for refusal in (it for it in refusals if it not in by_seeds):
        is_explained = any(explains(entry, refusal) for entry in entries)
        lacks = [what for what, has in [("a test", refusal in by_tests), ("a reason", is_explained)] if not has]
        faults += bool(lacks)
        verdict = f"LACKS {' and '.join(lacks)}" if lacks else "tested"
        print(f"{refusal.file}:{refusal.position[0]} {refusal.function}: {refusal.text[:70]}: {verdict}")
    print(f"{options.seeds} seeds reach {len(by_seeds)} of {len(refusals)} refusals ({100 * len(by_seeds) // len(refusals)} %)")
    if faults:
        sys.exit(f"{faults} refusals need a fault that reaches them, or a test and an entry in {TABLE}; delete those that cannot occur")


if __name__ == "__main__":
    main()
