//! The operator's command line: flags, each with its environment variable.

use std::net::SocketAddr;

use althing_planner::restarts::CANARY_SECONDS;
use clap::{Args, Parser, Subcommand, ValueEnum};

/// The Althing operator runs ledgers on Kubernetes from Consortium, Agency, Group, Node and Bridge manifests.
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

/// The options of `althing-operator run`.
#[derive(Clone, Debug, Args)]
pub struct RunArguments {
    /// The namespaces to watch, separated by commas. By default, all namespaces are watched.
    #[arg(long, env = "ALTHING_WATCH_NAMESPACES", value_delimiter = ',')]
    pub watch_namespaces: Vec<String>,
    /// The default image for new nodes. A node that has already run keeps its image until its manifest names another.
    #[arg(long, env = "ALTHING_NODE_IMAGE", default_value = concat!("localhost/althing/node:", env!("CARGO_PKG_VERSION")))]
    pub node_image: String,
    /// Additional images that nodes may run, separated by commas. A trailing `*` matches any suffix. The repository of
    /// the default node image is always allowed.
    #[arg(long, env = "ALTHING_ALLOWED_IMAGES", value_delimiter = ',')]
    pub allowed_images: Vec<String>,
    /// The image of bridge agents. A change applies to all agents at once, because they keep no state.
    #[arg(long, env = "ALTHING_BRIDGE_IMAGE", default_value = concat!("localhost/althing/bridge:", env!("CARGO_PKG_VERSION")))]
    pub bridge_image: String,
    /// The image of shared web consoles. A change applies to all of them at once.
    #[arg(long, env = "ALTHING_CONSOLE_IMAGE", default_value = concat!("localhost/althing/console:", env!("CARGO_PKG_VERSION")))]
    pub console_image: String,
    /// How many seconds one canary node runs a new image before a second node gets it. With 0, an upgrade also
    /// continues if the canary restarts.
    #[arg(long, env = "ALTHING_CANARY_SECONDS", default_value_t = CANARY_SECONDS)]
    pub canary_seconds: u32,
    /// The DNS domain of the cluster.
    #[arg(long, env = "ALTHING_CLUSTER_DOMAIN", default_value = "cluster.local")]
    pub cluster_domain: String,
    /// Let the platform assign the user and group IDs of pods, as OpenShift requires.
    #[arg(long, env = "ALTHING_ASSIGNED_IDS", default_value_t = false, action = clap::ArgAction::Set)]
    pub assigned_ids: bool,
    /// The address on which /livez, /readyz and /metrics are served.
    #[arg(long, env = "ALTHING_LISTEN", default_value = "[::]:8080")]
    pub listen: SocketAddr,
    /// Reconcile only while holding the Lease `althing-operator`, so that several replicas can run.
    #[arg(long, env = "ALTHING_LEADER_ELECTION", default_value_t = true, action = clap::ArgAction::Set)]
    pub leader_election: bool,
    /// Watch the cluster's machines, so that ledger nodes on a cordoned machine can be evicted one at a time during a
    /// drain.
    #[arg(long, env = "ALTHING_WATCH_MACHINES", default_value_t = false, action = clap::ArgAction::Set)]
    pub watch_machines: bool,
    /// The namespace in which the operator runs. It holds the Lease, and the NetworkPolicies of nodes admit the
    /// operator from it.
    #[arg(long, env = "POD_NAMESPACE", default_value = "default")]
    pub pod_namespace: String,
    /// The name of this operator replica in the leader election and in events.
    #[arg(long, env = "POD_NAME", default_value = "althing-operator")]
    pub pod_name: String,
    /// The number of namespaces reconciled concurrently. Memory use grows with it.
    #[arg(long, env = "ALTHING_CONCURRENCY", default_value_t = 4)]
    pub concurrency: usize,
    /// Seconds after which a watch is restarted. It also bounds the time to detect a dead connection.
    #[arg(long, env = "ALTHING_WATCH_SECONDS", default_value_t = 240, value_parser = clap::value_parser!(u32).range(1..=290))]
    pub watch_seconds: u32,
    /// Log filter: a level, or `tracing` directives such as `info,althing_operator=debug`.
    #[arg(long, env = "ALTHING_LOG", default_value = "info")]
    pub log: String,
    /// The format of log lines.
    #[arg(long, env = "ALTHING_LOG_FORMAT", value_enum, default_value_t = LogFormat::Text)]
    pub log_format: LogFormat,
}

/// The format of log lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum LogFormat {
    /// Human-readable text.
    Text,
    /// One JSON object per line.
    Json,
}

impl RunArguments {
    /// Returns the patterns of the images that nodes may run. They always include the repository of the default node
    /// image.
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

    /// Returns the namespaces to watch, sorted and without duplicates. Empty names are dropped, so an empty environment
    /// variable selects the whole cluster.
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
