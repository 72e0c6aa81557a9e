//! The input of the founding commands: the folder of manifests, combined with the applied objects and the bundles
//! received from peers. This module performs no I/O.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use althing_crds::Kind;
use althing_crds::v1alpha1::{Agency, Attestation, Consortium, GroupSpec};
use althing_planner::exchange::check::external_id;
use althing_planner::exchange::claims::effective_account;
use althing_planner::exchange::confirmed_keys::ConfirmedKeys;
use althing_planner::health::status::{ObjectRef, Reason};
use althing_planner::kinds::PlanError;
use althing_planner::manifest::{Manifests, NamespaceManifests};
use althing_planner::name::{AgencyName, ConsortiumName, GroupName, NodeName};
use althing_types::{Address, NodeId};
use anyhow::{Context, anyhow, bail, ensure};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::folder::{Folder, name_of, parse};
use super::letter::Terms;
use crate::bundle::export::document;
use crate::bundle::import::refusals;

/// The state on which a consortium set-up command (such as `init` or `join`) bases its decisions: the manifest folder,
/// the applied objects, other agencies' manifests relayed by peer nodes, and the current time.
pub(crate) struct View {
    pub(crate) folder: Folder,
    /// The union of the folder's objects and the applied objects. Each has the status of its applied version, and also
    /// that version's spec if it holds a newer signed copy of another agency's public data.
    pub(crate) known: NamespaceManifests,
    pub(crate) applied: NamespaceManifests,
    /// The unverified manifests of other agencies that peers have relayed, as read by
    /// [`crate::backend::Backend::received`].
    pub(crate) received: Vec<Value>,
    pub(crate) now: Timestamp,
}

pub(crate) fn error_of(error: PlanError) -> anyhow::Error {
    let (PlanError::Pending(cause) | PlanError::Stalled(cause)) = error;
    anyhow!("{}", cause.message)
}

/// Returns the name of the agency that a manifest belongs to: `spec.agency` for a Node, and its own name for an Agency.
pub(crate) fn owner_of(object: &Value) -> &str {
    object["spec"]["agency"].as_str().unwrap_or_else(|| name_of(object))
}

fn sequence(object: &Value) -> Option<i64> {
    let attestation: Attestation = serde_json::from_value(object["spec"]["external"]["attestation"].clone()).ok()?;
    Some(attestation.sequence)
}

impl View {
    pub(crate) fn new(
        folder: Folder,
        applied: NamespaceManifests,
        received: Vec<Value>,
        now: Timestamp,
    ) -> anyhow::Result<Self> {
        let mut known = folder.manifests()?;
        macro_rules! merge {
            ($($objects:ident),*) => {$(
                for (name, live) in &applied.$objects {
                    let object = known.$objects.entry(name.clone()).or_insert_with(|| live.clone());
                    object.status.clone_from(&live.status);
                    if sequence(&json!(live)) > sequence(&json!(object)) {
                        object.spec = live.spec.clone();
                    }
                }
            )*};
        }
        merge!(consortiums, agencies, nodes, groups);
        Ok(Self {
            folder,
            known,
            applied,
            received,
            now,
        })
    }

    /// Returns a copy of this view that uses the edited `folder`. Fails if the folder's manifests do not match the CRD
    /// schemas.
    pub(crate) fn with(&self, folder: Folder) -> anyhow::Result<Self> {
        Self::new(folder, self.applied.clone(), self.received.clone(), self.now)
    }

    /// Returns a copy of this view in which `objects` are neither in the folder nor applied.
    pub(crate) fn without(&self, objects: &[ObjectRef]) -> anyhow::Result<Self> {
        let mut folder = self.folder.clone();
        let mut applied = self.applied.clone();
        for object in objects {
            folder.remove(&Kind::from(object).to_string(), object.name());
            match object {
                ObjectRef::Agency(name) => drop(applied.agencies.remove(name)),
                ObjectRef::Node(name) => drop(applied.nodes.remove(name)),
                ObjectRef::Group(name) => drop(applied.groups.remove(name)),
                ObjectRef::Consortium(_) | ObjectRef::Bridge(_) => bail!("{object} cannot be removed by this command"),
            }
        }
        Self::new(folder, applied, self.received.clone(), self.now)
    }

