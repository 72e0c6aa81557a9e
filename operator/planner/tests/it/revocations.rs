//! Revoked nodes are disconnected, but a sealer only after a vote has removed it (spec/governance.md 4).

use althing_planner::health::status::{ConditionStatus, ConditionType, Reason};
use althing_planner::manifest::{Manifests, NamespaceManifests};
use althing_planner::name::AgencyName;
use althing_planner::pki::inspect;
use althing_planner::plan::{FileContent, FileRef, Identity, NamespacePlan};
use althing_types::NodeId;
use althing_types::config::{Blacklist, parse_node_config};
use serde_json::{Value, json};

use crate::support::{MemoryEdge, changed, node, now, running_in_cluster};

struct Fixture {
    all: Manifests,
    edge: MemoryEdge,
}

impl Fixture {
    /// The four agencies of the sample, all of them here.
    fn new() -> Self {
        let (all, edge) = running_in_cluster();
        Self { all, edge }
    }

    fn id(&self, name: &str) -> NodeId {
        let group_report = self.edge.observed.nodes.processes[&node(name)].process.node_id;
        assert!(self.edge.observed.folders.data.contains(&node(name)), "{name} runs");
        group_report
    }

    /// The registrar revokes, and everything is carried out.
    fn revoke(&mut self, list: Value) -> NamespacePlan {
        self.all = changed(&self.all, "trade", |namespace| {
            let consortium = namespace.consortiums.values_mut().next().unwrap();
            consortium.spec.revocations = serde_json::from_value(list).unwrap();
        });
        self.converge()
    }

    /// Sets `spec.forceRevocations`, which takes effect with the next plan.
    fn force(&mut self, sequence: Option<i64>) {
        self.all = changed(&self.all, "trade", |namespace| {
            namespace
                .consortiums
                .values_mut()
                .next()
                .unwrap()
                .spec
                .force_revocations = sequence;
        });
    }

    fn converge(&mut self) -> NamespacePlan {
        self.edge.converge(&self.all, "trade", now()).1
    }

    /// Sets the sealers that the nodes of group 1 report.
    fn seal_group_1(&mut self, sealers: &[&str]) {
        let ids: Vec<_> = sealers.iter().map(|name| self.id(name)).collect();
        for name in ["node-0", "node-1", "node-2", "node-3"] {
            let group_report = self.edge.group_report(name, 1);
            group_report.sealers.clone_from(&ids);
            group_report.live = ids.iter().copied().collect();
        }
    }

    /// The blacklist of a node's `config.ini`.
    fn blacklist(&self, name: &str) -> Blacklist {
        let at = FileRef {
            node: node(name),
            path: "config.ini".to_owned(),
        };
        let FileContent::Text(text) = &self.edge.files[&at].content else {
            panic!("config.ini is a text");
        };
        parse_node_config("config.ini", text).unwrap().blacklist
    }

    /// Whether node-0 refuses this entry even for a sealer.
    fn enforces(&self, entry: &str) -> bool {
        let list = self.blacklist("node-0");
        let is_listed = list.node_ids.iter().any(|it| it.to_string() == entry)
            || list.key_hashes.iter().any(|it| it.to_string() == entry)
            || list.accounts.iter().any(|it| format!("{it:#x}") == entry);
        assert!(is_listed, "{entry} does not apply to clients: {list:?}");
        !list.waiting.contains(entry)
    }

    /// Whether node-0 exempts this sealer from this entry.
    fn spares(&self, sealer: &str, entry: &str) -> bool {
        !self.enforces(entry) && self.blacklist("node-0").sealers.contains(&self.id(sealer))
    }

    /// The governance account of an agency, as an entry of the list.
    fn account(&self, agency: &str) -> String {
        let found = &self.edge.observed.keys.identities[&Identity::AgencyCa(AgencyName::new(agency).unwrap())];
        let info = inspect::first(found.certificate.as_ref().unwrap()).unwrap();
        format!("{:#x}", info.governance_account.unwrap())
    }
}

fn reported(plan: &NamespacePlan) -> (ConditionStatus, Reason, String) {
    let mut statuses = plan.statuses.iter();
    let status = statuses
        .find(|status| status.object.to_string() == "Consortium/trade")
        .unwrap();
    let condition = status.condition(ConditionType::InSync).unwrap();
    (condition.status, condition.reason, condition.message.clone())
}

