//! Builds the bundle that `bundle export` prints.
//!
//! Each of the namespace's own Agencies and Nodes becomes a manifest with `spec.external`, which holds the public data
//! that its agency signed. This data comes from the objects' statuses. Only the genesis documents are passed in
//! separately. Apart from `write`, the module performs no I/O.

use std::collections::BTreeMap;

use althing_crds::API_VERSION;
use althing_crds::v1alpha1::{Agency, Group, Node, NodeSpec, SignedGenesis, SignedRequests};
use althing_planner::exchange::participants::takes_part;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{GroupName, NodeName};
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::args::ExportArgs;
use super::public_data::{external_agency, external_node, unknown_address};
use crate::group_arg;
use crate::terminal::output::{self, Format};

/// The text by which a PEM private key is recognised. Manifests exported for other agencies must never contain it.
pub(crate) const PRIVATE_KEY_MARKER: &str = "PRIVATE KEY";

/// The canonical text of each group's genesis document, by group name.
pub type GenesisDocuments = BTreeMap<GroupName, String>;

/// Prints the bundle (the manifests exported for other agencies) to standard output, and `notes` about omitted data to
/// standard error. Returns `true` if there are no notes. `origin` names the namespace in error messages.
///
/// # Errors
///
/// Fails if the bundle is empty, contains a private key or cannot be written.
pub fn write(documents: &[Value], notes: &[String], origin: &str, output: Format) -> anyhow::Result<bool> {
    ensure!(
        !documents.is_empty(),
        "{origin} has nothing to export: {}",
        notes.join("; ")
    );
    let text = match output {
        Format::Json => {
            let list = json!({"apiVersion": "v1", "kind": "List", "items": documents});
            serde_json::to_string_pretty(&list)? + "\n"
        }
        Format::Table => yaml(documents)?,
    };
    ensure!(
        !text.contains(PRIVATE_KEY_MARKER),
        "the export contains a private key; nothing is written"
    );
    notes.iter().for_each(output::warning);
    output::text(&text)?;
    Ok(notes.is_empty())
}

/// Checks that the objects named by the arguments exist and may be exported.
pub fn check_names(manifests: &NamespaceManifests, args: &ExportArgs) -> anyhow::Result<()> {
    for name in &args.agencies {
        let agency = manifests.agencies.get(name.as_str());
        let agency =
            agency.with_context(|| format!("--agency {name}: there is no such Agency in {}", manifests.namespace))?;
        ensure!(
            agency.spec.external.is_none(),
            "--agency {name}: it is external; you can export only your own agencies"
        );
    }
    for name in &args.groups {
        let (_, group) = group_arg::in_manifests(name, manifests)?;
        if let Some(recipient) = &args.recipient {
            ensure!(
                takes_part(manifests, group, recipient),
                "--group {name}: {recipient} has neither seat nor node in it; a bundle includes only the groups of its recipient"
            );
        }
    }
    if let Some(recipient) = &args.recipient {
        ensure!(
            manifests.agencies.contains_key(recipient.as_str()),
            "--for {recipient}: there is no such Agency in {}",
            manifests.namespace
        );
    }
    Ok(())
}

fn own_agencies<'a>(
    manifests: &'a NamespaceManifests,
    args: &'a ExportArgs,
) -> impl Iterator<Item = (&'a str, &'a Agency)> + use<'a> {
    let own = manifests
        .agencies
        .iter()
        .filter(|(_, agency)| agency.spec.external.is_none());
    let own = own.map(|(name, agency)| (name.as_str(), agency));
    own.filter(move |(name, _)| args.agencies.is_empty() || args.agencies.iter().any(|selected| selected == name))
}

/// Returns the Nodes that are run in this namespace by the agencies that `args` selects for export.
pub fn own_nodes<'a>(
    manifests: &'a NamespaceManifests,
    args: &'a ExportArgs,
) -> impl Iterator<Item = (&'a NodeName, &'a Node)> + use<'a> {
    let own = manifests.nodes.iter().filter(|(_, node)| node.spec.external.is_none());
    own.filter(move |(_, node)| own_agencies(manifests, args).any(|(name, _)| name == node.spec.agency))
}

