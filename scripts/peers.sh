#!/usr/bin/env bash
# Tests that hold the project against programs of others, which change rarely and take long to build:
#
#   sm      TLS and certificates of the SM edition, against OpenSSL 4, Tongsuo and Go's gmsm
#   helm3   the charts, by the Helm before the current one
#   flux    the manifests, by Flux's kustomize-controller
#
#   scripts/peers.sh due      prints those whose subject has changed since they passed last
#   scripts/peers.sh all      runs all three (make test-peers)
#   scripts/peers.sh NAME…    runs these
#
# `make test` runs those that are due. What they passed on is noted in scripts/peers.txt, which is committed with the change. The note
# spares time and proves nothing: before a release all of them run.
set -euo pipefail
source "$(dirname "$0")/common.sh"
source "$(dirname "$0")/conda.sh"
cd "$root"

noted=scripts/peers.txt
all=(sm helm3 flux)

# The files that a peer tests, and the locked dependencies that do the same work.
subject() {
  local files=() crates= installed=(e2e/tests/install deploy/samples/four-agencies)
  case $1 in
    sm)
      files=(node/sm-tls node/crypto operator/src/pki operator/tests/peers e2e/peers e2e/clients/gmsm scripts/sm_peers.sh)
      crates='rustls|rustls-webpki|sm2|sm3|sm4|aes-gcm|elliptic-curve|x509-cert|x509-parser|der|hmac|ghash|ctr|primeorder|primefield|crypto-bigint|spki|pkcs8'
      ;;
    helm3)
      files=("${installed[@]}" charts deploy/checks scripts/charts.sh)
      # Only the Helm that would run here can pass.
      if conda_provides helm3; then conda_rows helm3; else files+=(e2e/cluster/tools/helm3); fi
      ;;
    flux) files=("${installed[@]}" deploy/kustomize deploy/gitops crds/manifests crds/policies e2e/cluster/tools/flux) ;;
  esac
  git ls-files -z --cached --others --exclude-standard -- "${files[@]}" | sort -z | xargs -0 sha256sum || return
  [ -z "$crates" ] || { grep -E -A 3 "^name = \"($crates)\"$" Cargo.lock && grep -A 99 '^\[patch' Cargo.toml; } || true
}

# A subject that cannot be read has not passed.
state() {
  local found
  found=$(subject "$1") || exit
  sha256sum <<<"$found" | cut -d ' ' -f 1
}

# A peer that comes from two origins has a note for each.
label() {
  if conda_provides "$1"; then echo "$1-conda"; else echo "$1"; fi
}

# Prints those whose subject is not the one they passed on.
due() {
  local peer found
  for peer in "${all[@]}"; do
    found=$(state "$peer") || exit
    grep -qxF "$(label "$peer") $found" "$noted" || echo "$peer"
  done
}

run() {
  case $1 in
    sm)
      scripts/setup.sh build sm-peers
      step 'SM edition against OpenSSL 4, Tongsuo, gmsm' cargo test --workspace --test sm_interop --test pki_peers
      ;;
    helm3)
      scripts/setup.sh cluster kube-checks helm3
      step 'charts by Helm 3' scripts/charts.sh helm3
      scripts/e2e.sh helm3
      ;;
    flux)
      scripts/setup.sh gitops
      scripts/e2e.sh flux
      ;;
  esac
}

wanted=("$@")
case ${1:-} in
  due)
    due
    exit
    ;;
  all) wanted=("${all[@]}") ;;
esac
for peer in "${wanted[@]:-nothing}"; do
  if [[ " ${all[*]} " != *" $peer "* ]]; then
    echo "peers.sh: expected due, all, or some of ${all[*]}; found '$peer'" >&2
    exit 2
  fi
done
# Without a cluster the cases would skip themselves, and be noted as passed.
[ "${wanted[*]}" = sm ] || require_full_run test-peers
for peer in "${wanted[@]}"; do
  passed="$(label "$peer") $(state "$peer")"
  run "$peer"
  { grep -v "^$(label "$peer") " "$noted" || true; echo "$passed"; } | sort >"$noted.new"
  mv "$noted.new" "$noted"
done
