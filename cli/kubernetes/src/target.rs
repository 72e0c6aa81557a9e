//! Selects the cluster and the namespaces to work on, from the same flags and kubeconfig files as kubectl.

use std::path::PathBuf;
use std::time::Duration;

use althing_cli::manual::GLOBAL_OPTIONS;
use althing_planner::name::Namespace;
use anyhow::{Context, bail};
use clap::Args;
use kube::config::{KubeConfigOptions, Kubeconfig};
use kube::{Api, Client, Config};

/// The time limit for connecting to the API server.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The default time limit for reading from the API server.
const READ_TIMEOUT: Duration = Duration::from_secs(30);

/// The options that select a cluster and a namespace, as in kubectl.
#[derive(Clone, Debug, Args)]
pub(crate) struct Target {
    /// The namespace [default: the context's namespace]
    #[arg(short, long, global = true, help_heading = GLOBAL_OPTIONS)]
    pub namespace: Option<String>,
    /// Include all namespaces
    #[arg(short = 'A', long, global = true, help_heading = GLOBAL_OPTIONS, conflicts_with = "namespace")]
    pub all_namespaces: bool,
    /// The kubeconfig file [default: $KUBECONFIG, else ~/.kube/config]
    #[arg(long, global = true, help_heading = GLOBAL_OPTIONS, value_name = "FILE")]
    pub kubeconfig: Option<PathBuf>,
    /// The kubeconfig context to use
    #[arg(long, global = true, help_heading = GLOBAL_OPTIONS)]
    pub context: Option<String>,
}

/// The namespaces that a command reads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    Namespace(String),
    /// All namespaces of the cluster, as selected by `--all-namespaces`.
    All,
}

impl Scope {
    /// Returns an API client for the objects of kind `K` in the selected namespaces.
    pub(crate) fn api<K>(&self, client: &Client) -> Api<K>
    where
        K: kube::Resource<Scope = kube::core::NamespaceResourceScope>,
        K::DynamicType: Default,
    {
        match self {
            Self::Namespace(name) => Api::namespaced(client.clone(), name),
            Self::All => Api::all(client.clone()),
        }
    }
}

impl std::fmt::Display for Scope {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Namespace(name) => write!(f, "namespace {name}"),
            Self::All => f.write_str("any namespace"),
        }
    }
}

impl Target {
    /// Returns the `--kubeconfig` and `--context` arguments that make another command use the same cluster, from any
    /// working directory.
    pub(crate) fn selectors(&self) -> Vec<String> {
        let file = self.kubeconfig.as_ref().and_then(|it| std::path::absolute(it).ok());
        let file = file.map(|it| ["--kubeconfig".to_owned(), it.display().to_string()]);
        let context = self.context.clone().map(|it| ["--context".to_owned(), it]);
        file.into_iter().chain(context).flatten().collect()
    }

    /// Builds a Kubernetes client for a command that acts in exactly one namespace. Fails if `--all-namespaces` was
    /// given.
    pub(crate) async fn connect_to_one(&self) -> anyhow::Result<(Client, Namespace)> {
        let (client, Scope::Namespace(name)) = self.connect().await? else {
            bail!("this command works in only one namespace; name it with -n");
        };
        Ok((client, Namespace::new(name)?))
    }

    /// Builds a Kubernetes client from the kubeconfig and the flags, and returns it with the selected namespaces.
    pub(crate) async fn connect(&self) -> anyhow::Result<(Client, Scope)> {
        self.connect_with(Some(READ_TIMEOUT)).await
    }

    /// Builds a Kubernetes client with the given read timeout, and returns it with the selected namespaces. With
    /// `None`, reads wait indefinitely.
    pub(crate) async fn connect_with(&self, read_timeout: Option<Duration>) -> anyhow::Result<(Client, Scope)> {
        let options = KubeConfigOptions {
            context: self.context.clone(),
            ..KubeConfigOptions::default()
        };
        let config = match &self.kubeconfig {
            Some(file) => {
                let kubeconfig = Kubeconfig::read_from(file).with_context(|| format!("read {}", file.display()))?;
                Config::from_custom_kubeconfig(kubeconfig, &options).await
            }
            None => Config::from_kubeconfig(&options).await,
        }
        .context("find the cluster; name it by --kubeconfig, --context or KUBECONFIG")?;
        let scope = match (&self.namespace, self.all_namespaces) {
            (_, true) => Scope::All,
            (Some(name), false) => Scope::Namespace(name.clone()),
            (None, false) => Scope::Namespace(config.default_namespace.clone()),
        };
        Ok((client(config, read_timeout)?, scope))
    }
}

/// Builds a Kubernetes client with the ServiceAccount of the pod in which this program runs, and returns it with the
/// pod's namespace.
pub(crate) fn connect_in_pod() -> anyhow::Result<(Client, Namespace)> {
    let config = Config::incluster().context("read the pod's ServiceAccount")?;
    let namespace = Namespace::new(config.default_namespace.clone())?;
    Ok((client(config, Some(READ_TIMEOUT))?, namespace))
}

fn client(mut config: Config, read_timeout: Option<Duration>) -> anyhow::Result<Client> {
    config.connect_timeout = Some(CONNECT_TIMEOUT);
    config.read_timeout = read_timeout;
    config.default_retry = false;
    althing_operator::tls_provider::install();
    Client::try_from(config).context("make a client")
}
