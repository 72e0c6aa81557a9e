#!/usr/bin/env bash
# What guards the product, in the order in which it is cheapest to fail.
#
# All cargo commands name the whole workspace, which has the features that `make up` compiled with: features.py holds them to it.
set -euo pipefail
source "$(dirname "$0")/common.sh"
cd "$root"

# The tests that need programs of others: peers.sh runs them.
of_peers='sm_interop pki_peers'

# These compute for minutes, so they run beside the end-to-end cases, which mostly wait.
computing_tests() {
  cargo test --package althing-operator --package althing-sim --test it --test it_sm &&
    "$programs/althing-sim" --seeds "0..${SEEDS:-2000}"
}
export -f computing_tests
export programs

# Every other integration test.
integration_tests() {
  local name names=()
  for name in $(cargo metadata --no-deps --format-version 1 | python3 -c '
import json, sys
packages = json.load(sys.stdin)["packages"]
print(*sorted({target["name"] for package in packages if package["name"] not in ("althing-e2e", "althing-operator", "althing-sim")
              for target in package["targets"] if "test" in target["kind"]} - set(sys.argv[1].split())))' "$of_peers"); do
    names+=(--test "$name")
  done
  cargo test --workspace --exclude althing-operator --exclude althing-sim "${names[@]}"
}

scripts_of_python() {
  python3 -m doctest scripts/build.py
  scripts/features.py
}

step 'what compiling needs' scripts/setup.sh packages build
begin 'clients, programs of the cluster and of its checks' scripts/setup.sh clients cluster kube-checks
step 'checks of dependencies' scripts/setup.sh checks
step 'formatting' cargo fmt --all --check
step 'scripts, features' scripts_of_python
step "the fuzzer's lock file" cargo tree --locked --depth 0 --manifest-path fuzz/Cargo.toml
step 'licences and sources of dependencies' scripts/supply_chain.sh deny
step 'known vulnerabilities of dependencies' scripts/supply_chain.sh audit
step 'build' scripts/build.py --workspace
step 'lints' cargo clippy --workspace --all-targets -- -D warnings
step 'documentation' env RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps --quiet
# All at once, so that no later step waits for Cargo's lock.
step 'tests are compiled' cargo test --workspace --lib --bins --tests --no-run --quiet
step 'unit tests' cargo test --workspace --lib --bins
step 'examples in the documentation' cargo test --workspace --doc
begin 'integration tests of operator and simulator, and its seeds' bash -c computing_tests
step 'integration tests' integration_tests
step 'end-to-end: clients and faults, on processes' scripts/e2e.sh local
finish
step 'charts, kustomizations, GitOps examples, alerts, dashboards' scripts/charts.sh
step 'end-to-end: ways to install' scripts/e2e.sh install
finish
step 'end-to-end: on a cluster' scripts/e2e.sh cluster
due=$(scripts/peers.sh due)
for peer in $due; do
  step "programs of others ($peer), whose subject has changed" scripts/peers.sh "$peer"
done
