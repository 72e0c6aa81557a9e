//! The logic of `accept`, which checks a welcome and computes the manifests with which an agency takes part in the group.
//! This module performs no I/O.
//!
//! The welcome comes from the registrar, which may lie. Everything that the manifests take from it is either covered by
//! the group's phrase, or signed by a key that the phrase covers.

use std::collections::BTreeSet;

use althing_planner::exchange::claims::effective_account;
use althing_planner::health::status::ObjectRef;
use althing_planner::name::AgencyName;
use althing_planner::pki::inspect;
use althing_types::Address;
use anyhow::{Context, bail, ensure};
use serde_json::{Value, json};

use super::folder::{DRAFT, Folder, name_of};
use super::init::GROUP;
use super::join::check_same_consortium;
use super::letter::{RunningGroup, Welcome};
use super::view::{View, owner_of};
use super::{founders, members};
use crate::phrase::{GroupPhrase, keys_of};

/// What accepting a welcome would change. None of it may be written before a person has confirmed the phrase.
pub(super) struct Acceptance {
    pub(super) phrase: GroupPhrase,
    /// The objects of an earlier attempt at founding, which must be deleted before `folder` is applied.
    pub(super) obsolete: Vec<ObjectRef>,
    pub(super) folder: Folder,
}

/// Checks `welcome`, and returns the changes that accept it. Returns `None` if it has been accepted before.
pub(super) fn accept(view: &View, welcome: &Welcome) -> anyhow::Result<Option<Acceptance>> {
    check_same_consortium(view, &welcome.terms)?;
    let is_registrar = view.consortium()?.1.spec.registrar.is_some();
    let own = view.own_agency()?.0;
    if !(welcome.certificates.contains_key(own) || is_registrar && welcome.terms.is_founding()) {
        let names: Vec<_> = welcome.certificates.keys().map(AgencyName::as_str).collect();
        bail!(
            "the welcome is for {}, and you are {own}. If you are a founder, tell the others not to accept it",
            names.join(", ")
        );
    }
    match &welcome.terms.running {
        None => found(view, welcome, is_registrar),
        Some(running) => enter(view, welcome, running),
    }
}

/// Returns `view` with the welcome's chain certificates, revocations and own certificate, and with the other agencies'
/// manifests.
fn install(view: &View, welcome: &Welcome) -> anyhow::Result<View> {
    let terms = &welcome.terms;
    let (name, agency) = view.own_agency()?;
    let (key, account) = keys_of(name.as_str(), agency).context("you have not applied yet; run `join` first")?;
    let pem = welcome
        .certificates
        .get(name)
        .context("the welcome has no certificate for you")?;
    let certificate = inspect::first(pem)?;
    ensure!(
        certificate.public_key == Some(key) && certificate.governance_account.is_none_or(|it| Some(it) == account),
        "the welcome has another key for {name} than yours, so somebody else has applied in your name. Tell the other companies by \
         telephone not to accept or approve it"
    );
    let mut roots = terms.trust.certificates.iter();
    ensure!(
        certificate.is_valid_at(view.now) && roots.any(|root| inspect::verify_issued_by(pem, root).is_ok()),
        "your certificate in the welcome was not issued by its chain certificate, or is not valid now"
    );
    let mut folder = view.folder.clone();
    let consortium = ("Consortium", terms.consortium.as_str());
    folder.set(
        consortium,
        &["spec", "trust", "certificates"],
        json!(terms.trust.certificates),
    )?;
    if terms.trust.issuing.is_some() || !folder.get(consortium.0, consortium.1)?["spec"]["trust"]["issuing"].is_null() {
        folder.set(consortium, &["spec", "trust", "issuing"], json!(terms.trust.issuing))?;
    }
    if let Some(revocations) = &terms.revocations {
        folder.set(consortium, &["spec", "revocations"], json!(revocations))?;
    }
    if agency.spec.certificate.is_none() {
        folder.set(("Agency", name.as_str()), &["spec", "certificate"], json!(pem))?;
    }
    let mut objects = welcome.objects.clone();
    // An agency that is known from an earlier welcome may have newer data by now.
    objects.retain(|it| !view.known.agencies.contains_key(owner_of(it)));
    for object in objects.iter_mut().filter(|it| it["kind"] == "Agency") {
        // The other founders signed their applications before they had certificates.
        if let Some(pem) = welcome.certificates.get(name_of(object))
            && let Some(Value::Object(external)) = object.pointer_mut("/spec/external")
        {
            external.insert("certificate".to_owned(), json!(pem));
        }
    }
    let public_data = view.with(folder.clone())?.checked_public_data(&objects)?;
    let mut claims = public_data.agencies.values().filter_map(|it| it.spec.external.as_ref());
    ensure!(
        claims.all(|it| it.genesis.is_empty() && it.requests.is_empty()),
        "the welcome has an agency's statements about groups, which only that agency's nodes may bring"
    );
    folder.take(&public_data)?;
    view.with(folder)
}

