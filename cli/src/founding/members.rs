//! What the members of a running group tell a new agency, and the phrase with which they confirm it. This module performs
//! no I/O.
//!
//! The members are the agencies that own the sealers and observers on the chain. Unlike `exchange::participants`, this ignores
//! what a namespace has declared, so that all members arrive at the same phrase. Founders that have left play no part, and no
//! member's data can make an invitation fail.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::Revocations;
use althing_planner::exchange::check::external_id;
use althing_planner::exchange::claims::effective_account;
use althing_planner::genesis::{self, GenesisDocument, GenesisInputs};
use althing_planner::kinds::edition;
use althing_planner::name::{AgencyName, GroupName};
use althing_planner::pki::inspect;
use althing_types::{CheckpointFile, NodeId};
use anyhow::{Context, bail, ensure};
use serde_json::{Value, json};

use super::folder::name_of;
use super::letter::{RunningGroup, Terms};
use super::view::{View, error_of};
use crate::bundle::ExportArgs;
use crate::bundle::export::{self, GenesisDocuments, document};
use crate::describe_error;
use crate::phrase::GroupPhrase;

/// What a consortium's nodes trust.
#[derive(Clone, Copy)]
pub(super) struct Trusted<'a> {
    consortium: &'a str,
    /// The chain certificates, in PEM.
    roots: &'a [String],
    revocations: Option<&'a Revocations>,
}

impl Terms {
    pub(super) fn trusted(&self) -> Trusted<'_> {
        Trusted {
            consortium: self.consortium.as_str(),
            roots: &self.trust.certificates,
            revocations: self.revocations.as_ref(),
        }
    }
}

/// Returns the sorted fingerprints of the certificates in `texts`. One PEM text may hold several.
pub(super) fn chain_certificates(texts: &[String]) -> anyhow::Result<BTreeSet<String>> {
    let mut all = BTreeSet::new();
    for pem in texts {
        all.extend(inspect::all(pem)?.into_iter().map(|it| it.fingerprint));
    }
    ensure!(!all.is_empty(), "no chain certificate is given");
    Ok(all)
}

/// Returns the sorted entries of a revocation list, in lower case.
pub(crate) fn revoked(list: Option<&Revocations>) -> BTreeSet<String> {
    let entries = list.iter().flat_map(|it| [&it.accounts, &it.key_hashes, &it.node_ids]);
    entries.flatten().map(|it| it.to_lowercase()).collect()
}

/// Returns the sealers and observers of `group`, each with its agency if that is known. A node needs no manifest, because
/// its agency's bundle proves whose it is.
fn nodes(view: &View, group: &GroupName) -> BTreeMap<NodeId, Option<AgencyName>> {
    let declared = view.node_ids();
    let mut owners = BTreeMap::new();
    for agency in view.known.agencies.keys() {
        let received = view.checked_public_data(&view.received_from(agency.as_str())).ok();
        let announced = received.iter().flat_map(|it| it.nodes.values());
        let announced = announced.filter_map(|it| external_id(it.spec.external.as_ref()?));
        let ids = view.nodes_of(agency).filter_map(|it| declared.get(it).copied());
        owners.extend(ids.chain(announced).map(|id| (id, agency)));
    }
    let status = view.known.groups.get(group).and_then(|it| it.status.as_ref());
    let ids = status.iter().flat_map(|it| it.sealers.iter().chain(&it.observers));
    let ids = ids.filter_map(|it| it.parse().ok());
    ids.map(|id| (id, owners.get(&id).copied().cloned())).collect()
}

/// Returns whether `agency` has a sealer in `group`, as far as this namespace knows.
pub(super) fn has_sealer(view: &View, group: &GroupName, agency: &AgencyName) -> bool {
    let status = view.known.groups.get(group).and_then(|it| it.status.as_ref());
    let is_sealer = |id: &NodeId| status.is_some_and(|it| it.sealers.contains(&id.to_string()));
    let mut nodes = nodes(view, group).into_iter();
    nodes.any(|(id, owner)| owner.as_ref() == Some(agency) && is_sealer(&id))
}

