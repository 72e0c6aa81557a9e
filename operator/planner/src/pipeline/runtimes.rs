//! Determines the groups, peers, files and process settings of each local node, from the planning results of all
//! objects.

use std::borrow::Cow;
use std::collections::BTreeMap;

use althing_crds::v1alpha1::Group;
use jiff::{SignedDuration, Timestamp};

use super::agency_keys::AgencyKeys;
use crate::exchange::signing::internal_address;
use crate::health::status::{NotReadyCause, Reason};
use crate::kinds::agency::PlannedAgency;
use crate::kinds::group::inventory;
use crate::kinds::group::{PlannedGroup, has_another_genesis};
use crate::kinds::node::{self, NodeForm, PlannedNode, ValidatedNode};
use crate::kinds::{Context, Outcome, PlanError};
use crate::name::NodeName;
use crate::node_files::{NodeFiles, node_files};
use crate::pipeline::checkpoints::Checkpoints;
use crate::pipeline::genesis_size::NODE_KIB_MAX;
use crate::pipeline::membership;
use crate::pipeline::outcomes::Outcomes;
use crate::pipeline::peer_limits::{GroupSealers, peer_limit_fault};
use crate::pipeline::revocations::{self, RevocationsByConsortium};
use crate::plan::{FileContent, NodeNetwork, Peer, Process, ProcessGroup, ProcessState, UserSecret};

/// How long after a Group's creation a node delays its start while that group cannot be planned yet.
const NEW_GROUP_GRACE: SignedDuration = SignedDuration::from_secs(30);

/// For each local node, everything that it needs to run, or the reason why that cannot be planned.
pub(crate) type NodeRuntimes = BTreeMap<NodeName, Outcome<NodeRuntime>>;

/// The files, process settings and peers that one local node should run with.
#[derive(Clone, Debug)]
pub(crate) struct NodeRuntime {
    pub(crate) files: NodeFiles,
    pub(crate) process: Process,
    pub(crate) network: NodeNetwork,
    /// Messages about settings of the node or its groups that are not in force, or that conflict as the result of a
    /// vote. They do not keep the node from running.
    pub(crate) notes: Vec<String>,
}

impl NodeRuntime {
    fn bytes(&self) -> usize {
        let texts = self.files.files.iter().filter_map(|file| match &file.content {
            FileContent::Text(text) => Some(text),
            _ => None,
        });
        let peers = self
            .network
            .peers
            .iter()
            .map(|peer| size_of::<Peer>() + peer.address.len());
        texts.chain(&self.notes).map(String::len).chain(peers).sum()
    }
}

/// Fails if `bytes`, the total size of the node files planned so far, exceeds 32 MiB. Every node has a copy of its
/// groups' files, so small manifests could otherwise demand gigabytes (ADR 0121).
fn check_size(bytes: usize) -> Outcome<()> {
    const MIB_MAX: usize = 32;
    if bytes <= MIB_MAX << 20 {
        return Ok(());
    }
    let text =
        format!("the files of this namespace's nodes exceed {MIB_MAX} MiB; divide the Nodes among several namespaces");
    Err(PlanError::Stalled(NotReadyCause::new(Reason::InvalidSpec, text)))
}

/// Removes the groups whose genesis accounts would make a node's files too large, and returns a message for each.
/// Groups that the node already runs are kept.
///
/// A node's files share a ConfigMap of 1 MiB, and a rejected ConfigMap would block every change to the node. This check
/// covers nodes that join later, while `genesis_size` covers new Groups.
fn beyond_config_map(groups: &mut Vec<&PlannedGroup>, is_run: impl Fn(&PlannedGroup) -> bool) -> Vec<NotReadyCause> {
    let stays = |group: &PlannedGroup| is_run(group) || group.genesis.genesis.accounts.is_empty();
    groups.sort_by_key(|group| (!stays(group), group.is_new, group.group.id));
    let mut bytes = 0;
    let mut refused = vec![];
    groups.retain(|group| {
        let with_it = bytes + group.genesis.document.len();
        let fits = stays(group) || with_it <= NODE_KIB_MAX << 10;
        if fits {
            bytes = with_it;
        } else {
            let text = format!(
                "Group {}: with its spec.genesis.accounts, the node's genesis files would exceed {NODE_KIB_MAX} KiB; give the group to another node",
                group.group.name
            );
            refused.push(NotReadyCause::new(Reason::InvalidSpec, text));
        }
        fits
    });
    refused
}