    fn applied_objects(&self) -> impl Iterator<Item = Value> {
        let all = &self.applied;
        let consortiums = all.consortiums.values().map(|it| json!(it));
        let agencies = all.agencies.values().map(|it| json!(it));
        let nodes = all.nodes.values().map(|it| json!(it));
        consortiums
            .chain(agencies)
            .chain(nodes)
            .chain(all.groups.values().map(|it| json!(it)))
    }

    /// Returns the folder's objects that should be applied. Another agency's Agency or Node manifest is left out if a
    /// newer signed version has already been applied, for example by `bundle import`.
    pub(crate) fn objects_to_apply(&self) -> Vec<Value> {
        let key = |it: &Value| (it["kind"].to_string(), name_of(it).to_owned());
        let live: BTreeMap<_, _> = self.applied_objects().map(|it| (key(&it), sequence(&it))).collect();
        let mut objects = self.folder.objects();
        objects.retain(|it| live.get(&key(it)).is_none_or(|newest| *newest <= sequence(it)));
        objects
    }

    /// Returns a message for each applied object whose `Stalled` condition is true, which means that it needs manual
    /// intervention.
    pub(crate) fn stalled(&self) -> Vec<String> {
        let message = |object: Value| {
            let found = condition(&object, "Stalled").filter(|it| it["status"] == "True")?;
            let kind = object["kind"].as_str()?;
            let message = found["message"].as_str()?;
            Some(format!("{kind}/{}: {message}", name_of(&object)))
        };
        self.applied_objects().filter_map(message).collect()
    }

    /// Checks that an object has been applied and is `Ready`. The error says why it is not.
    pub(crate) fn check_ready(&self, kind: &str, name: &str) -> anyhow::Result<()> {
        let object = self
            .applied_objects()
            .find(|it| it["kind"] == kind && name_of(it) == name);
        let object = object.with_context(|| format!("{kind}/{name} is not applied"))?;
        let ready = condition(&object, "Ready").with_context(|| format!("no operator has seen {kind}/{name} yet"))?;
        let message = ready["message"].as_str().unwrap_or_default();
        ensure!(ready["status"] == "True", "{kind}/{name}: {message}");
        Ok(())
    }

    /// Returns whether `group` is applied, and waits for other founders to sign the same genesis. No local node has it then.
    pub(crate) fn awaits_founders(&self, group: &GroupName) -> bool {
        let reasons = [Reason::GenesisUnconfirmed, Reason::GenesisHashDiffers].map(Reason::as_str);
        let object = json!(self.applied.groups.get(group));
        let is_waiting = |ready: &Value| reasons.iter().any(|it| ready["reason"] == *it);
        object["spec"]["genesis"]["hash"].is_null() && condition(&object, "Ready").is_some_and(is_waiting)
    }

    /// Returns whether `group` has been applied and may have started.
    pub(crate) fn may_have_started(&self, group: &GroupName) -> bool {
        self.applied.groups.contains_key(group) && !self.awaits_founders(group)
    }

    /// Validates the Group's spec in `terms`, and returns it. Fails if it has a field that only this namespace may write.
    pub(crate) fn group_spec(&self, terms: &Terms) -> anyhow::Result<GroupSpec> {
        let object = document("Group", terms.group.as_str(), terms.spec.clone());
        let mut found = parse(&[object], "the Group in the file", &self.known.namespace)?;
        let spec = found.groups.remove(&terms.group).context("the file has no Group")?.spec;
        // Entries of `agreed` would become this agency's votes.
        ensure!(
            spec.agreed.is_none()
                && spec.local.is_none()
                && spec.invitation.is_none()
                && spec.consortium == terms.consortium.as_str(),
            "the Group in the file has spec.agreed, spec.local, spec.invitation or another consortium; the registrar must not set these \
             for you, so ask it for a new file"
        );
        Ok(spec)
    }

