//! Chooses the user that a pod runs as, and the permissions of its mounted files.

use k8s_openapi::api::core::v1::{PodSecurityContext, SeccompProfile};

use crate::settings::Settings;

/// The unprivileged user ID and group ID that all Althing images run as.
const USER: i64 = 65532;

/// Builds a pod security context that meets the Pod Security Standard `restricted`. With `assigned_ids` it sets no user
/// or group ID, because OpenShift's `restricted-v2` rejects IDs outside the namespace's range.
pub(super) fn context(settings: &Settings) -> PodSecurityContext {
    let id = (!settings.assigned_ids).then_some(USER);
    PodSecurityContext {
        run_as_non_root: Some(true),
        run_as_user: id,
        run_as_group: id,
        fs_group: id,
        // A ledger has many files, so change their ownership once instead of at every start.
        fs_group_change_policy: Some("OnRootMismatch".to_owned()),
        seccomp_profile: Some(SeccompProfile {
            type_: "RuntimeDefault".to_owned(),
            localhost_profile: None,
        }),
        ..PodSecurityContext::default()
    }
}

/// Returns the permission bits of a pod's mounted configuration and keys.
///
/// The files belong to root, and are normally read through `fsGroup`. A platform that assigns IDs may set no such
/// group, so they are world-readable there. Only the pod's own container mounts them.
pub(super) const fn file_mode(settings: &Settings) -> i32 {
    if settings.assigned_ids { 0o444 } else { 0o440 }
}
