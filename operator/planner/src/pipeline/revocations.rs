//! Determines how the nodes enforce the registrar's revocation list (spec/governance.md 4, ADR 0018).
//!
//! Every entry goes into the nodes' blacklists at once. An entry that covers a sealer, or may cover one whose agency is
//! unknown here, is marked as *waiting*. Sealers keep their peer connections despite a
//! waiting entry, because a revocation could otherwise cost a group its quorum without a vote. An entry that has applied
//! to everyone while the sealers were known for certain is recorded in the Consortium's status, and never waits again.
//!
//! With `spec.forceRevocations`, a namespace applies the waiting entries of one list to sealers too. They are still
//! recorded as waiting, so that removing the field reconnects those sealers.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::AcceptedRevocations;
use althing_types::config::Blacklist;
use althing_types::status::{GroupRole, GroupStatus};
use althing_types::{Address, AgencyKeyHash, NodeId};

use super::revocation_cost::Cost;
use crate::exchange::check::known_account;
use crate::genesis::GenesisDocument;
use crate::health::status::{ObjectRef, abridge_list};
use crate::kinds::Context;
use crate::kinds::consortium::{RevocationList, ValidatedConsortium};
use crate::name::{AgencyName, ConsortiumName, GroupName, NodeName};
use crate::node_files::config_with_blacklist;
use crate::pipeline::outcomes::Outcomes;
use crate::pki::inspect;
use crate::plan::{Desired, File};

/// The enforced revocations of each consortium.
pub(crate) type RevocationsByConsortium = BTreeMap<ConsortiumName, EnforcedRevocations>;

/// The revocations that one consortium's nodes enforce.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct EnforcedRevocations {
    /// The blacklist that [`Self::blacklist_for`] adapts to the nodes of each agency.
    blacklist: Blacklist,
    agencies: BTreeMap<AgencyName, KnownAgency>,
    /// The record of the list for the Consortium's status, or `None` if there is no list.
    pub(crate) accepted: Option<AcceptedRevocations>,
    /// Descriptions of the sealers that entries wait for, after a description of what forcing the list would cost.
    pub(crate) waiting: Vec<String>,
    /// A description of the sealers that only `spec.forceRevocations` disconnects, and of the effect on their groups.
    pub(crate) forced: Option<String>,
}

impl EnforcedRevocations {
    /// Returns the blacklist for the nodes of an agency. It omits the waiting entries that cover this agency itself,
    /// so that its nodes stay connected to each other until the committee has voted.
    pub(crate) fn blacklist_for(&self, agency: &AgencyName) -> Blacklist {
        let mut list = self.blacklist.clone();
        if let Some(own) = self.agencies.get(agency) {
            if list.waiting.remove(&own.account_entry()) {
                list.accounts.remove(&own.account);
            }
            if list.waiting.remove(&own.key.to_string()) {
                list.key_hashes.remove(&own.key);
            }
        }
        for known in self.agencies.values() {
            if !list.accounts.is_empty() && !list.accounts.contains(&known.account) {
                list.known_keys.insert(known.key);
            }
        }
        list
    }
}

/// A declared agency, with the attributes by which an entry of a revocation list can match it.
#[derive(Clone, Debug, PartialEq, Eq)]
struct KnownAgency {
    account: Address,
    /// The agency's current CA key.
    key: AgencyKeyHash,
}

impl KnownAgency {
    fn account_entry(&self) -> String {
        format!("{:#x}", self.account)
    }
}

/// A current sealer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Sealer {
    /// The sealer's name in messages: its Node's name, or else its abbreviated nodeID.
    pub(super) name: String,
    /// The agency that the sealer's Node names, if there is such a Node.
    agency: Option<AgencyName>,
    /// The groups in which the node is a sealer.
    pub(super) groups: Vec<GroupName>,
}

