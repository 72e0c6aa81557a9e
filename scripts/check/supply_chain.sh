#!/usr/bin/env bash
# What is compiled in: `deny` for licences, bans and sources (deny.toml), `audit` for known vulnerabilities.
set -euo pipefail
source "$(dirname "$0")/../common.sh"
cd "$root"

case ${1:-} in
  deny)
    scripts/setup.sh deny
    "$tools/cargo-deny/bin/cargo-deny" --workspace check licenses bans sources
    ;;
  audit)
    scripts/setup.sh audit
    advisories=${ALTHING_ADVISORY_DB:-}
    if [ -z "$advisories" ]; then
      say "fetching RustSec's advisory database; on a machine without access to it, name a copy in ALTHING_ADVISORY_DB"
      "$tools/cargo-audit/bin/cargo-audit" audit --db "$cache/advisory-db"
    elif [ -d "$advisories/crates" ]; then
      "$tools/cargo-audit/bin/cargo-audit" audit --db "$advisories" --no-fetch --stale
      newest=$(grep -rhoP '^date = "\K[0-9-]+' "$advisories/crates" | sort | tail -n 1)
      say "checked against the copy at $advisories; advisories after its newest, of $newest, are not known here"
    else
      say "ALTHING_ADVISORY_DB names $advisories, which has no folder crates: name a copy of RustSec's advisory database, or unset it" >&2
      exit 1
    fi
    ;;
  *)
    echo "supply_chain.sh: expected deny or audit, found '${1:-nothing}'" >&2
    exit 2
    ;;
esac
