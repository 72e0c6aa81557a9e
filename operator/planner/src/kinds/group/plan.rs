//! Determines a group's genesis, and resolves the changes that `spec.agreed` declares.
//!
//! The genesis is rendered from the manifest once and then recorded. From then on the record takes precedence, and
//! edits of `spec.genesis` are only reported. An agency that has joined by invitation records the members' document
//! instead, because the founders' Nodes may no longer exist.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{Agreed, AgreedPermission, GroupInvitation, MemberRole};
use althing_types::genesis::{PROTOCOL_VERSION_DEFAULT, render_genesis};
use althing_types::{Address, CheckpointFile, NodeId};
use jiff::{SignedDuration, Timestamp};

use super::ValidatedGroup;
use super::confirm::{check_signed_hashes, unconfirmed};
use super::founding_accounts::{render_as_founded, with_recorded_accounts};
use super::inventory::groups_run;
use crate::genesis::{self, GenesisDocument, GenesisInputs};
use crate::governance::{Entry, Unresolved, entries};
use crate::health::status::{NotReadyCause, ObjectRef, Reason};
use crate::kinds::agency::PlannedAgency;
use crate::kinds::checkpoint::parse_checkpoint;
use crate::kinds::consortium::PlannedConsortium;
use crate::kinds::{Context, Outcome, PlanError, edition};
use crate::name::{AgencyName, ConsortiumName, GroupName, NodeName};
use crate::plan::{FileDigest, FileRef, ObservedFile};

/// How far a genesis timestamp may lie in the future, to allow for clock skew.
pub(crate) const CLOCK_SKEW_MAX: SignedDuration = SignedDuration::from_mins(1);

/// The result of planning a group whose genesis is known.
#[derive(Clone, Debug, PartialEq)]
pub struct PlannedGroup {
    pub group: ValidatedGroup,
    pub genesis: GenesisDocument,
    /// Whether the genesis was just rendered from the manifest and has not been recorded yet.
    pub is_new: bool,
    /// A warning that the recorded genesis differs from the manifest.
    pub difference: Option<NotReadyCause>,
    /// The entries of `spec.agreed` (the desired on-chain state), with names resolved to nodeIDs and accounts.
    pub entries: Vec<Entry>,
    /// The errors for entries of `spec.agreed` that cannot be resolved yet.
    pub lacking: Vec<Unresolved>,
    /// Messages about `Free` entries of `spec.agreed.members` that are ignored because their Node was deleted.
    pub gone: Vec<String>,
    /// The reason why nodes must not start the group yet: other agencies have not confirmed the genesis, or disagree
    /// about the checkpoint (trusted block).
    pub unconfirmed: Option<NotReadyCause>,
    /// The checkpoint (trusted block) that a person has set in `spec.local.checkpoint`.
    pub pinned_checkpoint: Option<CheckpointFile>,
    /// The checkpoint file in `spec.invitation`. It names no block if the group had none.
    pub invited_checkpoint: Option<CheckpointFile>,
}

/// The planning results for the consortia, agencies and nodes that a group refers to.
#[derive(Clone, Copy, Debug)]
pub struct GroupDependencies<'a> {
    /// The planning result of each Consortium.
    pub chains: &'a BTreeMap<ConsortiumName, Outcome<PlannedConsortium>>,
    pub agencies: &'a BTreeMap<AgencyName, Outcome<PlannedAgency>>,
    /// The nodeID of each node whose public key is known.
    pub nodes: &'a BTreeMap<NodeName, NodeId>,
    /// The governance account of each agency, where it is known.
    pub accounts: &'a BTreeMap<AgencyName, Address>,
    /// The accounts of each agency's replaced governance keys.
    pub former_accounts: &'a BTreeMap<AgencyName, Vec<Address>>,
}

