#!/usr/bin/env bash
# Runs the soak test (e2e/tests/cluster/cases/year/soak) on the release in dist/. It needs root.
#
#   scripts/release/soak.sh MINUTES SEED
#
# The test needs two images that are not part of a release: the signer with SoftHSM, and the invented next release of the node.
set -euo pipefail
source "$(dirname "$0")/../common.sh"
source "$(dirname "$0")/release.sh"
cd "$root"

if [[ ! ${1:-} =~ ^[0-9]+$ || ! ${2:-} =~ ^[0-9]+$ ]]; then
  say "expected a number of minutes and a seed, found '$*'" >&2
  exit 2
fi

pack_images() {
  mkdir "$folder/images"
  ln -s "$dist"/*.tar "$folder/images"
  cp "$release_programs/althing-node-next" "$folder/$name"
  # The company outside the cluster runs it as a program.
  cp "$release_programs/althing-node-next" "$ALTHING_BIN"
  ONLY_IMAGES='signer-softhsm node-next' scripts/release/images.sh "$folder/$name" "$folder/images"
  export ALTHING_IMAGES=$folder/images
}

folder=$(mktemp -d)
trap 'code=$?; ended; rm -rf "$folder"; exit $code' EXIT
step 'unpack and install the archive' use_release "$folder"
scripts/setup.sh build cluster postgres seaweedfs npm bridge
step 'the invented next release' build_programs althing-next=althing-node-next
step 'further images' pack_images
# The set-up, the upgrade and the final checks take up to an hour more than the random events.
ALTHING_YEAR_MINUTES=$1 ALTHING_YEAR_SEED=$2 ALTHING_PATIENCE=$((60 * ($1 + 60))) scripts/e2e.sh cluster year::soak::
