//! An agency replaces its governance key and stays the same agency (ADR 0123). A is the registrar, and B is in another
//! namespace.

use std::collections::{BTreeMap, BTreeSet};

use althing_governance::{BlockTime, ChangeRequest, Governance, Proposal};
use althing_planner::exchange::confirmed_keys::ClaimedKeys;
use althing_planner::genesis::GenesisDocument;
use althing_planner::governance::tolerance::Owners;
use althing_planner::governance::{
    ChainView, Decision, Directory, Names, TitleError, check_title, entries, needs_manual_vote, votable,
};
use althing_planner::health::status::{ConditionType, Reason};
use althing_planner::name::{AgencyName, GroupName};
use althing_planner::pki::inspect;
use althing_planner::plan::{FileContent, Identity, SavedKeys};
use althing_types::genesis::Cryptography;
use althing_types::permissions::Permission;
use althing_types::{Address, B256};
use serde_json::json;

use crate::bundle_gossip::{Home, acquainted};
use crate::ca_keys::gossip;
use crate::support::edition;

fn name(agency: &str) -> AgencyName {
    AgencyName::new(agency).unwrap()
}

fn group() -> GroupName {
    GroupName::new("ledger").unwrap()
}

impl Home {
    fn account_of(&mut self, agency: &str) -> Address {
        self.status(&format!("Agency/{agency}"))
            .details
            .governance_account
            .unwrap()
    }

    /// Raises B's `spec.governanceKey`, and returns the keys in its newest signing request.
    fn raise_governance_key(&mut self, number: u16) -> ClaimedKeys {
        self.set("Agency", "b", "governanceKey", json!(number));
        ClaimedKeys::read(&self.status("Agency/b").details.certificate_signing_request.unwrap()).unwrap()
    }

    /// Confirms `keys` as the successors of those that this namespace has for `agency`.
    fn confirm_keys(&mut self, agency: &str, keys: &ClaimedKeys) {
        let mut entry = json!({
            "agency": agency,
            "keyHashes": [self.key_of(agency), inspect::key_hash(&keys.ca_key).to_string()],
            "governanceAccounts": [self.account_of(agency), keys.account],
        });
        if let Some(request) = &keys.request {
            entry["certificateSigningRequest"] = json!(request);
        }
        self.set("Consortium", "trade", "confirmedKeys", json!([entry]));
    }

    fn announced(&mut self, agency: &str) -> Vec<ClaimedKeys> {
        let status = self.status(&format!("Agency/{agency}"));
        status
            .details
            .announced_keys
            .iter()
            .filter_map(|it| ClaimedKeys::read(it))
            .collect()
    }

    fn lose(&mut self, key: &Identity) {
        self.edge.keys.remove(key);
        self.edge.observed.keys.identities.remove(key);
    }

    /// Returns the account in the access policy of the namespace's only node.
    fn reading_account(&mut self) -> Address {
        self.settle();
        let file = self.edge.files.values().find(|it| it.at.path.ends_with("access.json"));
        let FileContent::Text(text) = &file.unwrap().content else {
            panic!("the policy is a text");
        };
        serde_json::from_str::<althing_types::access::AccessPolicy>(text)
            .unwrap()
            .tokens
            .account
    }

    fn observe(&mut self, governance: &Governance) {
        let view = ChainView {
            now: NOW,
            hash: B256::ZERO,
            governance: governance.clone(),
        };
        self.edge.observed.answers.chains.insert(group(), view);
    }
}

const NOW: BlockTime = BlockTime {
    height: 1,
    unix_ms: 1_000_000,
};

/// Returns B's namespace as a thief has copied it, with all its keys. The keys that he generates differ from B's.
fn thief() -> Home {
    let (_, mut thief) = acquainted();
    thief.edge.draws += 5_000;
    thief
}