/// Returns the groups whose signed genesis hashes are included in the export: those named with `--group`, and all in
/// which the recipient named with `--for` takes part.
pub fn signed_groups<'a>(
    manifests: &'a NamespaceManifests,
    args: &'a ExportArgs,
) -> impl Iterator<Item = (&'a GroupName, &'a Group)> + use<'a> {
    manifests.groups.iter().filter(move |(name, group)| {
        let recipient = args.recipient.as_deref();
        args.groups
            .iter()
            .any(|selected| group_arg::matches(selected, name, group.spec.group_id))
            || recipient.is_some_and(|recipient| takes_part(manifests, group, recipient))
    })
}

/// Builds the public manifests that are exported for other agencies, in the order Agencies, Nodes, Groups. Data that is
/// missing or not yet signed is omitted, and explained in `notes`.
pub fn documents(
    manifests: &NamespaceManifests,
    args: &ExportArgs,
    genesis: &GenesisDocuments,
    notes: &mut Vec<String>,
) -> Vec<Value> {
    let mut found = vec![];
    for (name, agency) in own_agencies(manifests, args) {
        let external = external_agency(name, agency).map(|mut external| {
            external.genesis = signed_genesis(manifests, args, name, genesis, notes);
            external.requests = signed_requests(manifests, args, name);
            external
        });
        match external {
            Ok(external) => {
                let spec = json!({"consortium": agency.spec.consortium, "external": external});
                found.push(document("Agency", name, spec));
            }
            Err(why) => notes.push(format!("Agency/{name} is left out: {why}")),
        }
    }
    for (name, node) in own_nodes(manifests, args) {
        match external_node(manifests, name, node) {
            Ok(external) => {
                if external.address.is_none() {
                    notes.push(format!(
                        "Node/{name} is exported without an address: {}",
                        unknown_address(node)
                    ));
                }
                let spec = NodeSpec {
                    external: Some(external),
                    ..NodeSpec::of(node.spec.agency.clone())
                };
                found.push(document("Node", name.as_str(), json!(spec)));
            }
            Err(why) => notes.push(format!("Node/{name} is left out: {why}")),
        }
    }
    for name in &args.groups {
        let group = group_arg::in_manifests(name, manifests).ok();
        match group.and_then(|(name, group)| Some((name, pinned(group)?))) {
            Some((name, spec)) => found.push(document("Group", name.as_str(), spec)),
            None => notes.push(format!("Group/{name} is left out: its genesis has no hash yet")),
        }
    }
    found
}

/// Returns the genesis hashes that `agency` has signed for the groups of this export. Adds a note for each group that
/// it takes part in but has not signed yet.
fn signed_genesis(
    manifests: &NamespaceManifests,
    args: &ExportArgs,
    agency: &str,
    genesis: &GenesisDocuments,
    notes: &mut Vec<String>,
) -> Vec<SignedGenesis> {
    let mut all = vec![];
    for (name, group) in signed_groups(manifests, args) {
        // An agency attests only the groups in which it takes part.
        if !takes_part(manifests, group, agency) {
            continue;
        }
        let status = group.status.as_ref();
        let attestation = status.and_then(|status| status.attestations.iter().find(|it| it.agency == agency));
        let hash = status.and_then(|status| status.genesis_hash.clone());
        match (hash, attestation) {
            (Some(hash), Some(signed)) => all.push(SignedGenesis {
                group: name.to_string(),
                hash,
                document: genesis
                    .get(name)
                    .filter(|it| it.len() <= SignedGenesis::DOCUMENT_BYTES_MAX)
                    .cloned(),
                checkpoint: signed.checkpoint.clone(),
                attestation: signed.attestation.clone(),
            }),
            _ => notes.push(format!(
                "Agency/{agency} has not signed the genesis of Group/{name} yet"
            )),
        }
    }
    all
}

/// Returns the agency's signed requests for membership and committee changes in the groups of this export.
fn signed_requests(manifests: &NamespaceManifests, args: &ExportArgs, agency: &str) -> Vec<SignedRequests> {
    let groups = signed_groups(manifests, args);
    let of_group = |group: &Group| {
        let mut requests = group.status.iter().flat_map(|status| &status.requests);
        let found = requests.find(|requests| requests.agency == agency);
        found.map(|found| found.requests.clone())
    };
    groups.filter_map(|(_, group)| of_group(group)).collect()
}

