//! Decisions about whole agencies: their lists and titles, their form in manifests, and the operator's votes for them.

use std::collections::{BTreeMap, BTreeSet};

use althing_crds::v1alpha1::Agreed;
use althing_governance::{
    AccessRule, BlockTime, ChangeRequest, Governance, GovernanceOutcome, LeaseRequest, Proof, Proposal, Role,
};
use althing_planner::governance::adopt::{lags_behind, with_passed, with_proposal, without_proposal};
use althing_planner::governance::tolerance::{Owners, ToleranceChange};
use althing_planner::governance::{
    AgencyRequest, AgencyRole, Call, ChainView, Decision, Directory, Entry, Names, Stage, TitleError, VotePlan, Voter,
    VotingContext, check_title, entries, partial_members, plan_votes, votable,
};
use althing_planner::name::{AgencyName, GroupName, NodeName};
use althing_planner::transaction::ChainTarget;
use althing_types::genesis::{Genesis, Seat};
use althing_types::permissions::{Grantee, Grantees, Permission};
use althing_types::{Address, B256, GroupId, NodeId, SealerSet};
use serde_json::json;

const FOUNDERS: [&str; 4] = ["a", "b", "c", "d"];
/// An agency that the manifests name, and that is not in the group.
const NEWCOMER: &str = "n";

fn agency(name: &str) -> AgencyName {
    AgencyName::new(name).unwrap()
}

fn account(agency: &str) -> Address {
    Address::repeat_byte(agency.as_bytes()[0])
}

/// Returns the nodeID of an agency's only node, which is named `AGENCY-0`.
fn node(agency: &str) -> NodeId {
    NodeId::new([agency.as_bytes()[0]; 64])
}

/// Four founders with a sealer and a seat each, who may read and send. Only one account may deploy.
struct Consortium {
    chain: Governance,
    now: BlockTime,
    nodes: BTreeMap<NodeName, NodeId>,
    accounts: BTreeMap<AgencyName, Address>,
    owners: Owners,
    live: Vec<NodeId>,
}

impl Consortium {
    fn new() -> Self {
        let sealers = SealerSet::new(FOUNDERS.map(node).into());
        let mut genesis = Genesis::with_defaults(7, GroupId::try_from(1).unwrap(), sealers).unwrap();
        let accounts = FOUNDERS.map(account);
        genesis.committee.seats = accounts.map(|account| Seat { account, weight: 1 }).into();
        genesis.committee.threshold = 50;
        for (permission, entries) in [
            (Permission::Read, accounts.map(Grantee::Agency).to_vec()),
            (Permission::Send, accounts.map(Grantee::Administrator).to_vec()),
            (Permission::Deploy, vec![Grantee::Account(Address::ZERO)]),
        ] {
            genesis.permissions.set(permission, Grantees::new(entries).unwrap());
        }
        let mut consortium = Self {
            chain: Governance::new(&genesis, B256::ZERO),
            now: BlockTime {
                height: 1,
                unix_ms: 1_000_000,
            },
            nodes: BTreeMap::new(),
            accounts: BTreeMap::new(),
            owners: Owners::default(),
            live: FOUNDERS.map(node).into(),
        };
        consortium.know(&["a", "b", "c", "d", NEWCOMER]);
        consortium
    }

    /// Lets the manifests name exactly these agencies and their nodes.
    fn know(&mut self, agencies: &[&str]) {
        let node_name = |agency: &str| NodeName::new(format!("{agency}-0")).unwrap();
        self.nodes = agencies.iter().map(|it| (node_name(it), node(it))).collect();
        self.accounts = agencies.iter().map(|it| (agency(it), account(it))).collect();
        let owner = |name: &NodeName| agencies.iter().copied().find(|it| node_name(it) == *name);
        self.owners = Owners::new(&self.nodes, &self.accounts, owner);
    }

