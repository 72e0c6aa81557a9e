//! `kubectl althing bridge`.

use std::sync::Arc;

use althing_cli::bridge::Options;
use althing_cli::terminal::output::Format;
use althing_kubernetes::secrets;
use althing_operator::plan::agent::URLS_FILE;
use anyhow::Context;

use crate::backend::ClusterBackend;
use crate::target::Target;

pub(crate) async fn run(target: &Target, options: &Options, format: Format) -> anyhow::Result<bool> {
    let backend = Arc::new(ClusterBackend::connect(target).await?.0);
    let urls = async |name: &str| {
        let urls = secrets::texts(&backend.secret(name).await?).remove(URLS_FILE);
        urls.with_context(|| format!("Secret {name} has no key {URLS_FILE}"))
    };
    althing_cli::bridge::run(backend.clone(), urls, options, format).await
}
