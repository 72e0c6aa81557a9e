//! The logic of `admit`, with which the registrar verifies applications, certifies their agencies and builds the welcome.
//! Any member can admit an agency that has its certificate already. This module performs no I/O.
//!
//! An agency that joins a running group is verified by its own phrase first. Founders are certified before anybody has
//! verified them, so that one call can confirm the whole group. A founder that is dropped is therefore revoked.

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::{ChangeRequest, Governance, Subject};
use althing_planner::genesis::GenesisDocument;
use althing_planner::governance::AgencyRole;
use althing_planner::health::status::ObjectRef;
use althing_planner::kinds::edition;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, GroupName};
use althing_planner::pki::{Request, request};
use anyhow::{Context, bail, ensure};
use serde_json::json;

use super::args::AdmitArgs;
use super::folder::{Folder, INVITED};
use super::invite::{self, invitations, registrar};
use super::join::FRESH_START;
use super::letter::{Application, ChangeNumbers, Invitation, Welcome};
use super::view::View;
use super::{founders, members};
use crate::phrase::{GroupPhrase, Phrase};

const ADMITTED: [&str; 3] = ["spec", "registrar", "admit"];

/// The changes with which the registrar admits agencies to a group.
pub(super) struct Admission {
    pub(super) group: GroupName,
    /// The agencies that get a welcome: all invited founders that remain, or the one that joins a running group.
    pub(super) agencies: BTreeSet<AgencyName>,
    /// The role in the invitation of those agencies.
    pub(super) role: AgencyRole,
    /// The invited founders whose applications have yet to be admitted.
    pub(super) silent: BTreeSet<AgencyName>,
    /// The objects of an earlier attempt at founding, which must be deleted before `folder` is applied.
    pub(super) obsolete: Vec<ObjectRef>,
    pub(super) folder: Folder,
}

/// Verifies that an application contains exactly one agency and its nodes, all signed with the key of its certificate
/// signing request. Returns the parsed manifests and that request.
pub(super) fn verified(view: &View, application: &Application) -> anyhow::Result<(NamespaceManifests, Request)> {
    let name = &application.from;
    let (consortium, found) = registrar(view)?;
    let public_data = view.parse_public_data(&application.objects)?;
    let has_only_own_nodes = public_data.nodes.values().all(|it| it.spec.agency == name.as_str());
    let agency = public_data.agencies.get(name);
    let agency =
        agency.filter(|_| public_data.agencies.len() == 1 && !public_data.nodes.is_empty() && has_only_own_nodes);
    let external = agency.and_then(|it| it.spec.external.as_ref());
    let external = external.filter(|it| {
        it.certificate.is_none() && it.attestation.is_some() && it.genesis.is_empty() && it.requests.is_empty()
    });
    let external = external.with_context(|| format!("the file is not the application of {name} to {consortium}"))?;
    let request = request::verify(external.certificate_signing_request.as_deref().unwrap_or_default())?;
    ensure!(
        request.common_name == name.as_str() && request.cryptography == edition::declared(found),
        "the signing request in the file has another name or edition than the application"
    );
    for (node, object) in &public_data.nodes {
        let id = object.spec.external.as_ref().and_then(|it| it.node_id.as_ref());
        id.with_context(|| format!("Node/{node} in the file has no nodeID"))?;
    }
    // An application that is given again is checked like a new one, although the agency may have newer data by now.
    let earlier = view.nodes_of(name).cloned().map(ObjectRef::Node);
    let earlier: Vec<_> = earlier.chain([ObjectRef::Agency(name.clone())]).collect();
    view.without(&earlier)?.check_import(&public_data)?;
    Ok((public_data, request))
}

/// Returns the registrar's copy of the invitation that `application` answers.
fn answered(view: &View, application: &Application) -> anyhow::Result<Invitation> {
    let name = &application.from;
    let invitation = invitations(view).find(|it| it.to == *name).with_context(|| {
        format!("{name} was not invited from this folder, or its invitation was withdrawn; begin with `invite {name}`")
    })?;
    ensure!(
        invitation.id() == application.invitation,
        "the application answers another invitation than yours to {name}: an altered one, an older one or another registrar's. Send \
         yours again, and have {name} repeat `join`"
    );
    Ok(invitation)
}

