#!/usr/bin/env python3
"""Compares Althing's execution of generated transactions with Ethereum's executable specification (fork Osaka).

    scripts/check/ethereum_specification.py GENERATOR [SEEDS]

GENERATOR is the program althing-program-generator, and SEEDS is a range such as 0..3000. The generator prints each
transaction with the state before it and Althing's result. This script executes it again, and compares its validity,
success, gas, events and output, and every account afterwards. Run it with the Python that
`scripts/setup.sh specification` installs.

The specification is given Althing's deliberate differences (docs/spec/ledger.md 1 and 5): gas is free, a transaction's
gas has no cap below the block's, code may have 256 KiB, and a call in FISCO's format uses no nonce.
"""

import contextlib
import dataclasses
import json
import subprocess
import sys
from unittest import mock

from ethereum.exceptions import InvalidTransaction
from ethereum.forks.osaka import fork, state as states, transactions, vm
from ethereum.forks.osaka.fork_types import Account, Address
from ethereum_rlp import rlp
from ethereum_types.bytes import Bytes0, Bytes32
from ethereum_types.numeric import U64, U256, Uint

CODE_BYTES_MAX = 256 << 10
LIMITS = {"MAX_CODE_SIZE": CODE_BYTES_MAX, "MAX_INIT_CODE_SIZE": 2 * CODE_BYTES_MAX, "TX_MAX_GAS_LIMIT": 2**64}
PRICES = ("gas_price", "max_fee_per_gas", "max_priority_fee_per_gas")
# The specification nests several Python calls for each of the EVM's 1,024 frames.
RECURSION_MAX = 20_000


def set_limits():
    """Replaces the limits in every module of the fork, because each imports its own copy."""
    for name, module in sys.modules.items():
        if name.startswith("ethereum.forks.osaka"):
            for limit in LIMITS.keys() & vars(module).keys():
                setattr(module, limit, type(getattr(module, limit))(LIMITS[limit]))


def unhex(text):
    return bytes.fromhex(text.removeprefix("0x"))


def hex_of(data):
    return "0x" + bytes(data).hex()


def load_state(accounts):
    state = states.State()
    for address, fields in accounts.items():
        address = Address(unhex(address))
        account = Account(nonce=Uint(fields["nonce"]), balance=U256(int(fields["balance"], 16)), code=unhex(fields["code"]))
        states.set_account(state, address, account)
        for slot, value in fields["storage"].items():
            states.set_storage(state, address, U256(int(slot, 16)).to_be_bytes32(), U256(int(value, 16)))
    return state


def dump_state(state):
    """Returns the accounts of `state` in the generator's format. The specification has no public way to list them."""
    accounts = {}
    for address, account in state._main_trie._data.items():
        slots = state._storage_tries[address]._data if address in state._storage_tries else {}
        accounts[hex_of(address)] = {
            "nonce": int(account.nonce),
            "balance": hex(account.balance),
            "code": hex_of(account.code),
            "storage": {hex(int.from_bytes(slot, "big")): hex(value) for slot, value in slots.items()},
        }
    return accounts


def block_environment(block, state):
    return vm.BlockEnvironment(
        chain_id=U64(block["chainId"]),
        state=state,
        block_gas_limit=Uint(block["gasLimit"]),
        block_hashes=[Bytes32(unhex(block_hash)) for block_hash in block["hashes"]],
        coinbase=Address(unhex(block["coinbase"])),
        number=Uint(block["number"]),
        base_fee_per_gas=Uint(0),
        time=U256(block["time"]),
        prev_randao=Bytes32(bytes(32)),
        excess_blob_gas=U64(0),
        parent_beacon_block_root=Bytes32(bytes(32)),
    )


