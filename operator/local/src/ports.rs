//! Allocates ports to the nodes on this machine. Each node gets a permanent offset, its *step*, which is added to the
//! base port of each of its four listeners.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::LocalError;
use althing_planner::name::{Namespace, NodeName};
use althing_planner::plan::Ports;

/// The maximum number of nodes in one state directory. It keeps the port ranges of different listeners from
/// overlapping.
const STEPS_MAX: u16 = 900;

/// The persistent assignment of ports to nodes. A node's ports are the base ports plus its offset (step), except those
/// that its manifest sets.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(super) struct PortAllocation {
    /// The base ports, to which each node's offset is added. `None` before the first allocation.
    pub first: Option<Ports>,
    /// Each node's offset from the base ports. A deleted node keeps its offset, because its folder is kept too.
    pub steps: BTreeMap<Namespace, BTreeMap<NodeName, u16>>,
}

/// The ports that a node's manifest requests, in the order p2p, channel, rpc, metrics. `None` leaves a port to be
/// assigned.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct PortRequest(pub [Option<u16>; 4]);

/// The requested ports of every local node in all namespaces.
pub(super) type PortRequests = BTreeMap<(Namespace, NodeName), PortRequest>;

impl PortAllocation {
    /// Gives each new node the lowest offset from the base ports at which its ports are unallocated.
    ///
    /// If `--port-offset` has shifted the base ports, ports for which `is_in_use` is true are skipped too. The shifted
    /// RPC ports could otherwise collide with the metrics ports of nodes that run from another state directory.
    pub(super) fn allocate(
        &mut self,
        requests: &PortRequests,
        first: Ports,
        is_in_use: impl Fn(u16) -> bool,
    ) -> Result<(), LocalError> {
        let first = *self.first.get_or_insert(first);
        let named: BTreeSet<u16> = requests.values().flat_map(|request| request.0).flatten().collect();
        for ((namespace, node), request) in requests {
            if self.step_of(namespace, node).is_some() {
                continue;
            }
            let taken: BTreeSet<u16> = self.steps.values().flat_map(BTreeMap::values).copied().collect();
            let is_free = |step: &u16| {
                let given = ports_at(first, *step, PortRequest::default()).map(|ports| ports.all());
                let is_anothers = |port: &u16| named.contains(port) || (first != Ports::FIRST && is_in_use(*port));
                let mut ports = given.iter().flatten().zip(request.0);
                !taken.contains(step)
                    && given.is_some()
                    && !ports.any(|(port, requested)| requested.is_none() && is_anothers(port))
            };
            let step = (0..STEPS_MAX).find(is_free).ok_or_else(|| LocalError::NoPortsLeft {
                namespace: namespace.clone(),
                node: node.clone(),
                first: format!("{:?}", first.all()),
            })?;
            self.steps
                .entry(namespace.clone())
                .or_default()
                .insert(node.clone(), step);
        }
        Ok(())
    }

    fn step_of(&self, namespace: &Namespace, node: &NodeName) -> Option<u16> {
        self.steps.get(namespace)?.get(node).copied()
    }

    /// Returns a node's ports, with those in `request` taking precedence. Returns `None` if the node has no allocation.
    pub(super) fn ports_of(&self, namespace: &Namespace, node: &NodeName, request: PortRequest) -> Option<Ports> {
        ports_at(self.first?, self.step_of(namespace, node)?, request)
    }

    /// Returns the ports of all allocated nodes in `requests`. Fails if a port is assigned twice.
    pub(super) fn all(&self, requests: &PortRequests) -> Result<BTreeMap<(Namespace, NodeName), Ports>, LocalError> {
        let mut ports = BTreeMap::new();
        let mut owners: BTreeMap<u16, String> = BTreeMap::new();
        for ((namespace, node), request) in requests {
            let Some(found) = self.ports_of(namespace, node, *request) else {
                continue;
            };
            let name = node.to_string();
            for port in found.all() {
                if let Some(first) = owners.insert(port, name.clone()) {
                    return Err(LocalError::PortTwice {
                        first,
                        second: name,
                        port,
                    });
                }
            }
            ports.insert((namespace.clone(), node.clone()), found);
        }
        Ok(ports)
    }
}

