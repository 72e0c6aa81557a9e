//! Gives a node's pod what it needs to use Vault: ServiceAccount tokens, and ports in its egress rules.

use althing_planner::plan::Process;
use althing_types::backup::endpoint_port;
use althing_types::encryption::{JWT_FILE, KEY_FOLDERS, vault_audience};
use k8s_openapi::api::core::v1::VolumeProjection;

use super::user_secrets::token_projection;

/// The port of Vault's pods, which a NetworkPolicy sees even if a Service offers another.
const POD_PORT: u16 = 8200;

/// Returns a token for each provider that logs in by Kubernetes authentication.
pub(super) fn tokens(process: &Process) -> Vec<VolumeProjection> {
    let providers = process.key_providers.iter().zip(KEY_FOLDERS);
    let tokens = providers.filter_map(|(provider, folder)| {
        let vault = provider.vault.as_ref().filter(|it| it.auth.kubernetes.is_some())?;
        let path = format!("{folder}/{JWT_FILE}");
        Some(token_projection(&vault_audience(&vault.address), &path))
    });
    tokens.collect()
}

/// Returns the ports on which the node reaches Vault.
pub(super) fn ports(process: &Process) -> Vec<u16> {
    let vaults = process.key_providers.iter().filter_map(|it| it.vault.as_ref());
    vaults.flat_map(|it| [endpoint_port(&it.address), POD_PORT]).collect()
}
