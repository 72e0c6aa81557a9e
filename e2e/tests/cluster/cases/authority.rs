//! Keys and certificates that cases make themselves: those of other parties, and those that time would have made.

use althing_planner::exchange::attestation::Statement;
use althing_planner::exchange::attestation_record::{AttestationOrder, Attestations};
use althing_planner::pki::key::KeyError;
use althing_planner::pki::{IssuerMaterial, PrivateKey, Profile, Role, governance_proof, inspect, issue, key_proof};
use althing_planner::plan::{CertificateOrder, Identity, IssueReason, KeyKind, KeyPurpose, PublicKey};
use anyhow::Context;
use jiff::{SignedDuration, Timestamp};
use ring::rand::{SecureRandom, SystemRandom};
use serde_json::{Value, json};

/// The organisation of all cases' certificates: the consortium.
const CONSORTIUM: &str = "trade";

/// Somebody who signs.
#[derive(Debug)]
pub(super) struct Authority {
    key: PrivateKey,
    /// Its certificate in PEM.
    pub(super) certificate: String,
}

impl Authority {
    /// A chain of its own.
    pub(super) fn chain() -> anyhow::Result<Self> {
        let key = key()?;
        let order = order(Role::Chain, CONSORTIUM, vec![])?;
        let issuer = IssuerMaterial {
            key: &key,
            certificate: None,
        };
        let certificate = issue(&order, &key.public(), &issuer, &mut entropy)?;
        Ok(Self { key, certificate })
    }

    /// One whose key and certificate are in these texts.
    pub(super) fn of(key: &str, certificate: &str) -> anyhow::Result<Self> {
        Ok(Self {
            key: PrivateKey::from_pem(KeyPurpose::Identity, key)?,
            certificate: certificate.to_owned(),
        })
    }

    /// An agency under it.
    pub(super) fn agency(&self, name: &str) -> anyhow::Result<Self> {
        let key = key()?;
        let certificate = self.sign(&order(Role::Agency, name, vec![])?, &key.public())?;
        Ok(Self { key, certificate })
    }

    /// The public data of a node under it, without an attestation, and the node's identity.
    pub(super) fn node(&self, name: &str, address: &str) -> anyhow::Result<(Value, String)> {
        let key = key()?;
        let id = key.public().node_id().context("an identity")?;
        let certificate = self.sign(&order(Role::Node, name, vec![name.to_owned()])?, &key.public())?;
        let proof = key_proof::sign(&key, governance_key()?.public().account().context("an account")?)?;
        let public_data = json!({"address": address, "certificate": certificate, "keyProof": proof});
        Ok((public_data, id.to_string()))
    }

    /// The same certificate as if it had been issued `age` ago: all that differs is its dates and its serial.
    pub(super) fn aged(&self, certificate: &str, age: SignedDuration) -> anyhow::Result<String> {
        let info = inspect::first(certificate)?;
        let role = info.role.context("a role")?;
        let mut order = order(role, &info.common_name, info.dns_names.clone())?;
        order.profile.organization = info.organization.clone();
        order.profile.governance_account = info.governance_account;
        order.not_before = info.not_before.checked_sub(age)?;
        order.not_after = info.not_after.checked_sub(age)?;
        self.sign(&order, &info.key().context("a key")?)
    }

    /// Its signature over what it gives to others; the first.
    fn attestation(&self, statement: &Statement<'_>) -> anyhow::Result<Value> {
        let object = statement.object();
        let order = AttestationOrder {
            signer: Identity::AgencyCa(CONSORTIUM.to_owned().try_into()?),
            governance: None,
            before: Attestations::default(),
            unsigned: vec![statement.unsigned(1)],
        };
        let signed = order.sign(&self.key, None)?;
        let attested = signed.0.get(&object).context("what was signed")?;
        Ok(json!(attested.attestation()))
    }

    /// Itself as somebody else's agency.
    pub(super) fn as_external(&self, name: &str) -> anyhow::Result<Value> {
        let proof = governance_proof::sign(&governance_key()?, &self.key.public());
        let mut external = json!({"certificate": self.certificate, "governanceProof": proof.ok()});
        let typed = serde_json::from_value(external.clone())?;
        external["attestation"] = self.attestation(&Statement::agency(name, CONSORTIUM, &typed))?;
        Ok(external)
    }

    /// A node of it, as somebody else's, with this public data.
    pub(super) fn node_as_external(&self, name: &str, agency: &str, public_data: &Value) -> anyhow::Result<Value> {
        let mut external = public_data.clone();
        let typed = serde_json::from_value(external.clone())?;
        external["attestation"] = self.attestation(&Statement::node(name, agency, &typed))?;
        Ok(external)
    }

    fn sign(&self, order: &CertificateOrder, subject: &PublicKey) -> anyhow::Result<String> {
        let issuer = IssuerMaterial {
            key: &self.key,
            certificate: Some(&self.certificate),
        };
        Ok(issue(order, subject, &issuer, &mut entropy)?)
    }
}

fn key() -> Result<PrivateKey, KeyError> {
    PrivateKey::generate(KeyKind::P256, &mut entropy)
}

/// The governance key of every agency that cases make themselves.
fn governance_key() -> Result<PrivateKey, KeyError> {
    PrivateKey::generate(KeyKind::Secp256k1, &mut |bytes| bytes.fill(7))
}

fn entropy(bytes: &mut [u8]) {
    // Without randomness a key is refused, and the case fails.
    let _ = SystemRandom::new().fill(bytes);
}

/// An order for a certificate valid from now. Its subject identity appears only in error messages.
fn order(role: Role, name: &str, dns_names: Vec<String>) -> anyhow::Result<CertificateOrder> {
    let subject = Identity::first_chain_ca(CONSORTIUM.to_owned().try_into()?);
    let now = Timestamp::from_second(Timestamp::now().as_second())?;
    Ok(CertificateOrder {
        subject: subject.clone(),
        issuer: subject,
        profile: Profile {
            role,
            organization: CONSORTIUM.to_owned(),
            governance_account: if role == Role::Agency {
                governance_key()?.public().account()
            } else {
                None
            },
        },
        common_name: name.to_owned(),
        not_before: now.checked_sub(SignedDuration::from_mins(5))?,
        not_after: now.checked_add(role.validity())?,
        dns_names,
        request: None,
        reason: IssueReason::First,
    })
}
