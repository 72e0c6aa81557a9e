#!/usr/bin/env bash
# Prepares a running consortium for the application: links the groups, admits the companies, and deploys the contracts.
# It needs DATA, with the manifests in $DATA/manifests, and each company's URL (see backend/ledger.ts). It can be repeated.
set -euo pipefail
cd "$(dirname "$0")"
umask 077
althing() { command ${ALTHING:-althing} "$@"; }
# field EXPRESSION prints a part of the JSON on standard input, which the expression calls `it`.
field() { node -p "const it = JSON.parse(fs.readFileSync(0)); String($1)"; }
# variable NAME prints the name as that of an environment variable.
variable() { tr 'a-z-' 'A-Z_' <<<"$1"; }

# open_link GROUP PEER PROPOSER VOTER… opens one end of the link by a vote of that group's committee.
open_link() {
  [ "$(field "'links' in it.groups.find((group) => group.name === '$1')" <<<"$status")" = false ] || return 0
  althing link offer --group "$2" --out "$DATA/$2.offer"
  # A link expires when nobody relays, and the example is stopped most of the time. In production, keep the default of 14 days.
  althing link open "$DATA/$2.offer" --group "$1" --as "$3" --trust-days 365 -f "$DATA/manifests"
  for voter in "${@:4}"; do
    id=$(althing approvals -o json | field "it.find((proposal) => proposal.group === '$1')?.id ?? ''")
    [ -z "$id" ] || althing vote "$id" --as "$voter" -f "$DATA/manifests"
  done
}

# admit COMPANY GROUP [--deploy] lets the company's account send in the group, and prints its token as a setting.
admit() {
  [ -s "$DATA/$1.key" ] || node -p "'0x' + crypto.randomBytes(32).toString('hex')" >"$DATA/$1.key"
  account=$(node -p "require('viem/accounts').privateKeyToAddress(fs.readFileSync(0, 'utf8').trim())" <"$DATA/$1.key")
  token=$(althing app admit shipment --as "$1" --group "$2" --account "$account" "${@:3}")
  echo "$(variable "$1-$2")_TOKEN=$token"
}

{
  admit carrier trade --deploy
  admit bank deal --deploy
  for company in bank exporter importer; do admit "$company" trade; done
  for company in exporter importer; do admit "$company" deal; done
  for company in bank carrier exporter importer; do echo "$(variable "$company")_KEY=$(<"$DATA/$company.key")"; done
} >"$DATA/secrets.env"

[ ! -f "$DATA/contracts.json" ] || exit 0
# An interrupted run may have left these files, and althing does not overwrite them.
rm -f "$DATA"/*.offer "$DATA/genesis.json"
status=$(althing status -o json)
relayer=$(field 'it.groups.flatMap((group) => group.relayers ?? [])[0]?.account ?? ""' <<<"$status")
[ -n "$relayer" ] || { echo 'No relayer runs. Check its chainId in manifests/groups.yaml against `althing status`.' >&2; exit 1; }
for group in trade deal; do althing console --group "$group" --as exporter addPermittedAccounts send "$relayer"; done
open_link trade deal exporter importer carrier
open_link deal trade exporter importer
althing proof genesis --group trade --out "$DATA/genesis.json"
node --env-file="$DATA/secrets.env" backend/deploy.ts