/// Returns a message for each ended group that the node will leave at its next restart. Fails if the node runs a group
/// whose manifest is missing but which is not marked as ended.
fn groups_to_leave(ctx: &Context<'_>, node: &NodeName) -> Outcome<Vec<String>> {
    let declared = ctx.manifests.groups.values().filter_map(inventory::id_of).collect();
    if let Some(lost) = inventory::undeclared(ctx, node, &declared) {
        let text = format!(
            "it runs {lost}, which no manifest declares any more; its files stay as they are. To take a node out of a group, vote it out on \
             the chain instead; put the manifest back"
        );
        return Err(PlanError::pending(Reason::GroupUndeclared, text));
    }
    let run = inventory::groups_run(ctx, node);
    let ended = inventory::ended(ctx).into_iter().filter(|(id, _)| run.contains(id));
    let note = |(_, group)| format!("it runs Group {group}, which has ended here, until its next restart");
    Ok(ended.map(note).collect())
}

impl Outcomes {
    /// Computes the files, process settings and peers of every local node that was planned successfully.
    pub(crate) fn runtimes(
        &self,
        ctx: &Context<'_>,
        revocations: &RevocationsByConsortium,
        checkpoints: &Checkpoints<'_>,
    ) -> NodeRuntimes {
        let own = self.nodes.iter().filter_map(|(name, planned)| match planned {
            Ok(planned) => planned.own.as_ref().map(|own| (name, planned, own)),
            Err(_) => None,
        });
        // Existing processes first, so that the limit stalls the Nodes that were added.
        let mut own: Vec<_> = own.collect();
        own.sort_by_key(|(name, ..)| !ctx.observed.nodes.processes.contains_key(*name));
        let sealers = self.group_sealers(ctx);
        let agency_keys = self.agency_keys(ctx);
        let mut runtimes = NodeRuntimes::new();
        let mut bytes = 0;
        for (name, planned, own) in own {
            let mut runtime =
                check_size(bytes).and_then(|()| self.run(ctx, revocations, &sealers, &agency_keys, planned, own));
            if let Ok(NodeRuntime { files, process, .. }) = &mut runtime {
                let groups = process.groups.iter().filter_map(|group| checkpoints.get(&group.name));
                files.files.extend(groups.flat_map(|group| group.files(ctx, name)));
                // This order puts a checkpoint before its genesis, so that an interrupted run leaves no genesis without it.
                files.files.sort_by(|one, other| one.at.cmp(&other.at));
            }
            bytes += runtime.as_ref().map_or(0, NodeRuntime::bytes);
            runtimes.insert(name.clone(), runtime);
        }
        runtimes
    }

    fn run(
        &self,
        ctx: &Context<'_>,
        revocations: &RevocationsByConsortium,
        sealers: &[GroupSealers],
        agency_keys: &AgencyKeys,
        planned: &PlannedNode,
        own: &node::OwnNode,
    ) -> Outcome<NodeRuntime> {
        let name = &planned.name;
        let not_ready = |text: String| PlanError::pending(Reason::DependencyNotReady, text);
        let agency = self
            .agencies
            .get(&planned.agency)
            .and_then(|agency| agency.as_ref().ok());
        let agency = agency.ok_or_else(|| not_ready(format!("Agency {} is not ready", planned.agency)))?;
        let chain = self
            .chains
            .get(&agency.consortium)
            .and_then(|chain| chain.as_ref().ok());
        let chain = chain.ok_or_else(|| not_ready(format!("Consortium {} is not ready", agency.consortium)))?;
        let (groups, mut notes) = self.groups_to_run(ctx, name)?;
        if !ctx.observed.platform.has_node_folders() {
            notes.extend(groups_to_leave(ctx, name)?);
        }
        for group in &groups {
            notes.extend(self.conflicts_since_votes(ctx, group, &own.spec.config, &planned.node_id));
        }
        // With a single group, the note for that group already covers the peer limit.
        if groups.len() > 1 {
            notes.extend(peer_limit_fault(sealers, &own.spec.config, &planned.node_id));
        }
        let peers = self.peers(ctx, name, agency);
        let enforced = revocations.get(&agency.consortium);
        let blacklist = enforced.map(|it| it.blacklist_for(&agency.name)).unwrap_or_default();
        let own = &self.with_sealers_admitted(ctx, own, &groups, &mut notes);
        let keys = agency_keys.get(agency.consortium.as_str()).cloned().unwrap_or_default();
        let policy = self.access_policy(agency.name.as_str());
        let policy = policy.ok_or_else(|| not_ready(format!("Agency {} is not ready", agency.name)))?;
        let files = node_files(planned, own, (chain, &blacklist), keys, &groups, &peers, policy)?;
        let encryption = ctx.manifests.nodes.get(name).and_then(|it| it.spec.encryption.as_ref());
        let backup = &own.spec.config.backup;
        let process = Process {
            namespace: ctx.manifests.namespace.clone(),
            node: name.clone(),
            agency: planned.agency.clone(),
            node_id: planned.node_id,
            ports: own.endpoint.ports,
            groups: groups
                .iter()
                .map(|g| ProcessGroup {
                    id: g.group.id,
                    name: g.group.name.clone(),
                    settings_digest: files.settings_digests.get(&g.group.id).copied().unwrap_or_default(),
                })
                .collect(),
            container: own.endpoint.container_for(&own.spec.container),
            restart_digest: files.restart_digest,
            secrets: own.secrets.iter().map(UserSecret::mount).collect(),
            key_providers: encryption.map(|it| it.providers()).unwrap_or_default(),
            backup_place: backup.is_set().then(|| backup.place().map(str::to_owned)),
        };
        let network = NodeNetwork {
            node: name.clone(),
            endpoint: own.endpoint.clone(),
            peers,
        };
        Ok(NodeRuntime {
            files,
            process,
            network,
            notes,
        })
    }

