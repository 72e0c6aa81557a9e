//! The connection to a node's store: Secrets among the manifests become private files in its folder.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::StoreConnection;
use althing_types::store::{CA_FILE, URI_FILE};
use zeroize::Zeroizing;

use super::durable::{self, Mode};
use super::{Layout, LocalError};
use althing_operator::controller::node::store::{CLIENT_FILE, CONNECTION_FOLDER};
use althing_operator::manifest::Manifests;
use althing_operator::name::{Namespace, NodeName};
use althing_operator::plan::NamespacePlan;

pub(super) type Faults = BTreeMap<(NodeName, StoreConnection), String>;

/// The contents of `uri`, `ca.crt` and `client.pem`, or why there are none.
fn contents<'a>(
    all: &'a Manifests,
    namespace: &Namespace,
    connection: &StoreConnection,
) -> Result<[Option<&'a [u8]>; 3], String> {
    let value = |name: &String, key: &str| {
        let secret = all.secrets.get(&(namespace.clone(), name.clone()));
        let secret = secret.ok_or_else(|| {
            format!("Secret {name} of namespace {namespace} is not among the manifests; add it, with {key} in its stringData")
        })?;
        secret.get(key).ok_or_else(|| format!("Secret {name} has no key {key}"))
    };
    let uri = value(&connection.secret_name, URI_FILE)?;
    let authority = match &connection.ca_secret_name {
        Some(name) => Some(value(name, CA_FILE)?),
        None => value(&connection.secret_name, CA_FILE).ok(),
    };
    Ok([Some(uri), authority, value(&connection.secret_name, CLIENT_FILE).ok()])
}

/// The connections that the manifests name and do not hold.
pub(super) fn faults(all: &Manifests, namespace: &Namespace) -> Faults {
    let nodes = all.namespaces.get(namespace).into_iter().flat_map(|it| &it.nodes);
    let faults = nodes.filter_map(|(name, node)| {
        let connection = node.spec.storage.as_ref()?.connection.as_ref()?;
        let fault = contents(all, namespace, connection).err()?;
        Some(((name.clone(), connection.clone()), fault))
    });
    faults.collect()
}

/// Brings the files up to date, and removes those of a node that has no connection any more.
pub(super) fn write(layout: &Layout, all: &Manifests, plan: &NamespacePlan) -> Result<(), LocalError> {
    for process in &plan.desired.processes {
        let store = plan.desired.stores.get(&process.node);
        let wanted = match store.and_then(|store| store.storage.connection.as_ref()) {
            None => Ok([None; 3]),
            Some(connection) => contents(all, &plan.namespace, connection),
        };
        // An earlier spec is in force, whose Secret is gone: the node keeps its files.
        let Ok(wanted) = wanted else { continue };
        let folder = layout.node(&plan.namespace, &process.node).join(CONNECTION_FOLDER);
        for (file, wanted) in [URI_FILE, CA_FILE, CLIENT_FILE].into_iter().zip(wanted) {
            let path = folder.join(file);
            let found = durable::read(&path)?.map(Zeroizing::new);
            match wanted {
                _ if found.as_ref().map(|bytes| bytes.as_slice()) == wanted => {}
                Some(bytes) => durable::replace(&path, bytes, Mode::Private)?,
                None => durable::remove(&path)?,
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::{LocalEdge, LocalSettings};
    use althing_operator::edge::{Apply, plan_once};
    use althing_operator::manifest::{SourceFile, read};
    use althing_operator::plan::Step;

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
                edge.write_connections(&all, &plan).unwrap();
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
}
