#!/usr/bin/env python3
"""Runs `cargo build` and shows how much is done and how long it will still take.

    scripts/build.py -p althing-local -p althing-node

Cargo counts crates, but one takes 30 seconds and another a tenth of one. `build_seconds.tsv` has the processor seconds of each
package that takes more than one, from `cargo build --timings` on one machine; `build.py --table FILE.html…` writes it anew.
The speed of this machine is what has been done so far divided by the time it took.
"""

import json
import os
import re
import subprocess
import sys
import threading
import time
from collections import Counter

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
TABLE = os.path.join(ROOT, "scripts", "build_seconds.tsv")
# The mean seconds of a package that is not in the table.
SMALL = 0.35
# The reference machine's speed counts as if it had been seen for this long: the first crates alone say little.
TRUST = 15.0
# The table is of a build with the ready-made RocksDB, which scripts/setup/rocksdb.sh puts here. Without it, its C++ takes so many seconds.
ROCKSDB = os.path.join(ROOT, ".cargo", "rocksdb")
ROCKSDB_SECONDS = 1500.0
# Its build script compiles the C++ files on all cores that nothing else uses.
ROCKSDB_PACKAGE = "librocksdb-sys"


class Estimate:
    """The work of a build in seconds of the table, and the time that its rest needs. Times are seconds since the build began.

    The table gives a package's seconds and the number of its units: Cargo reports each compiled library and each program as one.

    >>> table = {"syn": (20, 2), "tokio": (40, 1), "ours": (140, 1)}
    >>> build = Estimate(table, table, cores=1)
    >>> build.at(0)
    (0.0, 200.0)

    One of two units is half a package, and a crate counts while it is compiled:

    >>> build.finished("syn", 10, is_fresh=False)
    >>> build.started("tokio", 10)
    >>> build.at(30)
    (0.15, 170.0)

    A slow machine needs longer for the rest, and more cores do not shorten the longest crate:

    >>> build.finished("tokio", 130, is_fresh=False)
    >>> round(build.at(130)[1])
    344
    >>> build = Estimate(table, table, cores=16)
    >>> for name in table: build.started(name, 0)
    >>> build.at(0)
    (0.0, 140.0)

    RocksDB from source takes the time that the others leave:

    >>> table = {"tokio": (100, 1), ROCKSDB_PACKAGE: (1500, 1)}
    >>> build = Estimate(table, table, cores=2)
    >>> for name in table: build.started(name, 0)
    >>> build.paused(ROCKSDB_PACKAGE)
    >>> build.finished("tokio", 100, is_fresh=False)
    >>> build.at(600)
    (0.75, 200.0)
    """

    def __init__(self, names, table, cores):
        self.cores, self.done, self.running = cores, 0.0, {}
        # A container's quota or CARGO_BUILD_JOBS can allow fewer than the machine has cores.
        self.jobs = 1
        self.unit_seconds, self.units_left = {}, {}
        for name in names:
            seconds, self.units_left[name] = table.get(name, (SMALL, 1))
            self.unit_seconds[name] = seconds / self.units_left[name]
        # Seconds of the crates that were timed here, and their seconds in the table.
        self.timed_here = self.timed_there = TRUST

    def started(self, package, now):
        if self.units_left.get(package):
            self.running[package] = now
            self.jobs = min(max(self.jobs, len(self.running)), self.cores)

    def paused(self, package):
        """Its build script is compiled. Cargo does not say when the crate itself begins."""
        if package != ROCKSDB_PACKAGE:
            self.running.pop(package, None)

    def finished(self, package, now, is_fresh):
        started = self.running.pop(package, None)
        if not self.units_left.get(package):
            return
        self.units_left[package] -= 1
        if not is_fresh:
            self.done += self.unit_seconds[package]
        if started is not None and package != ROCKSDB_PACKAGE:
            self.timed_here += now - started
            self.timed_there += self.unit_seconds[package]

    def at(self, now):
        """The share of the work that is done, and the seconds that are left."""
        slowness = self.timed_here / self.timed_there
        begun = {name: min((now - started) / slowness, self.unit_seconds[name]) for name, started in self.running.items()}
        if ROCKSDB_PACKAGE in begun:
            unexplained = now * self.jobs / slowness - self.done - sum(begun.values())
            begun[ROCKSDB_PACKAGE] = min(begun[ROCKSDB_PACKAGE] + max(unexplained, 0), self.unit_seconds[ROCKSDB_PACKAGE])
        rest = {name: units * self.unit_seconds[name] - begun.get(name, 0) for name, units in self.units_left.items()}
        longest = max((seconds for name, seconds in rest.items() if name != ROCKSDB_PACKAGE), default=0)
        done = self.done + sum(begun.values())
        left = sum(rest.values())
        speed = (done + self.jobs * TRUST) / (now + TRUST)
        return done / max(done + left, 1), max(left / speed, longest * slowness)


def in_words(seconds):
    """A duration as a person says it.

    >>> [in_words(seconds) for seconds in (0, 14, 50, 100, 400)]
    ['a few seconds', '20 s', '50 s', '2 min', '7 min']
    """
    if seconds < 8:
        return "a few seconds"
    if seconds < 90:
        return f"{int(-(-seconds // 10)) * 10} s"
    return f"{round(seconds / 60)} min"


