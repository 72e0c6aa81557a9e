//! Downloads snapshot data from peers for the join task.
//!
//! The task requests *items*, such as a range of chunks or blocks, and awaits them one by one. The `Downloads` state
//! machine chooses the peers and reassembles each item from its pages; this module connects it to the network.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use althing_ledger::LedgerError;
use althing_replication::snapshot::{Downloads, Item};
use althing_replication::trust::Unproven;
use althing_types::NodeId;
use tracing::error;

use crate::context::Context;
use crate::env::{Inbox, Module};
use crate::halt_reason::HaltReason;
use crate::join::JoinError;
use crate::sync::Status;
use crate::task::Timer;

/// The download timeout in milliseconds. If the download makes no progress within this time, the attempt is abandoned.
const PATIENCE_MS: u64 = 180_000;
const POLL_MS: u64 = 50;

/// The reason why a download of a snapshot, headers or old blocks ended early.
#[derive(Debug)]
pub(super) enum Break {
    /// The group is stopping or has halted.
    Stopped,
    /// The peers did not deliver usable data, for the given reason. The download will be retried.
    Stalled(String),
    /// A local fault occurred, such as a disk failure or a ledger that contradicts the trusted checkpoint.
    Fatal(HaltReason),
}

impl From<LedgerError> for Break {
    fn from(error: LedgerError) -> Self {
        Self::Fatal(error.into())
    }
}

impl From<HaltReason> for Break {
    fn from(reason: HaltReason) -> Self {
        Self::Fatal(reason)
    }
}

impl From<JoinError> for Break {
    fn from(error: JoinError) -> Self {
        match error {
            JoinError::Stopped => Self::Stopped,
            JoinError::Local(reason) => Self::Fatal(reason),
            JoinError::Refused(_) | JoinError::Unreadable(_) => Self::Stalled(error.to_string()),
        }
    }
}

/// A completely downloaded, unverified piece of data, such as a range of snapshot chunks or blocks, and the peer that
/// sent it.
pub(super) struct Delivery {
    pub(super) peer: NodeId,
    pub(super) item: Item,
    pub(super) bytes: Vec<u8>,
}

/// Downloads snapshot data, headers and old blocks from peers for the join task.
pub(super) struct Fetch {
    pub(super) context: Arc<Context>,
    pub(super) downloads: Downloads,
    /// The peers that have delivered at least one valid piece of the download.
    pub(super) senders: BTreeSet<NodeId>,
    inbox: Box<dyn Inbox>,
    timer: Timer,
}

impl Fetch {
    pub(super) fn new(context: Arc<Context>, timer: Timer) -> Self {
        Self {
            downloads: Downloads::new(context.clock.unix_ms() << 10),
            senders: BTreeSet::new(),
            inbox: context.group_sender.listen(Module::SnapshotPages),
            context,
            timer,
        }
    }

    /// Returns the connected peers whose announced status satisfies `suits`, except those that were excluded for
    /// sending invalid data.
    pub(super) fn peers(&self, suits: impl Fn(&Status) -> bool) -> Vec<NodeId> {
        let view = self.context.view.load();
        let suited = view.peers.iter().filter(|(_, status)| suits(status));
        let suited = suited.map(|(peer, _)| *peer);
        suited.filter(|peer| !self.downloads.is_refused(peer)).collect()
    }

    pub(super) fn go_on(&self) -> Result<(), Break> {
        if self.context.is_stopping() || self.context.halt.reason().is_some() {
            return Err(Break::Stopped);
        }
        Ok(())
    }

    /// Lists, for an error message, the names of up to four peers whose status satisfies `suits`.
    pub(super) fn describe_peers(&self, suits: impl Fn(&Status) -> bool) -> String {
        let names: Vec<_> = self
            .peers(suits)
            .iter()
            .take(4)
            .map(|peer| self.context.group_sender.network().describe(peer))
            .collect();
        names.join(", ")
    }

    /// Drops the messages that nobody has asked for, and waits until the task is woken.
    pub(super) async fn sleep(&self) -> Result<(), Break> {
        self.go_on()?;
        self.inbox.serve(&mut |_, _| {});
        self.timer
            .wait_until(if self.inbox.is_empty() { u64::MAX } else { 0 })
            .await;
        self.go_on()
    }