def transaction_of(record):
    """Returns the transaction of a record with a gas price of 0. One in FISCO's format becomes a legacy transaction."""
    if fisco := record["fisco"]:
        return transactions.LegacyTransaction(
            nonce=U256(record["state"].get(record["sender"], {"nonce": 0})["nonce"]),
            gas_price=Uint(0),
            gas=Uint(record["block"]["gasLimit"]),
            to=Address(unhex(fisco["to"])) if fisco["to"] else Bytes0(),
            value=U256(int(fisco["value"], 16)),
            data=unhex(fisco["input"]),
            v=U256(27),
            r=U256(1),
            s=U256(1),
        )
    raw = unhex(record["raw"])
    is_legacy = raw[0] >= 0xC0
    decoded = rlp.decode_to(transactions.LegacyTransaction, raw) if is_legacy else transactions.decode_transaction(raw)
    return dataclasses.replace(decoded, **{price: Uint(0) for price in PRICES if hasattr(decoded, price)})


def execute(record):
    """Returns the specification's result in the generator's format, or None if it finds the transaction invalid."""
    state = load_state(record["state"])
    transaction = transaction_of(record)
    block_output = vm.BlockOutput()
    call_outputs = []
    process_message_call = fork.process_message_call

    def process_and_record(message):
        call_outputs.append(process_message_call(message))
        return call_outputs[-1]

    with contextlib.ExitStack() as patches:
        patches.enter_context(mock.patch.object(fork, "recover_sender", return_value=Address(unhex(record["sender"]))))
        patches.enter_context(mock.patch.object(fork, "process_message_call", process_and_record))
        if record["fisco"] and record["fisco"]["to"]:
            patches.enter_context(mock.patch.object(fork, "increment_nonce"))
        try:
            fork.process_transaction(block_environment(record["block"], state), block_output, transaction, Uint(0))
        except InvalidTransaction:
            return None
    (call_output,) = call_outputs
    succeeded = call_output.error is None
    has_created = succeeded and transaction.to == Bytes0()
    return {
        "succeeded": succeeded,
        "gas": int(block_output.block_gas_used),
        "logs": [[hex_of(log.address), list(map(hex_of, log.topics)), hex_of(log.data)] for log in block_output.block_logs],
        "output": "0x" if has_created else hex_of(call_output.return_data),
        "state": dump_state(state),
    }


def differences(ours, theirs):
    """Yields a line for each part in which Althing's result differs from the specification's."""
    if ours is None or theirs is None:
        if ours is not theirs:
            yield f"only {'Althing' if ours is None else 'the specification'} finds it invalid"
        return
    # A receipt omits an output that has more bytes than an eighth of the transaction's work.
    if len(unhex(theirs["output"])) > ours["work"] // 8:
        theirs["output"] = "0x"
    parts = [(name, ours[name], theirs[name]) for name in ("succeeded", "gas", "logs", "output")]
    addresses = sorted(ours["state"].keys() | theirs["state"].keys())
    parts += [(f"account {address}", ours["state"].get(address), theirs["state"].get(address)) for address in addresses]
    for name, our_value, their_value in parts:
        if our_value != their_value:
            yield f"{name}: Althing has {our_value!s:.600}, and the specification {their_value!s:.600}"


def main(generator, seeds="0..3000"):
    sys.setrecursionlimit(RECURSION_MAX)
    set_limits()
    compared = 0
    differing = 0
    command = [generator, "--for-specification", "--keep-going", "--threads", "1", "--seeds", seeds]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        for line in process.stdout:
            seed, text = line.split(" ", 1)
            record = json.loads(text)
            found = list(differences(record["result"], execute(record)))
            compared += 1
            differing += bool(found)
            if found:
                print(f"seed {seed}, transaction {record['number']}:", *found, sep="\n  ")
                print(f"  print the case with: {generator} --for-specification --seed {seed}")
    print(f"{compared} transactions compared with the specification, {differing} differ")
    return 0 if process.returncode == 0 and compared > 0 and differing == 0 else 1


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if 2 <= len(sys.argv) <= 3 else __doc__)
