#!/usr/bin/env python3
"""Runs `cargo build` and shows how much is done and how long it will still take.

    scripts/build.py -p althing-cli -p althing-node

Cargo counts crates, but one takes 30 seconds and another a tenth of one. `build_seconds.tsv` has the processor seconds of each
package that takes more than one, from `cargo build --timings` on one machine; `build.py --table FILE.html` writes it anew.
The speed of this machine is what has been done so far divided by the time it took.
"""

import json
import os
import re
import subprocess
import sys
import threading
import time

TABLE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "build_seconds.tsv")
# Seconds of a package that is not in the table.
SMALL = 0.5
# The reference machine's speed counts as if it had been seen for this long: the first crates alone say little.
TRUST = 15.0
# The table is of a build with the ready-made RocksDB, which scripts/rocksdb.sh puts here. Without it, its C++ takes so many seconds.
ROCKSDB = os.path.join(os.path.dirname(TABLE), "..", ".cargo", "rocksdb")
ROCKSDB_SECONDS = 1500.0


def seconds_of(table, package):
    return table.get(package, SMALL)


def seconds_left(done, total, elapsed, cores):
    """Seconds until `total` processor seconds of the table are done, after `done` of them took `elapsed` seconds.

    >>> round(seconds_left(done=0, total=400, elapsed=0, cores=2))
    200
    >>> round(seconds_left(done=100, total=400, elapsed=200, cores=2))
    496
    >>> round(seconds_left(done=400, total=400, elapsed=200, cores=2))
    0
    """
    speed = (done + cores * TRUST) / (elapsed + TRUST)
    return max(total - done, 0) / speed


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
        table = {name: float(seconds) for name, seconds in rows}
    if not os.path.isdir(ROCKSDB) and "ROCKSDB_LIB_DIR" not in os.environ:
        table["librocksdb-sys"] = ROCKSDB_SECONDS
    return table


def write_table(report):
    """Writes the table from the HTML report of `cargo build --timings`."""
    with open(report, encoding="utf-8") as file:
        units = json.loads(re.search(r"const UNIT_DATA = (\[.*?\]);\n", file.read(), re.DOTALL).group(1))
    seconds = {}
    for unit in units:
        seconds[unit["name"]] = seconds.get(unit["name"], 0) + unit["duration"]
    with open(TABLE, "w", encoding="utf-8") as file:
        file.write("# Processor seconds of a package, where there are more than one. Written by build.py --table.\n")
        for name, spent in sorted(seconds.items()):
            if spent >= 1:
                file.write(f"{name}\t{spent:.1f}\n")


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


class Progress:
    """Prints one line that changes on a terminal, and one line every half minute elsewhere."""

    def __init__(self, names, table):
        self.table, self.waiting = table, set(names)
        self.total = sum(seconds_of(table, name) for name in names)
        self.done, self.started, self.told = 0.0, time.monotonic(), 0.0
        self.is_terminal = sys.stderr.isatty()
        self.lock = threading.Lock()

    def finished(self, package, is_fresh):
        if package not in self.waiting:
            return
        self.waiting.remove(package)
        seconds = seconds_of(self.table, package)
        if is_fresh:
            self.total -= seconds
        else:
            self.done += seconds

    def show(self):
        elapsed = time.monotonic() - self.started
        if elapsed < 2 or elapsed - self.told < (1 if self.is_terminal else 30):
            return
        self.told = elapsed
        left = in_words(seconds_left(self.done, self.total, elapsed, os.cpu_count() or 1))
        text = f"    {100 * self.done / max(self.total, 1):3.0f} % built, about {left} left"
        with self.lock:
            print(f"\r\033[K{text}" if self.is_terminal else text, end="" if self.is_terminal else "\n", file=sys.stderr, flush=True)

    def clear(self):
        if self.is_terminal:
            print("\r\033[K", end="", file=sys.stderr, flush=True)

    def pass_on(self, lines):
        """Cargo's own words, without a line for each crate."""
        for line in lines:
            if not re.match(r" *(Compiling|Fresh|Downloaded|Downloading|Finished) ", line):
                with self.lock:
                    self.clear()
                    print(line, end="", file=sys.stderr, flush=True)


def build(arguments):
    progress = Progress(packages(arguments), read_table())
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
            if message["reason"] == "compiler-artifact" and message["target"]["kind"] != ["custom-build"]:
                # `…/crate#name@1.0.0`, or `…/name#1.0.0` where folder and package have the same name.
                place, _, package = message["package_id"].partition("#")
                name = package.partition("@")[0] if "@" in package else place.rpartition("/")[2]
                progress.finished(name, message["fresh"])
        ended.set()
        clock.join()
        others.join()
        progress.clear()
    return cargo.returncode


if __name__ == "__main__":
    if sys.argv[1:2] == ["--table"]:
        write_table(sys.argv[2])
    else:
        try:
            sys.exit(build(sys.argv[1:]))
        except KeyboardInterrupt:
            sys.exit(130)
