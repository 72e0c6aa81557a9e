//! The logic of `invite`, with which the registrar (the holder of the chain key) offers other agencies a place in a group.
//! This module performs no I/O.

use althing_crds::v1alpha1::{Consortium, Trust};
use althing_planner::genesis::GenesisDocument;
use althing_planner::governance::AgencyRole;
use althing_planner::name::{AgencyName, ConsortiumName, GroupName};
use anyhow::{Context, ensure};
use jiff::{SignedDuration, Timestamp};
use serde_json::json;

use super::folder::{DRAFT, INVITED};
use super::init::nodes_beside;
use super::join::SUGGESTED_NODES_MAX;
use super::letter::{Invitation, Letter, Terms};
use super::view::View;
use super::{founders, members};

/// Returns the namespace's Consortium. Fails if another namespace is its registrar.
pub(super) fn registrar(view: &View) -> anyhow::Result<(&ConsortiumName, &Consortium)> {
    let (name, consortium) = view.consortium()?;
    ensure!(
        consortium.spec.registrar.is_some(),
        "only the registrar of {name} can invite and admit, because it has the key that signs members' certificates"
    );
    Ok((name, consortium))
}

/// Returns the copies of sent invitations that the registrar keeps in its manifest folder. Damaged copies are skipped.
pub(super) fn invitations(view: &View) -> impl Iterator<Item = Invitation> {
    let copies = view.folder.with_ending(INVITED);
    copies.filter_map(|(_, text)| match Letter::read(text) {
        Ok(Letter::Invitation(it)) => Some(*it),
        _ => None,
    })
}

/// Returns the Group or draft that `wanted` names by name or number, or else the only one.
pub(super) fn chosen_group(view: &View, wanted: Option<&str>) -> anyhow::Result<GroupName> {
    let applied = view.known.groups.iter();
    let mut groups: Vec<_> = applied.map(|(name, it)| (name.clone(), it.spec.group_id)).collect();
    let drafts = view.folder.with_ending(DRAFT);
    for name in drafts.filter_map(|(name, _)| GroupName::new(name).ok()) {
        if !view.known.groups.contains_key(&name) {
            let number = founders::draft(view, &name)?["groupId"].as_i64();
            groups.push((name, number.unwrap_or_default().try_into()?));
        }
    }
    let all = groups.iter().map(|(name, id)| (name, id));
    match (wanted, groups.as_slice()) {
        (Some(wanted), _) => Ok(crate::group_arg::find(wanted, all)?.0.clone()),
        (None, [(only, _)]) => Ok(only.clone()),
        (None, []) => anyhow::bail!("there is no Group here; check -f and where the command runs"),
        (None, _) => {
            let names: Vec<_> = all.map(|(name, _)| name.as_str()).collect();
            anyhow::bail!("which group? --group one of {}", names.join(", "))
        }
    }
}

/// Checks that `agencies` can be invited to `group` in this `role`.
pub(super) fn check(view: &View, agencies: &[AgencyName], role: AgencyRole, group: &GroupName) -> anyhow::Result<()> {
    let is_founding = !view.may_have_started(group);
    ensure!(
        !is_founding || role == AgencyRole::Member,
        "{group} has not started, and all its founders are members. Invite the observer when the group runs"
    );
    // Founders get their manifests before the call has verified them, and a manifest lets its key be voted for.
    ensure!(
        !is_founding || view.known.groups.keys().all(|it| it == group),
        "{group} has not started, and only the first group of a consortium is founded by invitation. Invite to a running group; its \
         members can then add further groups (docs/guides/members.md)"
    );
    let genesis = view.known.groups.get(group).map(|it| &it.spec.genesis);
    for agency in agencies {
        ensure!(
            !view.known.agencies.contains_key(agency),
            "{agency} is in the consortium already, and needs no invitation. To admit it to {group}, run `admit --agency {agency} \
             --group {group} --role ROLE`, with the role member or observer"
        );
        let mut seats = genesis.iter().flat_map(|it| &it.committee).flat_map(|it| &it.seats);
        ensure!(
            is_founding || seats.all(|it| it.agency != agency.as_str()),
            "a former founder of {group} was named {agency}; invite the company under another name"
        );
    }
    Ok(())
}

/// Returns the present terms of `group`. `recorded` is its genesis if it has started. Fails until the operator has
/// published what they need, so the caller retries.
pub(super) fn terms(view: &View, group: &GroupName, recorded: Option<&GenesisDocument>) -> anyhow::Result<Terms> {
    let (name, consortium) = view.consortium()?;
    let status = consortium.status.as_ref().filter(|it| !it.trusted.is_empty());
    let status = status.with_context(|| format!("Consortium/{name} has no chain certificate yet"))?;
    // The other agencies have a copy of the list that the registrar has signed.
    let revocations = match consortium.spec.registrar {
        Some(_) => &status.revocations,
        None => &consortium.spec.revocations,
    };
    let [declared, signed] = [&consortium.spec.revocations, revocations].map(|it| Some(it.as_ref()?.sequence));
    ensure!(declared <= signed, "the revocation list is not signed yet");
    let mut spec = founders::draft(view, group)?;
    if let Some(recorded) = recorded {
        spec["genesis"]["hash"] = json!(recorded.hash);
    }
    if let Some(fields) = spec.as_object_mut() {
        fields.retain(|field, _| !["agreed", "local", "invitation"].contains(&field.as_str()));
    }
    Ok(Terms {
        consortium: name.clone(),
        chain_id: consortium.spec.chain_id,
        cryptography: consortium.spec.cryptography,
        trust: Trust {
            certificates: status.trusted.clone(),
            issuing: status.fingerprint.clone().filter(|_| status.trusted.len() > 1),
            waivers: vec![],
        },
        revocations: revocations.clone(),
        group: group.clone(),
        spec,
        running: recorded.map(|it| members::running(view, group, it)).transpose()?,
    })
}

/// Builds an invitation, or returns the agency's existing one if that has the same terms and has not expired.
pub(super) fn invitation(
    view: &View,
    to: &AgencyName,
    role: AgencyRole,
    terms: &Terms,
    lifetime: SignedDuration,
) -> anyhow::Result<Invitation> {
    if let Some(open) =
        invitations(view).find(|it| it.to == *to && it.role == role && it.terms == *terms && view.now <= it.expires)
    {
        return Ok(open);
    }
    let from = view.own_agency()?.0;
    let nodes = match &terms.running {
        None => view.nodes_of(from).count(),
        Some(_) if role == AgencyRole::Observer => 1,
        // A member needs `vote --allow-more` for a newcomer with more nodes than it has.
        Some(running) => {
            let status = view.known.groups.get(&terms.group).and_then(|it| it.status.as_ref());
            let wanted = nodes_beside(status.map_or(0, |it| it.sealers.len()));
            let counts = running.members.keys().map(|it| view.nodes_of(it).count());
            counts.fold(usize::from(wanted), usize::min)
        }
    };
    Ok(Invitation {
        from: from.clone(),
        to: to.clone(),
        expires: Timestamp::from_second(view.now.as_second())? + lifetime,
        role,
        nodes: u8::try_from(nodes).unwrap_or(u8::MAX).clamp(1, SUGGESTED_NODES_MAX),
        terms: terms.clone(),
    })
}