/// Computes the enforced revocations of each consortium in a namespace.
pub(crate) fn by_consortium(ctx: &Context<'_>, outcomes: &Outcomes) -> RevocationsByConsortium {
    let chains = outcomes
        .chains
        .iter()
        .filter_map(|(name, chain)| Some((name, chain.as_ref().ok()?)));
    chains
        .map(|(name, chain)| (name.clone(), enforced(ctx, outcomes, &chain.consortium)))
        .collect()
}

/// Returns a new `config.ini` for each local node that is missing from `desired` and has an outdated blacklist. Such a
/// node could not be planned, for example because a Group's manifest is missing, but it keeps running with its files.
pub(crate) fn for_held_nodes(ctx: &Context<'_>, revocations: &RevocationsByConsortium, desired: &Desired) -> Vec<File> {
    let planned: BTreeSet<&NodeName> = desired.processes.iter().map(|process| &process.node).collect();
    let updated = |(node, text): (&NodeName, &String)| {
        let spec = &ctx
            .manifests
            .nodes
            .get(node)
            .filter(|it| it.spec.external.is_none())?
            .spec;
        let agency = AgencyName::new(spec.agency.as_str()).ok()?;
        let declared = ctx.manifests.agencies.get(&agency);
        let is_own = |name: &ConsortiumName| declared.is_none_or(|it| it.spec.consortium == name.as_str());
        let (_, enforced) = revocations.iter().find(|(name, _)| is_own(name))?;
        // Without a Group's manifest, only the node's report tells which sealers it must stay connected to.
        let is_due =
            enforced.accepted.as_ref()?.forced_sequence.is_some() || ctx.observed.answers.reports.contains_key(node);
        if !is_due {
            return None;
        }
        config_with_blacklist(node, text, enforced.blacklist_for(&agency))
    };
    let held = ctx
        .observed
        .folders
        .configs
        .iter()
        .filter(|(node, _)| !planned.contains(node));
    held.filter_map(updated).collect()
}

fn enforced(ctx: &Context<'_>, outcomes: &Outcomes, consortium: &ValidatedConsortium) -> EnforcedRevocations {
    let Some(sequence) = consortium.revocation_sequence else {
        return EnforcedRevocations::default();
    };
    let listed = &consortium.revocations;
    let entries = listed.entries();
    let agencies = known_agencies(ctx, outcomes, &consortium.name);
    let (sealers, is_certain) = sealers(ctx, outcomes, &consortium.name);
    let details = ctx.status_details(&ObjectRef::Consortium(consortium.name.clone()));
    let before = details.and_then(|it| it.accepted_revocations.as_ref());
    // The entries that may wait.
    let mut open = entries.clone();
    for entry in before.iter().flat_map(|it| &it.enforced) {
        open.remove(entry);
    }
    let (forced_sequence, forced) = forced_entries(consortium, before).unzip();
    let forced = forced.unwrap_or_default();
    let effect_with = |open: &BTreeSet<String>| effect(listed, &agencies, &sealers, open);
    let unforced = effect_with(&open);
    let actual = effect_with(&(&open - &forced));
    let cost = |from: &Effect, to: &Effect| Cost::of(ctx, &sealers, &from.disconnected, &to.disconnected);
    let mut waiting = abridge_list(actual.waiting.iter());
    if !waiting.is_empty() {
        let of_force = cost(&actual, &effect_with(&BTreeSet::new()));
        waiting.splice(0..0, of_force.map(|it| it.as_forecast(sequence)));
    }
    // A namespace that is being set up or restored, or whose nodes lag, may not know all sealers yet. An entry that was
    // recorded now could not wait for such a sealer later.
    let undecided = if is_certain { &unforced.blacklist.waiting } else { &open };
    let accepted = AcceptedRevocations {
        sequence,
        enforced: entries.difference(undecided).cloned().collect(),
        waiting: undecided.iter().cloned().collect(),
        forced_sequence,
        forced: undecided.intersection(&forced).cloned().collect(),
    };
    EnforcedRevocations {
        forced: cost(&unforced, &actual).map(|it| it.as_fact()),
        blacklist: actual.blacklist,
        agencies,
        accepted: Some(accepted),
        waiting,
    }
}

