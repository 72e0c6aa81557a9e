#!/usr/bin/env bash
# The end-to-end cases, each kind with what it needs.
#
#   scripts/e2e.sh                on processes, ways to install, on a cluster
#   scripts/e2e.sh NAME           those with NAME in theirs
#   scripts/e2e.sh KIND [NAME]    those of one kind: local, install, cluster; or with a third-party program: helm3, flux
#   scripts/e2e.sh fast KIND      those of that kind in e2e/fast-tier.txt
#
# Clusters need root, or a kubeconfig in ALTHING_E2E_KUBECONFIG; without either their cases say that they are skipped.
set -euo pipefail
source "$(dirname "$0")/common.sh"
cd "$root"

kinds=(local install cluster)
fast=
[ "${1:-}" != fast ] || { fast=yes && shift; }
case ${1:-} in
  local | install | cluster | helm3 | flux)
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

# Prints the options that skip a kind's cases outside the fast tier: the harness of the cluster takes only one name to run, but many to skip.
# A name that matches no case would drop out of the tier in silence, so it is an error.
skip_slow_cases() {
  local listed name unknown
  if unknown=$(grep -vE '^(#.*|(local|install|cluster) [a-z0-9_:]+|)$' e2e/fast-tier.txt); then
    say "e2e/fast-tier.txt: expected local, install or cluster and the name of a case, found: $unknown" >&2
    exit 1
  fi
  listed=$(cases "$1" --quiet -- --list) || exit
  for name in $(sed -n "s/^$1 //p" e2e/fast-tier.txt); do
    if ! grep -qxF "$name: test" <<<"$listed"; then
      say "e2e/fast-tier.txt names $name, and no $1 case has that name: correct or remove the line" >&2
      exit 1
    fi
  done
  for name in $(sed -n 's/: test$//p' <<<"$listed"); do
    grep -qxF "$1 $name" e2e/fast-tier.txt || echo --skip "$name"
  done
}

found=
scripts/setup.sh build
for kind in "${kinds[@]}"; do
  target=$kind
  case $kind in helm3 | flux) target=install && export ALTHING_E2E_PEER=$kind ;; esac
  if [ -n "$fast" ]; then
    skipped=$(skip_slow_cases "$kind")
    # shellcheck disable=SC2086 # a word each
    set -- --exact $skipped
  fi
  if [ $# -gt 0 ] && ! has_cases "$target" "$@"; then continue; fi
  found=yes
  if [ "$kind" = local ]; then
    scripts/setup.sh clients postgres
    [ -n "$fast" ] || scripts/setup.sh zk java caliper poco hyperlane mongodb vault seaweedfs
    step 'build' cargo build --workspace --bins
  elif has_cluster; then
    scripts/setup.sh cluster kube-checks
    [ -n "$fast" ] || [ "$kind" != cluster ] || scripts/setup.sh solc java postgres seaweedfs browser npm bridge
    step 'images' scripts/images.sh
  fi
  case $kind in
    helm3) scripts/setup.sh helm3 ;;
    flux) scripts/setup.sh gitops ;;
  esac
  case $kind in
    # As many as e2e/tests/local/room.rs admits.
    local) RUST_TEST_THREADS=${RUST_TEST_THREADS:-$(($(nproc) + 1))} step 'cases on processes' cases local -- --nocapture "$@" ;;
    install | helm3 | flux)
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
