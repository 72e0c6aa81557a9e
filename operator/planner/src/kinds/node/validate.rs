//! Validates a Node's spec and parses it into a [`ValidatedNode`].

use std::cmp::Ordering;
use std::net::IpAddr;

use althing_crds::v1alpha1::{Node, NodeSpec, NodeStorage, PeerService, ServiceType};
use althing_types::NodeId;
use althing_types::config::{NodeConfig, PeerAddress};

use super::config::partial_config;
use super::settings::GroupOverrides;
use crate::backup::target;
use crate::exchange::check::check_node_name;
use crate::kinds::{Outcome, PlanError, template};
use crate::name::{AgencyName, NodeName};
use crate::plan::Container;
use crate::quantity;

/// A Node whose spec has been parsed and validated. References to other objects are not checked yet.
#[derive(Clone, Debug, PartialEq)]
pub struct ValidatedNode {
    pub name: NodeName,
    pub agency: AgencyName,
    pub form: NodeForm,
}

/// Whether a node is local (run by this namespace) or external, with the data specific to each case.
#[derive(Clone, Debug, PartialEq)]
pub enum NodeForm {
    /// A local node, which this namespace runs.
    Own(Box<OwnNodeSpec>),
    /// A node that another namespace runs. Only its public data is known here, which [`super::accept`] fills in once it
    /// is verified.
    External {
        /// The node's public key, from `spec.external.nodeId` or else from its certificate.
        node_id: Option<NodeId>,
        /// The host and port at which peers connect to the node.
        address: Option<PeerAddress>,
    },
}

/// The parsed settings from a local Node's spec. The ports are not included, because they are assigned with the node's
/// `Endpoint`.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct OwnNodeSpec {
    /// The address at which other agencies connect to the node, if `spec.p2p.advertise` overrides the default.
    pub advertise: Option<PeerAddress>,
    /// The part of `config.ini` that the manifest determines; [`crate::node_files`] completes it.
    pub config: NodeConfig,
    /// The Node's `spec.storage`, which overrides the `[storage]` settings of each of its groups.
    pub storage: NodeStorage,
    /// The keys of `group.N.ini` in the Node's `spec.settings`.
    pub overrides: GroupOverrides,
    /// The image and resources of the node's container, used where nodes run in containers.
    pub container: Container,
}

/// Validates a Node's spec. Fails with a `PlanError::Stalled` that names the invalid field.
pub fn validate(name: &NodeName, object: &Node) -> Outcome<ValidatedNode> {
    let spec = &object.spec;
    template::check(spec.template.as_ref())?;
    check_node_name(name)?;
    if spec.service_account_name.as_deref() == Some(name.as_str()) {
        let found = "the Node's own name, which the operator uses for the ServiceAccount that it creates itself";
        return Err(PlanError::field(
            "spec.serviceAccountName",
            found,
            "another name, or none",
        ));
    }
    let agency = AgencyName::new(spec.agency.clone())
        .map_err(|error| PlanError::field("spec.agency", format!("{:?}", error.found), "the name of an Agency"))?;
    let form = match &spec.external {
        Some(_) => NodeForm::External {
            node_id: None,
            address: None,
        },
        None => {
            let p2p = spec.p2p.clone().unwrap_or_default();
            if let Some(listen) = p2p.listen.as_ref().filter(|text| text.parse::<IpAddr>().is_err()) {
                return Err(PlanError::field(
                    "spec.p2p.listen",
                    format!("{listen:?}"),
                    "an IP address without a port, such as 0.0.0.0",
                ));
            }
            spec.rpc.iter().try_for_each(check_rpc)?;
            p2p.service.iter().try_for_each(check_service)?;
            spec.backup.iter().try_for_each(target::check_node)?;
            NodeForm::Own(Box::new(OwnNodeSpec {
                advertise: address("spec.p2p.advertise", p2p.advertise.as_deref())?,
                config: partial_config(spec)?,
                storage: spec.storage.clone().unwrap_or_default(),
                overrides: GroupOverrides::parse(&spec.settings)?,
                container: container(spec)?,
            }))
        }
    };
    Ok(ValidatedNode {
        name: name.clone(),
        agency,
        form,
    })
}

/// Validates the address at which a node on one machine serves other machines.
fn check_rpc(rpc: &althing_crds::v1alpha1::NodeRpc) -> Outcome<()> {
    let Some(listen) = &rpc.listen else { return Ok(()) };
    if !listen.parse::<std::net::SocketAddr>().is_ok_and(|it| it.port() != 0) {
        let accepted = "an IP address with a port, such as 0.0.0.0:8443";
        return Err(PlanError::field("spec.rpc.listen", format!("{listen:?}"), accepted));
    }
    if rpc.dns_names.is_empty() {
        let accepted =
            "the names or IPv4 addresses by which clients reach spec.rpc.listen, for the node's TLS certificate";
        return Err(PlanError::field("spec.rpc.dnsNames", "nothing", accepted));
    }
    Ok(())
}

fn check_service(service: &PeerService) -> Outcome<()> {
    let field = "spec.p2p.service.sourceRanges";
    template::check_networks(field, &service.source_ranges)?;
    if !service.source_ranges.is_empty() && service.type_ != Some(ServiceType::LoadBalancer) {
        let found = "ranges that no load balancer would enforce";
        return Err(PlanError::field(
            field,
            found,
            "ranges together with type: LoadBalancer",
        ));
    }
    template::check_annotations("spec.p2p.service.annotations", &service.annotations)
}

/// The lowest accepted memory limit for a node. It catches the common mistake `512m`, which Kubernetes reads as half a
/// byte.
const MEMORY_MIN: &str = "16Mi";

fn container(spec: &NodeSpec) -> Outcome<Container> {
    let limits = spec.resources.as_ref().and_then(|resources| resources.limits.as_ref());
    if let Some(memory) = limits.and_then(|limits| limits.get("memory"))
        && quantity::compare(&memory.0, MEMORY_MIN).is_some_and(Ordering::is_lt)
    {
        let accepted = format!("at least {MEMORY_MIN}, such as 512Mi (m is a thousandth, Mi a mebibyte)");
        return Err(PlanError::field("spec.resources.limits.memory", &memory.0, &accepted));
    }
    // A JSON value sorts its keys, so equal resources give equal text.
    let canonical = |resources| serde_json::to_value(resources).map(|value| value.to_string());
    let resources = spec.resources.as_ref().map(canonical).transpose();
    Ok(Container {
        image: spec.image.clone(),
        template: None,
        resources: resources.map_err(|error| PlanError::field("spec.resources", error, "requests and limits"))?,
    })
}

fn address(field: &str, text: Option<&str>) -> Outcome<Option<PeerAddress>> {
    let read = |text: &str| {
        text.parse::<PeerAddress>()
            .map_err(|error| PlanError::field(field, error, "host:port"))
    };
    text.map(read).transpose()
}
