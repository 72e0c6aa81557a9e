//! An authority whose Secret is overwritten, as cert-manager does at each renewal (ADR 0019).

use althing_planner::health::status::ConditionType;
use althing_planner::name::AgencyName;
use althing_planner::pki::{IssuerMaterial, PrivateKey, Profile, Role, inspect, issue};
use althing_planner::plan::{CertificateOrder, Identity, IssueReason, KeyState, NamespacePlan};
use jiff::SignedDuration;
use serde_json::json;

use super::fixture::{Fixture, consortium, fingerprint, provided_key, signs, waits_for};
use crate::support::{changed, identity_file, node, now};

fn agency_a() -> Identity {
    Identity::AgencyCa(AgencyName::new("agency-a").unwrap())
}

fn not_ready(plan: &NamespacePlan) -> Vec<String> {
    let statuses = plan.statuses.iter().filter(|status| !status.is(ConditionType::Ready));
    statuses.map(|status| status.object.to_string()).collect()
}

impl Fixture {
    fn with_provided_pair() -> Self {
        let mut fixture = Self::new();
        fixture.provide_first_pair();
        fixture.spec(|spec| {
            let registrar = spec.registrar.as_mut().unwrap();
            (registrar.managed, registrar.secret_name) = (None, Some("issued".to_owned()));
        });
        fixture.step();
        fixture
    }

    /// Returns a consortium with a managed key, and the certificate in a Secret that its spec does not name yet.
    fn before_a_move() -> (Self, String) {
        let mut fixture = Self::new();
        fixture.step();
        fixture.provide_first_pair();
        let new = fixture.renew_chain(1, 90);
        (fixture, new)
    }

    fn registrar(&mut self, registrar: serde_json::Value) {
        self.spec(|spec| spec.registrar = serde_json::from_value(registrar).unwrap());
    }

    /// Plans to rest, and keeps the trusted certificates beside an agency's, as the Kubernetes edge does.
    fn step(&mut self) -> NamespacePlan {
        let plan = self.converge();
        let trusted = plan.desired.trust.values().next().unwrap().concat();
        self.edge.observed.keys.identities.get_mut(&agency_a()).unwrap().trusted = Some(trusted);
        plan
    }

    /// Nodes reload one by one, and `reload` fails if one would refuse another. Everything stays ready.
    fn follow(&mut self) -> NamespacePlan {
        for node in [self.nodes(), self.nodes(), self.nodes(), self.nodes()].concat() {
            assert_eq!(not_ready(&self.step()), [""; 0]);
            self.reload(&node);
        }
        self.step()
    }

    fn rekey(&mut self, identity: &Identity, seed: u8) {
        let key = PrivateKey::generate(self.edge.keys[identity].kind(), &mut |bytes| bytes.fill(seed)).unwrap();
        let observed = self.edge.observed.keys.identities.get_mut(identity).unwrap();
        (observed.key, observed.is_tls_pair) = (KeyState::Present(key.public()), true);
        self.edge.keys.insert(identity.clone(), key);
    }

    /// A new key and a certificate of the same name, valid for so many more days.
    fn renew_chain(&mut self, seed: u8, days: i64) -> String {
        self.rekey(&provided_key(), seed);
        let order = CertificateOrder {
            subject: provided_key(),
            issuer: provided_key(),
            profile: Profile {
                role: Role::Chain,
                organization: "trade".into(),
                governance_account: None,
            },
            common_name: "trade".into(),
            not_before: now() - SignedDuration::from_hours(48),
            not_after: now() + SignedDuration::from_hours(24 * days),
            dns_names: vec![],
            request: None,
            reason: IssueReason::First,
        };
        let key = &self.edge.keys[&provided_key()];
        let issuer = IssuerMaterial { key, certificate: None };
        let pem = issue(&order, &key.public(), &issuer, &mut |bytes| bytes.fill(seed)).unwrap();
        self.edge
            .observed
            .keys
            .identities
            .get_mut(&provided_key())
            .unwrap()
            .certificate = Some(pem.clone());
        pem
    }

    /// Whether a lost file of a node is written again.
    fn repairs(&mut self) -> bool {
        let count = self.edge.observed.folders.files.len();
        self.edge.observed.folders.files.pop_first();
        self.step();
        self.edge.observed.folders.files.len() == count
    }
}

