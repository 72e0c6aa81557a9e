//! Plans the import of a bundle into a namespace, and prints the plan.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::{Agency, Group, Node};
use althing_planner::exchange::confirmed_keys::ConfirmedKeys;
use althing_planner::manifest::{Manifests, NamespaceManifests};
use althing_planner::name::Namespace;
use althing_planner::pki::inspect;
use anyhow::Context;
use jiff::Timestamp;
use kube_core::ApiResource;
use serde_json::{Value, json};

use super::args::ImportArgs;
use super::diff::{Change, FieldChange, ImportContext, Outcome, diff, differences, fields, text};
use super::export::document;
use super::new_key::{Confirmation, confirm, confirm_by_phrases};
use super::read;
use crate::phrase::Phrase;
use crate::terminal::output::{self, Format};

/// The manifests received from another agency, with the effect that importing each would have.
pub struct ImportPlan {
    bundle: Manifests,
    changes: Vec<Change>,
    confirmations: Vec<Confirmation>,
}

/// Reads the file of another agency's manifests that `args` names, and compares them with the namespace's objects in
/// `known`.
pub fn plan_import(known: &NamespaceManifests, args: &ImportArgs) -> anyhow::Result<ImportPlan> {
    let mut bundle = read::bundle(&args.file, &known.namespace)?;
    let before = known;
    let mut known = known.clone();
    let mut consortiums = BTreeSet::new();
    for key in &args.new_keys {
        let objects = bundle.namespaces.get_mut(&known.namespace);
        let objects =
            objects.with_context(|| format!("the bundle has nothing for the namespace {}", known.namespace))?;
        consortiums.insert(confirm(&mut known, objects, key)?);
    }
    if let Some(objects) = bundle.namespaces.get_mut(&known.namespace) {
        consortiums.extend(confirm_by_phrases(&mut known, objects, &args.phrases)?);
    }
    let known = &known;
    let context = ImportContext {
        known,
        joins: &args.joins,
        now: Timestamp::now(),
    };
    let mut changes = diff(context, &bundle);
    for (name, agency) in bundle.namespaces.values().flat_map(|found| &found.agencies) {
        let object = format!("Agency/{name}");
        if let Some(change) = changes.iter_mut().find(|it| it.object == object && it.is_written()) {
            change.refuse(Vec::from_iter(phrase_refusal(
                known,
                name.as_str(),
                agency,
                &args.phrases,
            )));
        }
    }
    let mut confirmations = vec![];
    for consortium in consortiums {
        let entries = |manifests: &NamespaceManifests| {
            let object = manifests.consortiums.get(consortium.as_str());
            object.map(|it| it.spec.confirmed_keys.clone()).unwrap_or_default()
        };
        let [old, new] = [before, known].map(|it| fields(&json!({"confirmedKeys": entries(it)})));
        changes.insert(0, Change::between(format!("Consortium/{consortium}"), Some(&old), &new));
        let entries = entries(known);
        confirmations.push(Confirmation { consortium, entries });
    }
    Ok(ImportPlan {
        bundle,
        changes,
        confirmations,
    })
}

/// Returns the reason to refuse an Agency whose key is new to the namespace, unless one of the `given` phrases verifies
/// it. Once it has a manifest, its keys can be voted for.
fn phrase_refusal(known: &NamespaceManifests, name: &str, agency: &Agency, given: &[Phrase]) -> Option<String> {
    let certificate = agency.spec.external.as_ref().and_then(|it| it.certificate.as_deref());
    let key = certificate.and_then(|pem| inspect::first(pem).ok()?.public_key);
    if key.is_some_and(|key| ConfirmedKeys::of(known, name).is_newest(&key)) {
        return None;
    }
    match Phrase::of(name, agency) {
        Ok(phrase) if given.contains(&phrase) || phrase.is_known(name, known) => None,
        Ok(_) => Some(format!(
            "Agency/{name}: its key is new to you, and no --phrase matches it. Have {name} read out the phrase that `bundle inspect` \
             shows for its own export; if you gave that phrase, this bundle is forged"
        )),
        Err(error) => Some(format!("Agency/{name}: its phrase cannot be computed: {error}")),
    }
}

