//! An agency without a seat can only request changes (spec/governance.md 1); its bundle carries the requests.

use althing_crds::v1alpha1::{Agency, MemberRole, RequestedSeat, SignedRequests};
use althing_governance::{BlockTime, Change, ChangeRequest, Governance, GovernanceOutcome, Proposal, Role};
use althing_planner::exchange::attestation::{Statement, requests_text};
use althing_planner::genesis::GenesisDocument;
use althing_planner::governance::{Call, ChainView, Stage};
use althing_planner::health::status::{ConditionType, ObjectRef, Reason, StatusDetails};
use althing_planner::manifest::Manifests;
use althing_planner::name::{AgencyName, GroupName};
use althing_planner::plan::{Identity, NamespacePlan};
use althing_types::{Address, NodeId};
use serde_json::{Value, json};

use crate::support::{MemoryEdge, changed, node, now, running};

fn group() -> GroupName {
    GroupName::new("group-2").unwrap()
}

fn agency_d() -> AgencyName {
    AgencyName::new("agency-d").unwrap()
}

fn details(plan: &NamespacePlan, object: &ObjectRef) -> StatusDetails {
    let found = plan.statuses.iter().find(|status| status.object == *object);
    found.unwrap().details.clone()
}

/// The sample, and the chain of group 2, in which agencies B and C have seats.
struct Fixture {
    all: Manifests,
    edge: MemoryEdge,
    chain: Governance,
    now: BlockTime,
}

impl Fixture {
    fn new() -> Self {
        let (all, edge) = running();
        let genesis = GenesisDocument::recorded(&edge.observed.groups.genesis[&group()]).unwrap();
        Self {
            chain: Governance::new(&genesis.genesis, genesis.hash),
            now: BlockTime {
                height: 1,
                unix_ms: 1_000_000,
            },
            all,
            edge,
        }
    }

    /// Own nodes report the chain from now on.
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

    fn plan(&mut self) -> NamespacePlan {
        let all = self.all.clone();
        self.edge.converge(&all, "trade", now()).1
    }

    fn requests(&mut self) -> Option<SignedRequests> {
        let plan = self.plan();
        details(&plan, &ObjectRef::Group(group())).requests.remove(&agency_d())
    }

    fn id(&self, name: &str) -> NodeId {
        self.edge.keys[&Identity::Node(node(name))].public().node_id().unwrap()
    }

    fn account(&self, agency: &str) -> Address {
        let identity = Identity::Governance(AgencyName::new(agency).unwrap());
        self.edge.keys[&identity].public().account().unwrap()
    }

    /// Agency D becomes somebody else's, node-5 its node, and its bundle carries these requests.
    fn read_from_elsewhere(&mut self, requests: Vec<SignedRequests>) {
        let plan = self.plan();
        let reported = details(&plan, &ObjectRef::Agency(agency_d()));
        let of_node = details(&plan, &ObjectRef::Node(node("node-5")));
        let external = json!({
            "consortium": "trade",
            "external": {
                "certificate": reported.certificate, "governanceAccount": reported.governance_account.unwrap().to_string(),
                "governanceProof": reported.governance_proof, "attestation": reported.attestation, "requests": requests,
            },
        });
        let of_node = json!({
            "agency": "agency-d",
            "external": {
                "nodeId": of_node.node_id.unwrap().to_string(), "address": of_node.address,
                "certificate": of_node.certificate, "keyProof": of_node.key_proof, "attestation": of_node.attestation,
            },
        });
        self.all = changed(&self.all, "trade", |namespace| {
            let known: &mut Agency = namespace.agencies.get_mut(&agency_d()).unwrap();
            known.spec = serde_json::from_value(external).unwrap();
            namespace.nodes.get_mut(&node("node-5")).unwrap().spec = serde_json::from_value(of_node).unwrap();
            namespace.groups.get_mut(&group()).unwrap().spec.agreed = None;
        });
        self.edge.observed.nodes.processes.remove("node-5");
    }

    fn signed(&self, members: Value) -> SignedRequests {
        let members: Vec<_> = serde_json::from_value(members).unwrap();
        let text = requests_text(&members, None);
        SignedRequests {
            group: group().to_string(),
            attestation: self
                .edge
                .attestation("agency-d", &Statement::requests("group-2", &text)),
            members,
            seat: None,
        }
    }
}

fn joins(change: i64) -> Value {
    json!([{"node": "node-5", "role": "Sealer", "change": change}])
}

fn stages(plan: &NamespacePlan) -> Vec<(String, Stage)> {
    let changes = details(plan, &ObjectRef::Group(group())).changes;
    changes
        .into_iter()
        .map(|change| (change.subject, change.stage))
        .collect()
}

#[test]
fn seatless_agency_requests_only_its_own_nodes_and_seat() {
    let mut fixture = Fixture::new();
    fixture.declare(json!({
        "members": [
            {"node": "node-5", "role": "Sealer", "change": 1},
            {"node": "node-4", "role": "Observer", "change": 1},
        ],
        "committee": [{"agency": "agency-d", "weight": 1, "change": 1}, {"agency": "agency-a", "weight": 1, "change": 1}],
        "systemConfig": [{"key": "tx_count_limit", "value": "500", "change": 1}],
    }));
    let plan = fixture.plan();
    let of_group = details(&plan, &ObjectRef::Group(group()));
    assert!(
        !of_group.requests.contains_key("agency-b") && !of_group.requests.contains_key("agency-c"),
        "who has a seat votes"
    );
    let requests = &of_group.requests[&agency_d()];
    assert_eq!(
        (requests.members.len(), requests.members[0].node.as_str()),
        (1, "node-5")
    );
    assert_eq!(requests.seat.map(|seat| (seat.weight, seat.change)), Some((1, 1)));
}

