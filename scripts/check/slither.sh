#!/usr/bin/env bash
# Runs Slither on the bridge's hook and founder, and fails on any finding that is not explained (bridge/contracts/README.md).
# Arguments go to Slither: --show-ignored-findings also lists the explained ones. `scripts/setup.sh npm slither` installs the tools.
set -euo pipefail
source "$(dirname "$0")/../common.sh"
cd "$root/bridge/contracts"

folder=$(mktemp -d)
trap 'rm -r "$folder"; ended' EXIT

# npm's solc reads no files, so its input contains the sources. The settings are those of compile.mjs.
python3 - Hook.sol Founder.sol >"$folder/input.json" <<'PYTHON'
import json, pathlib, sys
sources = {name: {"content": pathlib.Path(name).read_text()} for name in sys.argv[1:]}
settings = {"evmVersion": "cancun", "viaIR": True, "optimizer": {"enabled": True, "runs": 200}}
print(json.dumps({"language": "Solidity", "sources": sources, "settings": settings}))
PYTHON

# Slither's dependency solc-select creates a folder in the virtual environment, or else in the home folder.
VIRTUAL_ENV=$folder "$cache/slither/bin/slither" "$folder/input.json" --compile-force-framework solc-json \
  --solc "$root/e2e/clients/js/forge/solc.cjs" --fail-pedantic "$@"
