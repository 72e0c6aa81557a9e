#!/usr/bin/env bash
# Tests the release in dist/ as a user meets it (e2e/tests/install/cases/release.rs). It needs root.
#
#   scripts/release/test.sh [NAME]   all cases, or those with NAME in theirs
set -euo pipefail
source "$(dirname "$0")/../common.sh"
source "$(dirname "$0")/release.sh"
cd "$root"

folder=$(mktemp -d)
trap 'code=$?; ended; rm -rf "$folder"; exit $code' EXIT
step 'unpack and install the archive' use_release "$folder"
scripts/setup.sh debian-root
ALTHING_ARCHIVE=$dist/$name.tar.gz ALTHING_UNPACKED=$folder/$name scripts/e2e.sh release "$@"
