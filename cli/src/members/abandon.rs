//! `leave --abandon`, which ends a group in this namespace without a vote. It is the way out of a group whose other members
//! have gone, and which would otherwise hold up the restarts of its nodes for ever.

use std::collections::{BTreeMap, BTreeSet};

use althing_planner::governance::Decision;
use althing_planner::health::status::{ObjectRef, abridge_list};
use althing_planner::name::{GroupName, NodeName};
use althing_types::{GroupId, NodeId};
use anyhow::{Context, bail, ensure};
use serde_json::json;

use crate::founding::session::Session;
use crate::founding::view::View;
use crate::status::{GroupState, NamespaceStatus, Platform, Review};

/// Ends the group `wanted` on this namespace's nodes. Without `is_confirmed`, it only says what that would do.
pub(super) async fn run(session: &mut Session<'_>, wanted: &str, is_confirmed: bool) -> anyhow::Result<()> {
    let (view, status) = session.view_with_status().await?;
    let (name, id) = find(session, &view, wanted).await?;
    let nodes: Vec<_> = status.hosts(id).map(|(node, _)| node.name.clone()).collect();
    if nodes.is_empty() && !view.known.groups.contains_key(&name) {
        session.note(format!("{name} has already ended on your nodes."));
        return Ok(());
    }
    let group = status.group(id).filter(|_| !nodes.is_empty());
    let group = group.with_context(|| {
        format!("none of your nodes runs {name}; if it is an offer, take it back with `open-group {name} --withdraw`")
    })?;
    check(&status, group).with_context(|| format!("{name} was not abandoned"))?;
    ensure!(
        is_confirmed,
        "this ends {name} on {} for good. They keep its ledger, but no longer serve it, and its other members may be unable to \
         continue it. If those may return, wait for them instead. To go ahead, add --yes",
        abridge_list(nodes.iter()).join(", ")
    );
    if session.applies {
        let mut folder = view.folder.clone();
        folder.remove("Group", name.as_str());
        let obsolete = [ObjectRef::Group(name.clone())];
        session.replace(&view, &obsolete, None, folder).await?;
        session.note(format!(
            "{name} is abandoned, and its manifest is deleted. Its ledger stays on your disks, and its name and number cannot be used again."
        ));
    } else if !write_only(session, &view, &name).await? {
        return Ok(());
    }
    if status.platform == Platform::Cluster {
        for node in nodes {
            let restart = status.platform.command(&status.namespace, &format!("restart {node}"));
            session.next(format!("you, to stop {name} on {node}"), restart);
        }
    }
    Ok(())
}

/// Returns the name and the number of the group `wanted`. Its manifest may be gone already, if an earlier run has only edited the
/// folder or was interrupted.
async fn find(session: &Session<'_>, view: &View, wanted: &str) -> anyhow::Result<(GroupName, GroupId)> {
    let unknown = match crate::group_arg::in_manifests(wanted, &view.known) {
        Ok((name, group)) => return Ok((name.clone(), GroupId::try_from(u32::try_from(group.spec.group_id)?)?)),
        Err(error) => error,
    };
    if let Ok(name) = GroupName::new(wanted)
        && let Ok(genesis) = session.backend.genesis(&name).await
    {
        return Ok((name, genesis.group_id));
    }
    Err(unknown)
}

/// Makes the next edit that ends the group `name` in the folder, and lists the steps that it leaves to the user. Returns whether
/// the manifest is gone.
async fn write_only(session: &mut Session<'_>, view: &View, name: &GroupName) -> anyhow::Result<bool> {
    let is_cluster = session.backend.platform() == Platform::Cluster;
    let dir = session.dir.display();
    let mut folder = view.folder.clone();
    // A cluster refuses to delete a Group until it has seen the permission, so that needs a commit of its own.
    let is_protected = |group| json!(group)["spec"]["local"]["allowDelete"] != true;
    if is_cluster && view.applied.groups.get(name).is_some_and(is_protected) {
        folder.set(("Group", name.as_str()), &["spec", "local", "allowDelete"], json!(true))?;
        session.commit(view, folder, false).await?;
        session.next("you", format!("have {dir} applied, and repeat this command"));
        return Ok(false);
    }
    folder.remove("Group", name.as_str());
    session.commit(view, folder, false).await?;
    session.note(format!("The manifest of {name} is deleted from {dir}."));
    let last = if is_cluster {
        session.next("you", format!("have {dir} applied, so that Group/{name} is deleted"));
        let namespace = &view.known.namespace;
        format!("kubectl -n {namespace} annotate configmap {name}-genesis althing.dev/ended=true")
    } else {
        session.command(view, &format!("leave --group {name} --abandon --yes"))
    };
    session.next(format!("you, to end {name}"), last);
    Ok(true)
}

