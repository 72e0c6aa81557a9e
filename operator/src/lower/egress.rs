//! Builds the egress rules of NetworkPolicies. A pod may connect anywhere, unless `spec.template.egress` restricts it
//! to the connections that it needs.
//!
//! A NetworkPolicy cannot match host names, and the operator does not read the address of an external database. Such
//! destinations are therefore allowed by port.
//!
//! A policy sees a connection after a Service has translated it, so it sees the pod's port. The operator may not read
//! the Services of other namespaces. Where it knows which pods are behind one, it allows all their ports.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::{Egress, EgressRule, StorageEngine};
use althing_planner::name::Namespace;
use althing_types::backup::{BackupConfig, endpoint_port};
use k8s_openapi::api::networking::v1::{IPBlock, NetworkPolicyEgressRule, NetworkPolicyPeer, NetworkPolicyPort};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{LabelSelector, LabelSelectorRequirement};
use k8s_openapi::apimachinery::pkg::util::intstr::IntOrString;

use super::context::LoweringContext;
use super::network::{matching, named};
use super::node::NodeContext;
use super::pod::port;
use crate::names::label;

/// The ports on which pods may reach DNS servers at any address. OpenShift's servers listen on 5353.
const DNS_PORTS: [i32; 2] = [53, 5353];
/// The addresses and ports at which clouds give credentials to pods: the metadata server of all three, the one that GKE puts
/// in its place, and the agent of EKS Pod Identity.
const CREDENTIAL_SERVERS: [(&str, i32); 4] = [
    ("169.254.169.254/32", 80),
    ("169.254.169.252/32", 988),
    ("169.254.170.23/32", 80),
    ("fd00:ec2::23/128", 80),
];
const POSTGRESQL_PORT: u16 = 5432;
const MONGODB_PORT: u16 = 27017;

/// Returns the ports that a node connects to outside its namespace: those of its external database,
/// Vault, its external peers, and the providers from which it fetches the keys of tokens.
pub(super) fn ports_of(node: &NodeContext<'_>) -> BTreeSet<u16> {
    let lowering = node.lowering;
    let name = &node.process.node;
    let is_external = |peer| {
        lowering
            .manifests
            .nodes
            .get(peer)
            .is_none_or(|it| it.spec.external.is_some())
    };
    let own = lowering.desired.network.iter().filter(|network| network.node == *name);
    let peers = own
        .flat_map(|network| &network.peers)
        .filter(|peer| is_external(&peer.node));
    let peers = peers.filter_map(|peer| peer.address.rsplit_once(':')?.1.parse().ok());
    let store: &[u16] = match node.store().map(|store| store.storage.engine) {
        None => &[],
        Some(Some(StorageEngine::PostgreSQL)) => &[POSTGRESQL_PORT],
        Some(Some(StorageEngine::MongoDB)) => &[MONGODB_PORT],
        // The spec of a node that is migrating out of its database no longer names the database's engine.
        Some(_) => &[POSTGRESQL_PORT, MONGODB_PORT],
    };
    let vault = super::vault::ports(node.process);
    let agency = lowering.manifests.agencies.get(&node.process.agency);
    let issuers = agency.iter().flat_map(|it| &it.spec.tokens).flat_map(|it| &it.issuers);
    let issuers = issuers.filter(|it| it.keys.is_none()).map(|it| endpoint_port(&it.url));
    peers.chain(store.iter().copied()).chain(vault).chain(issuers).collect()
}

/// Builds the egress rules for a pod that connects to `ports` outside its namespace, and to the target of `backup`.
pub(super) fn with_backup(
    lowering: &LoweringContext<'_>,
    egress: Option<&Egress>,
    mut ports: BTreeSet<u16>,
    backup: Option<&BackupConfig>,
) -> Vec<NetworkPolicyEgressRule> {
    let mut namespaces = BTreeSet::new();
    for url in backup.map(backup_servers).unwrap_or_default() {
        ports.insert(endpoint_port(url));
        namespaces.extend(service_namespace(lowering, url));
    }
    let mut all = rules(egress, &ports, namespaces);
    let asks_platform =
        backup.is_some_and(|it| it.workload_identity && it.role_arn.is_empty() && it.client_id.is_empty());
    if egress.is_some() && asks_platform {
        all.extend(CREDENTIAL_SERVERS.map(|(address, port)| rule(vec![network(address)], vec![tcp(port)])));
    }
    all
}

/// Returns the URLs of the servers that a pod connects to for its backups. An empty one stands for a public service of the
/// provider: its storage, or the service that exchanges tokens.
fn backup_servers(backup: &BackupConfig) -> Vec<&str> {
    if !backup.proxy.is_empty() {
        vec![backup.proxy.as_str()]
    } else if backup.workload_identity {
        vec![backup.endpoint.as_str(), backup.sts_endpoint.as_str()]
    } else {
        vec![backup.endpoint.as_str()]
    }
}