    fn directory(&self) -> Directory<'_> {
        let names = Names {
            nodes: &self.nodes,
            accounts: &self.accounts,
        };
        let owners = &self.owners;
        Directory { names, owners }
    }

    fn proposal(&self, title: &str) -> Proposal {
        let decision: Decision = title.parse().unwrap();
        let nodes = match &decision {
            Decision::Admit(agency, _) => BTreeSet::from([node(agency.as_str())]),
            _ => BTreeSet::new(),
        };
        decision.proposal(&self.chain, self.directory(), &nodes).unwrap()
    }

    fn list(&self, title: &str, requests: impl IntoIterator<Item = ChangeRequest>) -> Proposal {
        let changes = requests.into_iter().map(|it| self.chain.next_change(it));
        Proposal::new(title, changes.collect()).unwrap()
    }

    fn described(&self, proposal: &Proposal) -> Vec<String> {
        proposal
            .requests()
            .map(|it| self.directory().names.request(it))
            .collect()
    }

    fn next_block(&mut self) {
        self.now.height += 1;
        self.now.unix_ms += 1_000;
    }

    /// Passes a proposal with the votes of `a`, `b` and `c`.
    fn pass(&mut self, proposal: &Proposal) {
        self.next_block();
        let outcomes = ["a", "b", "c"].map(|it| self.chain.vote(self.now, account(it), proposal, self.now.height));
        assert_eq!(outcomes[2], Ok(GovernanceOutcome::Passed));
    }

    /// Has every member attest that it is running.
    fn attest(&mut self) {
        self.attest_by(self.chain.members().keys().copied().collect());
    }

    fn attest_by(&mut self, nodes: Vec<NodeId>) {
        let attested = self.now;
        self.next_block();
        for node in nodes {
            let proof = Proof {
                node,
                height: attested.height,
                unix_ms: attested.unix_ms,
                version: 1,
                extensions: althing_types::extension::Extensions::NONE,
            };
            // A node that an earlier attestation has removed is refused.
            drop(self.chain.alive(self.now, &proof));
        }
    }

    fn entries(&self, agreed: &Agreed) -> Vec<Entry> {
        let (entries, unresolved) = entries(Some(agreed), &self.nodes, &self.accounts);
        assert_eq!(unresolved, []);
        entries
    }

    fn adopted(&self, agreed: &Agreed, proposal: &Proposal) -> Agreed {
        with_proposal(agreed, proposal, &self.chain, self.directory().names)
    }

    /// Returns what the operator of `a` does with these manifests.
    fn plan(&self, agreed: &Agreed) -> VotePlan {
        let voter = Voter {
            agency: agency("a"),
            account: account("a"),
            follows_manifests: true,
        };
        let context = VotingContext {
            group: &GroupName::new("group-1").unwrap(),
            chain: ChainTarget {
                chain_id: 7,
                group: GroupId::try_from(1).unwrap(),
                height: self.now.height,
            },
            entries: &self.entries(agreed),
            requests: &[],
            voters: &[voter],
            directory: self.directory(),
            live: &self.live,
        };
        plan_votes(&context, &self.view())
    }

    fn view(&self) -> ChainView {
        ChainView {
            now: self.now,
            hash: B256::ZERO,
            governance: self.chain.clone(),
        }
    }

    /// Lets the manifests name a second node of `d`, and returns its nodeID.
    fn second_node_of_d(&mut self) -> NodeId {
        let id = NodeId::new([1; 64]);
        self.nodes.insert(NodeName::new("d-1").unwrap(), id);
        let owner = |name: &NodeName| {
            ["a", "b", "c", "d", NEWCOMER]
                .into_iter()
                .find(|it| name.as_str().starts_with(it))
        };
        self.owners = Owners::new(&self.nodes, &self.accounts, owner);
        id
    }

    /// Returns what voters are told about the powers of single agencies.
    fn powers(&self, requests: &[ChangeRequest]) -> String {
        ToleranceChange::of(&self.view(), &self.owners, requests, &[]).map_or_default(|it| it.to_string())
    }

    fn partial(&self) -> Vec<String> {
        let members = partial_members(&self.chain, &[], self.directory());
        members.into_iter().map(|it| it.description).collect()
    }
}

fn calls(plan: &VotePlan) -> Vec<Call> {
    plan.transactions.iter().map(|it| it.call.clone()).collect()
}