/// Validates the Agency and Node manifests in `bundle` against the namespace `known`, and returns the error messages.
/// An empty list means that the bundle can be imported.
pub(crate) fn refusals(known: &NamespaceManifests, bundle: &Manifests, now: Timestamp) -> Vec<String> {
    let changes = diff(ImportContext { known, joins: &[], now }, bundle);
    changes.into_iter().flat_map(|change| change.refusals).collect()
}

impl ImportPlan {
    /// Returns whether every manifest to be imported passed validation.
    pub fn is_accepted(&self) -> bool {
        self.changes.iter().all(|change| change.outcome != Outcome::Refused)
    }

    /// Returns the manifests of the added and changed objects. Agencies come first, because nodes are validated against
    /// their certificates.
    pub fn documents_to_write(&self, namespace: &Namespace) -> Vec<Document> {
        let found = self.bundle.namespaces.get(namespace);
        found
            .into_iter()
            .flat_map(|found| documents(found, &self.changes))
            .collect()
    }

    /// Returns the confirmations of new CA keys, which an import writes into the Consortium.
    pub fn confirmations(&self) -> &[Confirmation] {
        &self.confirmations
    }

    /// Prints the changes that the import would make. Returns `false` if any object is refused.
    pub fn print_diff(&self, output: Format) -> anyhow::Result<bool> {
        match output {
            Format::Json => output::json(&self.changes)?,
            Format::Table => output::text(&format!("{}{}\n", text(&self.changes), summary(&self.changes)))?,
        }
        Ok(self.is_accepted())
    }

    /// Prints the changes and whether they were applied. Returns `false` if an object was refused, in which case
    /// nothing was applied.
    pub fn print_result(&self, output: Format) -> anyhow::Result<bool> {
        let is_applied = self.is_accepted();
        match output {
            Format::Json => output::json(&json!({"applied": is_applied, "changes": self.changes}))?,
            Format::Table => {
                let end = if is_applied { "applied" } else { "nothing was applied" };
                output::text(&format!("{}{}: {end}\n", text(&self.changes), summary(&self.changes)))?;
            }
        }
        Ok(is_applied)
    }
}

fn summary(changes: &[Change]) -> String {
    let count = |outcome: Outcome| changes.iter().filter(|change| change.outcome == outcome).count();
    let counts = [
        (count(Outcome::Added), "added"),
        (count(Outcome::Changed), "changed"),
        (count(Outcome::Same), "same"),
        (count(Outcome::Refused), "refused"),
    ];
    let counts = counts.iter().filter(|(count, _)| *count > 0);
    let texts: Vec<_> = counts.map(|(count, outcome)| format!("{count} {outcome}")).collect();
    texts.join(", ")
}

/// A manifest that an import writes to the namespace.
pub struct Document {
    /// The API group, version, kind and plural.
    pub kind: ApiResource,
    pub name: String,
    /// The whole manifest.
    pub value: Value,
}

fn documents(bundle: &NamespaceManifests, changes: &[Change]) -> Vec<Document> {
    fn one<K>(kind: &str, name: &str, spec: Value) -> Document
    where
        K: kube_core::Resource<DynamicType = ()>,
    {
        Document {
            kind: ApiResource::erase::<K>(&()),
            name: name.to_owned(),
            value: document(kind, name, spec),
        }
    }
    let is_written = |document: &Document| {
        let object = format!("{}/{}", document.kind.kind, document.name);
        changes
            .iter()
            .any(|change| change.object == object && change.is_written())
    };
    let agencies = bundle.agencies.iter();
    let agencies = agencies.map(|(name, object)| one::<Agency>("Agency", name.as_str(), json!(object.spec)));
    let nodes = bundle.nodes.iter();
    let nodes = nodes.map(|(name, object)| one::<Node>("Node", name.as_str(), json!(object.spec)));
    let groups = bundle.groups.iter();
    let groups = groups.map(|(name, object)| one::<Group>("Group", name.as_str(), json!(object.spec)));
    agencies.chain(nodes).chain(groups).filter(is_written).collect()
}

impl Document {
    /// Returns the object's identifier in the form `Kind/name`.
    pub fn object(&self) -> String {
        format!("{}/{}", self.kind.kind, self.name)
    }

    /// Returns the first field in which `spec` differs from this manifest's spec, or `None` if they are equal.
    pub fn difference(&self, spec: &Value) -> Option<FieldChange> {
        differences(&fields(spec), &fields(&self.value["spec"]))
            .into_iter()
            .next()
    }
}
