//! Status messages that explain why a node is waiting for a disruption lease. Each gives the cause, a semicolon and the
//! remedy. They contain no figure that changes over time, so the status is written only once.

use althing_governance::Lease;
use althing_types::NodeId;
use jiff::Timestamp;

use super::{LeaseContext, SharedGroup};
use crate::name::{AgencyName, GroupName, NodeName};

/// Returns the status message for when the state of a group's on-chain restart lease is unknown, because no local node
/// that is in sync reports it.
pub(super) fn no_chain_view(group: &GroupName, node: &NodeName) -> String {
    format!(
        "other agencies seal in group {group} as well, and too few own nodes that are in sync there report whether {node} has its lease; \
         bring an own node of the group back in sync and let the operator reach it, or agree with the other agencies and restart {node} by hand"
    )
}

/// Returns the message for when no local agency has the committee seat needed to request an on-chain restart lease.
pub(super) fn no_seat(group: &GroupName, node: &NodeName, agency: Option<&AgencyName>) -> String {
    let agency = agency.map_or("its agency", AgencyName::as_str);
    format!(
        "other agencies seal in group {group} as well, and neither {agency} nor another agency whose key is here has a seat there, which \
         the lease for {node} needs; if {agency} is replacing its governance key, have the other members vote for that. Otherwise have the \
         committee give {agency} a seat (spec.agreed.committee), or make {node} an observer temporarily"
    )
}

/// Returns the message for when `agency` is just requesting the on-chain restart lease for `node`.
pub(super) fn requested(group: &GroupName, node: &NodeName, agency: &AgencyName) -> String {
    format!(
        "the agencies of group {group} take turns to restart their sealers, and {agency} has asked for its turn (the restart \
             lease); {node} follows when that is granted"
    )
}

/// Returns the message for when `node` must wait because the operator is requesting the group's on-chain restart lease
/// for the node `other`.
pub(super) fn requested_for_another(group: &GroupName, node: &NodeName, other: &str) -> String {
    format!(
        "group {group} allows one disruption at a time, and its restart lease has been requested for {other}; {node} follows when that \
         lease is given back"
    )
}

/// Returns the status message for when the chain would reject the request for a restart lease, quoting its `refusal`.
pub(super) fn refused(group: &GroupName, refusal: &str) -> String {
    format!(
        "the chain of group {group} grants no lease at present: {refusal}; the lease is requested again when that changes"
    )
}

/// Returns the status message for when `node` must wait because another restart lease is already requested or granted
/// in the group.
pub(super) fn held(context: &LeaseContext<'_>, group: &GroupName, node: &NodeName, lease: &Lease) -> String {
    let other = name_of(context, &lease.node);
    let holder = context.names.agency(&lease.holder);
    let until = instant(lease.until_ms);
    let what = if lease.granted { "has" } else { "waits for" };
    format!(
        "group {group} allows one disruption at a time, and {other} {what} its lease ({holder}, until {until} at most, {:?}); \
         {node} follows when it is given back or expires",
        lease.reason
    )
}

/// Returns the message for when another agency holds the group's on-chain restart lease or is first in the queue for
/// it.
pub(super) fn in_line(context: &LeaseContext<'_>, shared: SharedGroup<'_>, node: &NodeName) -> String {
    let group = shared.name;
    let governance = &shared.chain.view.governance;
    if let Some(lease) = governance.lease() {
        return held(context, group, node, lease);
    }
    let first = governance.line().next().unwrap_or_default();
    format!(
        "group {group} allows one disruption at a time, and {} is first in the queue for its lease; {node} follows later",
        context.names.agency(&first)
    )
}

/// Returns the message for when a requested on-chain restart lease is waiting for the sealers' liveness attestations.
/// Missing sealers are named only after all have had time to send one.
pub(super) fn not_granted(
    context: &LeaseContext<'_>,
    shared: SharedGroup<'_>,
    node: &NodeName,
    lease: &Lease,
) -> String {
    let view = shared.chain.view;
    let sealers = view.governance.sealers();
    let live = view.governance.live(view.now);
    let others = sealers.as_slice().iter().filter(|id| **id != lease.node || lease.pause);
    let missing = others.filter(|id| !live.contains(*id));
    let missing: Vec<_> = missing.map(|id| name_of(context, id)).collect();
    let remedy = if shared.proofs_are_due(lease) && !missing.is_empty() {
        format!(
            "bring back {}, which has not confirmed within the last minute that it is running",
            missing.join(", ")
        )
    } else {
        "running sealers send a liveness attestation automatically every ten seconds".to_owned()
    };
    let others = if lease.pause {
        "of its sealers"
    } else {
        "other sealers of the group"
    };
    format!(
        "the restart lease of group {} has been requested for {node}, and the chain grants it when {} {others} have proved their liveness; \
         {remedy}",
        shared.name,
        view.governance.quorum()
    )
}

fn name_of(context: &LeaseContext<'_>, id: &NodeId) -> String {
    let own = context
        .nodes
        .iter()
        .find(|(_, own)| own.id == *id)
        .map(|(name, _)| name);
    let known = context.names.nodes.iter().find(|(_, known)| *known == id);
    let name = own.or_else(|| known.map(|(name, _)| name));
    name.map_or_else(|| format!("{}…", id.short()), ToString::to_string)
}

fn instant(unix_ms: u64) -> String {
    let at = i64::try_from(unix_ms)
        .ok()
        .and_then(|ms| Timestamp::from_millisecond(ms).ok());
    at.map_or_else(|| format!("{unix_ms} ms"), |at| at.to_string())
}
