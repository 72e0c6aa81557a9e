//! Disruption leases, which let agencies coordinate restarts on the chain (spec/governance.md 2).
//!
//! A lease is the permission to take one node down. A group has at most one, and it is granted only while the other
//! sealers form a quorum. It is first requested, then granted, and finally released or expired.
//!
//! The chain does not know which agency owns a node, so no account may monopolise the lease: waiting accounts form a
//! queue, and an approved change takes precedence over a lease on a node that it needs (ADR 0015).

use althing_types::{Address, NodeId};

use crate::records::LeaseWaiter;
use crate::{
    BlockTime, Event, Governance, GovernanceLimits, GovernanceOutcome, GovernanceRefusal, Lease, Role, WAIT_MS_MAX,
};

/// The maximum duration of a lease to take a node down, in milliseconds of block time.
pub const LEASE_MS_MAX: u64 = 3_600_000;
/// How long a free node-restart lease is reserved for the first account in the queue, in milliseconds of block time.
pub const TURN_MS: u64 = 60_000;

/// A request for a lease: the time-limited permission to take one node of the group down.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LeaseRequest {
    pub node: NodeId,
    /// A human-readable reason for taking the node down.
    pub reason: String,
    /// When the node-restart lease should expire, in milliseconds since 1970.
    pub until_ms: u64,
    /// Whether the group may stall while the node is down. A group that tolerates no fault requires this for a sealer.
    pub pause: bool,
    /// For a renewal, the height at which the existing lease to take the node down was requested. It is 0 for a new
    /// request, which requires that no lease exists.
    pub asked_in: u64,
}

impl Governance {
    /// Requests or renews a lease to take a node down. It is granted as soon as the liveness attestations allow,
    /// possibly at once. If another account holds the lease or is next, `holder` only joins the queue, and must ask
    /// again when it is first.
    ///
    /// # Errors
    ///
    /// Fails if the holder has no seat, the node is not a member, the current lease is not the one that the request
    /// names, or a limit is exceeded. Also fails if the group tolerates no fault and `pause` is not set, if an approved
    /// change needs the node, or if an extension would delay a queued account.
    pub fn ask_lease(
        &mut self,
        now: BlockTime,
        holder: Address,
        request: &LeaseRequest,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        let &LeaseRequest {
            node, until_ms, pause, ..
        } = request;
        self.check_seat(&holder)?;
        self.expire(now);
        let role = self.role(&node);
        if role == Role::Free {
            return Err(GovernanceRefusal::NotAMember(node));
        }
        if !(1..=LEASE_MS_MAX).contains(&until_ms.saturating_sub(now.unix_ms)) {
            return Err(GovernanceRefusal::Range {
                what: "the expiry of the lease",
                found: until_ms,
                accepted: "up to an hour after the block",
            });
        }
        if request.reason.len() > GovernanceLimits::REASON_BYTES {
            return Err(GovernanceRefusal::Full {
                what: "bytes of the reason",
                found: request.reason.len(),
                accepted: GovernanceLimits::REASON_BYTES,
            });
        }
        // Only a request for a new lease joins the queue; a late renewal of an earlier lease does not.
        let must_wait = request.asked_in == 0 && self.is_turn_of_another(&holder);
        if !must_wait {
            self.check_held(holder, request)?;
        }
        if role == Role::Sealer && self.faults_tolerated() == 0 && !pause {
            return Err(GovernanceRefusal::PauseRequired(node));
        }
        let own = if must_wait { None } else { self.lease.as_ref() };
        // A renewal that does not extend the lease is always allowed, because that is how a lease is marked for return
        // (ADR 0015).
        if own.is_none_or(|own| until_ms > own.until_ms) {
            if self.is_needed_by_a_change(now, &node) {
                return Err(GovernanceRefusal::NodeNeeded(node));
            }
            if own.is_some() && !self.line.is_empty() {
                return Err(GovernanceRefusal::LeaseAwaited);
            }
        }
        if must_wait {
            return self.join_line(holder);
        }
        self.line.retain(|place| place.account != holder);
        // A renewal stays granted: the node may be down already.
        let granted = self.lease.as_ref().is_some_and(|held| held.granted);
        self.lease = Some(Lease {
            node,
            holder,
            reason: request.reason.clone(),
            until_ms,
            pause,
            granted,
            asked: now,
        });
        self.try_grant_lease(now);
        if self.lease.as_ref().is_some_and(|lease| lease.granted) {
            Ok(GovernanceOutcome::Passed)
        } else {
            Ok(GovernanceOutcome::Recorded)
        }
    }

    /// Returns whether another account holds the node-restart lease or, if it is free, is first in the queue for it.
    pub fn is_turn_of_another(&self, account: &Address) -> bool {
        let holder = self.lease.as_ref().map(|lease| lease.holder);
        holder
            .or_else(|| self.line().next())
            .is_some_and(|first| first != *account)
    }

    /// Returns the accounts that wait for the node-restart lease, in queue order.
    pub fn line(&self) -> impl Iterator<Item = Address> {
        self.line.iter().map(|place| place.account)
    }