/// Fails if this namespace can get out of `group` by a vote, or if it is not safe to abandon it.
fn check(status: &NamespaceStatus, group: &GroupState) -> anyhow::Result<()> {
    let program = status.platform.program();
    // A sealer of this namespace that is down could be the reason why the group makes no blocks.
    if let Some((node, _)) = status.hosts(group.id).find(|(_, it)| it.height.is_none()) {
        bail!(
            "your node {} does not report its state; start or repair that node first (`{program} doctor` says how)",
            node.name
        );
    }
    let is_own = |id: &NodeId| status.node_by_id(id).is_some_and(|it| it.is_own);
    ensure!(
        !group.sealers.iter().all(is_own),
        "no other agency runs a sealer in it; to end it, see \"End a group\" in docs/guides/install.md"
    );
    if !group.lacks_quorum() && !group.stalled {
        let review = Review::of(status, group);
        let review = review.with_context(|| format!("its committee cannot be read; `{program} doctor` says why"))?;
        let leaving = status.index.own.iter().filter_map(|agency| {
            let decision = Decision::Leave(agency.clone());
            let proposal = decision.proposal(review.state(), status.directory(), &BTreeSet::new());
            Some(review.proposal(proposal.ok()?)).filter(|it| it.refusal.is_none())
        });
        let leaving: Vec<_> = leaving.collect();
        // A partner that never votes must not keep a company in a group for ever.
        let has_asked = leaving.iter().any(|it| !it.may_withdraw.is_empty());
        ensure!(
            leaving.is_empty() || has_asked,
            "it makes blocks, so its members can vote you out; run `leave --group {}` without --abandon, and repeat this command only if they do not vote",
            group.label()
        );
        let mut all_live = BTreeMap::new();
        for id in group.sealers.iter().filter(|it| !is_own(it)) {
            let owner = status.owners.of_node(id);
            let owner = owner.map_or_else(|| status.node_label(id), ToString::to_string);
            *all_live.entry(owner).or_insert(true) &= group.live.contains(id);
        }
        if let Some((partner, _)) = all_live.iter().find(|(_, is_live)| **is_live && !has_asked) {
            bail!(
                "it makes blocks, and {partner}, whose sealers all run, depends on yours; first vote out the sealers that are down, \
                 and then run `leave` without --abandon"
            );
        }
    }
    ensure!(
        status.groups.iter().any(|it| it.id != group.id && it.declared),
        "it is your only group; recover it (docs/guides/quorum-recovery.md), or stop your nodes"
    );
    let mut bridges = status.manifests.iter().flat_map(|it| &it.bridges);
    let bridge = bridges.find(|(_, it)| group.name.iter().any(|name| name.as_str() == it.spec.group));
    if let Some((bridge, _)) = bridge {
        bail!("Bridge {bridge} uses it; remove that Bridge first");
    }
    Ok(())
}

/// Returns a sentence, without its full stop, that names the command which abandons `group`.
pub(super) fn hint(group: impl std::fmt::Display) -> String {
    format!(
        "If a partner in {group} is gone for good or never votes, `leave --group {group} --abandon` ends the group on your nodes"
    )
}

/// Returns the [`hint`] for `group` if it may be abandoned now.
pub(super) fn advice(status: &NamespaceStatus, group: &GroupState) -> Option<String> {
    let name = group.name.as_ref()?;
    check(status, group).is_ok().then(|| hint(name))
}

/// Returns a line, with a line break before it, for each group of `node` that may be abandoned. Such a group can hold up the
/// node's restart.
pub fn restart_advice(status: &NamespaceStatus, node: &NodeName) -> String {
    let groups = status.groups.iter();
    let groups = groups.filter(|group| status.hosts(group.id).any(|(it, _)| it.name == *node));
    let lines = groups.filter_map(|it| advice(status, it));
    lines.flat_map(|it| ["\n".to_owned(), it]).collect()
}

