//! The operator's command line: flags, each with its environment variable.

use std::net::SocketAddr;

use althing_operator::plan::disruption::CANARY_SECONDS;
use clap::{Args, Parser, Subcommand, ValueEnum};

/// The Althing operator: manifests of consortiums, agencies, groups, nodes and bridges become running ledgers.
#[derive(Clone, Debug, Parser)]
#[command(name = "althing-operator", version)]
pub struct Cli {
    /// The subcommand to run.
    #[command(subcommand)]
    pub command: Command,
}

/// The operator's subcommands.
#[derive(Clone, Debug, Subcommand)]
pub enum Command {
    /// Watch manifests and reconcile them until SIGTERM.
    Run(RunArguments),
}

/// How it runs.
#[derive(Clone, Debug, Args)]
pub struct RunArguments {
    /// The namespaces to watch, separated by commas; all of the cluster when there is none.
    #[arg(long, env = "ALTHING_WATCH_NAMESPACES", value_delimiter = ',')]
    pub watch_namespaces: Vec<String>,
    /// The image of nodes whose manifest names none, and that have not run with another before.
    #[arg(long, env = "ALTHING_NODE_IMAGE", default_value = concat!("localhost/althing/node:", env!("CARGO_PKG_VERSION")))]
    pub node_image: String,
    /// Further images that nodes may run, separated by commas; a `*` at the end matches any rest. The repository of the node image is
    /// always allowed.
    #[arg(long, env = "ALTHING_ALLOWED_IMAGES", value_delimiter = ',')]
    pub allowed_images: Vec<String>,
    /// The image of the agents of bridges. They follow a change of it at once, because they keep no state.
    #[arg(long, env = "ALTHING_BRIDGE_IMAGE", default_value = concat!("localhost/althing/bridge:", env!("CARGO_PKG_VERSION")))]
    pub bridge_image: String,
    /// Seconds for which one node runs a new image before a second gets it. With 0, an upgrade does not stop at a restart either.
    #[arg(long, env = "ALTHING_CANARY_SECONDS", default_value_t = CANARY_SECONDS)]
    pub canary_seconds: u32,
    /// Mebibytes of JSON that the watched objects of one namespace may have. A namespace with more is not reconciled.
    #[arg(long, env = "ALTHING_NAMESPACE_MIB", default_value_t = 16, value_parser = clap::value_parser!(u16).range(1..))]
    pub namespace_mib: u16,
    /// The DNS domain of the cluster.
    #[arg(long, env = "ALTHING_CLUSTER_DOMAIN", default_value = "cluster.local")]
    pub cluster_domain: String,
    /// Leave the user and group ids of pods to the platform, as OpenShift demands.
    #[arg(long, env = "ALTHING_ASSIGNED_IDS", default_value_t = false, action = clap::ArgAction::Set)]
    pub assigned_ids: bool,
    /// Where /livez, /readyz and /metrics are served.
    #[arg(long, env = "ALTHING_LISTEN", default_value = "[::]:8080")]
    pub listen: SocketAddr,
    /// Work only while holding the Lease `althing-operator`, so that several replicas may run.
    #[arg(long, env = "ALTHING_LEADER_ELECTION", default_value_t = true, action = clap::ArgAction::Set)]
    pub leader_election: bool,
    /// Watch the cluster's machines, so that a drain opens the disruption budgets of the nodes on a cordoned one.
    #[arg(long, env = "ALTHING_WATCH_MACHINES", default_value_t = false, action = clap::ArgAction::Set)]
    pub watch_machines: bool,
    /// The namespace of the operator: its Lease is there, and the NetworkPolicies of nodes admit it from there.
    #[arg(long, env = "POD_NAMESPACE", default_value = "default")]
    pub pod_namespace: String,
    /// The name of this replica.
    #[arg(long, env = "POD_NAME", default_value = "althing-operator")]
    pub pod_name: String,
    /// The number of namespaces reconciled concurrently, plus one slot for namespaces that reconcile quickly. Memory use grows with it.
    #[arg(long, env = "ALTHING_CONCURRENCY", default_value_t = 4)]
    pub concurrency: usize,
    /// Seconds after which a watch is restarted. It also bounds the time to detect a dead connection.
    #[arg(long, env = "ALTHING_WATCH_SECONDS", default_value_t = 240, value_parser = clap::value_parser!(u32).range(1..=290))]
    pub watch_seconds: u32,
    /// Log filter: a level, or `tracing` directives such as `info,althing_kubernetes=debug`.
    #[arg(long, env = "ALTHING_LOG", default_value = "info")]
    pub log: String,
    /// The form of log lines.
    #[arg(long, env = "ALTHING_LOG_FORMAT", value_enum, default_value_t = LogFormat::Text)]
    pub log_format: LogFormat,
}

/// The form of log lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object a line.
    Json,
}

impl RunArguments {
    /// The patterns of the images that nodes may run; never empty.
    pub fn images(&self) -> Vec<String> {
        let name = self.node_image.split('@').next().unwrap_or_default();
        // A colon before the last slash is that of a registry's port.
        let tagged = name.rsplit_once(':').filter(|(_, tag)| !tag.contains('/'));
        let repository = tagged.map_or(name, |(repository, _)| repository);
        let own = [
            format!("{repository}:*"),
            format!("{repository}@*"),
            self.node_image.clone(),
        ];
        let listed = self.allowed_images.iter().map(|pattern| pattern.trim().to_owned());
        own.into_iter()
            .chain(listed.filter(|pattern| !pattern.is_empty()))
            .collect()
    }

    /// The namespaces without empty entries: an empty environment variable is no namespace.
    pub fn namespaces(&self) -> Vec<String> {
        let mut list: Vec<String> = self
            .watch_namespaces
            .iter()
            .map(|name| name.trim().to_owned())
            .collect();
        list.retain(|name| !name.is_empty());
        list.sort();
        list.dedup();
        list
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_list_of_namespaces_is_all_of_them() {
        let parse = |list: &str| {
            let cli = Cli::try_parse_from(["althing-operator", "run", "--watch-namespaces", list]).unwrap();
            let Command::Run(arguments) = cli.command;
            arguments.namespaces()
        };
        assert!(parse("").is_empty());
        assert_eq!(parse("b, a,,a"), ["a", "b"]);
    }

    #[test]
    fn node_image_s_repository_is_allowed_when_nothing_is_listed() {
        for image in ["mirror:5000/node", "mirror:5000/node:1", "mirror:5000/node:1@sha256:ab"] {
            let Command::Run(arguments) = Cli::parse_from(["althing-operator", "run", "--node-image", image]).command;
            assert_eq!(arguments.images(), ["mirror:5000/node:*", "mirror:5000/node@*", image]);
        }
    }
}