    /// Returns the namespace's only Consortium, and fails if there are none or several.
    ///
    /// Also fails if the Consortium is not in the manifest folder, which means that the user chose the wrong folder.
    /// Applying that one would overwrite the Consortium or stop its nodes.
    pub(crate) fn consortium(&self) -> anyhow::Result<(&ConsortiumName, &Consortium)> {
        let namespace = &self.known.namespace;
        match Vec::from_iter(&self.known.consortiums).as_slice() {
            [(name, consortium)] => self
                .folder
                .get("Consortium", name.as_str())
                .map(|_| (*name, *consortium)),
            [] => bail!(
                "no Consortium is in the folder or has been applied; check -f and where the command runs, or begin with `init` or `join`"
            ),
            _ => bail!("namespace {namespace} has several Consortiums; invitations need a namespace with one"),
        }
    }

    pub(crate) fn own_agencies(&self) -> impl Iterator<Item = (&AgencyName, &Agency)> {
        self.known.agencies.iter().filter(|(_, it)| it.spec.external.is_none())
    }

    /// Returns the agency on whose behalf the consortium set-up commands (such as `init` and `join`) act: the first, by
    /// name, whose keys are in this namespace. Fails if there is none.
    pub(crate) fn own_agency(&self) -> anyhow::Result<(&AgencyName, &Agency)> {
        self.own_agencies()
            .next()
            .context("the folder has no Agency of your own")
    }

    /// Returns the nodeID of each Node whose manifest or status has one.
    pub(crate) fn node_ids(&self) -> BTreeMap<NodeName, NodeId> {
        let ids = self.known.nodes.iter().filter_map(|(name, it)| {
            // A Node with an empty `external` has got its nodeID by gossip.
            let reported = || it.status.as_ref()?.node_id.as_ref()?.parse().ok();
            let id = it.spec.external.as_ref().and_then(external_id).or_else(reported)?;
            Some((name.clone(), id))
        });
        ids.collect()
    }

    /// Returns the governance account of each Agency whose manifest or status has one.
    pub(crate) fn accounts(&self) -> BTreeMap<AgencyName, Address> {
        let accounts = self.known.agencies.iter().filter_map(|(name, it)| {
            let account = match &it.spec.external {
                Some(external) => {
                    ConfirmedKeys::of(&self.known, name.as_str()).newest_account(effective_account(external)?)
                }
                None => it.status.as_ref()?.governance_account.as_ref()?.parse().ok()?,
            };
            Some((name.clone(), account))
        });
        accounts.collect()
    }

    /// Returns the names of an agency's Nodes.
    pub(crate) fn nodes_of<'a>(&'a self, agency: &'a AgencyName) -> impl Iterator<Item = &'a NodeName> {
        let nodes = self.known.nodes.iter();
        nodes.filter_map(move |(name, it)| (it.spec.agency == agency.as_str()).then_some(name))
    }

    pub(crate) fn own_nodes(&self) -> Vec<&NodeName> {
        let own = self.known.nodes.iter().filter(|(_, it)| it.spec.external.is_none());
        own.map(|(name, _)| name).collect()
    }

    /// Returns notes for the user that list the node addresses given to other agencies, with a warning if some are
    /// unreachable from outside this machine or cluster.
    pub(crate) fn address_notes(&self) -> Vec<String> {
        let mut all = vec![];
        let mut local = vec![];
        for (name, node) in self.known.nodes.iter().filter(|(_, it)| it.spec.external.is_none()) {
            let Some(address) = node.status.as_ref().and_then(|it| it.address.as_deref()) else {
                continue;
            };
            all.push(format!("{name} at {address}"));
            let p2p = json!(node.spec.p2p);
            if is_local(
                address,
                p2p["advertise"].is_string() || p2p["service"]["type"] == "LoadBalancer",
            ) {
                local.push(name.as_str());
            }
        }
        let told = (!all.is_empty()).then(|| format!("Other agencies will dial {}.", all.join(", ")));
        let warning = (!local.is_empty()).then(|| {
            format!(
                "warning: no other machine or cluster reaches {} at the advertised address. If a partner runs elsewhere, repeat your `init` \
                 or `join` with --advertise HOST; the command then tells you which fields to set.",
                local.join(", ")
            )
        });
        told.into_iter().chain(warning).collect()
    }