/// Plans one group: loads its recorded genesis or renders a new one, and resolves `spec.agreed`.
///
/// # Errors
///
/// Fails if a new genesis cannot be rendered, or if the genesis conflicts with the group number, a pinned hash or
/// another agency's hash.
pub fn plan(ctx: &Context<'_>, group: ValidatedGroup, known: &GroupDependencies<'_>) -> Outcome<PlannedGroup> {
    let recorded = ctx
        .observed
        .groups
        .genesis
        .get(&group.name)
        .map(|document| GenesisDocument::recorded(document));
    let object = ctx.manifests.groups.get(&group.name);
    let invitation = object.and_then(|it| it.spec.invitation.as_ref());
    let recorded = recorded.transpose()?;
    let status = ctx.status_details(&ObjectRef::Group(group.name.clone()));
    let hash = group.pin.or_else(|| status?.genesis_hash);
    // No `?` yet: a recorded group must keep running when its manifest no longer renders, as after a founder is
    // deleted.
    let rendered = render_as_founded(
        known.accounts,
        known.former_accounts,
        recorded.as_ref(),
        hash,
        |accounts| render(&group, &GroupDependencies { accounts, ..*known }, ctx),
    );
    let (genesis, is_new) = match (recorded, invitation) {
        (Some(recorded), _) => (recorded, false),
        (None, Some(invitation)) => (invited_genesis(&group, invitation, known)?, true),
        (None, None) => (GenesisDocument::of(rendered.clone()?)?, true),
    };
    let latest = ctx.now.checked_add(CLOCK_SKEW_MAX).unwrap_or(Timestamp::MAX);
    if is_new && group.genesis.timestamp.0 > latest {
        // No block could follow a genesis whose timestamp is in the future.
        let found = group.genesis.timestamp.0;
        return Err(PlanError::field("spec.genesis.timestamp", found, "a time in the past"));
    }
    check_number(ctx, &group, &genesis, is_new)?;
    if is_new {
        check_programs(ctx, &group, &genesis.genesis)?;
    }
    if let Some(pin) = group.pin.filter(|pin| *pin != genesis.hash) {
        let difference = rendered.as_ref().ok().and_then(|manifest| genesis.difference(manifest));
        let difference = difference.map_or_else(
            || "the manifest and the document agree field by field, so the pinned hash is of another document: compare the documents with the source of the hash".to_owned(),
            |difference| format!("differing fields: {difference}"),
        );
        let text = format!(
            "spec.genesis.hash: found {pin}, the genesis has {}; {difference}",
            genesis.hash
        );
        return Err(PlanError::stalled(Reason::GenesisHashDiffers, text));
    }
    if !is_new && !is_proven(ctx, &group, &genesis) {
        check_record(&group, &genesis, &rendered.clone().map_err(with_pin_advice)?)?;
    }
    check_signed_hashes(ctx, &group, &genesis, known.agencies)?;
    let difference = match &rendered {
        _ if is_new => None,
        // An invited agency does not know the governance keys that the founders have replaced before it joined.
        Ok(manifest) if invitation.is_some() => genesis.difference(&with_recorded_accounts(manifest, &genesis.genesis)),
        Ok(manifest) => genesis.difference(manifest),
        Err(_) => sealer_difference(&group, &genesis, known.nodes),
    };
    let difference = difference.map(|difference| edited_genesis(difference, known.nodes));
    let unconfirmed = unconfirmed(ctx, &group, &genesis, known.agencies);
    let agreed = object.and_then(|it| it.spec.agreed.clone());
    let invited = invitation.map(|it| parse_checkpoint("spec.invitation.checkpoint", &it.checkpoint, genesis.hash));
    let (agreed, gone) = without_deleted_nodes(ctx, &group.name, known, agreed);
    let (entries, lacking) = entries(agreed.as_ref(), known.nodes, known.accounts);
    Ok(PlannedGroup {
        pinned_checkpoint: pinned_checkpoint(ctx, &group.name, &genesis)?,
        invited_checkpoint: invited.transpose()?,
        group,
        genesis,
        is_new,
        difference,
        entries,
        lacking,
        gone,
        unconfirmed,
    })
}

