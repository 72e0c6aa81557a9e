//! Brings changes of sealers, messages and acknowledgements from one group to another.

use alloy_rlp::Encodable;
use alloy_sol_types::SolCall;
use althing_proof::{Change, ReceiptProof};
use althing_types::{B256, Bytes};

use super::{Group, Obstacle, open_end, query, transact};
use crate::abi::Gateway;
use crate::end::{DAY_MS, PAGE};
use crate::{End, LinkRefusal, Message};

/// The size of the messages in one transaction, which the last of them may exceed.
const BATCH_BYTES: usize = 128 << 10;
/// The shortest time before an announcement without messages. Each shows the peer two headers, and the peer must not get
/// all of them by sending messages.
const QUIET_MS: u64 = 60_000;

/// Relays one direction of a link, up to the destination's inbox.
#[derive(Debug)]
pub struct Forwarder {
    /// An announcement that the destination cannot accept yet.
    held: Option<Batch>,
    /// The most messages in the next batch. It falls while batches are refused, which may be for their gas.
    batch_max: u64,
    /// The time of this relayer's last announcement.
    announced_ms: u64,
}

/// A committed announcement, and the messages that the destination lacks of it.
#[derive(Debug)]
struct Batch {
    transaction: B256,
    count: usize,
    messages: Bytes,
}

/// What one round of a [`Forwarder`] has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Forwarded {
    /// There was nothing to do.
    Nothing,
    /// An announcement waits, because its time has not come by the destination's clock.
    Early,
    /// The destination has followed the change of sealers in this block.
    Change(u64),
    /// The destination has accepted an announcement with this many new messages.
    Messages(usize),
}

impl Default for Forwarder {
    fn default() -> Self {
        Self {
            held: None,
            batch_max: PAGE,
            announced_ms: 0,
        }
    }
}

impl Forwarder {
    /// Takes the next step that the link needs. `now_ms` is the time in milliseconds since 1970.
    ///
    /// # Errors
    ///
    /// Fails if a group does not answer, or the link needs a vote. The next round begins anew.
    pub async fn round(
        &mut self,
        source: &impl Group,
        destination: &impl Group,
        now_ms: u64,
    ) -> Result<Forwarded, Obstacle> {
        let from = open_end(source, destination.evm_chain_id()).await?;
        let to = open_end(destination, source.evm_chain_id()).await?;
        if from.outbound() != to.inbound() {
            return Err(Obstacle::OtherRoute);
        }
        to.require_working(now_ms)
            .map_err(|refusal| Obstacle::stopped(destination, refusal))?;
        let newest = source.block_proof(None, to.view.height).await?;
        if let Some(change) = newest.changes.first() {
            return follow(source, destination, &to, change).await;
        }
        // New sealers can be proved only after their first block, which an announcement causes.
        let has_new_sealers =
            newest.block.header.number > to.view.height && newest.block.section.next_sealers != to.view.sealers;
        let batch = match self.held.take() {
            Some(batch) => batch,
            None if has_new_sealers || has_news(&from, &to) || self.is_due(&from, &to, now_ms) => {
                self.announced_ms = now_ms;
                self.announce(source, &to).await?
            }
            None => return Ok(Forwarded::Nothing),
        };
        self.deliver(source, destination, &to, batch).await
    }

    /// Returns whether it is time for an announcement that only acknowledges messages or renews the link.
    fn is_due(&self, from: &End, to: &End, now_ms: u64) -> bool {
        let interval_ms = DAY_MS.min((to.expires_ms() - to.announced_ms) / 4);
        let is_old = now_ms >= to.announced_ms.saturating_add(interval_ms);
        (is_old || from.received != to.acknowledged) && now_ms.abs_diff(self.announced_ms) >= QUIET_MS
    }

    async fn announce(&self, source: &impl Group, to: &End) -> Result<Batch, Obstacle> {
        let first = to.received.count.saturating_add(1);
        let unsent: Vec<Message> =
            query(source, &Gateway::outboxCall::new((to.chain_id, first, self.batch_max))).await?;
        let mut messages = Vec::new();
        let mut count = 0;
        while let Some(message) = unsent.get(count).filter(|_| messages.len() < BATCH_BYTES) {
            message.encode(&mut messages);
            count += 1;
        }
        let call = Gateway::announceCall::new((to.chain_id, to.received.count.saturating_add(count as u64)));
        Ok(Batch {
            transaction: transact(source, &call).await?,
            count,
            messages: messages.into(),
        })
    }

    async fn deliver(
        &mut self,
        source: &impl Group,
        destination: &impl Group,
        to: &End,
        batch: Batch,
    ) -> Result<Forwarded, Obstacle> {
        let encoded = source.receipt_proof(batch.transaction, to.view.height).await?;
        let proof = ReceiptProof::decode(&encoded).map_err(|error| Obstacle::unavailable(source, error))?;
        if let Some(change) = proof.block.changes.first() {
            self.held = Some(batch);
            return follow(source, destination, to, change).await;
        }
        let call = Gateway::acceptCall {
            chainId: source.evm_chain_id(),
            sealers: joined_sealers(source, proof.block.block.header.number).await?,
            receiptProof: encoded,
            messages: batch.messages.clone(),
        };
        match transact(destination, &call).await {
            Ok(_) => {
                self.batch_max = PAGE.min(2 * self.batch_max);
                Ok(Forwarded::Messages(batch.count))
            }
            // The source's clock is ahead, so a newer announcement would be refused just as well.
            Err(Obstacle::Refused { why, .. }) if why.contains(&LinkRefusal::Future.to_string()) => {
                self.held = Some(batch);
                Ok(Forwarded::Early)
            }
            Err(obstacle) => {
                if matches!(obstacle, Obstacle::Refused { .. }) {
                    self.batch_max = self.batch_max.div_ceil(2);
                }
                Err(obstacle)
            }
        }
    }
}

/// Returns whether the destination lacks messages, or could delete as many of its own as one call does.
const fn has_news(from: &End, to: &End) -> bool {
    from.sent.count > to.received.count || from.received.count >= to.deleted.saturating_add(PAGE)
}

async fn follow(
    source: &impl Group,
    destination: &impl Group,
    to: &End,
    change: &Change,
) -> Result<Forwarded, Obstacle> {
    if !change.recovery.is_empty() {
        let chain_id = source.evm_chain_id();
        return Err(Obstacle::Recovered { chain_id });
    }
    let height = change.block.header.number;
    let call = Gateway::followCall {
        chainId: source.evm_chain_id(),
        sealers: joined_sealers(source, height).await?,
        blockProof: alloy_rlp::encode(source.block_proof(Some(height), to.view.height).await?).into(),
        newSealers: change.sealers.clone(),
    };
    transact(destination, &call).await.map(|_| Forwarded::Change(height))
}

async fn joined_sealers(source: &impl Group, height: u64) -> Result<Bytes, Obstacle> {
    let sealers = source.sealers(height).await?;
    Ok(sealers.as_slice().iter().flat_map(|node| *node.as_bytes()).collect())
}
