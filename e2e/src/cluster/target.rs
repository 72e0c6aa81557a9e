//! Which cluster cases run on.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};
use tokio::sync::Mutex;

use super::down::down;
use super::layout::{KUBECONFIG_VARIABLE, Layout};
use super::running::Cluster;
use super::up::{Progress, up};

/// The name of the second cluster that a case may start beside the one it runs on.
pub(super) const SECOND: &str = "second";
/// The name of the cluster of several machines that a case may start.
pub(super) const MACHINES: &str = "machines";

/// The cluster that cases run on: one they are given, or one they started and stop.
#[derive(Debug)]
pub struct Target {
    kubeconfig: PathBuf,
    cluster: Option<Cluster>,
    own: bool,
}

/// The names of the clusters that this process has started.
static STARTED: Mutex<BTreeSet<String>> = Mutex::const_new(BTreeSet::new());

impl Target {
    /// The cluster that [`KUBECONFIG_VARIABLE`] names; else a new one of this name, with the images of the project that have been built.
    pub async fn choose(name: &str, progress: Progress<'_>) -> anyhow::Result<Self> {
        if let Some(named) = std::env::var_os(KUBECONFIG_VARIABLE) {
            return Self::given(Path::new(&named));
        }
        Self::start(name, 0, progress).await
    }

    /// A new cluster of this name with so many further machines, and the images of the project that have been built.
    pub(super) async fn start(name: &str, machines: usize, progress: Progress<'_>) -> anyhow::Result<Self> {
        let layout = Layout::new(name, None)?;
        STARTED.lock().await.insert(name.to_owned());
        // Remove any cluster that a killed earlier run left behind.
        down(&layout).await?;
        let cluster = up(&layout, None, machines, progress).await?;
        for image in cluster.load_built().await? {
            progress(&format!("loaded {}", image.display()));
        }
        Ok(Self {
            kubeconfig: cluster.kubeconfig(),
            cluster: Some(cluster),
            own: true,
        })
    }

    /// A cluster that is there already. One that `althing-cluster up` started is known as such by what lies beside its
    /// kubeconfig.
    fn given(kubeconfig: &Path) -> anyhow::Result<Self> {
        ensure!(
            kubeconfig.is_file(),
            "{KUBECONFIG_VARIABLE} names {}, which is no file; name a kubeconfig, or unset it to have a cluster started",
            kubeconfig.display()
        );
        let kubeconfig = std::path::absolute(kubeconfig).context(KUBECONFIG_VARIABLE)?;
        let folder = kubeconfig.parent();
        let layout = folder.and_then(|folder| Layout::new("given", Some(folder)).ok());
        let cluster = layout.map(|layout| Cluster::find(&layout)).transpose()?.flatten();
        Ok(Self {
            kubeconfig,
            cluster,
            own: false,
        })
    }

    /// The administrator's kubeconfig.
    pub fn kubeconfig(&self) -> &Path {
        &self.kubeconfig
    }

    /// Environment variables that point kubectl and Helm at this cluster. They cache by server address, which all clusters of this machine
    /// share, so each cluster gets its own cache folder.
    pub fn environment(&self) -> Vec<(&'static str, PathBuf)> {
        let mut environment = vec![("KUBECONFIG", self.kubeconfig.clone())];
        if self.cluster.is_some() {
            environment.push(("KUBECACHEDIR", self.kubeconfig.with_file_name("kubectl-cache")));
        }
        environment
    }

    /// The cluster itself, when it is one of this machine: its audit log can be read, its programs stopped.
    pub fn cluster(&self) -> Option<&Cluster> {
        self.cluster.as_ref()
    }

    /// Stops the clusters that this process started, also one that is just being started. Those of another run stay.
    pub async fn release() -> anyhow::Result<()> {
        let started = STARTED.lock().await;
        for name in started.iter().rev() {
            down(&Layout::new(name, None)?).await?;
        }
        Ok(())
    }

    /// Whether it goes when the cases are done.
    pub fn is_own(&self) -> bool {
        self.own
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::Network;

    #[test]
    fn a_kubeconfig_that_is_not_there_is_refused_with_the_other_way() {
        let error = Target::given(Path::new("/nowhere/kubeconfig")).unwrap_err().to_string();
        assert!(
            error.contains(KUBECONFIG_VARIABLE) && error.contains("unset"),
            "{error}"
        );
    }

    #[test]
    fn a_cluster_of_this_machine_is_known_by_its_folder() {
        let folder = tempfile::tempdir().unwrap();
        let kubeconfig = folder.path().join("kubeconfig");
        std::fs::write(&kubeconfig, "").unwrap();
        assert!(Target::given(&kubeconfig).unwrap().cluster().is_none());
        let layout = Layout::new("blue", Some(folder.path())).unwrap();
        Cluster::new(layout, Network::new(4).unwrap()).unwrap();
        let found = Target::given(&kubeconfig).unwrap();
        let found = found.cluster().unwrap();
        assert_eq!((found.name(), found.network().number()), ("blue", 4));
    }
}
