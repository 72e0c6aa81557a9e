//! Reads the public contents of Secrets and caches them by resource version. Private keys are never cached.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::plan::signer::ObservedReference;
use althing_planner::plan::{Identity, KeyState};
use futures::{StreamExt, stream};
use k8s_openapi::api::core::v1::Secret;

use crate::apply::{CONCURRENCY, WriteError, Writer};
use crate::cache::{Entry, Item, Kind, NamespaceObjects, SecretMetadata};
use crate::names::{self, label};
use crate::secrets::{self, KeyLocation, PublicFiles, SdkDigests, SecretContents, key_state, sdk_digests, texts};

/// Caches the certificates and public keys that were read from Secrets, until the Secrets change.
#[derive(Debug, Default)]
pub struct SecretCache {
    entries: Mutex<HashMap<(String, String), CachedSecret>>,
}

#[derive(Clone, Debug)]
struct CachedSecret {
    uid: String,
    resource_version: String,
    content: CachedContent,
}

#[derive(Clone, Debug)]
enum CachedContent {
    /// The public information about a key Secret, as evaluated for this identity. Two manifests may want the same
    /// Secret, and it can be valid for one but not for the other.
    Key(Identity, Box<ObservedKey>),
    Public(Arc<PublicFiles>),
}

#[derive(Clone, Debug)]
struct ObservedKey {
    state: KeyState,
    reference: Option<ObservedReference>,
    provided_certificate: Option<String>,
    sdk_files: Option<SdkDigests>,
    is_tls_pair: bool,
}

impl SecretCache {
    fn cached(&self, namespace: &str, entry: &Entry) -> Option<CachedContent> {
        let entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        let found = entries.get(&(namespace.to_owned(), entry.name.clone()))?;
        let is_current = found.uid == entry.uid && found.resource_version == entry.resource_version;
        is_current.then(|| found.content.clone())
    }

    /// Returns the cached information about a key, if it was read from the current version of the Secret and for this
    /// identity.
    fn cached_key(&self, namespace: &str, entry: &Entry, identity: &Identity) -> Option<ObservedKey> {
        match self.cached(namespace, entry)? {
            CachedContent::Key(of, found) if of == *identity => Some(*found),
            CachedContent::Key(..) | CachedContent::Public(_) => None,
        }
    }

    fn insert(&self, namespace: &str, entry: &Entry, content: CachedContent) {
        let cached = CachedSecret {
            uid: entry.uid.clone(),
            resource_version: entry.resource_version.clone(),
            content,
        };
        let mut entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries.insert((namespace.to_owned(), entry.name.clone()), cached);
    }

    /// Removes the cached contents of the namespace's Secrets that are no longer among `objects`.
    pub fn forget(&self, namespace: &str, objects: &NamespaceObjects) {
        let mut entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries.retain(|(of, name), _| of != namespace || objects.contains_key(&(Kind::Secret, name.clone())));
    }

    /// Returns the public keys of the Secrets in `locations`, and the files of the namespace's certificate Secrets.
    ///
    /// A key Secret that the watch does not show is fetched by name, because the watch may lag, and a restored Secret
    /// may lack the labels that it selects by. Such a Secret is labelled again if the manifest may use it (ADR 0041).
    ///
    /// # Errors
    ///
    /// Fails if a request to the API server fails.
    pub async fn read(
        &self,
        writer: &Writer,
        namespace: &str,
        objects: &NamespaceObjects,
        locations: &BTreeMap<Identity, KeyLocation>,
    ) -> Result<SecretContents, WriteError> {
        let mut contents = SecretContents::default();
        let keys = locations.iter().map(|(identity, location)| async move {
            (
                identity.clone(),
                self.key(writer, namespace, objects, identity, location).await,
            )
        });
        let mut keys = stream::iter(keys.collect::<Vec<_>>()).buffer_unordered(CONCURRENCY);
        while let Some((identity, found)) = keys.next().await {
            if let Some(found) = found? {
                contents
                    .provided_certificate
                    .extend(found.provided_certificate.map(|pem| (identity.clone(), pem)));
                contents
                    .sdk_files
                    .extend(found.sdk_files.map(|files| (identity.clone(), files)));
                contents.tls_pairs.extend(found.is_tls_pair.then(|| identity.clone()));
                contents
                    .references
                    .extend(found.reference.map(|it| (identity.clone(), it)));
                contents.keys.insert(identity, found.state);
            }
        }
        drop(keys);
        let private: BTreeSet<&str> = locations.values().map(|location| location.secret.as_str()).collect();
        let public = objects.iter().filter_map(|((kind, name), entry)| {
            (*kind == Kind::Secret && !private.contains(name.as_str()) && is_certificate(entry)).then_some(entry)
        });
        let public =
            public.map(|entry| async move { (entry.name.clone(), self.public(writer, namespace, entry).await) });
        let mut public = stream::iter(public.collect::<Vec<_>>()).buffer_unordered(CONCURRENCY);
        while let Some((name, files)) = public.next().await {
            if let Some(files) = files? {
                contents.public.insert(name, files);
            }
        }
        Ok(contents)
    }