fn stages(plan: &VotePlan) -> BTreeSet<Stage> {
    plan.changes.iter().map(|it| it.stage).collect()
}

#[test]
fn role_decides_the_nodes_seat_and_permissions_of_a_newcomer() {
    let consortium = Consortium::new();
    assert_eq!(
        consortium.described(&consortium.proposal("admit n as an observer")),
        [
            "n-0 is to be Observer",
            "permission read is to be agency/a,agency/b,agency/c,agency/d,agency/n"
        ]
    );
    // The founders may not deploy, so neither may the new member.
    assert_eq!(
        consortium.described(&consortium.proposal("admit n as a member")),
        [
            "n-0 is to be Sealer",
            "n is to have a seat of weight 1",
            "permission read is to be agency/a,agency/b,agency/c,agency/d,agency/n",
            "permission send is to be agency/a,agency/b,agency/c,agency/d,agency/n",
        ]
    );
}

#[test]
fn expulsion_leaves_nothing_and_the_agency_can_return() {
    let mut consortium = Consortium::new();
    consortium.pass(&consortium.proposal("expel d"));
    consortium.attest();
    let chain = &consortium.chain;
    assert_eq!(chain.role(&node("d")), Role::Free);
    assert!(!chain.seats().contains_key(&account("d")) && chain.frozen().contains(&account("d")));
    assert!(!format!("{:?}", chain.permissions()).contains(&format!("{:#x}", account("d"))));
    assert_eq!(consortium.partial(), [""; 0]);

    let proposal = consortium.proposal("admit d as a member");
    assert!(
        proposal
            .requests()
            .any(|it| *it == ChangeRequest::Frozen(account("d"), false))
    );
    consortium.chain.check_proposal(&proposal).unwrap();
}

#[test]
fn entries_from_before_an_expulsion_get_no_vote_after_it() {
    let deployers = Grantees::new(vec![Grantee::Administrator(account("d"))]).unwrap();
    let mut consortium = Consortium::new();
    let second = consortium.second_node_of_d();
    let manifests = [
        ChangeRequest::Role(second, Role::Sealer),
        ChangeRequest::Permission(Permission::Deploy, deployers),
    ]
    .map(|request| consortium.adopted(&Agreed::default(), &consortium.list("", [request])));
    assert!(manifests.iter().all(|it| calls(&consortium.plan(it)).len() == 1));

    consortium.pass(&consortium.proposal("expel d"));
    consortium.attest();
    for agreed in &manifests {
        let plan = consortium.plan(agreed);
        assert_eq!((calls(&plan), stages(&plan)), (vec![], [Stage::Refused].into()));
    }
}

#[test]
fn voters_are_told_of_a_power_that_lasts_only_while_a_sealer_is_replaced() {
    let mut consortium = Consortium::new();
    let second = consortium.second_node_of_d();
    let swap = [
        ChangeRequest::Role(second, Role::Sealer),
        ChangeRequest::Role(node("d"), Role::Free),
    ];
    let told = consortium.powers(&swap);
    assert!(
        told.starts_with(
            "while the sealers change one at a time, d alone can stop the group and fork the ledger; afterwards no"
        ),
        "{told}"
    );
    let told = consortium.powers(&[ChangeRequest::Role(node(NEWCOMER), Role::Sealer)]);
    assert!(told.starts_with("afterwards no agency"), "{told}");
}

#[test]
fn sealer_is_not_replaced_in_one_proposal_if_its_agency_could_stop_the_group_in_between() {
    let mut consortium = Consortium::new();
    let add = ChangeRequest::Role(consortium.second_node_of_d(), Role::Sealer);
    let remove = ChangeRequest::Role(node("d"), Role::Free);
    let plan = |consortium: &Consortium, requests: &[ChangeRequest]| {
        let proposal = consortium.list("", requests.iter().cloned());
        consortium.plan(&consortium.adopted(&Agreed::default(), &proposal))
    };
    let swap = plan(&consortium, &[add.clone(), remove.clone()]);
    assert_eq!((calls(&swap), stages(&swap)), (vec![], [Stage::Refused].into()));
    assert!(swap.differences[0].contains("remove d-0 in one proposal"), "{swap:?}");

    // A sealer of another agency may take the place at once.
    let newcomer = ChangeRequest::Role(node(NEWCOMER), Role::Sealer);
    assert_eq!(calls(&plan(&consortium, &[newcomer, remove.clone()])).len(), 1);

    assert_eq!(calls(&plan(&consortium, std::slice::from_ref(&remove))).len(), 1);
    consortium.pass(&consortium.list("", [remove]));
    consortium.attest();
    assert_eq!(calls(&plan(&consortium, &[add])).len(), 1);
}

