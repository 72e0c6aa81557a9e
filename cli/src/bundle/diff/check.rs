//! Validates a bundle. Each error names the object, the field, the value found and the accepted values.
//!
//! The planner's `exchange::check` verifies Agencies and Nodes, as it does on every reconciliation; here it fails before
//! anything is written. This module adds what only a file can get wrong, and the rules for Groups.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{Agency, Group, Node};
use althing_planner::exchange::check::{AgencyData, Checker, known_account, refusal};
use althing_planner::exchange::participants::takes_part;
use althing_planner::health::status::{ObjectRef, StatusDetails};
use althing_planner::kinds::certificate::Certificate;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, GroupName, NodeName};
use serde_json::json;

use super::{ImportContext, differences, fields};

/// The manifests to import from another agency, and the context in which they are validated.
#[derive(Clone, Copy)]
pub(super) struct Checks<'a> {
    pub(super) context: ImportContext<'a>,
    pub(super) bundle: &'a NamespaceManifests,
}

/// Collects the error messages that explain why one manifest from another agency cannot be imported.
struct Refusals {
    object: String,
    all: Vec<String>,
}

impl Refusals {
    fn of(kind: &str, name: &str) -> Self {
        Self {
            object: format!("{kind}/{name}"),
            all: vec![],
        }
    }

    fn refuse(&mut self, field: &str, found: &str, accepted: &str) {
        let text = format!("{}: {field}: found {found}; accepted: {accepted}", self.object);
        self.all.push(text);
    }
}