/// Returns the version and the entries of the list that `spec.forceRevocations` has forced, if any. They are remembered
/// in the status `before`, so that a later list neither is forced nor reconnects their sealers.
fn forced_entries(
    consortium: &ValidatedConsortium,
    before: Option<&AcceptedRevocations>,
) -> Option<(i64, BTreeSet<String>)> {
    let declared = consortium.forced_sequence?;
    let earlier = before.and_then(|it| Some((it.forced_sequence?, it.forced.iter().cloned().collect())));
    let earlier = earlier.filter(|(sequence, _)| *sequence <= declared);
    // The signer of a list chooses its number, so a number forces only the first list that reaches it.
    let is_used = earlier.as_ref().is_some_and(|(sequence, _)| *sequence == declared);
    match consortium.revocation_sequence {
        Some(sequence) if sequence == declared && !is_used => Some((declared, consortium.revocations.entries())),
        Some(sequence) if sequence > declared => Some((declared, earlier.map_or_default(|(_, entries)| entries))),
        _ => earlier,
    }
}

/// The effect of a revocation list on the sealers.
struct Effect {
    blacklist: Blacklist,
    /// Descriptions of the sealers that entries wait for.
    waiting: Vec<String>,
    /// The sealers that the blacklist is known to disconnect.
    disconnected: BTreeSet<NodeId>,
}

/// Computes the effect of the list `listed`, if only its entries in `open` may wait.
fn effect(
    listed: &RevocationList,
    agencies: &BTreeMap<AgencyName, KnownAgency>,
    sealers: &BTreeMap<NodeId, Sealer>,
    open: &BTreeSet<String>,
) -> Effect {
    let entries = listed.entries();
    let mut disconnected = BTreeSet::new();
    let mut blacklist = Blacklist {
        node_ids: listed.node_ids.clone(),
        key_hashes: listed.key_hashes.clone(),
        accounts: listed.accounts.clone(),
        ..Blacklist::default()
    };
    let mut waiting = vec![];
    let mut unknown = None;
    for (id, sealer) in sealers {
        // The entries that would cover this sealer, each with its description.
        let mut covering = vec![(id.to_string(), format!("nodeID {}…", id.short()))];
        let agency = sealer.agency.as_ref().and_then(|name| agencies.get_key_value(name));
        if let Some((name, agency)) = agency {
            covering.push((agency.account_entry(), format!("agency {name}")));
            covering.push((agency.key.to_string(), format!("the CA key of agency {name}")));
        }
        covering.retain(|(entry, _)| entries.contains(entry));
        if covering.iter().any(|(entry, _)| !open.contains(entry)) {
            // The sealer is already disconnected, so nothing waits for it.
            disconnected.insert(*id);
            continue;
        }
        blacklist.sealers.insert(*id);
        if agency.is_none() {
            unknown = unknown.or(Some(sealer));
        } else if !listed.accounts.is_empty() {
            blacklist.known_sealers.insert(*id);
        }
        if !covering.is_empty() {
            let (covering, reasons): (Vec<String>, Vec<String>) = covering.into_iter().unzip();
            blacklist.waiting.extend(covering);
            waiting.push(still_seals(sealer, &reasons));
        }
    }
    if let Some(sealer) = unknown {
        let accounts = listed.accounts.iter().map(|account| format!("{account:#x}"));
        let keys = listed.key_hashes.iter().map(ToString::to_string);
        for entry in accounts.chain(keys).filter(|entry| open.contains(entry)) {
            waiting.push(unresolved(sealer, &entry));
            blacklist.waiting.insert(entry);
        }
    }
    if blacklist.waiting.is_empty() && blacklist.accounts.is_empty() {
        // Without an effect, the list would only change the nodes' files with every vote on a sealer.
        blacklist.sealers.clear();
    }
    Effect {
        blacklist,
        waiting,
        disconnected,
    }
}