#[test]
fn promotion_that_was_set_aside_counts_towards_the_powers_of_its_agency() {
    let mut consortium = Consortium::new();
    let second = consortium.second_node_of_d();
    let swap = [
        ChangeRequest::Role(second, Role::Sealer),
        ChangeRequest::Role(node("d"), Role::Free),
    ];
    consortium.pass(&consortium.list("", swap));
    consortium.now.unix_ms += althing_governance::WAIT_MS_MAX;
    // The new node stays down.
    consortium.attest_by(FOUNDERS.map(node).into());
    consortium.attest_by(FOUNDERS.map(node).into());
    assert!(matches!(consortium.chain.pending(consortium.now)[..], [only] if only.is_deferred));
    assert_eq!(consortium.chain.role(&node("d")), Role::Free);

    let told = consortium.powers(&[ChangeRequest::Role(node("d"), Role::Sealer)]);
    assert!(
        told.starts_with("d alone will be able to stop the group and fork the ledger"),
        "{told}"
    );
}

#[test]
fn title_is_accepted_only_for_exactly_its_list() {
    let consortium = Consortium::new();
    let check = |proposal: &Proposal| check_title(proposal, &consortium.chain, consortium.directory());
    for title in ["expel d", "d leaves", "admit n as a member", "admit n as an observer"] {
        let honest = consortium.proposal(title);
        assert_eq!(check(&honest).unwrap().unwrap().to_string(), title);
        for left_out in honest.requests() {
            let rest = honest.requests().filter(|it| *it != left_out).cloned();
            assert!(
                check(&consortium.list(title, rest)).is_err(),
                "{title} without {left_out:?}"
            );
        }
        for hidden in [
            ChangeRequest::Weight(account("b"), 100),
            ChangeRequest::Role(node("a"), Role::Free),
            ChangeRequest::Threshold(99),
        ] {
            let list = consortium.list(title, honest.requests().cloned().chain([hidden]));
            assert!(matches!(check(&list), Err(TitleError::Surplus { .. })), "{list:?}");
        }
    }
    let member = consortium.proposal("admit n as a member");
    for title in [
        "admit n as an observer",
        "expel n",
        "admit b as a member",
        "routine maintenance",
    ] {
        assert!(
            check(&consortium.list(title, member.requests().cloned())).is_err(),
            "{title}"
        );
    }
}

#[test]
fn unknown_agency_must_be_verified_to_join_but_not_to_be_expelled() {
    let mut consortium = Consortium::new();
    let admission = consortium.proposal("admit n as an observer");
    let expulsion = consortium.proposal("expel d");
    let disguised = consortium.list("expel d", consortium.proposal("expel b").requests().cloned());
    let departure = consortium.proposal("d leaves");
    consortium.know(&["a", "b", "c"]);
    let check = |proposal| check_title(proposal, &consortium.chain, consortium.directory());
    assert_eq!(check(&departure), Err(TitleError::Unverified(agency("d"))));
    assert_eq!(check(&admission), Err(TitleError::Unverified(agency(NEWCOMER))));
    assert_eq!(check(&expulsion), Ok(Some(Decision::Expel(agency("d")))));
    assert!(check(&disguised).is_err());
}

#[test]
fn admission_cannot_disguise_a_demotion() {
    let consortium = Consortium::new();
    let demotion = consortium.proposal("admit d as an observer");
    assert_eq!(consortium.described(&demotion), ["d-0 is to be Observer"]);
    let checked = check_title(&demotion, &consortium.chain, consortium.directory());
    assert!(matches!(checked, Err(TitleError::AlreadyMember { .. })), "{checked:?}");
}