/// Verifies an application, and returns the folder with its agency added and listed among those to be certified. Returns
/// `None` if that was done before. `phrase` is checked if it is given.
fn add(view: &View, application: &Application, phrase: Option<&Phrase>) -> anyhow::Result<Option<Folder>> {
    let name = &application.from;
    let (consortium, found) = registrar(view)?;
    let invitation = answered(view, application)?;
    let (public_data, request) = verified(view, application)?;
    ensure!(
        phrase.is_none_or(|it| it.is_known(name.as_str(), &public_data)),
        "the phrase is not that of this application. Check that it is not your own phrase. If {name} read it out from its phrase.txt, \
         the file is not theirs"
    );
    let mut admitted = found.spec.registrar.iter().flat_map(|it| &it.admit);
    match admitted.find(|it| it.agency == name.as_str()) {
        Some(it) if it.csr_fingerprint == request.fingerprint => return Ok(None),
        None if !view.known.agencies.contains_key(name) => {}
        _ if invitation.terms.is_founding() => bail!(
            "the invitation of {name} has been used, with another key. If the earlier application was forged, revoke it with `admit \
             --without {name}`, and then invite {name} again"
        ),
        _ => bail!("the invitation of {name} has been used: an agency of that name is here, with another key"),
    }
    invitation.check_date(view.now)?;
    let mut revoked = found.spec.revocations.iter().flat_map(|it| &it.accounts);
    ensure!(
        !revoked.any(|it| it.parse() == Ok(request.governance_account)),
        "the keys of this application are revoked; {name} must run `join` with {FRESH_START}"
    );
    let mut folder = view.folder.clone();
    let admission = json!({"agency": name, "csrFingerprint": request.fingerprint});
    folder.merge(("Consortium", consortium.as_str()), &ADMITTED, "agency", &[admission])?;
    folder.take(&public_data)?;
    Ok(Some(folder))
}

/// Returns the admission of an agency whose keys a manifest here has already, which needs no change of the folder.
fn admit_known(view: &View, name: &AgencyName, role: AgencyRole, group: Option<&str>) -> anyhow::Result<Admission> {
    let group = invite::chosen_group(view, group)?;
    ensure!(
        view.may_have_started(&group),
        "{group} has not started; admit {name} when it runs"
    );
    let agency = view.known.agencies.get(name).with_context(|| {
        format!(
            "no manifest here names {name}. If it is in the consortium, verify its keys with `bundle import`; otherwise the registrar \
             begins with `invite {name}`"
        )
    })?;
    ensure!(
        agency.spec.external.is_some(),
        "{name} is an agency of your own; add its nodes and its seat to spec.agreed of {group} (docs/guides/members.md, \"Declare a change\")"
    );
    let revoked = members::revoked(view.consortium()?.1.spec.revocations.as_ref());
    let account = view.accounts().remove(name);
    ensure!(
        account.is_none_or(|it| !revoked.contains(&format!("{it:#x}"))),
        "{name} is revoked, which is permanent; the registrar must invite the company under another name"
    );
    // Its nodes would become observers, and it would keep its seat.
    ensure!(
        role == AgencyRole::Member || !members::has_sealer(view, &group, name),
        "{name} is a member of {group}; it must leave the group before it can return as an observer"
    );
    Ok(Admission {
        group,
        agencies: BTreeSet::from([name.clone()]),
        role,
        silent: BTreeSet::new(),
        obsolete: vec![],
        folder: view.folder.clone(),
    })
}

/// Verifies `applications`, and returns the changes that admit their agencies, or the one that `--agency` names.
pub(super) fn admit(view: &View, applications: &[Application], args: &AdmitArgs) -> anyhow::Result<Admission> {
    if let Some((name, role)) = args.agency.as_ref().zip(args.role) {
        return admit_known(view, name, role, args.group.as_deref());
    }
    registrar(view)?;
    let Some(first) = applications.first() else {
        return admit_founders(view, applications, args);
    };
    let name = &first.from;
    let Invitation { terms, role, .. } = answered(view, first)?;
    if terms.is_founding() {
        return admit_founders(view, applications, args);
    }
    ensure!(
        applications.len() == 1 && args.without.is_empty(),
        "{} is running, so its new agencies are admitted one at a time, each with its own --phrase",
        terms.group
    );
    let phrase = args.phrase.as_ref();
    let phrase = phrase.with_context(|| format!("call {name}, and give the phrase that it reads out to --phrase"))?;
    Ok(Admission {
        group: terms.group,
        agencies: BTreeSet::from([name.clone()]),
        role,
        silent: BTreeSet::new(),
        obsolete: vec![],
        folder: add(view, first, Some(phrase))?.unwrap_or_else(|| view.folder.clone()),
    })
}

