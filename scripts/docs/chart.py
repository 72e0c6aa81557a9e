#!/usr/bin/env python3
"""Draws docs/images/throughput.svg from the output of `make bench PART=peers`, which it reads from standard input.

The chart has its own background, so that it is readable on light and dark pages.
"""

import re
import sys
from html import escape
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BACKGROUND, BORDER, TEXT, DIM, ACCENT = "#161b22", "#444c56", "#e6edf3", "#9aa5b1", "#56d4a0"
WIDTH = 900
MARGIN = 20


def write_svg(name, height, style, elements):
    frame = f'<rect x=".5" y=".5" width="{WIDTH - 1}" height="{height - 1}" rx="8" fill="{BACKGROUND}" stroke="{BORDER}"/>'
    head = f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{height}" viewBox="0 0 {WIDTH} {height}">'
    (ROOT / "docs/images" / name).write_text("\n".join([head, f"<style>{style}</style>", frame, *elements, "</svg>\n"]), encoding="utf-8")


def text(x, y, content, colour=TEXT, attributes=""):
    return f'<text x="{x}" y="{y}" fill="{colour}"{attributes}>{escape(content, quote=False)}</text>'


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
    machine = find(r"^machine +([^;\n]+)")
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
    chart()
