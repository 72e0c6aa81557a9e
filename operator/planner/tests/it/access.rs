//! An agency alone decides who uses its nodes: which keys they accept, how a key is replaced, and that neither an older
//! manifest nor an older Secret readmits anybody.

use std::collections::BTreeSet;

use althing_planner::health::status::{ConditionType, ObjectStatus, Reason};
use althing_planner::manifest::Manifests;
use althing_planner::pki::inspect;
use althing_planner::plan::{FileContent, Identity, KeyState, NamespacePlan};
use althing_types::AgencyKeyHash;
use althing_types::access::{AccessPolicy, POLICY_FILE};
use althing_types::status::NodeStatus;
use serde_json::{Value, json};

use crate::support::{MemoryEdge, changed, node, now, running_in_cluster};

const REPLACEABLE: [&str; 5] = [
    "admin/agency-a",
    "sdk/agency-a",
    "client-authority/agency-a",
    "listener/node-0",
    "channel/node-0",
];

/// A running consortium, in which `agency-a` runs `node-0`.
struct Scene {
    all: Manifests,
    edge: MemoryEdge,
}

impl Scene {
    fn new() -> Self {
        let (all, edge) = running_in_cluster();
        Self { all, edge }
    }

    /// Gives `agency-a` these fields in place of all that an earlier call has set, and plans until nothing is left to do.
    fn declare(&mut self, fields: &Value) -> NamespacePlan {
        let edited = changed(&self.all, "trade", |namespace| {
            let spec = &mut namespace.agencies.get_mut("agency-a").unwrap().spec;
            let mut merged = json!(spec);
            merged
                .as_object_mut()
                .unwrap()
                .extend(fields.as_object().unwrap().clone());
            *spec = serde_json::from_value(merged).unwrap();
        });
        let (steps, plan) = self.edge.converge(&edited, "trade", now());
        assert!(
            !steps
                .iter()
                .any(|it| it.starts_with("restart") || it.starts_with("stop")),
            "{steps:#?}"
        );
        plan
    }

    fn hash(&self, identity: &str) -> AgencyKeyHash {
        inspect::key_hash(&self.edge.keys[&identity_of(identity)].public().point().unwrap())
    }

    fn file(&self, path: &str) -> &str {
        let mut files = self.edge.files.values();
        match &files
            .find(|it| it.at.node == node("node-0") && it.at.path == path)
            .unwrap()
            .content
        {
            FileContent::Text(text) => text,
            FileContent::PrivateKey(_) => panic!("{path} is a key"),
        }
    }

    fn policy(&self) -> AccessPolicy {
        serde_json::from_str(self.file(POLICY_FILE)).unwrap()
    }

    /// Checks that the node accepts exactly the present keys, and shows certificates under the present authority.
    fn assert_current(&self) {
        let policy = self.policy();
        assert_eq!(policy.administrators, BTreeSet::from([self.hash("admin/agency-a")]));
        assert_eq!(policy.applications, BTreeSet::from([self.hash("sdk/agency-a")]));
        assert_eq!(
            policy.tokens.key.map(|it| inspect::key_hash(&it)),
            Some(self.hash("admin/agency-a"))
        );
        let authority = self.file("origin_cert/ca.crt");
        assert_eq!(
            inspect::first(authority).unwrap().key_hash,
            self.hash("client-authority/agency-a")
        );
        for (file, identity) in [
            ("origin_cert/node.crt", "listener/node-0"),
            ("channel.crt", "channel/node-0"),
        ] {
            inspect::verify_issued_by(self.file(file), authority).unwrap();
            assert_eq!(inspect::first(self.file(file)).unwrap().key_hash, self.hash(identity));
        }
    }

    fn delete_key(&mut self, identity: &str) {
        self.edge.keys.remove(&identity_of(identity));
        self.edge
            .observed
            .keys
            .identities
            .get_mut(&identity_of(identity))
            .unwrap()
            .key = KeyState::Missing;
    }

