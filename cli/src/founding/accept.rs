//! The logic of `accept`, which checks a welcome and computes the manifests with which an agency takes part in the group.
//! This module performs no I/O.
//!
//! The welcome comes from the registrar, which may lie. What the manifests take from it is covered by the group's
//! phrase, or signed by a key that the phrase covers. The exceptions for a running group are the names of its founders, which
//! give no rights, and which of the trusted chain certificates is issuing.

use althing_planner::governance::{AgencyRole, Decision, role_text};
use althing_planner::health::status::ObjectRef;
use althing_planner::kinds::consortium;
use althing_planner::name::{AgencyName, GroupName};
use althing_planner::pki::inspect;
use althing_planner::suite;
use althing_types::recovery::parse_recovery;
use anyhow::{Context, bail, ensure};
use serde_json::{Value, json};

use super::folder::{DRAFT, Folder, group_file, name_of};
use super::init::GROUP;
use super::join::{FRESH_START, check_same_consortium};
use super::letter::{RunningGroup, Terms, Welcome};
use super::view::{View, error_of, owner_of};
use super::{founders, members};
use crate::phrase::{GroupPhrase, keys_of};

/// What accepting a welcome would change. None of it may be written before a person has confirmed the phrase.
pub(super) struct Acceptance {
    pub(super) phrase: GroupPhrase,
    /// The objects of an earlier attempt at founding, which must be deleted before `folder` is applied.
    pub(super) obsolete: Vec<ObjectRef>,
    pub(super) folder: Folder,
}

impl Acceptance {
    fn unchanged(view: &View, phrase: GroupPhrase) -> Self {
        Self {
            phrase,
            obsolete: vec![],
            folder: view.folder.clone(),
        }
    }
}

