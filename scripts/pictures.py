#!/usr/bin/env python3
"""Draws the README's pictures into docs/images/.

    scripts/pictures.py recording PROGRAMS   runs the sample with `althing` and `althing-node` of that folder, on the default ports
    scripts/pictures.py chart                reads the output of `make bench PART=peers` from standard input

Both have their own background, so that they are readable on light and dark pages.
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
from html import escape
from itertools import groupby
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
BACKGROUND, BORDER, TEXT, DIM, ACCENT = "#161b22", "#444c56", "#e6edf3", "#9aa5b1", "#56d4a0"
WIDTH, MARGIN, LINE = 900, 20, 17
# A comment, the command, and a pattern for the lines of its output that are shown. An ellipsis replaces the others.
STEPS = [
    ("Start four agencies, six nodes and two groups", "althing up -f consortium", r"GROUP |\d "),
    ("Send a transaction", "curl -s --json @first-transaction.json http://127.0.0.1:8545/group/1", ""),
    (
        "Declare node-5 a sealer of group 2; the committee votes",
        "echo '  agreed: {members: [{node: node-5, role: Sealer, change: 1}]}' >>consortium/groups.yaml",
        "",
    ),
    ("", "althing up -f consortium", r"agency-. votes[^;]*$"),
    ("", "althing status", ""),
]


def write_svg(name, height, style, elements):
    frame = f'<rect x=".5" y=".5" width="{WIDTH - 1}" height="{height - 1}" rx="8" fill="{BACKGROUND}" stroke="{BORDER}"/>'
    head = f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}">'
    (ROOT / "docs/images" / name).write_text("\n".join([head, f"<style>{style}</style>", frame, *elements, "</svg>\n"]), encoding="utf-8")


def text(x, y, content, colour=TEXT, attributes=""):
    return f'<text x="{x}" y="{y}" fill="{colour}"{attributes}>{escape(content, quote=False)}</text>'


def run_steps(programs):
    """Returns the output of each step, from a consortium in a temporary folder."""
    with tempfile.TemporaryDirectory() as home:
        shutil.copytree(ROOT / "deploy/samples/four-agencies", f"{home}/consortium")
        shutil.copy(ROOT / "deploy/samples/first-transaction.json", home)
        environment = {"HOME": home, "PATH": f"{Path(programs).resolve()}:{os.environ['PATH']}", "LANG": "C.UTF-8"}

        def run(command):
            shell = ["bash", "-o", "pipefail", "-c", f"exec 2>&1; {command}"]
            ended = subprocess.run(shell, cwd=home, env=environment, stdout=subprocess.PIPE, text=True, check=False)
            if ended.returncode != 0:
                sys.exit(f"{ended.stdout}`{command}` failed; if the sample runs already, stop it with `make down`")
            return ended.stdout.replace(home, "~")

        try:
            return [run(command) for _, command, _ in STEPS]
        finally:
            run("althing down")


def shorten(output, shown):
    for is_shown, lines in groupby(output.splitlines(), lambda line: bool(re.match(shown, line))):
        yield from lines if is_shown else ["…"]


def recording(programs):
    elements, y = [], MARGIN - 5
    for number, ((comment, command, shown), output) in enumerate(zip(STEPS, run_steps(programs))):
        lines = [("", DIM)] * bool(comment and number) + [(f"# {comment}", DIM)] * bool(comment)
        lines += [(f"$ {command}", ACCENT), *((line, TEXT) for line in shorten(output, shown))]
        for line, colour in lines:
            y += LINE
            elements.append(text(MARGIN, y, line, colour, ' xml:space="preserve"'))
    style = "text{font:11.5px ui-monospace,Menlo,Consolas,'DejaVu Sans Mono',monospace;white-space:pre}"
    write_svg("terminal.svg", y + MARGIN, style, elements)


def chart():
    output = ""
    for line in sys.stdin:
        print(line, end="", flush=True)
        output += line

    def find(pattern):
        found = re.search(pattern, output, re.M)
        return found[1] if found else sys.exit(f"the benchmark printed no line like {pattern}; the chart is unchanged")

    ours = int(find(r"^throughput +transfers included a second +(\d+)"))
    theirs = int(find(r"^peers +geth: transfers included a second +(\d+)"))
    machine = find(r"^machine +(.+?)(?: before)?$")
    bars = [("Althing, PBFT", ours, ACCENT), (f"geth {find(r'^peers +geth ([0-9.]+):')}, Clique", theirs, DIM)]
    elements = [text(MARGIN, 36, "ERC-20 transfers a second, four nodes on one machine", attributes=' font-weight="600"')]
    for row, (name, value, colour) in enumerate(bars):
        y, length = 56 + 42 * row, round(600 * value / max(ours, theirs))
        elements.append(text(MARGIN, y + 21, name))
        elements.append(f'<rect x="200" y="{y}" width="{length}" height="30" rx="3" fill="{colour}"/>')
        elements.append(text(210 + length, y + 21, f"{value:,}"))
    elements.append(text(MARGIN, 158, f"make bench PART=peers · {machine}", DIM, ' font-size="13"'))
    write_svg("throughput.svg", 176, "svg{font:16px system-ui,Helvetica,Arial,sans-serif}", elements)


if __name__ == "__main__":
    match sys.argv[1:]:
        case ["recording", folder]:
            recording(folder)
        case ["chart"]:
            chart()
        case _:
            sys.exit(__doc__)
