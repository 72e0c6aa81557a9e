//! The Secrets that people give a node: those among the manifests become private files in its folder.

use std::collections::BTreeMap;

use zeroize::Zeroizing;

use super::durable::{self, Mode};
use super::{Layout, LocalError};
use althing_operator::controller::node::secrets::{FOLDERS, GivenSecret, given_secrets};
use althing_operator::manifest::Manifests;
use althing_operator::name::{Namespace, NodeName};
use althing_operator::plan::NamespacePlan;

pub(super) type Faults = BTreeMap<(NodeName, GivenSecret), String>;

/// The Secrets that Nodes name and the manifests do not hold.
pub(super) fn faults(all: &Manifests, namespace: &Namespace) -> Faults {
    let mut faults = Faults::new();
    for (node, object) in all.namespaces.get(namespace).into_iter().flat_map(|it| &it.nodes) {
        for secret in given_secrets(&object.spec) {
            let name = &secret.name;
            let keys = secret.files.join(", ");
            let fault = match all.secrets.get(&(namespace.clone(), name.clone())) {
                None => format!("Secret {name} of namespace {namespace} is not among the manifests; add it"),
                Some(found) if secret.files.iter().any(|key| found.get(key).is_some()) => continue,
                Some(_) => format!("Secret {name} has none of the keys {keys}"),
            };
            faults.insert((node.clone(), secret), fault);
        }
    }
    faults
}

/// Brings the files up to date, and removes those of a Secret that a node no longer names.
pub(super) fn write(layout: &Layout, all: &Manifests, plan: &NamespacePlan) -> Result<(), LocalError> {
    for process in &plan.desired.processes {
        let home = layout.node(&plan.namespace, &process.node);
        let secrets = plan.desired.secrets.get(&process.node).map_or(&[][..], Vec::as_slice);
        for folder in FOLDERS
            .iter()
            .filter(|folder| secrets.iter().all(|it| it.folder != **folder))
        {
            let files = home.join(folder).read_dir().into_iter().flatten().flatten();
            files
                .map(|file| file.path())
                .filter(|it| it.is_file())
                .try_for_each(|it| durable::remove(&it))?;
        }
        for secret in secrets {
            // An earlier spec is in force, whose Secret is gone or mistyped: the node keeps its files.
            let found = all.secrets.get(&(plan.namespace.clone(), secret.name.clone()));
            let found = found.filter(|found| secret.files.iter().any(|key| found.get(key).is_some()));
            let Some(found) = found else { continue };
            // New files come before old ones go, and the first of the list comes last: a node that starts in between must not find a
            // new key without the previous one.
            let (wanted, unwanted): (Vec<&str>, Vec<&str>) =
                secret.files.iter().rev().partition(|key| found.get(key).is_some());
            for key in wanted.into_iter().chain(unwanted) {
                let path = home.join(secret.folder).join(key);
                let present = durable::read(&path)?.map(Zeroizing::new);
                match found.get(key) {
                    wanted if present.as_ref().map(|bytes| bytes.as_slice()) == wanted => {}
                    Some(bytes) => durable::replace(&path, bytes, Mode::Private)?,
                    None => durable::remove(&path)?,
                }
            }
        }
    }
    Ok(())
}
