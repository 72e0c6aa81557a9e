//! Opens the namespaces that kubectl's flags select, for the shared commands.

use std::cell::RefCell;
use std::sync::Arc;

use althing_cli::backend::Backend;
use althing_cli::command::{Program, Selection};
use althing_cli::status::{NamespaceStatus, StatusClient};
use althing_cli::terminal::output::{self, Format};
use anyhow::{Context, ensure};
use clap::Args;
use kube::Client;
use tokio::sync::OnceCell;

use crate::backend::{ClusterBackend, Purpose};
use crate::snapshot::{self, NamespaceSnapshot};
use crate::target::{Scope, Target};
use crate::warnings;

// The global flags select the namespace, so the shared commands get no further options.
#[derive(Debug, Args)]
pub(crate) struct NoOptions {}

/// The cluster that a command runs against.
pub(crate) struct Cluster {
    target: Target,
    connection: OnceCell<(Client, Scope)>,
    /// The backends from the last call of `open_all`. They are kept so that `status --watch` reuses their
    /// port-forwards.
    opened: RefCell<Vec<Arc<ClusterBackend>>>,
}

impl Cluster {
    pub(crate) fn new(target: Target) -> Self {
        Self {
            target,
            connection: OnceCell::new(),
            opened: RefCell::default(),
        }
    }

    async fn connect(&self) -> anyhow::Result<&(Client, Scope)> {
        self.connection
            .get_or_try_init(|| Box::pin(self.target.connect()))
            .await
    }
}

impl Program for Cluster {
    type FoundingOptions = NoOptions;
    type VoteOptions = NoOptions;
    type NodeOptions = NoOptions;

    async fn open(&self, selection: Selection<'_, Self>) -> anyhow::Result<Arc<dyn Backend>> {
        Ok(Arc::new(match selection {
            Selection::Founding(_) => {
                let (client, namespace) = self.target.connect_to_one().await?;
                // These commands begin with `Backend::applied`, which reads the objects.
                ClusterBackend::new(client, NamespaceSnapshot::empty(namespace), Purpose::Command)
            }
            _ => ClusterBackend::connect(&self.target, Purpose::Command).await?,
        }))
    }

    async fn open_all(&self) -> anyhow::Result<Vec<StatusClient>> {
        let (client, scope) = self.connect().await?;
        let snapshots = snapshot::read(client, scope).await?;
        let earlier = self.opened.take();
        let mut clients = vec![];
        for snapshot in snapshots {
            let namespace = snapshot.manifests.namespace.as_str();
            let backend = match earlier.iter().find(|it| it.namespace() == namespace) {
                Some(backend) => {
                    backend.update(snapshot);
                    Arc::clone(backend)
                }
                None => Arc::new(ClusterBackend::new(client.clone(), snapshot, Purpose::Inspection)),
            };
            self.opened.borrow_mut().push(Arc::clone(&backend));
            clients.push(StatusClient::new(backend));
        }
        Ok(clients)
    }

    async fn print_warnings(&self, statuses: &[NamespaceStatus], format: Format) -> anyhow::Result<bool> {
        let (client, scope) = self.connect().await?;
        if statuses.is_empty() && format == Format::Table {
            output::line_to_stderr(&format!("no consortium, agency, group or node in {scope}"));
        }
        let snapshots: Vec<_> = self.opened.borrow().iter().map(|it| (*it.snapshot()).clone()).collect();
        Ok(warnings::print(client, &snapshots, statuses).await)
    }

    fn without_nodes(&self) -> anyhow::Result<String> {
        let (_, scope) = self.connection.get().context("the cluster has not been read")?;
        ensure!(
            !self.opened.borrow().is_empty(),
            "no consortium, agency, group or node in {scope}; name another namespace with -n"
        );
        Ok(format!("{scope} examined; nothing is wrong"))
    }
}
