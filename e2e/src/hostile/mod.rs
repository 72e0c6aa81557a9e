//! Peers and clients that do what they like, over real sockets: each attack is a way in which one of them once stopped a group.
//!
//! ```text
//! Attack ──▶ peer.rs    with the certificate of an observer     frames of the consensus, of sync, of transactions
//!       └──▶ client.rs  with nothing                            the JSON-RPC port
//! ```

mod client;
mod peer;

pub use peer::Peer;

use std::time::Duration;

use anyhow::Context;
use tokio::task::JoinHandle;

use crate::Member;

/// What one attacker may send, bytes a second.
const BYTES_PER_SECOND: usize = 10 << 20;

/// Resident bytes that a node stays below under any attack (docs/security.md).
pub const MEMORY_MAX: u64 = 512 << 20;

/// An attack. Those that get their peer cut off, or leave transactions in the pool, come after the others of their kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub enum Attack {
    /// Votes of a hundred sealers that nobody has heard of, their signatures good.
    InventedSealers,
    /// Requests for blocks, more than anybody reads.
    BlockRequests,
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
    /// Connections that say nothing.
    SilentConnections,
    /// Filters that nobody asks for again.
    Filters,
    /// Transactions that write as many events as they may.
    Events,
    /// Searches for large events.
    LogSearches,
    /// Transactions that compute for as long as they may.
    SlowTransactions,
}

impl Attack {
    /// Whether the attacker is a member of the group, and no client.
    pub const fn is_by_a_peer(self) -> bool {
        matches!(self, Self::InventedSealers | Self::LargeProposals | Self::BlockRequests)
    }
}

/// An attack under way; it ends when it is dropped.
#[derive(Debug)]
pub struct Attacker(Vec<JoinHandle<anyhow::Result<()>>>);

impl Attacker {
    /// Begins to attack group 1 of `members`; `peer` is who does it where a member has to.
    pub fn start(attack: Attack, members: &[Member], peer: Option<&Peer>) -> anyhow::Result<Self> {
        if attack.is_by_a_peer() {
            return Ok(Self(vec![peer.context("this attack needs a peer")?.attacks(attack)?]));
        }
        Ok(Self(client::attacks(attack, members)?))
    }

    /// Whether it goes on; an error when it could not.
    pub async fn goes_on(&mut self) -> anyhow::Result<()> {
        for task in &mut self.0 {
            if task.is_finished() {
                task.await.context("the attacker panicked")??;
                anyhow::bail!("the attacker stopped by itself");
            }
        }
        Ok(())
    }
}

impl Drop for Attacker {
    fn drop(&mut self) {
        self.0.iter().for_each(JoinHandle::abort);
    }
}

/// The pause after so many bytes that keeps an attacker within what it may send.
fn pause_after(bytes: usize) -> Duration {
    Duration::from_secs_f64(bytes as f64 / BYTES_PER_SECOND as f64)
}
