//! The logic of `invite` and `admit`, the two commands that the registrar (the holder of the chain key) runs. This
//! module performs no I/O.
//!
//! `invite` builds an invitation. `admit` verifies the application that answers it, adds the new agency to the
//! manifests, and builds the welcome with that agency's certificate.

use althing_crds::v1alpha1::{Consortium, SignedGenesis, Trust};
use althing_planner::exchange::attestation::{
    Baseline, FIELD, Statement, check, check_account, check_genesis, check_requests,
};
use althing_planner::exchange::claims::Claims;
use althing_planner::genesis::{self, GenesisDocument, GenesisInputs};
use althing_planner::kinds::edition;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, ConsortiumName, GroupName, NodeName};
use althing_planner::pki::{Request, request};
use althing_types::GroupId;
use anyhow::{Context, bail, ensure};
use jiff::Timestamp;
use serde_json::{Value, json};

use super::args::{AdmitArgs, InviteArgs};
use super::folder::{DRAFT, Folder, INVITED, name_of, parse};
use super::init::seat;
use super::letter::{Application, Invitation, Letter, Terms, Welcome};
use super::view::{View, error_of};
use crate::bundle::ExportArgs;
use crate::bundle::export::{self, GenesisDocuments, document};
use crate::phrase::Phrase;

/// The name of the file, in an invited agency's manifest folder, that holds the verification phrase (key fingerprint)
/// to read out to the inviting agency.
pub(super) const APPLICATION_PHRASE_FILE: &str = "application-phrase.txt";

fn registrar(view: &View) -> anyhow::Result<(&ConsortiumName, &Consortium)> {
    let (name, consortium) = view.consortium()?;
    ensure!(
        consortium.spec.registrar.is_some(),
        "only the registrar of {name} can invite and admit, because it has the key that signs members' certificates"
    );
    Ok((name, consortium))
}

/// Computes the verification phrase (key fingerprint) of this namespace's agency, which runs the consortium's root CA.
/// It covers the root certificates as well as the agency's identity.
pub(super) fn phrase(view: &View) -> anyhow::Result<Phrase> {
    let (name, agency) = view.own_agency()?;
    Phrase::of(name.as_str(), agency, &trust(view)?.certificates)
}

fn trust(view: &View) -> anyhow::Result<Trust> {
    let (name, consortium) = view.consortium()?;
    let status = consortium.status.as_ref().filter(|it| !it.trusted.is_empty());
    let status = status.with_context(|| format!("Consortium/{name} has no chain certificate yet"))?;
    Ok(Trust {
        certificates: status.trusted.clone(),
        issuing: if status.trusted.len() > 1 {
            status.fingerprint.clone()
        } else {
            None
        },
        waivers: vec![],
    })
}

/// Returns the copies of sent invitations that the inviting agency keeps in its manifest folder. Damaged copies are
/// skipped.
fn invitations(view: &View) -> impl Iterator<Item = Invitation> {
    view.folder
        .with_ending(INVITED)
        .filter_map(|(_, text)| match Letter::read(text) {
            Ok(Letter::Invitation(it)) => Some(*it),
            _ => None,
        })
}

/// Reads and validates the draft manifest of `group`, which is not applied until a second founding agency joins.
/// Returns `None` if there is no draft, or if the Group already exists.
fn draft(view: &View, group: &GroupName) -> anyhow::Result<Option<Value>> {
    let file = format!("{group}.{DRAFT}");
    if view.known.groups.contains_key(group) {
        return Ok(None);
    }
    let Some(text) = view.folder.files.get(&file) else {
        return Ok(None);
    };
    let object: Value = serde_yaml::from_str(text).with_context(|| format!("read {file}"))?;
    let found = parse(std::slice::from_ref(&object), &file, &view.known.namespace)?;
    ensure!(found.groups.contains_key(group), "{file} does not hold Group/{group}");
    Ok(Some(object))
}