#[test]
fn revoked_non_sealer_is_blocked_at_once_without_restart() {
    let mut fixture = Fixture::new();
    let id = fixture.id("node-5");
    let restarts = |fixture: &Fixture| {
        fixture
            .edge
            .observed
            .nodes
            .processes
            .values()
            .cloned()
            .collect::<Vec<_>>()
    };
    let before = restarts(&fixture);
    let plan = fixture.revoke(json!({"sequence": 1, "nodeIds": [id]}));
    assert!(fixture.enforces(&id.to_string()));
    let (truth, reason, text) = reported(&plan);
    assert_eq!((truth, reason), (ConditionStatus::True, Reason::InSync));
    assert!(text.ends_with("is trusted; all revocations are enforced"), "{text}");
    assert_eq!(restarts(&fixture), before);
}

#[test]
fn revoked_sealer_stays_connected_until_voted_out() {
    let mut fixture = Fixture::new();
    let all = ["node-0", "node-1", "node-2", "node-3"];
    fixture.seal_group_1(&all);
    let id = fixture.id("node-2");
    let plan = fixture.revoke(json!({"sequence": 1, "nodeIds": [id]}));
    assert!(fixture.spares("node-2", &id.to_string()));
    let (truth, reason, why) = reported(&plan);
    assert_eq!((truth, reason), (ConditionStatus::False, Reason::RevocationWaits));
    for part in ["Node node-2", "group-1", "spec.agreed.members", "spec.forceRevocations"] {
        assert!(why.contains(part), "{part}: {why}");
    }
    fixture.seal_group_1(&["node-0", "node-1", "node-3"]);
    // The statuses list the new sealers before the files do.
    fixture.converge();
    let plan = fixture.converge();
    assert!(fixture.enforces(&id.to_string()));
    assert_eq!(reported(&plan).0, ConditionStatus::True);
}

#[test]
fn status_calls_an_agency_revoked_only_for_its_account() {
    let mut fixture = Fixture::new();
    let keys = [fixture.edge.key_hash("agency-d").to_string(), "01".repeat(32)];
    let (_, _, text) = reported(&fixture.revoke(json!({"sequence": 1, "keyHashes": keys})));
    assert!(
        !text.contains("Agency agency-d is revoked") && text.contains("0101 is not the current key"),
        "{text}"
    );
    let accounts = [fixture.account("agency-d"), format!("0x{}", "02".repeat(20))];
    let list = json!({"sequence": 2, "keyHashes": keys, "accounts": accounts});
    let (_, _, text) = reported(&fixture.revoke(list));
    assert!(
        text.contains("Agency agency-d is revoked") && text.contains("0202 is not that of any Agency"),
        "{text}"
    );
}

#[test]
fn enforced_entry_never_waits_again() {
    let mut fixture = Fixture::new();
    fixture.seal_group_1(&["node-0", "node-1", "node-3"]);
    let id = fixture.id("node-2").to_string();
    let account = fixture.account("agency-d");
    fixture.converge();
    fixture.revoke(json!({"sequence": 1, "nodeIds": [id], "accounts": [account]}));
    fixture.converge();
    // The revoked node is voted in again, and another sealer becomes unknown.
    fixture.seal_group_1(&["node-0", "node-1", "node-2", "node-3"]);
    fixture.all = changed(&fixture.all, "trade", |it| drop(it.nodes.remove("node-3")));
    fixture.converge();
    assert!(fixture.enforces(&id) && fixture.enforces(&account));
    // A new entry applies at once to everyone but the sealers.
    let key = "01".repeat(32);
    fixture.revoke(json!({"sequence": 2, "nodeIds": [id], "accounts": [account], "keyHashes": [key]}));
    assert!(fixture.enforces(&id) && fixture.enforces(&account) && !fixture.enforces(&key));
}

#[test]
fn list_in_force_stays_when_the_manifest_goes_back() {
    let first = "01".repeat(32);
    let second = "02".repeat(32);
    let mut fixture = Fixture::new();
    fixture.revoke(json!({"sequence": 2, "keyHashes": [first, second]}));
    let before = fixture.blacklist("node-0");
    for list in [
        Value::Null,
        json!({"sequence": 1, "keyHashes": [first]}),
        json!({"sequence": 3, "keyHashes": [first]}),
    ] {
        let plan = fixture.revoke(list.clone());
        assert_eq!(fixture.blacklist("node-0"), before, "{list}");
        let mut statuses = plan.statuses.iter();
        let status = statuses.find(|it| it.object.to_string() == "Consortium/trade").unwrap();
        assert!(status.is(ConditionType::Stalled), "{list}");
    }
}

