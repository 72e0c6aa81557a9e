//! Explains why the values that were read do not give the state root, by comparing each account with its proof.

use std::path::Path;

use alloy_primitives::U64;
use alloy_trie::TrieAccount;
use althing_types::{Address, B256};
use serde_json::json;

use super::meter::Meter;
use super::node::{BATCH_REQUESTS, Node};
use super::values::{Leaf, Proof, Values};

/// The number of faulty accounts after which the search ends.
const FINDINGS_MAX: usize = 10;

/// What is wrong with an account.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fault {
    /// Only the storage root differs from the proven one, so a slot is missing or has a wrong value.
    Storage,
    /// The source's answers contradict the state root.
    FalseAnswer,
}

/// Compares what was read of an account with its proof for the state root `root`.
fn fault(root: B256, (address, read): Leaf, proof: &Proof) -> Option<Fault> {
    if proof.proves(root, (address, read)) {
        return None;
    }
    let with_proven_storage = TrieAccount {
        storage_root: proof.account().storage_root,
        ..read.unwrap_or_default()
    };
    if proof.proves(root, (address, Some(with_proven_storage))) {
        Some(Fault::Storage)
    } else {
        Some(Fault::FalseAnswer)
    }
}

/// Returns sentences that say why `values` lack the state root `root` of block `number`, and what to do.
pub(super) async fn explain(
    node: &Node,
    values: &Values,
    number: u64,
    root: B256,
    work: &Path,
    meter: &mut Meter,
) -> String {
    let remedy = format!(
        "Check that --genesis is this chain's file. List whatever the chain writes outside transactions, such as the recipients of \
         block rewards, in a second --genesis file. If the source's traces may be wrong, delete {} and use another node",
        work.display()
    );
    let findings = match search(node, values, number, root, meter).await {
        Ok(findings) => findings,
        Err(error) => return format!("{remedy}. The cause could not be narrowed down: {error:#}"),
    };
    let list = |fault| {
        let addresses = findings.iter().filter(|(_, it)| *it == fault);
        Vec::from_iter(addresses.map(|(address, _)| format!("{address:#x}"))).join(", ")
    };
    let false_answers = list(Fault::FalseAnswer);
    if !false_answers.is_empty() {
        format!(
            "The source's answers about {false_answers} contradict that root; run the command again with another node"
        )
    } else if findings.is_empty() {
        format!("Every account that was found is correct, so whole accounts are missing. {remedy}")
    } else {
        format!(
            "Slots are missing or wrong in the storage of {}. {remedy}",
            list(Fault::Storage)
        )
    }
}

/// Returns the first faulty accounts.
async fn search(
    node: &Node,
    values: &Values,
    number: u64,
    root: B256,
    meter: &mut Meter,
) -> anyhow::Result<Vec<(Address, Fault)>> {
    let mut leaves = values.leaves()?;
    let mut findings = Vec::new();
    let mut done = 0;
    while findings.len() < FINDINGS_MAX {
        let batch: Vec<Leaf> = leaves.by_ref().take(BATCH_REQUESTS).collect::<anyhow::Result<_>>()?;
        if batch.is_empty() {
            break;
        }
        meter.show(
            "The state root differs. Checking accounts",
            done,
            values.account_count(),
        );
        let parameters: Vec<_> = batch
            .iter()
            .map(|(address, _)| json!([address, [], U64::from(number)]))
            .collect();
        let check = |index: usize, proof: Proof| Some(fault(root, batch[index], &proof));
        let faults = node.call_each("eth_getProof", &parameters, check).await;
        let remedy = "use a node that has eth_getProof, which is also needed if the genesis has empty accounts";
        let faults = faults.map_err(|failure| failure.advise(remedy))?;
        findings.extend(
            batch
                .iter()
                .zip(faults)
                .filter_map(|((address, _), fault)| Some((*address, fault?))),
        );
        done += batch.len() as u64;
    }
    findings.truncate(FINDINGS_MAX);
    Ok(findings)
}
