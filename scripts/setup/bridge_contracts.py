#!/usr/bin/env python3
"""Takes the bridge's contracts and their licences from npm's archives: scripts/setup/bridge_contracts.py HYPERLANE.tgz LOCK.tgz SAFE.tgz FOLDER.

Each contract becomes NAME.hex, its creation code. bridge/src/artifacts.rs has the hashes.
"""

import json
import re
import sys
import tarfile
from pathlib import Path

HYPERLANE = ["Mailbox", "StorageMessageIdMultisigIsm", "HypERC20"]
# The lock comes from an earlier release, because in later ones it is also a vault whose entries pass no hook.
LOCK = ["HypERC20Collateral"]
SAFE = ["Safe.sol/Safe", "proxies/SafeProxy.sol/SafeProxy", "libraries/MultiSendCallOnly.sol/MultiSendCallOnly"]
NOTICE = """The files NAME.hex are compiled contracts, unchanged from these npm packages. `althing bridge deploy` puts them on a chain.

Mailbox, StorageMessageIdMultisigIsm and HypERC20 from release 12.1.0, and HypERC20Collateral from release 7.1.2:
  @hyperlane-xyz/core, Apache-2.0 (LICENSE-hyperlane), https://github.com/hyperlane-xyz/hyperlane-monorepo
  They contain parts of OpenZeppelin Contracts 4.9.3, MIT (LICENSE-openzeppelin).

Safe, SafeProxy, MultiSendCallOnly:
  @safe-global/safe-contracts 1.4.1, LGPL-3.0-only (LICENSE-safe, which adds to LICENSE-gpl), https://github.com/safe-global/safe-smart-account
  Their source is in safe-source/.
"""


def members(archive):
    """Yields names and a function that reads. Hyperlane's archive unpacks to 400 MB, so it is read once, as a stream."""
    with tarfile.open(archive, "r|gz") as tar:
        for member in tar:
            if member.isfile():
                yield member.name.removeprefix("package/"), lambda: tar.extractfile(member).read().decode()


def main(hyperlane, lock, safe, folder):
    files = {"NOTICE": NOTICE, "LICENSE-hyperlane": (Path(__file__).resolve().parents[2] / "LICENSE").read_text()}
    for archive, wanted in [(hyperlane, HYPERLANE), (lock, LOCK)]:
        for name, read in members(archive):
            factory = re.fullmatch(r"dist/typechain/factories/contracts/(?:.*/)?(\w+)__factory\.js", name)
            if factory and factory[1] in wanted:
                files[f"{factory[1]}.hex"] = re.search(r'_bytecode = "0x(\w+)"', read())[1]
            elif name == "dependencies/@openzeppelin-contracts-4.9.3/LICENSE":
                files["LICENSE-openzeppelin"] = read()
    for name, read in members(safe):
        if name in [f"build/artifacts/contracts/{it}.json" for it in SAFE]:
            files[f"{Path(name).stem}.hex"] = json.loads(read())["bytecode"].removeprefix("0x")
        elif name == "LICENSE":
            files["LICENSE-safe"] = read()
        elif re.fullmatch(r"contracts/(?!test/|examples/).*\.sol", name):
            files[name.replace("contracts/", "safe-source/", 1)] = read()
    for name, text in files.items():
        file = Path(folder, name)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)


if __name__ == "__main__":
    main(*sys.argv[1:])
