#!/usr/bin/env bash
# Runs the three tiers of checks and tests. CONTRIBUTING.md says what each needs.
#
#   scripts/test.sh test                the tests that need only what `make up` needs; it stops at the first failure
#   scripts/test.sh test-e2e            the short tests with third-party programs and a cluster; it stops at the first failure
#   scripts/test.sh test-full [PART…]   the full tier, or the named parts of it; a failed part does not stop the others
#   scripts/test.sh parts               prints the name and description of each part, from scripts/test-parts.txt
#
# Every selection of packages has the features that `make up` compiled with: features.py checks it.
set -euo pipefail
source "$(dirname "$0")/common.sh"
cd "$root"

# The tests of these packages compute for minutes, so `make test` runs them beside the other tests, which often wait.
computing='althing-planner althing-program-generator althing-sim'
# These seeds take up to two minutes on two cores. They are fixed, so that a commit always gives the same result.
first_seed=1000 seeds=200
# These test targets need PostgreSQL, SoftHSM or anvil, so they are not part of `make test`. Neither are modules named `postgres`.
e2e_targets='postgres softhsm agent contracts'
# These test targets need third-party programs that take long to install. Only the part `third-party` runs them.
third_party_targets='sm_interop pki_peers mongodb'

# counted COMMAND… runs tests, and keeps their output in the folder $outputs for the totals.
counted() {
  "$@" | tee "$(mktemp -p "$outputs")"
}

# integration_tests computing|others [OPTION…] runs the integration tests of the packages in $computing, or of all others.
# It leaves out the end-to-end cases, $e2e_targets and $third_party_targets. The options go to the test programs.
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
    print("--test", name)' "$1" "$computing" "$e2e_targets $third_party_targets") || return
  # shellcheck disable=SC2086 # a word each
  counted cargo test --no-fail-fast $selection -- "${@:2}"
}

computing_tests() {
  integration_tests computing "$@" && "$programs/althing-sim" --seeds "$first_seed..$((first_seed + seeds))"
}
export -f counted integration_tests computing_tests
export programs computing first_seed seeds e2e_targets third_party_targets

# target_tests TARGETS [OPTION…] runs the test targets with these names. The options go to the test programs.
target_tests() {
  # shellcheck disable=SC2046,SC2086 # a word each
  counted cargo test --no-fail-fast --workspace $(printf -- '--test %s ' $1) -- "${@:2}"
}

# check_sources step|try_step runs the static checks, each with that function.
check_sources() {
  "$1" 'formatting' cargo fmt --all --check
  "$1" 'references to pages' scripts/check/references.py
  "$1" "copies of the repository's address" scripts/release/address.py --check
  "$1" 'unused settings' scripts/check/settings.py
  "$1" "the simulator's mutants" scripts/check/mutants.py --check
  "$1" "the simulator's unreached refusals" scripts/check/refusals.py --check
  "$1" 'import cycles' scripts/check/cycles.py
  "$1" "the fuzzer's lock file" cargo tree --locked --depth 0 --manifest-path fuzz/Cargo.toml
  "$1" 'licences and sources of dependencies' scripts/check/supply_chain.sh deny
  "$1" 'doctests of scripts' python3 -m doctest scripts/check/cycles.py scripts/check/{references,refusals,settings}.py scripts/release/relink.py
  "$1" 'shared Cargo features' scripts/check/features.py
  "$1" 'lints' cargo clippy --workspace --all-targets -- -D warnings
}

# Compiles the programs and all tests at once, so that no later step waits for Cargo's lock.
compile() {
  step 'build' cargo build --locked --workspace
  step 'compile the tests' cargo test --workspace --lib --bins --tests --no-run --quiet
}

first_tier() {
  step 'build prerequisites' scripts/setup.sh build
  check_sources step
  compile
  begin 'integration tests of planner and simulator, and its seeds' 19 bash -o pipefail -c 'computing_tests --skip long::'
  step 'unit tests' counted cargo test --workspace --lib --bins
  step 'examples in the documentation' counted cargo test --workspace --doc
  step 'integration tests' integration_tests others --skip long:: --skip postgres::
  # The case that kills nodes takes minutes with the 50 rounds that it has in the full tier.
  step 'end-to-end: on processes' counted env ALTHING_TORTURE_ROUNDS=8 scripts/e2e.sh test
  finish
}

e2e_tier() {
  step 'install third-party programs' scripts/setup.sh toolchains build postgres softhsm npm bridge cluster kube-checks
  compile
  begin 'charts, GitOps examples, alerts, dashboards; end-to-end: installation methods' 3 \
    bash -o pipefail -c 'scripts/check/charts.sh && counted scripts/e2e.sh test-e2e install'
  step 'integration tests with PostgreSQL, SoftHSM and anvil' target_tests "$e2e_targets" --skip long::
  step "the node's integration tests with PostgreSQL" integration_tests others postgres:: --skip long::
  finish
  step 'end-to-end: third-party clients and servers, on processes' counted scripts/e2e.sh test-e2e local
  step 'end-to-end: on a cluster' counted scripts/e2e.sh test-e2e cluster
}

