//! Binds each call of a committee seat to the block that its signer had seen (ADR 0030).
//!
//! Nobody knows a block's hash in advance, so a call cannot be signed for the future. A call expires soon after its
//! block has stopped being the newest one, and a seat can void all its earlier calls at once.

use althing_types::{Address, B256};

use crate::{BlockTime, Governance, GovernanceOutcome, GovernanceRefusal};

/// The maximum age in blocks of the block that a seat's call names. Every node has the headers of that many blocks, even
/// if it is pruned or has joined by a snapshot.
pub const SEEN_BLOCKS: u64 = crate::PROOF_BLOCKS;
/// How long a seat's call stays valid after the block that it names has got a successor, in milliseconds of block time.
pub const SEEN_MS: u64 = 600_000;

/// The newest block that the signer of a seat's call knew.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SeenBlock {
    pub height: u64,
    pub hash: B256,
}

impl Governance {
    /// Checks that a call of `account` names a recent block of this chain, and that the account has not voided its calls
    /// since. `ancestor` returns the hash and the time in milliseconds of an earlier block, if it exists.
    ///
    /// # Errors
    ///
    /// The outer error is that of `ancestor`. The inner one is the reason to refuse the call.
    pub fn check_seen<E>(
        &self,
        now: BlockTime,
        account: &Address,
        seen: SeenBlock,
        mut ancestor: impl FnMut(u64) -> Result<Option<(B256, u64)>, E>,
    ) -> Result<Result<(), GovernanceRefusal>, E> {
        // This comes first, because nodes differ in which older headers they have.
        if let Err(refusal) = check_height(now, seen.height) {
            return Ok(Err(refusal));
        }
        if ancestor(seen.height)?.is_none_or(|(hash, _)| hash != seen.hash) {
            return Ok(Err(GovernanceRefusal::UnknownBlock(seen.height)));
        }
        if let Some(&height) = self.voided.get(account).filter(|height| **height > seen.height) {
            return Ok(Err(GovernanceRefusal::Voided {
                seen: seen.height,
                height,
            }));
        }
        // The age counts from the successor, because the newest block of an idle group can be days old.
        let successor = seen.height + 1;
        let is_expired = successor < now.height
            && ancestor(successor)?.is_none_or(|(_, unix_ms)| now.unix_ms.saturating_sub(unix_ms) > SEEN_MS);
        Ok(if is_expired {
            Err(GovernanceRefusal::CallExpired(seen.height))
        } else {
            Ok(())
        })
    }

    /// Withdraws all open votes of `account`, and voids every call of that account that names a block before the current
    /// one. Its lease stays, because a node may be down under it.
    ///
    /// # Errors
    ///
    /// Fails if the account has no seat, or the group has no committee.
    pub fn withdraw_all(&mut self, now: BlockTime, account: Address) -> Result<GovernanceOutcome, GovernanceRefusal> {
        // Without a committee an intruder needs nobody's key, and any account could make the state grow.
        if self.seats.is_empty() {
            return Err(GovernanceRefusal::NoCommittee);
        }
        self.check_seat(&account)?;
        self.expire(now);
        self.remove_votes(account, |_| true);
        // The record below replaces these. They count against the account's limit, which an intruder may have used up.
        self.ended.retain(|(_, voter), _| *voter != account);
        self.voided.insert(account, now.height);
        Ok(GovernanceOutcome::Passed)
    }

    /// Drops the records of ended votes and voided calls that are more than [`SEEN_BLOCKS`] old. They are kept to detect
    /// replays, and a call of that age is refused anyway.
    pub(crate) fn prune_replay_records(&mut self, now: BlockTime) {
        let is_recent = |height: u64| now.height.saturating_sub(height) <= SEEN_BLOCKS;
        self.ended.retain(|_, height| is_recent(*height));
        self.voided.retain(|_, height| is_recent(*height));
    }
}

/// Checks that the height `seen` is neither in the future nor more than [`SEEN_BLOCKS`] old.
pub(crate) const fn check_height(now: BlockTime, seen: u64) -> Result<(), GovernanceRefusal> {
    if seen > now.height {
        Err(GovernanceRefusal::UnknownBlock(seen))
    } else if now.height - seen > SEEN_BLOCKS {
        Err(GovernanceRefusal::VoteTooOld {
            seen,
            height: now.height,
            accepted: SEEN_BLOCKS,
        })
    } else {
        Ok(())
    }
}