    async fn key(
        &self,
        writer: &Writer,
        namespace: &str,
        objects: &NamespaceObjects,
        identity: &Identity,
        location: &KeyLocation,
    ) -> Result<Option<ObservedKey>, WriteError> {
        let watched = objects.get(&(Kind::Secret, location.secret.clone()));
        if let Some(found) = watched.and_then(|entry| self.cached_key(namespace, entry, identity)) {
            return Ok(Some(found));
        }
        let Some(secret) = writer.secret(namespace, &location.secret).await? else {
            return Ok(None);
        };
        let entry = Entry::of(&secret.metadata, Item::Secret(SecretMetadata::of(&secret.metadata)));
        if secrets::entry(&secret, althing_key_files::PASSPHRASE).is_some() {
            // Decrypting a key for the first time can take a second. The result is remembered, so later calls can run
            // on the runtime's threads.
            let identity = identity.clone();
            let secret = secret.clone();
            let _ = tokio::task::spawn_blocking(move || secrets::private_key(&identity, &secret).is_ok()).await;
        }
        let state = key_state(identity, location, &secret);
        let is_usable = matches!(state, KeyState::Present(_));
        let provided = if location.is_provided { state.public() } else { None };
        let key = if is_usable {
            secrets::private_key(identity, &secret).ok()
        } else {
            None
        };
        let found = ObservedKey {
            reference: key.and_then(|key| key.reference().map(Into::into)),
            provided_certificate: provided.and_then(|key| secrets::provided_certificate(key, &secret)),
            state,
            is_tls_pair: location.is_provided || secrets::entry(&secret, names::key_file(identity)).is_none(),
            sdk_files: if is_usable {
                sdk_digests(identity, &secret)
            } else {
                None
            },
        };
        let is_adopted = location.is_provided || watched.is_some() || is_labelled(&secret, identity);
        if is_usable && !is_adopted {
            crate::apply::adopt_key(writer, namespace, identity, &entry).await?;
        }
        self.insert(
            namespace,
            &entry,
            CachedContent::Key(identity.clone(), Box::new(found.clone())),
        );
        Ok(Some(found))
    }

    async fn public(
        &self,
        writer: &Writer,
        namespace: &str,
        entry: &Entry,
    ) -> Result<Option<Arc<PublicFiles>>, WriteError> {
        if let Some(CachedContent::Public(files)) = self.cached(namespace, entry) {
            return Ok(Some(files));
        }
        let Some(secret) = writer.secret(namespace, &entry.name).await? else {
            return Ok(None);
        };
        let files = Arc::new(texts(&secret));
        let read = Entry::of(&secret.metadata, Item::Secret(SecretMetadata::of(&secret.metadata)));
        self.insert(namespace, &read, CachedContent::Public(Arc::clone(&files)));
        Ok(Some(files))
    }
}

/// Returns whether a Secret's owner label and name show that it was created for certificates. Other Secrets are not
/// read as public files, even if they carry the operator's label.
fn is_certificate(entry: &Entry) -> bool {
    let Item::Secret(secret_metadata) = &entry.item else {
        return false;
    };
    if entry.name == BACKUP_SECRET {
        return false;
    }
    secret_metadata.labels.contains_key(label::OWNER) && !crate::names::is_key_secret(&entry.name)
}

fn is_labelled(secret: &Secret, identity: &Identity) -> bool {
    let wanted = names::labels(&names::owner_of(identity), None);
    let found = secret.metadata.labels.clone().unwrap_or_default();
    wanted.iter().all(|(key, value)| found.get(key) == Some(value))
}

#[cfg(test)]
mod tests {
    use althing_planner::name::{AgencyName, NodeName};

    use super::*;
    use crate::cache::LogicalTime;

    #[test]
    fn cached_secret_is_not_reused_for_another_object() {
        let agency = Identity::AgencyCa(AgencyName::new("agency-a").unwrap());
        let node = Identity::Node(NodeName::new("agency-a-ca").unwrap());
        assert_eq!(names::key_secret(&agency), names::key_secret(&node));
        let entry = Entry {
            name: names::key_secret(&agency),
            uid: "1".to_owned(),
            resource_version: "1".to_owned(),
            cached_at: LogicalTime::default(),
            item: Item::Secret(SecretMetadata::default()),
        };
        let found = ObservedKey {
            state: KeyState::Unreadable("as the agency's".to_owned()),
            provided_certificate: None,
            sdk_files: None,
            reference: None,
            is_tls_pair: false,
        };
        let secrets = SecretCache::default();
        secrets.insert("a", &entry, CachedContent::Key(agency.clone(), Box::new(found)));
        assert!(secrets.cached_key("a", &entry, &agency).is_some());
        assert!(secrets.cached_key("a", &entry, &node).is_none());
    }

    #[test]
    fn chain_key_of_a_later_generation_is_not_read_as_a_certificate() {
        for (name, expected) in [
            ("demo-chain.2", true),
            ("demo-chain-key", false),
            (BACKUP_SECRET, false),
            ("demo-chain-key.2", false),
        ] {
            let metadata = kube::core::ObjectMeta {
                name: Some(name.to_owned()),
                labels: Some([(label::OWNER.to_owned(), "demo".to_owned())].into()),
                ..Default::default()
            };
            let entry = Entry::of(&metadata, Item::Secret(SecretMetadata::of(&metadata)));
            assert_eq!(is_certificate(&entry), expected, "{name}");
        }
    }
}
