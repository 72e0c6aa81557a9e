//! The logic of `approve`, which each committee member runs when a new agency joins a running group.
//!
//! The new agency's signed request is checked and copied into the Group's `spec.agreed`, which declares the votes for
//! it. This module performs no I/O.

use althing_crds::v1alpha1::{Agency, AgreedMember, MemberRole, RequestedSeat};
use althing_planner::manifest::NamespaceManifests;
use anyhow::{Context, bail, ensure};
use serde_json::{Value, json};

use super::args::ApproveArgs;
use super::folder::Folder;
use super::view::View;
use crate::phrase::Phrase;

/// The node roles and the committee seat that a new agency requests in one group.
#[derive(Clone)]
pub(super) struct Requests {
    pub(super) group: String,
    pub(super) members: Vec<AgreedMember>,
    pub(super) seat: Option<RequestedSeat>,
}

/// A new agency and its requests to join groups. `bundle` holds the agency's manifests as relayed by peer nodes, or is
/// `None` if the requests were found in this namespace's manifests.
pub(super) struct Asked {
    agency: Agency,
    bundle: Option<NamespaceManifests>,
    requests: Vec<Requests>,
}

/// Finds the signed requests to join groups made by the agency named in `args`. They come from the manifests that peer
/// nodes have relayed, or else from this namespace's. Fails until a request has arrived, so the caller retries.
pub(super) fn asked(view: &View, args: &ApproveArgs) -> anyhow::Result<Asked> {
    let name = &args.agency;
    let of = |agency: &Agency, bundle: Option<&NamespaceManifests>| {
        let signed = &agency.spec.external.as_ref()?.requests;
        let nodes = bundle.into_iter().flat_map(|it| it.nodes.values());
        let ids: Vec<_> = nodes
            .filter_map(|it| it.spec.external.as_ref()?.node_id.as_ref())
            .collect();
        let groups = view.known.groups.iter();
        let groups = groups.filter(|(name, group)| {
            (args.group.as_ref()).is_none_or(|wanted| crate::group_arg::matches(wanted, name, group.spec.group_id))
        });
        let requests = groups.filter_map(|(group, object)| {
            let found = signed.iter().find(|it| it.group == group.as_str());
            // If the votes of the other committee members were enough, the request has passed and is no longer
            // published. The agency must still be added to this namespace's manifests.
            let mut members = object
                .status
                .iter()
                .flat_map(|it| it.sealers.iter().chain(&it.observers));
            let has_passed = signed.is_empty() && members.any(|it| ids.contains(&it));
            (found.is_some() || has_passed).then(|| Requests {
                group: group.to_string(),
                members: found.map(|it| it.members.clone()).unwrap_or_default(),
                seat: found.and_then(|it| it.seat),
            })
        });
        let requests: Vec<_> = requests.collect();
        (!requests.is_empty()).then(|| Asked {
            agency: agency.clone(),
            bundle: bundle.cloned(),
            requests,
        })
    };
    let received = view.checked_public_data(&view.received_from(name.as_str()));
    let newest = received
        .as_ref()
        .ok()
        .and_then(|it| of(it.agencies.get(name)?, Some(it)));
    if let Some(asked) = newest.or_else(|| of(view.known.agencies.get(name)?, None)) {
        return Ok(asked);
    }
    received?;
    bail!(
        "no request of {name} has arrived. Its nodes pass it on once it has run `accept`; if they cannot connect, have it run `bundle \
         export --group GROUP`, and give that file to `bundle import`"
    )
}

