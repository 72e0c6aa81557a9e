//! Verifies the certificate chains of peers and clients. The same code serves both sides of a handshake, the check of
//! this node's own certificate, and reloads.
//!
//! The functions use no I/O and no clock. They take the certificates, the trusted roots, the lists and a time, and
//! return an identity or a refusal.

use std::collections::BTreeSet;

use althing_crypto::certificate::SM2_WITH_SM3;
use althing_crypto::{CertifiedKey, Curve, is_signature_in_der, verify_signed};
use althing_types::config::Blacklist;
use althing_types::{Address, AgencyKeyHash, GOVERNANCE_URI, NodeId};
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls::pki_types::{CertificateDer, TrustAnchor, UnixTime};
use time::OffsetDateTime;
use webpki::{EndEntityCert, KeyUsage, VerifiedPath};
use x509_parser::der_parser::oid::Oid;
use x509_parser::oid_registry::OID_SIG_ECDSA_WITH_SHA256;
use x509_parser::prelude::{FromDer as _, GeneralName, X509Certificate, X509Name};

use crate::api::PeerIdentity;
use crate::lists::{Lists, Serial};
use crate::refusal::{Direction, Refusal, RefusalReason};
use crate::trust::TrustSet;

/// The maximum number of certificates in a presented chain.
const MAX_CHAIN: usize = 8;

/// The maximum size of one certificate, in bytes.
pub(crate) const MAX_CERTIFICATE_BYTES: usize = 16 << 10;

/// The maximum number of characters in a certificate's common name (`ub-common-name` in RFC 5280).
const MAX_NAME_CHARS: usize = 64;

/// Verifies a node's certificate chain (leaf first, as in TLS) and returns the node's identity.
///
/// The checks are, in order:
///
/// 1. The leaf can be parsed and is not a CA certificate.
/// 2. A path leads to a trusted root. Every certificate on it is valid at `unix_time`, permits this extended key usage,
///    and is signed with an algorithm of the roots' edition (RFC 5280 section 6, checked by webpki).
/// 3. The leaf suits a node: it has `digitalSignature`, any extended key usage allows both client and server, and its
///    key is on the edition's curve.
/// 4. Nothing on the path is on the blacklist, except for entries that wait until this sealer is voted out.
/// 5. The node is on the whitelist, if there is one.
///
/// Names in certificates are not compared with host names, because the key is the identity. The lists come last because
/// a certificate can claim any name until its path is verified.
///
/// # Errors
///
/// Returns the refusal from the first check that fails.
pub fn verify_peer(
    chain: &[CertificateDer<'_>],
    roots: &TrustSet,
    lists: &Lists,
    unix_time: u64,
    direction: Direction,
) -> Result<PeerIdentity, Refusal> {
    verify_as_of(chain, roots, lists, unix_time, unix_time, direction)
}

/// Verifies a node's certificate chain like [`verify_peer`], but checks the chain's validity periods at `presented_at`
/// and those of the roots at `now`. A root that has been renewed since would not be valid at the earlier time.
pub(crate) fn verify_as_of(
    chain: &[CertificateDer<'_>],
    roots: &TrustSet,
    lists: &Lists,
    now: u64,
    presented_at: u64,
    direction: Direction,
) -> Result<PeerIdentity, Refusal> {
    let (leaf_der, rest) = split_chain(chain)?;
    let leaf = parse(leaf_der)?;
    let named = |refusal: Refusal| match key_of(&leaf) {
        Some(key) => refusal.of(NodeId::new(key.point)),
        None => refusal,
    };
    check_leaf_is_no_ca(&leaf).map_err(named)?;
    let path = check_path(leaf_der, &leaf, rest, roots, (now, presented_at), direction).map_err(named)?;
    check_leaf_usage(&leaf).map_err(named)?;
    let node_id = node_id_of(&leaf, roots.edition.curve).map_err(named)?;
    let identity = PeerIdentity {
        node_id,
        agency: path.agency.clone(),
        name: common_name(leaf.subject()).map_err(named)?,
        serial: Serial::new(leaf.raw_serial()),
        not_after: u64::try_from(leaf.validity().not_after.timestamp()).unwrap_or(0),
        issuer: path.issuer,
        agency_key: path.agency_key,
    };
    check_lists(&identity, &path, lists).map_err(named)?;
    Ok(identity)
}

/// The identity of a JSON-RPC client, taken from its verified certificate. Unlike a node's, the certificate may have
/// any key type and needs to allow only client authentication.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientIdentity {
    /// The common name in the client's certificate.
    pub name: String,
    /// The hash of the client's public key.
    pub key: AgencyKeyHash,
    /// The client's public key in the format of a nodeID, or `None` if it is neither a P-256 nor an SM2 key.
    pub public_key: Option<NodeId>,
}

/// Verifies a client's certificate chain (leaf first) and returns the client's identity.
///
/// Unlike [`verify_peer`], this accepts any key type, requires only the client authentication usage, and applies no
/// lists. The caller must check that the key is one that the node's agency accepts.
///
/// # Errors
///
/// Fails if the chain is malformed or has no valid path to a trusted root, or if the leaf is a CA certificate.
pub fn verify_client(
    chain: &[CertificateDer<'_>],
    roots: &TrustSet,
    unix_time: u64,
) -> Result<ClientIdentity, Refusal> {
    let (leaf_der, rest) = split_chain(chain)?;
    let leaf = parse(leaf_der)?;
    check_leaf_is_no_ca(&leaf)?;
    check_path(leaf_der, &leaf, rest, roots, (unix_time, unix_time), Direction::Inbound)?;
    Ok(ClientIdentity {
        name: common_name(leaf.subject())?,
        key: key_hash(&leaf),
        public_key: key_of(&leaf).map(|key| NodeId::new(key.point)),
    })
}

/// Returns a certificate's expiry time in seconds since the Unix epoch, or 0 if the certificate cannot be parsed.
pub fn not_after(certificate: &CertificateDer<'_>) -> u64 {
    let read = parse(certificate).map(|certificate| certificate.validity().not_after.timestamp());
    read.map_or(0, |end| u64::try_from(end).unwrap_or(0))
}

fn split_chain<'c, 'd>(
    chain: &'c [CertificateDer<'d>],
) -> Result<(&'c CertificateDer<'d>, &'c [CertificateDer<'d>]), Refusal> {
    let malformed = |detail: String| Refusal::new(RefusalReason::Malformed, detail);
    if chain.len() > MAX_CHAIN {
        return Err(malformed(format!(
            "a chain of {} certificates, accepted are {MAX_CHAIN}",
            chain.len()
        )));
    }
    if let Some(long) = chain.iter().find(|der| der.len() > MAX_CERTIFICATE_BYTES) {
        return Err(malformed(format!(
            "a certificate of {} bytes, accepted are {MAX_CERTIFICATE_BYTES}",
            long.len()
        )));
    }
    chain
        .split_first()
        .ok_or_else(|| malformed("no certificate presented".to_owned()))
}