    /// Appends an account to the queue for the node-restart lease, unless it is queued already. An account therefore
    /// waits for at most one lease of each other account. Fails if the queue is full.
    fn join_line(&mut self, account: Address) -> Result<GovernanceOutcome, GovernanceRefusal> {
        if !self.line().any(|waiting| waiting == account) {
            if self.line.len() >= GovernanceLimits::SEATS {
                return Err(GovernanceRefusal::Full {
                    what: "accounts queued for the lease",
                    found: self.line.len() + 1,
                    accepted: GovernanceLimits::SEATS,
                });
            }
            self.line.push_back(LeaseWaiter {
                account,
                turn_since_ms: None,
            });
        }
        Ok(GovernanceOutcome::Recorded)
    }

    /// Checks that the current node-restart lease, if there is one, belongs to `holder`, is for the same node, and was
    /// requested at the height `request.asked_in`.
    fn check_held(&self, holder: Address, request: &LeaseRequest) -> Result<(), GovernanceRefusal> {
        match &self.lease {
            Some(held) if held.node != request.node || held.holder != holder => Err(GovernanceRefusal::LeaseHeld {
                node: held.node,
                until_ms: held.until_ms,
            }),
            _ => self.check_lease_version(request.asked_in),
        }
    }

    /// Releases the node-restart lease of `holder` on `node`, once the node is in sync again or the lease is no longer
    /// needed.
    ///
    /// # Errors
    ///
    /// Fails if the account holds no lease on this node, or requested it in a block other than `asked_in`.
    pub fn return_lease(
        &mut self,
        now: BlockTime,
        holder: Address,
        node: NodeId,
        asked_in: u64,
    ) -> Result<GovernanceOutcome, GovernanceRefusal> {
        self.expire(now);
        let matches = |held: &Lease| held.node == node && held.holder == holder;
        if !self.lease.as_ref().is_some_and(matches) {
            return Err(GovernanceRefusal::Unknown("lease"));
        }
        self.check_lease_version(asked_in)?;
        self.end_lease();
        // The queue has no timer: a step that has waited too long is deferred only during a call.
        self.apply_approved(now);
        Ok(GovernanceOutcome::Passed)
    }

    /// Checks that the current node-restart lease was requested at height `seen`, where 0 means that there is no lease.
    /// This compare-and-set keeps a late or repeated call from affecting a newer lease (ADR 0030).
    fn check_lease_version(&self, seen: u64) -> Result<(), GovernanceRefusal> {
        match self.lease.as_ref().map_or(0, |lease| lease.asked.height) {
            found if found == seen => Ok(()),
            found => Err(GovernanceRefusal::VersionMismatch {
                what: "lease",
                seen,
                found,
            }),
        }
    }

    /// Grants the requested lease to take a node down, unless an approved role change needs that node. For a sealer,
    /// liveness attestations must also show a quorum without it, or, if the group tolerates no fault and the request
    /// sets `pause`, that all sealers are live.
    pub(crate) fn try_grant_lease(&mut self, now: BlockTime) {
        let Some(lease) = self.lease.as_ref().filter(|lease| !lease.granted) else {
            return;
        };
        let node = lease.node;
        let until_ms = lease.until_ms;
        let sealers = self.sealers();
        let mut live = self.live(now);
        // A group that tolerates no fault has no quorum without the node. For a pause the node itself counts, so all must be live.
        let may_pause = lease.pause && self.faults_tolerated() == 0;
        if !may_pause {
            live.remove(&node);
        }
        let has_quorum =
            live.iter().filter(|live| sealers.contains(live)).count() >= self.fault_model.quorum(sealers.len());
        if (has_quorum || !sealers.contains(&node)) && !self.is_needed_by_a_change(now, &node) {
            if let Some(lease) = &mut self.lease {
                lease.granted = true;
            }
            self.events.push(Event::LeaseGranted { node, until_ms });
        }
    }

    /// Removes the node-restart lease if it has expired, and drops queued accounts that did not claim it in time. A
    /// request that is not granted expires after `WAIT_MS_MAX`, because it blocks all other requests while it waits.
    pub(crate) fn expire_lease(&mut self, now: BlockTime) {
        let is_over = |lease: &Lease| {
            now.unix_ms >= lease.until_ms
                || (!lease.granted && now.unix_ms.saturating_sub(lease.asked.unix_ms) >= WAIT_MS_MAX)
        };
        if self.lease.as_ref().is_some_and(is_over) {
            self.end_lease();
        }
        // The reservation counts from the first call that finds the lease free, so that it cannot expire while the
        // group makes no blocks.
        while self.lease.is_none()
            && let Some(first) = self.line.front_mut()
            && now
                .unix_ms
                .saturating_sub(*first.turn_since_ms.get_or_insert(now.unix_ms))
                >= TURN_MS
        {
            self.line.pop_front();
        }
    }

    /// Ends the lease and the places in the queue of accounts that have lost their seat. Otherwise a former member could
    /// keep a sealer counted as down, and so delay the removal of its own nodes.
    pub(crate) fn end_leases_of_former_seats(&mut self) {
        self.line.retain(|place| self.seats.contains_key(&place.account));
        if self.lease.as_ref().is_some_and(|it| !self.may_decide(&it.holder)) {
            self.end_lease();
        }
    }

    pub(crate) fn end_lease(&mut self) {
        if let Some(lease) = self.lease.take() {
            // An attestation from before the disruption does not show that the node is live now.
            if lease.granted {
                self.proofs.remove(&lease.node);
            }
            self.events.push(Event::LeaseEnded { node: lease.node });
        }
    }
}
