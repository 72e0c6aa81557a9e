//! A program of the cluster: what it is called and how it is started.

use std::path::Path;

use super::layout::BIN;

/// A program and its arguments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Program {
    /// Names the program's log and process record.
    pub(super) name: &'static str,
    /// Where the cluster finds it.
    pub(super) path: String,
    /// Its arguments.
    pub(super) args: Vec<String>,
}

impl Program {
    /// One of those that `scripts/setup.sh cluster` built. The arguments are lines, one each.
    pub(super) fn built(name: &'static str, args: &str) -> Self {
        Self {
            path: Path::new(BIN).join(name).display().to_string(),
            ..Self::installed(name, args)
        }
    }

    /// One of the machine's packages.
    pub(super) fn installed(name: &'static str, args: &str) -> Self {
        Self {
            name,
            path: name.to_owned(),
            args: args.split_whitespace().map(str::to_owned).collect(),
        }
    }

    /// Settings of Go's runtime that leave more of a small machine to the cases: fewer garbage collections, and fewer threads that
    /// spin for work. The API server keeps all cores, because everything waits for it.
    pub(super) fn environment(&self) -> [(&'static str, String); 3] {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let threads = if self.name == "kube-apiserver" {
            cores
        } else {
            cores.div_ceil(2)
        };
        [
            ("GOGC", "400".to_owned()),
            ("GOMEMLIMIT", "2GiB".to_owned()),
            ("GOMAXPROCS", threads.to_string()),
        ]
    }
}
