#!/usr/bin/env bash
# Runs the sample four-agencies on a cluster of this machine with the images of a release. It needs root.
#
#   scripts/release/try_images.sh dist/*.tar
set -euo pipefail
source "$(dirname "$0")/../common.sh"
if [ $# -ne 3 ]; then
  echo "try_images.sh: expected the archives of the three images, found $# names" >&2
  exit 2
fi
archives=()
for archive in "$@"; do archives+=("$(realpath -e -- "$archive")"); done
cd "$root"

cluster() { "$programs/althing-cluster" "$1" --name release "${@:2}"; }

sample() {
  KUBECONFIG=$(cluster kubeconfig)
  export KUBECONFIG PATH=$cache/cluster/bin:$PATH
  kubectl apply --server-side -f crds/manifests -f crds/policies
  kubectl apply -k deploy/kustomize/overlays/hosted
  kubectl apply -f deploy/samples/four-agencies
  kubectl -n trade wait --for=condition=Ready --timeout=180s ledgergroups,ledgernodes --all
}

# ask NODE CURL-OPTION… asks group 1 at the address of the node's pod.
ask() {
  local address
  address=$(kubectl -n trade get pod "$1-0" -o 'jsonpath={.status.podIP}')
  curl --fail --silent --show-error --noproxy '*' --resolve "$1:8545:$address" --header 'Content-Type: application/json' "${@:2}" \
    --cacert <(kubectl -n trade get secret "$1-certificate" -o 'jsonpath={.data.ca\.crt}' | base64 -d) "https://$1:8545/group/1"
}

first_transaction() {
  local hash
  hash=$(ask node-0 --data @deploy/samples/first-transaction.json | grep -oE '0x[0-9a-f]{64}')
  for _ in {1..50}; do
    ask node-3 --data '{"jsonrpc":"2.0","id":1,"method":"eth_getTransactionReceipt","params":["'"$hash"'"]}' | grep -o '"status":"0x1"' && return
    sleep 0.2
  done
  say "node-3 has no good receipt of $hash" >&2
  return 1
}

scripts/setup.sh build cluster
step 'build' cargo build --package althing-e2e --bins
trap 'told=$?; ended; cluster down; exit $told' EXIT
step 'cluster' cluster up
step 'images' cluster load "${archives[@]}"
step 'the sample' sample
step 'its first transaction' first_transaction