/// Returns one namespace with the agencies a, b and c and the state of their closed group, in which B's seat has weight 2.
fn closed_group() -> (Home, Governance) {
    let mut home = Home::new(0);
    let consortium = json!({"chainId": 20260, "cryptography": edition().to_string(), "registrar": {"managed": {}}});
    home.put("Consortium", "trade", consortium);
    for agency in ["a", "b", "c"] {
        home.put("Agency", agency, json!({"consortium": "trade"}));
    }
    home.put("Node", "b-0", json!({"agency": "b"}));
    let seats = [("a", 2), ("b", 2), ("c", 1)].map(|(agency, weight)| json!({"agency": agency, "weight": weight}));
    let all = ["agency/a", "agency/b", "agency/c"];
    let genesis = json!({
        "timestamp": "2026-01-01T00:00:00Z",
        "sealers": ["b-0"],
        "committee": {"seats": seats},
        "permissions": {"read": ["agency/a", "agency/b", "certificate/b/audit"], "send": all, "deploy": ["agency/a"]},
    });
    home.put(
        "Group",
        "ledger",
        json!({"consortium": "trade", "groupId": 1, "genesis": genesis}),
    );
    home.settle();
    let genesis = GenesisDocument::recorded(&home.edge.observed.groups.genesis[&group()]).unwrap();
    (home, Governance::new(&genesis.genesis, genesis.hash))
}

/// What a voter knows about the agencies of [`closed_group`].
struct Knowledge {
    accounts: BTreeMap<AgencyName, Address>,
    owners: Owners,
}

impl Knowledge {
    /// Takes the accounts from the statuses of `home`. `announced` are unconfirmed certificates in B's name.
    fn of(home: &mut Home, announced: &[String]) -> Self {
        let accounts = BTreeMap::from(["a", "b", "c"].map(|it| (name(it), home.account_of(it))));
        let former = home.status("Agency/b").details.former_accounts;
        let owners = Owners::new(&BTreeMap::new(), &accounts, |_| None).with_keys(&name("b"), &former, announced);
        Self { accounts, owners }
    }

    fn directory(&self) -> Directory<'_> {
        static NO_NODES: BTreeMap<althing_planner::name::NodeName, althing_types::NodeId> = BTreeMap::new();
        Directory {
            names: Names {
                nodes: &NO_NODES,
                accounts: &self.accounts,
            },
            owners: &self.owners,
        }
    }

    fn only_proposal(&self, state: &Governance) -> Proposal {
        let [only] = votable(state, &[], &[], self.directory()).try_into().unwrap();
        only.proposal
    }

    /// Passes `proposal` with the votes of A and C.
    fn pass(&self, state: &mut Governance, proposal: &Proposal) {
        for voter in ["a", "c"] {
            state.vote(NOW, self.accounts[voter], proposal, NOW.height).unwrap();
        }
    }
}

#[test]
fn partner_accepts_the_new_account_only_after_confirming_it() {
    let (mut a, mut b) = acquainted();
    let old = b.account_of("b");
    let processes = b.edge.observed.nodes.processes.clone();
    let keys = b.raise_governance_key(2);
    assert_ne!(keys.account, old);
    gossip(&mut a, &mut b);
    assert_eq!(a.account_of("b"), old, "the old keys have signed the announcement");
    assert_eq!(a.announced("b"), std::slice::from_ref(&keys));
    assert_eq!(a.notes("Node/b-0"), "");

    a.confirm_keys("b", &keys);
    gossip(&mut a, &mut b);
    let hash = inspect::key_hash(&keys.ca_key);
    assert_eq!(
        [a.key_of("b"), b.issuer_of("b-0")],
        [hash.to_string(), hash.to_string()]
    );
    for home in [&mut a, &mut b] {
        let status = home.status("Agency/b").details;
        assert_eq!(
            (status.governance_account, status.former_accounts),
            (Some(keys.account), vec![old])
        );
    }
    assert_eq!([a.notes("Agency/b"), a.notes("Node/b-0")], ["", ""]);
    assert_eq!(a.edge.agency_keys("a-0")[&hash], keys.account);
    assert_eq!(b.edge.observed.nodes.processes, processes, "no node restarts");
}

