//! Builds a ledger from the peers' snapshot, for a node that has only block 0.
//!
//! Each attempt selects a certified snapshot, and then downloads its chunk hashes, state chunks, contract code, table
//! rows and recent blocks. A failed attempt is repeated.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use althing_replication::snapshot::{BLOCKS_MAX, CHUNKS_MAX, Choice, Item, VALUES_MAX, list};
use althing_types::{B256, Bytes};
use tracing::{info, warn};

use super::fetch::{Break, Fetch};
use super::headers::prove_next_blocks;
use super::progress::Stage;
use super::survey::survey;
use crate::bootstrap::folder::Folders;
use crate::context::Context;
use crate::halt_reason::HaltReason;
use crate::join::JoinError;
use crate::join::builder::Builder;
use crate::sync::Status;

const LOOK_MS: u64 = 500;
/// How long to wait for more peers after the first one with a snapshot appears, in milliseconds. The first peer alone
/// is not relied on, because it may be a former member with an outdated chain.
const SETTLE_MS: u64 = 2_000;
/// The number of failed attempts to find a snapshot after which sync may fetch block 1 instead, provided that some
/// peer's chain is too short to have a snapshot.
///
/// Any peer can claim a great height, and that must not keep a node from a new group's blocks. Without a peer with a
/// short chain the node keeps trying, because importing block 1 commits it to executing all later blocks.
const FAILURES_MAX: u64 = 3;
/// The maximum number of hashes of missing contract code and table rows that are collected in memory before they are
/// fetched.
const VALUES_AT_ONCE: usize = 32 * VALUES_MAX;

/// Tries repeatedly to join from a snapshot. Returns `true` when a new ledger is complete, or `false` if the node has
/// obtained block 1 in the meantime and so needs no snapshot.
pub(super) async fn run(fetch: &mut Fetch, folders: &Folders) -> Result<bool, Break> {
    let outcome = attempts(fetch, folders).await;
    // Free the temporary folders now in case the disk is full. A failure is harmless, because the next start cleans up
    // too.
    let _ = folders.clean();
    fetch.context.joining.set(outcome?);
    Ok(fetch.context.joining.is_done())
}

async fn attempts(fetch: &mut Fetch, folders: &Folders) -> Result<Stage, Break> {
    let context = Arc::clone(&fetch.context);
    let snapshots = context.ledger.genesis().snapshots();
    let has_one = |status: &Status| snapshots.newest(status.height).is_some();
    let is_young = |status: &Status| status.height > context.ledger.genesis().height() && !has_one(status);
    let mut failures = 0;
    let mut is_proven = false;
    let mut failure = None;
    while !context.ledger.has_blocks() {
        // A checkpoint that is high enough proves that there is a snapshot, whatever a peer with a short chain says.
        let may_be_young = snapshots.newest(context.trust().height()).is_none();
        if may_be_young || fetch.peers(has_one).is_empty() {
            prove_next_blocks(fetch).await?;
        }
        if fetch.peers(has_one).is_empty() {
            fetch.pause(LOOK_MS).await?;
        } else {
            fetch.pause(SETTLE_MS).await?;
            let joined = match survey(fetch).await {
                Ok(choice) => {
                    is_proven = true;
                    // The ledger stays at block 0 during the download, which must not make the group look new.
                    context.voted.store(true, Ordering::Relaxed);
                    folders.clean().map_err(on_disk)?;
                    // If the survey missed a change of sealers, honest members' data appear invalid. Excluded peers are
                    // therefore readmitted after a failure.
                    join(fetch, folders, &choice)
                        .await
                        .inspect_err(|_| fetch.downloads.forgive())
                }
                Err(error) => Err(error),
            };
            let why = match joined {
                Ok(()) => return Ok(Stage::Done),
                Err(Break::Stalled(why)) => why,
                Err(other) => return Err(other),
            };
            if failure.as_ref() != Some(&why) {
                warn!("joining from a snapshot failed, and is tried again: {why}");
            }
            failure = Some(why);
        }
        // Count a failure even if no survey ran: an excluded peer is not asked again, but may still announce its
        // height.
        let Some(why) = &failure else { continue };
        failures += 1;
        let why = format!("{why}; to execute all blocks instead, make this node an archive node");
        context.joining.set(if is_proven {
            Stage::Fetching(why)
        } else {
            let yields = may_be_young && failures >= FAILURES_MAX && !fetch.peers(is_young).is_empty();
            Stage::Failing { why, yields }
        });
    }
    Ok(Stage::Off)
}

fn on_disk(error: impl Display) -> Break {
    Break::Fatal(HaltReason::storage(error).context("join from a snapshot"))
}

async fn join(fetch: &mut Fetch, folders: &Folders, choice: &Choice) -> Result<(), Break> {
    let context = Arc::clone(&fetch.context);
    let began = fetch.context.clock.monotonic();
    let height = choice.height;
    info!(height, "this node joins from the snapshot of block {height}");
    let storage = folders.staging().map_err(on_disk)?;
    let mut builder = Builder::new(
        &context.ledger,
        storage,
        &choice.sealer_history,
        choice.commitment,
        context.ledger.genesis().first_needed_with(height)..=height,
    );
    let join = Join {
        context: &context,
        choice,
        height,
    };
    fetch.senders.clear();
    let hashes = join.hashes(fetch, &builder).await?;
    join.chunks(fetch, &builder, &hashes).await?;
    join.values(fetch, &builder).await?;
    join.blocks(fetch, &mut builder).await?;
    join.say("it is completing its ledger");
    builder.finish(&*folders.scratch().map_err(on_disk)?, &context.stopping)?;
    folders.finish().map_err(on_disk)?;
    let chunks = hashes.len();
    let members = fetch.senders.len();
    let seconds = context.clock.elapsed(began).as_secs();
    info!(height, chunks, members, seconds, "the snapshot is checked and stored");
    Ok(())
}

