//! The genesis of a group that is founded by invitation, and the phrase with which its founders confirm it. The registrar
//! and the other founders use the same functions. This module performs no I/O.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::GroupSpec;
use althing_planner::genesis::{self, GenesisDocument, GenesisInputs};
use althing_planner::health::status::ObjectRef;
use althing_planner::kinds::edition;
use althing_planner::name::{AgencyName, GroupName};
use althing_types::{B256, GroupId};
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::folder::{DRAFT, Folder, parse};
use super::init::{closed_permissions, seat};
use super::letter::Terms;
use super::members::{chain_certificates, revoked};
use super::view::{View, error_of};
use crate::phrase::{GroupPhrase, keys_of};
use crate::yaml_text;

/// The name of the file in a founder's manifest folder that keeps the phrase of the welcome that it wrote or accepted last.
pub(super) const PHRASE_FILE: &str = "founding-phrase.txt";

/// Returns the name of the group that the registrar is founding: that of its draft, or else of its only Group.
pub(super) fn pending_group(view: &View) -> anyhow::Result<GroupName> {
    match view.folder.with_ending(DRAFT).next() {
        Some((name, _)) => Ok(GroupName::new(name)?),
        None => super::invite::chosen_group(view, None),
    }
}

/// Adds a draft to `folder` that succeeds the registrar's Group `group` in `view`, and returns its name.
///
/// The draft gets the next number. The registrar has signed the old genesis and cannot take that back, so the nodes of any
/// other founder may yet get that group.
pub(super) fn reopen(view: &View, folder: &mut Folder, group: &GroupName) -> anyhow::Result<GroupName> {
    let number = view.known.groups.get(group).map_or(0, |it| it.spec.group_id) + 1;
    let name = GroupName::new(format!("group-{number}"))?;
    let text = view.folder.clone().remove("Group", group.as_str());
    let text = text
        .with_context(|| format!("Group/{group} is not in the folder; give -f the folder that has your manifests"))?;
    let text = yaml_text::set(&text, &["metadata", "name"], &name)?;
    let text = yaml_text::set(&text, &["spec", "groupId"], number)?;
    folder.files.insert(format!("{name}.{DRAFT}"), text);
    Ok(name)
}

/// Returns the spec of `group` from its manifest, or else from its draft.
pub(super) fn draft(view: &View, group: &GroupName) -> anyhow::Result<Value> {
    let file = format!("{group}.{DRAFT}");
    let mut object = match (view.folder.get("Group", group.as_str()), view.folder.files.get(&file)) {
        (Err(_), Some(text)) => {
            let object: Value = serde_yaml::from_str(text).with_context(|| format!("read {file}"))?;
            let found = parse(std::slice::from_ref(&object), &file, &view.known.namespace)?;
            ensure!(found.groups.contains_key(group), "{file} does not hold Group/{group}");
            object
        }
        (manifest, _) => manifest?,
    };
    Ok(object["spec"].take())
}

/// Completes a draft's `spec`, so that exactly the `founders` have sealers and seats. All Nodes of the invited founders
/// become sealers. A seat that the draft already gives to a founder keeps its weight.
/// A draft that [`is_closed`] stays so.
pub(super) fn complete(view: &View, spec: &mut Value, founders: &BTreeSet<AgencyName>) {
    let was_closed = is_closed(spec);
    if let Some(Value::Array(sealers)) = spec.pointer_mut("/genesis/sealers") {
        let own = view.own_nodes();
        sealers.retain(|it| own.iter().any(|node| *it == node.as_str()));
        let invited = founders.iter().flat_map(|it| view.nodes_of(it));
        sealers.extend(invited.filter(|it| !own.contains(it)).map(|it| json!(it)));
    }
    if let Some(Value::Array(seats)) = spec.pointer_mut("/genesis/committee/seats") {
        seats.retain(|it| founders.iter().any(|founder| it["agency"] == founder.as_str()));
        for founder in founders {
            let is_own = view.own_agencies().any(|(name, _)| name == founder);
            if !is_own && seats.iter().all(|it| it["agency"] != founder.as_str()) {
                seats.push(seat(founder));
            }
        }
    }
    if was_closed {
        spec["genesis"]["permissions"] = closed_permissions(&spec["genesis"]);
    }
}