/// Checks that the agency in `args` can be invited, and returns the group to invite it to.
pub(super) fn check_invite(view: &View, args: &InviteArgs) -> anyhow::Result<GroupName> {
    registrar(view)?;
    let agency = &args.agency;
    ensure!(
        !view.known.agencies.contains_key(agency),
        "{agency} is in the consortium already; a member needs no invitation for a further group (docs/guides/members.md)"
    );
    let mut groups: Vec<_> = view
        .known
        .groups
        .iter()
        .map(|(name, it)| (name.clone(), it.spec.group_id))
        .collect();
    for name in view
        .folder
        .with_ending(DRAFT)
        .filter_map(|(name, _)| GroupName::new(name).ok())
    {
        let number = draft(view, &name)?.and_then(|it| it["spec"]["groupId"].as_i64());
        groups.push((name, number.unwrap_or_default().try_into()?));
    }
    let group = match (&args.group, groups.as_slice()) {
        (Some(wanted), all) => crate::group_arg::find(wanted, all.iter().map(|(name, id)| (name, id)))?
            .0
            .clone(),
        (None, [(only, _)]) => only.clone(),
        (None, all) => {
            let names: Vec<_> = all.iter().map(|(name, _)| name.as_str()).collect();
            bail!("which group? --group one of {}", names.join(", "))
        }
    };
    // Each applicant would record a genesis of its own, and all but one would have to delete it.
    if draft(view, &group)?.is_some() {
        let is_open = |it: &Invitation| it.to != *agency && it.terms.group == group && view.now <= it.expires;
        if let Some(Invitation { to, .. }) = invitations(view).find(is_open) {
            bail!(
                "{group} is founded by two agencies, and {to} is already invited as the second founder. Admit {to} first, and then invite \
                 {agency}, which joins by vote; or withdraw the invitation by deleting {to}.{INVITED} from the folder"
            );
        }
    }
    Ok(group)
}

/// Exports the public identity data of this namespace's Agencies and Nodes, including their signatures over the genesis
/// of `group` if that Group is applied. Fails until the operator has signed all of them.
fn own_public_data(view: &View, group: &GroupName) -> anyhow::Result<Vec<Value>> {
    let args = ExportArgs::of_group(group.as_str());
    let mut notes = vec![];
    let mut objects = export::documents(&view.known, &args, &GenesisDocuments::new(), &mut notes);
    objects.retain(|it| it["kind"] != "Group");
    notes.retain(|note| !note.starts_with("Group/"));
    ensure!(notes.is_empty(), "{}", notes.join("; "));
    Ok(objects)
}

/// Returns the newest public identity data of the other certified agencies and their declared Nodes, for an invitation
/// to `group`. Their requests for governance changes, and their signatures about other groups, are left out.
fn public_data_of_others(view: &View, group: &GroupName) -> anyhow::Result<Vec<Value>> {
    let mut all = vec![];
    for (name, agency) in view.known.agencies.iter().filter(|(_, it)| it.spec.external.is_some()) {
        let mut objects = view.received_from(name.as_str());
        if objects.is_empty() || view.checked_public_data(&objects).is_err() {
            let nodes = view
                .known
                .nodes
                .iter()
                .filter(|(_, it)| it.spec.agency == name.as_str());
            objects = vec![document("Agency", name.as_str(), json!(agency.spec))];
            objects.extend(nodes.map(|(name, it)| document("Node", name.as_str(), json!(it.spec))));
        }
        // An agency can sign any node name. Only a manifest in this namespace confirms that the name belongs to it.
        let is_declared = |node: &str| {
            view.known
                .nodes
                .get(node)
                .is_some_and(|it| it.spec.agency == name.as_str())
        };
        objects.retain(|it| it["kind"] != "Node" || is_declared(name_of(it)));
        let mut is_certified = false;
        for object in objects.iter_mut().filter(|it| it["kind"] == "Agency") {
            let external = object["spec"]["external"]
                .as_object_mut()
                .context("the object has no spec.external")?;
            external.remove("requests");
            if let Some(Value::Array(signed)) = external.get_mut("genesis") {
                signed.retain(|it| {
                    serde_json::from_value::<SignedGenesis>(it.clone()).is_ok_and(|it| it.group == group.as_str())
                });
            }
            is_certified = external.contains_key("certificate");
        }
        let is_founder = view.known.groups.get(group).is_some_and(|it| {
            let mut sealers = it
                .spec
                .genesis
                .sealers
                .iter()
                .filter_map(|it| view.known.nodes.get(it.as_str()));
            let mut seats = it.spec.genesis.committee.iter().flat_map(|it| &it.seats);
            sealers.any(|it| it.spec.agency == name.as_str()) || seats.any(|it| it.agency == name.as_str())
        });
        ensure!(
            is_certified || !is_founder,
            "the bundle with the certificate of {name} has not arrived; its nodes pass it on once it has run `accept`"
        );
        if is_certified {
            all.extend(objects);
        }
    }
    Ok(all)
}