#[test]
fn request_is_withdrawn_when_granted() {
    let mut fixture = Fixture::new();
    fixture.declare(json!({"members": [{"node": "node-5", "role": "Observer", "change": 1}]}));
    fixture.publish_reports();
    assert!(fixture.requests().is_some());
    let proposal = Proposal::single(Change {
        request: ChangeRequest::Role(fixture.id("node-5"), Role::Observer),
        number: 1,
        force: false,
    });
    for agency in ["agency-b", "agency-c"] {
        let account = fixture.account(agency);
        let outcome = fixture
            .chain
            .vote(fixture.now, account, &proposal, fixture.now.height)
            .unwrap();
        assert!(matches!(
            outcome,
            GovernanceOutcome::Recorded | GovernanceOutcome::Passed
        ));
    }
    fixture.publish_reports();
    assert_eq!(fixture.requests(), None);
}

#[test]
fn request_is_shown_but_gets_no_vote_unless_declared() {
    let mut fixture = Fixture::new();
    fixture.declare(json!({"members": joins(1)}));
    let requests = fixture.requests().unwrap();
    fixture.read_from_elsewhere(vec![requests]);
    fixture.publish_reports();
    let plan = fixture.plan();
    assert_eq!(stages(&plan), [("node-5".to_owned(), Stage::Asked)]);
    let why = details(&plan, &ObjectRef::Group(group())).changes[0]
        .blocked_by
        .clone()
        .unwrap();
    let id = &details(&plan, &ObjectRef::Group(group())).changes[0].id;
    assert_eq!(
        why,
        format!("agency-d asks for it; to vote for it, run althing vote {id}")
    );
    assert!(plan.transactions.is_empty(), "a request is no vote");
    fixture.declare(json!({"members": joins(1)}));
    let plan = fixture.plan();
    assert_eq!(stages(&plan), [("node-5".to_owned(), Stage::Voting)]);
    assert!(
        plan.transactions
            .iter()
            .all(|transaction| matches!(transaction.call, Call::Vote { .. }))
            && plan.transactions.len() == 2
    );
}

#[test]
fn a_request_of_an_older_number_is_inert() {
    let mut fixture = Fixture::new();
    fixture.declare(json!({"members": joins(1)}));
    let requests = fixture.requests().unwrap();
    fixture.read_from_elsewhere(vec![requests]);
    let proposal = |role, number| {
        Proposal::single(Change {
            request: ChangeRequest::Role(fixture.id("node-5"), role),
            number,
            force: true,
        })
    };
    let in_ = proposal(Role::Observer, 1);
    let out = proposal(Role::Free, 2);
    let voters = ["agency-b", "agency-c"].map(|agency| fixture.account(agency));
    for proposal in [in_, out] {
        for account in voters {
            let outcome = fixture
                .chain
                .vote(fixture.now, account, &proposal, fixture.now.height)
                .unwrap();
            assert!(matches!(
                outcome,
                GovernanceOutcome::Recorded | GovernanceOutcome::Passed
            ));
        }
    }
    fixture.publish_reports();
    assert_eq!(stages(&fixture.plan()), []);
}

#[test]
fn bundle_is_refused_when_request_is_tampered_or_foreign() {
    let mut fixture = Fixture::new();
    fixture.declare(json!({"members": joins(1)}));
    let right = fixture.requests().unwrap();
    let mut other_role = right.clone();
    other_role.members[0].role = MemberRole::Observer;
    let mut other_group = right.clone();
    other_group.group = "group-1".into();
    let mut with_seat = right.clone();
    with_seat.seat = Some(RequestedSeat { weight: 1, change: 1 });
    let for_another = fixture.signed(json!([{"node": "node-4", "role": "Free", "change": 1}]));
    fixture.read_from_elsewhere(vec![right]);
    let ready = |plan: &NamespacePlan| {
        let mut statuses = plan.statuses.iter();
        let status = statuses
            .find(|status| status.object == ObjectRef::Agency(agency_d()))
            .unwrap();
        let found = status.condition(ConditionType::Ready).unwrap();
        (found.reason, found.message.clone())
    };
    assert_eq!(ready(&fixture.plan()).0, Reason::Done);
    for (requests, says) in [
        (other_role, "spec.external.requests[0].attestation.signature"),
        (other_group, "spec.external.requests[0].attestation.signature"),
        (with_seat, "spec.external.requests[0].attestation.signature"),
        (
            for_another,
            "spec.external.requests[0].members[node-4]: found a node of agency-c; accepted: one of agency-d",
        ),
    ] {
        fixture.all = changed(&fixture.all, "trade", |namespace| {
            let agency = namespace.agencies.get_mut(&agency_d()).unwrap();
            agency.spec.external.as_mut().unwrap().requests = vec![requests];
        });
        let (reason, message) = ready(&fixture.plan());
        assert_eq!(reason, Reason::AttestationInvalid, "{message}");
        assert!(message.contains(says), "{message}");
    }
}