    fn revoke_all(&self) -> Value {
        json!({"revokedKeys": REPLACEABLE[..3].iter().map(|it| self.hash(it)).collect::<Vec<_>>()})
    }
}

fn identity_of(text: &str) -> Identity {
    Identity::parse(text).unwrap()
}

fn agency(plan: &NamespacePlan) -> &ObjectStatus {
    plan.statuses
        .iter()
        .find(|it| it.object.to_string() == "Agency/agency-a")
        .unwrap()
}

fn message(plan: &NamespacePlan) -> &str {
    &agency(plan).condition(ConditionType::Ready).unwrap().message
}

#[test]
fn revoked_keys_are_replaced_together_with_those_of_the_listeners() {
    let mut scene = Scene::new();
    scene.assert_current();
    let before = REPLACEABLE.map(|it| scene.hash(it));
    let untouched = ["agency-ca/agency-a", "node/node-0", "admin/agency-b"];
    let kept = untouched.map(|it| scene.hash(it));
    let plan = scene.declare(&scene.revoke_all());
    assert!(agency(&plan).is(ConditionType::Ready), "{}", message(&plan));
    assert!(REPLACEABLE.iter().all(|it| !before.contains(&scene.hash(it))));
    assert_eq!(untouched.map(|it| scene.hash(it)), kept);
    scene.assert_current();
}

#[test]
fn revocations_reach_a_node_whatever_else_is_missing() {
    type Fault = fn(&mut Scene);
    let faults: [(&str, Fault); 4] = [
        ("its Groups", |it| {
            it.all = changed(&it.all, "trade", |namespace| namespace.groups.clear())
        }),
        ("the Consortium", |it| {
            it.all = changed(&it.all, "trade", |namespace| namespace.consortiums.clear())
        }),
        ("the node's key", |it| it.delete_key("node/node-0")),
        ("the governance key", |it| it.delete_key("governance/agency-a")),
    ];
    for (missing, fault) in faults {
        let mut scene = Scene::new();
        fault(&mut scene);
        let stolen = scene.hash("admin/agency-a");
        let mut fields = scene.revoke_all();
        fields["tokens"] = json!({"revoked": ["subject/thief"]});
        let plan = scene.declare(&fields);
        assert!(
            plan.desired.processes.iter().all(|it| it.node != node("node-0")),
            "node-0 is planned without {missing}"
        );
        assert_eq!(
            json!(scene.policy().tokens.revoked),
            json!(["subject/thief"]),
            "{missing}"
        );
        assert_ne!(scene.hash("admin/agency-a"), stolen, "{missing}");
        scene.assert_current();
    }
}

#[test]
fn old_secret_readmits_no_key_even_after_the_manifest_is_reverted() {
    type Replace = fn(&mut Scene);
    let ways: [Replace; 2] = [
        |it| drop(it.declare(&it.revoke_all())),
        |it| it.delete_key("admin/agency-a"),
    ];
    for replace in ways {
        let mut scene = Scene::new();
        let admin = identity_of("admin/agency-a");
        let stolen = scene.hash("admin/agency-a");
        let copy = scene.edge.keys[&admin].to_pem();
        let secret = scene.edge.observed.keys.identities[&admin].clone();
        replace(&mut scene);
        scene.declare(&json!({}));
        assert!(!scene.policy().administrators.contains(&stolen));

        let key = althing_planner::pki::PrivateKey::from_pem(admin.purpose(), &copy).unwrap();
        scene.edge.keys.insert(admin.clone(), key);
        scene.edge.observed.keys.identities.insert(admin, secret);
        scene.declare(&json!({}));
        assert_ne!(scene.hash("admin/agency-a"), stolen);
        scene.assert_current();
    }
}

#[test]
fn record_outlasts_the_status() {
    let mut scene = Scene::new();
    scene.declare(&json!({"tokens": {"revoked": ["subject/thief"]}}));
    scene.edge.observed.records.statuses.clear();
    scene.declare(&json!({}));
    assert_eq!(json!(scene.policy().tokens.revoked), json!(["subject/thief"]));
}

