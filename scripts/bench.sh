#!/usr/bin/env bash
# Installs and builds what one part of the benchmarks needs, and runs it.
#
#   scripts/bench.sh PART [OPTION…]   bench/README.md lists the parts, `althing-bench --help` the options
#
# The measured programs, and the client that shares their cores, get the release profile with the ready-made RocksDB. The others are development builds,
# which share their dependencies with `make up` (ADR 0031).
set -euo pipefail
source "$(dirname "$0")/common.sh"
cd "$root"

# Runs the end-to-end cases with their bounds on time enforced (e2e/src/wait.rs). One kind's miss does not hide the others' figures.
pauses() {
  local kind code=0
  require_root 'bench PART=pauses'
  require_full_run 'bench PART=pauses'
  export ALTHING_E2E_BOUNDS=1
  [ $# -eq 0 ] || exec scripts/e2e.sh all "$@"
  for kind in local install cluster; do scripts/e2e.sh "$kind" || code=$?; done
  exit "$code"
}

part=${1:-}
# Package and program.
node=althing-node=althing-node cli=althing-local=althing bench=althing-bench=althing-bench operator=althing-operator=althing-operator
# The Cargo features of the measured programs.
features=
case $part in
  pauses) pauses "${@:2}" ;;
  throughput | latency | idle | memory | disk | restart | attacks | wan | sealers | compare) needs=(npm) measured=("$node" "$bench") drivers=("$cli") ;;
  stores) needs=(npm postgres mongodb) measured=("$node" "$bench") drivers=("$cli") features=mongodb ;;
  peers) needs=(npm peers) measured=("$node" "$bench") drivers=("$cli") ;;
  scale) needs=(cluster scale) measured=("$operator") drivers=("$bench") ;;
  # These run the measured code inside althing-bench.
  gas | select | parallel) needs=() measured=("$bench") drivers=() ;;
  all) needs=(npm peers) measured=("$node" "$bench") drivers=("$cli") ;;
  *) echo "bench.sh: unknown part '$part'; bench/README.md lists the parts" >&2 && exit 2 ;;
esac
[[ $* != *--hsm-ms* ]] || needs+=(softhsm) measured+=(althing-signer=althing-signer)

[ "${2:-}" != --help ] || { scripts/setup.sh build && exec cargo run --quiet --package althing-bench -- --help; }

target=$(realpath -m "$programs/..")
# Links to this part's programs, so that a build of the other profile is never run by mistake.
export ALTHING_BIN=$target/bench/$part
export ALTHING_NODE_BINARY=$ALTHING_BIN/althing-node

# build PROFILE FOLDER FEATURES PACKAGE=PROGRAM… builds the programs in one run of Cargo, and links them.
build() {
  local profile=$1 folder=$2 program options=(--features "$3")
  shift 3
  for program in "$@"; do
    options+=(--package "${program%%=*}" --bin "${program#*=}")
    ln -s "$target/$folder/${program#*=}" "$ALTHING_BIN"
  done
  cargo build --locked --profile "$profile" "${options[@]}"
}

# Builds the node and the command line of another commit into the folder $base, unless they are there already.
build_base() {
  [ ! -x "$base/althing-node" ] || return 0
  rm -rf "$base"
  mkdir -p "$base/source"
  # All bases share one folder for their builds, so that the dependencies are compiled once. Cargo tells the commits' own
  # files apart only by their times, which tar therefore sets to now. The command line is not measured.
  local built=$cache/bench/target
  git archive "$commit" | tar -x --touch -C "$base/source"
  cp -a .cargo "$base/source/"
  (cd "$base/source" && CARGO_TARGET_DIR=$built cargo build --locked --release \
    --config profile.release.package.althing-local.opt-level=0 \
    --package althing-local --bin althing --package althing-node --bin althing-node)
  cp "$built/release/althing" "$built/release/althing-node" "$base"
  rm -rf "$base/source"
}

if [ "$part" = compare ]; then
  commit=$(git rev-parse --quiet --verify "${BASE:-}^{commit}") ||
    { echo "bench.sh: BASE='${BASE:-}' is no commit; name the one to compare with, as in: make bench PART=compare BASE=main" >&2 && exit 2; }
  base=$cache/bench/$commit
  set -- "$@" --base "$base"
fi

scripts/setup.sh build "${needs[@]}"
[ "$part" != compare ] || step "optimised build of commit $commit" build_base
rm -rf "$ALTHING_BIN"
mkdir -p "$ALTHING_BIN"
[ ${#drivers[@]} -eq 0 ] || step "development build of ${drivers[*]#*=}" build dev debug '' "${drivers[@]}"
step "optimised build of ${measured[*]#*=}" build release release "$features" "${measured[@]}"
"$ALTHING_BIN/althing-bench" "$@"
