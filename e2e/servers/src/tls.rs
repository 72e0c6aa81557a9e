//! A server's certificates.

use std::fs::File;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};

/// Writes `ca.crt`, and `server.pem` and `client.pem` with a certificate and its key each.
pub(crate) fn issue(folder: &Path) -> anyhow::Result<()> {
    let mut authority = CertificateParams::default();
    authority.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    let authority = CertifiedIssuer::self_signed(authority, KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?)?;
    std::fs::write(folder.join("ca.crt"), authority.pem())?;
    for name in ["server", "client"] {
        let mut subject = CertificateParams::new(["127.0.0.1".to_owned()])?;
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
        subject.distinguished_name.push(DnType::CommonName, name);
        // MongoDB takes a client of its own organisation for a member of the cluster.
        subject.distinguished_name.push(DnType::OrganizationName, name);
        let text = subject.signed_by(&key, &authority)?.pem() + &key.serialize_pem();
        write_private(&folder.join(format!("{name}.pem")), &text)?;
    }
    Ok(())
}

/// Both servers refuse a key that others can read.
pub(crate) fn write_private(path: &Path, text: &str) -> anyhow::Result<()> {
    let mut file = File::options().write(true).create_new(true).mode(0o600).open(path)?;
    Ok(file.write_all(text.as_bytes())?)
}
