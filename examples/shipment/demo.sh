#!/usr/bin/env bash
# Runs the example on this machine until you press Ctrl-C. It needs `althing` on the path, and `npm ci` to have run.
set -euo pipefail
cd "$(dirname "$0")"
# The example has its own state directory and ports, so it does not disturb another consortium.
export DATA=${SHIPMENT_DATA:-$PWD/data}
export ALTHING_STATE=$DATA/state
export ALTHING_PORT_OFFSET=${ALTHING_PORT_OFFSET:-500}
port=$((8545 + ALTHING_PORT_OFFSET))
for company in BANK CARRIER EXPORTER IMPORTER; do export "${company}_URL=http://127.0.0.1:$((port++))"; done

npm run --silent build &
compiler=$!
mkdir -p -m 700 "$DATA"
# Votes are written into the manifests, so the consortium runs from a copy.
[ -d "$DATA/manifests" ] || cp -r manifests "$DATA/manifests"
trap 'althing down' EXIT
althing up -f "$DATA/manifests" --canary-seconds 3
wait "$compiler"
echo "Admitting the companies, linking the groups and deploying the contracts. Details: $DATA/setup.log"
./setup.sh &>"$DATA/setup.log" || { cat "$DATA/setup.log"; exit 1; }
node --env-file="$DATA/secrets.env" backend/server.ts