fn ports_at(first: Ports, step: u16, request: PortRequest) -> Option<Ports> {
    let [p2p, channel, rpc, metrics] = request.0;
    let port = |requested: Option<u16>, first: u16| requested.or_else(|| first.checked_add(step));
    Some(Ports {
        p2p: port(p2p, first.p2p)?,
        channel: port(channel, first.channel)?,
        rpc: port(rpc, first.rpc)?,
        metrics: port(metrics, first.metrics)?,
    })
}

/// Returns the default base ports plus `offset`, or `None` if one would exceed 65535.
pub(super) fn first_ports(offset: u16) -> Option<Ports> {
    ports_at(Ports::FIRST, offset, PortRequest::default())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn requests(nodes: &[(&str, [Option<u16>; 4])]) -> PortRequests {
        let namespace = Namespace::new("trade").unwrap();
        let key = |name: &str| (namespace.clone(), NodeName::new(name).unwrap());
        nodes
            .iter()
            .map(|(name, request)| (key(name), PortRequest(*request)))
            .collect()
    }

    fn rpc_ports(allocation: &mut PortAllocation, requests: &PortRequests) -> Vec<u16> {
        allocation.allocate(requests, Ports::FIRST, |_| false).unwrap();
        allocation
            .all(requests)
            .unwrap()
            .values()
            .map(|ports| ports.rpc)
            .collect()
    }

    #[test]
    fn every_node_takes_one_port_more_and_a_place_taken_stays() {
        let mut allocation = PortAllocation::default();
        assert_eq!(
            rpc_ports(&mut allocation, &requests(&[("b", [None; 4]), ("c", [None; 4])])),
            [8545, 8546]
        );
        assert_eq!(
            rpc_ports(&mut allocation, &requests(&[("a", [None; 4]), ("c", [None; 4])])),
            [8547, 8546]
        );
    }

    #[test]
    fn a_port_a_manifest_names_is_left_to_it() {
        let mut allocation = PortAllocation::default();
        let requested = requests(&[("a", [None; 4]), ("b", [None, None, Some(8545), None])]);
        assert_eq!(rpc_ports(&mut allocation, &requested), [8546, 8545]);
    }

    #[test]
    fn two_nodes_that_name_one_port_are_refused_by_name() {
        let mut allocation = PortAllocation::default();
        let requested = requests(&[
            ("a", [None, None, Some(9000), None]),
            ("b", [None, None, Some(9000), None]),
        ]);
        allocation.allocate(&requested, Ports::FIRST, |_| false).unwrap();
        let error = allocation.all(&requested).unwrap_err().to_string();
        assert!(error.contains("a and b both ask for port 9000"), "{error}");
    }

    #[test]
    fn offset_passes_over_the_ports_of_another_consortium() {
        let mut allocation = PortAllocation::default();
        let requested = requests(&[("a", [None; 4]), ("b", [None; 4])]);
        let metrics_of_the_first = |port| (9545..9549).contains(&port);
        allocation
            .allocate(&requested, first_ports(1000).unwrap(), metrics_of_the_first)
            .unwrap();
        assert_eq!(rpc_ports(&mut allocation, &requested), [9549, 9550]);
    }

    #[test]
    fn ports_end_at_the_last_port() {
        assert!(first_ports(40_000).is_none());
        let mut allocation = PortAllocation::default();
        let first = first_ports(35_234).unwrap();
        let requested = requests(&[("a", [None; 4]), ("b", [None; 4]), ("c", [None; 4])]);
        assert!(matches!(
            allocation.allocate(&requested, first, |_| false),
            Err(LocalError::NoPortsLeft { .. })
        ));
    }
}