/// Returns the declared agencies of a consortium. For one that is not ready, the data comes from its last status.
fn known_agencies(
    ctx: &Context<'_>,
    outcomes: &Outcomes,
    consortium: &ConsortiumName,
) -> BTreeMap<AgencyName, KnownAgency> {
    let key_hash = |pem: &str| inspect::first(pem).ok().map(|info| info.key_hash);
    let known = |name: &AgencyName| {
        let (account, key) = if let Some(Ok(planned)) = outcomes.agencies.get(name) {
            (planned.governance_account, planned.certificate.info.key_hash)
        } else {
            let last = ctx.status_details(&ObjectRef::Agency(name.clone()))?;
            (known_account(last)?, key_hash(last.certificate.as_deref()?)?)
        };
        Some(KnownAgency { account, key })
    };
    let declared = ctx.manifests.agencies.iter();
    declared
        .filter(|(_, agency)| agency.spec.consortium == consortium.as_str())
        .filter_map(|(name, _)| Some((name.clone(), known(name)?)))
        .collect()
}

fn group_list(sealer: &Sealer) -> String {
    abridge_list(sealer.groups.iter()).join(", ")
}

fn still_seals(sealer: &Sealer, reasons: &[String]) -> String {
    format!(
        "{} is revoked ({}) and still seals in {}: it is cut off when a vote has removed it there (spec.agreed.members of the Group, role \
         Observer or Free)",
        sealer.name,
        reasons.join(", "),
        group_list(sealer)
    )
}

fn unresolved(sealer: &Sealer, entry: &str) -> String {
    format!(
        "{entry} is revoked, and it may cover {}, which seals in {} and whose agency is not in any manifest here: sealers stay connected \
         until the manifests of that node and its agency are added, or spec.forceRevocations is set",
        sealer.name,
        group_list(sealer)
    )
}

/// Returns the sealers of all groups of a consortium. Groups with an invalid or missing manifest are included, so that
/// a mistake in Git cannot cost them their quorum.
///
/// The second value is true if the sealers are certain: local nodes take part in groups, and confirm the sealers of each.
fn sealers(ctx: &Context<'_>, outcomes: &Outcomes, consortium: &ConsortiumName) -> (BTreeMap<NodeId, Sealer>, bool) {
    let declared = ctx.manifests.groups.iter();
    let declared = declared.filter(|(_, group)| group.spec.consortium == consortium.as_str());
    let recorded = ctx.observed.groups.genesis.keys();
    let undeclared = recorded.filter(|name| !ctx.manifests.groups.contains_key(*name) && !is_abandoned(ctx, name));
    let mut found: BTreeMap<NodeId, Sealer> = BTreeMap::new();
    let local = local_groups(ctx, outcomes);
    let mut confirmations = vec![];
    for name in declared.map(|(name, _)| name).chain(undeclared) {
        let mut ids = BTreeSet::from_iter(sealers_of(ctx, outcomes, name));
        if local.contains(name) {
            let reports = reports_on(ctx, name);
            let confirming = reports.iter().filter(|(_, report)| confirms(report, &ids));
            let is_confirmed = outcomes.witnesses(ctx, name).suffice(confirming.map(|(node, _)| *node));
            if !is_confirmed {
                ids.extend(reports.iter().flat_map(|(_, report)| report.sealers.iter().copied()));
            }
            confirmations.push(is_confirmed);
        }
        for id in ids {
            let sealer = found.entry(id).or_insert_with(|| sealer(outcomes, id));
            sealer.groups.push(name.clone());
        }
    }
    (found, !confirmations.is_empty() && !confirmations.contains(&false))
}

