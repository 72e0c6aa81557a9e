//! Gives the token millions of storage slots before a load, as if it had so many holders.
//!
//! The slots must be the token's own. A database sorts them by contract, so those of another contract would lie in files
//! that a transfer never reads. Real transfers would take hours, so the token gets a further entry point that writes
//! them directly.

use std::time::{Duration, Instant};

use alloy_primitives::{Address, Bytes, TxKind, hex};
use alloy_sol_types::SolValue;
use althing_e2e::{Account, Rpc};
use anyhow::{Context, ensure};

use crate::report;

/// The first instruction of Solidity's code, which initialises its memory.
const PROLOGUE: [u8; 5] = hex!("6080604052");
/// The start of the 53 bytes of metadata that end Solidity's code, and are never executed.
const METADATA: [u8; 8] = hex!("a264697066735822");
/// The number of slots that one transaction writes, within its limit on work.
const SLOTS_OF_TRANSACTION: u64 = 2_500;
const GAS: u64 = 60_000_000;
/// The number of transactions that are sent before waiting for a receipt.
const PENDING_MAX: usize = 50;

/// Adds the entry point to a token's creation code. An input of 64 bytes, which no call of the token has, then sets the
/// slot `keccak256(i)` to 1 for each `i` from its first word up to its second.
///
/// The new code replaces the metadata, and a jump to it replaces the prologue, so no other code moves.
pub(crate) fn with_entry_point(creation: &[u8]) -> anyhow::Result<Bytes> {
    let find = |part: &[u8], from: usize| {
        let found = creation[from..].windows(part.len()).position(|it| it == part);
        found
            .map(|at| from + at)
            .context("the token was not compiled by Solidity")
    };
    let runtime = find(&PROLOGUE, 1)?;
    let metadata = find(&METADATA, runtime)?;
    let entry = u16::try_from(metadata - runtime)?;
    // JUMPDEST and the prologue. Unless CALLDATASIZE is 64, return to offset 4. Then load the first word.
    let dispatch = hex!("5b" "6080604052" "3660401415600457" "600035");
    let again = entry + u16::try_from(dispatch.len())?;
    // JUMPDEST, MSTORE i, SSTORE 1 at its hash, increment i, and repeat while the second word is greater.
    let body = hex!("5b" "80600052" "6001602060002055" "600101" "8060203511" "61");
    let added = [&dispatch[..], &body, &again.to_be_bytes(), &hex!("5700")].concat();
    let jump = [&[0x61][..], &entry.to_be_bytes(), &hex!("565b")].concat();
    let mut code = creation.to_vec();
    code[runtime..runtime + jump.len()].copy_from_slice(&jump);
    code[metadata..metadata + added.len()].copy_from_slice(&added);
    Ok(code.into())
}

/// Writes `slots` slots of a token that has the entry point. `filler` must have sent no transaction yet.
pub(crate) async fn run(rpc: &Rpc, filler: &Account, token: Address, slots: u64) -> anyhow::Result<()> {
    let nonces: Vec<u64> = (0..slots.div_ceil(SLOTS_OF_TRANSACTION)).collect();
    let mut reported = Instant::now();
    for some in nonces.chunks(PENDING_MAX) {
        let filler = filler.at(rpc.height().await?);
        let mut sent = Vec::new();
        let mut end = 0;
        for nonce in some {
            let first = nonce * SLOTS_OF_TRANSACTION;
            end = slots.min(first + SLOTS_OF_TRANSACTION);
            let (raw, _) = filler.sign(*nonce, TxKind::Call(token), (first, end).abi_encode().into(), GAS);
            sent.push(rpc.send_raw(&raw).await?);
        }
        for hash in sent {
            let receipt = rpc.mined(hash, Duration::from_secs(120)).await?;
            ensure!(receipt.status == "0x1", "filling the ledger failed in {hash}");
        }
        if reported.elapsed() > Duration::from_secs(30) || end == slots {
            report::line(&format!("ledger      {end} of {slots} slots are written"))?;
            reported = Instant::now();
        }
    }
    Ok(())
}
