#!/usr/bin/env bash
# Runs test files on one network and adds their outcomes to RESULTS. Failed tests are no error here: compare.js judges them.
#
#   test.sh CHECKOUT URL RESULTS FILE…
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
export CONFORMANCE_CONFIGURE=$here/configure.js CONFORMANCE_URL=$2 CONFORMANCE_RESULTS=$3
cd "$1"

echo '{"mark":"begin"}' >>"$CONFORMANCE_RESULTS"
node_modules/.bin/hardhat --config conformance.config.js --network localhost test --no-compile "${@:4}" || true

if [ "$(tail -n 1 "$CONFORMANCE_RESULTS")" != '{"mark":"end"}' ]; then
  echo "the tests on $CONFORMANCE_URL ended before the last one" >&2
  exit 1
fi
