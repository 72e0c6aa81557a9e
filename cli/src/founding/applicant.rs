//! The logic of `join` and `accept`, the two commands that an invited agency runs. This module performs no I/O.
//!
//! `join` turns an invitation into the agency's manifests and an application. `accept` checks the registrar's welcome
//! and adds the certificate from it to those manifests.

use althing_crds::v1alpha1::{ExternalAgency, ExternalNode, SignedGenesis};
use althing_planner::exchange::attestation::{Baseline, FIELD, Statement, check};
use althing_planner::name::{AgencyName, NodeName};
use althing_planner::pki::{inspect, request};
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::args::JoinArgs;
use super::folder::Folder;
use super::init::{GROUP, Ground, add_agency, check_node_options, nodes_beside};
use super::letter::{Application, Invitation, Terms, Welcome};
use super::registrar::add_founder;
use super::view::{View, owner_of};
use crate::bundle::export::document;
use crate::phrase::Phrase;

const CONSORTIUM: &str = "The consortium. The registrar keeps the chain key, and its verification phrase confirms the chain certificates listed here.";

/// Checks an invitation to join a consortium, and returns the manifest folder extended by the invited agency's
/// manifests and the existing members' public identity data. If the folder already has the agency's manifests, they are
/// left unchanged.
pub(super) fn join(view: &View, invitation: &Invitation, args: &JoinArgs, ground: Ground) -> anyhow::Result<Folder> {
    let to = &invitation.to;
    let terms = &invitation.terms;
    let mut own = args.agency.iter().chain(view.own_agencies().map(|(name, _)| name));
    if let Some(other) = own.find(|it| *it != to) {
        anyhow::bail!(
            "the invitation is for {to}, and you are {other}; ask {} for your own",
            invitation.from
        );
    }
    invitation.check_date(view.now)?;
    // Entries of `agreed` would become this agency's votes.
    ensure!(
        terms.spec["agreed"].is_null()
            && terms.spec["local"].is_null()
            && terms.spec["consortium"] == terms.consortium.as_str(),
        "the Group of the invitation has spec.agreed, spec.local or another consortium; an invitation must not set these for you, so ask \
         the registrar for a new one"
    );
    let mut folder = view.folder.clone();
    if view.known.consortiums.is_empty() {
        add_own(&mut folder, invitation, args, ground)?;
    } else {
        check_repeated(view, terms, to)?;
        check_node_options(&folder, std::slice::from_ref(to), &args.nodes, ground)?;
    }
    let public_data = view.with(folder.clone())?.checked_public_data(&invitation.objects)?;
    folder.take(&public_data)?;
    check_phrases(&view.with(folder.clone())?, &invitation.from, &args.phrases)?;
    Ok(folder)
}

fn add_own(folder: &mut Folder, invitation: &Invitation, args: &JoinArgs, ground: Ground) -> anyhow::Result<()> {
    let to = &invitation.to;
    let terms = &invitation.terms;
    let spec = json!({
        "chainId": terms.chain_id,
        "cryptography": terms.cryptography,
        "trust": {"certificates": terms.trust.certificates, "issuing": terms.trust.issuing},
        "revocations": terms.revocations,
    });
    folder.add(
        "consortium.yaml",
        CONSORTIUM,
        ("Consortium", terms.consortium.as_str()),
        spec,
    )?;
    let count = nodes_beside(terms.spec["genesis"]["sealers"].as_array().map_or(0, Vec::len));
    let count = count.min(u8::try_from(nodes_allowed(invitation)).unwrap_or(u8::MAX));
    let nodes = add_agency(folder, (terms.consortium.as_str(), to), &args.nodes, count, ground, 0)?;
    let group = ("Group", terms.group.as_str());
    folder.add(&format!("{}.yaml", terms.group), GROUP, group, terms.spec.clone())?;
    folder.manifests()?;
    if terms.is_founding() {
        return add_founder(
            folder,
            &terms.group,
            to,
            &nodes.iter().map(|it| json!(it)).collect::<Vec<_>>(),
        );
    }
    // The keys are new, so each entry is the first change of its subject on the chain.
    let members = nodes
        .iter()
        .map(|node| json!({"node": node, "role": "Sealer", "change": 1}));
    folder.merge(
        group,
        &["spec", "agreed", "members"],
        "node",
        &members.collect::<Vec<_>>(),
    )?;
    if terms.spec["genesis"]["committee"].is_null() {
        return Ok(());
    }
    let seat = json!({"agency": to, "weight": 1, "change": 1});
    folder.merge(group, &["spec", "agreed", "committee"], "agency", &[seat])
}

