#!/usr/bin/env bash
# Tools and test suites of others against a consortium of this script's own (docs/contributing/conformance/).
#
#   scripts/check/conformance.sh tools          libraries, deployment tools and an indexer on idle groups
#   scripts/check/conformance.sh openzeppelin   OpenZeppelin's tests of votes and governors, on a group and on anvil
#   scripts/check/conformance.sh                both
#
# ALTHING_BIN names a folder with althing and althing-node; without it they are built. Ports are moved by ALTHING_PORT_OFFSET, or by 700.
set -euo pipefail
# shellcheck source=scripts/common.sh
source "$(dirname "$0")/../common.sh"
cd "$root"

suites=$root/e2e/conformance
offset=${ALTHING_PORT_OFFSET:-700}
endpoint=http://127.0.0.1:$((8545 + offset))
results=$cache/conformance

[ $# -gt 0 ] || set -- tools openzeppelin
for part in "$@"; do
  case $part in
    tools | openzeppelin) ;;
    *) echo "conformance.sh: unknown part '$part'; accepted are tools, openzeppelin or none" >&2 && exit 2 ;;
  esac
done

if [ -n "${ALTHING_BIN:-}" ]; then
  programs=$(realpath "$ALTHING_BIN")
else
  scripts/setup.sh build
  step 'building althing and althing-node' cargo build --locked -p althing-local -p althing-node
fi

# start_consortium PART [VARIABLE=VALUE…]: the variables are for its nodes.
start_consortium() {
  env "${@:2}" "$programs/althing" --state "$folder/state" up -f "$suites/$1/consortium.yaml" \
    --node-binary "$programs/althing-node" --port-offset "$offset"
}

stop_consortium() {
  [ ! -d "$folder/state" ] || "$programs/althing" --state "$folder/state" down --delete --yes >/dev/null
  rm -rf "$folder/state"
}

clean_up() {
  local code=$?
  ended
  stop_consortium
  rm -rf "$folder"
  exit "$code"
}

folder=$(mktemp -d)
trap clean_up EXIT
mkdir -p "$results"

npm_packages() {
  local stamp=$suites/$1/node_modules/.installed
  if stamp_is_fresh "$stamp" "$suites/$1/package-lock.json"; then
    say 'unchanged'
    return
  fi
  (cd "$suites/$1" && npm ci --ignore-scripts --loglevel=error)
  write_stamp "$stamp" "$suites/$1/package-lock.json"
}

tools() {
  step 'npm packages of the tools' npm_packages tools
  step 'npm packages of Hardhat 3' npm_packages tools/hardhat3
  step 'npm packages of Ponder' npm_packages tools/ponder
  step 'three groups of four sealers' start_consortium tools
  ALTHING=$programs/althing ALTHING_STATE=$folder/state ALTHING_PORT_OFFSET=$offset step 'tools on idle groups' \
    node "$suites/tools/run.mjs" "$endpoint" "$venv/bin/python" "$folder"
  stop_consortium
}

openzeppelin() {
  local suite=$suites/openzeppelin checkout=$cache/openzeppelin anvil_port=$((8595 + offset)) library files
  library=/usr/lib/$(uname -m)-linux-gnu/faketime/libfaketimeMT.so.1
  if [[ $(ldd "$programs/althing-node" 2>&1) != *libc.so* ]]; then
    say "these tests set the node's clock by libfaketime, which a static program does not load: leave ALTHING_BIN unset" >&2
    return 1
  fi
  step 'npm packages (solc, anvil)' npm_packages openzeppelin
  step 'OpenZeppelin Contracts (the first time takes some minutes)' "$suite/prepare.sh" "$checkout"
  # ERC721Consecutive is tested on a token with votes.
  mapfile -t files < <(cd "$checkout" && printf '%s\n' test/token/ERC20/extensions/ERC20Votes.test.js \
    test/token/ERC721/extensions/ERC721{Votes,Consecutive}.test.js test/governance/{utils/,,extensions/}*.test.js)
  rm -f "$results"/{group,anvil}.jsonl
  echo +0 >"$folder/clock"
  step 'a group of one sealer' start_consortium openzeppelin LD_PRELOAD="$library" FAKETIME_TIMESTAMP_FILE="$folder/clock" \
    FAKETIME_NO_CACHE=1 FAKETIME_DONT_FAKE_MONOTONIC=1 DONT_FAKE_MONOTONIC=1 NO_FAKE_STAT=1 TZ=UTC
  begin 'the tests on anvil' 0 "$suite/on_anvil.sh" "$checkout" "$anvil_port" "$results/anvil.jsonl" "${files[@]}"
  CONFORMANCE_CLOCK=$folder/clock step 'the tests on the group' \
    "$suite/test.sh" "$checkout" "$endpoint/group/1" "$results/group.jsonl" "${files[@]}"
  finish
  stop_consortium
  step 'group against anvil' node "$suite/compare.js" "$results/group.jsonl" "$results/anvil.jsonl"
}

scripts/setup.sh conformance
for part in "$@"; do
  case $part in
    tools) tools ;;
    openzeppelin) openzeppelin ;;
  esac
done
