#!/usr/bin/env bash
# The end-to-end cases, each kind with what it needs.
#
#   scripts/e2e.sh               on processes, ways to install, on a cluster
#   scripts/e2e.sh NAME          those with NAME in theirs
#   scripts/e2e.sh local [NAME]  those of one kind: local, install, cluster; and, for peers.sh, helm3 and flux
#
# Clusters need root, or a kubeconfig in ALTHING_E2E_KUBECONFIG; without either their cases say that they are skipped.
set -euo pipefail
source "$(dirname "$0")/common.sh"
cd "$root"

kinds=(local install cluster)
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

found=
scripts/setup.sh build
for kind in "${kinds[@]}"; do
  target=$kind
  case $kind in helm3 | flux) target=install && export ALTHING_E2E_PEER=$kind ;; esac
  if [ $# -gt 0 ] && ! has_cases "$target" "$@"; then continue; fi
  found=yes
  if [ "$kind" = local ]; then
    scripts/setup.sh clients
    step 'build' cargo build --workspace --bins
  elif has_cluster; then
    scripts/setup.sh cluster kube-checks
    step 'images' scripts/images.sh
  fi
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