/// Returns how many nodes an invited agency can bring by default: the node count of the smallest existing agency, and
/// at least 1. An agency that runs `admit` or `approve` must pass `--allow-more` to accept a newcomer with more sealers
/// than it has nodes itself.
pub(super) fn nodes_allowed(invitation: &Invitation) -> usize {
    let objects = &invitation.objects;
    let counts = objects.iter().filter(|it| it["kind"] == "Agency").map(|agency| {
        let nodes = objects.iter().filter(|it| it["kind"] == "Node");
        nodes.filter(|it| owner_of(it) == owner_of(agency)).count()
    });
    counts.min().unwrap_or_default().max(1)
}

fn check_repeated(view: &View, terms: &Terms, to: &AgencyName) -> anyhow::Result<()> {
    let (name, consortium) = view.consortium()?;
    let trusted = consortium.spec.trust.as_ref().map(|it| &it.certificates);
    let group = view.folder.get("Group", terms.group.as_str()).unwrap_or_default();
    ensure!(
        view.own_agency()?.1.spec.certificate.is_none(),
        "the invitation has been used: {to} has its certificate. To wait for its nodes, run `accept` again"
    );
    ensure!(
        *name == terms.consortium
            && trusted == Some(&terms.trust.certificates)
            && group["spec"]["genesis"]["timestamp"] == terms.spec["genesis"]["timestamp"]
            && group["spec"]["genesis"]["hash"] == terms.spec["genesis"]["hash"],
        "the folder was made for an invitation with another chain certificate or genesis; answer this invitation with a new folder and \
         namespace"
    );
    // The folder stays as it is, and may come from an altered invitation. The phrase would then vouch for terms that are not in force.
    let shared = |spec: &Value| {
        let mut fields = spec.as_object().cloned().unwrap_or_default();
        fields.retain(|field, value| !value.is_null() && !["agreed", "local", "genesis"].contains(&field.as_str()));
        fields
    };
    let issuing = consortium.spec.trust.as_ref().and_then(|it| it.issuing.as_ref());
    ensure!(
        consortium.spec.revocations == terms.revocations
            && issuing == terms.trust.issuing.as_ref()
            && shared(&group["spec"]) == shared(&terms.spec),
        "the folder has other terms than this invitation; make revocations and trust.issuing of Consortium/{name}, and all fields of \
         Group/{} except genesis, agreed and local, equal to the invitation's, or join with a new folder and namespace",
        terms.group
    );
    let own = view.own_nodes();
    let [kept, offered] = [&group["spec"], &terms.spec].map(|spec| {
        let mut genesis = spec["genesis"].clone();
        if let Some(Value::Array(sealers)) = genesis.pointer_mut("/sealers") {
            sealers.retain(|it| own.iter().all(|node| *it != node.as_str()));
        }
        if let Some(Value::Array(seats)) = genesis.pointer_mut("/committee/seats") {
            seats.retain(|it| it["agency"] != to.as_str());
        }
        json!({"groupId": spec["groupId"], "genesis": genesis})
    });
    if let Some((field, kept, offered)) = difference("spec", &kept, &offered) {
        anyhow::bail!(
            "{field} is {offered} in the invitation and, apart from your own entries, {kept} in {}. If you agree with the invitation, \
             correct that file, delete the recorded genesis as docs/guides/found.md says, and repeat this command",
            view.folder.file_of("Group", terms.group.as_str())?
        );
    }
    Ok(())
}

/// Finds the first field in which two JSON values differ. Returns its dotted path, prefixed with `path`, and its value
/// on each side, or `None` if no field differs.
fn difference<'a>(path: &str, one: &'a Value, other: &'a Value) -> Option<(String, &'a Value, &'a Value)> {
    let (Some(left), Some(right)) = (one.as_object(), other.as_object()) else {
        return (one != other).then(|| (path.to_owned(), one, other));
    };
    let mut keys = left.keys().chain(right.keys());
    keys.find_map(|key| difference(&format!("{path}.{key}"), &one[key.as_str()], &other[key.as_str()]))
}

