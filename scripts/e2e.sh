#!/usr/bin/env bash
# The end-to-end cases, each kind with what it needs.
#
#   scripts/e2e.sh                on processes, ways to install, on a cluster
#   scripts/e2e.sh NAME           those with NAME in theirs
#   scripts/e2e.sh KIND [NAME]    those of one kind: local, install, cluster; or with a third-party program: helm3, flux
#   scripts/e2e.sh release [NAME] those of a release, for scripts/release/test.sh
#   scripts/e2e.sh fast KIND      those of that kind in e2e/fast-tier.txt
#   scripts/e2e.sh part PART      those of one part in scripts/test-parts.txt, such as local-web
#
# Clusters need root, or a kubeconfig in ALTHING_E2E_KUBECONFIG; without either their cases say that they are skipped.
set -euo pipefail
source "$(dirname "$0")/common.sh"
cd "$root"

kinds=(local install cluster)
fast= part=
case ${1:-} in
  fast) fast=yes && shift ;;
  # The name of a part begins with the kind of its cases.
  part)
    part=${2:-}
    if ! grep -qE "^(local|cluster)-" <<<"$part" || ! grep -q "^$part " scripts/test-parts.txt; then
      say "expected the name of a part local-* or cluster-* in scripts/test-parts.txt, found '$part'" >&2
      exit 2
    fi
    set -- "${part%%-*}"
    ;;
esac
case ${1:-} in
  local | install | cluster | helm3 | flux | release)
    kinds=("$1")
    shift
    ;;
esac

has_cluster() {
  [ "$(id -u)" -eq 0 ] || [ -n "${ALTHING_E2E_KUBECONFIG:-}" ]
}

# The cases stop their clusters themselves, also when they fail; this is for those that were killed before they could.
stop_cluster() {
  [ "$(id -u)" -eq 0 ] && [ -x "$programs/althing-cluster" ] || return 0
  "$programs/althing-cluster" down --name "$1" >/dev/null
}

cases() {
  cargo test --workspace --test "$@"
}

# Whether a kind has cases with the name that was given. The whole list is read, or its writer fails.
has_cases() {
  local listed
  listed=$(cases "$1" --quiet -- --list "${@:2}") || exit
  [[ $listed == *': test'* ]]
}

# Prints the names of all cases of a kind.
list_cases() {
  cases "$1" --quiet -- --list | sed -n 's/: test$//p'
}

# Prints "PART MODULE" for each module that scripts/test-parts.txt assigns to a part of this kind.
modules_of_parts() {
  awk -v kind="$1" '
    /^[a-z]/ { part = $1 }
    /^ / && index(part, kind "-") == 1 { for (field = 1; field <= NF; field++) print part, $field }' scripts/test-parts.txt
}

# check_parts KIND CASES fails unless every module of these cases is in exactly one part. Otherwise the parts would not add up to the
# full tier.
check_parts() {
  local existing assigned module code=0
  existing=$(cut -d : -f 1 <<<"$2" | sort -u)
  assigned=$(modules_of_parts "$1" | cut -d ' ' -f 2 | sort)
  for module in $(comm -23 <(echo "$existing") <(echo "$assigned")); do
    say "the $1 cases of the module $module are in no part of make test-full: add $module to a part $1-* in scripts/test-parts.txt" >&2
    code=1
  done
  for module in $(comm -13 <(echo "$existing") <(echo "$assigned")); do
    say "scripts/test-parts.txt lists the module $module twice, or that module has no $1 cases: remove it" >&2
    code=1
  done
  return "$code"
}

# fast_cases KIND CASES prints those of the cases that are in the fast tier.
# A name that matches no case would drop out of the tier in silence, so it is an error.
fast_cases() {
  local name unknown
  if unknown=$(grep -vE '^(#.*|(local|install|cluster) [a-z0-9_:]+|)$' e2e/fast-tier.txt); then
    say "e2e/fast-tier.txt: expected local, install or cluster and the name of a case, found: $unknown" >&2
    return 1
  fi
  for name in $(sed -n "s/^$1 //p" e2e/fast-tier.txt); do
    if ! grep -xF "$name" <<<"$2"; then
      say "e2e/fast-tier.txt names $name, and no $1 case has that name: correct or remove the line" >&2
      return 1
    fi
  done
}

# part_cases KIND CASES prints those of the cases that are in $part.
part_cases() {
  local module
  for module in $(modules_of_parts "$1" | sed -n "s/^$part //p"); do
    grep "^$module::" <<<"$2"
  done
}

# Prints the options that skip the cases of a kind outside the fast tier or $part. The harness of the cluster takes only one name to run,
# but many to skip.
skip_other_cases() {
  local all selected
  all=$(list_cases "$1") || return
  [ "$1" = install ] || check_parts "$1" "$all" || return
  if [ -n "$fast" ]; then selected=$(fast_cases "$1" "$all"); else selected=$(part_cases "$1" "$all"); fi || return
  comm -23 <(sort <<<"$all") <(sort <<<"$selected") | sed 's/^/--skip /'
}

found=
scripts/setup.sh build
for kind in "${kinds[@]}"; do
  target=$kind
  case $kind in helm3 | flux | release) target=install && export ALTHING_E2E_PEER=$kind ;; esac
  step 'compile the cases' cases "$target" --no-run
  if [ -n "$fast$part" ]; then
    skipped=$(skip_other_cases "$kind")
    # shellcheck disable=SC2086 # a word each
    set -- --exact $skipped
  fi
  if [ $# -gt 0 ] && ! has_cases "$target" "$@"; then continue; fi
  found=yes
  if [ "$kind" = local ]; then
    scripts/setup.sh clients postgres
    [ -n "$fast" ] || scripts/setup.sh zk java caliper poco hyperlane mongodb vault seaweedfs azurite fake-gcs go-sdk etl geth
    step 'build' cargo build --workspace --bins
  elif has_cluster; then
    scripts/setup.sh cluster kube-checks
    [ -n "$fast" ] || [ "$kind" != cluster ] || scripts/setup.sh solc java postgres vault seaweedfs browser npm bridge cert-manager
    # The tutorials use Foundry and solc, which come from npm.
    [ -n "$fast" ] || [ "$kind" != install ] || scripts/setup.sh npm
    [ -n "${ALTHING_IMAGES:-}" ] || step 'images' scripts/release/images.sh
  fi
  case $kind in
    helm3) scripts/setup.sh helm3 ;;
    flux) scripts/setup.sh gitops seaweedfs ;;
  esac
  case $kind in
    # As many as e2e/tests/local/room.rs admits.
    local) RUST_TEST_THREADS=${RUST_TEST_THREADS:-$(($(nproc) + 1))} step 'cases on processes' cases local -- --nocapture "$@" ;;
    install | helm3 | flux | release)
      trap 'told=$?; ended; stop_cluster install; exit $told' EXIT
      step 'installation methods' cases install -- "$@"
      ;;
    cluster)
      trap 'told=$?; ended; stop_cluster cases; stop_cluster second; stop_cluster machines; exit $told' EXIT
      step 'cases on a cluster' cases cluster -- "$@"
      ;;
  esac
done
if [ -z "$found" ]; then
  say "no case has '$*' in its name" >&2
  exit 1
fi
