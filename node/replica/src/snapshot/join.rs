//! Makes a ledger of a snapshot, for a node that has no block yet.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::sync::Arc;

use alloy_primitives::keccak256;
use althing_execution::{VALUE_ACCOUNTS, governance_from_slots};
use althing_ledger::{ProvenSealers, Staging};
use althing_replication::snapshot::{CHUNKS_MAX, Choice, Item, VALUES_MAX, list};
use althing_types::{B256, Block, Bytes, CommitCertificate, SealerSet, Snapshots};
use tracing::{info, warn};

use super::blocks::Descent;
use super::fetch::{Break, Fetch};
use super::progress::Stage;
use super::survey::survey;
use crate::bootstrap::folder::Folders;
use crate::context::Context;
use crate::event::DriverEvent;
use crate::halt_reason::HaltReason;
use crate::sync::Status;

const LOOK_MS: u64 = 500;
/// The wait for further peers after the first. One that connects alone may be a former member.
const SETTLE_MS: u64 = 2_000;
/// Attempts before sync may fetch block 1, if some peer's chain is too short for a snapshot: any peer can claim a height, and must not keep
/// a new group's blocks away. Without such a peer the node waits, because block 1 commits it to executing all others.
const FAILURES_MAX: u64 = 3;
/// Hashes of code and byte values that are held in memory.
const VALUES_AT_ONCE: usize = 32 * VALUES_MAX;

/// Ends when the new ledger is whole, when this node has got a block otherwise, or with the group.
pub(super) async fn run(fetch: &mut Fetch, folders: &Folders) {
    let context = Arc::clone(&fetch.context);
    let outcome = attempts(fetch, folders).await;
    // A full disk needs the room, and the next start cleans up in any case.
    let _ = folders.clean();
    match outcome {
        Ok(stage) => context.joining.set(stage),
        Err(Break::Fatal(reason)) => {
            context.halt.halt(reason.context("join from a snapshot"));
            context.driver.try_send(DriverEvent::Halted);
        }
        Err(Break::Stopped | Break::Stalled(_)) => {}
    }
}