/// Parses the genesis in `spec.invitation`, which must have the pinned hash and belong to the Group's consortium.
fn invited_genesis(
    group: &ValidatedGroup,
    invitation: &GroupInvitation,
    known: &GroupDependencies<'_>,
) -> Outcome<GenesisDocument> {
    const FIELD: &str = "spec.invitation.genesis";
    let document = GenesisDocument::recorded(&invitation.genesis).ok();
    let document = document.filter(|it| Some(it.hash) == group.pin).ok_or_else(|| {
        let accepted = "the genesis document whose hash is spec.genesis.hash, as `althing accept` wrote it";
        PlanError::field(FIELD, "another text", accepted)
    })?;
    let chain = known.chains.get(&group.consortium).and_then(|it| it.as_ref().ok());
    let chain = chain.ok_or_else(|| PlanError::not_ready("spec.consortium", "Consortium", &group.consortium))?;
    let genesis = &document.genesis;
    if (genesis.chain_id, genesis.cryptography) != (chain.consortium.chain_id, chain.consortium.cryptography) {
        let found = format!(
            "a genesis of chain {} in the edition {}",
            genesis.chain_id, genesis.cryptography
        );
        let accepted = format!(
            "one with the chainId and cryptography of Consortium {}",
            group.consortium
        );
        return Err(PlanError::field(FIELD, found, &accepted));
    }
    Ok(document)
}

fn pinned_checkpoint(
    ctx: &Context<'_>,
    name: &GroupName,
    genesis: &GenesisDocument,
) -> Outcome<Option<CheckpointFile>> {
    let object = ctx.manifests.groups.get(name);
    let text = object.and_then(|it| it.spec.local.as_ref()?.checkpoint.as_deref());
    text.map(|text| parse_checkpoint("spec.local.checkpoint", text, genesis.hash))
        .transpose()
}

/// Describes how the manifest's genesis sealers differ from the recorded genesis: a recorded sealer is missing, or the
/// counts differ. This is used when no genesis can be built from the manifest for a full comparison. A name without a
/// Node is not a difference, because that Node may have been deleted since.
fn sealer_difference(
    group: &ValidatedGroup,
    record: &GenesisDocument,
    nodes: &BTreeMap<NodeName, NodeId>,
) -> Option<String> {
    let recorded = &record.genesis.sealers;
    let mut founders = nodes.iter().filter(|(_, id)| recorded.contains(id));
    if let Some((name, _)) = founders.find(|(name, _)| !group.sealers.contains(name)) {
        return Some(format!("sealers: {name} is recorded, but is not in the manifest"));
    }
    (group.sealers.len() != recorded.len()).then(|| {
        format!(
            "sealers: {} are recorded, but the manifest has {}",
            recorded.len(),
            group.sealers.len()
        )
    })
}

/// Builds the warning about a manifest that differs from its recorded genesis. Known nodeIDs in `difference` are
/// replaced by node names.
fn edited_genesis(mut difference: String, nodes: &BTreeMap<NodeName, NodeId>) -> NotReadyCause {
    for (name, id) in nodes {
        difference = difference.replace(&id.to_string(), name.as_str());
    }
    let text = format!(
        "spec.genesis: the recorded genesis applies: {difference}. A genesis never changes: undo the edit. Change members and settings in \
         spec.agreed (docs/guides/members.md), or move its state into a new Group (docs/guides/import-state.md)"
    );
    NotReadyCause::new(Reason::GenesisRecordDiffers, text)
}

/// Checks that the local members of a new group have reported support for its protocol version and its extensions. Their
/// image may be older than the operator, or a user's own build (ADR 0097).
fn check_programs(ctx: &Context<'_>, group: &ValidatedGroup, genesis: &althing_types::Genesis) -> Outcome<()> {
    let version = genesis.protocol_version;
    if version == PROTOCOL_VERSION_DEFAULT && genesis.extensions.is_empty() {
        return Ok(());
    }
    let is_local = |name: &&NodeName| {
        ctx.manifests
            .nodes
            .get(*name)
            .is_some_and(|node| node.spec.external.is_none())
    };
    // Skip members that already run the group, so that a lost record can be rewritten while one of them is down.
    let is_new = |name: &&NodeName| !groups_run(ctx, name).contains(&group.id);
    for node in group.members.iter().filter(is_local).filter(is_new) {
        let Some(report) = ctx.observed.answers.reports.get(node) else {
            let text = format!(
                "spec.genesis: Node {node} has not yet reported which protocol versions and extensions it supports"
            );
            return Err(PlanError::pending(Reason::DependencyNotReady, text));
        };
        let newest = report.protocol_version.max(PROTOCOL_VERSION_DEFAULT);
        if version > newest {
            let accepted = format!("at most {newest}, until Node {node} is upgraded");
            return Err(PlanError::field("spec.genesis.protocolVersion", version, &accepted));
        }
        for setting in genesis.extensions.iter() {
            let versions = report.extensions.get(setting.name.as_str());
            if !versions.is_some_and(|versions| versions.contains(&setting.version)) {
                let field = format!("spec.genesis.extensions[{}]", setting.name);
                let accepted = format!("a version that the program of Node {node} has (docs/guides/extensions.md)");
                return Err(PlanError::field(
                    &field,
                    format!("version {}", setting.version),
                    &accepted,
                ));
            }
        }
    }
    Ok(())
}

