#!/usr/bin/env bash
# Builds docs/ as a book in target/book. The book needs no network: it includes the library that draws its diagrams.
set -euo pipefail
source "$(dirname "$0")/../common.sh"
cd "$root"

scripts/setup.sh book
"$cache/cluster/bin/mdbook" build docs
cp "$cache/mermaid-11.12.0/dist/mermaid.tiny.js" target/book/mermaid.js
cp "$cache/mermaid-11.12.0/LICENSE" target/book/mermaid.LICENSE
