#!/usr/bin/env bash
# Takes the pictures of the web console and of the example application in docs/images, in about six minutes.
#
#   scripts/docs/screenshot.sh PROGRAMS   with `althing` and `althing-node` of that folder; ALTHING_PORT_OFFSET moves the ports
set -euo pipefail
source "$(dirname "$0")/../common.sh"
PATH=$(realpath "${1:?name the folder of the programs, such as target/debug}"):$PATH
cd "$root"

folder=$(mktemp -d)
trap 'kill ${console:-} 2>/dev/null || true; althing down >/dev/null; rm -r "$folder"' EXIT

start_sample() {
  export ALTHING_STATE=$folder/$1
  althing up -f "deploy/samples/$1" >/dev/null
}

# take_picture SCRIPT FILE runs a script of e2e/clients/browser against the sample's web console, and then stops the sample.
take_picture() {
  local address
  exec 3< <(exec althing web --port 0 --no-open)
  console=$!
  read -r address <&3
  node "e2e/clients/browser/$1" "$address" "docs/images/$2"
  kill "$console"
  althing down >/dev/null
}

start_sample quickstart
# The change needs three votes, so it stays open.
althing console --as bank removeNode importer-0 >/dev/null
althing console --as carrier removeNode importer-0 >/dev/null
take_picture picture_vote.mjs vote.png

start_sample four-agencies
althing console --as agency-a addObserver node-4 >/dev/null
take_picture picture_overview.mjs console.png

# The example application's test takes pictures as it goes.
script=$root/e2e/clients/browser/shipment.mjs
(cd "$folder" && ALTHING_PICTURES=$folder node "$script" shipment >/dev/null)
cp "$folder/shipment-importer-1100.png" docs/images/shipment.png