/// Returns whether all permissions in a Group's `spec` admit exactly its seats, as `init --closed` writes them.
pub(super) fn is_closed(spec: &Value) -> bool {
    spec["genesis"]["permissions"] == closed_permissions(&spec["genesis"])
}

/// Returns the `invited` founders together with this namespace's own agencies.
pub(super) fn with_own(view: &View, invited: &BTreeSet<AgencyName>) -> BTreeSet<AgencyName> {
    let own = view.own_agencies().map(|(name, _)| name);
    own.chain(invited).cloned().collect()
}

/// Computes the genesis hash that the operator will derive from `spec` and the manifests in `view`.
pub(crate) fn genesis_hash(view: &View, spec: &GroupSpec) -> anyhow::Result<B256> {
    ensure!(
        spec.genesis.hash.is_none() && spec.recovery.is_none(),
        "a new group must have neither spec.genesis.hash nor spec.recovery"
    );
    let consortium = view.consortium()?.1;
    let inputs = GenesisInputs {
        chain_id: u64::try_from(consortium.spec.chain_id)?,
        cryptography: edition::declared(consortium),
        group_id: GroupId::try_from(u32::try_from(spec.group_id)?)?,
        sealers: &view.node_ids(),
        accounts: &view.accounts(),
    };
    let made = genesis::make(&spec.genesis, &inputs).and_then(GenesisDocument::of);
    Ok(made.map_err(error_of)?.hash)
}

/// Computes the phrase of a new group from its `terms`, and from the manifests of its `founders` in `view`. Each founder
/// derives the genesis hash itself, so that its own keys are certain to be in it.
pub(super) fn phrase(view: &View, terms: &Terms, founders: &BTreeSet<AgencyName>) -> anyhow::Result<GroupPhrase> {
    let spec = view.group_spec(terms)?;
    let hash = genesis_hash(view, &spec)?;
    let mut identities = vec![];
    for name in founders {
        let agency = view.known.agencies.get(name);
        let agency = agency.with_context(|| format!("the founder {name} has no manifest here"))?;
        let (key, account) = keys_of(name.as_str(), agency)?;
        identities.push(json!([name, key.to_string(), account]));
    }
    let roots = chain_certificates(&terms.trust.certificates)?;
    let trust = json!([roots, terms.trust.issuing, revoked(terms.revocations.as_ref())]);
    // The spec adds the names of the nodes, which the genesis does not have.
    let spec = serde_json::to_string(&spec)?;
    let data = json!(["found", terms.consortium, trust, terms.group, spec, hash, identities]);
    Ok(GroupPhrase::hash(&data))
}

/// Fails unless `group` can get another genesis, because no local node has it.
pub(super) fn check_not_started(view: &View, group: &GroupName) -> anyhow::Result<()> {
    ensure!(
        !view.may_have_started(group),
        "your nodes may have {group} already, so its genesis cannot be replaced. If it waits for a founder that never starts its nodes, \
         the committee can start it without them (docs/guides/quorum-recovery.md); `doctor` shows its state"
    );
    Ok(())
}

/// Returns what an earlier attempt at founding has left: all Groups, and the `dropped` Agencies with their Nodes.
pub(super) fn obsolete(view: &View, dropped: &[AgencyName]) -> Vec<ObjectRef> {
    let mut objects: Vec<_> = view.known.groups.keys().cloned().map(ObjectRef::Group).collect();
    for agency in dropped.iter().filter(|it| view.known.agencies.contains_key(*it)) {
        objects.extend(view.nodes_of(agency).cloned().map(ObjectRef::Node));
        objects.push(ObjectRef::Agency(agency.clone()));
    }
    objects
}
