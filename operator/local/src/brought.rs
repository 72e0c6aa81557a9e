//! Imports private keys that users supply in Secrets among the manifests. The Secrets have the same names as on
//! Kubernetes. The keys are stored unencrypted, like all others in the state directory.

use althing_key_files::{PASSPHRASE, certificate_over};

use super::durable::{self, Mode};
use super::{Layout, LocalError, keys};
use althing_planner::manifest::{Manifests, NamespaceManifests};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::Identity;

/// Copies user-supplied keys from Secrets into the state directory. The key and certificate of the consortium's root CA
/// are replaced whenever they differ. Any other key is written once, and a different one is an error.
pub(super) fn take(layout: &Layout, all: &Manifests, manifests: &NamespaceManifests) -> Result<(), LocalError> {
    let namespace = &manifests.namespace;
    for (identity, name) in key_secrets(manifests) {
        let Some(secret) = all.secrets.get(&(namespace.clone(), name.clone())) else {
            continue;
        };
        let failed = |why: String| LocalError::Certificate {
            what: format!("Secret {name}"),
            why,
        };
        let Some(file) = secret.get("key.pem").or_else(|| secret.get("tls.key")) else {
            // The Secret has another purpose, such as a database connection, and only its name matches.
            continue;
        };
        let key = PrivateKey::in_secret(identity.purpose(), file, secret.get(PASSPHRASE))
            .map_err(|error| failed(error.to_string()))?;
        let path = layout.key(namespace, &identity);
        let found = durable::read(&path)?.map(|bytes| keys::public_key(identity.purpose(), &bytes));
        let is_other = found.is_some_and(|found| found != Ok(key.public()));
        if let (Identity::ChainCa(_), Some(point)) = (&identity, key.public().point()) {
            let certificate = certificate_over(point.as_bytes(), secret.get("tls.crt").unwrap_or_default());
            let certificate = certificate.map_err(|error| failed(format!("tls.crt: {error}")))?;
            let path = layout.certificate(namespace, &identity);
            if durable::read_text(&path)?.as_ref() != Some(&certificate) {
                durable::replace(&path, certificate.as_bytes(), Mode::Public)?;
            }
        } else if is_other {
            let why = format!(
                "{identity} has another key already, and can never change it; remove this Secret from the manifests"
            );
            return Err(failed(why));
        }
        if is_other || !path.exists() {
            durable::replace(&path, key.to_pem().as_bytes(), Mode::Private)?;
        }
    }
    Ok(())
}

/// Lists the identities whose keys users may supply, each with the name of its Secret.
fn key_secrets(manifests: &NamespaceManifests) -> Vec<(Identity, String)> {
    let mut key_secrets = vec![];
    for (name, consortium) in &manifests.consortiums {
        let secret = consortium.spec.registrar.as_ref().and_then(|it| it.secret_name.clone());
        key_secrets.extend(secret.map(|secret| (Identity::provided_chain_ca(name.clone()), secret)));
    }
    for (name, _) in manifests.agencies.iter().filter(|(_, it)| it.spec.external.is_none()) {
        key_secrets.push((Identity::AgencyCa(name.clone()), format!("{name}-ca-key")));
        for identity in manifests.numbered_keys(name) {
            let secret = match &identity {
                Identity::ReplacementCa(key) => format!("{name}-ca-key.{}", key.number()),
                Identity::ReplacementGovernance(key) => format!("{name}-governance.{}", key.number()),
                _ => continue,
            };
            key_secrets.push((identity, secret));
        }
        key_secrets.push((Identity::Governance(name.clone()), format!("{name}-governance")));
    }
    for (name, _) in manifests.nodes.iter().filter(|(_, it)| it.spec.external.is_none()) {
        key_secrets.push((Identity::Node(name.clone()), format!("{name}-key")));
    }
    key_secrets
}