#[test]
fn list_with_the_highest_sequence_blocks_no_later_one() {
    let [first, second] = ["01", "02"].map(|it| it.repeat(32));
    let mut fixture = Fixture::new();
    fixture.revoke(json!({"sequence": (1_i64 << 53) - 1, "keyHashes": [first]}));
    fixture.revoke(json!({"sequence": 2, "keyHashes": [first, second]}));
    assert!(fixture.enforces(&second));
}

#[test]
fn node_stays_blocked_when_no_chain_is_reported() {
    let mut fixture = Fixture::new();
    fixture.seal_group_1(&["node-0", "node-1", "node-3"]);
    let id = fixture.id("node-2");
    fixture.revoke(json!({"sequence": 1, "nodeIds": [id]}));
    fixture.converge();
    assert!(fixture.enforces(&id.to_string()));
    fixture.edge.observed.answers.reports.clear();
    fixture.edge.observed.answers.chains.clear();
    fixture.converge();
    assert!(fixture.enforces(&id.to_string()));
}

#[test]
fn sealers_stay_protected_when_group_manifest_is_wrong_or_gone() {
    for spoil in [
        (|namespace| {
            namespace
                .groups
                .values_mut()
                .for_each(|group| group.spec.genesis.hash = Some("0x".into()))
        }) as fn(&mut NamespaceManifests),
        |namespace| namespace.groups.clear(),
    ] {
        let mut fixture = Fixture::new();
        let id = fixture.id("node-2");
        fixture.all = changed(&fixture.all, "trade", spoil);
        let plan = fixture.revoke(json!({"sequence": 1, "nodeIds": [id]}));
        assert_eq!(reported(&plan).1, Reason::RevocationWaits);
        assert!(fixture.spares("node-2", &id.to_string()));
    }
}

#[test]
fn node_without_its_group_manifest_gets_revocations_and_spares_the_sealers_that_it_reports() {
    let mut fixture = Fixture::new();
    let sealer = fixture.id("node-5").to_string();
    let account = fixture.account("agency-d");
    let outsider = "01".repeat(32);
    fixture.seal_group_1(&["node-0", "node-1", "node-2", "node-3", "node-5"]);
    fixture.all = changed(&fixture.all, "trade", |it| it.groups.clear());
    fixture.revoke(json!({"sequence": 1, "nodeIds": [sealer], "keyHashes": [outsider]}));
    assert!(fixture.enforces(&outsider) && fixture.spares("node-5", &sealer));
    let list = json!({"sequence": 2, "nodeIds": [sealer], "keyHashes": [outsider], "accounts": [account]});
    fixture.force(Some(2));
    fixture.revoke(list);
    assert!(fixture.enforces(&sealer) && fixture.enforces(&account));
}

#[test]
fn entry_waits_for_a_sealer_that_a_lagging_namespace_learns_of_later() {
    let mut fixture = Fixture::new();
    let id = fixture.id("node-2").to_string();
    fixture.seal_group_1(&["node-0", "node-1", "node-3"]);
    fixture.converge();
    // No node answers while the group votes node-2 in and the registrar revokes it.
    let reports = std::mem::take(&mut fixture.edge.observed.answers.reports);
    fixture.revoke(json!({"sequence": 1, "nodeIds": [id]}));
    fixture.converge();
    assert!(fixture.enforces(&id));
    fixture.edge.observed.answers.reports = reports;
    fixture.seal_group_1(&["node-0", "node-1", "node-2", "node-3"]);
    fixture.converge();
    assert!(fixture.spares("node-2", &id));
}

#[test]
fn undeclared_sealer_has_to_name_its_account() {
    let mut fixture = Fixture::new();
    let declared = fixture.id("node-1");
    let undeclared = NodeId::new([7; 64]);
    for name in ["node-0", "node-1", "node-2", "node-3"] {
        fixture.edge.group_report(name, 1).sealers.push(undeclared);
    }
    fixture.converge();
    let account = fixture.account("agency-d");
    fixture.force(Some(1));
    fixture.revoke(json!({"sequence": 1, "accounts": [account]}));
    let list = fixture.blacklist("node-0");
    assert!(list.sealers.contains(&undeclared), "{list:?}");
    assert!(list.known_sealers.contains(&declared) && !list.known_sealers.contains(&undeclared));
}