#[test]
fn old_key_works_during_an_overlap_and_never_again() {
    let mut scene = Scene::new();
    let old = scene.hash("sdk/agency-a");
    let overlap = json!({"clientKeys": {"applications": [old]}});
    scene.declare(&overlap);
    scene.delete_key("sdk/agency-a");
    scene.declare(&overlap);
    assert_eq!(
        scene.policy().applications,
        BTreeSet::from([old, scene.hash("sdk/agency-a")])
    );
    assert_eq!(scene.policy().applications.len(), 2);
    scene.declare(&json!({}));
    scene.assert_current();

    let plan = scene.declare(&overlap);
    scene.assert_current();
    assert!(
        message(&plan).contains("has been revoked or replaced"),
        "{}",
        message(&plan)
    );
}

#[test]
fn unreadable_secret_locks_nobody_out() {
    let mut scene = Scene::new();
    let before = scene.policy().applications;
    let sdk = identity_of("sdk/agency-a");
    let unreadable = KeyState::Unreadable("it is not labelled".to_owned());
    let key = std::mem::replace(
        &mut scene.edge.observed.keys.identities.get_mut(&sdk).unwrap().key,
        unreadable,
    );
    scene.declare(&json!({}));
    assert_eq!(scene.policy().applications, before);
    scene.edge.observed.keys.identities.get_mut(&sdk).unwrap().key = key;
    scene.declare(&json!({}));
    assert_eq!(scene.policy().applications, before);
}

#[test]
fn revoked_token_is_readmitted_only_by_a_higher_sequence() {
    let mut scene = Scene::new();
    let revoked = |scene: &Scene| json!(scene.policy().tokens.revoked);
    let expired = "id/2020-01-01-0000000000000001";
    scene.declare(&json!({"tokens": {"revoked": ["subject/alice", expired]}}));
    let plan = scene.declare(&json!({}));
    assert_eq!(revoked(&scene), json!(["subject/alice"]));
    assert!(
        message(&plan).contains("spec.tokens.sequence to 1"),
        "{}",
        message(&plan)
    );

    scene.declare(&json!({"tokens": {"sequence": 1_000_000}}));
    assert_eq!(revoked(&scene), json!(["subject/alice"]), "no number can be skipped");
    let readmitting = json!({"tokens": {"sequence": 1}});
    scene.declare(&readmitting);
    assert_eq!(revoked(&scene), json!([]));
    scene.declare(&json!({"tokens": {"sequence": 1, "revoked": ["subject/alice"]}}));
    for reverted in [json!({}), readmitting] {
        scene.declare(&reverted);
        assert_eq!(revoked(&scene), json!(["subject/alice"]));
    }
}

#[test]
fn revocation_is_in_sync_only_when_every_running_node_has_confirmed_it() {
    let mut scene = Scene::new();
    scene.edge.expects_reports = true;
    let old = scene.policy().digest();
    let fields = json!({"tokens": {"revoked": ["subject/thief"]}});
    scene.declare(&fields);
    let new = scene.policy().digest();
    let own = scene
        .edge
        .observed
        .nodes
        .processes
        .values()
        .filter(|it| it.process.agency.as_str() == "agency-a");
    let own: Vec<_> = own.map(|it| it.process.node.clone()).collect();
    let mut reason_with = |first: Option<_>| {
        let report = |access_digest| NodeStatus {
            access_digest: Some(access_digest),
            ..NodeStatus::default()
        };
        let reports = &mut scene.edge.observed.answers.reports;
        *reports = own[1..].iter().map(|node| (node.clone(), report(new))).collect();
        reports.extend(first.map(|digest| (own[0].clone(), report(digest))));
        agency(&scene.declare(&fields))
            .condition(ConditionType::InSync)
            .unwrap()
            .reason
    };
    assert_eq!(reason_with(Some(old)), Reason::RevocationUnconfirmed);
    assert_eq!(reason_with(None), Reason::RevocationUnconfirmed);
    assert_eq!(reason_with(Some(new)), Reason::InSync);
    assert_eq!(reason_with(None), Reason::InSync, "a later restart undoes nothing");
}