/// Returns the namespace of a server, if the host of its URL has the form of a Service's name.
fn service_namespace(lowering: &LoweringContext<'_>, url: &str) -> Option<Namespace> {
    let endpoint = url.to_ascii_lowercase();
    let (_, authority) = endpoint.split_once("://")?;
    let host = authority.split([':', '/']).next()?.trim_end_matches('.');
    let mut labels = host.split('.');
    let service = labels.next().filter(|it| !it.starts_with('['))?;
    let namespace = match labels.next() {
        Some(name) => Namespace::new(name).ok()?,
        None => lowering.manifests.namespace.clone(),
    };
    let names = lowering.settings.service_names(service, &namespace);
    names.iter().any(|name| name == host).then_some(namespace)
}

/// Builds the egress rules for a pod that connects to `ports` outside its namespace, and to Services in
/// `service_namespaces`. If `egress` is `None`, all traffic is allowed. Within a rule, an empty list of destinations or
/// ports matches all.
pub(super) fn rules(
    egress: Option<&Egress>,
    ports: &BTreeSet<u16>,
    service_namespaces: impl IntoIterator<Item = Namespace>,
) -> Vec<NetworkPolicyEgressRule> {
    // Allow everything explicitly, for namespaces that deny egress by default.
    let Some(egress) = egress else {
        return vec![rule(vec![], vec![])];
    };
    let dns = DNS_PORTS
        .into_iter()
        .flat_map(|it| ["UDP", "TCP"].map(|protocol| on(protocol, IntOrString::Int(it))));
    let nodes = NetworkPolicyPeer {
        pod_selector: Some(matching(BTreeMap::from([(
            label::NAME.to_owned(),
            label::ALTHING_NODE.to_owned(),
        )]))),
        ..NetworkPolicyPeer::default()
    };
    // A partner in this cluster is reached on its pod's port, whichever port it advertises.
    let partners = NetworkPolicyPeer {
        namespace_selector: Some(every_namespace()),
        ..nodes.clone()
    };
    let mut on_every_port = vec![nodes];
    on_every_port.extend(["kube-dns", "coredns"].map(name_servers));
    on_every_port.extend(
        service_namespaces
            .into_iter()
            .map(|it| pods_in(named(vec![it.to_string()]))),
    );
    let mut rules = vec![
        rule(vec![], dns.collect()),
        rule(on_every_port, vec![]),
        rule(
            vec![partners],
            vec![on("TCP", IntOrString::String(port::P2P.to_owned()))],
        ),
    ];
    if !ports.is_empty() {
        let cluster = (!egress.networks.is_empty()).then(|| pods_in(every_namespace()));
        let to = egress.networks.iter().map(|cidr| network(cidr)).chain(cluster);
        rules.push(rule(
            to.collect(),
            ports.iter().map(|port| tcp((*port).into())).collect(),
        ));
    }
    rules.extend(egress.allow.iter().map(allowed));
    rules
}

/// Returns a peer that matches the cluster's DNS pods, if their label `k8s-app` has the value `app`.
fn name_servers(app: &str) -> NetworkPolicyPeer {
    NetworkPolicyPeer {
        pod_selector: Some(matching(BTreeMap::from([("k8s-app".to_owned(), app.to_owned())]))),
        ..pods_in(named(vec!["kube-system".to_owned()]))
    }
}

fn allowed(wanted: &EgressRule) -> NetworkPolicyEgressRule {
    let pods = wanted.namespace.clone().map(|name| pods_in(named(vec![name])));
    let to = wanted.network.as_deref().map(network).into_iter().chain(pods);
    rule(to.collect(), Vec::from_iter(wanted.port.map(tcp)))
}

fn rule(to: Vec<NetworkPolicyPeer>, ports: Vec<NetworkPolicyPort>) -> NetworkPolicyEgressRule {
    NetworkPolicyEgressRule {
        to: Some(to).filter(|it| !it.is_empty()),
        ports: Some(ports).filter(|it| !it.is_empty()),
    }
}

/// Returns a selector that matches every namespace. It avoids `{}`, which the comparison with the live object could not
/// distinguish from an absent selector.
fn every_namespace() -> LabelSelector {
    LabelSelector {
        match_labels: None,
        match_expressions: Some(vec![LabelSelectorRequirement {
            key: "kubernetes.io/metadata.name".to_owned(),
            operator: "Exists".to_owned(),
            values: None,
        }]),
    }
}

fn pods_in(namespaces: LabelSelector) -> NetworkPolicyPeer {
    NetworkPolicyPeer {
        namespace_selector: Some(namespaces),
        ..NetworkPolicyPeer::default()
    }
}

fn network(cidr: &str) -> NetworkPolicyPeer {
    NetworkPolicyPeer {
        ip_block: Some(IPBlock {
            cidr: cidr.to_owned(),
            except: None,
        }),
        ..NetworkPolicyPeer::default()
    }
}

fn tcp(port: i32) -> NetworkPolicyPort {
    on("TCP", IntOrString::Int(port))
}

fn on(protocol: &str, port: IntOrString) -> NetworkPolicyPort {
    NetworkPolicyPort {
        port: Some(port),
        protocol: Some(protocol.to_owned()),
        end_port: None,
    }
}
