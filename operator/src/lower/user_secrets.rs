//! Delivers the Secrets that manifests name to the pods of nodes and bridge agents, as files or as environment
//! variables.

use althing_planner::backup::access::BackupAccess;
use althing_planner::plan::UserSecret;
use althing_types::backup::TOKEN_FILE;
use k8s_openapi::api::core::v1::{
    EnvVar, EnvVarSource, KeyToPath, SecretKeySelector, SecretProjection, ServiceAccountTokenProjection,
    VolumeProjection,
};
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

/// Returns the environment variable `name`, whose value is the entry of the same name in `secret`. It stays unset if the
/// entry is missing, so that a deleted Secret does not keep a sealer from starting again.
pub(super) fn variable(name: &str, secret: &str) -> EnvVar {
    EnvVar {
        name: name.to_owned(),
        value: None,
        value_from: Some(EnvVarSource {
            secret_key_ref: Some(SecretKeySelector {
                name: secret.to_owned(),
                key: name.to_owned(),
                optional: Some(true),
            }),
            ..EnvVarSource::default()
        }),
    }
}

/// Returns whether the pod template of the StatefulSet `set` already takes the variable `name` from this Secret.
pub(crate) fn has_variable(set: &Value, name: &str, secret: &UserSecret) -> bool {
    let variables = set.pointer("/spec/template/spec/containers/0/env");
    let variables = variables.and_then(Value::as_array);
    variables.is_some_and(|it| it.contains(&json!(variable(name, &secret.name))))
}
