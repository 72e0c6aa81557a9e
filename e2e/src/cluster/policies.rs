//! NetworkPolicies: the program that enforces them on the machine of the control plane.
//!
//! Further machines have none: their pods admit everything.

use super::layout::{ETC, Layout};
use super::network::Network;
use super::program::Program;

/// Cases, and the operators that they run as processes, dial pods from the gateway.
pub(super) fn policies(layout: &Layout, network: Network) -> Program {
    let node = layout.name();
    let gateway = network.gateway();
    Program::built(
        "policies",
        &format!("--kubeconfig={ETC}/policies.kubeconfig --node={node} --trusted={gateway}"),
    )
}
