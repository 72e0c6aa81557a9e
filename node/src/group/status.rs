//! Determines a group's health and readiness, for `althing_status`, `/readyz` and the metrics. The operator uses this
//! status to decide whether a node may be restarted.

use althing_consensus::ConsensusStatus;
use althing_execution::{governance, link_end};
use althing_governance::Subject;
use althing_network::{DialTarget, NetworkHandle};
use althing_replica::txpool::STANDSTILL_MS;
use althing_replication::sync::{LAG_BLOCKS_MAX, STATUS_AGE_MS_MAX, SyncView, live};
use althing_types::NodeId;
use althing_types::status::{GroupRole, GroupStatus, LinkStatus};
use anyhow::{anyhow, bail};

use super::Group;

/// The maximum number of unreachable sealers that a status message names.
const MISSING_MAX: usize = 8;
/// The maximum number of connection errors in a status message. The log has all of them.
const DIAL_ERRORS_MAX: usize = 3;

impl Group {
    /// Returns whether this node is a sealer that currently abstains from voting, because its earlier votes may have
    /// been lost.
    pub fn abstains(&self) -> bool {
        abstention(&self.consensus()).is_some()
    }

    /// Returns an explanation if this node is a sealer that casts no votes at present, which makes it count as down.
    fn why_no_votes(&self, consensus: &ConsensusStatus) -> Option<String> {
        if consensus.sealing
            && let Some(fault) = self.key_fault()
        {
            return Some(format!("it casts no votes, because {fault}"));
        }
        abstention(consensus)
    }

    /// Returns this node's role in the group, according to its own ledger.
    pub fn role(&self) -> GroupRole {
        if self.consensus().sealing {
            return GroupRole::Sealer;
        }
        if self.is_listed() {
            return GroupRole::Observer;
        }
        // A node receives the block with a membership decision about itself only if it is or was a member.
        let state = governance(&self.ledger().state_latest()).ok().flatten();
        if state.is_some_and(|state| state.next_number(&Subject::Node(self.own())) > 1) {
            GroupRole::Removed
        } else {
            GroupRole::Joining
        }
    }

    /// Checks that this node is a member of the group. The error states whether it is still joining or was removed.
    pub fn membership(&self) -> anyhow::Result<()> {
        if self.is_member() {
            return Ok(());
        }
        let id = self.id();
        let height = self.ledger().head().height;
        Err(match self.role() {
            GroupRole::Removed => anyhow!("this node was removed from group {id}; its ledger ends at block {height}"),
            _ => anyhow!("this node is joining group {id}: at block {height} it is neither sealer nor observer yet"),
        })
    }

    /// Returns how long executable transactions have waited for the next block, in milliseconds. Returns 0 if the node
    /// cannot judge that, because it has halted, is behind or is not a member.
    pub fn standstill_ms(&self) -> u64 {
        let height = self.ledger().head().height;
        let is_behind = self.sync().highest.is_some_and(|highest| highest.height > height);
        if self.halted().is_some() || is_behind || !self.is_member() {
            return 0;
        }
        self.pool().with(|pool| pool.standstill()).duration_ms(height)
    }

    /// Checks that the group is fully ready on this node.
    ///
    /// # Errors
    ///
    /// Fails, with the reason, if the group has forked, is stalled or cannot serve clients, if its external database
    /// does not respond, or if this sealer or too many others abstain from voting.
    pub fn readiness(&self) -> anyhow::Result<()> {
        if let Some(height) = self.forked_at() {
            bail!(
                "group {} has forked: two blocks are certified at height {height} (docs/guides/quorum-recovery.md)",
                self.id()
            );
        }
        self.serves()?;
        if !self.store_answers() {
            bail!("group {} waits for its database, which does not answer", self.id());
        }
        let consensus = self.consensus();
        let why = self
            .why_no_votes(&consensus)
            .or_else(|| too_many_abstain(&consensus, &self.sync(), self.clock().monotonic_ms()));
        let why = why.or_else(|| standstill(self.standstill_ms(), consensus.height));
        why.map_or(Ok(()), |why| Err(anyhow!("group {}: {why}", self.id())))
    }

    /// Returns the state of the group's links. An unreadable state gives none, and is reported when the next block halts the group.
    fn links(&self) -> Vec<LinkStatus> {
        let state = self.ledger().state_latest();
        let peers = governance(&state)
            .ok()
            .flatten()
            .map_or_default(|it| it.links().clone());
        let ends = peers
            .into_keys()
            .filter_map(|peer| link_end(&state, peer).ok().flatten());
        ends.map(|end| end.status()).collect()
    }