#[test]
fn decision_cannot_be_forced() {
    let consortium = Consortium::new();
    let honest = consortium.proposal("admit n as a member");
    let mut changes = honest.changes().to_vec();
    changes[0].force = true;
    let forced = Proposal::new(honest.title(), changes).unwrap();
    let checked = check_title(&forced, &consortium.chain, consortium.directory());
    assert!(matches!(checked, Err(TitleError::Forced(_))), "{checked:?}");
}

/// Returns the consortium as a voter that has confirmed `accounts`, in this order, as the successors of the account of `d`.
fn with_successors(consortium: &Consortium, accounts: &[Address]) -> Consortium {
    let mut confirmed = Consortium::new();
    confirmed.chain = consortium.chain.clone();
    let (newest, earlier) = accounts.split_last().unwrap();
    let former = [&[account("d")], earlier].concat();
    confirmed.accounts.insert(agency("d"), *newest);
    confirmed.owners = confirmed.owners.with_keys(&agency("d"), &former, &[]);
    confirmed
}

#[test]
fn agency_with_an_unconfirmed_new_key_is_whole_and_can_be_expelled() {
    let mut late = Consortium::new();
    let new = Address::repeat_byte(1);
    late.pass(&with_successors(&late, &[new]).proposal("replace the governance key of d"));
    assert_eq!(late.partial(), [""; 0]);

    let check = |proposal: &Proposal| check_title(proposal, &late.chain, late.directory());
    let expulsion = with_successors(&late, &[new]).proposal("expel d");
    assert_eq!(check(&expulsion), Ok(Some(Decision::Expel(agency("d")))));
    // These lists are about the replaced account, which a thief may have.
    for proposal in [
        late.proposal("expel d"),
        late.proposal("admit d as a member"),
        late.list("", [ChangeRequest::Frozen(account("d"), false)]),
    ] {
        assert_eq!(check(&proposal), Err(TitleError::UnconfirmedKey(agency("d"))));
    }
}

#[test]
fn withdrawn_single_change_leaves_the_manifest() {
    let consortium = Consortium::new();
    let withdrawn =
        |agreed, proposal| without_proposal(agreed, proposal, &consortium.chain, consortium.directory().names);
    let demotion = consortium.list("", [ChangeRequest::Role(node("d"), Role::Observer)]);
    let removal = consortium.list("", [ChangeRequest::Role(node("d"), Role::Free)]);
    let agreed = consortium.adopted(&Agreed::default(), &demotion);
    assert_eq!(withdrawn(&agreed, &removal), agreed);
    assert_eq!(withdrawn(&agreed, &demotion), Agreed::default());
}

#[test]
fn operator_casts_no_vote_for_a_list_that_would_lose_the_quorum() {
    let mut consortium = Consortium::new();
    let list = [
        ChangeRequest::Role(node("d"), Role::Free),
        ChangeRequest::Frozen(account(NEWCOMER), true),
    ];
    let agreed = consortium.adopted(&Agreed::default(), &consortium.list("", list));
    assert_eq!(calls(&consortium.plan(&agreed)).len(), 1);
    consortium.live = ["a", "b", "d"].map(node).into();
    let plan = consortium.plan(&agreed);
    assert_eq!(calls(&plan), []);
    assert!(plan.differences[0].ends_with("repair or replace c-0"), "{plan:?}");
}

#[test]
fn rule_for_a_contract_waits_for_a_person() {
    let consortium = Consortium::new();
    let contract = Address::repeat_byte(1);
    let freeze = consortium.list("", [ChangeRequest::Access(AccessRule::Frozen { contract }, true)]);
    let plan = consortium.plan(&consortium.adopted(&Agreed::default(), &freeze));
    assert_eq!(calls(&plan), []);
    assert_eq!(stages(&plan), [Stage::AwaitingApproval].into());
}

