//! Sends the transactions with which `up` verifies that a new group produces blocks.
//!
//! A group seals blocks only on demand, so each of its first blocks needs a transaction. This module sends one without
//! any effect, from a throwaway account. If the group does not admit such accounts, it gets a call that reads its
//! governance state, signed by an agency.
//!
//! Block 1 shows only that the leader and the voters can agree once. Block 2 has a different leader, builds on a block
//! that the group produced, and reuses the same connections, so it shows that the group can continue. Nothing is sent
//! to a group that already has two blocks.

use alloy_primitives::{Address, Bytes};
use althing_governance::abi;
use althing_planner::edge::entropy;
use althing_planner::governance::rpc;
use althing_planner::pki::PrivateKey;
use althing_planner::plan::{KeyKind, KeyPurpose};
use althing_planner::transaction::{ChainTarget, SignedTransaction, UnsignedTransaction, sign};
use althing_types::Genesis;
use anyhow::Context;

use crate::rpc::NodeClient;

/// The number of blocks that `up` waits for in every group, as evidence that its consensus works.
pub(crate) const BLOCKS: u64 = 2;

/// Sends an empty transfer from a throwaway account, so that the group produces a block. `height` is the group's
/// current height.
pub(crate) async fn send(client: &NodeClient, genesis: &Genesis, height: u64) -> anyhow::Result<()> {
    submit(client, genesis, signed_transfer(genesis, height)?).await
}

/// Sends a transaction that only reads the governance contract, signed with an agency's governance `key`, so that the
/// group produces a block. A group that restricts senders still accepts it if the agency is on the governance committee
/// or maintains a permission list.
pub(crate) async fn send_as(
    client: &NodeClient,
    genesis: &Genesis,
    height: u64,
    key: &PrivateKey,
) -> anyhow::Result<()> {
    let message = UnsignedTransaction {
        chain: target(genesis, height),
        to: abi::ADDRESS,
        input: abi::state(),
    };
    submit(client, genesis, sign(key, &message)?).await
}

const fn target(genesis: &Genesis, height: u64) -> ChainTarget {
    ChainTarget {
        chain_id: genesis.chain_id,
        group: genesis.group_id,
        height,
    }
}

async fn submit(client: &NodeClient, genesis: &Genesis, transaction: SignedTransaction) -> anyhow::Result<()> {
    let path = format!("/group/{}", genesis.group_id);
    let answer = client.post(&path, &rpc::send(&[transaction])).await?;
    rpc::parse_submission(&answer, 1).context("send a transaction")
}

/// Builds a zero-value transfer to the zero address, signed with a newly generated throwaway key.
fn signed_transfer(genesis: &Genesis, height: u64) -> anyhow::Result<SignedTransaction> {
    let kind = KeyKind::new(KeyPurpose::Account, genesis.cryptography);
    let key = entropy::with_entropy(|entropy| PrivateKey::generate(kind, entropy))?;
    let message = UnsignedTransaction {
        chain: target(genesis, height),
        to: Address::ZERO,
        input: Bytes::new(),
    };
    Ok(sign(&key.context("make a throw-away key")?, &message)?)
}

#[cfg(test)]
mod tests {
    use althing_planner::suite;
    use althing_types::genesis::Cryptography;
    use althing_types::{FiscoTransaction, GroupId, NodeId, SealerSet, Transaction};

    use super::*;

    #[test]
    fn the_transfer_is_one_the_ledger_takes_in_both_editions() {
        let sealers = SealerSet::new(vec![NodeId::new([1; 64])]);
        let plain = Genesis::with_defaults(20_260, GroupId::try_from(3).unwrap(), sealers).unwrap();
        for cryptography in [Cryptography::Standard, Cryptography::Sm] {
            let genesis = Genesis {
                cryptography,
                ..plain.clone()
            };
            let transfer = signed_transfer(&genesis, 1).unwrap();
            let raw = alloy_primitives::hex::decode(&transfer.raw).unwrap();
            let hash = suite::of(cryptography).hash_fn();
            let transaction = Transaction::decode(raw.clone().into(), hash).unwrap();
            assert_eq!(*transaction.hash(), transfer.hash);
            let request = FiscoTransaction::decode(&raw).unwrap().request;
            assert_eq!((request.chain_id, request.group_id), (20_260, 3));
            assert!((2..=1_001).contains(&request.block_limit));
        }
    }
}
