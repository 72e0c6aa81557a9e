//! Manifests compared with the chain's state: votes, their unmet requirements and the reported status (spec/governance.md 1).

mod conflicts;
mod decisions;
mod recoveries;
mod removed;
mod tolerance;
mod witnesses;

use std::collections::BTreeMap;

use althing_governance::{
    BlockTime, Change, ChangeRequest, Governance, GovernanceRefusal, Proof, Proposal, Role, VOTE_MS,
};
use althing_planner::genesis::GenesisDocument;
use althing_planner::governance::{Call, ChainView, GovernanceTransaction, Stage};
use althing_planner::health::status::{ConditionStatus, ConditionType, ObjectStatus, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::name::GroupName;
use althing_planner::plan::{Identity, NamespacePlan};
use althing_types::status::{GroupStatus, NodeStatus};
use althing_types::{Address, GroupId, NodeId};
use serde_json::{Value, json};

use crate::support::{MemoryEdge, changed, node, now, running};

/// Group 1 of the sample, its chain in memory.
struct Fixture {
    all: Manifests,
    edge: MemoryEdge,
    chain: Governance,
    now: BlockTime,
}

impl Fixture {
    /// Agencies A and B have a seat each; both must vote.
    fn new() -> Self {
        let (all, edge) = running();
        let document = &edge.observed.groups.genesis[&group()];
        let genesis = GenesisDocument::recorded(document).unwrap();
        let mut fixture = Self {
            chain: Governance::new(&genesis.genesis, genesis.hash),
            now: BlockTime {
                height: 1,
                unix_ms: 1_000_000,
            },
            all,
            edge,
        };
        fixture.publish_reports();
        fixture
    }

    fn publish_reports(&mut self) {
        let view = ChainView {
            hash: althing_types::B256::ZERO,
            now: self.now,
            governance: self.chain.clone().as_of(self.now),
        };
        self.edge.observed.answers.chains.insert(group(), view);
    }

    fn declare(&mut self, agreed: Value) {
        self.all = changed(&self.all, "trade", |namespace| {
            let spec = &mut namespace.groups.get_mut(&group()).unwrap().spec;
            spec.agreed = Some(serde_json::from_value(agreed).unwrap());
        });
    }

    fn set_approval(&mut self, agency: &str, approval: &str) {
        self.all = changed(&self.all, "trade", |namespace| {
            let spec = &mut namespace.agencies.get_mut(agency).unwrap().spec;
            spec.approval = Some(serde_json::from_value(json!(approval)).unwrap());
        });
    }

    fn plan(&mut self) -> NamespacePlan {
        let all = self.all.clone();
        self.edge.converge(&all, "trade", now()).1
    }

    fn account(&self, agency: &str) -> Address {
        let identity = Identity::Governance(agency.to_owned().try_into().unwrap());
        self.edge.keys[&identity].public().account().unwrap()
    }

    fn id(&self, name: &str) -> NodeId {
        self.edge.observed.nodes.processes[&node(name)].process.node_id
    }

    /// One block with these transactions and a proof of life of every sealer.
    fn block(&mut self, transactions: &[GovernanceTransaction]) {
        self.now.height += 1;
        self.now.unix_ms += 1_000;
        for transaction in transactions {
            let account = self.account(transaction.agency.as_str());
            match &transaction.call {
                Call::Vote(_) | Call::Withdraw { .. } | Call::Advance(_) => {
                    transaction
                        .call
                        .simulate(&mut self.chain, self.now, account, transaction.chain.height)
                        .unwrap();
                }
                Call::WithdrawAll | Call::RequestLease { .. } | Call::ReturnLease { .. } => {
                    panic!("{transaction}: nobody disturbs anything")
                }
            }
        }
        self.publish_reports();
    }

    fn prove_all_live(&mut self) {
        for name in ["node-0", "node-1", "node-2", "node-3"] {
            let proof = Proof {
                node: self.id(name),
                height: self.now.height - 1,
                unix_ms: self.now.unix_ms - 1_000,
                version: 1,
                extensions: althing_types::extension::Extensions::NONE,
            };
            drop(self.chain.alive(self.now, &proof));
        }
        self.publish_reports();
    }

    fn role(&self, name: &str) -> Role {
        self.chain.role(&self.id(name))
    }
}

fn group() -> GroupName {
    GroupName::new("group-1").unwrap()
}

fn member(name: &str, role: &str, change: i64) -> Value {
    json!({"members": [{"node": name, "role": role, "change": change}]})
}

fn status(plan: &NamespacePlan) -> &ObjectStatus {
    let mut statuses = plan.statuses.iter();
    statuses
        .find(|status| status.object.to_string() == "Group/group-1")
        .unwrap()
}

/// Whether the group is in sync, and why not.
fn in_sync(plan: &NamespacePlan) -> (ConditionStatus, Reason, String) {
    let found = status(plan).condition(ConditionType::InSync).unwrap();
    (found.status, found.reason, found.message.clone())
}

fn stages(plan: &NamespacePlan) -> Vec<Stage> {
    status(plan).details.changes.iter().map(|change| change.stage).collect()
}

#[test]
fn acts_are_spread_over_plans_when_groups_are_many() {
    let mut fixture = Fixture::new();
    fixture.declare(member("node-1", "Observer", 1));
    fixture.all = changed(&fixture.all, "trade", |it| {
        let mut other = it.groups[&group()].clone();
        other.spec.consortium = "missing".to_owned();
        other.spec.genesis.sealers.clear();
        other.spec.agreed = None;
        it.groups
            .extend((0..4096).map(|n| (GroupName::new(format!("other-{n}")).unwrap(), other.clone())));
    });
    for agency in ["agency-a", "agency-b"] {
        let transactions = fixture.plan().transactions;
        assert_eq!(
            transactions
                .iter()
                .map(|transaction| transaction.agency.as_str())
                .collect::<Vec<_>>(),
            [agency]
        );
        fixture.block(&transactions);
    }
}

#[test]
fn voted_protocol_version_names_the_sealers_that_lack_it() {
    let mut fixture = Fixture::new();
    fixture.declare(json!({"systemConfig": [{"key": "protocol_version", "value": "2", "change": 1}]}));
    let plan = fixture.plan();
    fixture.block(&plan.transactions);
    let prove = |fixture: &mut Fixture, versions: &[(&str, u32)]| {
        let held = fixture.now;
        fixture.block(&[]);
        for &(name, version) in versions {
            let proof = Proof {
                node: fixture.id(name),
                height: held.height,
                unix_ms: held.unix_ms,
                version,
                extensions: althing_types::extension::Extensions::NONE,
            };
            fixture.chain.alive(fixture.now, &proof).unwrap();
        }
        fixture.publish_reports();
        fixture.plan()
    };
    let plan = prove(&mut fixture, &[("node-0", 2), ("node-2", 2), ("node-3", 1)]);
    assert_eq!((plan.transactions.len(), stages(&plan)), (0, vec![Stage::Approved]));
    let why = "it waits for sealers: node-3 supports only up to 1 and needs an upgrade; node-1 has no current liveness attestation";
    assert_eq!(status(&plan).details.changes[0].blocked_by.as_deref(), Some(why));
    assert!(in_sync(&plan).2.contains(why));
    let plan = prove(&mut fixture, &[("node-1", 2), ("node-3", 2)]);
    assert_eq!((stages(&plan), in_sync(&plan).0), (vec![], ConditionStatus::True));
}

#[test]
fn voted_extension_names_the_sealers_that_lack_it() {
    let mut fixture = Fixture::new();
    fixture.declare(json!({"extensions": [{"name": "counter", "version": 1, "address": "0x5001", "change": 1}]}));
    let plan = fixture.plan();
    fixture.block(&plan.transactions);
    let with = fixture.chain.next_extensions().unwrap();
    let without = *fixture.chain.extensions();
    let mut attest = |nodes: &[(&str, althing_types::extension::Extensions)]| {
        let held = fixture.now;
        fixture.block(&[]);
        for &(name, extensions) in nodes {
            let proof = Proof {
                node: fixture.id(name),
                height: held.height,
                unix_ms: held.unix_ms,
                version: 1,
                extensions,
            };
            fixture.chain.alive(fixture.now, &proof).unwrap();
        }
        fixture.publish_reports();
        fixture.plan()
    };
    let plan = attest(&[("node-0", with), ("node-2", with), ("node-3", without)]);
    assert_eq!((plan.transactions.len(), stages(&plan)), (0, vec![Stage::Approved]));
    let why = "node-3 lacks version 1 of the extension counter; node-1 has no current liveness attestation";
    assert!(in_sync(&plan).2.contains(why), "{:?}", in_sync(&plan));
    let plan = attest(&[("node-1", with), ("node-3", with)]);
    assert_eq!((stages(&plan), in_sync(&plan).0), (vec![], ConditionStatus::True));
}

#[test]
fn declared_role_gets_all_local_votes_and_is_applied() {
    let mut fixture = Fixture::new();
    assert!(fixture.plan().transactions.is_empty());
    fixture.declare(member("node-1", "Observer", 1));
    let plan = fixture.plan();
    let sentences: Vec<_> = plan.transactions.iter().map(ToString::to_string).collect();
    let expected =
        ["agency-a", "agency-b"].map(|of| format!("{of} votes in group-1: node-1 is to be Observer (change 1)"));
    assert_eq!(sentences, expected);
    assert_eq!(
        status(&plan).condition(ConditionType::Ready).unwrap().reason,
        Reason::Progressing
    );
    assert!(status(&plan).is(ConditionType::Ready) && status(&plan).is(ConditionType::Reconciling));
    fixture.block(&plan.transactions);
    let plan = fixture.plan();
    assert_eq!((plan.transactions.len(), stages(&plan)), (0, vec![Stage::Approved]));
    let (truth, reason, why) = in_sync(&plan);
    assert_eq!((truth, reason), (ConditionStatus::False, Reason::ChainDiffers));
    assert!(
        why.contains("Sealer on the chain, Observer declared") && why.contains("of the sealers"),
        "{why}"
    );
    fixture.prove_all_live();
    assert_eq!(fixture.role("node-1"), Role::Observer);
    let before_the_block = GroupStatus {
        sealers: ["node-0", "node-1", "node-2", "node-3"]
            .map(|name| fixture.id(name))
            .to_vec(),
        in_sync: true,
        ..GroupStatus::default()
    };
    let groups = BTreeMap::from([(GroupId::try_from(1).unwrap(), before_the_block)]);
    fixture.edge.observed.answers.reports.insert(
        node("node-0"),
        NodeStatus {
            groups,
            ..NodeStatus::default()
        },
    );
    let plan = fixture.plan();
    let risk = status(&plan).condition(ConditionType::QuorumAtRisk).unwrap();
    assert!(risk.message.starts_with("faults tolerated: 0 of 3 sealers"), "{risk:?}");
    assert_eq!((in_sync(&plan).0, stages(&plan)), (ConditionStatus::True, vec![]));
    // The nodes were queried before the block and the chain after it; the status must still be consistent.
    let details = &status(&plan).details;
    assert_eq!(
        (details.sealers.len(), details.observers.clone()),
        (3, vec![fixture.id("node-1")])
    );
}

#[test]
fn a_seat_of_somebody_else_is_waited_for_and_said() {
    let mut fixture = Fixture::new();
    fixture.set_approval("agency-b", "Manual");
    fixture.declare(member("node-2", "Free", 1));
    let plan = fixture.plan();
    assert_eq!(plan.transactions.len(), 1);
    fixture.block(&plan.transactions);
    let plan = fixture.plan();
    assert!(plan.transactions.is_empty());
    let change = &status(&plan).details.changes[0];
    assert_eq!(
        (change.stage, change.votes, change.needed),
        (Stage::AwaitingApproval, 1, 2)
    );
    assert!(change.blocked_by.as_ref().unwrap().contains("agency-b"), "{change:?}");
    assert_eq!(
        (change.subject.as_str(), change.from.as_str(), change.to.as_str()),
        ("node-2", "Sealer", "Free")
    );
    assert_eq!(fixture.role("node-2"), Role::Sealer);
}

#[test]
fn rule_11_a_missing_entry_neither_votes_nor_withdraws() {
    let mut fixture = Fixture::new();
    fixture.set_approval("agency-b", "Manual");
    fixture.declare(member("node-2", "Free", 1));
    let plan = fixture.plan();
    fixture.block(&plan.transactions);
    fixture.declare(json!({}));
    let plan = fixture.plan();
    assert!(plan.transactions.is_empty());
    assert_eq!(stages(&plan), [Stage::Voting], "it is still open on the chain");
    assert_eq!(
        in_sync(&plan).0,
        ConditionStatus::True,
        "and nobody here wants anything else"
    );
}

#[test]
fn a_changed_entry_takes_its_vote_back_or_votes_anew() {
    let mut fixture = Fixture::new();
    fixture.set_approval("agency-b", "Manual");
    fixture.declare(member("node-2", "Free", 1));
    let plan = fixture.plan();
    fixture.block(&plan.transactions);
    fixture.declare(member("node-2", "Observer", 1));
    let plan = fixture.plan();
    assert!(
        matches!(&plan.transactions[..], [GovernanceTransaction { call: Call::Vote(proposal), .. }] if proposal.changes()[0].number == 1),
        "{:?}",
        plan.transactions
    );
    fixture.block(&plan.transactions);
    assert!(fixture.plan().transactions.is_empty());
    fixture.declare(member("node-2", "Sealer", 1));
    let plan = fixture.plan();
    assert!(
        matches!(
            &plan.transactions[..],
            [GovernanceTransaction {
                call: Call::Withdraw { .. },
                ..
            }]
        ),
        "{:?}",
        plan.transactions
    );
    fixture.block(&plan.transactions);
    let plan = fixture.plan();
    assert_eq!(
        (plan.transactions.len(), stages(&plan).len(), in_sync(&plan).0),
        (0, 0, ConditionStatus::True)
    );
}

#[test]
fn earlier_vote_is_withdrawn_when_entry_becomes_unvotable() {
    let member = |force| json!({"members": [{"node": "node-2", "role": "Free", "change": 1, "force": force}]});
    let setting = |value| json!({"systemConfig": [{"key": "tx_count_limit", "value": value, "change": 1}]});
    for (before, after, stage) in [
        (member(false), member(true), Stage::AwaitingApproval),
        (setting("500"), setting("0"), Stage::Refused),
    ] {
        let mut fixture = Fixture::new();
        fixture.set_approval("agency-b", "Manual");
        fixture.declare(before);
        let plan = fixture.plan();
        assert_eq!(plan.transactions.len(), 1);
        fixture.block(&plan.transactions);
        fixture.declare(after);
        let plan = fixture.plan();
        let sentences: Vec<_> = plan.transactions.iter().map(ToString::to_string).collect();
        assert!(
            matches!(&sentences[..], [only] if only.starts_with("agency-a takes its vote on")),
            "{sentences:?}"
        );
        fixture.block(&plan.transactions);
        let plan = fixture.plan();
        assert_eq!((plan.transactions.len(), stages(&plan)), (0, vec![stage]));
        assert_eq!(fixture.chain.proposals().count(), 0);
    }
}

#[test]
fn an_older_number_is_inert_and_shown_as_a_stale_manifest() {
    let mut fixture = Fixture::new();
    for (role, change) in [("Observer", 1), ("Sealer", 2)] {
        fixture.declare(member("node-1", role, change));
        let plan = fixture.plan();
        fixture.block(&plan.transactions);
        fixture.prove_all_live();
    }
    // Somebody reverts to the commit before, or works on an old clone.
    fixture.declare(member("node-1", "Observer", 1));
    let plan = fixture.plan();
    assert!(plan.transactions.is_empty());
    assert_eq!(stages(&plan)[0], Stage::StaleManifest);
    let (truth, _, why) = in_sync(&plan);
    assert!(
        truth == ConditionStatus::False && why.contains("set change to 3"),
        "{why}"
    );
}

#[test]
fn a_number_that_comes_too_early_votes_for_nothing() {
    let mut fixture = Fixture::new();
    fixture.declare(member("node-1", "Observer", 2));
    let plan = fixture.plan();
    assert!(plan.transactions.is_empty());
    assert_eq!(stages(&plan), [Stage::TooEarly]);
    assert!(
        in_sync(&plan)
            .2
            .contains("must wait, because the next change has number 1"),
        "{}",
        in_sync(&plan).2
    );
}

#[test]
fn committee_and_forced_changes_need_manual_approval() {
    let mut fixture = Fixture::new();
    fixture.declare(json!({"committee": [{"agency": "agency-d", "weight": 1, "change": 1}]}));
    let plan = fixture.plan();
    assert_eq!(
        (plan.transactions.len(), stages(&plan)),
        (0, vec![Stage::AwaitingApproval])
    );
    fixture.declare(json!({"members": [{"node": "node-1", "role": "Free", "change": 1, "force": true}]}));
    let plan = fixture.plan();
    assert_eq!(
        (plan.transactions.len(), stages(&plan)),
        (0, vec![Stage::AwaitingApproval])
    );
    assert!(in_sync(&plan).2.contains("althing vote"), "{}", in_sync(&plan).2);
}

#[test]
fn vote_is_reported_and_not_sent_when_chain_would_refuse_it() {
    let mut fixture = Fixture::new();
    fixture.declare(json!({"systemConfig": [{"key": "tx_count_limit", "value": "0", "change": 1}]}));
    let plan = fixture.plan();
    assert_eq!(
        (plan.transactions.len(), stages(&plan)),
        (0, vec![Stage::Refused]),
        "{:?}",
        plan.transactions
    );
    assert!(in_sync(&plan).2.contains("tx_count_limit"), "{}", in_sync(&plan).2);
}

#[test]
fn another_chain_under_the_same_number_causes_no_vote() {
    let mut fixture = Fixture::new();
    fixture.declare(member("node-1", "Observer", 1));
    let document = GenesisDocument::recorded(&fixture.edge.observed.groups.genesis[&group()]).unwrap();
    fixture.chain = Governance::new(&document.genesis, althing_types::B256::repeat_byte(7));
    fixture.publish_reports();
    let plan = fixture.plan();
    assert!(plan.transactions.is_empty());
    assert_eq!(in_sync(&plan).0, ConditionStatus::Unknown);
    fixture.edge.observed.answers.chains = BTreeMap::new();
    assert_eq!(
        in_sync(&fixture.plan()).0,
        ConditionStatus::Unknown,
        "nobody told anything"
    );
}

/// Returns a group that has made `node-1` an observer and then approved its promotion, which waits for attestations.
fn with_approved_promotion() -> Fixture {
    let mut fixture = Fixture::new();
    fixture.declare(member("node-1", "Observer", 1));
    let plan = fixture.plan();
    fixture.block(&plan.transactions);
    fixture.prove_all_live();
    fixture.now.unix_ms += althing_governance::PROOF_AGE_MS_MAX;
    fixture.declare(member("node-1", "Sealer", 2));
    let plan = fixture.plan();
    fixture.block(&plan.transactions);
    fixture
}

#[test]
fn a_change_that_gave_way_is_advanced_once_it_can_go_on() {
    let mut fixture = with_approved_promotion();
    fixture.now.unix_ms += althing_governance::WAIT_MS_MAX + 1;
    fixture.now.height += 10;
    // Only one sealer proves that it lives, which is a look at what waits.
    let proof = Proof {
        node: fixture.id("node-0"),
        height: fixture.now.height - 1,
        unix_ms: fixture.now.unix_ms - 1,
        version: 1,
        extensions: althing_types::extension::Extensions::NONE,
    };
    for _ in 0..2 {
        drop(fixture.chain.alive(fixture.now, &proof));
        fixture.now.unix_ms += althing_governance::WAIT_MS_MAX + 1;
        fixture.now.height += 1;
    }
    fixture.publish_reports();
    let plan = fixture.plan();
    assert_eq!(
        (plan.transactions.len(), stages(&plan)),
        (0, vec![Stage::GaveWay]),
        "{:?}",
        fixture.chain
    );
    fixture.prove_all_live();
    let plan = fixture.plan();
    assert!(
        matches!(
            &plan.transactions[..],
            [GovernanceTransaction {
                call: Call::Advance(_),
                ..
            }]
        ),
        "{:?}",
        plan.transactions
    );
    fixture.block(&plan.transactions);
    assert_eq!(fixture.role("node-1"), Role::Sealer);
}

#[test]
fn lapsed_entry_is_voted_for_again_unless_outdated() {
    let mut fixture = with_approved_promotion();
    // A week passes without liveness proofs.
    fixture.now.unix_ms += VOTE_MS;
    fixture.block(&[]);
    let plan = fixture.plan();
    let sentences: Vec<_> = plan.transactions.iter().map(ToString::to_string).collect();
    let expected =
        ["agency-a", "agency-b"].map(|of| format!("{of} votes in group-1: node-1 is to be Sealer (change 3)"));
    assert_eq!((sentences, stages(&plan)), (expected.to_vec(), vec![Stage::Voting]));
    fixture.block(&plan.transactions);
    fixture.prove_all_live();
    assert_eq!(fixture.role("node-1"), Role::Sealer);
    assert_eq!(in_sync(&fixture.plan()).0, ConditionStatus::True);
    // Another change is decided, and the entry is an older one from then on.
    fixture.declare(member("node-1", "Observer", 4));
    let plan = fixture.plan();
    fixture.block(&plan.transactions);
    fixture.prove_all_live();
    fixture.declare(member("node-1", "Sealer", 2));
    let plan = fixture.plan();
    assert_eq!(
        (plan.transactions.len(), stages(&plan)),
        (0, vec![Stage::StaleManifest])
    );
}

#[test]
fn manual_vote_is_not_withdrawn_when_view_is_stale() {
    let mut fixture = Fixture::new();
    fixture.set_approval("agency-b", "Manual");
    fixture.declare(member("node-2", "Free", 1));
    let plan = fixture.plan();
    fixture.block(&plan.transactions);
    fixture.declare(json!({"members": [{"node": "node-2", "role": "Free", "change": 1, "force": true}]}));
    let plan = fixture.plan();
    let [withdrawal] = &plan.transactions[..] else {
        panic!("{:?}", plan.transactions);
    };
    let account = fixture.account("agency-a");
    let proposal = Proposal::single(Change {
        request: ChangeRequest::Role(fixture.id("node-2"), Role::Free),
        number: 1,
        force: true,
    });
    fixture.now.height += 1;
    fixture
        .chain
        .vote(fixture.now, account, &proposal, fixture.now.height)
        .unwrap();
    fixture.publish_reports();
    let late = withdrawal.call.simulate(
        &mut fixture.chain.clone(),
        fixture.now,
        account,
        withdrawal.chain.height,
    );
    assert_eq!(late, Err(GovernanceRefusal::Unknown("vote")));
    assert!(
        fixture.plan().transactions.is_empty(),
        "and the newest view asks for none"
    );
}

#[test]
fn rule_11_undeclared_group_neither_votes_nor_withdraws() {
    let mut fixture = Fixture::new();
    fixture.set_approval("agency-b", "Manual");
    fixture.declare(member("node-2", "Free", 1));
    let plan = fixture.plan();
    fixture.block(&plan.transactions);
    let open: Vec<_> = fixture.chain.proposals().collect();
    fixture.all = changed(&fixture.all, "trade", |namespace| {
        namespace.groups.remove(&group());
    });
    assert!(fixture.plan().transactions.is_empty());
    assert_eq!(open.len(), 1);
    assert_eq!(Vec::from_iter(fixture.chain.proposals()), open);
}

#[test]
fn entry_for_missing_node_waits_without_blocking_others() {
    let mut fixture = Fixture::new();
    fixture.declare(json!({"members": [
        {"node": "node-77", "role": "Observer", "change": 1}, {"node": "node-2", "role": "Free", "change": 1},
    ]}));
    let plan = fixture.plan();
    let sentences: Vec<_> = plan.transactions.iter().map(ToString::to_string).collect();
    assert!(
        sentences.len() == 2 && sentences.iter().all(|said| said.contains("node-2 is to be Free")),
        "{sentences:?}"
    );
    assert!(
        in_sync(&plan)
            .2
            .contains("spec.agreed.members[node-77]: the nodeID of Node node-77 is not known yet"),
        "{}",
        in_sync(&plan).2
    );
}

#[test]
fn entry_gets_no_vote_when_node_facts_are_unsigned() {
    let mut fixture = Fixture::new();
    let public_data = json!({"nodeId": "07".repeat(64), "address": "node-x.example:30300"});
    let object = |kind: &str, name: &str, spec: Value| {
        json!({
            "apiVersion": "althing.dev/v1alpha1", "kind": kind, "metadata": {"name": name, "namespace": "trade"}, "spec": spec,
        })
    };
    let agency = object(
        "Agency",
        "agency-x",
        json!({"consortium": "trade", "external": {"governanceAccount": format!("0x{}", "07".repeat(20))}}),
    );
    let node_x = object("Node", "node-x", json!({"agency": "agency-x", "external": public_data}));
    fixture.all = changed(&fixture.all, "trade", |namespace| {
        let agency = serde_json::from_value(agency).unwrap();
        namespace
            .agencies
            .insert("agency-x".to_owned().try_into().unwrap(), agency);
        namespace
            .nodes
            .insert(node("node-x"), serde_json::from_value(node_x).unwrap());
    });
    fixture.declare(json!({
        "members": [{"node": "node-x", "role": "Sealer", "change": 1}],
        "committee": [{"agency": "agency-x", "weight": 1, "change": 1}],
    }));
    let plan = fixture.plan();
    assert_eq!(
        (plan.transactions.len(), stages(&plan).len()),
        (0, 0),
        "{:?}",
        plan.transactions
    );
    let why = in_sync(&plan).2;
    assert!(
        why.contains("the nodeID of Node node-x is not known yet")
            && why.contains("the governance account of Agency agency-x is not known yet"),
        "{why}"
    );
}

#[test]
fn change_for_an_unnamed_key_is_marked_and_gets_no_automatic_vote() {
    let mut fixture = Fixture::new();
    let proposal = Proposal::single(Change {
        request: ChangeRequest::Role(NodeId::new([7; 64]), Role::Observer),
        number: 1,
        force: false,
    });
    let proposer = fixture.account("agency-a");
    fixture
        .chain
        .vote(fixture.now, proposer, &proposal, fixture.now.height)
        .unwrap();
    fixture.block(&[]);
    let plan = fixture.plan();
    let why = status(&plan).details.changes[0].blocked_by.as_deref().unwrap();
    assert!(plan.transactions.is_empty() && why.starts_with("unverified"), "{why}");
}

#[test]
fn declared_permission_names_its_agency_and_has_its_own_reason() {
    let mut fixture = Fixture::new();
    let send = |entry: &str| json!({"permissions": [{"permission": "Send", "allow": [entry], "change": 1}]});
    fixture.declare(send("agency/agency-c"));
    let plan = fixture.plan();
    let (_, reason, why) = in_sync(&plan);
    assert_eq!(reason, Reason::PermissionDiffers);
    for text in [
        &why,
        &plan.transactions[0].to_string(),
        &status(&plan).details.changes[0].to,
    ] {
        assert!(text.contains("agency/agency-c"), "{text}");
    }
    fixture.declare(send("agency/unknown"));
    assert_eq!(in_sync(&fixture.plan()).1, Reason::PermissionDiffers);
}

#[test]
fn status_has_the_protocol_version_of_the_chain() {
    assert_eq!(status(&Fixture::new().plan()).details.protocol_version, Some(1));
}