#[test]
fn lost_key_is_replaced_without_its_signature() {
    let (mut a, mut b) = acquainted();
    b.lose(&Identity::Governance(name("b")));
    assert_eq!(
        b.status("Agency/b").condition(ConditionType::Ready).unwrap().reason,
        Reason::KeyMissing
    );
    let keys = b.raise_governance_key(2);
    gossip(&mut a, &mut b);
    assert_eq!(a.announced("b"), std::slice::from_ref(&keys));
    a.confirm_keys("b", &keys);
    gossip(&mut a, &mut b);
    assert_eq!(a.key_of("b"), inspect::key_hash(&keys.ca_key).to_string());
    assert_eq!([a.notes("Agency/b"), a.notes("Node/b-0")], ["", ""]);
    assert!(!b.edge.keys.contains_key(&Identity::Governance(name("b"))));
}

#[test]
fn thief_with_all_old_keys_neither_gets_his_key_accepted_nor_blocks_the_true_one() {
    let (mut a, mut b) = acquainted();
    let old = a.account_of("b");
    let mut thief = thief();
    for address in ["thief:1", "thief:2", "thief:3"] {
        thief.move_to(address);
        thief.settle();
    }
    let forged = thief.raise_governance_key(2);
    let keys = b.raise_governance_key(2);
    gossip(&mut a, &mut thief);
    a.hear(b.bundle("b"));
    assert_eq!(a.announced("b"), [forged], "his bundle has the higher number");
    assert_eq!(a.account_of("b"), old);
    assert_eq!(thief.key_of("b"), a.key_of("b"), "he gets no certificate");

    a.confirm_keys("b", &keys);
    assert_eq!(a.announced("b"), []);
    gossip(&mut a, &mut b);
    gossip(&mut a, &mut thief);
    assert_eq!(a.account_of("b"), keys.account);
    assert_eq!(a.status("Node/b-0").details.address.unwrap(), "first:1");
}

#[test]
fn confirmed_ca_key_brings_no_other_account() {
    let (mut a, mut b) = acquainted();
    let old = [a.key_of("b"), a.account_of("b").to_string()];
    let keys = b.raise_governance_key(2);
    let hashes = [old[0].clone(), inspect::key_hash(&keys.ca_key).to_string()];
    let entry = json!({"agency": "b", "keyHashes": hashes, "certificateSigningRequest": keys.request});
    a.set("Consortium", "trade", "confirmedKeys", json!([entry]));
    gossip(&mut a, &mut b);
    assert_eq!([a.key_of("b"), a.account_of("b").to_string()], old);
    assert!(a.notes("Agency/b").contains("no other governance account is confirmed"));
}

#[test]
fn revoked_agency_gets_no_new_account() {
    let (mut a, mut b) = acquainted();
    let old = b.key_of("b");
    let revoked = json!({"sequence": 1, "accounts": [b.account_of("b")]});
    a.set("Consortium", "trade", "revocations", revoked);
    let keys = b.raise_governance_key(2);
    a.confirm_keys("b", &keys);
    gossip(&mut a, &mut b);
    assert_eq!(b.key_of("b"), old);
    assert!(a.notes("Agency/b").contains("gets no certificate"));
}

#[test]
fn registrar_announces_its_own_new_key_by_a_certificate() {
    let (mut a, mut b) = acquainted();
    let old = b.account_of("a");
    a.set("Agency", "a", "governanceKey", json!(2));
    gossip(&mut a, &mut b);
    let [keys] = b.announced("a").try_into().unwrap();
    assert_eq!([b.account_of("a"), a.account_of("a")], [old, keys.account]);
    b.confirm_keys("a", &keys);
    gossip(&mut a, &mut b);
    assert_eq!(b.key_of("a"), a.key_of("a"));
    assert_eq!([b.notes("Agency/a"), b.notes("Node/a-0")], ["", ""]);
}