struct Join<'a> {
    context: &'a Context,
    choice: &'a Choice,
    /// The height of the snapshot.
    height: u64,
}

impl Join<'_> {
    fn say(&self, step: impl Display) {
        let step = format!("at block {}, {step}", self.height);
        self.context.joining.set(Stage::Fetching(step));
    }

    fn has_state(&self) -> impl Fn(&Status) -> bool + use<> {
        let height = self.height;
        let commitment_height = self.choice.commitment_height;
        move |status| status.height >= commitment_height && status.available.oldest.state <= height
    }

    async fn hashes(&self, fetch: &mut Fetch, builder: &Builder<'_>) -> Result<Vec<B256>, Break> {
        self.say("it waits for a member to list the snapshot's chunks");
        let mut hashes = Vec::new();
        fetch.downloads.want(Item::Hashes {
            height: self.height,
            block: self.choice.commitment.block,
        });
        fetch
            .all(self.has_state(), |_, _, bytes| {
                builder.check_chunk_hashes(bytes)?;
                hashes = bytes.as_chunks::<32>().0.iter().map(B256::from).collect();
                Ok(())
            })
            .await?;
        Ok(hashes)
    }

    async fn chunks(&self, fetch: &mut Fetch, builder: &Builder<'_>, hashes: &[B256]) -> Result<(), Break> {
        let height = self.height;
        let hash = self.context.suite.hash_fn();
        let mut done = 0;
        for first in (0..hashes.len() as u64).step_by(CHUNKS_MAX) {
            fetch.downloads.want(Item::Chunks {
                height,
                first,
                block: self.choice.commitment.block,
            });
        }
        fetch
            .all(self.has_state(), |_, item, bytes| {
                let &Item::Chunks { first, .. } = item else {
                    return Ok(());
                };
                let chunks: Vec<Bytes> = list(bytes, CHUNKS_MAX).unwrap_or_default();
                let mut due = (first..)
                    .zip(hashes.iter().skip(first as usize).take(CHUNKS_MAX))
                    .enumerate();
                let is_false = |at: usize, due: &B256| chunks.get(at).is_none_or(|chunk| hash(chunk) != *due);
                if let Some((_, (number, _))) = due.find(|(at, (_, due))| is_false(*at, due)) {
                    return Err(JoinError::refused(format!(
                        "chunk {number} of block {height} does not have the certified hash"
                    )));
                }
                if first as usize + chunks.len() > hashes.len() {
                    return Err(JoinError::refused(format!(
                        "block {height} has only {} chunks",
                        hashes.len()
                    )));
                }
                builder.put_chunks(&chunks)?;
                done += chunks.len();
                self.say(format_args!("it has {done} of {} chunks", hashes.len()));
                Ok(())
            })
            .await
    }

    async fn values(&self, fetch: &mut Fetch, builder: &Builder<'_>) -> Result<(), Break> {
        self.say("it fetches contracts and the rows of tables");
        let mut missing = BTreeSet::new();
        for hash in builder.missing_values() {
            fetch.go_on()?;
            missing.insert(hash?);
            if missing.len() == VALUES_AT_ONCE {
                self.these_values(fetch, builder, std::mem::take(&mut missing)).await?;
            }
        }
        self.these_values(fetch, builder, missing).await
    }

    async fn these_values(
        &self,
        fetch: &mut Fetch,
        builder: &Builder<'_>,
        hashes: BTreeSet<B256>,
    ) -> Result<(), Break> {
        for some in Vec::from_iter(hashes).chunks(VALUES_MAX) {
            fetch.downloads.want(Item::Values(some.to_vec()));
        }
        fetch
            .all(self.has_state(), |downloads, item, bytes| {
                let Item::Values(hashes) = item else {
                    return Ok(());
                };
                let values: Vec<Bytes> = list(bytes, hashes.len()).unwrap_or_default();
                if values.is_empty() {
                    return Err(JoinError::refused("its list of values is malformed"));
                }
                builder.put_values(hashes, &values)?;
                if let Some(rest @ [_, ..]) = hashes.get(values.len()..) {
                    downloads.want(Item::Values(rest.to_vec()));
                }
                Ok(())
            })
            .await
    }

    async fn blocks(&self, fetch: &mut Fetch, builder: &mut Builder<'_>) -> Result<(), Break> {
        let first = builder.descent.first;
        let has_state = self.has_state();
        let suits = |status: &Status| has_state(status) && status.available.oldest.receipt <= first;
        while !builder.descent.is_done() {
            let last = builder.descent.height;
            self.say(format_args!("it still has to fetch {} recent blocks", last + 1 - first));
            fetch.downloads.want(Item::Blocks {
                first,
                last,
                block: builder.descent.hash,
            });
            fetch
                .all(suits, |_, _, bytes| {
                    builder.put_blocks(list(bytes, BLOCKS_MAX).map_err(JoinError::refused)?)
                })
                .await?;
        }
        Ok(())
    }
}