/// Builds an invitation to `group`, or returns the agency's existing invitation if that has the same terms and has not
/// expired. Fails until the operator has signed everything, so the caller retries.
pub(super) fn invitation(view: &View, args: &InviteArgs, group: &GroupName) -> anyhow::Result<Invitation> {
    let (name, consortium) = registrar(view)?;
    let mut spec = match draft(view, group)? {
        Some(object) => object["spec"].clone(),
        None => {
            let mut spec = view.folder.get("Group", group.as_str())?["spec"].clone();
            spec["genesis"]["hash"] = json!(view.genesis_hash(group.as_str())?);
            spec
        }
    };
    if let Some(fields) = spec.as_object_mut() {
        fields.retain(|field, _| field != "agreed" && field != "local");
    }
    let terms = Terms {
        consortium: name.clone(),
        chain_id: consortium.spec.chain_id,
        cryptography: consortium.spec.cryptography,
        trust: trust(view)?,
        revocations: consortium.status.as_ref().and_then(|it| it.revocations.clone()),
        group: group.clone(),
        spec,
    };
    if let Some(open) = invitations(view).find(|it| it.to == args.agency && it.terms == terms && view.now <= it.expires)
    {
        return Ok(open);
    }
    let objects = [own_public_data(view, group)?, public_data_of_others(view, group)?].concat();
    check_as_applicant(view, &objects)
        .context("`join` would refuse the members' manifests that this invitation would contain")?;
    Ok(Invitation {
        from: view.own_agency()?.0.clone(),
        to: args.agency.clone(),
        expires: Timestamp::from_second(view.now.as_second())? + args.expires_in,
        terms,
        objects,
    })
}

/// Checks an invitation's `objects` as the invited agency will: all together, against a namespace that knows no
/// Agencies or Nodes yet.
fn check_as_applicant(view: &View, objects: &[Value]) -> anyhow::Result<()> {
    let mut blank = view.with(view.folder.clone())?;
    blank.known.agencies.clear();
    blank.known.nodes.clear();
    blank.checked_public_data(objects).map(drop)
}

/// Verifies that an invited agency's application to join contains exactly one agency and its nodes, all signed with the
/// key of its certificate signing request. Returns the parsed manifests and that request.
pub(super) fn verified(view: &View, application: &Application) -> anyhow::Result<(NamespaceManifests, Request)> {
    let name = &application.from;
    let (consortium, found) = registrar(view)?;
    let public_data = view.parse_public_data(&application.objects)?;
    let agency = public_data
        .agencies
        .get(name)
        .filter(|it| it.spec.consortium == consortium.as_str());
    let external = agency.and_then(|it| it.spec.external.as_ref());
    let external = external.filter(|it| public_data.agencies.len() == 1 && it.certificate.is_none());
    let external = external.with_context(|| format!("the file is not the application of {name} to {consortium}"))?;
    let request = request::verify(external.certificate_signing_request.as_deref().unwrap_or_default())?;
    let account = external.governance_account.as_ref().and_then(|it| it.parse().ok());
    ensure!(
        request.common_name == name.as_str()
            && account == Some(request.governance_account)
            && request.cryptography == edition::declared(found),
        "the signing request in the file has another name, account or edition than the application"
    );
    let mut claims = Claims::of_agency(name.as_str(), consortium.as_str(), external);
    claims.nodes.extend(public_data.nodes.keys().map(NodeName::as_str));
    claims.check(&view.known).map_err(error_of)?;
    let key = Some(request.key());
    let newest = None;
    let statement = Statement::agency(name.as_str(), consortium.as_str(), external);
    check(
        FIELD,
        external.attestation.as_ref(),
        &statement,
        Baseline { key, newest },
    )
    .map_err(error_of)?;
    check_account(external, account, key).map_err(error_of)?;
    check_genesis(&external.genesis, key).map_err(error_of)?;
    let owner = |node: &str| Some(view.known.nodes.get(node)?.spec.agency.as_str());
    check_requests(name.as_str(), &external.requests, key, owner).map_err(error_of)?;
    for (node, object) in &public_data.nodes {
        let external = match &object.spec.external {
            Some(external) if object.spec.agency == name.as_str() => external,
            _ => bail!("Node/{node} in the file is not of {name}"),
        };
        let statement = Statement::node(node.as_str(), name.as_str(), external);
        check(
            FIELD,
            external.attestation.as_ref(),
            &statement,
            Baseline { key, newest },
        )
        .map_err(error_of)?;
    }
    Ok((public_data, request))
}