    /// Returns the groups that a node should run, by ascending number, and messages about those left out. One invalid
    /// group must block neither the node's other groups nor its repair.
    fn groups_to_run(&self, ctx: &Context<'_>, node: &NodeName) -> Outcome<(Vec<&PlannedGroup>, Vec<String>)> {
        let mut groups = vec![];
        let mut left_out = vec![];
        let run = inventory::groups_run(ctx, node);
        for name in self.groups_of(ctx, node) {
            let cause = match self.groups.get(&name) {
                Some(Ok(known)) if joins_over_another_genesis(ctx, node, known) => continue,
                Some(Ok(known)) => match &known.unconfirmed {
                    None => {
                        groups.push(known);
                        continue;
                    }
                    Some(cause) => cause,
                },
                Some(Err(PlanError::Pending(cause) | PlanError::Stalled(cause))) => cause,
                None => continue,
            };
            let object = ctx.manifests.groups.get(&name);
            let text = format!("Group {name}: {}", cause.message);
            let id = object.and_then(inventory::id_of);
            if id.is_some_and(|id| run.contains(&id) && !membership::has_taken_number(ctx, self, &name, id)) {
                // The node already runs this group and no new files can be planned, so its files stay unchanged.
                return Err(PlanError::pending(Reason::DependencyNotReady, text));
            }
            // Partners may take days to accept an offer, or never do. The node neither waits for that nor reports it.
            let is_offered = object.and_then(|it| it.spec.local.as_ref()).is_some_and(|it| it.offer);
            if !(is_offered && cause.reason == Reason::GenesisUnconfirmed) {
                left_out.push((NotReadyCause::new(cause.reason, text), object));
            }
        }
        if !ctx.observed.platform.has_node_folders() {
            let too_large = beyond_config_map(&mut groups, |group| run.contains(&group.group.id));
            left_out.extend(too_large.into_iter().map(|cause| (cause, None)));
        }
        let is_up = ctx
            .observed
            .nodes
            .processes
            .get(node)
            .is_some_and(|found| found.state != ProcessState::Stopped);
        let is_new = groups.is_empty() && !ctx.observed.folders.data.contains(node);
        // A node that is not running waits, so that it starts with all its groups instead of adding them one by one.
        let waits_for = |cause: &NotReadyCause, group: Option<&Group>| {
            // The partners' hashes and checkpoints arrive through running nodes.
            let is_new = is_new && !matches!(cause.reason, Reason::GenesisUnconfirmed | Reason::CheckpointDisputed);
            // A group with a later protocol version or an extension is itself waiting for the node's report.
            let needs_report = group
                .is_some_and(|it| it.spec.genesis.protocol_version > Some(1) || !it.spec.genesis.extensions.is_empty());
            !needs_report && (is_new || group.is_some_and(|it| is_recent(it, ctx.now)))
        };
        if let Some((cause, _)) = left_out
            .iter()
            .find(|(cause, group)| !is_up && waits_for(cause, *group))
        {
            return Err(PlanError::Pending(cause.clone()));
        }
        groups.sort_by_key(|group| group.group.id);
        let notes = left_out.iter();
        let notes = notes.map(|(cause, _)| format!("it runs without {}", cause.message));
        Ok((groups, notes.collect()))
    }