#[test]
fn registrar_can_revoke_the_key_of_the_chain_keys_signer() {
    if crate::support::edition() == althing_types::genesis::Cryptography::Sm {
        return;
    }
    let mut scene = Scene::new();
    let hsm =
        json!({"uri": "pkcs11:token=trade?module-path=/b.so", "secretName": "pin", "image": "localhost/signer:1"});
    scene.all = changed(&scene.all, "trade", |namespace| {
        namespace.consortiums.get_mut("trade").unwrap().spec.hsm = serde_json::from_value(hsm.clone()).unwrap();
    });
    let plan = scene.declare(&json!({}));
    let signer = "signer/consortium.trade";
    let stolen = scene.hash(signer);
    assert_eq!(
        agency(&plan).details.access.as_ref().unwrap().keys[signer],
        stolen.to_string()
    );
    scene.declare(&json!({"revokedKeys": [stolen]}));
    assert_ne!(scene.hash(signer), stolen);
}

#[test]
fn lock_out_replaces_every_key_once() {
    let mut scene = Scene::new();
    let mut seen = BTreeSet::from(REPLACEABLE.map(|it| scene.hash(it)));
    for (name, expected) in [("first", 10), ("first", 10), ("second", 15), ("first", 15)] {
        scene.declare(&json!({"lockOut": name}));
        scene.assert_current();
        seen.extend(REPLACEABLE.map(|it| scene.hash(it)));
        assert_eq!(seen.len(), expected, "{name}");
    }
}

/// On Kubernetes, the record is written only after a plan without such steps.
#[test]
fn lock_out_replaces_no_key_before_it_is_recorded() {
    let mut scene = Scene::new();
    let edited = changed(&scene.all, "trade", |namespace| {
        namespace.agencies.get_mut("agency-a").unwrap().spec.lock_out = Some("first".to_owned());
    });
    let plan = scene.edge.plan(&edited, "trade", now());
    let mut steps = plan.steps.iter().map(ToString::to_string);
    assert_eq!(steps.find(|step| step.starts_with("replace key")), None);
    assert_eq!(plan.desired.access["agency-a"].lock_outs, ["first"]);
}

#[test]
fn older_record_readmits_no_token() {
    let mut scene = Scene::new();
    for sequence in [0, 1] {
        let older = scene.edge.observed.records.access.clone();
        scene.declare(&json!({"tokens": {"sequence": sequence, "revoked": ["subject/thief"]}}));
        scene.edge.observed.records.access = older;
        scene.declare(&json!({}));
        assert_eq!(json!(scene.policy().tokens.revoked), json!(["subject/thief"]));
    }
}

/// After a restore from before a break-in, the newest manifest has the lock-out together with the keys issued since.
#[test]
fn lock_out_spares_a_key_that_is_listed_with_it() {
    let mut scene = Scene::new();
    let [stolen, new] = ["a", "b"].map(|digit| digit.repeat(64));
    scene.declare(&json!({"clientKeys": {"applications": [stolen]}}));
    scene.declare(&json!({"lockOut": "first", "clientKeys": {"applications": [stolen, new]}}));
    assert_eq!(
        scene.policy().applications,
        BTreeSet::from([new.parse().unwrap(), scene.hash("sdk/agency-a")])
    );
}

#[test]
fn lock_out_completes_after_the_intruder_has_deleted_keys() {
    let mut scene = Scene::new();
    let stolen = scene.hash("admin/agency-a");
    scene.delete_key("agency-ca/agency-a");
    scene.delete_key("sdk/agency-a");
    scene.declare(&json!({}));
    scene.declare(&json!({"lockOut": "first"}));
    assert_ne!(scene.hash("admin/agency-a"), stolen);
    scene.assert_current();
}