/// Computes the verification phrase (key fingerprint) of each existing agency, which the invited agency expects to hear
/// by telephone. The phrase of `registrar`, the agency that runs the root CA, also covers the root certificates.
pub(super) fn phrases_of_members(view: &View, registrar: &AgencyName) -> anyhow::Result<Vec<(AgencyName, Phrase)>> {
    let roots = view.consortium()?.1.spec.trust.as_ref();
    let roots = roots.map(|it| it.certificates.as_slice()).unwrap_or_default();
    ensure!(!roots.is_empty(), "no chain certificate is given");
    let mut all = vec![];
    for (name, agency) in view.known.agencies.iter().filter(|(_, it)| it.spec.external.is_some()) {
        let roots = if name == registrar { roots } else { &[] };
        all.push((name.clone(), Phrase::of(name.as_str(), agency, roots)?));
    }
    ensure!(
        all.iter().any(|(name, _)| name == registrar),
        "the file is from {registrar}, whose Agency manifest is not in the invitation"
    );
    Ok(all)
}

/// Compares the verification phrases (key fingerprints) that the user has `given` with those of the existing members.
/// Returns the members that remain unverified, and fails if a given phrase matches no member.
fn check_phrases(view: &View, registrar: &AgencyName, given: &[Phrase]) -> anyhow::Result<Vec<AgencyName>> {
    let mut members = phrases_of_members(view, registrar)?;
    if let Some(wrong) = given.iter().find(|it| members.iter().all(|(_, phrase)| phrase != *it)) {
        anyhow::bail!(
            "no member in the invitation has the phrase {wrong}. Check that it is not your own phrase, or an application \
             phrase. If a member read it out from its phrase.txt, the invitation is forged"
        );
    }
    members.retain(|(_, phrase)| !given.contains(phrase));
    Ok(members.into_iter().map(|(name, _)| name).collect())
}

/// Formats a `--phrase` option with a placeholder for each of `members`.
pub(super) fn phrase_options<'a>(members: impl Iterator<Item = &'a str>) -> String {
    let options: Vec<_> = members.map(|name| format!("--phrase \"PHRASE OF {name}\"")).collect();
    options.join(" ")
}

/// Builds the file with which an agency answers `invitation` and requests its certificate. Fails until the operator has
/// generated the agency's keys and signed its public identity data and the genesis, so the caller retries.
pub(super) fn application(view: &View, invitation: &Invitation) -> anyhow::Result<Application> {
    let (name, agency) = view.own_agency()?;
    let group = &invitation.terms.group;
    let status = agency.status.clone().unwrap_or_default();
    let pem = status.certificate_signing_request.as_deref();
    let pem = pem.with_context(|| format!("the operator has not made the keys of Agency/{name} yet"))?;
    let before = Baseline {
        key: Some(request::verify(pem)?.key()),
        newest: None,
    };
    let hash = view.genesis_hash(group.as_str())?.to_owned();
    let found = view.known.groups.get(group).context("no Group")?;
    let of_group = found.status.clone().unwrap_or_default();
    let signed = of_group.attestations.into_iter().find(|it| it.agency == name.as_str());
    let signed = signed.with_context(|| format!("the genesis of Group/{group} is not signed yet"))?;
    let requests: Vec<_> = of_group.requests.into_iter().map(|it| it.requests).collect();
    let asked = found.spec.agreed.as_ref().filter(|it| !it.committee.is_empty());
    ensure!(
        asked.is_none_or(|asked| requests.iter().any(|it| it.members.len() >= asked.members.len())),
        "the request for a seat in Group/{group} is not signed yet"
    );
    let external = ExternalAgency {
        certificate: None,
        certificate_signing_request: Some(pem.to_owned()),
        governance_account: status.governance_account.clone(),
        governance_proof: status.governance_proof.clone(),
        trust: None,
        attestation: status.attestation.clone(),
        genesis: vec![SignedGenesis {
            group: group.to_string(),
            hash,
            document: None,
            checkpoint: signed.checkpoint,
            attestation: signed.attestation,
        }],
        requests,
    };
    let statement = Statement::agency(name.as_str(), &agency.spec.consortium, &external);
    let is_signed = check(FIELD, external.attestation.as_ref(), &statement, before).is_ok();
    ensure!(is_signed, "Agency/{name} is not signed yet");
    let spec = json!({"consortium": agency.spec.consortium, "external": external});
    let mut objects = vec![document("Agency", name.as_str(), spec)];
    for (node, object) in view.known.nodes.iter().filter(|(_, it)| it.spec.external.is_none()) {
        let status = object.status.clone().unwrap_or_default();
        let external = ExternalNode {
            node_id: status.node_id,
            address: status.address,
            certificate: None,
            key_proof: status.key_proof,
            attestation: status.attestation,
        };
        let advertised = object.spec.p2p.as_ref().and_then(|it| it.advertise.as_ref());
        let statement = Statement::node(node.as_str(), name.as_str(), &external);
        let is_signed = check(FIELD, external.attestation.as_ref(), &statement, before).is_ok()
            && external.key_proof.is_some()
            && advertised.is_none_or(|it| {
                external
                    .address
                    .as_ref()
                    .is_some_and(|signed| signed.eq_ignore_ascii_case(it))
            });
        ensure!(is_signed, "Node/{node} is not signed yet");
        objects.push(document(
            "Node",
            node.as_str(),
            json!({"agency": name, "external": external}),
        ));
    }
    let is_sealer = |node: &&NodeName| found.spec.genesis.sealers.iter().any(|it| it == node.as_str());
    Ok(Application {
        from: name.clone(),
        invitation: invitation.id(),
        sealers: view.own_nodes().into_iter().filter(is_sealer).cloned().collect(),
        objects,
    })
}