    /// Sleeps for the given time. Returns `Break::Stopped` early if the group stops or halts.
    pub(super) async fn pause(&self, milliseconds: u64) -> Result<(), Break> {
        let clock = &self.context.clock;
        let end_ms = clock.monotonic_ms() + milliseconds;
        while clock.monotonic_ms() < end_ms {
            self.go_on()?;
            self.timer.wait_until(end_ms).await;
        }
        self.go_on()
    }

    /// Downloads all requested items from peers whose status satisfies `suits`, and passes each to `take`. An item that
    /// `take` rejects as invalid is requested again from another peer.
    pub(super) async fn all(
        &mut self,
        suits: impl Fn(&Status) -> bool,
        mut take: impl FnMut(&mut Downloads, &Item, &[u8]) -> Result<(), JoinError>,
    ) -> Result<(), Break> {
        loop {
            let deadline_ms = self.context.clock.monotonic_ms() + PATIENCE_MS;
            let Some(Delivery { peer, item, bytes }) =
                self.next_with_patience(&suits, deadline_ms, PATIENCE_MS).await?
            else {
                return Ok(());
            };
            match take(&mut self.downloads, &item, &bytes) {
                Ok(()) => drop(self.senders.insert(peer)),
                Err(JoinError::Refused(Unproven::False(why))) => {
                    self.refuse(peer, why);
                    self.downloads.want(item);
                }
                Err(other) => {
                    self.downloads.clear();
                    return Err(match other.into() {
                        Break::Stalled(why) => Break::Stalled(format!(
                            "the chain of {} is not used: {why}",
                            self.context.group_sender.network().describe(&peer)
                        )),
                        other => other,
                    });
                }
            }
        }
    }

    /// Waits for the next completely downloaded item, or returns `None` if no request is outstanding. Fails with
    /// `Break::Stalled` at `deadline_ms`.
    pub(super) async fn next(
        &mut self,
        suits: impl Fn(&Status) -> bool,
        deadline_ms: u64,
    ) -> Result<Option<Delivery>, Break> {
        self.next_with_patience(suits, deadline_ms, 0).await
    }

    /// Waits like [`Self::next`], but each further page of a long item postpones the deadline to `patience_ms` after it.
    async fn next_with_patience(
        &mut self,
        suits: impl Fn(&Status) -> bool,
        mut deadline_ms: u64,
        patience_ms: u64,
    ) -> Result<Option<Delivery>, Break> {
        // Only a new record counts as progress, or a peer could begin an item again and again.
        let mut longest = self.downloads.longest_transfer();
        loop {
            self.go_on()?;
            self.ask(&suits);
            let now_ms = self.context.clock.monotonic_ms();
            if self.downloads.is_idle() {
                return Ok(None);
            }
            if now_ms >= deadline_ms {
                self.downloads.clear();
                return Err(Break::Stalled("no connected member sends the next part".to_owned()));
            }
            let mut received = None;
            self.inbox
                .serve(&mut |peer, payload| received = Some((*peer, self.downloads.receive(now_ms, peer, payload))));
            match received {
                None => self.timer.wait_until(now_ms + POLL_MS).await,
                Some((_, Ok(None))) if self.downloads.longest_transfer() > longest => {
                    longest = self.downloads.longest_transfer();
                    deadline_ms = deadline_ms.max(now_ms + patience_ms);
                }
                Some((_, Ok(None))) => {}
                Some((peer, Ok(Some((item, bytes))))) => {
                    // The peer reads its next item while this one is checked and written.
                    self.ask(&suits);
                    return Ok(Some(Delivery { peer, item, bytes }));
                }
                Some((peer, Err(error))) => self.refuse(peer, error),
            }
        }
    }

    fn ask(&mut self, suits: impl Fn(&Status) -> bool) {
        let peers = self.peers(suits);
        let now_ms = self.context.clock.monotonic_ms();
        for (peer, ask) in self.downloads.asks(now_ms, &peers) {
            self.context.group_sender.snapshot_ask(&peer, ask.encode());
        }
    }

    /// Raises an alarm about a peer that sent invalid data, disconnects it, and excludes it from further downloads.
    pub(super) fn refuse(&mut self, peer: NodeId, why: impl Display) {
        let context = &self.context;
        error!(
            alarm = "snapshot_refused", peer = %peer.short(),
            "a part of a snapshot from {} is refused: {why}; other members are asked instead. Tell that node's agency",
            context.group_sender.network().describe(&peer)
        );
        context.metrics.message_refused("false_snapshot");
        context.group_sender.network().punish(&peer);
        self.downloads.refuse(peer);
    }
}
