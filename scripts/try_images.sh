#!/usr/bin/env bash
# Runs the README's sample on a cluster of this machine with the images of a release. It needs root.
#
#   scripts/try_images.sh dist/*.tar
set -euo pipefail
source "$(dirname "$0")/common.sh"
mapfile -t images < <(realpath "${@:?name the archives of both images}")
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

scripts/setup.sh build cluster
step 'build' cargo build --package althing-e2e --bins
trap 'told=$?; ended; cluster down; exit $told' EXIT
step 'cluster' cluster up
step 'images' cluster load "${images[@]}"
step 'the sample' sample