#[test]
fn cost_of_force_is_stated_before_and_while_it_is_set() {
    let mut fixture = Fixture::new();
    fixture.seal_group_1(&["node-0", "node-1", "node-2", "node-3"]);
    let ids = ["node-2", "node-3"].map(|it| fixture.id(it));
    let (_, _, one) = reported(&fixture.revoke(json!({"sequence": 1, "nodeIds": [ids[0]]})));
    assert!(one.contains("group-1 would keep its quorum, with 3 of 4"), "{one}");
    let (_, _, two) = reported(&fixture.revoke(json!({"sequence": 2, "nodeIds": ids})));
    let forecast = "spec.forceRevocations: 2 would disconnect Node node-2, Node node-3; group-1 would lose its quorum";
    assert!(two.starts_with(forecast), "{two}");
    fixture.force(Some(2));
    let (_, reason, fact) = reported(&fixture.converge());
    assert!(ids.iter().all(|id| fixture.enforces(&id.to_string())));
    assert_eq!(reason, Reason::RevocationForced);
    assert!(fact.contains("group-1 loses its quorum, with 2 of 4"), "{fact}");
}

#[test]
fn force_covers_the_entries_of_one_list_until_it_is_taken_back() {
    let mut fixture = Fixture::new();
    fixture.seal_group_1(&["node-0", "node-1", "node-2", "node-3"]);
    let [first, second] = ["node-2", "node-3"].map(|it| fixture.id(it).to_string());
    fixture.force(Some(1));
    fixture.revoke(json!({"sequence": 1, "nodeIds": [first]}));
    fixture.revoke(json!({"sequence": 2, "nodeIds": [first, second]}));
    assert!(fixture.enforces(&first) && fixture.spares("node-3", &second));
    // The registrar cannot extend the force by using its number again.
    fixture.revoke(json!({"sequence": 1, "nodeIds": [first, second]}));
    assert!(fixture.enforces(&first) && fixture.spares("node-3", &second));
    // A revert takes out the list too. That part is refused.
    fixture.force(None);
    fixture.revoke(Value::Null);
    assert!(fixture.spares("node-2", &first) && fixture.spares("node-3", &second));
}

#[test]
fn taking_force_back_does_not_reconnect_a_sealer_that_was_voted_out() {
    let mut fixture = Fixture::new();
    fixture.seal_group_1(&["node-0", "node-1", "node-2", "node-3"]);
    let id = fixture.id("node-2").to_string();
    fixture.force(Some(1));
    fixture.revoke(json!({"sequence": 1, "nodeIds": [id]}));
    fixture.seal_group_1(&["node-0", "node-1", "node-3"]);
    fixture.converge();
    fixture.converge();
    fixture.force(None);
    fixture.seal_group_1(&["node-0", "node-1", "node-2", "node-3"]);
    fixture.converge();
    assert!(fixture.enforces(&id));
}

#[test]
fn a_revoked_agency_covers_all_but_its_sealers_at_once() {
    let mut fixture = Fixture::new();
    let [b, d] = ["agency-b", "agency-d"].map(|it| fixture.account(it));
    let plan = fixture.revoke(json!({"sequence": 1, "accounts": [b, d]}));
    let (truth, _, why) = reported(&plan);
    assert_eq!(truth, ConditionStatus::False);
    assert!(why.contains("Node node-3 is revoked (agency agency-b)"), "{why}");
    assert!(!why.contains("agency-d"), "it seals nowhere: {why}");
    let list = fixture.blacklist("node-0");
    assert!(fixture.enforces(&d) && fixture.spares("node-3", &b), "{list:?}");
    let is_known = |agency: &str| list.known_keys.contains(&fixture.edge.key_hash(agency));
    assert!(is_known("agency-a") && !is_known("agency-b") && !is_known("agency-d"));
    // B's own nodes do not refuse each other.
    assert_eq!(fixture.blacklist("node-3").accounts.len(), 1);
}

#[test]
fn revoked_agency_is_not_blocked_by_deleting_its_manifests() {
    let mut fixture = Fixture::new();
    fixture.seal_group_1(&["node-0", "node-1", "node-2", "node-3"]);
    let key = fixture.edge.key_hash("agency-c").to_string();
    fixture.revoke(json!({"sequence": 1, "keyHashes": [key]}));
    assert!(!fixture.enforces(&key));
    fixture.all = changed(&fixture.all, "trade", |namespace| {
        drop(namespace.agencies.remove("agency-c"))
    });
    let plan = fixture.converge();
    assert!(!fixture.enforces(&key), "its sealer takes part still");
    let (truth, _, why) = reported(&plan);
    assert_eq!(truth, ConditionStatus::False);
    assert!(
        why.contains(&format!("{key} is revoked")) && why.contains("spec.forceRevocations"),
        "{why}"
    );
}