#[test]
fn reverting_the_manifests_does_not_bring_the_old_account_back() {
    let (mut a, mut b) = acquainted();
    let documents = [a.documents.clone(), b.documents.clone()];
    let old = b.account_of("b");
    let keys = b.raise_governance_key(2);
    a.confirm_keys("b", &keys);
    gossip(&mut a, &mut b);
    [a.documents, b.documents] = documents;
    // A restore brings back the keys and certificates, but no status.
    b.edge.observed.records.statuses.clear();
    assert_eq!([a.account_of("b"), b.account_of("b")], [keys.account; 2]);
    assert_eq!(b.status("Agency/b").details.former_accounts, [old]);
    let status = format!("{:?}", a.status("Agency/b").conditions);
    assert!(status.contains("restore spec.confirmedKeys"), "{status}");

    b.edge.observed.records.statuses.clear();
    b.lose(&Identity::governance(&name("b"), 2));
    let status = b.status("Agency/b");
    assert!(
        status.is(ConditionType::Stalled) && status.details.governance_account.is_none(),
        "{status:?}"
    );
}

#[test]
fn key_that_an_intruder_has_stored_is_skipped() {
    let (_, mut b) = acquainted();
    let mut thief = thief();
    thief.raise_governance_key(2);
    let planted = Identity::governance(&name("b"), 2);
    let found = thief.edge.observed.keys.identities[&planted].clone();
    b.edge.observed.keys.identities.insert(planted, found);
    let status = b.status("Agency/b").details;
    assert_eq!((status.governance_key, status.unused_ca_key), (None, Some(3)));
}

#[test]
fn new_key_is_not_published_before_it_is_backed_up() {
    let (_, mut b) = acquainted();
    let old = b.account_of("b");
    let mut saved = SavedKeys {
        admits_new: true,
        keys: b
            .edge
            .keys
            .keys()
            .cloned()
            .chain([Identity::agency_ca(&name("b"), 2)])
            .collect(),
        ..SavedKeys::default()
    };
    b.edge.observed.keys.saved_keys = Some(saved.clone());
    assert_eq!([b.raise_governance_key(2).account, b.account_of("b")], [old; 2]);
    assert!(b.notes("Agency/b").contains("is not used before it is backed up"));
    // A backup does not wait for a key that the plan no longer needs, and that may be lost.
    assert!(!b.settle().desired.identities.contains(&Identity::Governance(name("b"))));
    saved.keys.insert(Identity::governance(&name("b"), 2));
    b.edge.observed.keys.saved_keys = Some(saved);
    assert_ne!(b.raise_governance_key(2).account, old);
}

#[test]
fn new_key_is_generated_in_the_hsm_under_its_own_label() {
    if edition() == Cryptography::Sm {
        return;
    }
    let (_, mut b) = acquainted();
    b.set(
        "Agency",
        "b",
        "hsm",
        json!({"uri": "pkcs11:token=b?module-path=/b.so", "secretName": "pin"}),
    );
    b.raise_governance_key(2);
    let keys = b.status("Agency/b").details.keys;
    assert!(
        b.edge
            .hsm_labels
            .iter()
            .any(|it| it == "pkcs11:object=trade.governance.b.2")
    );
    assert!(!keys.contains_key("governance/b"), "{keys:?}");
}

#[test]
fn one_proposal_moves_the_seat_and_the_permissions_without_the_old_key() {
    let (mut home, mut state) = closed_group();
    let old = home.account_of("b");
    home.observe(&state);
    home.set("Agency", "b", "governanceKey", json!(2));
    let new = home.account_of("b");
    assert_eq!(home.reading_account(), old, "clients read until the vote has passed");
    assert!(
        home.notes("Agency/b")
            .contains("still has its seat or permissions in ledger")
    );

    let known = Knowledge::of(&mut home, &[]);
    let proposal = known.only_proposal(&state);
    assert_eq!(
        check_title(&proposal, &state, known.directory()),
        Ok(Some(Decision::ReplaceKey(name("b"))))
    );
    let before = Permission::ALL.map(|it| state.permissions().get(it).entries().len());
    known.pass(&mut state, &proposal);
    assert_eq!([state.seats().get(&old), state.seats().get(&new)], [None, Some(&2)]);
    assert!(state.frozen().contains(&old));
    assert_eq!(
        Permission::ALL.map(|it| state.permissions().get(it).entries().len()),
        before
    );
    assert!(!althing_planner::governance::replacement::has_rights(&state, &old));
    assert!(state.permissions().get(Permission::Read).name_agency(new));
    assert_eq!(votable(&state, &[], &[], known.directory()), []);
    home.observe(&state);
    assert_eq!(home.reading_account(), new);
    home.edge.observed.answers.chains.clear();
    assert_eq!(home.reading_account(), new, "also while no node answers");
}