/// Returns whether a group was ended before any local node knew of a block, as when a founder is dropped. It has no quorum to
/// protect, and must not keep that founder connected.
fn is_abandoned(ctx: &Context<'_>, group: &GroupName) -> bool {
    let record = ctx.observed.groups.genesis.get(group);
    let hash = record.and_then(|it| Some(GenesisDocument::recorded(it).ok()?.hash));
    let mut files = ctx
        .observed
        .folders
        .checkpoints
        .values()
        .filter(|it| Some(it.genesis) == hash);
    ctx.observed.groups.ended.contains(group)
        && files.all(|it| it.checkpoint.is_none() && it.seen_height == 0)
        && reports_on(ctx, group).iter().all(|(_, report)| !report.has_blocks())
}

/// Returns the groups that local nodes run, or are declared to run.
fn local_groups(ctx: &Context<'_>, outcomes: &Outcomes) -> BTreeSet<GroupName> {
    let mut groups = BTreeSet::new();
    for (node, _) in ctx.manifests.nodes.iter().filter(|(_, it)| it.spec.external.is_none()) {
        groups.extend(outcomes.groups_of(ctx, node));
        if let Some(found) = ctx.observed.nodes.processes.get(node) {
            groups.extend(found.process.groups.iter().map(|group| group.name.clone()));
        }
    }
    groups
}

/// Returns what local nodes report about the ledger with a group's recorded genesis.
fn reports_on<'a>(ctx: &Context<'a>, group: &GroupName) -> Vec<(&'a NodeName, &'a GroupStatus)> {
    let Some(Ok(recorded)) = ctx
        .observed
        .groups
        .genesis
        .get(group)
        .map(|it| GenesisDocument::recorded(it))
    else {
        return vec![];
    };
    let reports = ctx.observed.answers.reports.iter().filter_map(|(node, report)| {
        let found = report.groups.get(&recorded.genesis.group_id)?;
        (found.genesis_hash == Some(recorded.hash)).then_some((node, found))
    });
    reports.collect()
}

/// Returns whether a report shows that `sealers` are current: it lists them, and comes from a member that has caught up
/// and is connected to a quorum.
fn confirms(report: &GroupStatus, sealers: &BTreeSet<NodeId>) -> bool {
    let is_member = matches!(report.role, None | Some(GroupRole::Sealer | GroupRole::Observer));
    let reported: BTreeSet<NodeId> = report.sealers.iter().copied().collect();
    is_member && report.takes_part() && reported == *sealers
}

/// Returns a group's sealers from its current on-chain state, or the last known ones if no node reports that state.
pub(crate) fn sealers_of(ctx: &Context<'_>, outcomes: &Outcomes, group: &GroupName) -> Vec<NodeId> {
    match outcomes.chain_view(ctx, group) {
        Some(view) => view.governance.sealers().as_slice().to_vec(),
        None => last_sealers(ctx, group),
    }
}

/// Returns the sealers in a Group's status, or else those of its genesis. The status comes first, so that a sealer that
/// was voted out is not readmitted just because no node is reporting.
fn last_sealers(ctx: &Context<'_>, group: &GroupName) -> Vec<NodeId> {
    let last = ctx
        .status_details(&ObjectRef::Group(group.clone()))
        .map(|details| &details.sealers);
    let recorded = || GenesisDocument::recorded(ctx.observed.groups.genesis.get(group)?).ok();
    match last.filter(|sealers| !sealers.is_empty()) {
        Some(sealers) => sealers.clone(),
        None => recorded().map_or_else(Vec::new, |found| found.genesis.sealers.as_slice().to_vec()),
    }
}

fn sealer(outcomes: &Outcomes, id: NodeId) -> Sealer {
    let known = outcomes.node_ids.iter().find(|(_, known)| **known == id);
    let node = known.and_then(|(name, _)| outcomes.validated_nodes.get(name));
    Sealer {
        name: known.map_or_else(|| format!("{}…", id.short()), |(name, _)| format!("Node {name}")),
        agency: node.map(|node| node.agency.clone()),
        groups: vec![],
    }
}