/// Returns whether a recorded genesis can be trusted without comparing it with the manifest: its hash is pinned, it was
/// accepted before, or a node runs the group. Anyone who may create a ConfigMap could have written any other record.
fn is_proven(ctx: &Context<'_>, group: &ValidatedGroup, record: &GenesisDocument) -> bool {
    let status = ctx.status_details(&ObjectRef::Group(group.name.clone()));
    let mut run = ctx
        .observed
        .nodes
        .processes
        .values()
        .flat_map(|found| &found.process.groups);
    group.pin.is_some()
        || status.is_some_and(|details| details.genesis_hash == Some(record.hash))
        || run.any(|it| it.id == group.id && it.name == group.name)
}

fn check_record(group: &ValidatedGroup, record: &GenesisDocument, manifest: &althing_types::Genesis) -> Outcome<()> {
    if record.genesis == *manifest {
        return Ok(());
    }
    let text = format!(
        "spec.genesis: the recorded genesis of {} differs from the manifest, and no node here runs it: {}. If the recorded genesis is the \
         right one, as after a restore, set spec.genesis.hash to {}; else delete the record",
        group.name,
        record.difference(manifest).unwrap_or_default(),
        record.hash
    );
    Err(PlanError::stalled(Reason::GenesisRecordDiffers, text))
}

/// Appends the advice to set `spec.genesis.hash` to the message of `error`. This helps after a restore, when the
/// recorded genesis cannot be compared with the manifest because a founding Node was deleted long ago.
fn with_pin_advice(mut error: PlanError) -> PlanError {
    let (PlanError::Pending(cause) | PlanError::Stalled(cause)) = &mut error;
    cause.message += "; or set spec.genesis.hash to accept the recorded genesis without comparing it with the manifest";
    error
}

/// Fails if `spec.groupId` differs from the recorded genesis, or if a new group takes a number under which a node
/// already has another group. Nodes report groups by number, so that ledger would be mistaken for this Group's.
fn check_number(ctx: &Context<'_>, group: &ValidatedGroup, document: &GenesisDocument, is_new: bool) -> Outcome<()> {
    let id = group.id;
    let recorded = document.genesis.group_id;
    if id != recorded {
        let accepted = format!("{recorded}, which its genesis has; another number needs a Group with another name");
        return Err(PlanError::field("spec.groupId", id, &accepted));
    }
    if !is_new {
        return Ok(());
    }
    for (node, object) in &ctx.manifests.nodes {
        let agency = ctx.manifests.agencies.get(object.spec.agency.as_str());
        let is_of_consortium = agency.is_some_and(|it| it.spec.consortium == group.consortium.as_str());
        let has_orphan = || ctx.observed.folders.orphaned_ledgers.contains(&(node.clone(), id));
        if is_of_consortium && (has_another_genesis(ctx, node, document) || has_orphan()) {
            let accepted = format!(
                "another number: Node {node} has a group {id} already (conf/group.{id}.genesis or data/group{id})"
            );
            return Err(PlanError::field("spec.groupId", id, &accepted));
        }
    }
    Ok(())
}

/// Returns whether the node has a different genesis file with the same group number, for example from the RPC method
/// `generateGroup`. That file may be the only copy.
pub(crate) fn has_another_genesis(ctx: &Context<'_>, node: &NodeName, document: &GenesisDocument) -> bool {
    if !ctx.observed.platform.has_node_folders() {
        return false;
    }
    let Some(endpoint) = ctx.placement.get(node) else {
        return false;
    };
    let at = FileRef {
        node: node.clone(),
        path: endpoint
            .folders
            .configured(&format!("group.{}.genesis", document.genesis.group_id)),
    };
    let wanted = ObservedFile::Text(FileDigest::of(&render_genesis(&document.genesis)));
    ctx.observed
        .folders
        .files
        .get(&at)
        .is_some_and(|found| *found != wanted)
}

