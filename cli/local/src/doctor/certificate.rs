//! Checks a node's certificate files: their validity periods, their chain of trust, and that they match the node's key.

use althing_planner::health::status::Reason;
use std::fs;
use std::path::Path;

use althing_cli::doctor::{Finding, Subject, UP};
use althing_crypto::verify_signed;
use althing_planner::pki::PrivateKey;
use althing_planner::plan::KeyPurpose;
use althing_types::NodeId;
use althing_types::config::{NetworkSecurity, parse_node_config};
use jiff::{SignedDuration, Timestamp};
use x509_parser::pem::Pem;
use x509_parser::prelude::X509Certificate;

use super::snapshot::NodeSnapshot;

/// The remaining lifetime below which `doctor` warns about a certificate, because it should have been renewed by then.
const EXPIRY_WARNING: SignedDuration = SignedDuration::from_hours(14 * 24);
/// The maximum size of a certificate or key file that `doctor` reads, in bytes.
const FILE_MAX: u64 = 1024 * 1024;

pub(super) fn examine(snapshot: &NodeSnapshot<'_>, now: Timestamp) -> Vec<Finding> {
    let folder = &snapshot.node.folder;
    let files = security(folder);
    let conf = folder.join(&files.data_path);
    let findings = examine_folder(
        snapshot.name(),
        &snapshot.node.process.node_id.to_string(),
        &conf,
        &files,
        now,
    );
    let with_command = |finding: Finding| {
        if finding.advice.is_empty() || finding.advice.contains(UP) {
            finding.fixed_by(UP)
        } else {
            finding
        }
    };
    findings.into_iter().map(with_command).collect()
}

/// Reads the paths of a node's certificates and key from the `config.ini` in `folder`. Returns the defaults if that
/// file is unreadable, because the node reports that error itself.
fn security(folder: &Path) -> NetworkSecurity {
    let file = folder.join("config.ini");
    let config = fs::read_to_string(&file).ok();
    let config = config.and_then(|text| parse_node_config(&file.display().to_string(), &text).ok());
    config.map(|config| config.security).unwrap_or_default()
}

fn examine_folder(node: &str, node_id: &str, conf: &Path, files: &NetworkSecurity, now: Timestamp) -> Vec<Finding> {
    let [certificate, trust, secret] =
        [&files.certificate, &files.chain_certificates, &files.key].map(|name| conf.join(name));
    let (bundle, trusted, key) = match (read(node, &certificate), read(node, &trust), read(node, &secret)) {
        (Ok(bundle), Ok(trusted), Ok(key)) => (bundle, trusted, key),
        (bundle, trusted, key) => {
            return [bundle.err(), trusted.err(), key.err()].into_iter().flatten().collect();
        }
    };
    let mut findings = examine_dates(node, &certificate, &bundle, now);
    findings.extend(examine_dates(node, &trust, &trusted, now));
    findings.extend(examine_chain(node, (&certificate, &bundle), (&trust, &trusted)));
    findings.extend(examine_key(node, node_id, (&certificate, &bundle), (&secret, &key)));
    findings
}

fn read(node: &str, path: &Path) -> Result<String, Finding> {
    let length = fs::metadata(path).map(|found| found.len());
    let text = match length {
        Ok(length) if length > FILE_MAX => Err(format!("it has {length} bytes; a certificate has a few thousand")),
        Ok(_) => fs::read(path)
            .map(|file| as_read(path, &file))
            .map_err(|error| error.to_string()),
        Err(error) => Err(error.to_string()),
    };
    text.map_err(|why| {
        let location = Subject::file(node, path);
        Finding::new(location, Reason::FileUnreadable, why)
    })
}

/// Converts the content of a key or certificate file to unencrypted PEM, as the node does. If that fails, returns the
/// content unchanged, so that the later checks report what is wrong with it.
fn as_read(path: &Path, file: &[u8]) -> String {
    let plain = if path.extension().is_some_and(|it| it == "key") {
        let passphrase = fs::read(path.with_added_extension(althing_key_files::PASSPHRASE)).ok();
        althing_key_files::key_pem(file, passphrase.as_deref()).map(|pem| pem.to_string())
    } else {
        althing_key_files::certificates_pem(file)
    };
    plain.unwrap_or_else(|_| String::from_utf8_lossy(file).into_owned())
}

