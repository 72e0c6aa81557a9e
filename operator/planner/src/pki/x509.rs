//! Encodes the names, extensions and dates of certificates and signing requests. Their order and criticality are the
//! same in both cryptographic editions, which differ only in keys and signatures.

use std::net::IpAddr;
use std::time::Duration;

use jiff::Timestamp;
use ring::digest::{SHA256, digest};
use x509_cert::attr::AttributeTypeAndValue;
use x509_cert::builder::Result;
use x509_cert::builder::profile::BuilderProfile;
use x509_cert::certificate::TbsCertificate;
use x509_cert::der::asn1::{Any, Ia5String, ObjectIdentifier, OctetString};
use x509_cert::der::flagset::FlagSet;
use x509_cert::der::oid::db::rfc4519::{COMMON_NAME, ORGANIZATION_NAME, ORGANIZATIONAL_UNIT_NAME};
use x509_cert::der::oid::db::rfc5280::{ID_KP_CLIENT_AUTH, ID_KP_SERVER_AUTH};
use x509_cert::der::pem::LineEnding;
use x509_cert::der::{self, DateTime, Decode, Encode, EncodePem, Tag};
use x509_cert::ext::pkix::name::GeneralName;
use x509_cert::ext::pkix::{
    AuthorityKeyIdentifier, BasicConstraints, ExtendedKeyUsage, KeyUsage, KeyUsages, SubjectAltName,
    SubjectKeyIdentifier,
};
use x509_cert::ext::{Extension, ToExtension};
use x509_cert::name::{Name, RdnSequence, RelativeDistinguishedName};
use x509_cert::spki::SubjectPublicKeyInfoRef;
use x509_cert::time::Time;

use super::profile::{Profile, Role};

/// The length of an X.509 key identifier, in bytes (RFC 7093, method 1).
const KEY_IDENTIFIER_BYTES: usize = 20;

/// Builds a distinguished name with three separate components: common name, organisation and organisational unit.
pub(super) fn name(profile: &Profile, common_name: &str) -> der::Result<Name> {
    let parts = [
        (COMMON_NAME, common_name),
        (ORGANIZATION_NAME, profile.organization.as_str()),
        (ORGANIZATIONAL_UNIT_NAME, profile.role.as_str()),
    ];
    let mut sequence = RdnSequence::default();
    for (oid, text) in parts {
        let value = Any::new(Tag::Utf8String, text.as_bytes())?;
        let mut part = RelativeDistinguishedName::default();
        part.insert(AttributeTypeAndValue { oid, value })?;
        sequence.push(part);
    }
    Name::from_der(&sequence.to_der()?)
}

/// Converts a timestamp to an X.509 time. Returns `None` before 1970 or after the year 9999.
pub(super) fn moment(at: Timestamp) -> Option<Time> {
    let seconds = u64::try_from(at.as_second()).ok()?;
    DateTime::from_unix_duration(Duration::from_secs(seconds))
        .ok()
        .map(Time::from)
}

/// Computes a key identifier: the first 20 bytes of the SHA-256 hash of the key's `SubjectPublicKeyInfo`.
pub(super) fn key_identifier(key: SubjectPublicKeyInfoRef<'_>) -> der::Result<OctetString> {
    let hash = digest(&SHA256, &key.to_der()?);
    OctetString::new(hash.as_ref().get(..KEY_IDENTIFIER_BYTES).unwrap_or_default())
}

/// The fields shared by certificates and requests, other than name and key.
pub(super) struct Contents<'a> {
    pub(super) profile: &'a Profile,
    pub(super) dns_names: &'a [String],
}

