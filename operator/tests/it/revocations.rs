//! Revoked nodes are disconnected, but a sealer only after a vote has removed it (spec/governance.md 4).

use althing_operator::manifest::{Manifests, NamespaceManifests};
use althing_operator::name::AgencyName;
use althing_operator::pki::inspect;
use althing_operator::plan::{FileContent, FileRef, Identity, NamespacePlan};
use althing_operator::status::{ConditionStatus, ConditionType, Reason};
use althing_types::NodeId;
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
        let group_report = self.edge.observed.processes[&node(name)].process.node_id;
        assert!(self.edge.observed.data.contains(&node(name)), "{name} runs");
        group_report
    }

    /// The registrar revokes, and everything is carried out.
    fn revoke(&mut self, list: Value) -> NamespacePlan {
        self.all = changed(&self.all, "trade", |namespace| {
            let consortium = namespace.consortiums.values_mut().next().unwrap();
            consortium.spec.revocations = Some(serde_json::from_value(list).unwrap());
        });
        self.converge()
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
    fn blacklist(&self, name: &str) -> String {
        let at = FileRef {
            node: node(name),
            path: "config.ini".to_owned(),
        };
        let FileContent::Text(text) = &self.edge.files[&at].content else {
            panic!("config.ini is a text");
        };
        let (_, rest) = text.split_once("[certificate_blacklist]").unwrap();
        rest.split("\n[").next().unwrap().trim().to_owned()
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
    let restarts = |fixture: &Fixture| fixture.edge.observed.processes.values().cloned().collect::<Vec<_>>();
    let before = restarts(&fixture);
    let plan = fixture.revoke(json!({"sequence": 1, "nodeIds": [id]}));
    assert!(fixture.blacklist("node-0").contains(&id.to_string()));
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
    assert_eq!(fixture.blacklist("node-0"), "");
    let (truth, reason, why) = reported(&plan);
    assert_eq!((truth, reason), (ConditionStatus::False, Reason::RevocationWaits));
    for part in [
        "Node node-2",
        "group-1",
        "spec.agreed.members",
        "spec.revocations.force",
    ] {
        assert!(why.contains(part), "{part}: {why}");
    }
    fixture.seal_group_1(&["node-0", "node-1", "node-3"]);
    // The statuses list the new sealers before the files do.
    fixture.converge();
    let plan = fixture.converge();
    assert!(fixture.blacklist("node-0").contains(&id.to_string()));
    assert_eq!(reported(&plan).0, ConditionStatus::True);
}

#[test]
fn revoked_agency_certificate_does_not_disconnect_its_sealers() {
    let mut fixture = Fixture::new();
    let statuses = fixture.converge().statuses;
    let agency = statuses
        .iter()
        .find(|it| it.object.to_string() == "Agency/agency-a")
        .unwrap();
    let serial = inspect::first(agency.facts.certificate.as_ref().unwrap())
        .unwrap()
        .serial;
    let plan = fixture.revoke(json!({"sequence": 1, "serials": [serial]}));
    assert_eq!(fixture.blacklist("node-3"), "");
    assert_eq!(reported(&plan).1, Reason::RevocationWaits);
}

#[test]
fn status_tells_a_revoked_agency_from_a_mistyped_hash() {
    let mut fixture = Fixture::new();
    let keys = [fixture.edge.key_hash("agency-d").to_string(), "01".repeat(32)];
    let (_, _, text) = reported(&fixture.revoke(json!({"sequence": 1, "agencies": keys})));
    assert!(
        text.contains("Agency agency-d is revoked") && text.contains("0101 is not the current key"),
        "{text}"
    );
}

#[test]
fn node_stays_blocked_when_no_chain_is_reported() {
    let mut fixture = Fixture::new();
    fixture.seal_group_1(&["node-0", "node-1", "node-3"]);
    let id = fixture.id("node-2");
    fixture.revoke(json!({"sequence": 1, "nodeIds": [id]}));
    fixture.converge();
    assert!(fixture.blacklist("node-0").contains(&id.to_string()));
    fixture.edge.observed.reports.clear();
    fixture.edge.observed.chains.clear();
    fixture.converge();
    assert!(fixture.blacklist("node-0").contains(&id.to_string()));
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
        assert_eq!(fixture.blacklist("node-0"), "");
    }
}

#[test]
fn force_cuts_a_sealer_off_at_once() {
    let mut fixture = Fixture::new();
    fixture.seal_group_1(&["node-0", "node-1", "node-2", "node-3"]);
    let id = fixture.id("node-2");
    fixture.revoke(json!({"sequence": 1, "nodeIds": [id], "force": true}));
    assert!(fixture.blacklist("node-0").contains(&id.to_string()));
}

#[test]
fn a_revoked_agency_covers_its_nodes_once_none_of_them_seals() {
    let mut fixture = Fixture::new();
    let [b, d] = ["agency-b", "agency-d"].map(|it| fixture.edge.key_hash(it).to_string());
    let plan = fixture.revoke(json!({"sequence": 1, "agencies": [b, d]}));
    let (truth, _, why) = reported(&plan);
    assert_eq!(truth, ConditionStatus::False);
    assert!(why.contains("Node node-3 is revoked (agency agency-b)"), "{why}");
    assert!(!why.contains("agency-d"), "it seals nowhere: {why}");
    let list = fixture.blacklist("node-0");
    assert!(list.contains(&d) && !list.contains(&b), "{list}");
    // In the SM edition, the agency's clients have an authority of their own.
    let agency = AgencyName::new("agency-d").unwrap();
    if let Some(authority) = fixture.edge.observed.identities.get(&Identity::ClientAuthority(agency)) {
        let key = inspect::first(authority.certificate.as_ref().unwrap())
            .unwrap()
            .key_hash;
        assert!(list.contains(&key.to_string()), "{list}");
    }
}

#[test]
fn revoked_agency_is_not_blocked_by_deleting_its_manifests() {
    let mut fixture = Fixture::new();
    fixture.seal_group_1(&["node-0", "node-1", "node-2", "node-3"]);
    let key = fixture.edge.key_hash("agency-c").to_string();
    fixture.revoke(json!({"sequence": 1, "agencies": [key]}));
    assert_eq!(fixture.blacklist("node-0"), "");
    fixture.all = changed(&fixture.all, "trade", |namespace| {
        drop(namespace.agencies.remove("agency-c"))
    });
    let plan = fixture.converge();
    assert_eq!(fixture.blacklist("node-0"), "", "its sealer takes part still");
    let (truth, _, why) = reported(&plan);
    assert_eq!(truth, ConditionStatus::False);
    assert!(
        why.contains(&format!("{key} is revoked")) && why.contains("spec.revocations.force"),
        "{why}"
    );
}