/// Calls `visit` with each certificate in the PEM `text`, in order (for a chain, the leaf first). Returns the number of
/// certificates.
fn for_each_certificate(text: &str, mut visit: impl FnMut(&X509Certificate<'_>)) -> anyhow::Result<usize> {
    let mut count = 0;
    for pem in Pem::iter_from_buffer(text.as_bytes()) {
        let pem = pem?;
        visit(&pem.parse_x509()?);
        count += 1;
    }
    Ok(count)
}

fn examine_dates(node: &str, path: &Path, text: &str, now: Timestamp) -> Vec<Finding> {
    let location = Subject::file(node, path);
    let mut findings = Vec::new();
    let count = for_each_certificate(text, |certificate| {
        let subject = certificate.subject().to_string();
        let moment =
            |time: x509_parser::time::ASN1Time| Timestamp::from_second(time.timestamp()).unwrap_or(Timestamp::MAX);
        let from = moment(certificate.validity().not_before);
        let until = moment(certificate.validity().not_after);
        let finding = match () {
            () if now > until => Finding::new(location.clone(), Reason::CertificateExpired, format!("the certificate of {subject} has expired at {until}, and it is now {}", truncate_to_seconds(now))).advising("althing up renews what is issued on this machine; an agency certificate from elsewhere must be issued anew there"),
            () if now < from => Finding::new(location.clone(), Reason::CertificateInvalid, format!("the certificate of {subject} is not valid yet: it is valid from {from}, and it is now {}", truncate_to_seconds(now))).advising("set this machine's clock, or that of the machine that issued it"),
            () if until.duration_since(now) < EXPIRY_WARNING => Finding::new(location.clone(), Reason::CertificateExpiresSoon, format!("the certificate of {subject} expires at {until}")),
            () => return,
        };
        findings.push(finding);
    });
    match count {
        Ok(1..) => findings,
        Ok(0) => vec![
            Finding::new(location, Reason::CertificateInvalid, "the file holds no certificate")
                .advising("run althing up: it writes the file again"),
        ],
        Err(why) => vec![
            Finding::new(location, Reason::CertificateInvalid, why.to_string())
                .advising("run althing up: it writes the file again"),
        ],
    }
}

/// Removes the fractional seconds from a timestamp, to match the resolution of certificate dates.
fn truncate_to_seconds(moment: Timestamp) -> Timestamp {
    Timestamp::from_second(moment.as_second()).unwrap_or(moment)
}

/// A parsed X.509 certificate with its DER encoding, which is needed to verify its signature.
struct ParsedCertificate<'a> {
    der: &'a [u8],
    certificate: X509Certificate<'a>,
}

impl<'a> ParsedCertificate<'a> {
    fn one(pem: &'a Pem) -> Option<Self> {
        let certificate = pem.parse_x509().ok()?;
        let der = &pem.contents;
        Some(Self { der, certificate })
    }

    fn all(pems: &'a [Pem]) -> Vec<Self> {
        pems.iter().filter_map(Self::one).collect()
    }

    fn is_signed(&self, by: &Self) -> bool {
        let is_named = self.certificate.issuer() == by.certificate.subject();
        is_named && verify_signed(self.der, by.certificate.public_key().raw).is_ok()
    }
}

/// Reports a problem if the node's certificate in `bundle` does not chain to one of the `trusted` root certificates.
/// Each pair holds a file's path and its PEM text.
fn examine_chain(node: &str, (path, bundle): (&Path, &str), (trust, trusted): (&Path, &str)) -> Option<Finding> {
    let [bundle, trusted] =
        [bundle, trusted].map(|text| Pem::iter_from_buffer(text.as_bytes()).flatten().collect::<Vec<_>>());
    let certificates = ParsedCertificate::all(&bundle);
    let roots = ParsedCertificate::all(&trusted);
    if roots.is_empty() {
        // `examine_dates` has reported this.
        return None;
    }
    let mut current = certificates.first()?;
    // A certification path cannot be longer than the number of certificates in the file.
    for _ in 0..certificates.len() {
        if roots.iter().any(|root| current.is_signed(root)) {
            return None;
        }
        match certificates
            .iter()
            .find(|other| other.certificate.subject() != current.certificate.subject() && current.is_signed(other))
        {
            Some(issuer) => current = issuer,
            None => break,
        }
    }
    Some(
        Finding::new(
            Subject::file(node, path),
            Reason::CertificateInvalid,
            format!(
                "the certificate is of another chain: {} is issued by {}, which does not chain to a certificate in {}",
                current.certificate.subject(),
                current.certificate.issuer(),
                trust.display()
            ),
        )
        .advising(format!(
            "put the certificate of this chain in place (althing up writes it), or the right chain certificate into {}",
            trust.display()
        )),
    )
}