/// Verifies an invited agency's application to join, and its verification phrase (key fingerprint). Returns the
/// manifest folder with the agency added and listed among those to be issued a certificate, and the invitation that the
/// application answers.
pub(super) fn admit(view: &View, application: &Application, args: &AdmitArgs) -> anyhow::Result<(Folder, Invitation)> {
    let name = &application.from;
    let (consortium, found) = registrar(view)?;
    let invitation = invitations(view).find(|it| it.to == *name);
    let invitation = invitation.with_context(|| {
        format!("{name} was not invited from this folder, or its invitation was withdrawn; begin with `invite {name}`")
    })?;
    ensure!(
        invitation.id() == application.invitation,
        "the application answers another invitation than yours to {name}: an altered one, an older one or another registrar's. Send yours again"
    );
    let (public_data, request) = verified(view, application)?;
    let agency = public_data.agencies.get(name).context("no Agency")?;
    ensure!(
        Phrase::of(name.as_str(), agency, &[])?.answering(invitation.id()) == args.phrase,
        "the phrase is not that of this application. Check that it is the application phrase that `join` showed to \
         {name}, not its phrase.txt or your own phrase. If {name} read it out from its \
         {APPLICATION_PHRASE_FILE}, the file is not theirs, or your invitation was altered on its way"
    );
    let mut admitted = found.spec.registrar.iter().flat_map(|it| &it.admit);
    match admitted.find(|it| it.agency == name.as_str()) {
        Some(it) if it.csr_fingerprint == request.fingerprint => return Ok((view.folder.clone(), invitation)),
        None if !view.known.agencies.contains_key(name) => {}
        _ => bail!("the invitation of {name} has been used: an agency of that name is here, with another key"),
    }
    invitation.check_date(view.now)?;
    for (node, object) in &public_data.nodes {
        let id = object.spec.external.as_ref().and_then(|it| it.node_id.as_deref());
        let id = id.with_context(|| format!("Node/{node} in the file has no nodeID"))?;
        let mut ids = view
            .known
            .nodes
            .values()
            .filter_map(|it| it.status.as_ref()?.node_id.as_deref());
        ensure!(
            !view.known.nodes.contains_key(node) && !ids.any(|it| it.eq_ignore_ascii_case(id)),
            "another agency has the name or the key of Node/{node}; {name} must apply with a node of another name and key"
        );
    }
    let mut folder = view.folder.clone();
    let group = &invitation.terms.group;
    let admission = json!({"agency": name, "csrFingerprint": request.fingerprint});
    let path = ["spec", "registrar", "admit"];
    folder.merge(("Consortium", consortium.as_str()), &path, "agency", &[admission])?;
    folder.take(&public_data)?;
    let hash = if invitation.terms.is_founding() {
        found_group(view, &mut folder, application, group, args.allow_more)?;
        computed_hash(&view.with(folder.clone())?, group)?
    } else {
        view.genesis_hash(group.as_str())?.to_owned()
    };
    let mut signed = agency.spec.external.iter().flat_map(|it| &it.genesis);
    ensure!(
        signed.any(|it| it.group == group.as_str() && it.hash == hash),
        "{name} has not signed the genesis of {group} that you have, {hash}. Compare the two manifests; docs/guides/found.md says how to correct one"
    );
    Ok((folder, invitation))
}

