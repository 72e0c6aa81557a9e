//! Validates a Group's spec and parses it into a [`ValidatedGroup`].

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{Group, GroupGenesis, MemberRole};
use althing_types::config::GroupConfig;
use althing_types::genesis::default_evm_chain_id;
use althing_types::recovery::parse_recovery;
use althing_types::{B256, GroupId, Recovery};
use jiff::Timestamp;

use super::inventory;
use super::settings::group_config;
use crate::health::status::Reason;
use crate::kinds::{Context, Outcome, PlanError, consortium_named, template};
use crate::name::{ConsortiumName, GroupName, NodeName};

/// A Group whose spec has been parsed and validated. The objects that it refers to may not exist yet.
#[derive(Clone, Debug, PartialEq)]
pub struct ValidatedGroup {
    pub name: GroupName,
    /// The group's number, from `spec.groupId`.
    pub id: GroupId,
    pub consortium: ConsortiumName,
    /// The sealers in the genesis, in the manifest's order.
    pub sealers: Vec<NodeName>,
    /// The nodes that get the group's files: the genesis sealers, and the sealers and observers in `spec.agreed`. A
    /// genesis sealer that is declared to leave stays in the set, because leaving happens on the chain.
    pub members: BTreeSet<NodeName>,
    /// The manifest's `spec.genesis`, unchanged.
    pub genesis: GroupGenesis,
    /// The hash that the genesis must have, if `spec.genesis.hash` is set.
    pub pin: Option<B256>,
    /// The document in `spec.recovery`, with which the committee restarts the group after a permanent loss of quorum.
    pub recovery: Option<Recovery>,
    /// The parsed `spec.local.settings`, which are written to each member's `group.N.ini`.
    pub config: GroupConfig,
    /// The time until which a restart of a node is allowed to stop the group (`spec.local.pauseUntil`).
    pub pause_until: Option<Timestamp>,
}

/// Validates a Group's spec, including the uniqueness of its number and chain id. Fails with a `PlanError::Stalled`
/// that names the invalid field.
pub fn validate(ctx: &Context<'_>, name: &GroupName, object: &Group) -> Outcome<ValidatedGroup> {
    let spec = &object.spec;
    let consortium = consortium_named(&spec.consortium)?;
    let id = u32::try_from(spec.group_id)
        .ok()
        .and_then(|id| GroupId::try_from(id).ok());
    let id = id.ok_or_else(|| PlanError::field("spec.groupId", spec.group_id, "1 to 32767"))?;
    check_unique(ctx, name, object)?;
    let node = |field: &str, text: &str| {
        NodeName::new(text).map_err(|error| PlanError::field(field, format!("{:?}", error.found), "the name of a Node"))
    };
    let sealers = spec
        .genesis
        .sealers
        .iter()
        .map(|text| node("spec.genesis.sealers", text))
        .collect::<Outcome<Vec<_>>>()?;
    if sealers.is_empty() {
        return Err(PlanError::field("spec.genesis.sealers", "nobody", "at least one Node"));
    }
    let mut members: BTreeSet<_> = sealers.iter().cloned().collect();
    if members.len() != sealers.len() {
        return Err(PlanError::field(
            "spec.genesis.sealers",
            "a Node twice",
            "every Node once",
        ));
    }
    for member in spec
        .agreed
        .iter()
        .flat_map(|agreed| agreed.latest_members())
        .filter(|m| m.role != MemberRole::Free)
    {
        members.insert(node("spec.agreed.members", &member.node)?);
    }
    // A recorded group is already running. Refusing it would block all its nodes because of one.
    if !ctx.observed.groups.genesis.contains_key(name) {
        check_consortium(ctx, &consortium, &sealers, &members)?;
    }
    let pin = spec.genesis.hash.as_deref().map(|text| {
        text.parse::<B256>()
            .map_err(|_| PlanError::field("spec.genesis.hash", format!("{text:?}"), "0x and 64 hex digits"))
    });
    let local = spec.local.clone().unwrap_or_default();
    if let Some(service) = &local.service {
        template::check_annotations("spec.local.service.annotations", &service.annotations)?;
        template::check_networks("spec.local.service.clientNetworks", &service.client_networks)?;
    }
    let mut config = group_config(&local.settings)?;
    config.name.get_or_insert_with(|| name.to_string());
    Ok(ValidatedGroup {
        name: name.clone(),
        id,
        consortium,
        sealers,
        members,
        genesis: spec.genesis.clone(),
        pin: pin.transpose()?,
        recovery: recovery(spec.recovery.as_deref(), id)?,
        config,
        pause_until: local.pause_until.map(|time| time.0),
    })
}

