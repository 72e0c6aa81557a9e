//! The two places where nodes run, and every difference between them that planning or a message depends on.

use crate::name::Namespace;

/// Where a namespace's nodes run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Platform {
    /// As processes on one machine, with their files in a state directory.
    Machine,
    /// As pods on a Kubernetes cluster.
    #[default]
    Cluster,
}

impl Platform {
    /// Returns whether a node's files are in a folder that outlives each plan, and to which the node may write. The node
    /// then keeps running a group that is no longer planned, and a changed file reaches it at once. A ConfigMap instead
    /// has exactly the planned files, and is limited in size.
    pub const fn has_node_folders(self) -> bool {
        matches!(self, Self::Machine)
    }

    /// Returns whether one node cannot change another's files. Only then is a claim worth more if several nodes make it.
    pub const fn isolates_nodes(self) -> bool {
        matches!(self, Self::Cluster)
    }

    /// Returns whether another controller may still create a missing Secret. Otherwise only the user can.
    pub const fn may_gain_secrets(self) -> bool {
        matches!(self, Self::Cluster)
    }

    /// Returns whether programs come from container images.
    pub const fn runs_images(self) -> bool {
        matches!(self, Self::Cluster)
    }

    /// Returns the command that applies changed manifests.
    pub const fn apply_command(self) -> &'static str {
        match self {
            Self::Machine => "althing up",
            Self::Cluster => "kubectl apply",
        }
    }

    /// Describes how a changed Secret reaches a node, for use in advice.
    pub const fn secret_delivery(self) -> &'static str {
        match self {
            Self::Machine => "run althing up to pass a changed Secret on to the node",
            Self::Cluster => "a changed Secret takes up to two minutes to reach the pod",
        }
    }

    /// Returns the name of the command-line program for this platform, for use in suggested commands.
    pub const fn program(self) -> &'static str {
        match self {
            Self::Machine => "althing",
            Self::Cluster => "kubectl althing",
        }
    }

    /// Returns the command whose subcommands restore keys.
    pub const fn restore_program(self) -> &'static str {
        match self {
            Self::Machine => "althing machine",
            Self::Cluster => "kubectl althing namespace",
        }
    }

    /// Returns the command line that runs this platform's program with `words` on `namespace`.
    pub fn command(self, namespace: &Namespace, words: &str) -> String {
        match self {
            Self::Machine => format!("althing {words}"),
            Self::Cluster => format!("kubectl althing {words} -n {namespace}"),
        }
    }
}