/// Accepts the welcome of a new group.
fn found(view: &View, welcome: &Welcome, is_registrar: bool) -> anyhow::Result<Option<Acceptance>> {
    let terms = &welcome.terms;
    let group = &terms.group;
    let spec = view.group_spec(terms)?;
    let known = view.consortium()?.1.spec.revocations.as_ref();
    ensure!(
        known.map(|it| it.sequence) <= terms.revocations.as_ref().map(|it| it.sequence),
        "the welcome is out of date, because a founder has been dropped since; use the newest file of {}",
        welcome.from
    );
    let revoked = terms.revocations.iter().flat_map(|it| &it.accounts);
    let revoked: BTreeSet<Address> = revoked.filter_map(|it| it.parse().ok()).collect();
    let mut dropped = view.accounts();
    dropped.retain(|_, account| revoked.contains(account));
    let dropped: Vec<_> = dropped.into_keys().collect();
    ensure!(
        view.own_agencies().all(|(name, _)| !dropped.contains(name)),
        "the welcome revokes your keys; ask {} why",
        welcome.from
    );
    let declared = view.folder.manifests()?.groups.remove(group);
    if dropped.is_empty() && declared.is_some_and(|it| it.spec.genesis == spec.genesis) {
        return Ok(None);
    }
    ensure!(
        !is_registrar || !view.known.groups.contains_key(group),
        "the welcome has another genesis than Group/{group}; use the file that `admit` wrote last"
    );
    let obsolete = founders::obsolete(view, group, &dropped)?;
    let cleared = view.without(&obsolete)?;
    let view = if is_registrar {
        cleared
    } else {
        install(&cleared, welcome)?
    };
    let agencies = welcome.objects.iter().filter(|it| it["kind"] == "Agency");
    let all = agencies
        .map(|it| AgencyName::new(name_of(it)))
        .collect::<Result<_, _>>()?;
    let all = founders::with_own(&view, &all);
    let phrase = founders::phrase(&view, terms, &all)?;
    let mut folder = view.folder.clone();
    let file = format!("{group}.yaml");
    let object = ("Group", group.as_str());
    match folder.files.remove(&format!("{group}.{DRAFT}")) {
        // The registrar's draft keeps its comments and its local settings.
        Some(draft) => {
            folder.append(&file, &draft);
            folder.set(object, &["spec", "genesis", "sealers"], json!(spec.genesis.sealers))?;
            if let Some(committee) = &spec.genesis.committee {
                folder.set(
                    object,
                    &["spec", "genesis", "committee", "seats"],
                    json!(committee.seats),
                )?;
            }
            let drafted = folder.manifests()?.groups.remove(group).map(|it| it.spec);
            ensure!(
                drafted.is_some_and(|it| (it.group_id, &it.genesis) == (spec.group_id, &spec.genesis)),
                "{group}.{DRAFT} differs from the welcome; run `admit` again, and send the new file to all founders"
            );
        }
        None => folder.add(&file, GROUP, object, terms.spec.clone())?,
    }
    Ok(Some(Acceptance {
        phrase,
        obsolete,
        folder,
    }))
}

/// Accepts the welcome to a running group, and declares the agency's request for sealers and a seat.
fn enter(view: &View, welcome: &Welcome, running: &RunningGroup) -> anyhow::Result<Option<Acceptance>> {
    let terms = &welcome.terms;
    let group = ("Group", terms.group.as_str());
    let recorded = running.document()?;
    if let Ok(declared) = view.folder.get(group.0, group.1) {
        ensure!(
            declared["spec"]["genesis"]["hash"] == json!(recorded.hash),
            "you have a Group {} with another genesis; join this one with a new folder and namespace",
            terms.group
        );
        return Ok(None);
    }
    members::check_spec(view, terms, &recorded)?;
    let view = install(view, welcome)?;
    let own = view.own_agency()?.0;
    for name in welcome.objects.iter().map(owner_of) {
        let external = view.known.agencies.get(name).and_then(|it| it.spec.external.as_ref());
        let account = external.and_then(effective_account);
        ensure!(
            account.is_some() && account.as_ref() == running.members.get(name),
            "the welcome has manifests of an agency that is not among its members with that account"
        );
    }
    let genesis = view.group_spec(terms)?.genesis;
    let nodes = view.own_nodes();
    let mut seats = genesis.committee.iter().flat_map(|it| &it.seats);
    ensure!(
        seats.all(|it| it.agency != own.as_str()) && nodes.iter().all(|it| !genesis.sealers.contains(&it.to_string())),
        "the Group in the welcome names you or one of your nodes as a founder; join under other names"
    );
    // The keys are new, so each entry is the first change of its subject on the chain.
    let sealers = nodes
        .iter()
        .map(|node| json!({"node": node, "role": "Sealer", "change": 1}));
    let seat = genesis
        .committee
        .map(|_| json!([{"agency": own, "weight": 1, "change": 1}]));
    let mut spec = terms.spec.clone();
    spec["agreed"] = json!({"members": Vec::from_iter(sealers), "committee": seat});
    spec["invitation"] = json!({
        "genesis": running.genesis,
        "checkpoint": running.checkpoint,
        "members": Vec::from_iter(running.members.keys()),
    });
    let mut folder = view.folder.clone();
    folder.add(&format!("{}.yaml", terms.group), GROUP, group, spec)?;
    Ok(Some(Acceptance {
        phrase: running.phrase(terms.consortium.as_str(), &terms.trust.certificates, &terms.group)?,
        obsolete: vec![],
        folder,
    }))
}