/// Checks that the node's private key is readable, matches its certificate, and corresponds to its recorded `node_id`.
/// Each pair holds a file's path and its PEM text.
fn examine_key(node: &str, node_id: &str, (path, bundle): (&Path, &str), (secret, key): (&Path, &str)) -> Vec<Finding> {
    let location = |file: &Path| Subject::file(node, file);
    let file = |path: &Path| path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let mut findings = Vec::new();
    let key_id = match PrivateKey::from_pem(KeyPurpose::Identity, key) {
        Ok(key) => key
            .public()
            .node_id()
            .as_ref()
            .map(NodeId::to_string)
            .unwrap_or_default(),
        Err(error) => {
            return vec![
                Finding::new(location(secret), Reason::KeyUnreadable, error.to_string()).advising(format!(
                    "restore {}: althing up copies it from the state directory's folder identities/",
                    file(secret)
                )),
            ];
        }
    };
    let mut leaf_id = None;
    let _ = for_each_certificate(bundle, |certificate| {
        let point = certificate.public_key().subject_public_key.data.as_ref();
        leaf_id.get_or_insert_with(|| hex(point.get(1..).unwrap_or_default()));
    });
    if leaf_id.as_ref().is_some_and(|leaf| *leaf != key_id) {
        findings.push(Finding::new(location(path), Reason::KeyMismatch, format!(
                "the key does not match the certificate: {} belongs to the nodeID {}…, but {} to {}…",
                file(secret),
                short(&key_id),
                file(path),
                short(leaf_id.as_deref().unwrap_or_default())
            )).advising("use the key and the certificate of the same node: althing up copies both from the state directory's folder identities/"));
    }
    if key_id != node_id {
        findings.push(Finding::new(location(secret), Reason::KeyMismatch, format!(
                "the key is another node's: the groups know this node as {}…, but the key belongs to the nodeID {}…",
                short(node_id),
                short(&key_id)
            )).advising("restore the node's own key; with a new key it is a new node, which must be voted into its groups"));
    }
    findings
}

fn hex(bytes: &[u8]) -> String {
    alloy_primitives::hex::encode(bytes)
}

fn short(id: &str) -> &str {
    id.get(..8).unwrap_or(id)
}

#[cfg(test)]
mod tests {
    use althing_planner::name::{ConsortiumName, NodeName};
    use althing_planner::pki::{IssuerMaterial, Profile, Role, issue};
    use althing_planner::plan::{CertificateOrder, Identity, IssueReason, KeyKind};
    use althing_types::config::{NodeConfig, render_node_config};
    use althing_types::genesis::Cryptography;

    use super::*;

    const EDITIONS: [Cryptography; 2] = [Cryptography::Standard, Cryptography::Sm];

    /// One node of an edition.
    struct Folder {
        conf: tempfile::TempDir,
        files: NetworkSecurity,
        node_id: String,
    }

    fn key(edition: Cryptography, seed: u8) -> PrivateKey {
        let kind = KeyKind::new(KeyPurpose::Identity, edition);
        PrivateKey::generate(kind, &mut |bytes| bytes.fill(seed)).unwrap()
    }

    fn moment(year: i32) -> Timestamp {
        format!("{year}-01-01T00:00:00Z").parse().unwrap()
    }

    fn order(subject: Identity, role: Role, name: &str, (from, until): (i32, i32)) -> CertificateOrder {
        CertificateOrder {
            subject,
            issuer: Identity::first_chain_ca(ConsortiumName::new("trade").unwrap()),
            profile: Profile {
                role,
                organization: "trade".to_owned(),
                governance_account: None,
            },
            common_name: name.to_owned(),
            not_before: moment(from),
            not_after: moment(until),
            dns_names: vec![],
            request: None,
            reason: IssueReason::First,
        }
    }

    /// The chain certificate of this name over this key.
    fn chain(of: &str, key: &PrivateKey) -> String {
        let identity = Identity::first_chain_ca(ConsortiumName::new("trade").unwrap());
        let itself = IssuerMaterial { key, certificate: None };
        let order = order(identity, Role::Chain, of, (2020, 2040));
        issue(&order, &key.public(), &itself, &mut |bytes| bytes.fill(3)).unwrap()
    }