pub(crate) fn parse<'d>(der: &'d CertificateDer<'_>) -> Result<X509Certificate<'d>, Refusal> {
    match X509Certificate::from_der(der) {
        Ok(([], certificate)) => Ok(certificate),
        Ok((rest, _)) => Err(Refusal::new(
            RefusalReason::Malformed,
            format!("{} bytes after the certificate", rest.len()),
        )),
        Err(error) => Err(Refusal::new(
            RefusalReason::Malformed,
            format!("not an X.509 certificate ({error})"),
        )),
    }
}

/// The attributes of a CA certificate that a blacklist can name.
pub(crate) struct Issuer {
    key: AgencyKeyHash,
    /// The governance accounts that the certificate names. The registrar can sign any account, so they are only used to
    /// refuse, never to grant.
    accounts: Vec<Address>,
}

impl Issuer {
    pub(crate) fn of(certificate: &X509Certificate<'_>) -> Self {
        let extension = certificate.subject_alternative_name().ok().flatten();
        let names = extension.iter().flat_map(|it| &it.value.general_names);
        let accounts = names.filter_map(|name| match name {
            GeneralName::URI(uri) => uri.strip_prefix(GOVERNANCE_URI)?.parse::<Address>().ok(),
            _ => None,
        });
        Self {
            key: key_hash(certificate),
            accounts: accounts.collect(),
        }
    }

    /// Returns whether this agency certificate may belong to a blacklisted account without naming it. An outside
    /// certificate authority can omit the account, and nobody keeps a list of an agency's earlier keys. Only the entries
    /// for whose text `applies` returns true are considered.
    pub(crate) fn is_unattributed(&self, blacklist: &Blacklist, applies: impl Fn(&str) -> bool) -> bool {
        let mut listed = blacklist.accounts.iter().map(|it| format!("{it:#x}"));
        self.accounts.is_empty() && !blacklist.known_keys.contains(&self.key) && listed.any(|it| applies(it.as_str()))
    }
}