/// Returns a Group's spec for export, with the genesis hash filled in and without this namespace's declared votes
/// (`spec.agreed`) and settings (`spec.local`). Returns `None` if the hash has not been computed yet.
fn pinned(group: &Group) -> Option<Value> {
    let hash = group.status.as_ref()?.genesis_hash.clone()?;
    let mut spec = group.spec.clone();
    spec.genesis.hash = Some(hash);
    spec.agreed = None;
    spec.invitation = None;
    spec.local = None;
    serde_json::to_value(spec).ok()
}

/// Builds a complete manifest from a kind, a name and a spec, dropping the spec's null fields.
pub(crate) fn document(kind: &str, name: &str, mut spec: Value) -> Value {
    without_nulls(&mut spec);
    json!({"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec})
}

fn without_nulls(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            fields.retain(|_, field| !field.is_null());
            fields.values_mut().for_each(without_nulls);
        }
        Value::Array(items) => items.iter_mut().for_each(without_nulls),
        _ => {}
    }
}

/// Serialises manifests as a multi-document YAML file.
pub fn yaml(documents: &[Value]) -> anyhow::Result<String> {
    let texts: Result<Vec<_>, _> = documents.iter().map(serde_yaml::to_string).collect();
    Ok(texts.context("write YAML")?.join("---\n"))
}

#[cfg(test)]
mod tests {
    use althing_crds::v1alpha1::GenesisSeat;
    use althing_planner::manifest::{SourceFile, read};
    use althing_planner::name::Namespace;

    use super::*;
    use crate::testing::bundle::certified;

    fn everything() -> ExportArgs {
        ExportArgs {
            agencies: vec![],
            groups: vec!["group-1".to_owned()],
            recipient: None,
        }
    }

    #[test]
    fn accounts_travel_in_the_group_when_the_document_is_long() {
        let mut manifests = certified().manifests;
        let word = format!("0x{:064}", 1);
        let account = json!({"address": format!("0x{:040}", 8888), "balance": "9".repeat(70), "nonce": 1,
            "code": format!("0x{}", "60".repeat(40_000)), "storage": {&word: word}});
        let accounts = vec![serde_json::from_value(account).unwrap()];
        let (name, group) = manifests.groups.iter_mut().next().unwrap();
        group.spec.genesis.accounts.clone_from(&accounts);
        let genesis = GenesisDocuments::from([(name.clone(), "x".repeat(80_000))]);
        let text = yaml(&documents(&manifests, &everything(), &genesis, &mut vec![])).unwrap();
        // kubectl would read a key without quotation marks as a number.
        assert!(text.contains(&format!("{word:?}: {word:?}")), "{text}");
        let name = "bundle".to_owned();
        let namespace = Namespace::new("theirs").unwrap();
        let found = read(&[SourceFile { name, text }], &namespace).unwrap();
        let group = &found.namespaces[&namespace].groups["group-1"];
        assert_eq!(group.spec.genesis.accounts, accounts);
    }

    #[test]
    fn a_bundle_is_read_as_manifests_of_somebody_else_s_objects() {
        let mut notes = vec![];
        let documents = documents(
            &certified().manifests,
            &everything(),
            &GenesisDocuments::new(),
            &mut notes,
        );
        assert_eq!(notes, Vec::<String>::new());
        let text = yaml(&documents).unwrap();
        let namespace = Namespace::new("theirs").unwrap();
        let file = SourceFile {
            name: "bundle".to_owned(),
            text,
        };
        let found = read(&[file], &namespace)
            .unwrap()
            .namespaces
            .remove(&namespace)
            .unwrap();
        assert!(found.consortiums.is_empty());
        let agency = found.agencies.values().next().unwrap().spec.external.as_ref().unwrap();
        assert!(agency.attestation.is_some() && agency.genesis.len() == 1);
        assert!(found.nodes.len() == 4 && found.nodes.values().all(|node| node.spec.external.is_some()));
        let group = found.groups.values().next().unwrap();
        assert_eq!(group.spec.genesis.hash, Some(format!("0x{}", "ab".repeat(32))));
        assert!(group.spec.local.is_none() && group.spec.agreed.is_none());
    }

