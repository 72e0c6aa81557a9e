//! The Secrets that people give a node, in its pod.

use althing_operator::controller::node::secrets::GivenSecret;
use k8s_openapi::api::core::v1::{KeyToPath, SecretProjection, VolumeProjection};
use serde_json::Value;

/// Optional, because a Secret need not have every key, and a missing one would stop the refresh of the whole folder.
pub(super) fn projection(secret: &GivenSecret) -> VolumeProjection {
    let item = |key: &&str| KeyToPath {
        key: (*key).to_owned(),
        path: format!("{}/{key}", secret.folder),
        ..KeyToPath::default()
    };
    VolumeProjection {
        secret: Some(SecretProjection {
            name: secret.name.clone(),
            items: Some(secret.files.iter().map(item).collect()),
            optional: Some(true),
        }),
        ..VolumeProjection::default()
    }
}

/// Whether the pods of a StatefulSet have the files of this Secret.
pub(crate) fn is_given(set: &Value, secret: &GivenSecret) -> bool {
    let sources = set.pointer("/spec/template/spec/volumes/0/projected/sources");
    let mut sources = sources.and_then(Value::as_array).into_iter().flatten();
    sources.any(|source| {
        let path = source["secret"]["items"][0]["path"].as_str().unwrap_or_default();
        source["secret"]["name"] == secret.name && path.split('/').next() == Some(secret.folder)
    })
}
