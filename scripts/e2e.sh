#!/usr/bin/env bash
# Runs end-to-end cases, after installing the third-party programs that they use (e2e/third-party.txt).
#
#   scripts/e2e.sh all [NAME]      all cases, or those whose name contains NAME
#   scripts/e2e.sh KIND [NAME]     those of one kind: local, install or cluster; or helm3, flux or argocd, which install with that program
#   scripts/e2e.sh release [NAME]  those of a release, for scripts/release/test.sh
#   scripts/e2e.sh test            those of `make test`: the local cases in e2e/fast-tier.txt that use no third-party program
#   scripts/e2e.sh test-e2e KIND   those of `make test-e2e`: the other cases of that kind in e2e/fast-tier.txt
#   scripts/e2e.sh part PART       those of one part in scripts/test-parts.txt, such as local-web
#
# Clusters need root, or a kubeconfig in ALTHING_E2E_KUBECONFIG; without either their cases say that they are skipped.
set -euo pipefail
source "$(dirname "$0")/common.sh"
cd "$root"

tier= part=
case ${1:-} in
  test) tier=test && set -- local ;;
  test-e2e) tier=test-e2e && set -- "${2:-}" ;;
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
  all) kinds=(local install cluster) ;;
  local | install | cluster | helm3 | flux | argocd | release) kinds=("$1") ;;
  *) say "expected local, install, cluster or all as the kind of cases, found '${1:-}'" >&2 && exit 2 ;;
esac
shift

has_cluster() {
  [ "$(id -u)" -eq 0 ] || [ -n "${ALTHING_E2E_KUBECONFIG:-}" ]
}

# The cases stop their clusters themselves, also when they fail; this is for those that were killed before they could.
stop_cluster() {
  [ "$(id -u)" -eq 0 ] && [ -x "$programs/althing-cluster" ] || return 0
  "$programs/althing-cluster" down --name "$1" >/dev/null
}

# The Cargo features that the selected cases need.
features=()

cases() {
  cargo test --workspace "${features[@]}" --test "$@"
}

# list_cases TARGET [OPTION…] prints the names of the cases in a test target that these options of its harness select.
list_cases() {
  cases "$1" --quiet -- --list "${@:2}" | sed -n 's/: test$//p'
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

# check_third_party KIND CASES fails if a line of e2e/third-party.txt matches none of these cases. A renamed case would otherwise lose
# its programs, which only a fresh machine would show.
check_third_party() {
  local prefix code=0
  for prefix in $(awk -v kind="$1" '$1 == kind { print $2 }' e2e/third-party.txt); do
    grep -q "^$prefix" <<<"$2" && continue
    say "e2e/third-party.txt has a line for $prefix, and no $1 case has a name that begins so: correct or remove the line" >&2
    code=1
  done
  return "$code"
}

# third_party_of KIND CASES prints the parts of scripts/setup.sh that these cases need, each once.
third_party_of() {
  local kind prefix parts
  while read -r kind prefix parts; do
    if [ "$kind" = "$1" ] && grep -q "^$prefix" <<<"$2"; then tr -s ' ' '\n' <<<"$parts"; fi
  done <e2e/third-party.txt | sort -u
}

# tier_cases KIND CASES prints those of the cases that are in $tier.
# A name that matches no case would drop out of the tier in silence, so it is an error.
tier_cases() {
  local name unknown its_tier
  if unknown=$(grep -vE '^(#.*|(local|install|cluster) [a-z0-9_:]+|)$' e2e/fast-tier.txt); then
    say "e2e/fast-tier.txt: expected local, install or cluster and the name of a case, found: $unknown" >&2
    return 1
  fi
  for name in $(sed -n "s/^$1 //p" e2e/fast-tier.txt); do
    if ! grep -qxF "$name" <<<"$2"; then
      say "e2e/fast-tier.txt names $name, and no $1 case has that name: correct or remove the line" >&2
      return 1
    fi
    if [ "$1" = local ] && [ -z "$(third_party_of local "$name")" ]; then its_tier=test; else its_tier=test-e2e; fi
    [ "$its_tier" != "$tier" ] || echo "$name"
  done
}

# part_cases KIND CASES prints those of the cases that are in $part.
part_cases() {
  local module
  for module in $(modules_of_parts "$1" | sed -n "s/^$part //p"); do
    grep "^$module::" <<<"$2"
  done
}

found=
scripts/setup.sh build
for kind in "${kinds[@]}"; do
  target=$kind features=()
  case $kind in helm3 | flux | argocd | release) target=install && export ALTHING_E2E_PEER=$kind ;; esac
  step 'compile the cases' cases "$target" --no-run
  all=$(list_cases "$target")
  check_third_party "$kind" "$all"
  if [ -n "$tier$part" ]; then
    [ "$kind" = install ] || check_parts "$kind" "$all"
    if [ -n "$tier" ]; then selected=$(tier_cases "$kind" "$all"); else selected=$(part_cases "$kind" "$all"); fi
    # The harness of the cluster takes only one name to run, but many to skip.
    # shellcheck disable=SC2046 # a word each
    set -- --exact $(comm -23 <(sort <<<"$all") <(sort <<<"$selected") | sed 's/^/--skip /')
  else
    selected=$(list_cases "$target" "$@")
  fi
  [ -n "$selected" ] || continue
  found=yes
  mapfile -t needs < <(third_party_of "$kind" "$selected")
  if [ "$kind" = local ]; then
    [ ${#needs[@]} -eq 0 ] || scripts/setup.sh "${needs[@]}"
    [[ " ${needs[*]} " != *' mongodb '* ]] || features=(--features mongodb)
    step 'build' cargo build --workspace --bins "${features[@]}"
  elif has_cluster; then
    [ "$kind" = cluster ] || needs+=(helm4)
    scripts/setup.sh cluster "${needs[@]}"
    [ -n "${ALTHING_IMAGES:-}" ] || step 'images' scripts/release/images.sh
  fi
  case $kind in
    # As many as e2e/tests/local/room.rs admits.
    local) RUST_TEST_THREADS=${RUST_TEST_THREADS:-$(($(nproc) + 1))} step 'cases on processes' cases local -- --nocapture "$@" ;;
    install | helm3 | flux | argocd | release)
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
