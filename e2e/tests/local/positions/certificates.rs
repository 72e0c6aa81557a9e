//! Client certificates: those that the operator has issued, and those that the holder of a CA key can forge.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use althing_planner::edge::entropy::with_entropy;
use althing_planner::name::AgencyName;
use althing_planner::pki::{IssuerMaterial, PrivateKey, Profile, inspect, issue};
use althing_planner::plan::{CertificateOrder, Identity, IssueReason, KeyKind, KeyPurpose};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore};

/// A private key with its certificate in PEM.
struct Pair {
    key: PrivateKey,
    certificate: String,
}

/// The keys and certificates of a namespace of `althing up`.
pub(super) struct Identities {
    folder: PathBuf,
    /// The folder whose client authorities the nodes use now.
    current: PathBuf,
}

impl Identities {
    /// Returns the identities of a namespace, given by its folder in a state directory.
    pub(super) fn of(namespace: &Path) -> Self {
        Self::copied(namespace, namespace)
    }

    /// Returns the identities in an earlier `copy` of the folder `namespace`.
    pub(super) fn copied(copy: &Path, namespace: &Path) -> Self {
        Self {
            folder: copy.join("identities"),
            current: namespace.join("identities"),
        }
    }

    /// Returns the key and certificate of an identity, such as `sdk/bank`, for use by a client.
    pub(super) fn issued(&self, identity: &str) -> Arc<ClientConfig> {
        self.config(&self.pair(identity), &[])
    }

    /// Returns imitations of an agency's client certificates, for which no private key but that of `signer` is used.
    pub(super) fn forged(&self, agency: &str, signer: &str) -> Vec<Arc<ClientConfig>> {
        let signer = self.pair(signer);
        let genuine = self.pair(&format!("client-authority/{agency}")).certificate;
        let namesake = imitate(&genuine, &signer);
        let mut forged = vec![];
        for role in ["sdk", "admin"] {
            let original = self.pair(&format!("{role}/{agency}")).certificate;
            // The genuine authority's certificate is public, so the forger presents it too.
            forged.push(self.config(&imitate(&original, &namesake), &[&namesake.certificate, &genuine]));
            forged.push(self.config(&imitate(&original, &signer), &[&signer.certificate, &genuine]));
        }
        forged
    }

    fn pair(&self, identity: &str) -> Pair {
        let read = |file: &str| std::fs::read_to_string(self.folder.join(identity).join(file)).unwrap();
        Pair {
            key: PrivateKey::from_pem(KeyPurpose::Identity, &read("key.pem")).unwrap(),
            certificate: read("certificate.pem"),
        }
    }

    /// Returns the TLS configuration of a client that presents `leaf`, followed by `issuers`.
    ///
    /// An attacker has no reason to verify a node, but the test must not mistake its own refusal for the node's. The client
    /// therefore trusts every client authority that the namespace has now. It uses TLS 1.2, in which a node refuses a
    /// certificate before the handshake ends.
    #[expect(deprecated, reason = "ring stays the provider of our connections")]
    fn config(&self, leaf: &Pair, issuers: &[&String]) -> Arc<ClientConfig> {
        let der = |pem: &String| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
        let mut roots = RootCertStore::empty();
        for authority in std::fs::read_dir(self.current.join("client-authority")).unwrap() {
            let file = authority.unwrap().path().join("certificate.pem");
            roots.add(CertificateDer::from_pem_file(file).unwrap()).unwrap();
        }
        let mut chain = vec![der(&leaf.certificate)];
        chain.extend(issuers.iter().copied().map(der));
        let key = PrivateKeyDer::from_pem_slice(leaf.key.to_pem().as_bytes()).unwrap();
        let builder = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()));
        let builder = builder.with_protocol_versions(&[&rustls::version::TLS12]).unwrap();
        Arc::new(
            builder
                .with_root_certificates(roots)
                .with_client_auth_cert(chain, key)
                .unwrap(),
        )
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