#[test]
fn announced_key_gives_the_same_proposal_but_no_checked_title() {
    let (mut home, state) = closed_group();
    let (mut replaced, _) = closed_group();
    replaced.set("Agency", "b", "governanceKey", json!(2));
    let certificate = replaced.status("Agency/b").details.certificate.unwrap();
    let doubting = Knowledge::of(&mut home, &[certificate]);
    let convinced = Knowledge::of(&mut replaced, &[]);
    let proposal = doubting.only_proposal(&state);
    assert_eq!(proposal, convinced.only_proposal(&state));
    assert_eq!(
        check_title(&proposal, &state, doubting.directory()),
        Err(TitleError::Unverified(name("b")))
    );

    // A thief proposes his own account under the same title, or adds a change.
    let stolen = Address::repeat_byte(7);
    let his = althing_planner::governance::replacement::proposal(&state, doubting.directory(), &name("b"), stolen);
    let longer = [
        proposal.changes(),
        &[state.next_change(ChangeRequest::Operator(stolen, true))],
    ]
    .concat();
    for forged in [his.unwrap(), Proposal::new(proposal.title(), longer).unwrap()] {
        for voter in [&doubting, &convinced] {
            assert!(check_title(&forged, &state, voter.directory()).is_err());
        }
    }

    // An agency cannot split the vote on its expulsion by telling its phrase to only some members.
    let expulsion =
        |voter: &Knowledge| Decision::Expel(name("b")).proposal(&state, voter.directory(), &BTreeSet::new());
    assert_eq!(expulsion(&doubting).unwrap(), expulsion(&convinced).unwrap());
}

#[test]
fn replacement_waits_for_a_person_even_without_a_seat() {
    let (_, state) = closed_group();
    let freeze = state.next_change(ChangeRequest::Frozen(Address::repeat_byte(7), true));
    let title = Decision::ReplaceKey(name("b")).to_string();
    assert!(needs_manual_vote(&Proposal::new(title, vec![freeze]).unwrap()));
}

#[test]
fn old_entry_for_the_seat_offers_no_second_seat() {
    let (mut home, state) = closed_group();
    home.set("Agency", "b", "governanceKey", json!(2));
    let known = Knowledge::of(&mut home, &[]);
    let agreed = serde_json::from_value(json!({"committee": [{"agency": "b", "weight": 2, "change": 1}]})).unwrap();
    let (declared, _) = entries(Some(&agreed), &BTreeMap::new(), &known.accounts);
    let offered = votable(&state, &declared, &[], known.directory());
    assert_eq!(
        Vec::from_iter(offered.into_iter().map(|it| it.proposal)),
        [known.only_proposal(&state)]
    );
}

#[test]
fn genesis_keeps_the_founding_account() {
    let (mut home, state) = closed_group();
    let check = |home: &mut Home| {
        let status = home.status("Group/ledger");
        assert_eq!(status.details.genesis_hash, Some(state.genesis()));
        assert!(!format!("{status:?}").contains("recorded genesis"), "{status:?}");
    };
    home.set("Agency", "b", "governanceKey", json!(2));
    home.set("Agency", "c", "governanceKey", json!(2));
    check(&mut home);
    home.edge.observed.groups.genesis.clear();
    check(&mut home);
    // A restore has the record, but neither a status nor a running node that would prove it.
    home.edge.observed.records.statuses.clear();
    home.edge.observed.nodes.processes.clear();
    check(&mut home);
}
