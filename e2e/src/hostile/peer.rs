//! An observer of the group, or a node outside it, that floods the sealers.

use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::{Address, B256, Bytes, TxKind, address};
use alloy_sol_types::{SolCall, sol};
use althing_consensus::pbft::{
    Message, Phase, PreparedClaim, Proposal, RoundChange, RoundChangeMessage, SignedBy, Tag, VoteCertificate,
    encode_message,
};
use althing_consensus::{Candidate, Slot};
use althing_crypto::{NodeKey, StandardSuite, Suite};
use althing_network::NetworkHandle;
use althing_types::genesis::{genesis_hash, parse_genesis};
use althing_types::{GroupId, NodeId};
use anyhow::{Context, ensure};
use serde_json::json;
use tokio::task::JoinHandle;

use super::wire::{self, CONSENSUS, OfClient, REQUEST, Request, SYNC, TRANSACTIONS};
use super::{Attack, PATIENCE, pause_after};
use crate::{Account, Consortium, Member, Rpc, until};

/// FISCO's consensus contract, where votes about members are cast.
const CONSENSUS_CONTRACT: Address = address!("0000000000000000000000000000000000001003");
/// Sealers that a message invents.
const INVENTED: u8 = 100;
/// Bytes of a proposed block.
const BLOCK_BYTES: usize = 4 << 20;

sol! {
    function addObserver(string node) returns (int256);
}

#[derive(Debug)]
pub struct Peer {
    network: NetworkHandle,
    key: Arc<dyn NodeKey>,
    suite: Arc<dyn Suite>,
    group: GroupId,
    genesis: B256,
    rpc: Rpc,
}

impl Peer {
    /// Has the committee make it an observer of group 1.
    pub async fn join(&self, consortium: &Consortium) -> anyhow::Result<()> {
        let rpc = &self.rpc;
        let seat = consortium.governance("agency-a", rpc).await?;
        let seat = seat.in_fisco_format(rpc.height().await?)?;
        let node = self.network.node_id().to_string();
        let call = addObserverCall { node }.abi_encode();
        let (raw, hash) = seat.sign(0, TxKind::Call(CONSENSUS_CONTRACT), call.into(), 5_000_000);
        rpc.send_raw(&raw).await?;
        ensure!(rpc.mined(hash, PATIENCE).await?.status == "0x1", "the vote failed");
        until("the free node is an observer", PATIENCE, || async {
            let observers: Vec<String> = rpc.call("getObserverList", json!([1])).await.unwrap_or_default();
            !observers.is_empty()
        })
        .await
    }

    /// Stops a node of the standard edition and takes its place, with its key and certificate, beside `others`.
    pub async fn in_place_of(member: &Member, others: &[Member]) -> anyhow::Result<Self> {
        member.stop().await?;
        let first = others.first().context("nobody to attack")?;
        let rpc = first.rpc(1)?;
        let served = wire::group_of(first).await?;
        let group = served.group;
        let network = wire::join_as(member, served, wire::peers_of(member)?).await?;
        let key = wire::read(member, "conf/node.key")?;
        let suite: Arc<dyn Suite> = Arc::new(StandardSuite);
        // Votes are signed over the hash of the genesis document, not that of block 0. With the wrong one every message ends at its first signature.
        let genesis = parse_genesis("group.1.genesis", &wire::read(first, "conf/group.1.genesis")?)?;
        let genesis = genesis_hash(&genesis, suite.hash_fn());
        let peer = Self {
            network,
            key: suite.node_key(&key)?,
            suite,
            group,
            genesis,
            rpc,
        };
        until("the attacker is connected", PATIENCE, || async {
            peer.network.peers_of(group).len() == others.len()
        })
        .await?;
        Ok(peer)
    }