    /// Returns the group's status, as `althing_status` reports it.
    pub fn status(&self) -> GroupStatus {
        let consensus = self.consensus();
        let sync = self.sync();
        let head = self.ledger().head();
        let halted = self.halted().map(ToString::to_string);
        let behind = self.awaited_checkpoint().is_some()
            || sync
                .highest
                .is_some_and(|highest| highest.height > head.height + LAG_BLOCKS_MAX);
        let abstains = self.why_no_votes(&consensus);
        let in_sync = halted.is_none() && !behind && abstains.is_none();
        let live = live(
            self.own(),
            in_sync,
            head.height,
            &consensus,
            &sync,
            self.clock().monotonic_ms(),
        );
        GroupStatus {
            genesis_hash: Some(self.ledger().genesis_hash()),
            settings_digest: self.settings_digest(),
            height: head.height,
            genesis_height: self.ledger().genesis().height(),
            block_hash: Some(head.hash),
            view: consensus.view,
            leader: consensus.leader,
            sealers: consensus.sealers.as_slice().to_vec(),
            role: Some(self.role()),
            in_sync,
            not_ready: self
                .serves()
                .err()
                .map(|why| {
                    why.to_string()
                        + &dial_errors(
                            &consensus,
                            &self.network.as_ref().map(NetworkHandle::unreached).unwrap_or_default(),
                        )
                })
                .or(abstains),
            halted,
            halt_cause: self.halted().map(|reason| reason.cause),
            forked_at: self.forked_at(),
            loading: self
                .loading()
                .ok()
                .flatten()
                .map(|progress| match &*self.load_failure.lock() {
                    Some(failure) => format!("{progress}. {failure}"),
                    None => progress.to_string(),
                }),
            past: self.past(),
            history: self.history(),
            stalled: self.standstill_ms() >= STANDSTILL_MS,
            incarnation: self.abstains().then(|| self.incarnation()),
            live: live.into_iter().collect(),
            silent: self.silent_sealers().into_iter().collect(),
            slow_sealers: self.slow_sealers(),
            links: self.links(),
            on_other_branches: self.members_on_other_branches(),
            peers: consensus.connected.len() as u64,
            blocks_behind: sync.highest.map_or(0, |it| it.height.saturating_sub(head.height)),
            block_time_ms: head.unix_ms(),
            // The node's backend adds what the group's tasks have recorded (`NodeMetrics::complete`).
            ..GroupStatus::default()
        }
    }
}

/// Returns why a running group cannot serve clients, as text to follow "group N", or `None` if it can.
///
/// A sealer without a vote log is not ready until it knows whether the group is new, because if the others began
/// without it, it could no longer rule out having lost votes.
pub(super) fn unreadiness(
    own: &NodeId,
    height: u64,
    has_blocks: bool,
    sync: &SyncView,
    consensus: &ConsensusStatus,
) -> Option<String> {
    if let Some(highest) = sync.highest.filter(|highest| highest.height > height + 1) {
        let is_offered = sync.peers.iter().any(|(_, status)| status.has_block(height + 1));
        let pruned = if is_offered || highest.has_block(height + 1) {
            ""
        } else if !has_blocks {
            ", and its peers have pruned the first block, so it needs a snapshot (docs/guides/history.md)"
        } else {
            ", and its peers have pruned the next block; start a member that keeps all blocks, or stop this node and move only the folder \
             named `block` out of the group's data folder, so that the node joins from a snapshot (docs/guides/history.md). With \
             spec.backup, move the group's backups aside too, or the node restores them (docs/guides/backup.md)"
        };
        return Some(format!(
            "catches up: it is at block {height} of {}{pruned}",
            highest.height
        ));
    }
    if !consensus.quorum_connected() && (consensus.sealing || sync.uplink.is_none()) {
        return Some(missing_quorum(own, consensus));
    }
    if sync.group_has_begun
        && !has_blocks
        && consensus.sealers.len() == 1
        && let Some(why) = abstention(consensus)
    {
        // The only founder has nobody to ask for the height, and the group may have grown since.
        // After a restore, the operator marks new groups as begun too.
        return Some(format!("may have had blocks before, but this node has none; {why}"));
    }
    let knows_height = sync.highest.is_some() || consensus.sealers.len() == 1;
    let waits =
        consensus.sealing && consensus.abstaining_through == Some(u64::MAX) && !(sync.group_has_begun && knows_height);
    waits.then(|| {
        "waits for the other sealers to report their heights before it votes; if the group is new, it needs all of them to begin"
            .to_owned()
    })
}

fn missing_quorum(own: &NodeId, consensus: &ConsensusStatus) -> String {
    let sealers = consensus.sealers.as_slice();
    let (reached, missing): (Vec<&NodeId>, Vec<_>) = sealers
        .iter()
        .partition(|sealer| *sealer == own || consensus.connected.contains(sealer));
    let mut names: Vec<String> = missing.iter().take(MISSING_MAX).map(|sealer| sealer.short()).collect();
    if missing.len() > MISSING_MAX {
        names.push(format!("and {} more", missing.len() - MISSING_MAX));
    }
    let (itself, or_through) = if consensus.sealing {
        (" (including itself)", "")
    } else {
        ("", ", or another member that passes on the blocks")
    };
    format!(
        "is missing sealers: this node reaches {} of the {} sealers{itself}, and needs {}{or_through}; not connected: {}",
        reached.len(),
        sealers.len(),
        consensus.quorum(),
        names.join(", ")
    )
}

