#!/usr/bin/env bash
# Runs test files on anvil. Each gets a new one, because its blocks take the longer the more state there is.
#
#   on_anvil.sh CHECKOUT PORT RESULTS FILE…
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
url=http://127.0.0.1:$2

anvil=
trap '[ -z "$anvil" ] || kill "$anvil"' EXIT

for file in "${@:4}"; do
  # Free gas and large contracts, as on a group. Without pruning it writes the state of every block to disk.
  "$here/node_modules/@foundry-rs/anvil-linux-amd64/bin/anvil" --quiet --port "$2" --accounts 20 --hardfork osaka \
    --base-fee 0 --gas-price 0 --disable-min-priority-fee --disable-code-size-limit --prune-history 8 &
  anvil=$!
  curl --silent --fail --output /dev/null --retry 20 --retry-delay 1 --retry-connrefused --header 'Content-Type: application/json' \
    --data '{"jsonrpc":"2.0","id":1,"method":"eth_chainId","params":[]}' "$url"
  "$here/test.sh" "$1" "$url" "$3" "$file"
  kill "$anvil"
  wait "$anvil" || true
  anvil=
done