def read_table():
    with open(TABLE, encoding="utf-8") as lines:
        rows = (line.split("\t") for line in lines if not line.startswith("#"))
        table = {name: (float(seconds), int(units)) for name, seconds, units in rows}
    if not os.path.isdir(ROCKSDB) and "ROCKSDB_LIB_DIR" not in os.environ:
        table[ROCKSDB_PACKAGE] = (ROCKSDB_SECONDS, 1)
    return table


def write_table(reports):
    """Writes the table from HTML reports of `cargo build --timings` that together built everything once."""
    seconds, units = Counter(), Counter()
    for report in reports:
        with open(report, encoding="utf-8") as file:
            for unit in json.loads(re.search(r"const UNIT_DATA = (\[.*?\]);\n", file.read(), re.DOTALL).group(1)):
                seconds[unit["name"]] += unit["duration"]
                # A report also lists what an earlier build had compiled, with no duration.
                units[unit["name"]] += unit["duration"] > 0 and "build-script" not in unit["target"]
    with open(TABLE, "w", encoding="utf-8") as file:
        file.write("# Package, processor seconds where there are more than one, units. Written by build.py --table.\n")
        for name, spent in sorted(seconds.items()):
            if spent >= 1 and units[name]:
                file.write(f"{name}\t{spent:.1f}\t{units[name]}\n")


def packages(selection):
    """The names of all packages that these -p options need."""
    command = ["cargo", "tree", "--locked", "--edges=normal,build", "--prefix=none", "--format={p}", *selection]
    # It fetches what is missing first, with a line for each crate.
    notice = threading.Timer(3, print, ["    fetching the tool chain and crates that are missing"], {"file": sys.stderr})
    notice.start()
    ended = subprocess.run(command, capture_output=True, text=True, check=False)
    notice.cancel()
    if ended.returncode != 0:
        sys.exit(ended.stderr)
    return {line.split()[0] for line in ended.stdout.splitlines() if line}


def compiled_before():
    """The names of the project's crates of which the compiler has kept parts. Their next build takes an unknown fraction of the table's time."""
    kept = os.path.join(os.environ.get("CARGO_TARGET_DIR", os.path.join(ROOT, "target")), "debug", "incremental")
    return {name.rpartition("-")[0].replace("_", "-") for name in os.listdir(kept)} if os.path.isdir(kept) else set()


class Progress:
    """Prints one line that changes on a terminal, and one line every half minute elsewhere."""

    def __init__(self, estimate, compiled):
        self.compiled, self.is_again = compiled, False
        self.estimate, self.began, self.told = estimate, time.monotonic(), 0.0
        self.is_terminal = sys.stderr.isatty()
        self.lock = threading.Lock()

    def elapsed(self):
        return time.monotonic() - self.began

    def show(self):
        elapsed = self.elapsed()
        if elapsed < 2 or elapsed - self.told < (1 if self.is_terminal else 30):
            return
        self.told = elapsed
        with self.lock:
            share, left = self.estimate.at(elapsed)
            text = f"    {100 * share:3.0f} % built, about {in_words(left)} left"
            if self.is_again:
                text = f"    building what has changed, for {elapsed:.0f} s now"
            print(f"\r\033[K{text}" if self.is_terminal else text, end="" if self.is_terminal else "\n", file=sys.stderr, flush=True)

    def clear(self):
        if self.is_terminal:
            print("\r\033[K", end="", file=sys.stderr, flush=True)

    def pass_on(self, lines):
        """Cargo's own words, without a line for each crate."""
        for line in lines:
            # CARGO_TERM_COLOR=always colours them.
            plain = re.sub(r"\033\[[0-9;]*m", "", line)
            with self.lock:
                if compiling := re.match(r" *Compiling (\S+) ", plain):
                    self.estimate.started(compiling[1], self.elapsed())
                    self.is_again |= compiling[1] in self.compiled
                elif not re.match(r" *(Fresh|Downloaded|Downloading|Finished) ", plain):
                    self.clear()
                    print(line, end="", file=sys.stderr, flush=True)

    def count(self, artifact):
        # `…/crate#name@1.0.0`, or `…/name#1.0.0` where folder and package have the same name.
        place, _, package = artifact["package_id"].partition("#")
        name = package.partition("@")[0] if "@" in package else place.rpartition("/")[2]
        with self.lock:
            if artifact["target"]["kind"] == ["custom-build"]:
                self.estimate.paused(name)
            else:
                self.estimate.finished(name, self.elapsed(), artifact["fresh"])
                if artifact["fresh"]:
                    self.compiled.discard(name)


def build(arguments):
    progress = Progress(Estimate(packages(arguments), read_table(), os.cpu_count() or 1), compiled_before())
    command = ["cargo", "build", "--locked", "--message-format=json-render-diagnostics", *arguments]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as cargo:
        others = threading.Thread(target=progress.pass_on, args=(cargo.stderr,), daemon=True)
        others.start()
        ended = threading.Event()

        def tick():
            while not ended.wait(1):
                progress.show()

        clock = threading.Thread(target=tick, daemon=True)
        clock.start()
        for line in cargo.stdout:
            message = json.loads(line)
            if message["reason"] == "compiler-artifact":
                progress.count(message)
        ended.set()
        clock.join()
        others.join()
        progress.clear()
    return cargo.returncode


if __name__ == "__main__":
    if sys.argv[1:2] == ["--table"]:
        write_table(sys.argv[2:])
    else:
        try:
            sys.exit(build(sys.argv[1:]))
        except KeyboardInterrupt:
            sys.exit(130)
