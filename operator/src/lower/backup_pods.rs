//! Builds the objects that backup pods ([`crate::backup_pod`]) need. They exist as long as the backups are declared, because
//! `kubectl althing` may create such a pod at any time.

use std::collections::BTreeSet;

use althing_planner::backup::target;
use althing_planner::health::status::ObjectRef;
use althing_types::backup::BackupConfig;
use k8s_openapi::api::networking::v1::NetworkPolicySpec;

use super::context::LoweringContext;
use super::network::matching;
use super::node::{NodeContext, spec};
use super::{egress, identity};
use crate::child::{Child, ChildBuilder, ChildKind, Retention};
use crate::names::{self, BACKUP_PODS};

/// Builds the ServiceAccount and the NetworkPolicy of the pods that transfer key backups. They avoid the account `default`,
/// whose cloud identity nobody has labelled for them.
pub(super) fn of_consortium(lowering: &LoweringContext<'_>) -> Option<[Child; 2]> {
    let (name, declared) = target::declared(lowering.manifests)?;
    let config = target::of_keys(declared).ok()?.config;
    let builder = lowering.builder(&ObjectRef::Consortium(name.clone()))?;
    Some([
        identity::account(&builder, BACKUP_PODS.to_owned()),
        policy(lowering, &builder, BACKUP_PODS.to_owned(), BTreeSet::new(), &config),
    ])
}

/// Builds the NetworkPolicy of a node's backup pods. They may connect wherever the node may, because a restore needs its
/// Vault and its database.
pub(super) fn of_node(node: &NodeContext<'_>) -> Option<Child> {
    let config = node.backup()?.config;
    let name = names::backup_policy(&node.process.node);
    Some(policy(
        node.lowering,
        &node.builder,
        name,
        egress::ports_of(node),
        &config,
    ))
}

/// Builds a NetworkPolicy that admits no connection, and allows those to `ports` and to the target of `config`.
fn policy(
    lowering: &LoweringContext<'_>,
    builder: &ChildBuilder<'_>,
    name: String,
    ports: BTreeSet<u16>,
    config: &BackupConfig,
) -> Child {
    let policy = NetworkPolicySpec {
        pod_selector: Some(matching(names::backup_pod_selector(&builder.owner.object))),
        policy_types: Some(vec!["Ingress".to_owned(), "Egress".to_owned()]),
        ingress: None,
        egress: Some(egress::with_backup(
            lowering,
            builder.template.egress.as_ref(),
            ports,
            Some(config),
        )),
    };
    builder.child(ChildKind::NetworkPolicy, name, Retention::Owned, spec(&policy))
}
