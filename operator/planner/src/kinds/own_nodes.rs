//! Chooses the nodes through which an agency's own programs, such as bridge agents and relayers, use a group.

use super::group::PlannedGroup;
use super::{Context, Outcome, PlanError};
use crate::health::status::Reason;
use crate::name::{AgencyName, NodeName};
use crate::plan::RpcSecurity;

/// The maximum number of nodes that one program uses in one group.
const NODES_MAX: usize = 4;

/// A node's JSON-RPC endpoint for a group.
pub(crate) struct OwnNode<'a> {
    pub name: &'a NodeName,
    pub url: String,
    pub security: RpcSecurity,
}

/// Returns some nodes of `agency` that take part in `group`. Fails if there is none.
///
/// With TLS, a URL's host is the first DNS name in the node's certificate, which names its Service for clients.
pub(crate) fn of<'a>(
    ctx: &Context<'a>,
    agency: &AgencyName,
    group: &PlannedGroup,
    takes_part: impl Fn(&NodeName) -> bool,
) -> Outcome<Vec<OwnNode<'a>>> {
    let is_its = |node: &NodeName| {
        ctx.manifests
            .nodes
            .get(node)
            .is_some_and(|it| it.spec.agency == agency.as_str())
    };
    let placed = ctx
        .placement
        .iter()
        .filter(|(node, _)| is_its(node) && takes_part(node));
    let nodes = Vec::from_iter(placed.take(NODES_MAX).map(|(name, node)| {
        let origin = match (node.rpc_security, node.dns_names.first()) {
            (RpcSecurity::Tls, Some(host)) => format!("https://{host}"),
            _ => format!("http://{}", node.client_listen),
        };
        OwnNode {
            name,
            url: format!("{origin}:{}/group/{}", node.ports.rpc, group.group.id),
            security: node.rpc_security,
        }
    }));
    if nodes.is_empty() {
        let text = format!(
            "Agency {agency} has no node in Group {}, and its programs use only its own nodes; add one, as an observer if need be (spec.agreed.members)",
            group.group.name
        );
        return Err(PlanError::pending(Reason::DependencyNotReady, text));
    }
    Ok(nodes)
}
