//! A simulated operator's observations and decisions.

use std::collections::BTreeMap;

use althing_planner::governance::{Names, Voter};
use althing_planner::name::Namespace;
use althing_planner::plan::{Observed, ObservedProcess, Ports, Process, ProcessState};
use althing_planner::restarts::{
    Candidate, ChainLeases, DeclaredGroup, DesiredNode, GroupChain, LeaseContext, LeaseNode, LeasePlan, decide,
    take_snapshot,
};
use althing_planner::restarts::{Disruption, DisruptionReason};
use althing_planner::transaction::ChainTarget;
use althing_types::B256;
use althing_types::FaultModel;
use althing_types::status::{GroupStatus, NodeStatus};

use super::{Group, MemberState, World, account, agency, group_id, group_name, id, instant, name};

impl World {
    fn observed(&self, operator: usize) -> Observed {
        let mut observed = Observed::default();
        let own = self
            .members
            .iter()
            .enumerate()
            .filter(|(_, it)| it.operator == operator);
        for (i, member) in own {
            let state = match member.is {
                MemberState::InSync => ProcessState::Ready,
                MemberState::Disturbed(_) | MemberState::Healing(_) | MemberState::Crashed => ProcessState::Running,
            };
            let process = process(i, operator);
            observed
                .nodes
                .processes
                .insert(name(i), ObservedProcess { process, state });
            if member.answers {
                observed.answers.reports.insert(name(i), self.report(operator, i));
            }
        }
        observed.nodes.evictable = self.operators[operator].evictable.iter().map(|i| name(*i)).collect();
        observed
    }

    fn report(&self, operator: usize, i: usize) -> NodeStatus {
        let groups = self
            .groups
            .iter()
            .enumerate()
            .filter(|(_, group)| group.sealers.contains(&i));
        let group_report = |(g, group): (usize, &Group)| {
            let block = &group.blocks[self.operators[operator].seen[g]];
            let group_report = GroupStatus {
                height: block.view.now.height,
                sealers: group.sealers.iter().map(|i| id(*i)).collect(),
                in_sync: self.members[i].is == MemberState::InSync,
                live: block.live.iter().map(|i| id(*i)).collect(),
                ..GroupStatus::default()
            };
            (group_id(g), group_report)
        };
        NodeStatus {
            version: "1".into(),
            protocol_version: 1,
            groups: groups.map(group_report).collect(),
            ..NodeStatus::default()
        }
    }

    /// Plans from the operator's own view of the chains.
    pub(crate) fn plan(&self, operator: usize) -> (Vec<Disruption>, LeasePlan) {
        let own = || {
            let all = self.members.iter().enumerate();
            all.filter(move |(_, it)| it.operator == operator)
        };
        let sees = &self.operators[operator];
        let groups = self.groups.iter().enumerate().map(|(g, group)| DeclaredGroup {
            name: group_name(g),
            id: group_id(g),
            sealers: group.sealers.iter().map(|i| name(*i)).collect(),
            members: own()
                .map(|(i, _)| i)
                .filter(|i| group.sealers.contains(i))
                .map(name)
                .collect(),
            genesis_hash: None,
            fault_model: FaultModel::Byzantine,
            pause_until: group.pause_until,
            pause_for_restarts: group.pause_for_restarts,
            witnesses: althing_planner::governance::Witnesses::default(),
        });
        let wanted = own().map(|(i, member)| {
            let wanted = DesiredNode {
                container: None,
                is_met: !member.outdated,
            };
            (name(i), wanted)
        });
        let ids: BTreeMap<_, _> = (0..self.members.len()).map(|i| (name(i), id(i))).collect();
        let snapshot = take_snapshot(
            &self.observed(operator),
            &own().map(|(i, _)| name(i)).collect(),
            &ids,
            &groups.collect::<Vec<_>>(),
            wanted.collect(),
        );
        let chains = self.groups.iter().enumerate().map(|(g, group)| {
            let chain = ChainTarget {
                chain_id: 20_260,
                group: group_id(g),
                height: group.blocks[sees.seen[g]].view.now.height,
            };
            let view = &group.blocks[sees.seen[g]].view;
            (group_name(g), GroupChain { chain, view })
        });
        let accounts = (0..self.operators.len()).map(|it| (agency(it), account(it))).collect();
        let context = LeaseContext {
            snapshot: &snapshot,
            chains: if sees.lacks_chain_view {
                BTreeMap::new()
            } else {
                chains.collect()
            },
            nodes: own()
                .map(|(i, _)| {
                    let own = LeaseNode {
                        id: id(i),
                        agency: agency(operator),
                    };
                    (name(i), own)
                })
                .collect(),
            voters: &[Voter {
                agency: agency(operator),
                account: account(operator),
                follows_manifests: true,
            }],
            names: Names {
                nodes: &ids,
                accounts: &accounts,
            },
        };
        let mut candidates = vec![];
        for (i, member) in own() {
            let candidate = |reason| Candidate { node: name(i), reason };
            candidates.extend(
                member
                    .outdated
                    .then(|| candidate(DisruptionReason::ConfigurationChanged)),
            );
            candidates.extend(member.drained.then(|| candidate(DisruptionReason::MachineDrained)));
        }
        let seen = self.groups.iter().zip(&sees.seen);
        let newest = seen
            .map(|(group, seen)| group.blocks[*seen].view.now.unix_ms)
            .max()
            .unwrap();
        let mut leases = ChainLeases::new(&context);
        let decided = decide(&snapshot, candidates, &mut leases, instant(newest));
        (decided, leases.finish())
    }
}

fn process(i: usize, operator: usize) -> Process {
    Process {
        namespace: Namespace::new(format!("trade-{operator}")).unwrap(),
        node: name(i),
        agency: agency(operator),
        node_id: id(i),
        ports: Ports::FIRST,
        groups: vec![],
        container: None,
        restart_digest: B256::ZERO,
        secrets: Default::default(),
        key_providers: vec![],
        backup_place: None,
    }
}