/// Checks `welcome`, the file in which the inviting agency sends this agency its certificate. Returns the manifest
/// folder extended by that certificate and the sender's signed genesis hash. `phrases` must verify every member.
pub(super) fn accept(view: &View, welcome: &Welcome, phrases: &[Phrase]) -> anyhow::Result<Folder> {
    let from = &welcome.from;
    let to = &welcome.to;
    let group = &welcome.group;
    let roots = view.consortium()?.1.spec.trust.iter().flat_map(|it| &it.certificates);
    let (name, agency) = view.own_agency()?;
    ensure!(name == to, "the welcome is for {to}, and you are {name}");
    let unverified = check_phrases(view, from, phrases)?;
    let pem = agency
        .status
        .as_ref()
        .and_then(|it| it.certificate_signing_request.as_deref());
    let request = request::verify(pem.context("you have not applied yet; run `join` first")?)?;
    let certificate = inspect::first(&welcome.certificate)?;
    ensure!(
        certificate.key() == Some(request.key()),
        "the welcome answers another application than yours: its certificate is for another key"
    );
    let mut folder = view.folder.clone();
    // The command is being repeated. The certificate and the public data may have been renewed since, and must not be
    // rolled back.
    if agency.spec.certificate.is_some() {
        return Ok(folder);
    }
    // From now on, every Agency in the folder counts as verified. The registrar's phrase cannot vouch for the others,
    // because the registrar could have invented them.
    ensure!(
        unverified.is_empty(),
        "each member must read out its phrase to you; add {}",
        phrase_options(unverified.iter().map(AgencyName::as_str))
    );
    ensure!(
        certificate.is_valid_at(view.now)
            && roots
                .into_iter()
                .any(|root| inspect::verify_issued_by(&welcome.certificate, root).is_ok()),
        "the certificate in the welcome was not issued by the chain certificate of the invitation, or is not valid now"
    );
    let public_data = view.checked_public_data(&welcome.objects)?;
    for (name, member) in &public_data.agencies {
        // Only for an agency whose status has a certificate have the checks above compared its key with the one that
        // the phrase covers.
        let known = view
            .known
            .agencies
            .get(name)
            .and_then(|it| it.status.as_ref()?.certificate.as_ref());
        ensure!(
            known.is_some(),
            "the welcome brings Agency/{name}, which was not in the invitation"
        );
        ensure!(
            Phrase::of(name.as_str(), member, &[])?.is_known(name.as_str(), &view.known),
            "the welcome gives Agency/{name} another governance account than the one that its phrase covers"
        );
    }
    let hash = view.genesis_hash(group.as_str())?;
    let signed = public_data.agencies.values().filter_map(|it| it.spec.external.as_ref());
    let mut signed = signed
        .flat_map(|it| &it.genesis)
        .filter(|it| it.group == group.as_str())
        .peekable();
    ensure!(
        signed.peek().is_some() && signed.all(|it| it.hash == hash),
        "{from} has not signed the genesis of {group} that you have, {hash}; compare the two manifests"
    );
    folder.take(&public_data)?;
    folder.set(
        ("Agency", to.as_str()),
        &["spec", "certificate"],
        json!(welcome.certificate),
    )?;
    Ok(folder)
}