    #[test]
    fn no_group_is_named_unless_it_is_asked_for() {
        let mut notes = vec![];
        let mut args = everything();
        args.groups.clear();
        let text = yaml(&documents(
            &certified().manifests,
            &args,
            &GenesisDocuments::new(),
            &mut notes,
        ))
        .unwrap();
        assert!(!text.contains("group") && !text.contains("genesis:"), "{text}");
    }

    #[test]
    fn a_bundle_names_no_group_its_reader_is_not_in() {
        let mut manifests = certified().manifests;
        let recipient = Agency::new("agency-b", manifests.agencies["agency-a"].spec.clone());
        manifests
            .agencies
            .insert("agency-b".to_owned().try_into().unwrap(), recipient);
        let mut args = everything();
        args.agencies = vec!["agency-a".to_owned()];
        args.recipient = Some("agency-b".to_owned());
        let error = check_names(&manifests, &args).unwrap_err().to_string();
        assert!(error.contains("neither seat nor node"), "{error}");
        args.groups.clear();
        check_names(&manifests, &args).unwrap();
        let mut notes = vec![];
        let text = yaml(&documents(&manifests, &args, &GenesisDocuments::new(), &mut notes)).unwrap();
        assert!(!text.contains("group") && !text.contains("genesis:"), "{text}");
        let group = manifests.groups.get_mut("group-1").unwrap();
        let seat = GenesisSeat {
            agency: "agency-b".to_owned(),
            weight: 1,
        };
        group.spec.genesis.committee.as_mut().unwrap().seats.push(seat);
        let found = documents(&manifests, &args, &GenesisDocuments::new(), &mut notes);
        let signed: SignedGenesis = serde_json::from_value(found[0]["spec"]["external"]["genesis"][0].clone()).unwrap();
        assert_eq!(signed.group, "group-1", "the signed hash goes along");
    }

    #[test]
    fn export_omits_node_when_its_attestation_is_outdated() {
        let mut manifests = certified().manifests;
        let node = manifests.nodes.get_mut("node-1").unwrap();
        node.status.as_mut().unwrap().address = Some("moved:30300".to_owned());
        let mut notes = vec![];
        assert_eq!(
            documents(&manifests, &everything(), &GenesisDocuments::new(), &mut notes).len(),
            5
        );
        assert!(
            notes[0].contains("Node/node-1") && notes[0].contains("status.attestation"),
            "{notes:?}"
        );
    }

    #[test]
    fn a_load_balancer_whose_address_no_manifest_names_is_noted() {
        let mut exporter = certified();
        let node = exporter.manifests.nodes.get_mut("node-1").unwrap();
        node.spec.p2p = Some(serde_json::from_value(json!({"service": {"type": "LoadBalancer"}})).unwrap());
        node.status.as_mut().unwrap().address = None;
        exporter.sign(2);
        let mut notes = vec![];
        let documents = documents(&exporter.manifests, &everything(), &GenesisDocuments::new(), &mut notes);
        assert_eq!(documents.len(), 6, "it goes along without an address");
        let expected = "Node/node-1 is exported without an address: the load balancer's address is not exported automatically, \
            because the agency has to sign it; put it into spec.p2p.advertise";
        assert_eq!(notes, [expected]);
    }

    #[test]
    fn export_omits_objects_without_identity() {
        let mut manifests = certified().manifests;
        manifests.nodes.get_mut("node-2").unwrap().status = None;
        manifests
            .agencies
            .get_mut("agency-a")
            .unwrap()
            .status
            .as_mut()
            .unwrap()
            .certificate = None;
        let mut notes = vec![];
        let documents = documents(&manifests, &everything(), &GenesisDocuments::new(), &mut notes);
        assert_eq!(documents.len(), 1, "the group");
        assert_eq!(
            notes[0],
            "Agency/agency-a is left out: it has neither certificate nor request yet"
        );
        assert!(
            notes.contains(&"Node/node-2 is left out: it has no nodeID yet".to_owned()),
            "{notes:?}"
        );
    }
}