/// Returns whether `agency` has a sealer or an observer in `group`, as far as this namespace knows.
pub(super) fn has_node(view: &View, group: &GroupName, agency: &AgencyName) -> bool {
    nodes(view, group).values().flatten().any(|it| it == agency)
}

/// Returns a warning for each reason why this namespace's phrase of `group` may differ from that of other members.
pub(super) fn doubts(view: &View, group: &GroupName) -> Vec<String> {
    let mut notes = vec![];
    let unknown = nodes(view, group).into_values().filter(Option::is_none).count();
    if unknown > 0 {
        notes.push(format!(
            "warning: {unknown} nodes of {group} belong to agencies that have no manifest here. Verify those agencies as `approvals` shows, and \
             repeat this command, or your phrase will differ from that of the other members."
        ));
    }
    let mut statuses = view.known.consortiums.values().filter_map(|it| it.status.as_ref());
    if statuses.any(|it| it.trusted.len() > 1) {
        let text = "warning: the chain certificate is being replaced. The members have the same phrase only while they all trust the \
                    same chain certificates (docs/guides/keys.md).";
        notes.push(text.to_owned());
    }
    notes
}

/// Describes `group` as this namespace knows it. Fails while its checkpoint is older than its sealers, so the caller
/// retries.
pub(super) fn running(view: &View, group: &GroupName, recorded: &GenesisDocument) -> anyhow::Result<RunningGroup> {
    let status = view.known.groups.get(group).and_then(|it| it.status.as_ref());
    let status = status.with_context(|| format!("Group/{group} has no status yet"))?;
    let checkpoint = status.attestations.iter().find_map(|it| it.checkpoint.clone());
    if let Some(text) = &checkpoint {
        let sealers = CheckpointFile::parse(text)?.checkpoint.map(|it| it.sealers);
        let sealers = sealers.iter().flat_map(|it| it.as_slice()).map(ToString::to_string);
        ensure!(
            sealers.collect::<BTreeSet<_>>() == status.sealers.iter().cloned().collect(),
            "your nodes have no checkpoint with the present sealers of {group} yet"
        );
    }
    let nodes = nodes(view, group);
    let mut members = view.accounts();
    members.retain(|agency, _| nodes.values().flatten().any(|it| it == agency));
    Ok(RunningGroup {
        genesis: recorded.document.clone(),
        checkpoint,
        members,
    })
}

/// Computes the phrase of `group` as this namespace knows it, with a summary of what it covers.
pub(super) fn own_phrase(
    view: &View,
    group: &GroupName,
    recorded: &GenesisDocument,
    has_blocks: bool,
) -> anyhow::Result<(GroupPhrase, String)> {
    let running = running(view, group, recorded)?;
    running.check_signed(has_blocks)?;
    let name = view
        .known
        .groups
        .get(group)
        .map_or("", |it| it.spec.consortium.as_str());
    let consortium = view
        .known
        .consortiums
        .get(name)
        .context("the Group has no Consortium")?;
    let trust = Trusted {
        consortium: name,
        roots: consortium.status.as_ref().map_or(&[], |it| &it.trusted),
        revocations: consortium.spec.revocations.as_ref(),
    };
    Ok((running.phrase(trust, group)?, running.summary(trust)?))
}

impl RunningGroup {
    pub(super) fn document(&self) -> anyhow::Result<GenesisDocument> {
        let document = GenesisDocument::recorded(&self.genesis).ok();
        document.context("the genesis in the file cannot be read; if a newer Althing wrote it, upgrade first")
    }