/// Returns the connection errors that may explain a missing quorum, as text to append to a status message.
fn dial_errors(consensus: &ConsensusStatus, unreached: &[(DialTarget, String)]) -> String {
    let is_missed = |peer: &DialTarget| {
        !consensus.quorum_connected() && peer.node_id.is_none_or(|id| consensus.sealers.contains(&id))
    };
    let missed = unreached
        .iter()
        .filter(|(peer, _)| is_missed(peer))
        .take(DIAL_ERRORS_MAX);
    missed
        .map(|(peer, why)| format!("; cannot dial {}: {why}", peer.address))
        .collect()
}

/// Returns an explanation if this sealer casts no votes because it may have lost earlier ones, which makes it count as
/// down (spec/ledger.md 3).
fn abstention(consensus: &ConsensusStatus) -> Option<String> {
    let through = consensus
        .abstaining_through
        .filter(|through| consensus.sealing && *through >= consensus.height)?;
    let end = match through {
        u64::MAX => "until enough other sealers have made a block without it".to_owned(),
        _ => format!("through block {through}"),
    };
    Some(format!(
        "it is new, or has lost the record of the blocks that it has signed, so it abstains from signing {end}. That needs no action \
         while the other sealers can make blocks. If they cannot, give this node its old disk back (unless it has an external \
         database), or recover the group (docs/guides/disaster-recovery.md)"
    ))
}

fn standstill(waited_ms: u64, height: u64) -> Option<String> {
    let seconds = waited_ms / 1_000;
    (waited_ms >= STANDSTILL_MS)
        .then(|| format!("it is stalled: transactions have waited {seconds} s for block {height}"))
}

/// Returns an explanation if a quorum of sealers is connected, but so many withhold their votes, after possibly losing
/// earlier ones, that no block can be decided.
fn too_many_abstain(consensus: &ConsensusStatus, sync: &SyncView, now_ms: u64) -> Option<String> {
    let connected = consensus
        .sealers
        .as_slice()
        .iter()
        .filter(|sealer| consensus.connected.contains(sealer));
    let abstains = |sealer: &&NodeId| {
        let recent_status = sync.recent_status(sealer, now_ms, STATUS_AGE_MS_MAX);
        recent_status.is_some_and(|status| status.abstains_through >= consensus.height.max(1))
    };
    let abstaining = connected.clone().filter(abstains).count();
    let voting = connected.count() - abstaining + usize::from(consensus.sealing);
    (abstaining > 0 && consensus.quorum_connected() && voting < consensus.quorum()).then(|| {
        format!("{abstaining} of its sealers are new or have lost their votes, and abstain; the {voting} that vote do not form a quorum")
    })
}

#[cfg(test)]
mod tests {
    use althing_types::B256;

    use super::*;
    use crate::group::testing::{consensus, node};
    use althing_replication::sync::Status;

    /// A view of peers, each given as (number, height, time of receipt).
    fn recent_status(peers: &[(u8, u64, u64)]) -> SyncView {
        let status = |height| Status {
            height,
            hash: B256::ZERO,
            begun: true,
            unix_ms: 0,
            abstains_through: 0,
            can_sign: true,
            available: Default::default(),
            distance: None,
        };
        SyncView {
            peers: peers
                .iter()
                .map(|(peer, height, _)| (node(*peer), status(*height)))
                .collect(),
            received_ms: peers.iter().map(|(peer, _, at)| (node(*peer), *at)).collect(),
            ..SyncView::default()
        }
    }

    #[test]
    fn sealer_is_live_when_connected_recent_and_in_sync() {
        let check = |in_sync, peers: &[(u8, u64, u64)], expected: &[u8]| {
            let found = live(node(1), in_sync, 10, &consensus(), &recent_status(peers), 20_000);
            assert_eq!(
                found,
                expected.iter().map(|peer| node(*peer)).collect::<Vec<_>>(),
                "{peers:?}"
            );
        };
        check(true, &[(2, 10, 20_000), (3, 9, 20_000)], &[1, 2, 3]);
        check(false, &[(2, 10, 20_000), (3, 9, 20_000)], &[2, 3]);
        // Behind, silent, not connected (4), no sealer (5).
        check(true, &[(2, 8, 20_000)], &[1]);
        check(true, &[(2, 10, 14_000)], &[1]);
        check(true, &[(4, 10, 20_000), (5, 10, 20_000)], &[1]);
        check(true, &[], &[1]);
    }