    pub(super) fn attacks(&self, attack: Attack) -> anyhow::Result<JoinHandle<anyhow::Result<()>>> {
        let network = self.network.clone();
        let group = self.group;
        let rpc = self.rpc.clone();
        let liar = Liar {
            key: Arc::clone(&self.key),
            suite: Arc::clone(&self.suite),
            genesis: self.genesis,
        };
        Ok(tokio::spawn(async move {
            let chain_id = rpc.quantity("eth_chainId", json!([])).await?;
            let nonce = if attack == Attack::ExecutableGossip { 0 } else { 5 };
            let transaction: Bytes = Account::of("a peer", chain_id)?.nothing(nonce).0.parse()?;
            let mut round = 0;
            loop {
                let height = rpc.height().await.unwrap_or(0);
                let repeated = match attack {
                    // Of a height that is past: a node that verifies it and then finds it too late has nothing to hold against its sender.
                    Attack::InventedSealers => Some((CONSENSUS, liar.invents(height.max(1))?)),
                    Attack::LargeProposals => Some((CONSENSUS, liar.proposes(height + 1))),
                    Attack::BlockRequests => Some((
                        SYNC,
                        wire::sync_message(
                            REQUEST,
                            &Request {
                                from: 1,
                                count: 1 << 10,
                            },
                        ),
                    )),
                    _ => None,
                };
                // The height is asked for five times a second.
                let began = tokio::time::Instant::now();
                let mut due = began;
                while began.elapsed() < Duration::from_millis(200) {
                    round += 1;
                    let (module, message) = match &repeated {
                        Some(repeated) => repeated.clone(),
                        None if round % 2 == 0 => (SYNC, wire::false_status()),
                        None => (TRANSACTIONS, of_random_senders(&transaction, round)),
                    };
                    let peers = network.peers_of(group);
                    for peer in &peers {
                        let _ = network.send(peer, wire::lane(module), group, module, message.0.clone());
                    }
                    // By deadline, so that a busy machine does not weaken the attack.
                    due += pause_after(message.len() * peers.len().max(1)).max(Duration::from_millis(1));
                    tokio::time::sleep_until(due).await;
                }
            }
        }))
    }
}

/// A frame of gossip with as many copies of a transaction as a node accepts. Another end of the signature makes another sender.
fn of_random_senders(transaction: &[u8], round: u32) -> Bytes {
    let start = &transaction[..transaction.len() - 8];
    let copy = |number: u32| [start, &round.to_be_bytes(), &number.to_be_bytes()].concat().into();
    alloy_rlp::encode(vec![OfClient {
        client: round.into(),
        transactions: (0..256).map(copy).collect(),
    }])
    .into()
}

struct Liar {
    key: Arc<dyn NodeKey>,
    suite: Arc<dyn Suite>,
    genesis: B256,
}

impl Liar {
    fn signs(&self, key: &dyn NodeKey, slot: Slot, phase: Phase, subject: B256) -> SignedBy {
        let Slot { height, view } = slot;
        let tag = Tag {
            genesis: self.genesis,
            height,
            view,
            phase,
            subject,
        };
        SignedBy {
            sealer: NodeId::new(key.public_key()),
            signature: key.sign(&tag.digest(self.suite.hash_fn())),
        }
    }

    /// A round change that a hundred invented sealers prove.
    fn invents(&self, height: u64) -> anyhow::Result<Bytes> {
        let block = B256::repeat_byte(7);
        let before = Slot { height, view: 0 };
        let mut votes = (1..=INVENTED)
            .map(|number| Ok(self.signs(&*self.suite.node_key_of(&[number; 32])?, before, Phase::Prepare, block)))
            .collect::<anyhow::Result<Vec<_>>>()?;
        votes.sort_by_key(|by| by.sealer);
        let slot = Slot { height, view: 1 };
        let claim = Some(PreparedClaim { view: 0, block });
        let unsigned = RoundChange {
            slot,
            claim,
            by: SignedBy {
                sealer: NodeId::new(self.key.public_key()),
                signature: [0; 64],
            },
        };
        let subject = unsigned.subject(self.suite.hash_fn());
        let change = RoundChange {
            by: self.signs(&*self.key, slot, Phase::RoundChange, subject),
            ..unsigned
        };
        let certificate = Some(Arc::new(VoteCertificate {
            slot: before,
            phase: Phase::Prepare,
            block,
            votes,
        }));
        Ok(encode_message(&Message::RoundChange(Box::new(RoundChangeMessage {
            change,
            certificate,
            candidate: None,
        }))))
    }

    /// A proposal whose block is long and says nothing.
    fn proposes(&self, height: u64) -> Bytes {
        let hash = B256::repeat_byte(8);
        let candidate = Candidate {
            height,
            parent: B256::ZERO,
            hash,
            unix_ms: 0,
            bytes: vec![0xc0; BLOCK_BYTES].into(),
        };
        let by = self.signs(&*self.key, Slot { height, view: 0 }, Phase::Propose, hash);
        encode_message(&Message::Proposal(Box::new(Proposal {
            view: 0,
            candidate,
            by,
            round_changes: vec![],
            certificate: None,
        })))
    }
}