#[test]
fn operator_votes_once_for_a_whole_list_and_leaves_the_committee_to_a_person() {
    let consortium = Consortium::new();
    let observer = consortium.proposal("admit n as an observer");
    let plan = consortium.plan(&consortium.adopted(&Agreed::default(), &observer));
    assert_eq!(calls(&plan), [Call::Vote(observer)]);

    let expulsion = consortium.proposal("expel d");
    let plan = consortium.plan(&consortium.adopted(&Agreed::default(), &expulsion));
    assert_eq!(calls(&plan), []);
    assert_eq!(stages(&plan), [Stage::AwaitingApproval].into());
    assert_eq!(plan.changes.len(), expulsion.changes().len());
    let command = format!("althing vote {} --as a", consortium.chain.id_of(&expulsion));
    assert!(plan.differences[0].contains(&command), "{plan:?}");
}

#[test]
fn operator_casts_no_vote_for_a_list_with_a_false_title_or_an_unknown_name() {
    let consortium = Consortium::new();
    let member = json!({"node": "n-0", "role": "Observer", "change": 1});
    let agreed = json!({"proposals": [{"title": "admit n as an observer", "members": [member]}]});
    let plan = consortium.plan(&serde_json::from_value(agreed).unwrap());
    assert_eq!(calls(&plan), []);
    assert!(plan.differences[0].contains("misdescribes"), "{plan:?}");

    let unknown = json!({"node": "x-0", "role": "Observer", "change": 1});
    let agreed = serde_json::from_value(json!({"proposals": [{"members": [member, unknown]}]})).unwrap();
    let (resolved, unresolved) = entries(Some(&agreed), &consortium.nodes, &consortium.accounts);
    assert_eq!(resolved, []);
    assert_eq!(unresolved.len(), 1);
}

#[test]
fn no_part_of_an_overtaken_list_gets_a_vote_and_the_command_replaces_it() {
    let mut consortium = Consortium::new();
    let admission = consortium.adopted(&Agreed::default(), &consortium.proposal("admit n as an observer"));
    consortium.pass(&consortium.proposal("expel d"));
    consortium.attest();
    let plan = consortium.plan(&admission);
    assert_eq!(calls(&plan), []);
    assert!(
        plan.differences[0].contains("void, because permission read has changed"),
        "{plan:?}"
    );

    let again = consortium.proposal("admit n as an observer");
    let agreed = consortium.adopted(&admission, &again);
    assert_eq!(agreed.proposals.len(), 1);
    assert_eq!(calls(&consortium.plan(&agreed)), [Call::Vote(again)]);
}

#[test]
fn manifests_follow_the_decisions_and_a_revert_undoes_nothing() {
    let mut consortium = Consortium::new();
    let mut commits = vec![Agreed::default()];
    for title in ["admit n as an observer", "expel n", "d leaves"] {
        let proposal = consortium.proposal(title);
        let agreed = consortium.adopted(commits.last().unwrap(), &proposal);
        assert_eq!(
            agreed.proposals.len(),
            1,
            "a list that has passed becomes single entries"
        );
        consortium.pass(&proposal);
        consortium.attest();
        assert_eq!(consortium.plan(&agreed), VotePlan::default(), "{title}");
        commits.push(agreed);
    }
    for earlier in &commits {
        assert_eq!(calls(&consortium.plan(earlier)), []);
    }
}

#[test]
fn member_whose_vote_was_not_needed_catches_up() {
    let mut consortium = Consortium::new();
    let admission = consortium.proposal("admit n as an observer");
    let agreed = consortium.adopted(&Agreed::default(), &admission);
    consortium.pass(&admission);
    consortium.pass(&consortium.proposal("expel d"));
    consortium.attest();
    let decision = Decision::Expel(agency("d"));
    let lags = |agreed| {
        lags_behind(
            &consortium.entries(agreed),
            &decision,
            &consortium.chain,
            consortium.directory(),
        )
    };
    let empty = Agreed::default();
    assert!(lags(&agreed) && lags(&empty));
    let plan = consortium.plan(&agreed);
    assert_eq!(stages(&plan), [Stage::StaleManifest].into());
    assert!(plan.differences[0].contains("\"expel d\" has passed since"), "{plan:?}");

    let updated = with_passed(&agreed, &decision, &consortium.chain, consortium.directory());
    assert!(!lags(&updated));
    assert_eq!(consortium.plan(&updated), VotePlan::default());
}