    /// Returns an explanation if the node cannot join a group because it has a different genesis with the same number.
    /// The node still runs its other groups.
    pub(crate) fn refused_join(&self, ctx: &Context<'_>, node: &NodeName) -> Option<NotReadyCause> {
        let names = self.groups_of(ctx, node).into_iter();
        let mut groups = names.filter_map(|name| self.groups.get(&name)?.as_ref().ok());
        let group = &groups.find(|known| joins_over_another_genesis(ctx, node, known))?.group;
        let name = &group.name;
        let id = group.id;
        let text = format!(
            "Group {name}: the node has a group {id} already, with another genesis. Let another node join, or stop this one and \
             move its conf/group.{id}.genesis and data/group{id} away"
        );
        Some(NotReadyCause::new(Reason::GenesisHashDiffers, text))
    }

    /// Exempts the sealers of the node's groups from its deny and allow lists, which could otherwise cost a group its quorum without a
    /// vote.
    fn with_sealers_admitted<'a>(
        &self,
        ctx: &Context<'_>,
        own: &'a node::OwnNode,
        groups: &[&PlannedGroup],
        notes: &mut Vec<String>,
    ) -> Cow<'a, node::OwnNode> {
        let config = &own.spec.config;
        if config.blacklist.node_ids.is_empty() && config.whitelist.is_empty() {
            return Cow::Borrowed(own);
        }
        let mut own = own.clone();
        let config = &mut own.spec.config;
        for group in groups {
            let name = &group.group.name;
            let before = notes.len();
            for sealer in revocations::sealers_of(ctx, self, name) {
                let is_denied = config.blacklist.node_ids.remove(&sealer);
                let is_missing = !config.whitelist.is_empty() && config.whitelist.insert(sealer);
                let field = match (is_denied, is_missing) {
                    (true, _) => "spec.p2p.deny names",
                    (false, true) => "spec.p2p.allow does not name",
                    (false, false) => continue,
                };
                let known = self.node_ids.iter().find(|(_, id)| **id == sealer);
                let who = known.map_or_else(|| format!("{}…", sealer.short()), |(node, _)| format!("Node {node}"));
                notes.push(format!(
                    "{field} {who}, which seals in Group {name}: that node may still connect until a vote has removed it as a sealer"
                ));
            }
            // Sort the new notes by name, because the order of nodeIDs is arbitrary.
            notes.split_at_mut(before).1.sort();
        }
        Cow::Owned(own)
    }

    /// Returns the peers of a node: all other nodes of its consortium whose address is known.
    fn peers(&self, ctx: &Context<'_>, node: &NodeName, agency: &PlannedAgency) -> Vec<Peer> {
        let consortium_of = |node: &ValidatedNode| {
            ctx.manifests
                .agencies
                .get(&node.agency)
                .map(|agency| agency.spec.consortium.as_str())
        };
        let others = self.validated_nodes.values().filter(|other| other.name != *node);
        let others = others.filter(|other| consortium_of(other) == Some(agency.consortium.as_str()));
        let peer = |other: &ValidatedNode| {
            let address = match &other.form {
                NodeForm::External { address, .. } => address.as_ref()?.to_string(),
                NodeForm::Own(_) => internal_address(ctx, &other.name)?,
            };
            Some(Peer {
                node: other.name.clone(),
                node_id: self.node_ids.get(&other.name).copied(),
                address,
            })
        };
        others.filter_map(peer).collect()
    }
}

/// Returns whether a node that is about to join a group has a different genesis file with the same number. This is
/// false for a founder and for a node that runs the group, where a differing file is an edit that the plan overwrites.
fn joins_over_another_genesis(ctx: &Context<'_>, node: &NodeName, known: &PlannedGroup) -> bool {
    let process = ctx.observed.nodes.processes.get(node).map(|found| &found.process);
    let runs_it = process.is_some_and(|it| it.groups.iter().any(|group| group.id == known.group.id));
    !runs_it && !known.group.sealers.contains(node) && has_another_genesis(ctx, node, &known.genesis)
}

/// Returns whether the Group was created so recently that the objects it refers to may still be on their way.
fn is_recent(group: &Group, now: Timestamp) -> bool {
    let made = group.metadata.creation_timestamp.as_ref();
    made.is_some_and(|made| now.duration_since(made.0) < NEW_GROUP_GRACE)
}
