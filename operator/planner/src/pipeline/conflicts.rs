//! Detects settings of Nodes and Groups that cannot work together, using the node's own check, before a node is
//! restarted with them.
//!
//! A conflict with a genesis is always refused, as the node would refuse it. A conflict with values set by a vote is
//! refused only if the settings were just edited. Otherwise it is a warning, because other agencies' votes must not
//! stall a local object.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{GroupSpec, NodeSpec};
use althing_governance::SystemConfig;
use althing_types::config::{ChainSettings, Conflict, NodeConfig};
use althing_types::{NodeId, SealerSet};
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::health::status::{ObjectRef, Reason};
use crate::kinds::group::PlannedGroup;
use crate::kinds::node::{GroupOverrides, NodeForm, group_config};
use crate::kinds::{Context, PlanError};
use crate::manifest::read_spec;
use crate::name::{GroupName, NodeName};
use crate::pipeline::outcomes::Outcomes;

impl Outcomes {
    /// Checks the settings of Nodes and Groups against each group's chain parameters. Stalls the object that caused a
    /// conflict, so that its last accepted spec stays in force.
    pub(super) fn refuse_conflicts(&mut self, ctx: &Context<'_>) {
        let mut nodes = BTreeMap::new();
        let mut groups = BTreeMap::new();
        for (name, planned) in self
            .groups
            .iter()
            .filter_map(|(name, it)| Some((name, it.as_ref().ok()?)))
        {
            let genesis = ChainSettings::from(&planned.genesis.genesis);
            let voted = self.voted_settings(ctx, planned);
            let config = &planned.group.config;
            let since_vote = match voted.as_ref().map(|voted| voted.check_group(config)) {
                Some(Err(conflict)) if has_edited_group_settings(ctx, name) => Some(conflict),
                _ => None,
            };
            let at_genesis = genesis.check_group(config).err().map(with_genesis);
            if let Some(conflict) = at_genesis.or_else(|| Some(since_vote?.to_string())) {
                groups.insert(name.clone(), format!("spec.local.settings: {conflict}"));
            }
            for (node, id, config) in self.own_configs() {
                let at_genesis = genesis.check_node(config, id).err().map(with_genesis);
                let since_vote = || Some(voted.as_ref()?.check_node(config, id).err()?.to_string());
                let Some(conflict) = at_genesis.clone().or_else(since_vote) else {
                    continue;
                };
                let object = ctx.manifests.groups.get(name);
                if !object.is_some_and(|object| self.node_takes_part(ctx, node, name, object)) {
                    continue;
                }
                match (has_edited_node_settings(ctx, node), at_genesis) {
                    (Some(true), _) | (None, Some(_)) => {
                        nodes.insert(node.clone(), format!("spec.settings, with Group {name}: {conflict}"));
                    }
                    (Some(false), Some(_)) => {
                        groups.insert(
                            name.clone(),
                            format!("spec.settings of its member, Node {node}: {conflict}"),
                        );
                    }
                    (Some(false) | None, None) => {}
                }
            }
        }
        let invalid_spec = |text: String| PlanError::stalled(Reason::InvalidSpec, text);
        self.nodes
            .extend(nodes.into_iter().map(|(name, text)| (name, Err(invalid_spec(text)))));
        self.groups
            .extend(groups.into_iter().map(|(name, text)| (name, Err(invalid_spec(text)))));
    }

    /// Checks each member's complete `group.N.ini`, in which the Node's settings override the Group's.
    /// A conflict stalls the Node if those settings are new or edited, and otherwise the Group.
    pub(super) fn refuse_storage_conflicts(&mut self, ctx: &Context<'_>) {
        let mut conflicts = vec![];
        for node in self.nodes.values().flatten() {
            let Some(own) = &node.own else { continue };
            for name in self.groups_of(ctx, &node.name) {
                let Some(Ok(group)) = self.groups.get(&name) else {
                    continue;
                };
                let config = group_config(&own.spec, &own.endpoint, group.group.config.clone());
                if let Err(conflict) = ChainSettings::from(&group.genesis.genesis).check_group(&config) {
                    let before: Option<NodeSpec> = accepted_spec(ctx, &ObjectRef::Node(node.name.clone()));
                    let is_edited = before.is_none_or(|it| {
                        it.storage.unwrap_or_default() != own.spec.storage
                            || GroupOverrides::parse(&it.settings) != Ok(own.spec.overrides)
                    });
                    conflicts.push((node.name.clone(), name, is_edited, conflict));
                }
            }
        }
        for (node, group, is_edited, conflict) in conflicts {
            let text = format!("spec.settings of Node {node}, with the settings of Group {group}: {conflict}");
            let error = PlanError::stalled(Reason::InvalidSpec, text);
            if is_edited {
                self.nodes.insert(node, Err(error));
            } else {
                self.groups.insert(group, Err(error));
            }
        }
    }

