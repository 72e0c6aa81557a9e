#!/usr/bin/env bash
# The two tiers of checks and tests, the fastest first.
#
#   scripts/test.sh test       for every change: of the end-to-end cases, those in e2e/fast-tier.txt
#   scripts/test.sh test-full  all of them, the modules `long` of integration tests, the documentation, 20,000 random blocks in parallel, and programs of others that take long to build
#
# Every selection of packages has the features that `make up` compiled with: features.py checks it.
set -euo pipefail
source "$(dirname "$0")/common.sh"
cd "$root"

# These packages' tests compute for minutes, so they run beside the end-to-end cases, which often wait.
computing='althing-operator althing-sim'

# integration_tests computing|others runs the integration tests of those packages, but for the end-to-end cases and those of `third_parties`.
integration_tests() {
  local options
  options=$(cargo metadata --no-deps --format-version 1 | python3 -c '
import json, sys
which, computing = sys.argv[1], sys.argv[2].split()
names = set()
for package in json.load(sys.stdin)["packages"]:
    if package["name"] != "althing-e2e" and (package["name"] in computing) == (which == "computing"):
        print("--package", package["name"])
        names |= {target["name"] for target in package["targets"] if "test" in target["kind"]}
for name in sorted(names - {"sm_interop", "pki_peers", "mongodb"}):
    print("--test", name)' "$1" "$computing") || return
  # shellcheck disable=SC2086 # a word each
  cargo test $options -- $skipped
}

# The simulator's own tests have run the seeds before these.
computing_tests() {
  integration_tests computing && "$programs/althing-sim" --seeds 2000..2100 &&
    "$programs/althing-sim" --protocol raft --seeds 2000..2100 &&
    "$programs/althing-sim" --protocol aura --seeds 2000..2050
}
export -f integration_tests computing_tests
export programs computing skipped

scripts_of_python() {
  python3 -m doctest scripts/build.py scripts/cycles.py scripts/prose.py scripts/references.py scripts/settings.py
  scripts/features.py
}

third_parties() {
  scripts/setup.sh sm-peers helm3 mongodb
  cargo test --workspace --test sm_interop --test pki_peers --test mongodb
  scripts/charts.sh helm3
  scripts/e2e.sh helm3
  scripts/e2e.sh flux
}

slowest_cases() {
  [ ! -s "$ALTHING_E2E_TIMES" ] || printf '\n=== the 20 slowest cases\n'
  sort -rn "$ALTHING_E2E_TIMES" | awk 'NR <= 20 { printf "%6d s  %s\n", $1, $2 }'
  rm "$ALTHING_E2E_TIMES"
}

tier=${1:-}
case $tier in
  test) cases='scripts/e2e.sh fast' skipped='--skip long::' ;;
  test-full) cases=scripts/e2e.sh skipped='' && export ALTHING_PARALLEL_BLOCKS=20000 ;;
  *) echo "test.sh: expected test or test-full, found '$tier'" >&2 && exit 2 ;;
esac
require_full_run "$tier"
ALTHING_E2E_TIMES=$(mktemp)
export ALTHING_E2E_TIMES
trap 'slowest_cases; ended' EXIT

step 'build prerequisites' scripts/setup.sh packages postgres build
begin 'install clients, cluster programs and chart tools' 19 scripts/setup.sh clients cluster kube-checks
step 'install the dependency checkers' scripts/setup.sh checks
step 'formatting' cargo fmt --all --check
step 'comments, pages and names of tests' scripts/prose.py
step 'references to pages' scripts/references.py
step 'unused settings' scripts/settings.py
step 'import cycles' scripts/cycles.py
step "the fuzzer's lock file" cargo tree --locked --depth 0 --manifest-path fuzz/Cargo.toml
step 'licences and sources of dependencies' scripts/supply_chain.sh deny
step 'known vulnerabilities of dependencies' scripts/supply_chain.sh audit
step 'build' scripts/build.py --workspace
step 'lints' cargo clippy --workspace --all-targets -- -D warnings
if [ "$tier" = test-full ]; then
  step 'documentation of the crates' env RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps --quiet
  step 'the book' make --no-print-directory book
fi
# All at once, so that no later step waits for Cargo's lock.
step 'compile the tests' cargo test --workspace --lib --bins --tests --no-run --quiet
finish
begin 'charts, GitOps examples, alerts, dashboards; end-to-end: installation methods' 3 bash -c "scripts/charts.sh && $cases install"
step 'doctests of scripts, shared Cargo features' scripts_of_python
step 'unit tests' cargo test --workspace --lib --bins
step 'examples in the documentation' cargo test --workspace --doc
begin 'integration tests of operator and simulator, and its seeds' 19 bash -c computing_tests
step 'integration tests' integration_tests others
step 'end-to-end: clients and faults, on processes' $cases local
finish
step 'end-to-end: on a cluster' $cases cluster
finish
[ "$tier" = test ] || step 'third-party programs: OpenSSL 4, Tongsuo, gmsm, MongoDB, Helm 3, Flux' third_parties
say "make $tier passed in $SECONDS s"
