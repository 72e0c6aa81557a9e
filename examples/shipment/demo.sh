#!/usr/bin/env bash
# Runs the example on this machine until you press Ctrl-C. It needs `althing`, and Node.js 26 with npm.
set -euo pipefail
cd "$(dirname "$0")"
for program in althing node npm; do
  command -v "$program" >/dev/null || { echo "$program is not on the path. The example needs Althing, and Node.js 26 with npm." >&2; exit 1; }
done
# npm writes this file last, so an interrupted installation is repeated.
[ -f node_modules/.package-lock.json ] || npm ci --ignore-scripts --engine-strict
# The example has its own state directory and ports, so it does not disturb another consortium.
export DATA=${SHIPMENT_DATA:-$PWD/data}
export ALTHING_STATE=$DATA/state
export ALTHING_PORT_OFFSET=${ALTHING_PORT_OFFSET:-500}

npm run --silent build &
compiler=$!
mkdir -p -m 700 "$DATA"
# Votes are written into the manifests, so the consortium runs from a copy.
[ -d "$DATA/manifests" ] || cp -r manifests "$DATA/manifests"
trap 'althing down' EXIT
althing up -f "$DATA/manifests" --canary-seconds 3
wait "$compiler"
# A node whose usual port is taken gets another one, so the addresses are read and not computed.
urls=$(althing status -o json | node -p 'JSON.parse(fs.readFileSync(0)).nodes.map((it) => `${it.agency.toUpperCase().replaceAll("-", "_")}_URL=${it.rpc}`).join(" ")')
export $urls
echo "Admitting the companies, linking the groups and deploying the contracts. Details: $DATA/setup.log"
./setup.sh &>"$DATA/setup.log" || { cat "$DATA/setup.log"; exit 1; }
# The web console decodes the contracts whose ABIs are beside the manifests.
mkdir -p "$DATA/manifests/contracts"
for contract in contracts/*.sol; do cp "out/${contract#*/}"/*.json "$DATA/manifests/contracts"; done
echo "To browse the ledgers, run: althing --state $ALTHING_STATE web"
node --env-file="$DATA/secrets.env" backend/server.ts