#[cfg(test)]
mod tests {
    use althing_governance::ChangeRequest;
    use althing_planner::name::AgencyName;

    use super::*;
    use crate::status::Observation;
    use crate::testing::proposal::{OWN, PARTNER, propose};
    use crate::testing::status::{id, node, observation};

    /// Returns the status of bank-a, which has two groups. In the first, its node `a` sees the `live` ones among the `sealers`.
    /// A sealer whose name begins with `b` belongs to bank-b, and any other to bank-c.
    fn status(sealers: &[&str], live: &[&str]) -> NamespaceStatus {
        status_of(&seen(sealers, live))
    }

    fn seen(sealers: &[&str], live: &[&str]) -> Observation {
        let mut seen = observation(vec![node("a", Some(7), sealers).seeing(live)]);
        let names = sealers.iter().map(|it| (NodeName::new(*it).unwrap(), id(it)));
        seen.index.nodes.extend(names);
        propose(&mut seen, PARTNER, ChangeRequest::Weight(PARTNER, 3));
        let mut manifests = althing_planner::manifest::NamespaceManifests::new(seen.index.namespace.clone());
        for name in sealers {
            let spec = serde_json::from_value(json!({"agency": format!("bank-{}", &name[..1])})).unwrap();
            let manifest = althing_crds::v1alpha1::Node::new(name, spec);
            manifests.nodes.insert(NodeName::new(*name).unwrap(), manifest);
        }
        seen.nodes
            .values_mut()
            .for_each(|it| it.agency = AgencyName::new("bank-a").ok());
        seen.manifests = Some(manifests.into());
        seen
    }

    fn status_of(seen: &Observation) -> NamespaceStatus {
        let mut status = NamespaceStatus::of(seen);
        let mut other = status.groups[0].clone();
        other.id = GroupId::try_from(2).unwrap();
        status.groups.push(other);
        status
    }

    fn refusal(status: &NamespaceStatus) -> String {
        check(status, &status.groups[0]).unwrap_err().to_string()
    }

    #[test]
    fn group_whose_partner_is_gone_may_be_abandoned_unless_it_is_the_only_one() {
        let mut status = status(&["a", "b"], &["a"]);
        let advice = restart_advice(&status, &NodeName::new("a").unwrap());
        assert!(advice.contains("`leave --group group-1 --abandon`"), "{advice}");
        status.groups.pop();
        assert!(refusal(&status).contains("your only group"));
    }

    #[test]
    fn group_that_can_vote_is_not_abandoned() {
        let mut status = status(&["a", "b"], &["a", "b"]);
        assert!(refusal(&status).contains("can vote you out"), "{}", refusal(&status));
        assert_eq!(restart_advice(&status, &NodeName::new("a").unwrap()), "");
        status.groups[0].stalled = true;
        check(&status, &status.groups[0]).unwrap();
    }

    #[test]
    fn group_whose_partner_does_not_vote_on_a_request_to_leave_may_be_abandoned() {
        let mut seen = seen(&["a", "b"], &["a", "b"]);
        let before = status_of(&seen);
        let chain = seen.chains.values_mut().next().unwrap();
        let leave = Decision::Leave(AgencyName::new("bank-a").unwrap());
        let proposal = leave
            .proposal(&chain.governance, before.directory(), &BTreeSet::new())
            .unwrap();
        chain
            .governance
            .vote(chain.now, OWN, &proposal, chain.now.height)
            .unwrap();
        let status = status_of(&seen);
        check(&status, &status.groups[0]).unwrap();
    }

    #[test]
    fn group_that_needs_this_agency_is_abandoned_only_if_every_partner_has_a_sealer_down() {
        let sound = status(&["a", "b0", "b1", "c0"], &["a", "b0", "b1"]);
        assert!(refusal(&sound).contains("bank-b, whose sealers"), "{}", refusal(&sound));
        let lame = status(&["a", "b0", "b1", "b2"], &["a", "b0", "b1"]);
        check(&lame, &lame.groups[0]).unwrap();
    }

    #[test]
    fn group_is_not_abandoned_for_a_fault_of_this_namespace() {
        let nodes = vec![node("a", Some(7), &["a", "b", "x"]), node("b", None, &[])];
        assert!(refusal(&NamespaceStatus::of(&observation(nodes))).contains("your node b"));
        assert!(refusal(&status(&["a"], &["a"])).contains("no other agency"));
    }
}