    /// Returns the checkpoint file, which names no block if the group has none. Fails if it belongs to another genesis.
    pub(super) fn checkpoint_file(&self) -> anyhow::Result<CheckpointFile> {
        let hash = self.document()?.hash;
        let Some(text) = &self.checkpoint else {
            return Ok(CheckpointFile::new(hash));
        };
        let file = CheckpointFile::parse(text)
            .ok()
            .filter(|it| it.genesis == hash && it.seen_height == 0);
        file.context("the checkpoint in the file is malformed, or belongs to another genesis")
    }

    /// Fails if the group `has_blocks` and the operator has yet to sign a checkpoint.
    pub(super) fn check_signed(&self, has_blocks: bool) -> anyhow::Result<()> {
        ensure!(
            self.checkpoint.is_some() || !has_blocks,
            "there is no checkpoint of the group yet, which needs a node that is in sync"
        );
        Ok(())
    }

    /// Computes the phrase of `group`.
    ///
    /// It covers accounts but no CA keys or node names, about which one member could make the others disagree. An account
    /// signs its agency's CA key, which signs the nodes.
    pub(super) fn phrase(&self, trust: Trusted<'_>, group: &GroupName) -> anyhow::Result<GroupPhrase> {
        Ok(GroupPhrase::hash(&json!([
            "join",
            trust.consortium,
            chain_certificates(trust.roots)?,
            revoked(trust.revocations),
            group,
            self.document()?.hash,
            serde_json::to_string(&self.checkpoint_file()?.checkpoint)?,
            Vec::from_iter(&self.members),
        ])))
    }

    /// Lists what the phrase covers, so that people can find out why their phrases differ.
    pub(super) fn summary(&self, trust: Trusted<'_>) -> anyhow::Result<String> {
        let members: Vec<_> = self.members.keys().map(AgencyName::as_str).collect();
        let roots = chain_certificates(trust.roots)?;
        let roots: Vec<_> = roots.iter().map(|it| it.get(..16).unwrap_or(it)).collect();
        let block = match self.checkpoint_file()?.checkpoint {
            Some(it) => format!("checkpoint at block {} ({:#})", it.height, it.hash),
            None => "no block yet".to_owned(),
        };
        Ok(format!(
            "members {}; genesis {:#}; {block}; chain certificates {}; {} revocations",
            members.join(", "),
            self.document()?.hash,
            roots.join(", "),
            revoked(trust.revocations).len()
        ))
    }
}

/// Checks that the Group's spec in `terms` describes the genesis `recorded`. The names of the founders cannot be checked,
/// because their manifests may be gone, so only their numbers are compared.
pub(super) fn check_spec(view: &View, terms: &Terms, recorded: &GenesisDocument) -> anyhow::Result<()> {
    let spec = view.group_spec(terms)?;
    let mut named = spec.genesis;
    let genesis = &recorded.genesis;
    let seats = named.committee.take().map_or(0, |it| it.seats.len());
    let sealers = std::mem::take(&mut named.sealers).len();
    named.permissions = None;
    let inputs = GenesisInputs {
        chain_id: u64::try_from(terms.chain_id)?,
        cryptography: edition::declared(view.consortium()?.1),
        group_id: u32::try_from(spec.group_id)?.try_into()?,
        sealers: &BTreeMap::new(),
        accounts: &BTreeMap::new(),
    };
    let mut made = genesis::make(&named, &inputs).map_err(error_of)?;
    made.sealers.clone_from(&genesis.sealers);
    made.committee.clone_from(&genesis.committee);
    made.permissions.clone_from(&genesis.permissions);
    let is_pinned = named.hash == Some(recorded.hash.to_string());
    let has_founders = (sealers, seats) == (genesis.sealers.len(), genesis.committee.seats.len());
    let difference = match recorded.difference(&made) {
        Some(fields) => fields,
        None if is_pinned && has_founders => return Ok(()),
        None => "the hash, or the number of sealers or seats".to_owned(),
    };
    bail!(
        "the registrar's manifest of {} differs from the recorded genesis: {difference}. The registrar must undo that edit, and write \
         the file again",
        terms.group
    )
}