#[test]
fn a_new_pair_in_the_secret_rolls_over_by_itself() {
    let mut fixture = Fixture::with_provided_pair();
    let revocations = json!({"sequence": 1, "keyHashes": ["ab".repeat(32)]});
    fixture.spec(|spec| spec.revocations = serde_json::from_value(revocations).unwrap());
    for seed in [1, 2] {
        let before = consortium(&fixture.step()).details.clone();
        let new = fixture.renew_chain(seed, 90);
        let plan = fixture.step();
        assert_eq!(Some(signs(&plan)), before.fingerprint.as_deref());
        assert!(waits_for(&plan).unwrap().contains("does not sign yet") && fixture.repairs());
        let plan = fixture.follow();
        let after = &consortium(&plan).details;
        assert_eq!((&after.trusted, waits_for(&plan)), (&vec![new], None));
        assert!(
            after.revocations.is_some() && after.revocations != before.revocations,
            "the new key signs the list"
        );
    }
}

#[test]
fn the_old_certificate_signs_on_for_a_partner_or_a_pin() {
    for is_pinned in [false, true] {
        let mut fixture = Fixture::with_provided_pair();
        let old = fingerprint(&fixture.chain(1));
        if is_pinned {
            fixture.spec(|spec| spec.trust = serde_json::from_value(json!({"issuing": old})).unwrap());
        } else {
            fixture.set_bundle_trust_of_e(1, &[&fixture.chain(1)], &fixture.certify_e(1));
        }
        fixture.step();
        fixture.renew_chain(1, 90);
        fixture.step();
        fixture.reload_all();
        let plan = fixture.step();
        assert_eq!(
            (signs(&plan), consortium(&plan).details.trusted.len()),
            (old.as_str(), 2)
        );
        assert!(consortium(&plan).is(ConditionType::Ready) && fixture.repairs());
    }
}

#[test]
fn a_wrong_pair_holds_only_the_consortium() {
    let faults: [fn(&mut Fixture); 4] = [
        |it| {
            it.edge.observed.keys.identities.get_mut(&provided_key()).unwrap().key =
                KeyState::Unreadable("RSA".to_owned())
        },
        |it| drop(it.edge.observed.keys.identities.remove(&provided_key())),
        |it| it.rekey(&provided_key(), 1),
        |it| drop(it.renew_chain(1, -1)),
    ];
    for fault in faults {
        let mut fixture = Fixture::with_provided_pair();
        let old = fingerprint(&fixture.chain(1));
        fault(&mut fixture);
        let plan = fixture.step();
        assert_eq!(
            (not_ready(&plan), signs(&plan)),
            (vec!["Consortium/trade".to_owned()], old.as_str())
        );
        assert!(fixture.repairs());
    }
}

#[test]
fn a_certificate_removed_too_early_stays_in_force() {
    let mut fixture = Fixture::new();
    let old = fixture.chain(1);
    let other = Fixture::with_provided_pair().renew_chain(1, 90);
    fixture.all = changed(&fixture.all, "trade", |namespace| {
        for (name, agency) in &mut namespace.agencies {
            let identity = Identity::AgencyCa(name.clone());
            agency.spec.certificate = fixture.edge.observed.keys.identities[&identity].certificate.clone();
        }
    });
    for pem in [&old, &other] {
        fixture.spec(|spec| {
            (spec.registrar, spec.trust) = (None, serde_json::from_value(json!({"certificates": [pem]})).unwrap())
        });
        assert_eq!(signs(&fixture.step()), fingerprint(&old));
    }
    assert_eq!(not_ready(&fixture.step()), ["Consortium/trade"]);
}

#[test]
fn a_new_key_of_an_agency_gets_new_certificates() {
    let mut fixture = Fixture::new();
    let signed = |plan: &NamespacePlan| {
        let all = plan
            .statuses
            .iter()
            .flat_map(|status| status.details.attestations.get("agency-a"));
        all.map(|it| it.sequence).min().unwrap()
    };
    let before = signed(&fixture.step());
    fixture.rekey(&agency_a(), 1);
    let plan = fixture.follow();
    let agency = &fixture.loaded[&node("node-0")].agency;
    assert_eq!(
        inspect::first(agency).unwrap().key(),
        Some(fixture.edge.keys[&agency_a()].public())
    );
    inspect::verify_issued_by(&fixture.file(&node("node-0"), &identity_file("node.crt")), agency).unwrap();
    assert_eq!(signed(&plan), before + 1, "the new key signs the genesis hashes");
}

#[test]
fn a_revoked_agency_gets_no_certificate_for_a_new_key() {
    let mut fixture = Fixture::new();
    let revoked = fixture.edge.key_hash("agency-a");
    let certificate = fixture.edge.observed.keys.identities[&agency_a()].certificate.as_ref();
    let account = inspect::first(certificate.unwrap()).unwrap().governance_account;
    let list = json!({"sequence": 1, "accounts": [format!("{:#x}", account.unwrap())]});
    fixture.spec(|spec| spec.revocations = serde_json::from_value(list).unwrap());
    fixture.step();
    fixture.rekey(&agency_a(), 1);
    assert_eq!(not_ready(&fixture.step()), ["Agency/agency-a"]);
    let stored = fixture.edge.observed.keys.identities[&agency_a()]
        .certificate
        .as_ref()
        .unwrap();
    assert_eq!(inspect::first(stored).unwrap().key_hash, revoked);
}

