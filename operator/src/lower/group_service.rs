//! Builds the Service and NetworkPolicy that give a group's clients one address for all its nodes (ADR 0045).
//! `driver/endpoints` labels the pods behind the Service.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::{GroupService, ServiceType};
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::GroupName;
use althing_planner::plan::Ports;
use k8s_openapi::api::core::v1::{ClientIPConfig, ServiceSpec, SessionAffinityConfig};
use k8s_openapi::api::networking::v1::{
    IPBlock, NetworkPolicyIngressRule, NetworkPolicyPeer, NetworkPolicyPort, NetworkPolicySpec,
};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::context::LoweringContext;
use super::live_values::LiveValues;
use super::node::spec;
use super::pod::port;
use super::{network, service};
use crate::child::{Child, ChildKind, Retention};
use crate::names::{self, label};
use crate::settings::Settings;

/// The timeout of a group Service's session affinity. This is Kubernetes' default, set explicitly so that the
/// comparison with the live Service covers it.
const AFFINITY_SECONDS: i32 = 3 * 3600;

/// Builds the Service and NetworkPolicy for a group's clients. Returns `None` unless the Group's manifest requests a
/// Service.
pub(super) fn children(lowering: &LoweringContext<'_>, group: &GroupName) -> Option<[Child; 2]> {
    let wanted = lowering.manifests.groups.get(group)?.spec.service()?;
    let builder = lowering.builder(&ObjectRef::Group(group.clone()))?;
    let selector = BTreeMap::from([
        (label::NAME.to_owned(), label::ALTHING_NODE.to_owned()),
        (names::serves(group), "true".to_owned()),
    ]);
    let name = names::group_service(group);
    let service_spec = service(wanted, selector.clone());
    let policy_spec = policy(wanted, selector);
    Some([
        service::child(&builder, name.clone(), Some(&wanted.annotations), &service_spec),
        builder.child(ChildKind::NetworkPolicy, name, Retention::Owned, spec(&policy_spec)),
    ])
}

fn service(wanted: &GroupService, selector: BTreeMap<String, String>) -> ServiceSpec {
    // `Local` preserves the client's IP address, which the NetworkPolicy and the node's per-client limits depend on.
    let (kind, traffic) = match wanted.type_ {
        None | Some(ServiceType::ClusterIP) => ("ClusterIP", None),
        Some(ServiceType::NodePort) => ("NodePort", Some("Local")),
        Some(ServiceType::LoadBalancer) => ("LoadBalancer", Some("Local")),
    };
    ServiceSpec {
        type_: Some(kind.to_owned()),
        external_traffic_policy: traffic.map(str::to_owned),
        load_balancer_source_ranges: service::source_ranges(kind, &wanted.client_networks),
        selector: Some(selector),
        ip_family_policy: service::families(kind),
        // Keep a client on one node, because a JSON-RPC filter exists only on the node that installed it.
        session_affinity: Some("ClientIP".to_owned()),
        session_affinity_config: Some(SessionAffinityConfig {
            client_ip: Some(ClientIPConfig {
                timeout_seconds: Some(AFFINITY_SECONDS),
            }),
        }),
        ports: Some(vec![
            service::service_port(port::RPC, Ports::FIRST.rpc),
            service::service_port(port::CHANNEL, Ports::FIRST.channel),
        ]),
        ..ServiceSpec::default()
    }
}

fn policy(wanted: &GroupService, selector: BTreeMap<String, String>) -> NetworkPolicySpec {
    // Never empty: a rule without peers would admit everybody.
    let mut from = vec![network::clients()];
    from.extend(network::clients_in(&wanted.client_namespaces));
    from.extend(wanted.client_networks.iter().map(|cidr| NetworkPolicyPeer {
        ip_block: Some(IPBlock {
            cidr: cidr.clone(),
            except: None,
        }),
        ..NetworkPolicyPeer::default()
    }));
    // Refer to ports by name, because nodes may use different numbers.
    let named = |name: &str| NetworkPolicyPort {
        port: Some(IntOrString::String(name.to_owned())),
        protocol: Some("TCP".to_owned()),
        end_port: None,
    };
    NetworkPolicySpec {
        pod_selector: Some(network::matching(selector)),
        policy_types: Some(vec!["Ingress".to_owned()]),
        ingress: Some(vec![NetworkPolicyIngressRule {
            ports: Some(vec![named(port::RPC), named(port::CHANNEL)]),
            from: Some(from),
        }]),
        egress: None,
    }
}

/// The maximum total length of the DNS names of group Services in a node's certificate. Together with the node's own
/// names, this keeps its certificate chain within the 16 KiB that statuses and peers accept.
pub(crate) const GROUP_NAMES_BYTES: usize = 4096;

/// Returns the DNS names of each group's Service, for the nodes' certificates. Groups whose names do not fit into
/// [`GROUP_NAMES_BYTES`] are omitted, and existing Services have priority.
pub(crate) fn group_names<'a>(
    manifests: &'a NamespaceManifests,
    settings: &Settings,
    live: &LiveValues,
) -> BTreeMap<&'a GroupName, Vec<String>> {
    let mut groups: Vec<_> = manifests.groups.iter().collect();
    groups.sort_by_key(|(name, _)| !live.group_services.contains(*name));
    let mut available = GROUP_NAMES_BYTES;
    let named = groups.into_iter().filter_map(|(name, group)| {
        let mut all = group.spec.service()?.dns_names.clone();
        all.extend(settings.service_names(&names::group_service(name), &manifests.namespace));
        available = available.checked_sub(all.iter().map(String::len).sum())?;
        Some((name, all))
    });
    named.collect()
}