/// Fails if a member of the group belongs to another consortium. A node has the chain id and trusted certificates of
/// one consortium only.
fn check_consortium(
    ctx: &Context<'_>,
    consortium: &ConsortiumName,
    sealers: &[NodeName],
    members: &BTreeSet<NodeName>,
) -> Outcome<()> {
    let manifests = ctx.manifests;
    let is_declared = |name: &str| manifests.consortiums.contains_key(name);
    let foreign = members.iter().find_map(|node| {
        let agency = manifests
            .agencies
            .get(manifests.nodes.get(node)?.spec.agency.as_str())?;
        let other = agency.spec.consortium.as_str();
        // A Consortium that is missing is reported by the object that names it.
        (other != consortium.as_str() && is_declared(other) && is_declared(consortium.as_str()))
            .then_some((node, other))
    });
    let Some((node, other)) = foreign else { return Ok(()) };
    let field = if sealers.contains(node) {
        "spec.genesis.sealers"
    } else {
        "spec.agreed.members"
    };
    let accepted = format!("Nodes of Consortium {consortium}, which spec.consortium names");
    Err(PlanError::field(
        field,
        format!("{node}, a Node of Consortium {other}"),
        &accepted,
    ))
}

/// Parses `spec.recovery` and checks that it is for this group. The nodes verify the rest, because they have the block
/// that the document names.
fn recovery(text: Option<&str>, group: GroupId) -> Outcome<Option<Recovery>> {
    let Some(text) = text else { return Ok(None) };
    let found = parse_recovery("spec.recovery", text);
    let found = found.map_err(|error| PlanError::stalled(Reason::InvalidSpec, error.to_string()))?;
    if found.group == group {
        Ok(Some(found))
    } else {
        Err(PlanError::field(
            "spec.recovery",
            format!("the recovery of group {}", found.group),
            &format!("one of group {group}"),
        ))
    }
}

/// Fails if another Group has the same number or EVM chain id. Nodes report groups by number, and a transaction is
/// valid on every ledger with its chain id.
///
/// A group with a recorded genesis wins against a new one, and otherwise the first by name wins. Two recorded groups
/// may share a chain id, and also a number if their consortia differ.
fn check_unique(ctx: &Context<'_>, name: &GroupName, object: &Group) -> Outcome<()> {
    let recorded = |name: &GroupName| ctx.observed.groups.genesis.contains_key(name);
    // The names are swapped on purpose: a record wins, and then the smaller name.
    let wins = |other: &GroupName| (recorded(other), name) > (recorded(name), other);
    let mut preceding = ctx
        .manifests
        .groups
        .iter()
        .filter(|(other, _)| *other != name && wins(other));
    let is_same = |other: &Group| {
        other.spec.group_id == object.spec.group_id
            && (!recorded(name) || other.spec.consortium == object.spec.consortium)
    };
    if let Some((other, _)) = preceding.clone().find(|(_, group)| is_same(group)) {
        return Err(PlanError::field(
            "spec.groupId",
            format!("{}, which Group {other} has", object.spec.group_id),
            "a number that none of your other Groups has",
        ));
    }
    let ended = inventory::ended(ctx);
    if let Some(other) = inventory::id_of(object).and_then(|id| ended.get(&id)) {
        return Err(PlanError::field(
            "spec.groupId",
            format!(
                "{}, which Group {other} had until it was ended or its manifest was removed",
                object.spec.group_id
            ),
            "a number that no group has had: nodes still keep the former group's ledger under this number",
        ));
    }
    let Some(id) = evm_chain_id(ctx, object) else {
        return Ok(());
    };
    if recorded(name) {
        return Ok(());
    }
    match preceding.find(|(_, group)| evm_chain_id(ctx, group) == Some(id)) {
        None => Ok(()),
        Some((other, _)) => Err(PlanError::field(
            "spec.genesis.evmChainId",
            format!("{id}, which Group {other} has"),
            "an id that no other group has: a transaction would be valid on both",
        )),
    }
}

/// Returns the group's chain id for Ethereum clients: `spec.genesis.evmChainId`, or else the default derived from the
/// consortium's chain id and the group number.
fn evm_chain_id(ctx: &Context<'_>, group: &Group) -> Option<u64> {
    if let Some(id) = group.spec.genesis.evm_chain_id {
        return u64::try_from(id).ok();
    }
    let consortium = ctx.manifests.consortiums.get(group.spec.consortium.as_str())?;
    let chain = u64::try_from(consortium.spec.chain_id).ok()?;
    default_evm_chain_id(chain, inventory::id_of(group)?)
}