impl Contents<'_> {
    /// Returns the subject alternative name extension with the host names and the governance account, or `None` if
    /// there are none.
    fn names(&self) -> der::Result<Option<Extension>> {
        let names = self.alternative_names()?;
        let is_given = !names.is_empty();
        is_given.then(|| extension(false, &SubjectAltName(names))).transpose()
    }

    /// Returns the subject alternative name extension with `uri` as a further name.
    pub(super) fn names_with_uri(&self, uri: &str) -> der::Result<Extension> {
        let mut names = self.alternative_names()?;
        names.push(GeneralName::UniformResourceIdentifier(Ia5String::new(uri)?));
        extension(false, &SubjectAltName(names))
    }

    /// Returns the key usage extension, marked critical.
    pub(super) fn usage(&self) -> der::Result<Extension> {
        extension(true, &KeyUsage(self.key_usages()))
    }

    /// Returns the extended key usage extension (TLS server, client or both), or `None` for a certificate authority.
    fn side(&self) -> der::Result<Option<Extension>> {
        let sides = self.extended_usages();
        let is_given = !sides.is_empty();
        is_given.then(|| extension(false, &ExtendedKeyUsage(sides))).transpose()
    }

    /// Returns the basic constraints extension, which states whether the subject is a certificate authority and limits
    /// its path length.
    pub(super) fn constraints(&self) -> der::Result<Extension> {
        let path_len_constraint = match self.profile.role {
            Role::Chain => Some(1),
            Role::Agency | Role::ClientAuthority => Some(0),
            Role::Node | Role::Listener | Role::Sdk | Role::Admin => None,
        };
        let constraints = BasicConstraints {
            ca: self.profile.role.is_ca(),
            path_len_constraint,
        };
        extension(true, &constraints)
    }

    fn alternative_names(&self) -> der::Result<Vec<GeneralName>> {
        let names = self.dns_names.iter().map(|name| -> der::Result<GeneralName> {
            match name.parse::<IpAddr>() {
                Ok(address) => Ok(GeneralName::from(address)),
                Err(_) => Ok(GeneralName::DnsName(Ia5String::new(name)?)),
            }
        });
        let account = self.profile.governance_account.iter().map(|account| {
            let uri = format!("{}{account:#x}", althing_types::GOVERNANCE_URI);
            Ok(GeneralName::UniformResourceIdentifier(Ia5String::new(&uri)?))
        });
        names.chain(account).collect()
    }

    fn key_usages(&self) -> FlagSet<KeyUsages> {
        match self.profile.role {
            Role::Chain | Role::ClientAuthority => KeyUsages::KeyCertSign | KeyUsages::CRLSign,
            Role::Agency => KeyUsages::KeyCertSign | KeyUsages::CRLSign | KeyUsages::DigitalSignature,
            Role::Node | Role::Listener | Role::Sdk | Role::Admin => {
                KeyUsages::DigitalSignature | KeyUsages::NonRepudiation | KeyUsages::KeyEncipherment
            }
        }
    }

    fn extended_usages(&self) -> Vec<ObjectIdentifier> {
        match self.profile.role {
            Role::Chain | Role::Agency | Role::ClientAuthority => vec![],
            // A node is server and client of every other node.
            Role::Node => vec![ID_KP_SERVER_AUTH, ID_KP_CLIENT_AUTH],
            Role::Listener => vec![ID_KP_SERVER_AUTH],
            Role::Sdk | Role::Admin => vec![ID_KP_CLIENT_AUTH],
        }
    }
}

/// Supplies a certificate's names and extensions to the X.509 builder. It adds the key identifier extensions, one of
/// which needs the key that the builder passes in.
pub(super) struct CertificateContents<'a> {
    pub(super) subject: Name,
    /// The issuer's distinguished name and key identifier, or `None` for a self-signed certificate.
    pub(super) issuer: Option<(Name, OctetString)>,
    pub(super) contents: Contents<'a>,
}

impl BuilderProfile for CertificateContents<'_> {
    fn get_issuer(&self, subject: &Name) -> Name {
        let issuer = self.issuer.as_ref().map(|(name, _)| name);
        issuer.unwrap_or(subject).clone()
    }

    fn get_subject(&self) -> Name {
        self.subject.clone()
    }

    fn build_extensions(
        &self,
        subject: SubjectPublicKeyInfoRef<'_>,
        _issuer: SubjectPublicKeyInfoRef<'_>,
        _tbs: &TbsCertificate,
    ) -> Result<Vec<Extension>> {
        let mut all = vec![];
        if let Some((_, identifier)) = &self.issuer {
            let authority = AuthorityKeyIdentifier {
                key_identifier: Some(identifier.clone()),
                ..AuthorityKeyIdentifier::default()
            };
            all.push(extension(false, &authority)?);
        }
        all.extend(self.contents.names()?);
        all.push(self.contents.usage()?);
        all.extend(self.contents.side()?);
        all.push(extension(false, &SubjectKeyIdentifier(key_identifier(subject)?))?);
        all.push(self.contents.constraints()?);
        Ok(all)
    }
}

pub(super) fn extension<E: der::Encode + der::oid::AssociatedOid>(critical: bool, value: &E) -> der::Result<Extension> {
    (critical, value).to_extension(&Name::default(), &[])
}

/// Encodes a certificate, signing request or revocation list as PEM with Unix line endings.
pub(super) fn to_pem(object: &impl EncodePem) -> der::Result<String> {
    object.to_pem(LineEnding::LF)
}