/// Checks a new agency's verification phrase (key fingerprint) and its request to join a group. Returns the manifest
/// folder with the request added to the Group's `spec.agreed` (the changes that this namespace votes for), and the
/// request itself.
pub(super) fn approve(view: &View, asked: &Asked, args: &ApproveArgs) -> anyhow::Result<(Folder, Requests)> {
    let name = &args.agency;
    let expected = Phrase::of(name.as_str(), &asked.agency)?;
    match &args.phrase {
        Some(phrase) => ensure!(
            expected == *phrase,
            "the phrase is not that of the {name} that asks to join. Check that it is not your own phrase. If {name} read it out from \
             its phrase.txt, the request comes from somebody else who uses that name"
        ),
        // The registrar's signature is not enough: it could certify a key of its own under any name.
        None => ensure!(
            expected.is_known(name.as_str(), &view.known),
            "the key of {name} is new to you: call it, and give the phrase that it reads out to --phrase"
        ),
    }
    let [requests] = asked.requests.as_slice() else {
        let groups: Vec<_> = asked.requests.iter().map(|it| it.group.as_str()).collect();
        bail!("which group? --group one of {}", groups.join(", "));
    };
    let mut folder = view.folder.clone();
    if let Some(bundle) = &asked.bundle {
        folder.take(bundle)?;
    }
    let known = view.with(folder.clone())?.known;
    for member in &requests.members {
        let is_its = known
            .nodes
            .get(member.node.as_str())
            .is_some_and(|it| it.spec.agency == name.as_str());
        ensure!(
            is_its && !member.force,
            "{name} asks for a forced change, or for {}, which is not its node; declare that by hand if you agree",
            member.node
        );
    }
    let sealers = requests
        .members
        .iter()
        .filter(|it| it.role == MemberRole::Sealer)
        .count();
    let weight = requests.seat.map_or(0, |it| it.weight);
    ensure!(
        args.allow_more || (sealers <= view.own_nodes().len().max(1) && weight <= 1),
        "{name} asks for {sealers} sealers and a seat of weight {weight}: more sealers than you have nodes, or more weight than 1. If you \
         agree, add --allow-more"
    );
    let members: Vec<_> = requests.members.iter().map(|it| json!(it)).collect();
    let seat = requests
        .seat
        .map(|it| json!({"agency": name, "weight": it.weight, "change": it.change}));
    let group = ("Group", requests.group.as_str());
    for (list, key, entries) in [
        ("members", "node", members),
        ("committee", "agency", Vec::from_iter(seat)),
    ] {
        let object = folder.get(group.0, group.1)?;
        let declared = object["spec"]["agreed"][list].as_array().into_iter().flatten();
        let is_later = |old: &&Value| {
            let is_older =
                |new: &Value| new[key] == old[key] && new != *old && new["change"].as_i64() <= old["change"].as_i64();
            entries.iter().any(is_older)
        };
        if let Some(later) = declared.into_iter().find(is_later) {
            bail!(
                "the request of {name} is older than your entry {later} in spec.agreed.{list}; {name} must ask again with the next change \
                 number"
            );
        }
        folder.merge(group, &["spec", "agreed", list], key, &entries)?;
    }
    Ok((folder, requests.clone()))
}

/// Checks that the edited Group has been applied, and that the new Agency and the Nodes that it asks to add to the
/// group are `Ready`. The error says what is still pending.
pub(super) fn check_accepted(view: &View, args: &ApproveArgs, requests: &Requests) -> anyhow::Result<()> {
    let applied = view
        .applied
        .groups
        .get(requests.group.as_str())
        .map(|it| &it.spec.agreed);
    let declared = view.known.groups.get(requests.group.as_str()).map(|it| &it.spec.agreed);
    let has_all = applied.zip(declared).is_some_and(|(applied, declared)| {
        let applied = applied.clone().unwrap_or_default();
        let declared = declared.clone().unwrap_or_default();
        declared.members.iter().all(|it| applied.members.contains(it))
            && declared.committee.iter().all(|it| applied.committee.contains(it))
    });
    has_all
        .then_some(())
        .with_context(|| format!("Group/{} is not applied yet", requests.group))?;
    view.check_ready("Agency", args.agency.as_str())?;
    requests
        .members
        .iter()
        .try_for_each(|it| view.check_ready("Node", &it.node))
}