async fn attempts(fetch: &mut Fetch, folders: &Folders) -> Result<Stage, Break> {
    let context = Arc::clone(&fetch.context);
    let snapshots = context.ledger.genesis().snapshots();
    let has_one = |status: &Status| snapshots.newest(status.height).is_some();
    let is_young = |status: &Status| status.height > 0 && !has_one(status);
    let mut failures = 0;
    let mut is_proven = false;
    let mut failure = None;
    while context.ledger.head().height == 0 {
        if fetch.peers(has_one).is_empty() {
            fetch.pause(LOOK_MS).await?;
        } else {
            fetch.pause(SETTLE_MS).await?;
            let joined = match survey(fetch).await {
                Ok(choice) => {
                    is_proven = true;
                    folders.clean().map_err(on_disk)?;
                    // A change of sealers that the survey has missed makes honest members look false.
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
                warn!("no snapshot is taken, which is tried again: {why}");
            }
            failure = Some(why);
        }
        // Also without a survey: a peer that was refused is not asked again, and may still claim its height.
        let Some(why) = &failure else { continue };
        failures += 1;
        let why = format!("{why}; to execute all blocks instead, set sync.from_snapshot to false");
        context.joining.set(if is_proven {
            Stage::Fetching(why)
        } else {
            let yields = failures >= FAILURES_MAX && !fetch.peers(is_young).is_empty();
            Stage::Failing { why, yields }
        });
    }
    Ok(Stage::Off)
}

fn on_disk(error: impl Display) -> Break {
    Break::Fatal(HaltReason::storage(error))
}

async fn join(fetch: &mut Fetch, folders: &Folders, choice: &Choice) -> Result<(), Break> {
    let context = Arc::clone(&fetch.context);
    let began = fetch.context.clock.monotonic();
    let height = choice
        .marked_at
        .saturating_sub(context.ledger.genesis().snapshots().delay());
    info!(height, "this node joins from the snapshot of block {height}");
    let join = Join {
        staging: Staging::new(context.ledger.clone(), folders.staging().map_err(on_disk)?, height),
        context: &context,
        choice,
        height,
    };
    fetch.senders.clear();
    let hashes = join.hashes(fetch).await?;
    join.chunks(fetch, &hashes).await?;
    join.values(fetch).await?;
    let named = join.blocks(fetch).await?;
    if join.staging.needs_trie() {
        join.say("it builds the trie");
        let scratch = folders.scratch().map_err(on_disk)?;
        if !join.staging.build_trie(&*scratch, &context.stopping)? {
            return Err(Break::Stopped);
        }
    }
    let changes = join.sealer_sets(named)?;
    join.staging.finish(choice.mark.state, &changes)?;
    folders.finish().map_err(on_disk)?;
    let chunks = hashes.len();
    let members = fetch.senders.len();
    let seconds = context.clock.elapsed(began).as_secs();
    info!(height, chunks, members, seconds, "the snapshot is checked and stored");
    Ok(())
}

struct Join<'a> {
    context: &'a Context,
    staging: Staging,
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
        let marked_at = self.choice.marked_at;
        move |status| status.height >= marked_at && status.holdings.oldest.state <= height
    }

    /// Returns the sets of sealers that the new ledger lists. `named` is the hash of the next sealers in the snapshot's block.
    fn sealer_sets(&self, named: B256) -> Result<Vec<ProvenSealers>, Break> {
        let lineage = &self.choice.lineage;
        let height = self.height;
        let mut sets: Vec<_> = lineage
            .changes(height)
            .map(|(first, sealers, proof)| ProvenSealers {
                first,
                sealers: sealers.clone(),
                proof: proof.to_vec(),
            })
            .collect();
        let is_named = |sealers: &SealerSet| sealers.hash(self.context.suite.hash_fn()) == named;
        let initial = &self.context.ledger.genesis().sealers;
        if is_named(sets.last().map_or(initial, |set| &set.sealers)) {
            return Ok(sets);
        }
        // No peer lists a set that a recovery has replaced before it decided a block, but the snapshot's state has it.
        if lineage.has_recovery_at(height + 1) {
            let governance =
                governance_from_slots(|address, slot| Ok(self.staging.slot(address, slot)?)).map_err(on_disk)?;
            if let Some(sealers) = governance.map(|governance| governance.sealers()).filter(is_named) {
                sets.push(ProvenSealers {
                    first: height + 1,
                    sealers,
                    proof: Vec::new(),
                });
                return Ok(sets);
            }
        }
        // A peer has left a change out.
        Err(Break::Stalled(format!(
            "no member proves the sealers after block {height}"
        )))
    }

    async fn hashes(&self, fetch: &mut Fetch) -> Result<Vec<B256>, Break> {
        self.say("it waits for a member to list the chunks");
        let mut hashes = Vec::new();
        fetch.downloads.want(Item::Hashes {
            height: self.height,
            block: self.choice.mark.block,
        });
        fetch
            .all(self.has_state(), |_, _, bytes| {
                if (self.context.suite.hash_fn())(bytes) != self.choice.mark.state {
                    return Ok(Err("its list of chunks does not have the certified hash".to_owned()));
                }
                hashes = bytes.as_chunks::<32>().0.iter().map(B256::from).collect();
                Ok(Ok(()))
            })
            .await?;
        Ok(hashes)
    }

    async fn chunks(&self, fetch: &mut Fetch, hashes: &[B256]) -> Result<(), Break> {
        let height = self.height;
        let hash = self.context.suite.hash_fn();
        let mut done = 0;
        for first in (0..hashes.len() as u64).step_by(CHUNKS_MAX) {
            fetch.downloads.want(Item::Chunks {
                height,
                first,
                block: self.choice.mark.block,
            });
        }
        fetch
            .all(self.has_state(), |_, item, bytes| {
                let &Item::Chunks { first, .. } = item else {
                    return Ok(Ok(()));
                };
                let chunks: Vec<Bytes> = list(bytes, CHUNKS_MAX).unwrap_or_default();
                let mut due = (first..)
                    .zip(hashes.iter().skip(first as usize).take(CHUNKS_MAX))
                    .enumerate();
                let is_false = |at: usize, due: &B256| chunks.get(at).is_none_or(|chunk| hash(chunk) != *due);
                if let Some((_, (number, _))) = due.find(|(at, (_, due))| is_false(*at, due)) {
                    return Ok(Err(format!(
                        "chunk {number} of block {height} does not have the certified hash"
                    )));
                }
                if first as usize + chunks.len() > hashes.len() {
                    return Ok(Err(format!("block {height} has only {} chunks", hashes.len())));
                }
                self.staging.put_chunks(&chunks)?;
                done += chunks.len();
                self.say(format_args!("it has {done} of {} chunks", hashes.len()));
                Ok(Ok(()))
            })
            .await
    }

    async fn values(&self, fetch: &mut Fetch) -> Result<(), Break> {
        self.say("it fetches contracts and the rows of tables");
        let mut missing = BTreeSet::new();
        for named in self.staging.named_values(&VALUE_ACCOUNTS) {
            fetch.go_on()?;
            let named = named?;
            if !missing.contains(&named) && !self.staging.has_value(&named)? {
                missing.insert(named);
            }
            if missing.len() == VALUES_AT_ONCE {
                self.these_values(fetch, std::mem::take(&mut missing)).await?;
            }
        }
        self.these_values(fetch, missing).await
    }

    async fn these_values(&self, fetch: &mut Fetch, hashes: BTreeSet<B256>) -> Result<(), Break> {
        for some in Vec::from_iter(hashes).chunks(VALUES_MAX) {
            fetch.downloads.want(Item::Values(some.to_vec()));
        }
        // A genesis of the SM edition chooses one of the two hashes.
        let has_hash = |(hash, value): (&B256, &Bytes)| {
            keccak256(value) == *hash || (self.context.suite.hash_fn())(value) == *hash
        };
        fetch
            .all(self.has_state(), |downloads, item, bytes| {
                let Item::Values(hashes) = item else {
                    return Ok(Ok(()));
                };
                let values: Vec<Bytes> = list(bytes, hashes.len()).unwrap_or_default();
                if values.is_empty() || !hashes.iter().zip(&values).all(has_hash) {
                    return Ok(Err(
                        "a contract or a row does not have the hash that the state names".to_owned()
                    ));
                }
                self.staging.put_values(hashes, &values)?;
                if let Some(rest @ [_, ..]) = hashes.get(values.len()..) {
                    downloads.want(Item::Values(rest.to_vec()));
                }
                Ok(Ok(()))
            })
            .await
    }

    /// Returns the hash of the sealers that the snapshot's block names.
    async fn blocks(&self, fetch: &mut Fetch) -> Result<B256, Break> {
        let first = Snapshots::first_block(self.height);
        let mut named = None;
        let certified = |_: &Block, certificate: &CommitCertificate| {
            let checked = self.choice.lineage.check_certificate(certificate);
            checked.map_err(|error| error.to_string())
        };
        let mut descent = Descent {
            context: self.context,
            next: (self.height, self.choice.mark.block),
            first,
            certified: &certified,
            is_urgent: true,
        };
        let last = self.height;
        let has_state = self.has_state();
        fetch.downloads.want(Item::Blocks {
            first,
            last,
            block: descent.next.1,
        });
        let suits = |status: &Status| has_state(status) && status.holdings.oldest.receipt <= first;
        fetch
            .all(suits, |downloads, _, bytes| {
                let blocks = match descent.take(bytes) {
                    Ok(blocks) => blocks,
                    Err(why) => return Ok(Err(why)),
                };
                named = named.or_else(|| blocks.first().map(|old| old.block.section.next_sealers));
                self.staging.put_blocks(blocks)?;
                let last = descent.next.0;
                self.say(format_args!("it lacks {} of the last blocks", last + 1 - first));
                if last >= first {
                    downloads.want(Item::Blocks {
                        first,
                        last,
                        block: descent.next.1,
                    });
                }
                Ok(Ok(()))
            })
            .await?;
        Ok(named.unwrap_or_default())
    }
}
