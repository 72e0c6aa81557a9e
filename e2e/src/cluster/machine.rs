//! More machines of a cluster, beside the one with the control plane: their power can be cut, and their wires.
//!
//! ```text
//! <name>    etcd, API server, controllers, …, kubelet        10.99.N.2  pods 10.244.N.0/24
//!   ║  ╲
//! <name>-1 ══ <name>-2    containerd, kubelet, proxy, volumes, each with addresses and namespaces of its own
//! ```
//!
//! Each is kept as a cluster is, in a folder of the cluster's: what removes the one removes the others. Every two of them are joined by
//! a wire.

use std::fs;

use anyhow::Context;

use super::layout::Layout;
use super::network::{Network, namespace, nft};
use super::program::Program;
use super::running::Cluster;
use super::{containerd, images, kubelet, namespaces, process, proxy, storage, up};

/// The table of the rules that cut a machine off.
const CUT: &str = "althing-cut";

/// One machine without a control plane.
#[derive(Debug, Clone)]
pub struct Machine(Cluster);

/// The places of the machine of this number, from 1.
pub(super) fn layout(cluster: &Layout, number: usize) -> anyhow::Result<Layout> {
    let folder = cluster.state().join(format!("m{number}"));
    Layout::new(&format!("{}-{number}", cluster.name()), Some(&folder))
}

/// The programs of a machine.
fn programs(layout: &Layout, network: Network) -> Vec<Program> {
    vec![
        containerd::containerd(),
        proxy::kube_proxy(),
        storage::volumes(layout),
        kubelet::kubelet(layout, network),
    ]
}

impl Machine {
    /// Those that were made for a cluster.
    pub(super) fn all(cluster: &Layout) -> anyhow::Result<Vec<Self>> {
        let mut machines = vec![];
        while let Some(found) = Cluster::find(&layout(cluster, machines.len() + 1)?)? {
            machines.push(Self(found));
        }
        Ok(machines)
    }

    /// Makes it, joins it to the others, and turns it on. Its configuration is written.
    pub(super) async fn make(layout: Layout, network: Network, others: &[(String, Network)]) -> anyhow::Result<Self> {
        let machine = Self(Cluster::new(layout, network)?);
        network.make(machine.name()).await?;
        for (name, other) in others {
            network.wire(machine.name(), *other, name).await?;
            network.reach_pods(machine.name(), *other, name).await?;
        }
        super::cgroups::make(machine.name())?;
        machine.turn_on().await?;
        Ok(machine)
    }

    /// Its name, which is that of its Kubernetes node.
    pub fn name(&self) -> &str {
        self.0.name()
    }

    /// Its addresses.
    pub fn network(&self) -> Network {
        self.0.network()
    }

    /// Cuts its power: every process on it is gone at once, what is on its disk stays.
    pub async fn turn_off(&self) -> anyhow::Result<()> {
        self.0.process(namespaces::HOLDER)?.kill().await?;
        process::empty(&namespace(self.name())).await
    }

    /// Gives it power again.
    pub async fn turn_on(&self) -> anyhow::Result<()> {
        let layout = self.0.layout();
        // The memory of a machine does not outlive its power, nor do its processes.
        for gone in [layout.outside("/run"), layout.state().join("processes")] {
            if gone.exists() {
                fs::remove_dir_all(&gone).with_context(|| format!("empty {}", gone.display()))?;
            }
        }
        for folder in layout.folders() {
            fs::create_dir_all(&folder).with_context(|| format!("make {}", folder.display()))?;
        }
        namespaces::make(layout).await?;
        for program in programs(layout, self.network()) {
            self.0.run(&program).await?;
            if program.name == "containerd" {
                up::containerd_listens(&self.0).await?;
                images::load_own(layout).await?;
            }
        }
        Ok(())
    }

    /// Starts again what remembers the cluster's objects.
    pub(super) async fn restart_programs(&self) -> anyhow::Result<()> {
        for program in programs(self.0.layout(), self.network()) {
            if program.name != "containerd" {
                self.0.stop(program.name).await?;
                self.0.run(&program).await?;
            }
        }
        Ok(())
    }

    /// Cuts it off every other machine, and everything on it off everything elsewhere.
    pub async fn cut_off(&self) -> anyhow::Result<()> {
        let drop_all = |hook: &str, way: &str| {
            format!(
                "add chain inet {CUT} {hook} {{ type filter hook {hook} priority -300; }}; \
                 add rule inet {CUT} {hook} {way} != \"lo\" drop"
            )
        };
        let comes = drop_all("prerouting", "iifname");
        let goes = drop_all("output", "oifname");
        let rules = format!("add table inet {CUT}; {comes}; {goes}");
        nft(self.name(), &rules).await
    }

    /// Joins it again.
    pub async fn join_again(&self) -> anyhow::Result<()> {
        nft(self.name(), &format!("add table inet {CUT}; delete table inet {CUT}")).await
    }

    /// The cluster's programs on it, as if it were one.
    pub(super) fn as_cluster(&self) -> &Cluster {
        &self.0
    }
}