/// Checks `welcome`, and returns the changes that accept it. The folder is unchanged if it has been accepted before.
pub(super) fn accept(view: &View, welcome: &Welcome) -> anyhow::Result<Acceptance> {
    check_same_consortium(view, &welcome.terms)?;
    let is_registrar = view.consortium()?.1.spec.registrar.is_some();
    let own = view.own_agency()?.0;
    if !(welcome.certificates.contains_key(own) || is_registrar && welcome.terms.is_founding()) {
        let names: Vec<_> = welcome.certificates.keys().map(AgencyName::as_str).collect();
        bail!(
            "the welcome is for {}, and you are {own}. If you are a founder and have not agreed to be dropped, tell the others not to \
             accept it",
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
         telephone not to accept it or vote for it"
    );
    let mut roots = terms.trust.certificates.iter();
    ensure!(
        certificate.is_valid_at(view.now) && roots.any(|root| inspect::verify_issued_by(pem, root).is_ok()),
        "your certificate in the welcome was not issued by its chain certificate, or is not valid now"
    );
    let known = view.consortium()?.1.spec.revocations.as_ref();
    ensure!(
        members::revoked(known).is_subset(&members::revoked(terms.revocations.as_ref())),
        "the welcome is out of date, because you have a later revocation list; use the newest file of {}",
        welcome.from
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
    folder.set(("Agency", name.as_str()), &["spec", "certificate"], json!(pem))?;
    for (name, object) in &folder.manifests()?.consortiums {
        let checked = consortium::validate(name, object).map_err(error_of);
        checked.context("the welcome's chain certificates or revocations were altered")?;
    }
    with_partners(&view.with(folder)?, welcome)
}

/// Returns `view` with the welcome's manifests of the agencies that it does not know yet.
fn with_partners(view: &View, welcome: &Welcome) -> anyhow::Result<View> {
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
    let public_data = view.checked_public_data(&objects)?;
    let mut claims = public_data.agencies.values().filter_map(|it| it.spec.external.as_ref());
    ensure!(
        claims.all(|it| it.genesis.is_empty() && it.requests.is_empty()),
        "the welcome has an agency's statements about groups, which only that agency's nodes may bring"
    );
    let mut folder = view.folder.clone();
    folder.take(&public_data)?;
    view.with(folder)
}

/// Accepts the welcome of a new group.
fn found(view: &View, welcome: &Welcome, is_registrar: bool) -> anyhow::Result<Acceptance> {
    let terms = &welcome.terms;
    let group = &terms.group;
    let external = view.known.agencies.iter().filter(|(_, it)| it.spec.external.is_some());
    let mut external: Vec<_> = external.map(|(name, _)| name.clone()).collect();
    // The phrase must describe this file, whatever an earlier welcome has left. The registrar's manifests are its source.
    let offered = if is_registrar {
        view.without(&[])?
    } else {
        install(&view.without(&founders::obsolete(view, &external))?, welcome)?
    };
    let agencies = welcome.objects.iter().filter(|it| it["kind"] == "Agency");
    let all = agencies
        .map(|it| AgencyName::new(name_of(it)))
        .collect::<Result<_, _>>()?;
    let all = founders::with_own(&offered, &all);
    let phrase = founders::phrase(&offered, terms, &all)?;
    let revoked = members::revoked(terms.revocations.as_ref());
    if let Some((name, _)) = offered
        .accounts()
        .iter()
        .find(|(_, it)| revoked.contains(&format!("{it:#x}")))
    {
        bail!("the welcome revokes its own founder {name}; ask {} why", welcome.from);
    }
    let text = format!("{phrase}\n");
    let is_last = view.folder.files.get(founders::PHRASE_FILE) == Some(&text);
    ensure!(
        is_last || !is_registrar,
        "the welcome is not the file that `admit` wrote last; use that one"
    );
    if is_last && view.folder.get("Group", group.as_str()).is_ok() {
        return Ok(Acceptance::unchanged(view, phrase));
    }
    founders::check_not_started(view, group)?;
    for (name, earlier) in &view.known.groups {
        let mut signed = earlier.status.iter().flat_map(|it| &it.attestations);
        ensure!(
            !is_registrar && signed.all(|it| it.checkpoint.is_none()),
            "you have the group {name} already, and only the first group of a consortium is founded by invitation"
        );
    }
    external.retain(|it| identity(view, it) != identity(&offered, it));
    let obsolete = founders::obsolete(view, &external);
    let mut folder = if is_registrar {
        offered.folder
    } else {
        install(&view.without(&obsolete)?, welcome)?.folder
    };
    folder.files.insert(founders::PHRASE_FILE.to_owned(), text);
    let spec = view.group_spec(terms)?;
    let file = group_file(group.as_str());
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
            if founders::is_closed(&founders::draft(view, group)?) {
                folder.set(
                    object,
                    &["spec", "genesis", "permissions"],
                    json!(spec.genesis.permissions),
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
    Ok(Acceptance {
        phrase,
        obsolete,
        folder,
    })
}

/// Accepts the welcome to a running group, and declares the agency's request for the role that it was invited to.
fn enter(view: &View, welcome: &Welcome, running: &RunningGroup) -> anyhow::Result<Acceptance> {
    let terms = &welcome.terms;
    let group = ("Group", terms.group.as_str());
    let recorded = running.document()?;
    let phrase = running.phrase(terms.trusted(), &terms.group)?;
    let declared = view.known.groups.get(&terms.group);
    // A founder's manifest need not have the hash.
    let pinned = declared.and_then(|it| it.spec.genesis.hash.as_deref());
    let hash = pinned.or_else(|| view.genesis_hash(terms.group.as_str()).ok());
    ensure!(
        declared.is_none() || hash == Some(&recorded.hash.to_string()),
        "you have a Group {} with another genesis; join this one with {FRESH_START}",
        terms.group
    );
    if knows_chain(view, &terms.group) {
        return Ok(Acceptance {
            phrase,
            obsolete: vec![],
            folder: reenter(view, welcome, running)?,
        });
    }
    members::check_spec(view, terms, &recorded)?;
    // The members of a further group must not decide whom the agency's nodes trust in all its groups.
    let mut others = view.known.groups.keys().filter(|it| **it != terms.group);
    let view = if others.any(|it| view.may_have_started(it)) {
        with_partners(view, welcome)?
    } else {
        install(view, welcome)?
    };
    check_members(&view, running, welcome.objects.iter().map(owner_of))?;
    let own = view.own_agency()?.0;
    let genesis = view.group_spec(terms)?.genesis;
    let nodes = view.own_nodes();
    let mut seats = genesis.committee.iter().flat_map(|it| &it.seats);
    ensure!(
        seats.all(|it| it.agency != own.as_str()) && nodes.iter().all(|it| !genesis.sealers.contains(&it.to_string())),
        "the Group in the welcome names you or one of your nodes as a founder; join under other names"
    );
    let invitation = json!({
        "genesis": running.genesis,
        "checkpoint": serde_json::to_string(&running.checkpoint_file()?)?,
        "members": Vec::from_iter(running.members.keys()),
    });
    let mut folder = view.folder.clone();
    if folder.get(group.0, group.1).is_err() {
        let (members, seat) = request(&view, welcome, genesis.committee.is_some())?;
        let spec = json!({
            "consortium": terms.consortium,
            "groupId": terms.spec["groupId"],
            "genesis": terms.spec["genesis"],
            "agreed": {"members": members, "committee": seat.map(|it| [it])},
        });
        folder.add(&group_file(terms.group.as_str()), GROUP, group, spec)?;
    }
    folder.set(group, &["spec", "invitation"], invitation)?;
    if let Some(text) = last_recovery(terms, running)? {
        folder.set(group, &["spec", "recovery"], json!(text))?;
    }
    Ok(Acceptance {
        phrase,
        obsolete: vec![],
        folder,
    })
}

/// Returns whether the agency's nodes have had the ledger of `group`, even if they have left it since.
pub(super) fn knows_chain(view: &View, group: &GroupName) -> bool {
    let status = view.known.groups.get(group).and_then(|it| it.status.as_ref());
    status.is_some_and(|it| it.protocol_version.is_some())
}

/// Accepts a welcome to a group whose ledger the agency has. Only the members that it does not know are added, and its
/// request to return if it has left.
fn reenter(view: &View, welcome: &Welcome, running: &RunningGroup) -> anyhow::Result<Folder> {
    let name = &welcome.terms.group;
    let group = ("Group", name.as_str());
    let extended = with_partners(view, welcome)?;
    let owners = welcome.objects.iter().map(owner_of);
    check_members(
        &extended,
        running,
        owners.filter(|it| !view.known.agencies.contains_key(*it)),
    )?;
    let mut folder = extended.folder;
    let own = view.own_agency()?.0;
    // The entries of an agency that is in the group would be its votes, and the phrase does not cover them.
    if members::has_node(view, name, own) {
        return Ok(folder);
    }
    let spec = &view.known.groups.get(name).context("the Group has disappeared")?.spec;
    let mut agreed = spec.agreed.clone().unwrap_or_default();
    let (mut members, seat) = request(view, welcome, spec.genesis.committee.is_some())?;
    members.retain(|new| {
        let mut declared = agreed.latest_members();
        !declared.any(|it| new["node"] == it.node && new["change"].as_i64() <= Some(it.change))
    });
    if members.is_empty() {
        return Ok(folder);
    }
    folder.merge(group, &["spec", "agreed", "members"], "node", &members)?;
    folder.merge(group, &["spec", "agreed", "committee"], "agency", seat.as_slice())?;
    // The list that removed the agency would be reported as outdated once it has returned.
    let removals = [Decision::Leave, Decision::Expel].map(|decision| Some(decision(own.clone()).to_string()));
    if agreed
        .proposals
        .extract_if(.., |it| removals.contains(&it.title))
        .count()
        > 0
    {
        folder.set(group, &["spec", "agreed", "proposals"], json!(agreed.proposals))?;
    }
    Ok(folder)
}

/// Fails unless each of the `agencies` is a member of the group, with the account that `view` has for it.
fn check_members<'a>(
    view: &View,
    running: &RunningGroup,
    mut agencies: impl Iterator<Item = &'a str>,
) -> anyhow::Result<()> {
    let accounts = view.accounts();
    ensure!(
        agencies.all(|name| accounts
            .get(name)
            .is_some_and(|it| running.members.get(name) == Some(it))),
        "the welcome has manifests of an agency that is not among its members with that account"
    );
    Ok(())
}

/// Returns the entries of `spec.agreed` with which the agency requests the role in `welcome`: those for its nodes, and the
/// one for its seat if it is to get one.
fn request(view: &View, welcome: &Welcome, has_committee: bool) -> anyhow::Result<(Vec<Value>, Option<Value>)> {
    let own = view.own_agency()?.0;
    let role = role_text(welcome.role.of_nodes());
    let changes = &welcome.changes;
    let nodes = view.own_nodes().into_iter();
    let members =
        nodes.map(|node| json!({"node": node, "role": role, "change": changes.nodes.get(node).unwrap_or(&1)}));
    let seat = (has_committee && welcome.role == AgencyRole::Member)
        .then(|| json!({"agency": own, "weight": 1, "change": changes.seat.unwrap_or(1)}));
    Ok((members.collect(), seat))
}

/// Returns the document of the last recovery that the confirmed checkpoint names, which a node needs to fetch the ledger.
/// Any other document in the welcome is ignored.
fn last_recovery<'a>(terms: &'a Terms, running: &RunningGroup) -> anyhow::Result<Option<&'a str>> {
    let Some(last) = running
        .checkpoint_file()?
        .checkpoint
        .and_then(|mut it| it.recoveries.pop())
    else {
        return Ok(None);
    };
    let hash = suite::of(running.document()?.genesis.cryptography).hash_fn();
    let is_last = |text: &&str| parse_recovery("spec.recovery", text).is_ok_and(|it| it.digest(hash) == last.digest);
    let text = terms.spec["recovery"].as_str().filter(is_last).with_context(|| {
        format!(
            "the welcome lacks the document of the recovery at block {}; the registrar must put it into spec.recovery of its Group, and \
             run `admit` again",
            last.height
        )
    })?;
    Ok(Some(text))
}

/// Returns the keys of an agency and of its nodes, or `None` if `view` has no such agency.
fn identity(view: &View, agency: &AgencyName) -> Option<impl PartialEq + use<>> {
    let keys = keys_of(agency.as_str(), view.known.agencies.get(agency)?).ok()?;
    let mut nodes = view.node_ids();
    nodes.retain(|node, _| view.nodes_of(agency).any(|it| it == node));
    Some((keys, nodes))
}