# print_totals TARGET [MORE] prints the last line of a tier that has passed.
print_totals() {
  local passed
  passed=$(cat "$outputs"/* | awk '/^test result: / { passed += $4 } END { print passed }')
  printf 'make %s passed: %d tests%s in %d min %d s\n' "$1" "$passed" "${2:-}" $((SECONDS / 60)) $((SECONDS % 60))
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
      try_step 'known vulnerabilities of dependencies' scripts/check/supply_chain.sh audit
      try_step 'lints with MongoDB' cargo clippy --workspace --all-targets --features mongodb -- -D warnings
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
      step 'install the programs that the tests start' scripts/setup.sh postgres softhsm npm bridge
      compile
      try_step 'unit tests' cargo test --no-fail-fast --workspace --lib --bins
      try_step 'examples in the documentation' cargo test --no-fail-fast --workspace --doc
      ALTHING_PARALLEL_BLOCKS=20000 try_step 'integration tests' integration_tests others
      try_step 'integration tests with PostgreSQL, SoftHSM and anvil' target_tests "$e2e_targets"
      try_step 'integration tests of planner and simulator, and its seeds' computing_tests
      ;;
    mutants) step 'planted bugs' scripts/check/mutants.py ;;
    refusals)
      step "install LLVM's coverage tools" scripts/setup.sh coverage
      step 'refusals that no seed reaches' scripts/check/refusals.py "$cache/llvm/bin"
      ;;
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
      compile
      # The tests that depend on the edition are in a module `suite`, except in the planner, where all do.
      try_step 'suites of the node in the SM edition' env ALTHING_TEST_EDITION=sm cargo test --no-fail-fast --workspace --test it -- suite::
      try_step 'block assembly in the SM edition' env ALTHING_TEST_EDITION=sm cargo test --package althing-replica --lib assemble_tests::
      try_step 'the planner in the SM edition' env ALTHING_TEST_EDITION=sm cargo test --package althing-planner --test it
      try_step 'execution with SM3 in the EVM' env ALTHING_TEST_EDITION=sm-evm cargo test --package althing-execution --test it -- suite::
      ;;
    local-* | cluster-*) step 'end-to-end cases' scripts/e2e.sh part "$1" ;;
    install) step 'kubectl and Helm 4' scripts/e2e.sh install ;;
    install-others)
      try_step 'Helm 3' scripts/e2e.sh helm3
      try_step 'Flux' scripts/e2e.sh flux
      try_step 'Argo CD' scripts/e2e.sh argocd
      ;;
    third-party)
      step 'install third-party programs' scripts/setup.sh sm-peers mongodb
      # shellcheck disable=SC2046,SC2086 # a word each
      step 'third-party programs' cargo test --no-fail-fast --workspace --features mongodb $(printf -- '--test %s ' $third_party_targets)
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
  require_root test-full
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

# Creates a temporary folder for the output of tests and the times of the end-to-end cases.
record_results() {
  results=$(mktemp -d)
  export outputs=$results/outputs ALTHING_E2E_TIMES=$results/times
  mkdir "$outputs"
  trap 'rm -r "$results"; ended' EXIT
}

print_slowest_cases() {
  [ -s "$ALTHING_E2E_TIMES" ] || return 0
  printf '\n=== the slowest cases\n'
  sort -rn "$ALTHING_E2E_TIMES" | awk 'NR <= 20 { printf "%6d s  %s\n", $1, $2 }'
}

case ${1:-} in
  test)
    require_full_run test
    record_results
    first_tier
    printf '\n%s\n%s\n\n' \
      'make test-e2e adds third-party clients, a browser, PostgreSQL, the charts and a Kubernetes cluster. It needs root, Go and Node.js.' \
      'make test-full adds the long tests, every other end-to-end case, the SM edition and the check for known vulnerabilities.'
    print_totals test " and $seeds seeds of the simulator"
    ;;
  test-e2e)
    require_root test-e2e
    require_full_run test-e2e
    record_results
    e2e_tier
    print_slowest_cases
    echo
    print_totals test-e2e
    ;;
  test-full) full_tier "${@:2}" ;;
  one-part)
    record_results
    trap 'print_slowest_cases; rm -r "$results"; ended' EXIT
    run_part "$2"
    ;;
  parts) list_parts ;;
  *) echo "test.sh: expected test, test-e2e, test-full or parts, found '${1:-}'" >&2 && exit 2 ;;
esac