    fn folder(edition: Cryptography, trust: &str, years: (i32, i32)) -> Folder {
        let ca = key(edition, 1);
        let key = key(edition, 2);
        let issuer = chain("chain", &ca);
        let material = IssuerMaterial {
            key: &ca,
            certificate: Some(&issuer),
        };
        let node = Identity::Node(NodeName::new("node-0").unwrap());
        let order = order(node, Role::Node, "node-0", years);
        let leaf = issue(&order, &key.public(), &material, &mut |bytes| bytes.fill(4)).unwrap();
        let trusted = if trust == "chain" {
            issuer
        } else {
            chain(trust, &self::key(edition, 9))
        };
        let conf = tempfile::tempdir().unwrap();
        let files = NetworkSecurity::of(edition);
        for (file, text) in [
            (&files.chain_certificates, &trusted),
            (&files.certificate, &leaf),
            (&files.key, &*key.to_pem()),
        ] {
            fs::write(conf.path().join(file), text).unwrap();
        }
        let node_id = key.public().node_id().unwrap().to_string();
        Folder { conf, files, node_id }
    }

    fn symptoms(folder: &Folder) -> Vec<String> {
        let now: Timestamp = "2026-06-01T00:00:00Z".parse().unwrap();
        let findings = examine_folder("node-0", &folder.node_id, folder.conf.path(), &folder.files, now);
        // Several faults share a reason, and the cause then begins with the fault.
        let fault = |finding: Finding| match finding.reason {
            Reason::FileUnreadable | Reason::KeyUnreadable => finding.what.to_owned(),
            _ => finding.why.split(": ").next().unwrap().to_owned(),
        };
        findings.into_iter().map(fault).collect()
    }

    #[test]
    fn nothing_is_said_about_a_sound_node() {
        for edition in EDITIONS {
            assert_eq!(symptoms(&folder(edition, "chain", (2026, 2030))), [] as [String; 0]);
        }
    }

    #[test]
    fn an_expired_certificate_and_one_of_tomorrow_are_told_apart() {
        for edition in EDITIONS {
            let [expired] = &symptoms(&folder(edition, "chain", (2020, 2021)))[..] else {
                panic!("one thing is wrong")
            };
            assert!(
                expired.contains("CN=node-0") && expired.contains("has expired"),
                "{expired}"
            );
            let [early] = &symptoms(&folder(edition, "chain", (2027, 2030)))[..] else {
                panic!("one thing is wrong")
            };
            assert!(
                early.contains("CN=node-0") && early.ends_with("is not valid yet"),
                "{early}"
            );
        }
    }

    #[test]
    fn foreign_certificate_is_reported_when_chain_names_match() {
        for edition in EDITIONS {
            assert_eq!(
                symptoms(&folder(edition, "other", (2026, 2030))),
                ["the certificate is of another chain"]
            );
            let same_name = folder(edition, "chain", (2026, 2030));
            let trust = same_name.conf.path().join(&same_name.files.chain_certificates);
            fs::write(trust, chain("chain", &key(edition, 9))).unwrap();
            assert_eq!(symptoms(&same_name), ["the certificate is of another chain"]);
        }
    }

    #[test]
    fn a_key_that_does_not_match_is_named() {
        for edition in EDITIONS {
            let folder = folder(edition, "chain", (2026, 2030));
            let file = folder.conf.path().join(&folder.files.key);
            fs::write(&file, &*key(edition, 9).to_pem()).unwrap();
            assert_eq!(
                symptoms(&folder),
                ["the key does not match the certificate", "the key is another node's"]
            );
            fs::write(&file, "no key").unwrap();
            assert_eq!(symptoms(&folder), ["the key cannot be read"]);
            fs::remove_file(&file).unwrap();
            assert_eq!(symptoms(&folder), ["the file cannot be read"]);
        }
    }

    #[test]
    fn the_files_are_those_that_config_ini_names() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(security(folder.path()), NetworkSecurity::default());
        let mut config = NodeConfig::default();
        config.chain.cryptography = Cryptography::Sm;
        config.security = NetworkSecurity::of(Cryptography::Sm);
        fs::write(folder.path().join("config.ini"), render_node_config(&config).unwrap()).unwrap();
        assert_eq!(security(folder.path()), config.security);
    }
}