/// Turns the draft of `group` into a Group manifest, and adds the applicant's sealers and committee seat to its
/// genesis.
fn found_group(
    view: &View,
    folder: &mut Folder,
    application: &Application,
    group: &GroupName,
    allows_more: bool,
) -> anyhow::Result<()> {
    let name = &application.from;
    let sealers = &application.sealers;
    draft(view, group)?.with_context(|| {
        format!("{group} has started without {name}; run `invite {name}` again, so that it joins by vote")
    })?;
    ensure!(
        sealers.iter().all(|node| application
            .objects
            .iter()
            .any(|it| it["kind"] == "Node" && name_of(it) == node.as_str())),
        "the application names sealers that are not its nodes"
    );
    ensure!(
        allows_more || sealers.len() <= view.own_nodes().len(),
        "{name} asks for {} sealers, more than you have nodes; if you agree, add --allow-more",
        sealers.len()
    );
    let text = folder.files.remove(&format!("{group}.{DRAFT}")).unwrap_or_default();
    let file = folder.files.entry(format!("{group}.yaml")).or_default();
    *file += &if file.is_empty() {
        text
    } else {
        format!("\n---\n{text}")
    };
    add_founder(
        folder,
        group,
        name,
        &sealers.iter().map(|it| json!(it)).collect::<Vec<_>>(),
    )
}

/// Adds the second founding agency's sealers and committee seat to the genesis of `group`. Both founders call this on
/// their own folders, so that they arrive at the same genesis.
pub(super) fn add_founder(
    folder: &mut Folder,
    group: &GroupName,
    agency: &AgencyName,
    sealers: &[Value],
) -> anyhow::Result<()> {
    let object = ("Group", group.as_str());
    folder.merge(object, &["spec", "genesis", "sealers"], "", sealers)?;
    if folder.get(object.0, object.1)?["spec"]["genesis"]["committee"].is_null() {
        return Ok(());
    }
    folder.merge(
        object,
        &["spec", "genesis", "committee", "seats"],
        "agency",
        &[seat(agency)],
    )
}

/// Computes the genesis hash that the operator will derive for `group`. A genesis is recorded only once, so a mismatch
/// between the founders must be found before the Group is applied.
fn computed_hash(view: &View, group: &GroupName) -> anyhow::Result<String> {
    let known = &view.known;
    let consortium = view.consortium()?.1;
    let spec = &known.groups.get(group).context("no Group")?.spec;
    let inputs = GenesisInputs {
        chain_id: u64::try_from(consortium.spec.chain_id)?,
        cryptography: edition::declared(consortium),
        group_id: GroupId::try_from(u32::try_from(spec.group_id)?)?,
        sealers: &view.node_ids(),
        accounts: &view.accounts(),
    };
    let made = genesis::make(&spec.genesis, &inputs).and_then(GenesisDocument::of);
    Ok(made.map_err(error_of)?.hash.to_string())
}

/// Builds the welcome file that carries the invited agency's certificate. Fails until the operator has issued the
/// certificate and signed the genesis, so the caller retries.
pub(super) fn welcome(view: &View, invitation: &Invitation) -> anyhow::Result<Welcome> {
    let to = &invitation.to;
    let group = &invitation.terms.group;
    let status = view.known.agencies.get(to).and_then(|it| it.status.as_ref());
    let certificate = status.and_then(|it| it.certificate.clone());
    let certificate = certificate.with_context(|| format!("the certificate of {to} is not issued yet"))?;
    view.genesis_hash(group.as_str())?;
    Ok(Welcome {
        from: invitation.from.clone(),
        to: to.clone(),
        group: group.clone(),
        certificate,
        objects: own_public_data(view, group)?,
    })
}
