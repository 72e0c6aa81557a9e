//! Liveness attestations, and the changes of sealers, protocol versions and extensions that need them (spec/ledger.md 4).

use std::collections::BTreeMap;

use alloy_sol_types::SolCall;
use althing_execution::alive_digest;
use althing_governance::abi::aliveCall;
use althing_governance::{BlockTime, Role};
use althing_program_generator::extension;
use althing_types::extension::Extensions;
use althing_types::{NodeId, SealerSet};

use super::history::{Decided, History};
use super::{Verdict, require};
use crate::plan::Plan;

const NAME: &str = "governance";
/// How many blocks old the block that an attestation names may be.
const BLOCKS_MAX: usize = 256;
/// For how long after that block its node is live.
const LIVE_MS: u64 = 60_000;

/// The time of the newest block that each node has attested, for each protocol version that it has stated, with and
/// without the extension.
///
/// A block is checked as a whole, so an attestation counts here also for the calls before it. The ledger may therefore find fewer nodes
/// live than this type does, but never more.
#[derive(Clone, Debug, Default)]
pub(super) struct Attestations(BTreeMap<(NodeId, u32, bool), u64>);

impl Attestations {
    /// Records an accepted call if it is an attestation, and requires that a member has signed a recent block.
    pub(super) fn add(&mut self, plan: &Plan, history: &History, block: &Decided, input: &[u8]) -> Verdict {
        let Ok(call) = aliveCall::abi_decode(input) else {
            return Ok(());
        };
        let mut ancestors = history.branch(&block.hash).skip(1).take(BLOCKS_MAX).peekable();
        let (Ok(node), Some(parent)) = (call.node.parse::<NodeId>(), ancestors.peek().copied()) else {
            return require(false, NAME, "it accepts an attestation that names no node");
        };
        let Some(attested) = ancestors.find(|it| (it.height(), it.hash) == (call.height, call.blockHash)) else {
            return require(false, NAME, "it accepts an attestation of an old or unknown block");
        };
        let suite = &plan.crypto.suite;
        let genesis = parent.governance.genesis();
        let covers = |extensions: Extensions| {
            let digest = alive_digest(
                suite.hash_fn(),
                &genesis,
                &node,
                call.height,
                &call.blockHash,
                call.version,
                &extensions,
            );
            suite.verify_node(node.as_bytes(), &digest, &call.signature).is_ok()
        };
        let has_extension = plan.has(crate::swarm::Feature::Extension) && covers(extension::switched_on());
        let is_member = |it: &Decided| it.governance.role(&node) != Role::Free;
        require(
            (has_extension || covers(*parent.governance.extensions()))
                && (is_member(parent) || is_member(block))
                && call.version >= parent.governance.protocol_version(),
            NAME,
            "it accepts an attestation that is forged, a stranger's, for an outdated protocol version or without the extension",
        )?;
        let newest = self.0.entry((node, call.version, has_extension)).or_default();
        *newest = attested.block.section.unix_ms.max(*newest);
        Ok(())
    }

    /// Discards the attestations of the nodes that `is_meant` selects.
    pub(super) fn discard(&mut self, is_meant: impl Fn(&NodeId) -> bool) {
        self.0.retain(|(node, ..), _| !is_meant(node));
    }

    /// Returns whether a node is live by an attestation of at least this version, and of the extension if it `needs_extension`.
    /// The attested block must not be older than `since_ms`.
    pub(super) fn supports(
        &self,
        node: &NodeId,
        now: BlockTime,
        version: u32,
        needs_extension: bool,
        since_ms: u64,
    ) -> bool {
        let oldest_ms = since_ms.max(now.unix_ms.saturating_sub(LIVE_MS));
        let mut stated = self.0.range((*node, version, false)..=(*node, u32::MAX, true));
        stated.any(|((.., has_extension), unix_ms)| *unix_ms >= oldest_ms && (*has_extension || !needs_extension))
    }

    pub(super) fn is_live(&self, node: &NodeId, now: BlockTime) -> bool {
        self.supports(node, now, 0, false, 0)
    }

    /// Returns whether the live sealers other than `down` are a quorum.
    pub(super) fn has_quorum(&self, plan: &Plan, sealers: &SealerSet, now: BlockTime, down: Option<NodeId>) -> bool {
        let others = sealers.as_slice().iter().filter(|it| Some(**it) != down);
        others.filter(|it| self.is_live(it, now)).count() >= plan.quorum(sealers.len())
    }
}