/// Describes the blacklist's entry that covers `issuer`, if there is one for whose text `applies` returns true.
pub(crate) fn refused_issuer(issuer: &Issuer, blacklist: &Blacklist, applies: impl Fn(&str) -> bool) -> Option<String> {
    if blacklist.key_hashes.contains(&issuer.key) && applies(&issuer.key.to_string()) {
        return Some(format!("the key {}", issuer.key));
    }
    let listed = issuer.accounts.iter().filter(|it| blacklist.accounts.contains(*it));
    let account = listed.map(|it| format!("{it:#x}")).find(|it| applies(it.as_str()))?;
    Some(format!("the account {account}"))
}

/// The details of a verified certificate's issuers that are needed to identify its agency and to apply the blacklist.
struct IssuerPath {
    /// The common name of the certificate directly below the root, or of the root if it issued the leaf itself.
    agency: String,
    /// The key of the certificate that `agency` names.
    agency_key: AgencyKeyHash,
    /// The intermediate certificates, from the leaf's issuer towards the root.
    above: Vec<Issuer>,
    /// The SHA-256 hash of the certificate that issued the leaf, or `None` if a root issued it directly.
    issuer: Option<[u8; 32]>,
}

/// Finds a certification path from the leaf to a root that is valid at `now`, using certificates that are valid at
/// `time`. If there is none, the refusal gives the precise reason.
fn check_path(
    leaf_der: &CertificateDer<'_>,
    leaf: &X509Certificate<'_>,
    rest: &[CertificateDer<'_>],
    roots: &TrustSet,
    (now, time): (u64, u64),
    direction: Direction,
) -> Result<IssuerPath, Refusal> {
    let end_entity = EndEntityCert::try_from(leaf_der).map_err(|error| refuse_path(&error, leaf_der, leaf))?;
    let rest = &first_of_each_subject(rest);
    let valid = roots.anchors_at(now);
    let algorithms = roots.edition.algorithms();
    match build_path(&end_entity, rest, &valid, algorithms, time, direction) {
        Ok(path) => read_path(&path, roots, now),
        Err(error) => {
            // webpki ignores the dates of trust anchors, so invalid roots were filtered out. Retry with all roots to
            // report when that was the cause.
            let all: Vec<_> = roots.roots.iter().map(|root| root.anchor.clone()).collect();
            let outdated = if all.len() == valid.len() {
                None
            } else {
                build_path(&end_entity, rest, &all, algorithms, time, direction).ok()
            };
            match outdated.and_then(|path| roots.root_of(path.anchor(), now)) {
                Some(root) => Err(refuse_dates(&root.name, root.not_before, root.not_after, now)),
                None => Err(refuse_path(&error, leaf_der, leaf)),
            }
        }
    }
}

/// Keeps only the first certificate for each subject name, so that every certificate has one possible issuer.
///
/// This prevents a denial of service: webpki tries every order of the certificates with one name before it checks a
/// signature. Seven such certificates, which anybody can create, take seconds.
fn first_of_each_subject<'c>(certificates: &'c [CertificateDer<'_>]) -> Vec<CertificateDer<'c>> {
    let mut subjects = BTreeSet::new();
    // A certificate that webpki cannot parse is on no path. It is kept so that its error is reported.
    let is_first = |der: &&CertificateDer<'_>| {
        EndEntityCert::try_from(*der).map_or(true, |certificate| subjects.insert(certificate.subject().to_vec()))
    };
    let first = certificates.iter().filter(is_first);
    first.map(|der| CertificateDer::from(der.as_ref())).collect()
}

fn build_path<'p>(
    end_entity: &'p EndEntityCert<'p>,
    rest: &'p [CertificateDer<'p>],
    anchors: &'p [TrustAnchor<'p>],
    algorithms: &WebPkiSupportedAlgorithms,
    time: u64,
    direction: Direction,
) -> Result<VerifiedPath<'p>, webpki::Error> {
    let usage = match direction {
        Direction::Inbound => KeyUsage::client_auth(),
        Direction::Outbound => KeyUsage::server_auth(),
    };
    let time = UnixTime::since_unix_epoch(std::time::Duration::from_secs(time));
    end_entity.verify_for_usage(algorithms.all, anchors, rest, time, usage, None, None)
}