fn render(group: &ValidatedGroup, known: &GroupDependencies<'_>, ctx: &Context<'_>) -> Outcome<althing_types::Genesis> {
    let consortium = ctx.manifests.consortiums.get(&group.consortium);
    let consortium = consortium.ok_or_else(|| {
        PlanError::missing(
            "spec.consortium",
            "Consortium",
            group.consortium.as_str(),
            ctx.manifests.consortiums.keys(),
        )
    })?;
    for name in &group.members {
        if !ctx.manifests.nodes.contains_key(name) {
            let field = if group.sealers.contains(name) {
                "spec.genesis.sealers"
            } else {
                "spec.agreed.members"
            };
            let others = ctx.manifests.nodes.keys().filter(|it| !group.members.contains(*it));
            return Err(PlanError::missing(field, "Node", name.as_str(), others));
        }
    }
    if let Some(Err(_)) = known.chains.get(&group.consortium) {
        return Err(PlanError::not_ready("spec.consortium", "Consortium", &group.consortium));
    }
    let chain_id = u64::try_from(consortium.spec.chain_id).unwrap_or(0);
    let inputs = GenesisInputs {
        chain_id,
        cryptography: edition::declared(consortium),
        group_id: group.id,
        sealers: known.nodes,
        accounts: known.accounts,
    };
    genesis::make(&group.genesis, &inputs)
}

/// Removes the entries of deleted Nodes that were last declared `Free` from `agreed`, and also returns a message for each
/// such Node. Nothing is removed unless every member on the chain is a known Node, because an unknown member could be the
/// deleted one.
///
/// A deleted Agency whose seat was last declared removed is treated likewise, if every seat belongs to a known Agency.
fn without_deleted_nodes(
    ctx: &Context<'_>,
    name: &GroupName,
    known: &GroupDependencies<'_>,
    agreed: Option<Agreed>,
) -> (Option<Agreed>, Vec<String>) {
    let chain = ctx.observed.answers.chains.get(name).map(|chain| &chain.governance);
    let (Some(chain), Some(declared)) = (chain, &agreed) else {
        return (agreed, vec![]);
    };
    let are_nodes_known = chain.members().keys().all(|id| known.nodes.values().any(|it| it == id));
    let are_seats_known = chain
        .seats()
        .keys()
        .all(|id| known.accounts.values().any(|it| it == id));
    let nodes = declared.latest_members().filter(|member| {
        are_nodes_known && member.role == MemberRole::Free && !ctx.manifests.nodes.contains_key(member.node.as_str())
    });
    let nodes: Vec<_> = nodes.map(|member| member.node.as_str()).collect();
    let agencies = declared.latest_seats().filter(|seat| {
        are_seats_known && seat.weight == 0 && !ctx.manifests.agencies.contains_key(seat.agency.as_str())
    });
    let agencies: Vec<_> = agencies.map(|seat| seat.agency.as_str()).collect();
    let is_replaced = |entry: &AgreedPermission| {
        let mut latest = declared.latest_permissions();
        latest.any(|it| it.permission == entry.permission && it.change > entry.change)
    };
    let mut kept = declared.clone();
    kept.members.retain(|it| !nodes.contains(&it.node.as_str()));
    kept.committee.retain(|it| !agencies.contains(&it.agency.as_str()));
    // The permissions from before the removal still name the deleted Agency.
    kept.permissions.retain(|it| agencies.is_empty() || !is_replaced(it));
    for list in &mut kept.proposals {
        list.members.retain(|it| !nodes.contains(&it.node.as_str()));
        list.committee.retain(|it| !agencies.contains(&it.agency.as_str()));
    }
    let gone = nodes.iter().map(|node| {
        format!(
            "spec.agreed.members[{node}]: there is no Node {node}, and every member of the group has a Node, so this entry is ignored"
        )
    });
    (Some(kept), gone.collect())
}
