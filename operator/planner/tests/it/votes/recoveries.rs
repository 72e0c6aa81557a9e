//! `spec.recovery` against the recoveries that the chain has recorded.

use althing_planner::genesis::GenesisDocument;
use althing_planner::health::status::{ConditionType, Reason};
use althing_planner::plan::FileRef;
use althing_planner::recovery::digest;
use althing_types::recovery::render_recovery;
use althing_types::{B256, Checkpoint, CheckpointFile, Recovery};

use super::{Fixture, group, status};
use crate::support::{changed, node, now};

/// A document that keeps the sealers, and the block that records it.
fn recover(fixture: &mut Fixture) -> Recovery {
    let genesis = GenesisDocument::recorded(&fixture.edge.observed.groups.genesis[&group()]).unwrap();
    let document = Recovery {
        genesis: genesis.hash,
        group: genesis.genesis.group_id,
        height: fixture.now.height,
        block: B256::repeat_byte(2),
        replaces: None,
        incarnations: vec![],
        earlier: fixture.chain.recoveries().to_vec(),
        sealers: fixture.chain.sealers(),
        signatures: vec![],
    };
    fixture.now.height += 1;
    let id = digest(&document, genesis.genesis.cryptography);
    fixture.chain.recover(fixture.now, &document, id).unwrap();
    document
}

fn is_missed(fixture: &mut Fixture, document: Option<&Recovery>) -> bool {
    fixture.all = changed(&fixture.all, "trade", |namespace| {
        namespace.groups.get_mut(&group()).unwrap().spec.recovery = document.map(render_recovery);
    });
    let plan = fixture.plan();
    assert!(!status(&plan).is(ConditionType::Stalled), "{:?}", status(&plan));
    status(&plan).condition(ConditionType::InSync).unwrap().reason == Reason::RecoveryMissing
}

#[test]
fn manifest_must_have_the_newest_recovery_or_list_it() {
    let mut fixture = Fixture::new();
    assert!(!is_missed(&mut fixture, None));
    let first = recover(&mut fixture);
    fixture.publish_reports();
    let second = recover(&mut fixture);
    let documents = [None, Some(&first), Some(&second)];
    assert_eq!(documents.map(|it| is_missed(&mut fixture, it)), [true, false, false]);
    fixture.publish_reports();
    assert_eq!(documents.map(|it| is_missed(&mut fixture, it)), [true, true, false]);
}

#[test]
fn restored_namespace_keeps_a_recovery_once_a_checkpoint_records_it() {
    let mut fixture = Fixture::new();
    let first = recover(&mut fixture);
    let second = recover(&mut fixture);
    fixture.publish_reports();
    assert!(!is_missed(&mut fixture, Some(&second)));
    let accepted = fixture.plan().desired.accepted;
    fixture.edge.observed.keys.restore = Some(althing_planner::plan::Restore::default());
    for (recorded, written, is_kept) in [(2, None, true), (2, Some(&first), true), (1, Some(&first), false)] {
        let mut file = CheckpointFile::new(second.genesis);
        file.checkpoint = Some(Checkpoint {
            height: fixture.now.height,
            hash: B256::repeat_byte(1),
            unix_ms: 0,
            sealers: fixture.chain.sealers(),
            recoveries: fixture.chain.recoveries()[..recorded].to_vec(),
        });
        let at = FileRef {
            node: node("node-0"),
            path: CheckpointFile::name(second.group),
        };
        fixture.edge.observed.folders.checkpoints = [(at, file)].into();
        let all = changed(&fixture.all, "trade", |namespace| {
            namespace.groups.get_mut(&group()).unwrap().spec.recovery = written.map(render_recovery);
        });
        let plan = fixture.edge.plan(&all, "trade", now());
        assert_eq!(plan.desired.accepted == accepted, is_kept);
    }
}