fn read_path(path: &VerifiedPath<'_>, roots: &TrustSet, time: u64) -> Result<IssuerPath, Refusal> {
    let mut above = Vec::new();
    let mut issuer = None;
    let mut agency = roots
        .root_of(path.anchor(), time)
        .map(|root| (root.name.clone(), root.key_hash));
    for certificate in path.intermediate_certificates() {
        let der = certificate.der();
        let parsed = parse(&der)?;
        let signs = parsed
            .key_usage()
            .map_err(malformed_extension)?
            .is_none_or(|usage| usage.value.key_cert_sign());
        if !signs {
            let detail = format!(
                "the issuer {:?} has a keyUsage without keyCertSign",
                parsed.subject().to_string()
            );
            return Err(Refusal::new(RefusalReason::WrongUsage, detail));
        }
        let key = key_hash(&parsed);
        above.push(Issuer::of(&parsed));
        issuer.get_or_insert_with(|| sha256(&der));
        agency = Some((common_name(parsed.subject())?, key));
    }
    let (agency, agency_key) = agency.ok_or_else(|| {
        Refusal::new(
            RefusalReason::ForeignChain,
            "the certificate was not issued under any of this node's chain certificates".to_owned(),
        )
    })?;
    Ok(IssuerPath {
        agency,
        agency_key,
        above,
        issuer,
    })
}

/// Returns the hash that identifies the key of a certificate.
pub(crate) fn key_hash(certificate: &X509Certificate<'_>) -> AgencyKeyHash {
    AgencyKeyHash(sha256(&certificate.public_key().subject_public_key.data))
}

fn sha256(bytes: &[u8]) -> [u8; 32] {
    let mut hash = [0; 32];
    hash.copy_from_slice(ring::digest::digest(&ring::digest::SHA256, bytes).as_ref());
    hash
}

/// Formats a Unix time in seconds as an RFC 3339 timestamp.
fn format_time(seconds: u64) -> String {
    let known = i64::try_from(seconds).ok().map(OffsetDateTime::from_unix_timestamp);
    let Some(Ok(at)) = known else {
        return format!("{seconds} s after 1970");
    };
    let (year, month, day) = at.to_calendar_date();
    let (hour, minute, second) = at.to_hms();
    let month = u8::from(month);
    format!("{year:04}-{month:02}-{day:02}T{hour:02}:{minute:02}:{second:02}Z")
}

fn refuse_dates(name: &str, not_before: i64, not_after: i64, time: u64) -> Refusal {
    if i64::try_from(time).is_ok_and(|time| time < not_before) {
        let detail = format!(
            "{name:?} is valid from {}, now is {}",
            format_time(u64::try_from(not_before).unwrap_or(0)),
            format_time(time)
        );
        return Refusal::new(RefusalReason::NotYetValid, detail);
    }
    let detail = format!(
        "{name:?} was valid until {}, now is {}",
        format_time(u64::try_from(not_after).unwrap_or(0)),
        format_time(time)
    );
    Refusal::new(RefusalReason::Expired, detail)
}