/// Exports the public data of this namespace's Agencies and Nodes. Fails until the operator has signed all of them.
pub(super) fn own_objects(view: &View) -> anyhow::Result<Vec<Value>> {
    let mut notes = vec![];
    let args = ExportArgs {
        agencies: vec![],
        groups: vec![],
        recipient: None,
    };
    let objects = export::documents(&view.known, &args, &GenesisDocuments::new(), &mut notes);
    ensure!(notes.is_empty(), "{}", notes.join("; "));
    Ok(objects)
}

/// Returns the manifests of an external agency and its Nodes, as they are known here.
pub(super) fn manifests_of(view: &View, agency: &AgencyName) -> Vec<Value> {
    let found = view.known.agencies.get(agency);
    let found = found.map(|it| document("Agency", agency.as_str(), json!(it.spec)));
    let nodes = view
        .known
        .nodes
        .iter()
        .filter(|(_, it)| it.spec.agency == agency.as_str());
    let nodes = nodes.map(|(name, it)| document("Node", name.as_str(), json!(it.spec)));
    found.into_iter().chain(nodes).collect()
}

/// Returns the newest public data of the members of `group` and of their nodes in it, and a note for each object that is
/// left out because a new agency would refuse it. Fails until the operator has signed this namespace's own data.
pub(super) fn objects(
    view: &View,
    group: &GroupName,
    running: &RunningGroup,
) -> anyhow::Result<(Vec<Value>, Vec<String>)> {
    let in_group = nodes(view, group);
    let ids = view.node_ids();
    let own = own_objects(view)?;
    // The new agency knows no Agencies or Nodes yet.
    let mut blank = view.with(view.folder.clone())?;
    blank.known.agencies.clear();
    blank.known.nodes.clear();
    let mut all = vec![];
    let mut notes = vec![];
    for (member, account) in &running.members {
        let mut versions = [
            own.clone(),
            view.received_from(member.as_str()),
            manifests_of(view, member),
        ]
        .concat();
        // A member's claims about genesis hashes and checkpoints do not count for the new agency.
        for external in versions
            .iter_mut()
            .filter_map(|it| it.pointer_mut("/spec/external")?.as_object_mut())
        {
            external.retain(|field, _| field != "genesis" && field != "requests");
        }
        let mut newest_valid = |kind: &str, name: &str, check: &dyn Fn(&Value) -> anyhow::Result<()>| {
            let mut why = "its data has not arrived".to_owned();
            for version in versions.iter().filter(|it| it["kind"] == kind && name_of(it) == name) {
                match check(version) {
                    Ok(()) => return Some(version.clone()),
                    Err(error) => why = describe_error(&error),
                }
            }
            notes.push(format!(
                "warning: {kind}/{name} is left out of the file, and {member} must correct it: {why}"
            ));
            None
        };
        let check_agency = |agency: &Value| {
            let found = blank.checked_public_data(std::slice::from_ref(agency))?;
            let mut externals = found.agencies.values().filter_map(|it| it.spec.external.as_ref());
            let is_same = externals.all(|it| effective_account(it) == Some(*account));
            ensure!(is_same, "it has another account");
            Ok(())
        };
        let Some(agency) = newest_valid("Agency", member.as_str(), &check_agency) else {
            continue;
        };
        for (node, id) in view.nodes_of(member).filter_map(|it| ids.get_key_value(it)) {
            let check_node = |object: &Value| {
                let found = blank.checked_public_data(&[agency.clone(), object.clone()])?;
                let mut externals = found.nodes.values().filter_map(|it| it.spec.external.as_ref());
                let is_same = externals.all(|it| external_id(it) == Some(*id));
                ensure!(is_same, "it has another nodeID");
                Ok(())
            };
            if in_group.contains_key(id) {
                all.extend(newest_valid("Node", node.as_str(), &check_node));
            }
        }
        all.push(agency);
    }
    Ok((all, notes))
}