    pub(crate) fn genesis_hash(&self, group: &str) -> anyhow::Result<&str> {
        let status = self.known.groups.get(group).and_then(|it| it.status.as_ref());
        let hash = status.and_then(|it| it.genesis_hash.as_deref());
        hash.with_context(|| format!("the genesis of Group/{group} is not computed here yet"))
    }

    /// Parses the objects of a received file into typed manifests, without verifying their signatures. Fails unless all
    /// are Agencies and Nodes that are run elsewhere (`spec.external`).
    pub(crate) fn parse_public_data(&self, objects: &[Value]) -> anyhow::Result<NamespaceManifests> {
        let is_public_data = |it: &Value| {
            (it["kind"] == "Agency" || it["kind"] == "Node")
                && it["spec"]["external"].is_object()
                && it["metadata"]["namespace"].is_null()
        };
        ensure!(
            objects.iter().all(is_public_data),
            "the file holds other objects than Agencies and Nodes with public data (spec.external)"
        );
        parse(objects, "the file", &self.known.namespace)
    }

    /// Parses and verifies the public identity data of other agencies. Fails unless each agency has a certificate and
    /// the objects pass every check of `bundle import`.
    pub(crate) fn checked_public_data(&self, objects: &[Value]) -> anyhow::Result<NamespaceManifests> {
        let public_data = self.parse_public_data(objects)?;
        for (name, agency) in &public_data.agencies {
            let certificate = agency.spec.external.as_ref().and_then(|it| it.certificate.as_ref());
            ensure!(certificate.is_some(), "Agency/{name} comes without a certificate");
        }
        self.check_import(&public_data)?;
        Ok(public_data)
    }

    /// Fails unless `public_data` passes every check of `bundle import`.
    pub(crate) fn check_import(&self, public_data: &NamespaceManifests) -> anyhow::Result<()> {
        let bundle = Manifests {
            namespaces: BTreeMap::from([(public_data.namespace.clone(), public_data.clone())]),
            ..Manifests::default()
        };
        let refused = refusals(&self.known, &bundle, self.now);
        ensure!(refused.is_empty(), "{}", refused.join("; "));
        Ok(())
    }

    /// Returns the manifests of `agency` that peers have relayed, or an empty list if none have arrived.
    pub(crate) fn received_from(&self, agency: &str) -> Vec<Value> {
        self.received
            .iter()
            .filter(|it| owner_of(it) == agency)
            .cloned()
            .collect()
    }
}

/// Returns an object's status condition of type `kind`, or `None` if it is missing or the status describes an older
/// generation of the object.
fn condition<'a>(object: &'a Value, kind: &str) -> Option<&'a Value> {
    let status = &object["status"];
    let is_current = status["observedGeneration"].as_i64() >= object["metadata"]["generation"].as_i64();
    if !is_current {
        return None;
    }
    let mut conditions = status["conditions"].as_array()?.iter();
    conditions.find(|it| it["type"] == kind)
}

/// Returns whether `address` can be reached only from the same machine or cluster. `is_exposed` says whether the node
/// has an advertised address or a load balancer. Without either, only its own cluster resolves its host name.
fn is_local(address: &str, is_exposed: bool) -> bool {
    match address.parse::<SocketAddr>() {
        Ok(it) => it.ip().is_loopback() || it.ip().is_unspecified(),
        Err(_) => {
            !is_exposed
                || ["localhost:", ".svc:", ".cluster.local:"]
                    .iter()
                    .any(|it| address.contains(*it))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::is_local;

    #[test]
    fn loopback_and_names_of_services_are_local() {
        for address in [
            "127.0.0.1:30300",
            "[::1]:30300",
            "localhost:30300",
            "a-0.trade.svc:30300",
        ] {
            assert!(is_local(address, true), "{address}");
        }
        assert!(is_local("a-0.trade:30300", false));
        assert!(!is_local("a.example:30300", true) && !is_local("192.0.2.7:30300", false));
    }
}