#[test]
fn a_wrong_key_of_an_agency_holds_only_the_agency() {
    for is_readable in [false, true] {
        let mut fixture = Fixture::new();
        fixture.rekey(&agency_a(), 1);
        let observed = fixture.edge.observed.keys.identities.get_mut(&agency_a()).unwrap();
        observed.is_tls_pair = false;
        if !is_readable {
            observed.key = KeyState::Unreadable("RSA".to_owned());
        }
        assert_eq!(not_ready(&fixture.step()), ["Agency/agency-a"]);
        assert!(fixture.repairs());
    }
}

#[test]
fn accounts_keep_their_clients_through_new_keys_of_the_chain_and_of_an_agency() {
    let mut fixture = Fixture::with_provided_pair();
    let mut expected = fixture.edge.agency_keys("node-3");
    let processes = fixture.edge.observed.nodes.processes.clone();
    let old_key = fixture.edge.key_hash("agency-a");
    fixture.renew_chain(1, 90);
    fixture.follow();
    assert_eq!(fixture.edge.agency_keys("node-3"), expected);

    fixture.rekey(&agency_a(), 2);
    fixture.follow();
    let name = AgencyName::new("agency-a").unwrap();
    let account = fixture.edge.keys[&Identity::Governance(name)]
        .public()
        .account()
        .unwrap();
    assert_eq!(expected.remove(&old_key), Some(account));
    expected.insert(fixture.edge.key_hash("agency-a"), account);
    assert_eq!(fixture.edge.agency_keys("node-3"), expected);
    assert_eq!(fixture.edge.observed.nodes.processes, processes, "no node restarts");
}

#[test]
fn a_managed_key_moves_to_a_secret_even_if_it_is_removed_early() {
    for is_patient in [true, false] {
        let (mut fixture, new) = Fixture::before_a_move();
        fixture.registrar(json!({"managed": {}, "secretName": "issued"}));
        assert_eq!(signs(&fixture.step()), fingerprint(&fixture.chain(1)));
        if is_patient {
            assert_eq!(signs(&fixture.follow()), fingerprint(&new));
        }
        fixture.registrar(json!({"secretName": "issued"}));
        let plan = fixture.follow();
        assert_eq!(consortium(&plan).details.trusted, [new]);
        assert_eq!(waits_for(&plan), None);
    }
}

#[test]
fn a_wrong_move_is_refused_and_changes_no_trust() {
    for (registrar, expected) in [
        (json!({"secretName": "issued"}), "First give both fields"),
        (json!({"managed": {}, "secretName": "trade-chain"}), "reserved"),
    ] {
        let (mut fixture, _) = Fixture::before_a_move();
        fixture.registrar(registrar);
        let plan = fixture.step();
        let message = &consortium(&plan).condition(ConditionType::Ready).unwrap().message;
        assert!(message.contains(expected), "{message}");
        assert_eq!(consortium(&plan).details.trusted.len(), 1);
        assert_eq!(signs(&plan), fingerprint(&fixture.chain(1)));
    }
}

#[test]
fn a_secret_that_is_lost_during_a_move_changes_no_issuer() {
    for has_signed in [false, true] {
        let (mut fixture, _) = Fixture::before_a_move();
        fixture.registrar(json!({"managed": {}, "secretName": "issued"}));
        let before = if has_signed { fixture.follow() } else { fixture.step() };
        fixture.edge.observed.keys.identities.remove(&provided_key());
        let plan = fixture.step();
        assert_eq!(not_ready(&plan), ["Consortium/trade"]);
        assert_eq!(signs(&plan), signs(&before));
    }
}

#[test]
fn a_move_is_undone_only_after_the_managed_key_signs_again() {
    let (mut fixture, new) = Fixture::before_a_move();
    let old = fingerprint(&fixture.chain(1));
    let both = json!({"managed": {}, "secretName": "issued"});
    fixture.registrar(both.clone());
    fixture.follow();
    fixture.registrar(json!({"managed": {}}));
    let plan = fixture.step();
    assert_eq!(not_ready(&plan), ["Consortium/trade"]);
    assert_eq!(signs(&plan), fingerprint(&new));

    fixture.registrar(both);
    fixture.spec(|spec| spec.trust = serde_json::from_value(json!({"issuing": old})).unwrap());
    fixture.step();
    fixture.registrar(json!({"managed": {}}));
    assert_eq!(
        consortium(&fixture.step()).details.trusted.len(),
        2,
        "no node has reloaded"
    );
    let plan = fixture.settle();
    assert_eq!(consortium(&plan).details.trusted.len(), 1);
    assert_eq!(signs(&plan), old);
}