    /// Returns warnings about settings of a node or its group that conflict with chain parameters changed by a vote.
    pub(super) fn conflicts_since_votes(
        &self,
        ctx: &Context<'_>,
        planned: &PlannedGroup,
        config: &NodeConfig,
        id: &NodeId,
    ) -> Vec<String> {
        let voted = self.voted_settings(ctx, planned);
        let checks = voted
            .iter()
            .flat_map(|voted| [voted.check_group(&planned.group.config), voted.check_node(config, id)]);
        let note = |conflict| format!("since a vote in Group {}, {conflict}", planned.group.name);
        checks.filter_map(Result::err).map(note).collect()
    }

    fn voted_settings(&self, ctx: &Context<'_>, planned: &PlannedGroup) -> Option<ChainSettings> {
        let name = &planned.group.name;
        let genesis = &planned.genesis.genesis;
        let (timeout_ms, sealers) = match self.chain_view(ctx, name).map(|view| &view.governance) {
            Some(governance) => (
                governance.system_config(&SystemConfig::from(genesis)).timeout_ms,
                governance.sealers(),
            ),
            // Fall back on the status, or stopping all nodes would put a refused edit in force. The status has no
            // timeout, so use that of the genesis.
            None => {
                let last = ctx.status_details(&ObjectRef::Group(name.clone()));
                let last = last.filter(|last| last.genesis_hash == Some(planned.genesis.hash))?;
                (genesis.consensus.timeout_ms, SealerSet::new(last.sealers.clone()))
            }
        };
        Some(ChainSettings {
            timeout_ms,
            sealers,
            is_genesis: false,
            ..genesis.into()
        })
    }

    pub(super) fn own_configs(&self) -> impl Iterator<Item = (&NodeName, &NodeId, &NodeConfig)> {
        self.validated_nodes.iter().filter_map(|(name, node)| match &node.form {
            NodeForm::Own(spec) => Some((name, self.node_ids.get(name)?, &spec.config)),
            NodeForm::External { .. } => None,
        })
    }
}

/// Formats a conflict between settings and a genesis. For the consensus timeout and the sealers, the message adds that
/// the genesis values matter even after a vote has changed them, because a node with a new disk starts from them.
fn with_genesis(conflict: Conflict) -> String {
    match conflict {
        Conflict::PauseOutlastsRound { .. } | Conflict::ExpiryWithinRound { .. } | Conflict::PeerLimitTooLow { .. } => {
            format!(
                "{conflict}. The timeout and sealers of the genesis count even after a vote has changed them, because a node with a new disk \
             starts from them"
            )
        }
        Conflict::ExpiryWithinPause { .. }
        | Conflict::DatabaseWithoutConnection
        | Conflict::ArchiveWithRetention
        | Conflict::ExpiryWithinStep { .. }
        | Conflict::BlockExceedsAnswer { .. } => conflict.to_string(),
    }
}

/// Returns whether a Node's `spec.settings` differs from its last accepted spec, or `None` if no spec was ever
/// accepted.
pub(super) fn has_edited_node_settings(ctx: &Context<'_>, name: &NodeName) -> Option<bool> {
    let before: NodeSpec = accepted_spec(ctx, &ObjectRef::Node(name.clone()))?;
    Some(before.settings != ctx.manifests.nodes.get(name)?.spec.settings)
}

fn has_edited_group_settings(ctx: &Context<'_>, name: &GroupName) -> bool {
    let settings = |spec: &GroupSpec| spec.local.clone().unwrap_or_default().settings;
    let before: Option<GroupSpec> = accepted_spec(ctx, &ObjectRef::Group(name.clone()));
    let both = before.zip(ctx.manifests.groups.get(name));
    both.is_some_and(|(before, now)| settings(&before) != settings(&now.spec))
}

pub(super) fn accepted_spec<T: Serialize + DeserializeOwned>(ctx: &Context<'_>, object: &ObjectRef) -> Option<T> {
    read_spec(object.kind(), ctx.observed.records.accepted.get(object)?)
}
