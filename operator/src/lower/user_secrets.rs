//! Mounts the Secrets that manifests name into the pods of nodes and bridge agents (relayers).

use althing_planner::backup::access::BackupAccess;
use althing_planner::plan::UserSecret;
use althing_types::backup::TOKEN_FILE;
use k8s_openapi::api::core::v1::{KeyToPath, SecretProjection, ServiceAccountTokenProjection, VolumeProjection};
use serde_json::{Value, json};

/// The lifetime of a projected token. The kubelet replaces the file before the token expires.
const TOKEN_SECONDS: i64 = 3600;

/// Returns the source of a projected volume that delivers the Secret's listed keys.
pub(crate) fn projection(secret: &UserSecret) -> VolumeProjection {
    let item = |key: &&str| KeyToPath {
        key: (*key).to_owned(),
        path: match secret.folder {
            "" => (*key).to_owned(),
            folder => format!("{folder}/{key}"),
        },
        ..KeyToPath::default()
    };
    VolumeProjection {
        secret: Some(SecretProjection {
            name: secret.name.clone(),
            items: Some(secret.files.iter().map(item).collect()),
            optional: (!secret.blocks_start).then_some(true),
        }),
        ..VolumeProjection::default()
    }
}

/// Returns the source of a projected volume that delivers a token of the pod's ServiceAccount for `audience`, at `path`.
pub(crate) fn token_projection(audience: &str, path: &str) -> VolumeProjection {
    VolumeProjection {
        service_account_token: Some(ServiceAccountTokenProjection {
            audience: Some(audience.to_owned()),
            expiration_seconds: Some(TOKEN_SECONDS),
            path: path.to_owned(),
            ..ServiceAccountTokenProjection::default()
        }),
        ..VolumeProjection::default()
    }
}

/// Returns the source that delivers the token for a backup target, if the target needs one.
pub(crate) fn backup_token(access: &BackupAccess) -> Option<VolumeProjection> {
    let path = format!("{}/{TOKEN_FILE}", access.config.secret_folder);
    Some(token_projection(access.token_audience?, &path))
}

/// Returns whether the pod template of the StatefulSet `set` already mounts the files of this user-provided Secret.
pub(crate) fn mounts_secret(set: &Value, secret: &UserSecret) -> bool {
    let sources = set.pointer("/spec/template/spec/volumes/0/projected/sources");
    let mut sources = sources.and_then(Value::as_array).into_iter().flatten();
    let wanted = json!(projection(secret).secret);
    sources.any(|source| source["secret"]["name"] == wanted["name"] && source["secret"]["items"] == wanted["items"])
}
