//! Builds a node's StatefulSet. It has one pod, or none while the node is suspended. Its update strategy is `OnDelete`,
//! so the operator decides when the pod is replaced.

use std::collections::BTreeMap;

use althing_planner::plan::SecretLabel;
use k8s_openapi::api::apps::v1::{StatefulSetSpec, StatefulSetUpdateStrategy};
use k8s_openapi::api::core::v1::PodTemplateSpec;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, ObjectMeta};

use super::node::{NodeContext, spec};
use super::{PodProcess, pod};
use crate::child::{Child, ChildKind, Retention};
use crate::names::{self, annotation};

/// The number of old pod templates that a StatefulSet keeps, for users to compare with.
const REVISIONS: i32 = 3;

/// Builds a node's StatefulSet. The data volume is a separate PersistentVolumeClaim instead of a volume claim template,
/// so that it can be expanded.
pub(super) fn stateful_set(node: &NodeContext<'_>) -> Child {
    let name = &node.process.node;
    let container = node.process.container.as_ref();
    let image = container.and_then(|container| container.image.as_ref());
    let image = image.unwrap_or(&node.lowering.settings.node_image);
    let mut labels = names::pod_labels(name, &node.process.agency, node.builder.consortium.as_ref());
    labels.extend(pod::sealer_labels(node));
    labels.extend(pod::apart_label(node.builder.template.sealers_apart));
    labels.extend(node.builder.template.labels.clone());
    let mut annotations = node.builder.template.annotations.clone();
    annotations.insert(
        annotation::PROCESS.to_owned(),
        PodProcess::of(node.process).to_annotation(),
    );
    if node.account().is_some_and(|it| it.label == SecretLabel::Consortium) {
        annotations.insert(annotation::INHERITED_ACCOUNT.to_owned(), "true".to_owned());
    }
    if node.store().is_some() {
        let volumes = annotations.entry(super::store::SAFE_TO_EVICT.to_owned());
        volumes.or_insert_with(|| pod::DATA_VOLUME.to_owned());
    }
    let template = PodTemplateSpec {
        metadata: Some(ObjectMeta {
            labels: Some(labels),
            annotations: Some(annotations),
            ..ObjectMeta::default()
        }),
        spec: Some(pod::pod(node, image)),
    };
    let set = StatefulSetSpec {
        service_name: Some(names::p2p_service(name)),
        replicas: Some(i32::from(!node.lowering.desired.suspended.contains(name))),
        pod_management_policy: Some("Parallel".to_owned()),
        update_strategy: Some(StatefulSetUpdateStrategy {
            type_: Some("OnDelete".to_owned()),
            rolling_update: None,
        }),
        revision_history_limit: Some(REVISIONS),
        selector: LabelSelector {
            match_labels: Some(names::pod_selector(name)),
            match_expressions: None,
        },
        template,
        ..StatefulSetSpec::default()
    };
    // Record the last working image here and on the ConfigMap, since either may be deleted. The annotation is empty
    // while the template has that image, which saves a write for each new node.
    let proven_image = node.lowering.live.images.get(name).filter(|it| *it != image);
    let note = BTreeMap::from([(annotation::IMAGE.to_owned(), proven_image.cloned().unwrap_or_default())]);
    node.builder.annotated(
        ChildKind::StatefulSet,
        names::node(name),
        Retention::Owned,
        &note,
        spec(&set),
    )
}