fn admit_founders(view: &View, applications: &[Application], args: &AdmitArgs) -> anyhow::Result<Admission> {
    ensure!(
        args.phrase.is_none(),
        "leave out --phrase: the founders compare one phrase for the whole group, which this command prints"
    );
    let mut group = founders::pending_group(view)?;
    let invited = invitations(view).filter(|it| it.terms.is_founding());
    let mut agencies: BTreeSet<_> = invited.map(|it| it.to).collect();
    let is_new = |it: &Application| !view.known.agencies.contains_key(&it.from);
    if view.may_have_started(&group) && args.without.is_empty() {
        let late = applications.iter().find(|it| is_new(it));
        let name = late.map_or("AGENCY", |it| it.from.as_str());
        bail!("{group} has started, and gets no further founder; run `invite {name}`, so that it joins by vote");
    }
    // An interrupted command may have removed objects from the folder that are still applied.
    let is_left = |it: &&AgencyName| view.folder.get("Agency", it.as_str()).is_err() && !agencies.contains(*it);
    let external = view.known.agencies.iter().filter(|(_, it)| it.spec.external.is_some());
    let mut dropped: Vec<_> = external.map(|(name, _)| name).filter(is_left).cloned().collect();
    for name in &args.without {
        ensure!(
            agencies.remove(name) || dropped.contains(name),
            "--without {name}: no founder has that name, or it has been dropped already; the invited founders are: {}",
            list(&agencies)
        );
        dropped.push(name.clone());
    }
    dropped.sort();
    dropped.dedup();
    let is_changed = !dropped.is_empty() || applications.iter().any(is_new) || !view.known.groups.contains_key(&group);
    let mut obsolete = vec![];
    if is_changed {
        let mut groups = view.known.groups.keys();
        groups.try_for_each(|it| founders::check_not_started(view, it))?;
        obsolete = founders::obsolete(view, &dropped);
    }
    let mut next = view.without(&obsolete)?;
    let mut folder = next.folder.clone();
    if is_changed && view.known.groups.contains_key(&group) {
        group = founders::reopen(view, &mut folder, &group)?;
    }
    withdraw(view, &mut folder, &dropped)?;
    next = next.with(folder)?;
    for application in applications.iter().filter(|it| !args.without.contains(&it.from)) {
        let name = &application.from;
        let added = add(&next, application, None).with_context(|| format!("the application of {name}"))?;
        ensure!(agencies.contains(name), "{name} was not invited to found {group}");
        if let Some(folder) = added {
            next = next.with(folder)?;
        }
    }
    let silent = agencies.iter().filter(|it| !next.known.agencies.contains_key(*it));
    let silent: BTreeSet<_> = silent.cloned().collect();
    // Invitations may be withdrawn before the first application is admitted.
    ensure!(
        silent.is_empty() || (silent == agencies && !args.without.is_empty()),
        "the applications of all founders are needed at once, and these are missing: {0}. Add their files, or found the group without \
         them: --without {0}",
        list(&silent)
    );
    if is_changed && silent.is_empty() {
        // A mistake in the draft must be found before anybody is certified.
        let all = founders::with_own(&next, &agencies);
        let mut spec = founders::draft(&next, &group)?;
        founders::complete(&next, &mut spec, &all);
        let checked = founders::genesis_hash(&next, &serde_json::from_value(spec)?);
        checked.with_context(|| format!("correct the manifest or draft of {group}"))?;
    }
    agencies.retain(|it| next.known.agencies.contains_key(it));
    Ok(Admission {
        group,
        agencies,
        role: AgencyRole::Member,
        silent,
        obsolete,
        folder: next.folder,
    })
}

/// Joins names with commas, as options take them.
pub(super) fn list(agencies: &BTreeSet<AgencyName>) -> String {
    Vec::from_iter(agencies.iter().map(AgencyName::as_str)).join(",")
}

