#!/usr/bin/env bash
# Runs the two tiers of checks and tests.
#
#   scripts/test.sh test                the fast tier, for every change; it stops at the first failure
#   scripts/test.sh test-full [PART…]   the full tier, or the named parts of it; a failed part does not stop the others
#   scripts/test.sh parts               prints the name and description of each part, from scripts/test-parts.txt
#
# Every selection of packages has the features that `make up` compiled with: features.py checks it.
set -euo pipefail
source "$(dirname "$0")/common.sh"
cd "$root"

# The tests of these packages compute for minutes, so the fast tier runs them beside the end-to-end cases, which often wait.
computing='althing-planner althing-program-generator althing-sim'
# These test targets need third-party programs that take long to install. Only the part `third-party` runs them.
third_party_targets='sm_interop pki_peers mongodb'

# integration_tests computing|others [OPTION…] runs the integration tests of the packages in $computing, or of all others.
# It leaves out the end-to-end cases and $third_party_targets. The options go to the test programs.
integration_tests() {
  local selection
  selection=$(cargo metadata --no-deps --format-version 1 | python3 -c '
import json, sys
which, computing, left_out = sys.argv[1], sys.argv[2].split(), sys.argv[3].split()
names = set()
for package in json.load(sys.stdin)["packages"]:
    if package["name"] != "althing-e2e" and (package["name"] in computing) == (which == "computing"):
        print("--package", package["name"])
        names |= {target["name"] for target in package["targets"] if "test" in target["kind"]}
for name in sorted(names - set(left_out)):
    print("--test", name)' "$1" "$computing" "$third_party_targets") || return
  # shellcheck disable=SC2086 # a word each
  cargo test --no-fail-fast $selection -- "${@:2}"
}

# These seeds take about a minute on two cores. They are fixed, so that a commit always gives the same result.
computing_tests() {
  integration_tests computing "$@" && "$programs/althing-sim" --seeds 1000..1400
}
export -f integration_tests computing_tests
export programs computing third_party_targets

# check_sources step|try_step runs the static checks, each with that function.
check_sources() {
  step 'install the dependency checkers' scripts/setup.sh checks
  "$1" 'formatting' cargo fmt --all --check
  "$1" 'references to pages' scripts/check/references.py
  "$1" 'unused settings' scripts/check/settings.py
  "$1" "the simulator's mutants" scripts/check/mutants.py --check
  "$1" 'import cycles' scripts/check/cycles.py
  "$1" "the fuzzer's lock file" cargo tree --locked --depth 0 --manifest-path fuzz/Cargo.toml
  "$1" 'licences and sources of dependencies' scripts/check/supply_chain.sh deny
  "$1" 'known vulnerabilities of dependencies' scripts/check/supply_chain.sh audit
  "$1" 'doctests of scripts' python3 -m doctest scripts/build.py scripts/check/cycles.py scripts/check/references.py scripts/check/settings.py
  "$1" 'shared Cargo features' scripts/check/features.py
  "$1" 'lints' cargo clippy --workspace --all-targets -- -D warnings
}

# Compiles the programs and all tests at once, so that no later step waits for Cargo's lock.
compile() {
  step 'build' scripts/build.py --workspace
  step 'compile the tests' cargo test --workspace --lib --bins --tests --no-run --quiet
}

fast_tier() {
  step 'build prerequisites' scripts/setup.sh packages postgres build
  begin 'install clients, cluster programs and chart tools' 19 scripts/setup.sh clients cluster kube-checks
  check_sources step
  compile
  finish
  begin 'charts, GitOps examples, alerts, dashboards; end-to-end: installation methods' 3 \
    bash -c 'scripts/check/charts.sh && scripts/e2e.sh fast install'
  step 'unit tests' cargo test --workspace --lib --bins
  step 'examples in the documentation' cargo test --workspace --doc
  begin 'integration tests of operator and simulator, and its seeds' 19 bash -c 'computing_tests --skip long::'
  step 'integration tests' integration_tests others --skip long::
  # The case that kills nodes takes minutes with the 50 rounds that it has in the full tier.
  step 'end-to-end: clients and faults, on processes' env ALTHING_TORTURE_ROUNDS=8 scripts/e2e.sh fast local
  finish
  step 'end-to-end: on a cluster' scripts/e2e.sh fast cluster
  finish
}

# try_step NAME COMMAND… is like `step`, but only records a failure in $failed_steps, so that the following steps still run.
failed_steps=()
try_step() {
  step "$1" record_failure "$@"
}

record_failure() {
  "${@:2}" && return
  failed_steps+=("$1")
  say 'this step FAILED; the following steps still run' >&2
}

# Runs one part of the full tier. Each part installs what it needs, so that it can run on a machine of its own.
run_part() {
  step 'build prerequisites' scripts/setup.sh build
  case $1 in
    checks)
      check_sources try_step
      try_step 'documentation of the crates' env RUSTDOCFLAGS='-D warnings' cargo doc --workspace --no-deps --quiet
      step 'install the linter of workflows' scripts/setup.sh actionlint
      try_step 'workflows' "$cache/bin/actionlint"
      try_step 'the book' make --no-print-directory book
      step 'install the browser' scripts/setup.sh browser
      try_step "the book's search, diagrams and layout" node e2e/clients/browser/book.mjs target/book
      step 'install the chart tools' scripts/setup.sh cluster kube-checks helm3
      try_step 'charts, GitOps examples, alerts, dashboards' scripts/check/charts.sh
      try_step 'charts with Helm 3' scripts/check/charts.sh helm3
      ;;
    crates)
      step 'install the programs that the tests start' scripts/setup.sh packages postgres clients
      compile
      try_step 'unit tests' cargo test --no-fail-fast --workspace --lib --bins
      try_step 'examples in the documentation' cargo test --no-fail-fast --workspace --doc
      ALTHING_PARALLEL_BLOCKS=20000 try_step 'integration tests' integration_tests others
      try_step 'integration tests of operator and simulator, and its seeds' computing_tests
      ;;
    mutants) step 'planted bugs' scripts/check/mutants.py ;;
    specification)
      step "install Ethereum's executable specification" scripts/setup.sh specification
      step 'build the generator' cargo build --package althing-program-generator
      step 'generated programs' "$cache/ethereum-execution/bin/python" scripts/check/ethereum_specification.py \
        "$programs/althing-program-generator" 0..5000
      ;;
    bridge)
      step 'install Foundry, Slither and the contracts' scripts/setup.sh npm bridge slither
      try_step 'Slither' scripts/check/slither.sh
      try_step 'invariant tests' env ALTHING_INVARIANT_RUNS=200 cargo test --package althing-bridge --test contracts invariants::
      try_step 'simulation of the agents' env ALTHING_BRIDGE_SEEDS=0..10000 cargo test --package althing-bridge --lib simulation::
      ;;
    editions)
      step 'install the programs that the tests start' scripts/setup.sh packages postgres clients
      compile
      # The tests that depend on the edition are in a module `suite`, except in the operator, where all do.
      try_step 'suites of the node in the SM edition' env ALTHING_TEST_EDITION=sm cargo test --no-fail-fast --workspace --test it -- suite::
      try_step 'block assembly in the SM edition' env ALTHING_TEST_EDITION=sm cargo test --package althing-replica --lib assemble_tests::
      try_step 'the operator in the SM edition' env ALTHING_TEST_EDITION=sm cargo test --package althing-planner --test it
      try_step 'execution with SM3 in the EVM' env ALTHING_TEST_EDITION=sm-evm cargo test --package althing-execution --test it -- suite::
      ;;
    local-* | cluster-*) step 'end-to-end cases' scripts/e2e.sh part "$1" ;;
    install) step 'kubectl and Helm 4' scripts/e2e.sh install ;;
    install-others)
      try_step 'Helm 3' scripts/e2e.sh helm3
      try_step 'Flux' scripts/e2e.sh flux
      ;;
    third-party)
      step 'install third-party programs' scripts/setup.sh sm-peers mongodb
      # shellcheck disable=SC2046,SC2086 # a word each
      step 'third-party programs' cargo test --no-fail-fast --workspace $(printf -- '--test %s ' $third_party_targets)
      ;;
    *) say "scripts/test-parts.txt lists the part $1, but scripts/test.sh does not define it" >&2 && exit 2 ;;
  esac
  [ ${#failed_steps[@]} -gt 0 ] || return 0
  printf '=== %s: FAILED\n' "${failed_steps[@]}" >&2
  return 1
}

# Runs the given parts one after the other, or all parts, and ends with a table of their results.
full_tier() {
  local all part result started summary='' code=0
  mapfile -t all < <(list_parts | cut -d ' ' -f 1)
  [ $# -gt 0 ] || set -- "${all[@]}"
  for part in "$@"; do
    if ! printf '%s\n' "${all[@]}" | grep -qxF -- "$part"; then
      printf "make test-full has no part '%s'. Its parts are:\n%s\n" "$part" "$(list_parts)" >&2
      exit 2
    fi
  done
  require_full_run test-full
  # The cluster cases catch Ctrl-C to clean up, which would otherwise count as one failed part.
  trap 'exit 130' INT
  for part in "$@"; do
    printf '\n##### part %s\n' "$part"
    started=$SECONDS
    # A part runs in a process of its own, because `set -e` has no effect inside a condition.
    if scripts/test.sh one-part "$part"; then result=passed; else result=FAILED code=1; fi
    summary+=$(printf '\n    %-18s %s %5d s' "$part" "$result" $((SECONDS - started)))
  done
  printf '\n=== parts of make test-full%s\n' "$summary"
  [ "$code" -eq 0 ] || say 'Run a failed part again with: make test-full PART=name'
  exit "$code"
}

list_parts() {
  grep '^[a-z]' scripts/test-parts.txt
}

# Makes the end-to-end cases record their times, and prints the slowest when this script ends.
report_slowest_cases() {
  ALTHING_E2E_TIMES=$(mktemp)
  export ALTHING_E2E_TIMES
  trap 'print_slowest_cases; ended' EXIT
}

print_slowest_cases() {
  [ ! -s "$ALTHING_E2E_TIMES" ] || printf '\n=== the 20 slowest cases\n'
  sort -rn "$ALTHING_E2E_TIMES" | awk 'NR <= 20 { printf "%6d s  %s\n", $1, $2 }'
  rm "$ALTHING_E2E_TIMES"
}

case ${1:-} in
  test)
    require_full_run test
    report_slowest_cases
    fast_tier
    say "make test passed in $SECONDS s"
    ;;
  test-full) full_tier "${@:2}" ;;
  one-part)
    report_slowest_cases
    run_part "$2"
    ;;
  parts) list_parts ;;
  *) echo "test.sh: expected test, test-full or parts, found '${1:-}'" >&2 && exit 2 ;;
esac
