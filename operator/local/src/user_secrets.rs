//! Checks the Secrets that manifests name, and writes their keys as private files. The Secrets must be among the manifests.

use std::borrow::Cow;
use std::path::Path;

use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::backup::target::{declared, node_secrets, of_keys};
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::{Manifests, Secret};
use althing_planner::name::Namespace;
use althing_planner::plan::{NamespacePlan, SecretFaults, UserSecret};
use zeroize::Zeroizing;

use super::durable::{self, Mode};
use super::key_backup::stored::BackupSecret;
use super::{Layout, LocalError};

/// Adds the Secret with the generated key of the ledger backups to `all`, if that key exists and can be read.
pub(super) fn with_generated<'a>(layout: &Layout, all: &'a Manifests, namespace: &Namespace) -> Cow<'a, Manifests> {
    let mut all = Cow::Borrowed(all);
    let name = (namespace.clone(), BACKUP_SECRET.to_owned());
    // No backup would have a key that the manifests supply under this name.
    if all.secrets.contains_key(&name) {
        all.to_mut().secrets.remove(&name);
    }
    if let Ok(Some(secret)) = BackupSecret::read(layout, namespace) {
        let secret = Secret::with_entry(althing_types::backup::KEY_FILE, secret.encryption_key.as_bytes());
        all.to_mut().secrets.insert(name, secret);
    }
    all
}

/// Finds the named Secrets that are missing from the manifests or lack a necessary key.
pub(super) fn faults(all: &Manifests, namespace: &Namespace) -> SecretFaults {
    let Some(manifests) = all.namespaces.get(namespace) else {
        return SecretFaults::new();
    };
    let of_nodes = manifests.nodes.keys().flat_map(|name| {
        let secrets = node_secrets(manifests, name, false).into_iter();
        secrets.map(|secret| (ObjectRef::Node(name.clone()), secret))
    });
    let of_bridges = manifests.bridges.iter().flat_map(|(name, bridge)| {
        let of_signers = bridge.spec.signers.iter().flat_map(|it| &it.endpoints_secret_name);
        let secrets = of_signers.chain([&bridge.spec.foreign.endpoints_secret_name]);
        secrets.map(|secret| (ObjectRef::Bridge(name.clone()), UserSecret::endpoints(secret)))
    });
    let of_relayers = manifests.relayers().filter_map(|(group, relayer)| {
        let secret = UserSecret::peer_endpoints(relayer.endpoints_secret_name.as_ref()?);
        Some((ObjectRef::Group(group.clone()), secret))
    });
    let of_signers = manifests.signers();
    let of_signers = of_signers.map(|(name, hsm)| (ObjectRef::from(&name), UserSecret::hsm(&hsm.secret_name)));
    let of_consortium = declared(manifests).into_iter().flat_map(|(name, backup)| {
        let secrets = of_keys(backup).into_iter().flat_map(|it| it.secrets);
        secrets.map(|secret| (ObjectRef::Consortium(name.clone()), secret))
    });
    of_nodes
        .chain(of_consortium)
        .chain(of_bridges)
        .chain(of_relayers)
        .chain(of_signers)
        .filter_map(|(user, secret)| fault(all, namespace, &secret).map(|fault| ((user, secret), fault)))
        .collect()
}

/// Explains why a Secret cannot be used, or returns `None` if it can.
pub(super) fn fault(all: &Manifests, namespace: &Namespace, secret: &UserSecret) -> Option<String> {
    let name = &secret.name;
    let Some(found) = all.secrets.get(&(namespace.clone(), name.clone())) else {
        if name == BACKUP_SECRET {
            return Some(
                "spec.backup takes effect for this node once the bucket has answered and your keys are saved there"
                    .to_owned(),
            );
        }
        let hint = secret.required_key.map(|key| format!(", with {key} in its stringData"));
        return Some(format!(
            "a Secret named {name} is not among the manifests; add it{}",
            hint.unwrap_or_default()
        ));
    };
    match secret.required_key {
        Some(key) => found
            .get(key)
            .is_none()
            .then(|| format!("Secret {name} has no key {key}")),
        None if secret.files.iter().any(|key| found.get(key).is_some()) => None,
        None => Some(format!(
            "Secret {name} has none of the keys {}",
            secret.files.join(", ")
        )),
    }
}

/// Updates the files of every node's Secrets, and removes the files of Secrets that a node no longer names.
pub(super) fn write(layout: &Layout, all: &Manifests, plan: &NamespacePlan) -> Result<(), LocalError> {
    for process in &plan.desired.processes {
        let home = layout.node(&plan.namespace, &process.node);
        for (folder, _) in UserSecret::NODE_FOLDERS {
            let secrets = plan.desired.secrets.get(&process.node).into_iter().flatten();
            let secrets: Vec<_> = secrets.filter(|it| it.folder == folder).cloned().collect();
            write_folder(&home, all, &plan.namespace, folder, &secrets)?;
        }
    }
    Ok(())
}

/// Makes one of [`UserSecret::NODE_FOLDERS`] below `home` hold exactly the files of `secrets`.
pub(super) fn write_folder(
    home: &Path,
    all: &Manifests,
    namespace: &Namespace,
    folder: &str,
    secrets: &[UserSecret],
) -> Result<(), LocalError> {
    write_files(home, all, namespace, secrets)?;
    let folders = UserSecret::NODE_FOLDERS.into_iter();
    let files = folders.filter(|(name, _)| *name == folder).flat_map(|(_, files)| files);
    files
        .filter(|file| !secrets.iter().any(|it| it.files.contains(*file)))
        .map(|file| home.join(folder).join(file))
        .filter(|it| it.is_file())
        .try_for_each(|it| durable::remove(&it))
}

