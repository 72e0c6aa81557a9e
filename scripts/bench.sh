#!/usr/bin/env bash
# A part of the benchmarks, with what it needs, on the programs of a release.
#
#   scripts/bench.sh PART [OPTION…]   bench/README.md lists the parts, `althing-bench --help` the options
set -euo pipefail
source "$(dirname "$0")/common.sh"
source "$(dirname "$0")/release.sh"
cd "$root"

part=$1
scripts/setup.sh build clients
case $part in all | crypto) scripts/setup.sh sm-peers ;; esac
case $part in all | peers) scripts/setup.sh peers ;; esac
case $part in scale) scripts/setup.sh cluster scale ;; esac
step 'release build' build_programs "${released[@]}" althing-bench=althing-bench
"$release_programs/althing-bench" "$@"
case $part in
  all | crypto)
    step 'handshake' build_release --package althing-sm-tls --example handshake_cost
    "$release_programs/examples/handshake_cost"
    ;;
esac