/// Withdraws the invitations of the `dropped` founders, and revokes those that have been certified.
fn withdraw(view: &View, folder: &mut Folder, dropped: &[AgencyName]) -> anyhow::Result<()> {
    let (name, consortium) = registrar(view)?;
    let object = ("Consortium", name.as_str());
    for agency in dropped {
        folder.files.remove(&format!("{agency}.{INVITED}"));
    }
    let mut admitted = consortium.spec.registrar.clone().map(|it| it.admit).unwrap_or_default();
    let certified = admitted.extract_if(.., |it| dropped.iter().any(|agency| it.agency == agency.as_str()));
    let accounts = view.accounts();
    let revoked = certified.filter_map(|it| Some(json!(accounts.get(it.agency.as_str())?)));
    let revoked: Vec<_> = revoked.collect();
    if revoked.is_empty() {
        return Ok(());
    }
    let sequence = consortium.spec.revocations.as_ref().map_or(0, |it| it.sequence) + 1;
    folder.set(object, &ADMITTED, json!(admitted))?;
    folder.set(object, &["spec", "revocations", "sequence"], json!(sequence))?;
    folder.merge(object, &["spec", "revocations", "accounts"], "", &revoked)
}

/// Returns the certificates of `agencies`. Fails until the operator has issued them, so the caller retries.
pub(super) fn certificates(
    view: &View,
    agencies: &BTreeSet<AgencyName>,
) -> anyhow::Result<BTreeMap<AgencyName, String>> {
    let certificate = |name: &AgencyName| {
        let status = view.known.agencies.get(name).and_then(|it| it.status.as_ref());
        let pem = status.and_then(|it| it.certificate.clone());
        let pem = pem.with_context(|| format!("the certificate of {name} is not issued yet"))?;
        Ok((name.clone(), pem))
    };
    agencies.iter().map(certificate).collect()
}

/// Builds the welcome for all founders of `group`, and its phrase. `certificates` has those of the invited ones.
pub(super) fn founding_welcome(
    view: &View,
    group: &GroupName,
    certificates: BTreeMap<AgencyName, String>,
) -> anyhow::Result<(Welcome, GroupPhrase)> {
    let invited: BTreeSet<_> = certificates.keys().cloned().collect();
    let all = founders::with_own(view, &invited);
    let mut terms = invite::terms(view, group, None)?;
    founders::complete(view, &mut terms.spec, &all);
    let phrase = founders::phrase(view, &terms, &all)?;
    let mut objects = members::own_objects(view)?;
    objects.extend(invited.iter().flat_map(|it| members::manifests_of(view, it)));
    let welcome = Welcome {
        from: view.own_agency()?.0.clone(),
        certificates,
        role: AgencyRole::Member,
        changes: ChangeNumbers::default(),
        terms,
        objects,
    };
    Ok((welcome, phrase))
}

/// Returns the numbers of the changes that give the nodes of `agency` their `role` in `state`, and the agency its seat.
pub(super) fn change_numbers(view: &View, state: &Governance, agency: &AgencyName, role: AgencyRole) -> ChangeNumbers {
    // If the admission has passed, the agency declares the changes that it has made.
    let number = |subject: Subject, has_passed: bool| {
        let number = i64::try_from(state.next_number(&subject)).ok()? - i64::from(has_passed);
        (number > 1).then_some(number)
    };
    let ids = view.node_ids();
    let nodes = view.nodes_of(agency).filter_map(|node| {
        let id = *ids.get(node)?;
        let has_passed = state.is_in_force(&ChangeRequest::Role(id, role.of_nodes()));
        Some((node.clone(), number(Subject::Node(id), has_passed)?))
    });
    let account = view.accounts().remove(agency);
    ChangeNumbers {
        nodes: nodes.collect(),
        seat: account.and_then(|it| number(Subject::Seat(it), state.seats().contains_key(&it))),
    }
}

/// Builds the welcome for an agency that joins a running group, with notes on members whose data is left out. Fails until
/// the operator has signed a checkpoint of a group that `has_blocks`, so the caller retries.
pub(super) fn joining_welcome(
    view: &View,
    group: &GroupName,
    recorded: &GenesisDocument,
    has_blocks: bool,
    (role, changes): (AgencyRole, ChangeNumbers),
    certificates: BTreeMap<AgencyName, String>,
) -> anyhow::Result<(Welcome, Vec<String>)> {
    let terms = invite::terms(view, group, Some(recorded))?;
    let running = terms.running.as_ref().context("the group is not running")?;
    running.check_signed(has_blocks)?;
    let (objects, notes) = members::objects(view, group, running)?;
    let welcome = Welcome {
        from: view.own_agency()?.0.clone(),
        certificates,
        role,
        changes,
        terms,
        objects,
    };
    Ok((welcome, notes))
}