#[test]
fn overlapping_decisions_can_be_declared_together_and_withdrawn_singly() {
    let consortium = Consortium::new();
    let admission = consortium.proposal("admit n as an observer");
    let expulsion = consortium.proposal("expel d");
    let both = consortium.adopted(&consortium.adopted(&Agreed::default(), &admission), &expulsion);
    assert_eq!(calls(&consortium.plan(&both)), [Call::Vote(admission.clone())]);

    let rest = without_proposal(&both, &admission, &consortium.chain, consortium.directory().names);
    assert_eq!(rest, consortium.adopted(&Agreed::default(), &expulsion));
}

#[test]
fn request_to_join_or_leave_becomes_the_whole_decision() {
    let mut consortium = Consortium::new();
    let requested = |consortium: &Consortium, agreed: serde_json::Value| {
        let entries = consortium.entries(&serde_json::from_value(agreed).unwrap()).into_iter();
        let requests = entries.map(|entry| AgencyRequest {
            agency: agency(NEWCOMER),
            entry,
        });
        let requests: Vec<_> = requests.collect();
        let mut all = votable(&consortium.chain, &[], &requests, consortium.directory());
        assert_eq!(all.len(), 1);
        all.remove(0).proposal
    };
    let members = |role: &str, change: i64| json!([{"node": "n-0", "role": role, "change": change}]);
    let seat = |weight: i32| json!([{"agency": "n", "weight": weight, "change": 1}]);
    let observer = consortium.proposal("admit n as an observer");
    assert_eq!(
        requested(&consortium, json!({"members": members("Observer", 1)})),
        observer
    );
    assert_eq!(
        requested(
            &consortium,
            json!({"members": members("Sealer", 1), "committee": seat(1)})
        ),
        consortium.proposal(&Decision::Admit(agency(NEWCOMER), AgencyRole::Member).to_string())
    );
    let greedy = requested(
        &consortium,
        json!({"members": members("Sealer", 1), "committee": seat(9)}),
    );
    assert_eq!(greedy.title(), "");

    consortium.pass(&observer);
    assert_eq!(
        requested(&consortium, json!({"members": members("Free", 2)})),
        consortium.proposal("n leaves")
    );
}

#[test]
fn separate_votes_that_stop_halfway_are_reported() {
    for (request, expected) in [
        (
            ChangeRequest::Weight(account("d"), 0),
            "d has lost its seat, but still seals",
        ),
        (
            ChangeRequest::Role(node("d"), Role::Free),
            "d is losing its last node in the group, but keeps its seat, the permission read, the permission send",
        ),
        (
            ChangeRequest::Role(node(NEWCOMER), Role::Observer),
            "n receives every block through n-0, but its applications may not read",
        ),
    ] {
        let mut consortium = Consortium::new();
        assert_eq!(consortium.partial(), [""; 0]);
        consortium.pass(&consortium.list("", [request]));
        let partial = consortium.partial();
        assert!(
            matches!(partial.as_slice(), [only] if only.starts_with(expected)),
            "{partial:?}"
        );
    }
}

#[test]
fn removal_that_waits_for_a_lease_names_its_holder() {
    let mut consortium = Consortium::new();
    let lease = LeaseRequest {
        node: node("b"),
        reason: "maintenance".to_owned(),
        until_ms: consortium.now.unix_ms + 3_000_000,
        pause: false,
        asked_in: 0,
    };
    consortium
        .chain
        .ask_lease(consortium.now, account("d"), &lease)
        .unwrap();
    consortium.attest();
    // The attestations that granted the lease expire, and d sends no more.
    consortium.now.unix_ms += 120_000;
    consortium.pass(&consortium.list("", [ChangeRequest::Role(node("d"), Role::Free)]));
    let why = consortium
        .plan(&Agreed::default())
        .changes
        .remove(0)
        .blocked_by
        .unwrap();
    assert!(
        why.contains("b-0 counts as down because d holds the restart lease"),
        "{why}"
    );
}
