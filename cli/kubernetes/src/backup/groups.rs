//! Runs `restore --recover` on a cluster, where a recovery document is installed in the Group itself.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_cli::restore_groups::{self, Outcome, RecoverArgs};
use althing_cli::status::StatusClient;
use althing_crds::v1alpha1::Group;
use althing_planner::name::GroupName;
use anyhow::anyhow;
use kube::api::{Patch, PatchParams};
use serde_json::json;

use crate::backend::{ClusterBackend, Purpose};
use crate::snapshot::describe_api_error;
use crate::target::Target;

/// The field manager of `spec.recovery`. Flux removes the fields of managers whose names begin with `kubectl`.
const FIELD_MANAGER: &str = "althing-restore";

/// Recovers the groups that need it, and returns the outcome for each Group by name.
pub(super) async fn recover(target: &Target, options: &RecoverArgs) -> anyhow::Result<BTreeMap<String, Outcome>> {
    let backend = Arc::new(ClusterBackend::connect(target, Purpose::Command).await?);
    let client = StatusClient::new(Arc::<ClusterBackend>::clone(&backend));
    let install = async |group: &GroupName, document: &str| {
        let params = PatchParams {
            field_manager: Some(FIELD_MANAGER.to_owned()),
            ..PatchParams::default()
        };
        let patch = Patch::Merge(json!({"spec": {"recovery": document}}));
        let patched = backend.api::<Group>().patch(group.as_str(), &params, &patch).await;
        patched
            .map(drop)
            .map_err(|error| anyhow!("set spec.recovery of Group {group}: {}", describe_api_error(&error)))
    };
    Box::pin(restore_groups::recover(&client, options, install)).await
}