/// Updates the files of Secrets that share one folder below `home`, and returns whether any file has changed.
///
/// If one of the Secrets cannot be used, all files stay as they are. That happens when an invalid manifest falls back
/// on its last accepted spec, and that spec names a Secret that is gone.
pub(super) fn write_files(
    home: &Path,
    all: &Manifests,
    namespace: &Namespace,
    secrets: &[UserSecret],
) -> Result<bool, LocalError> {
    if secrets.iter().any(|secret| fault(all, namespace, secret).is_some()) {
        return Ok(false);
    }
    let mut files = vec![];
    for secret in secrets {
        let found = all.secrets.get(&(namespace.clone(), secret.name.clone()));
        for key in secret.files {
            files.push((home.join(secret.folder).join(key), found.and_then(|it| it.get(key))));
        }
    }
    // Files are written in reverse order, and removals come last. A node that starts in between must not find a new encryption key
    // without the previous one, nor a database's address without its certificate authority.
    files.reverse();
    files.sort_by_key(|(_, wanted)| wanted.is_none());
    let mut has_changed = false;
    for (path, wanted) in files {
        has_changed |= update_private_file(&path, wanted)?;
    }
    Ok(has_changed)
}

/// Gives a private file the `wanted` contents, or removes it for `None`. Returns whether the file has changed.
pub(super) fn update_private_file(path: &Path, wanted: Option<&[u8]>) -> Result<bool, LocalError> {
    let present = durable::read(path)?.map(Zeroizing::new);
    match wanted {
        _ if present.as_ref().map(|bytes| bytes.as_slice()) == wanted => return Ok(false),
        Some(bytes) => durable::replace(path, bytes, Mode::Private)?,
        None => durable::remove(path)?,
    }
    Ok(true)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use althing_types::store::{CA_FILE, URI_FILE};

    use super::*;
    use crate::{LocalEdge, LocalSettings};
    use althing_planner::edge::{Apply, plan_once};
    use althing_planner::manifest::{SourceFile, read};
    use althing_planner::plan::Step;

    const MANIFESTS: &str = "
{apiVersion: althing.dev/v1alpha1, kind: Consortium, metadata: {name: trade}, spec: {chainId: 20260, registrar: {managed: {validity: 87600h}}}}
---
{apiVersion: althing.dev/v1alpha1, kind: Agency, metadata: {name: bank}, spec: {consortium: trade}}
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata: {name: node-0}
spec: {agency: bank, storage: {engine: PostgreSQL, connection: {secretName: database}}}
";

    fn namespace() -> Namespace {
        Namespace::new("trade").unwrap()
    }

    fn with_secret(fields: &str) -> Result<Manifests, String> {
        let text = format!("{MANIFESTS}---\n{{apiVersion: v1, kind: Secret, metadata: {{name: database}}, {fields}}}");
        let name = "all.yaml".to_owned();
        read(&[SourceFile { name, text }], &namespace()).map_err(|errors| format!("{errors:?}"))
    }

    #[test]
    fn secret_reaches_only_private_files_and_follows_changes() {
        let state = tempfile::tempdir().unwrap();
        let program = tempfile::NamedTempFile::new().unwrap();
        let mut edge = LocalEdge::open(LocalSettings::new(state.path(), program.path())).unwrap();
        let folder = edge.layout().nodes(&namespace()).join("node-0/store");
        let now = jiff::Timestamp::now();
        for (fields, uri, has_authority) in [
            ("stringData: {uri: hunter1, ca.crt: pem}", "hunter1", true),
            ("data: {uri: aHVudGVyMg==}", "hunter2", false),
        ] {
            let all = with_secret(fields).unwrap();
            // Each round makes keys or certificates of one level.
            for _ in 0..8 {
                let plan = plan_once(&mut edge, &all, &all.namespaces[&namespace()], now).unwrap();
                assert!(!format!("{all:?} {plan:?}").contains("hunter"));
                edge.write_secrets(&all, &plan).unwrap();
                for step in plan.steps.iter().filter(|step| !matches!(step, Step::StartProcess(_))) {
                    edge.apply(&namespace(), step, now).unwrap();
                }
            }
            let file = folder.join(URI_FILE);
            assert_eq!(fs::read_to_string(&file).unwrap(), uri);
            assert_eq!(fs::metadata(file).unwrap().permissions().mode() & 0o777, 0o600);
            assert_eq!(folder.join(CA_FILE).exists(), has_authority);
        }
    }

    #[test]
    fn wrong_secret_is_named_without_its_values() {
        let refusal = with_secret("data: {uri: 'hunter:1'}").unwrap_err();
        assert!(refusal.contains("base64") && !refusal.contains("hunter"), "{refusal}");
        let found = faults(&with_secret("stringData: {url: hunter}").unwrap(), &namespace());
        assert_eq!(Vec::from_iter(found.values()), ["Secret database has no key uri"]);
    }

    #[test]
    fn folder_keeps_all_files_while_one_of_its_secrets_is_unusable() {
        let home = tempfile::tempdir().unwrap();
        let connection = althing_crds::v1alpha1::StoreConnection {
            secret_name: "database".to_owned(),
            ca_secret_name: Some("database".to_owned()),
        };
        let secrets = UserSecret::of_connection(&connection, "store");
        for (fields, has_changed) in [
            ("stringData: {uri: old, ca.crt: pem}", true),
            ("stringData: {uri: new}", false),
        ] {
            let all = with_secret(fields).unwrap();
            assert_eq!(
                write_files(home.path(), &all, &namespace(), &secrets).unwrap(),
                has_changed
            );
            assert_eq!(fs::read_to_string(home.path().join("store/uri")).unwrap(), "old");
        }
    }
}
