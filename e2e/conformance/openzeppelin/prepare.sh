#!/usr/bin/env bash
# Makes a checkout of OpenZeppelin Contracts in the cache ready for an external network, and compiles it. Nothing is done twice.
#
#   prepare.sh FOLDER
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
checkout=$1
tag=v5.4.0
# The checkout's programs are run, and a tag can be moved.
commit=c64a1edb67b6e3f4a15cca8909c9482ad33a02b0

if [ ! -f "$checkout/node_modules/.installed" ]; then
  rm -rf "$checkout"
  git -c advice.detachedHead=false clone --quiet --depth 1 --branch "$tag" \
    "${OPENZEPPELIN_REPOSITORY:-https://github.com/OpenZeppelin/openzeppelin-contracts.git}" "$checkout"
  if [ "$(git -C "$checkout" rev-parse HEAD)" != "$commit" ]; then
    echo "$tag of that repository is not commit $commit" >&2
    exit 1
  fi
  (cd "$checkout" && npm ci --ignore-scripts --no-fund --no-audit --loglevel=error)
  touch "$checkout/node_modules/.installed"
fi
cd "$checkout"

# It places code at fixed addresses before the first test, for tests of accounts. No transaction can do that.
rm -f hardhat/common-contracts.js
# Each Governor fixture pays one ether, and the tested group funds no account: not one of these tests would begin.
sed -i "s/^const value = ethers.parseEther('1');$/const value = 0n;/" test/governance/*.test.js test/governance/extensions/*.test.js
echo 'module.exports = require(process.env.CONFORMANCE_CONFIGURE)(require);' >conformance.config.js

CONFORMANCE_CONFIGURE=$here/configure.js node_modules/.bin/hardhat --config conformance.config.js compile