fn refuse_path(error: &webpki::Error, leaf_der: &CertificateDer<'_>, leaf: &X509Certificate<'_>) -> Refusal {
    use webpki::Error as E;
    let subject = leaf.subject().to_string();
    match error {
        E::CertExpired { time, not_after } => {
            let detail = format!(
                "the certificate of {subject:?} or one above it was valid until {}, now is {}",
                format_time(not_after.as_secs()),
                format_time(time.as_secs())
            );
            Refusal::new(RefusalReason::Expired, detail)
        }
        E::CertNotValidYet { time, not_before } => {
            let detail = format!(
                "the certificate of {subject:?} or one above it is valid from {}, now is {}",
                format_time(not_before.as_secs()),
                format_time(time.as_secs())
            );
            Refusal::new(RefusalReason::NotYetValid, detail)
        }
        E::CaUsedAsEndEntity | E::EndEntityUsedAsCa | E::RequiredEkuNotFoundContext(_) | E::EmptyEkuExtension => {
            Refusal::new(
                RefusalReason::WrongUsage,
                format!("the certificate of {subject:?}: {error}"),
            )
        }
        E::PathLenConstraintViolated | E::NameConstraintViolation | E::UnsupportedCriticalExtension => Refusal::new(
            RefusalReason::WrongUsage,
            format!("the certificate of {subject:?}: {error}"),
        ),
        E::UnknownIssuer | E::InvalidSignatureForPublicKey if is_self_signed(leaf_der, leaf) => {
            let detail = format!("{subject:?} is self-signed and is not one of this node's chain certificates");
            Refusal::new(RefusalReason::SelfSigned, detail)
        }
        E::BadDer
        | E::BadDerTime
        | E::TrailingData(_)
        | E::MalformedExtensions
        | E::ExtensionValueInvalid
        | E::UnsupportedCertVersion
        | E::InvalidSerialNumber
        | E::InvalidCertValidity => Refusal::new(
            RefusalReason::Malformed,
            format!("the certificate of {subject:?}: {error}"),
        ),
        E::InvalidSignatureForPublicKey if has_broken_signature(leaf) => Refusal::new(
            RefusalReason::MalformedSignature,
            format!("the signature of the certificate of {subject:?} is not a DER-encoded pair (r, s)"),
        ),
        E::UnsupportedSignatureAlgorithmContext(_) | E::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
            let detail = format!(
                "the certificate of {subject:?} or one above it is signed with an algorithm that this edition does not have ({error})"
            );
            Refusal::new(RefusalReason::UnsupportedAlgorithm, detail)
        }
        _ => {
            let issuer = leaf.issuer().to_string();
            let detail =
                format!("{subject:?}, issued by {issuer:?}, leads to none of our chain certificates ({error})");
            Refusal::new(RefusalReason::ForeignChain, detail)
        }
    }
}

fn is_self_signed(leaf_der: &CertificateDer<'_>, leaf: &X509Certificate<'_>) -> bool {
    leaf.subject().as_raw() == leaf.issuer().as_raw() && verify_signed(leaf_der, leaf.public_key().raw).is_ok()
}

/// Returns whether the certificate has an ECDSA or SM2 signature that is not a valid DER encoding of the integers r and
/// s.
fn has_broken_signature(leaf: &X509Certificate<'_>) -> bool {
    let is_on_a_curve = |name: &Oid<'_>| *name == SM2_WITH_SM3 || *name == OID_SIG_ECDSA_WITH_SHA256;
    is_on_a_curve(&leaf.signature_algorithm.algorithm) && !is_signature_in_der(&leaf.signature_value.data)
}

fn malformed_extension(error: impl std::fmt::Display) -> Refusal {
    Refusal::new(
        RefusalReason::Malformed,
        format!("a certificate extension cannot be read ({error})"),
    )
}

fn check_leaf_is_no_ca(leaf: &X509Certificate<'_>) -> Result<(), Refusal> {
    let ca = leaf
        .basic_constraints()
        .map_err(malformed_extension)?
        .is_some_and(|extension| extension.value.ca);
    if ca {
        let detail = format!(
            "{:?} is the certificate of a CA, accepted is a node's (CA:FALSE)",
            leaf.subject().to_string()
        );
        return Err(Refusal::new(RefusalReason::WrongUsage, detail));
    }
    Ok(())
}

/// Checks that a certificate's key usages suit a node. It needs `digitalSignature`, and any extended key usage must
/// allow both server and client authentication.
///
/// This prevents a certificate that an agency has issued for another purpose from being used as a node's.
fn check_leaf_usage(leaf: &X509Certificate<'_>) -> Result<(), Refusal> {
    let wrong = |what: &str| {
        let detail = format!("the certificate of {:?} has {what}", leaf.subject().to_string());
        Err(Refusal::new(RefusalReason::WrongUsage, detail))
    };
    let usage = leaf.key_usage().map_err(malformed_extension)?;
    if usage.is_none_or(|usage| !usage.value.digital_signature()) {
        return wrong("no keyUsage with digitalSignature");
    }
    let extended = leaf.extended_key_usage().map_err(malformed_extension)?;
    if extended.is_some_and(|usage| !(usage.value.any || usage.value.server_auth && usage.value.client_auth)) {
        return wrong("an extendedKeyUsage without both serverAuth and clientAuth, as a node's has");
    }
    Ok(())
}