    #[test]
    fn peer_is_not_live_when_it_abstains() {
        let mut sync = recent_status(&[(2, 10, 20_000), (3, 10, 20_000)]);
        for (peer, status) in &mut sync.peers {
            status.abstains_through = if *peer == node(2) { 11 } else { 10 };
        }
        assert_eq!(live(node(1), true, 10, &consensus(), &sync, 20_000), [node(1), node(3)]);
    }

    #[test]
    fn sealer_is_not_ready_when_safe_height_is_unknown() {
        let abstaining = |abstaining_through| ConsensusStatus {
            abstaining_through,
            ..consensus()
        };
        let ready = |consensus: &ConsensusStatus| unreadiness(&node(1), 10, true, &SyncView::default(), consensus);
        assert_eq!(ready(&abstaining(None)), None);
        assert_eq!(ready(&abstaining(Some(12))), None);
        assert!(ready(&abstaining(Some(u64::MAX))).unwrap().contains("waits"));
        let observer = ConsensusStatus {
            sealing: false,
            connected: vec![node(1), node(2), node(3)],
            ..abstaining(Some(u64::MAX))
        };
        assert_eq!(ready(&observer), None);
    }

    #[test]
    fn sealer_serves_clients_while_it_waits_for_its_barrier_transaction() {
        let abstaining = ConsensusStatus {
            abstaining_through: Some(u64::MAX),
            ..consensus()
        };
        let mut sync = recent_status(&[(2, 10, 0)]);
        sync.group_has_begun = true;
        assert!(unreadiness(&node(1), 10, true, &sync, &abstaining).is_some());
        sync.highest = Some(sync.peers[0].1);
        assert_eq!(unreadiness(&node(1), 10, true, &sync, &abstaining), None);
    }

    #[test]
    fn only_founder_does_not_serve_block_0_of_a_group_that_has_had_blocks() {
        let founder = ConsensusStatus {
            abstaining_through: Some(u64::MAX),
            sealers: althing_types::SealerSet::new(vec![node(1)]),
            ..consensus()
        };
        let sync = SyncView {
            group_has_begun: true,
            ..SyncView::default()
        };
        assert!(
            unreadiness(&node(1), 0, false, &sync, &founder)
                .unwrap()
                .contains("may have had blocks")
        );
        assert_eq!(unreadiness(&node(1), 10, true, &sync, &founder), None);
    }

    #[test]
    fn observer_behind_one_member_is_ready_while_it_follows() {
        let observer = ConsensusStatus {
            sealing: false,
            connected: vec![node(2)],
            ..consensus()
        };
        let mut sync = recent_status(&[(2, 11, 0)]);
        assert!(
            unreadiness(&node(1), 10, true, &sync, &observer)
                .unwrap()
                .contains("another member that passes on the blocks")
        );
        sync.uplink = Some(node(2));
        sync.highest = Some(sync.peers[0].1);
        assert_eq!(unreadiness(&node(1), 10, true, &sync, &observer), None);
        assert!(
            unreadiness(&node(1), 9, true, &sync, &observer)
                .unwrap()
                .contains("block 9 of 11")
        );
    }

    #[test]
    fn missing_quorum_counts_and_names_sealers_only() {
        let among_observers = ConsensusStatus {
            connected: [2, 5, 6, 7].map(node).into(),
            ..consensus()
        };
        assert_eq!(
            unreadiness(&node(1), 10, true, &SyncView::default(), &among_observers).unwrap(),
            "is missing sealers: this node reaches 2 of the 4 sealers (including itself), and needs 3; not connected: 03030303, 04040404"
        );
    }

    #[test]
    fn status_names_failed_dials_when_the_quorum_is_missing() {
        let unreached = [4, 5].map(|peer| {
            let address = format!("node-{peer}:30300");
            let node_id = Some(node(peer));
            (DialTarget { address, node_id }, "refused".to_owned())
        });
        assert_eq!(dial_errors(&consensus(), &unreached), "");
        let alone = ConsensusStatus {
            connected: vec![],
            ..consensus()
        };
        assert_eq!(dial_errors(&alone, &unreached), "; cannot dial node-4:30300: refused");
    }

    #[test]
    fn a_sealer_that_abstains_is_down_and_says_through_which_block() {
        let abstaining = |abstaining_through| ConsensusStatus {
            abstaining_through,
            ..consensus()
        };
        assert_eq!(abstention(&abstaining(None)), None);
        assert_eq!(abstention(&abstaining(Some(10))), None);
        assert!(abstention(&abstaining(Some(12))).unwrap().contains("through block 12"));
        assert!(
            abstention(&abstaining(Some(u64::MAX)))
                .unwrap()
                .contains("until enough other sealers")
        );
    }
}
