//! Client certificates: those that the operator has issued, and those that the registrar can forge.

use std::path::PathBuf;
use std::sync::Arc;

use althing_client::tls::{self, ClientCertificate};
use althing_e2e::Consortium;
use althing_planner::edge::entropy::with_entropy;
use althing_planner::name::AgencyName;
use althing_planner::pki::{IssuerMaterial, PrivateKey, Profile, inspect, issue};
use althing_planner::plan::{CertificateOrder, Identity, IssueReason, KeyKind, KeyPurpose};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};

/// The folder of the consortium's root key and certificate.
const ROOT: &str = "chain-ca/trade";

/// A private key with its certificate in PEM.
struct Pair {
    key: PrivateKey,
    certificate: String,
}

/// The folder in which `althing up` keeps a consortium's keys and certificates.
pub(super) struct Identities(PathBuf);

impl Identities {
    pub(super) fn of(consortium: &Consortium) -> Self {
        Self(consortium.state().join("default/identities"))
    }

    /// Returns an agency's certificate with the role `sdk` or `admin`.
    pub(super) fn issued(&self, agency: &str, role: &str) -> Arc<ClientConfig> {
        let authority = self.pair(&format!("agency-ca/{agency}"));
        self.config(&self.pair(&format!("{role}/{agency}")), &[&authority.certificate])
    }

    /// Returns imitations of an agency's client certificates, for which no private key but the root's is used.
    pub(super) fn forged(&self, agency: &str) -> Vec<Arc<ClientConfig>> {
        let root = self.pair(ROOT);
        let genuine = self.pair(&format!("agency-ca/{agency}")).certificate;
        let namesake = imitate(&genuine, &root);
        let mut forged = vec![];
        for role in ["sdk", "admin"] {
            let original = self.pair(&format!("{role}/{agency}")).certificate;
            // The agency's genuine certificate is public, so the forger presents it too.
            forged.push(self.config(&imitate(&original, &namesake), &[&namesake.certificate, &genuine]));
            forged.push(self.config(&imitate(&original, &root), &[&genuine]));
        }
        forged
    }

    fn pair(&self, identity: &str) -> Pair {
        let read = |file: &str| std::fs::read_to_string(self.0.join(identity).join(file)).unwrap();
        Pair {
            key: PrivateKey::from_pem(KeyPurpose::Identity, &read("key.pem")).unwrap(),
            certificate: read("certificate.pem"),
        }
    }

    /// Returns the TLS configuration of a client that presents `leaf`, followed by `issuers`.
    fn config(&self, leaf: &Pair, issuers: &[&String]) -> Arc<ClientConfig> {
        let der = |pem: &String| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(der(&self.pair(ROOT).certificate)).unwrap();
        let mut chain = vec![der(&leaf.certificate)];
        chain.extend(issuers.iter().copied().map(der));
        let key = PrivateKeyDer::from_pem_slice(leaf.key.to_pem().as_bytes()).unwrap();
        Arc::new(tls::config(roots, Some(ClientCertificate { chain, key })).unwrap())
    }
}

/// Certifies a new key with the names, role, governance account and dates of the certificate `original`.
fn imitate(original: &str, issuer: &Pair) -> Pair {
    let info = inspect::first(original).unwrap();
    // An order's identities appear only in error messages.
    let forger = Identity::AgencyCa(AgencyName::new("forger").unwrap());
    let order = CertificateOrder {
        subject: forger.clone(),
        issuer: forger,
        profile: Profile {
            role: info.role.unwrap(),
            organization: info.organization,
            governance_account: info.governance_account,
        },
        common_name: info.common_name,
        not_before: info.not_before,
        not_after: info.not_after,
        dns_names: info.dns_names,
        request: None,
        reason: IssueReason::First,
    };
    let issuer = IssuerMaterial {
        key: &issuer.key,
        certificate: Some(&issuer.certificate),
    };
    with_entropy(|entropy| {
        let key = PrivateKey::generate(KeyKind::P256, entropy).unwrap();
        let certificate = issue(&order, &key.public(), &issuer, entropy).unwrap();
        Pair { key, certificate }
    })
    .unwrap()
}
