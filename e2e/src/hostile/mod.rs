//! Peers and clients that do what they like, over real sockets: each attack is a way in which one of them once stopped a group.
//!
//! ```text
//! Attack ──▶ sealer.rs  with the key of a sealer                      true headers with false bodies
//!       ├──▶ peer.rs    with that of an observer or of an outsider    frames of the consensus, of sync, of transactions
//!       └──▶ client.rs  with nothing                                  the JSON-RPC port
//! ```

mod client;
mod peer;
mod sealer;
mod wire;

pub use peer::Peer;
pub use sealer::{Lies, LyingSealer};

use std::time::Duration;

use anyhow::Context;
use serde_json::Value;
use tokio::task::JoinHandle;

use crate::{Consortium, Member, PATIENCE};

/// Bytes that one attacker sends a second at most.
const BYTES_PER_SECOND: usize = 10 << 20;

/// Resident bytes that a node stays below under any attack from one address.
pub const MEMORY_MAX: u64 = 512 << 20;

/// An attack. Those that get their peer cut off, or leave transactions in the pool or bytes in sockets, come after the others of their kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, clap::ValueEnum)]
pub enum Attack {
    /// False heights and clocks, and transactions of random senders, from a node outside the group.
    Outsider,
    /// Votes of a hundred sealers that nobody has heard of, their signatures good.
    InventedSealers,
    /// Requests for blocks, more than anybody reads.
    BlockRequests,
    /// The same as from the outsider, from an observer.
    Gossip,
    /// Gossip of an observer whose transactions, each of another sender, can all be included.
    ExecutableGossip,
    /// Blocks of 4 MiB, proposed by somebody who does not seal.
    LargeProposals,
    /// Transactions of accounts without number, each with a nonce to come.
    NonceGaps,
    /// Calls without end.
    SlowCalls,
    /// WebSockets that ask for much and read nothing.
    UnreadSockets,
    /// Requests whose last byte never comes.
    UnfinishedBodies,
    /// WebSocket frames that announce 16 MiB and bring nothing.
    UnfinishedMessages,
    /// Connections that say nothing.
    SilentConnections,
    /// Filters that nobody asks for again.
    Filters,
    /// Transactions that write as many events as they may.
    Events,
    /// Searches for large events.
    LogSearches,
    /// Batches that ask for a receipt with tens of thousands of events.
    LargeReceipts,
    /// Subscriptions to events and to whole pending transactions, large ones of both, and nobody who reads.
    UnreadSubscriptions,
    /// Transactions that compute for as long as they may.
    SlowTransactions,
    /// The same, sent to every node.
    SlowEverywhere,
    /// Short transactions, by which the nodes estimate this client, and then several of the longest at once.
    SlowBursts,
    /// A client sends every node transactions that load more code than a block may.
    LargeContracts,
    /// WebSocket frames without a payload, as many as fit into the attacker's bytes.
    EmptyFrames,
    /// Blocks with a true header and another body, from a [`LyingSealer`].
    FalseBodies,
}

/// Attacks group 1 of a consortium that has four sealers and one more node, in one way at a time, until it is dropped.
#[derive(Debug)]
pub struct Attacker<'a> {
    consortium: &'a Consortium,
    honest: Vec<Member>,
    peer: Peer,
    is_observer: bool,
    sealer: Option<LyingSealer>,
    tasks: Vec<JoinHandle<anyhow::Result<()>>>,
}

impl<'a> Attacker<'a> {
    /// Takes the place of the node outside the group.
    pub async fn new(consortium: &'a Consortium) -> anyhow::Result<Self> {
        let mut honest = consortium.members()?;
        let outsider = honest.pop().context("no nodes")?;
        let peer = Peer::in_place_of(&outsider, &honest).await?;
        Ok(Self {
            consortium,
            honest,
            peer,
            is_observer: false,
            sealer: None,
            tasks: vec![],
        })
    }

    /// The sealers that it has not taken over.
    pub fn honest(&self) -> &[Member] {
        &self.honest
    }

    /// Ends the attack under way and starts this one.
    pub async fn start(&mut self, attack: Attack) -> anyhow::Result<()> {
        self.tasks.drain(..).for_each(|task| task.abort());
        match attack {
            Attack::Outsider => self.tasks.push(self.peer.attacks(attack)?),
            Attack::InventedSealers
            | Attack::BlockRequests
            | Attack::Gossip
            | Attack::ExecutableGossip
            | Attack::LargeProposals => {
                if !std::mem::replace(&mut self.is_observer, true) {
                    self.peer.join(self.consortium).await?;
                }
                self.tasks.push(self.peer.attacks(attack)?);
            }
            Attack::FalseBodies => {
                let liar = self.honest.pop().context("no sealers")?;
                self.sealer = Some(LyingSealer::in_place_of(self.consortium, &liar, &self.honest).await?);
            }
            _ => self.tasks = client::attacks(attack, &self.honest)?,
        }
        Ok(())
    }

    /// The findings of `althing doctor`, without those about nodes whose place the attacker has taken.
    pub async fn diagnosis(&self) -> anyhow::Result<Vec<Value>> {
        let mut taken = self.consortium.members()?;
        taken.retain(|member| self.honest.iter().all(|honest| honest.name != member.name));
        let mut doctor = self.consortium.althing()?;
        let said = doctor.args(["doctor", "-o", "json"]).kill_on_drop(true).output();
        let said = tokio::time::timeout(PATIENCE, said).await.context("althing doctor")??;
        let mut findings: Vec<Value> = serde_json::from_slice(&said.stdout).context("althing doctor")?;
        findings.retain(|finding| taken.iter().all(|member| finding["where"] != member.name));
        // The nodes cut a lying sealer off, so its group rightly reports it as down.
        findings.retain(|finding| self.sealer.is_none() || finding["reason"] != "SealersDown");
        Ok(findings)
    }

    /// Fails if the attack has ended with an error.
    pub async fn ensure_running(&mut self) -> anyhow::Result<()> {
        for task in &mut self.tasks {
            if task.is_finished() {
                task.await.context("the attacker panicked")??;
                anyhow::bail!("the attacker stopped by itself");
            }
        }
        Ok(())
    }
}

impl Drop for Attacker<'_> {
    fn drop(&mut self) {
        self.tasks.iter().for_each(JoinHandle::abort);
    }
}

/// The pause after so many bytes that keeps an attacker within what it may send.
fn pause_after(bytes: usize) -> Duration {
    Duration::from_secs_f64(bytes as f64 / BYTES_PER_SECOND as f64)
}
