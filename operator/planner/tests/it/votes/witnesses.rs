//! spec/safety.md 16: the governance state that the operator believes when its nodes answer differently.
//!
//! Group 1 tolerates one liar. node-0 to node-2 belong to agency-a, and node-3 belongs to agency-b.

use althing_governance::{BlockTime, Governance};
use althing_planner::genesis::GenesisDocument;
use althing_planner::governance::{ChainView, Witnesses};
use althing_planner::name::NodeName;
use althing_types::recovery::render_recovery;
use althing_types::{B256, Recovery, SealerSet};

use super::{Fixture, group, status};
use crate::support::{namespace_of, node};

/// Returns the state of a chain whose only sealer is node-3.
fn node_3_alone(fixture: &Fixture) -> Governance {
    let mut document = GenesisDocument::recorded(&fixture.edge.observed.groups.genesis[&group()]).unwrap();
    document.genesis.sealers = SealerSet::new(vec![fixture.id("node-3")]);
    Governance::new(&document.genesis, document.hash)
}

/// Returns the height and the number of sealers that are believed. An answer is a node's number, height and state.
fn believed(witnesses: &Witnesses, answers: &[(u8, u64, &Governance)]) -> Option<(u64, usize)> {
    let answers = answers.iter().map(|&(number, height, state)| {
        let view = ChainView {
            hash: B256::ZERO,
            now: BlockTime {
                height,
                unix_ms: height,
            },
            governance: state.clone(),
        };
        (node(&format!("node-{number}")), view)
    });
    let view = witnesses.agreed_view(&answers.collect())?;
    assert_eq!(view.now.unix_ms, view.now.height);
    Some((view.now.height, view.governance.sealers().len()))
}

fn witnesses(fixture: &mut Fixture, recovery: Option<&Recovery>, recoveries: Option<u32>) -> Witnesses {
    let mut details = status(&fixture.plan()).details.clone();
    details.recoveries = recoveries;
    let manifests = namespace_of(&fixture.all, "trade");
    let mut object = manifests.groups[&group()].clone();
    object.spec.recovery = recovery.map(render_recovery);
    let id_of = |name: &NodeName| Some(fixture.edge.observed.nodes.processes.get(name)?.process.node_id);
    Witnesses::new(&manifests, &object, Some(&details), id_of)
}

#[test]
fn one_sealer_decides_neither_the_state_nor_the_height() {
    let mut fixture = Fixture::new();
    let witnesses = witnesses(&mut fixture, None, None);
    let real = &fixture.chain;
    let lie = &node_3_alone(&fixture);
    for (answers, wanted) in [
        (vec![(0, 9, real), (1, 8, real), (3, 1_000_000, lie)], Some((8, 4))),
        (vec![(0, 9, real), (1, 9, real), (3, 9, lie)], Some((9, 4))),
        (vec![(0, 9, real), (1, 8, real), (3, 1_000_000, real)], Some((9, 4))),
        (vec![(0, 9, real), (1, 8, real), (3, 0, real)], Some((8, 4))),
        (vec![(0, 9, real), (3, 1_000_000, lie)], None),
        (vec![(3, 9, lie)], None),
    ] {
        assert_eq!(believed(&witnesses, &answers), wanted);
    }
}

#[test]
fn survivor_is_believed_until_the_status_shows_its_recovery() {
    let mut fixture = Fixture::new();
    let recovery = Recovery {
        genesis: fixture.chain.genesis(),
        group: 1_u32.try_into().unwrap(),
        height: 7,
        block: B256::repeat_byte(2),
        replaces: None,
        incarnations: vec![],
        earlier: vec![],
        sealers: SealerSet::new(vec![fixture.id("node-3")]),
        signatures: vec![[4; 65].into()],
    };
    let state = node_3_alone(&fixture);
    for (recoveries, wanted) in [(None, Some((8, 1))), (Some(1), None)] {
        let witnesses = witnesses(&mut fixture, Some(&recovery), recoveries);
        assert_eq!(believed(&witnesses, &[(3, 8, &state)]), wanted);
    }
}

#[test]
fn hash_that_votes_name_is_the_one_that_most_nodes_report() {
    let fixture = Fixture::new();
    for liar in 0..3 {
        let answers = (0..3).map(|number| {
            let view = ChainView {
                now: fixture.now,
                hash: althing_types::B256::repeat_byte(u8::from(number == liar)),
                governance: fixture.chain.clone(),
            };
            (node(&format!("node-{number}")), view)
        });
        let agreed = Witnesses::default().agreed_view(&answers.collect()).unwrap();
        assert!(agreed.hash.is_zero());
    }
}
