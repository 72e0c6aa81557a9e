//! Tells the planner how nodes run on Kubernetes: their addresses, ports, folders and default container. All nodes have
//! the same layout, and each is reached through its own Services.

use alloy_primitives::keccak256;
use althing_crds::v1alpha1::{Node, Template};
use althing_planner::backup::target;
use althing_planner::health::status::ObjectRef;
use althing_planner::kinds::template;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{Namespace, NodeName};
use althing_planner::plan::{Container, Endpoint, Folders, LogTarget, Placement, Ports, RpcSecurity};
use serde_json::json;

use crate::lower::{LiveValues, default_resources, group_names};
use crate::names;
use crate::settings::Settings;

/// The listen address for all of a pod's IPv4 and IPv6 addresses. On a kernel without IPv6, the node falls back to
/// IPv4.
const EVERY_ADDRESS: &str = "::";

/// Returns the addresses, ports and default container of each node that runs in this namespace. The result depends only
/// on the arguments; nothing is allocated that could change later.
pub fn placement(manifests: &NamespaceManifests, settings: &Settings, live: &LiveValues) -> Placement {
    let own = manifests.nodes.iter().filter(|(_, node)| node.spec.external.is_none());
    let resources = serde_json::to_value(default_resources()).ok();
    let resources = resources.map(|resources| resources.to_string());
    let of_groups = group_names(manifests, settings, live);
    let placed = own.map(|(name, node)| {
        let image = live.images.get(name).unwrap_or(&settings.node_image);
        let mut template = template::inherited(manifests, &ObjectRef::Node(name.clone()));
        // Egress rules are not part of the pod, so changing them must not restart it.
        template.egress = None;
        let account = target::account_of(manifests, name);
        let is_customised = template != Template::default() || account.is_some();
        let container = Container {
            template: is_customised.then(|| keccak256(json!([template, account]).to_string())),
            image: Some(image.clone()),
            resources: resources.clone(),
        };
        let mut endpoint = endpoint(&manifests.namespace, name, node, (settings, container));
        // Add the names of all groups of the consortium, so that the certificate is ready before the node joins one.
        let consortium = manifests.consortium_of(&ObjectRef::Node(name.clone()));
        for (group, names) in &of_groups {
            if manifests.consortium_of(&ObjectRef::Group((*group).clone())) == consortium {
                endpoint.dns_names.extend_from_slice(names);
            }
        }
        (name.clone(), endpoint)
    });
    placed.collect()
}

fn endpoint(
    namespace: &Namespace,
    name: &NodeName,
    node: &Node,
    (settings, container): (&Settings, Container),
) -> Endpoint {
    let services =
        [names::node(name), names::p2p_service(name)].map(|service| settings.service_names(&service, namespace));
    let domain = &settings.cluster_domain;
    let more_names = node.spec.rpc.iter().flat_map(|rpc| rpc.dns_names.clone());
    Endpoint {
        p2p_listen: EVERY_ADDRESS.to_owned(),
        client_listen: EVERY_ADDRESS.to_owned(),
        advertise: format!("{}.{namespace}.svc.{domain}", names::p2p_service(name)),
        ports: ports(node),
        folders: Folders::in_container(),
        dns_names: services.into_iter().flatten().chain(more_names).collect(),
        rpc_security: RpcSecurity::Tls,
        remote_rpc: None,
        log: LogTarget::Console,
        container: Some(container),
        program: None,
        allowed_images: settings.allowed_images.clone(),
    }
}

/// Returns a node's ports from its manifest, with the defaults for those that it omits.
pub(crate) fn ports(node: &Node) -> Ports {
    let spec = &node.spec;
    // The CRD's schema already restricts ports to the range from 1 to 65535.
    let port = |requested: Option<i32>, first| requested.and_then(|number| u16::try_from(number).ok()).unwrap_or(first);
    let first = Ports::FIRST;
    Ports {
        p2p: port(spec.p2p.as_ref().and_then(|p2p| p2p.port), first.p2p),
        channel: port(spec.channel.as_ref().and_then(|channel| channel.port), first.channel),
        rpc: port(spec.rpc.as_ref().and_then(|rpc| rpc.port), first.rpc),
        metrics: port(spec.metrics.as_ref().and_then(|metrics| metrics.port), first.metrics),
    }
}

#[cfg(test)]
mod tests {
    use althing_crds::v1alpha1::{ExternalNode, GroupService, NodeRpc, NodeSpec};
    use althing_planner::name::GroupName;

    use super::*;

    fn name(text: &str) -> NodeName {
        NodeName::new(text).unwrap()
    }

    fn settings() -> Settings {
        Settings {
            node_image: "node:1".to_owned(),
            cluster_domain: "cluster.local".to_owned(),
            ..Settings::default()
        }
    }

    #[test]
    fn every_own_node_has_the_same_ports_and_a_name_of_its_own() {
        let mut manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        let mut spec = NodeSpec::of("a");
        spec.rpc = Some(NodeRpc {
            port: Some(9000),
            ..NodeRpc::default()
        });
        manifests.nodes.insert(name("node-0"), Node::new("node-0", spec));
        manifests
            .nodes
            .insert(name("node-1"), Node::new("node-1", NodeSpec::of("a")));
        let placement = placement(&manifests, &settings(), &LiveValues::default());
        let first = &placement[&name("node-0")];
        assert_eq!(first.advertise, "node-0-p2p.trade.svc.cluster.local");
        assert_eq!(
            first.ports,
            Ports {
                rpc: 9000,
                ..Ports::FIRST
            }
        );
        assert_eq!(placement[&name("node-1")].ports, Ports::FIRST);
        assert_eq!(
            first.dns_names,
            [
                "node-0",
                "node-0.trade",
                "node-0.trade.svc",
                "node-0.trade.svc.cluster.local",
                "node-0-p2p",
                "node-0-p2p.trade",
                "node-0-p2p.trade.svc",
                "node-0-p2p.trade.svc.cluster.local",
            ]
        );
        assert!(first.container.is_some() && first.rpc_security == RpcSecurity::Tls);
    }

    #[test]
    fn names_of_groups_are_bounded_when_many_have_a_service() {
        let mut manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        let mut group = althing_crds::examples::group();
        group.spec.local.get_or_insert_default().service = Some(GroupService::default());
        for number in 100..300 {
            manifests
                .groups
                .insert(GroupName::new(format!("group-{number}")).unwrap(), group.clone());
        }
        assert_eq!(group_names(&manifests, &settings(), &LiveValues::default()).len(), 44);
    }

    #[test]
    fn external_node_has_no_endpoint() {
        let mut manifests = NamespaceManifests::new(Namespace::new("trade").unwrap());
        let mut spec = NodeSpec::of("b");
        spec.external = Some(ExternalNode::default());
        manifests.nodes.insert(name("theirs"), Node::new("theirs", spec));
        assert!(placement(&manifests, &settings(), &LiveValues::default()).is_empty());
    }
}
