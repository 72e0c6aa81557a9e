//! The user of a pod, and who may read its files.

use k8s_openapi::api::core::v1::{PodSecurityContext, SeccompProfile};

use crate::settings::Settings;

/// The unprivileged user and group of all images.
const USER: i64 = 65532;

/// Passes Pod Security `restricted`, and with assigned ids also OpenShift's `restricted-v2`, which refuses any id outside the namespace's range.
pub(super) fn context(settings: &Settings) -> PodSecurityContext {
    let id = (!settings.assigned_ids).then_some(USER);
    PodSecurityContext {
        run_as_non_root: Some(true),
        run_as_user: id,
        run_as_group: id,
        fs_group: id,
        // A ledger has many files: they are handed over once, not at every start.
        fs_group_change_policy: Some("OnRootMismatch".to_owned()),
        seccomp_profile: Some(SeccompProfile {
            type_: "RuntimeDefault".to_owned(),
            localhost_profile: None,
        }),
        ..PodSecurityContext::default()
    }
}

/// Mounted files belong to root, and are read through `fsGroup`. A platform may assign a user and no such group; only this container mounts them.
pub(super) const fn file_mode(settings: &Settings) -> i32 {
    if settings.assigned_ids { 0o444 } else { 0o440 }
}