/// Returns the certificate's public key if it is a valid P-256 or SM2 key.
fn key_of(leaf: &X509Certificate<'_>) -> Option<CertifiedKey> {
    CertifiedKey::read(leaf.public_key().raw)
}

/// Returns the nodeID of a certificate: the coordinates X‖Y of its public key. Fails unless the key is an uncompressed
/// point on `curve`.
pub(crate) fn node_id_of(leaf: &X509Certificate<'_>, curve: Curve) -> Result<NodeId, Refusal> {
    let subject = leaf.subject().to_string();
    let found = key_of(leaf);
    let refuse = |reason, what: String| Refusal::new(reason, format!("the key of {subject:?} {what}"));
    match (found, Curve::named_in(leaf.public_key().raw)) {
        (Some(key), _) if key.curve == curve => Ok(NodeId::new(key.point)),
        (_, Some(other)) if other != curve => Err(refuse(
            RefusalReason::OtherCurve,
            format!("is on the curve {other}, that of another edition; the nodes of this edition have keys on {curve}"),
        )),
        (_, Some(_)) => Err(refuse(
            RefusalReason::KeyOffCurve,
            format!("is not an uncompressed point of the curve {curve}"),
        )),
        _ => Err(refuse(
            RefusalReason::WrongUsage,
            format!("is not an uncompressed {curve} key"),
        )),
    }
}

/// Returns the common name of a distinguished name. Fails unless there is exactly one, and it is printable and of
/// bounded length, so that permissions and logs can rely on it.
pub(crate) fn common_name(name: &X509Name<'_>) -> Result<String, Refusal> {
    let malformed = |detail: String| Refusal::new(RefusalReason::Malformed, detail);
    let mut names = name.iter_common_name();
    let (Some(only), None) = (names.next(), names.next()) else {
        return Err(malformed(format!(
            "{:?} has no common name, or several",
            name.to_string()
        )));
    };
    let text = only
        .as_str()
        .map_err(|error| malformed(format!("a common name cannot be read ({error})")))?;
    if text.is_empty() || text.chars().count() > MAX_NAME_CHARS || text.chars().any(char::is_control) {
        return Err(malformed(format!(
            "the common name {text:?} is empty, over {MAX_NAME_CHARS} long or not printable"
        )));
    }
    Ok(text.to_owned())
}

/// Fails if the blacklist covers a node or its issuers. A sealer is refused only for an entry that no longer waits.
fn check_blacklist(node_id: &NodeId, path: &IssuerPath, blacklist: &Blacklist) -> Result<(), Refusal> {
    let is_spared = blacklist.sealers.contains(node_id);
    let blacklisted = |detail: String| Err(Refusal::new(RefusalReason::Blacklisted, detail));
    let applies = |entry: &str| !(is_spared && blacklist.waiting.contains(entry));
    if blacklist.node_ids.contains(node_id) && applies(&node_id.to_string()) {
        return blacklisted(format!("nodeID {node_id} is on the blacklist"));
    }
    // A root that issues certificates itself is their agency.
    let agency = Issuer {
        key: path.agency_key,
        accounts: vec![],
    };
    let mut issuers = path.above.iter().chain([&agency]);
    if let Some(entry) = issuers.find_map(|issuer| refused_issuer(issuer, blacklist, applies)) {
        return blacklisted(format!("{entry} of agency {:?} is on the blacklist", path.agency));
    }
    let is_known = is_spared && blacklist.known_sealers.contains(node_id);
    // Only the certificate that the root has signed counts, because an agency can write any account below that.
    let below_root = path.above.last();
    if !is_known && below_root.is_some_and(|it| it.is_unattributed(blacklist, applies)) {
        return blacklisted(format!(
            "the certificate of agency {:?} names no governance account and has an unknown key, so it may belong to an agency on the \
             blacklist; if it does not, add or update its Agency manifest",
            path.agency
        ));
    }
    Ok(())
}

fn check_lists(identity: &PeerIdentity, path: &IssuerPath, lists: &Lists) -> Result<(), Refusal> {
    check_blacklist(&identity.node_id, path, &lists.blacklist)?;
    if !lists.whitelist.is_empty() && !lists.whitelist.contains(&identity.node_id) {
        let detail = format!(
            "nodeID {} is not among the {} nodeIDs of the whitelist",
            identity.node_id,
            lists.whitelist.len()
        );
        return Err(Refusal::new(RefusalReason::NotWhitelisted, detail));
    }
    Ok(())
}