impl Checks<'_> {
    pub(super) fn agency(&self, name: &AgencyName, agency: &Agency) -> Vec<String> {
        let mut found = Refusals::of("Agency", name.as_str());
        self.consortium(&agency.spec.consortium, &mut found);
        let known = self.context.known.agencies.get(name);
        let Some(external) = &agency.spec.external else {
            found.refuse(
                "spec.external",
                "none",
                "the agency's public data; without this field it would become an own agency, run in this namespace",
            );
            return found.all;
        };
        if known.is_some_and(|known| known.spec.external.is_none()) {
            let accepted = "public data of other agencies only; this agency is your own";
            found.refuse("spec.external", "public data", accepted);
            return found.all;
        }
        let consortium = &agency.spec.consortium;
        let checked = self
            .checker()
            .agency(name, consortium, external, &self.roots(consortium));
        let object = ObjectRef::Agency(name.clone());
        found.all.extend(checked.err().map(|error| refusal(&object, error)));
        found.all
    }

    pub(super) fn node(&self, name: &NodeName, node: &Node) -> Vec<String> {
        let mut found = Refusals::of("Node", name.as_str());
        let known = self.context.known.nodes.get(name);
        let Some(external) = &node.spec.external else {
            found.refuse(
                "spec.external",
                "none",
                "the node's public data; without this field it would become an own node, run in this namespace",
            );
            return found.all;
        };
        if known.is_some_and(|known| known.spec.external.is_none()) {
            found.refuse(
                "spec.external",
                "public data",
                "public data of other agencies' nodes only; this node is your own",
            );
            return found.all;
        }
        let agency = AgencyName::new(node.spec.agency.as_str()).ok();
        let Some((agency, issuer)) = agency.zip(self.issuer(&node.spec.agency)) else {
            let accepted = "an agency whose key is in this bundle, or in an external Agency of this namespace";
            found.refuse("spec.agency", &node.spec.agency, accepted);
            return found.all;
        };
        let checked = self.checker().node(name, &agency, external, &issuer);
        let object = ObjectRef::Node(name.clone());
        found.all.extend(checked.err().map(|error| refusal(&object, error)));
        found.all
    }

    pub(super) fn group(&self, name: &GroupName, group: &Group) -> Vec<String> {
        let mut found = Refusals::of("Group", name.as_str());
        self.consortium(&group.spec.consortium, &mut found);
        for (field, is_given) in [
            ("spec.agreed", group.spec.agreed.is_some()),
            ("spec.invitation", group.spec.invitation.is_some()),
            ("spec.local", group.spec.local.is_some()),
        ] {
            if is_given {
                found.refuse(field, "entries", "none; each namespace writes this field itself");
            }
        }
        let known = self.context.known.groups.get(name);
        let is_joined = self
            .context
            .joins
            .iter()
            .any(|join| crate::group_arg::matches(join, name, group.spec.group_id));
        if known.is_none() && !is_joined && !self.has_part(group) {
            let accepted = format!(
                "a group in which one of your agencies has a seat or a sealer; to join this group, add --join {name}"
            );
            found.refuse("spec.genesis", "a group that you have no part in", &accepted);
        }
        if let Some(known) = known {
            check_same_genesis(known, group, &mut found);
        }
        found.all
    }

    fn checker(&self) -> Checker<'_> {
        Checker::for_import(self.context.known, self.bundle, self.context.now)
    }

    fn consortium(&self, named: &str, found: &mut Refusals) {
        let known = &self.context.known.consortiums;
        if known.keys().all(|name| name.as_str() != named) {
            let names: Vec<_> = known.keys().map(|name| name.as_str()).collect();
            let accepted = if names.is_empty() {
                format!(
                    "a Consortium of {}; apply its manifest first",
                    self.context.known.namespace
                )
            } else {
                names.join(", ")
            };
            found.refuse("spec.consortium", named, &accepted);
        }
    }

    /// Returns the consortium's trusted chain certificates in PEM, as far as the namespace knows them.
    fn roots(&self, consortium: &str) -> Vec<&str> {
        let Some(known) = self.context.known.consortiums.get(consortium) else {
            return vec![];
        };
        let listed = known.spec.trust.iter().flat_map(|trust| &trust.certificates);
        let own = known
            .status
            .iter()
            .flat_map(|it| it.certificate.iter().chain(&it.trusted));
        listed.chain(own).map(String::as_str).collect()
    }

    /// Returns the key and certificate of an agency that is run elsewhere, taken from the manifests being imported or,
    /// failing that, from the namespace.
    fn issuer(&self, agency: &str) -> Option<AgencyData> {
        let parsed = |manifests: &NamespaceManifests| {
            AgencyData::parse(manifests.agencies.get(agency)?.spec.external.as_ref()?).ok()
        };
        let known = self.context.known.agencies.get(agency);
        let accepted = || {
            let status = StatusDetails::from(known.filter(|it| it.spec.external.is_some())?.status.as_ref()?);
            let certificate = Certificate::read(status.certificate.as_deref()?).ok()?;
            AgencyData::certified(certificate, known_account(&status)?)
        };
        parsed(self.bundle)
            .or_else(accepted)
            .or_else(|| parsed(self.context.known))
    }

    fn has_part(&self, group: &Group) -> bool {
        let known = self.context.known;
        let own = known
            .agencies
            .iter()
            .filter(|(_, agency)| agency.spec.external.is_none());
        let own: BTreeSet<&str> = own.map(|(name, _)| name.as_str()).collect();
        own.into_iter().any(|agency| takes_part(known, group, agency))
    }
}

/// Records an error in `found` for each genesis field in which the imported `group` differs from the existing Group
/// `known`. A genesis is immutable.
fn check_same_genesis(known: &Group, group: &Group, found: &mut Refusals) {
    let fixed = |group: &Group| {
        let mut genesis = group.spec.genesis.clone();
        genesis.hash = None;
        let spec = json!({"consortium": group.spec.consortium, "groupId": group.spec.group_id, "genesis": genesis});
        fields(&spec)
    };
    let word = |value: Option<String>| value.unwrap_or_else(|| "nothing".to_owned());
    for change in differences(&fixed(known), &fixed(group)) {
        let accepted = format!("{}, as it is known here: the genesis is immutable", word(change.before));
        found.refuse(&change.field, &word(change.after), &accepted);
    }
    let here = known.status.as_ref().and_then(|status| status.genesis_hash.as_ref());
    if let (Some(here), Some(pinned)) = (here, &group.spec.genesis.hash)
        && here != pinned
    {
        found.refuse("spec.genesis.hash", pinned, &format!("{here}, which was computed here"));
    }
}
