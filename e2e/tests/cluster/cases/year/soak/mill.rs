//! The company that runs its node on one machine, with a supervisor instead of an operator.
//!
//! That machine is the host, which pods reach through their gateway. It cannot resolve the names of the cluster's nodes, so
//! those open the connections.

use std::path::Path;

use althing_e2e::cluster::Case;
use althing_e2e::{MACHINE_FUNCTIONS, Member, Rpc, Shell, binary};
use anyhow::ensure;
use serde_json::Value;

use super::UPGRADE;

pub(super) const NODE: &str = "mill-0";
/// The name of the company, and of the program that runs `althing` on its machine.
const COMPANY: &str = "mill";

/// Follows "Add an agency" in docs/guides/members.md. The bank is the registrar, and three of the four seats decide.
const ADMISSION: &str = r#"
cluster() { kubectl althing -n $NAMESPACE "$@"; }
cluster invite mill -f cluster
mill join mill-invitation.yaml --nodes 1 --advertise $HOST -f ours
id=$(cluster admit mill-application.yaml --phrase "$(cat ours/phrase.txt)" -f cluster | tee admit.txt | grep -oP '^0x\w+(?= in group-1)')
cat admit.txt
mill accept mill-welcome.yaml --phrase "$(cluster phrase -f cluster 2>/dev/null)" -f ours
for agency in bank carrier exporter; do cluster vote $id --as $agency -f cluster; done
"#;

/// A fault of the company's machine.
#[derive(Clone, Copy, Debug)]
pub(super) enum MillFault {
    /// The supervisor must start the node again.
    NodeKilled,
    PowerCut,
    DiskWiped,
}

pub(super) struct Mill {
    shell: Shell,
}

impl Mill {
    /// Admits the company as a member of the running group. `objects` are the manifests that the cluster has.
    pub(super) async fn admit(case: &Case, host: &str, objects: &[Value]) -> anyhow::Result<Self> {
        let mut shell = Shell::new()?;
        shell.add_machine(COMPANY)?;
        case.install_kubectl(&mut shell)?;
        shell.set("HOST", host);
        shell.set("NAMESPACE", case.namespace());
        let folder = shell.folder().join("cluster");
        std::fs::create_dir(&folder)?;
        let texts = objects.iter().map(serde_yaml::to_string);
        let texts: Vec<_> = texts.collect::<Result<_, _>>()?;
        std::fs::write(folder.join("trade.yaml"), texts.join("---\n"))?;
        let mill = Self { shell };
        mill.run(ADMISSION).await?;
        Ok(mill)
    }

    async fn run(&self, script: &str) -> anyhow::Result<String> {
        let script = format!("{MACHINE_FUNCTIONS}{script}");
        self.shell.run_commands(&script, UPGRADE).await
    }

    fn node(&self) -> anyhow::Result<Member> {
        self.shell.member(COMPANY, NODE)
    }

    /// Returns a client of the group with a token of the company.
    pub(super) async fn client(&self) -> anyhow::Result<Rpc> {
        let token = self.run("mill token create load --role send 2>/dev/null").await?;
        self.node()?.rpc(1)?.with_token(token.trim())
    }

    /// Inflicts the fault, and does what a person or a service manager would do afterwards.
    pub(super) async fn strike(&self, fault: MillFault) -> anyhow::Result<()> {
        let node = self.node()?;
        let namespace = self.shell.namespace_of(COMPANY);
        if let MillFault::NodeKilled = fault {
            // `Member::kill` would suspend the supervisor.
            return self.kill(&namespace.join(format!("processes/{NODE}.json"))).await;
        }
        self.kill(&namespace.with_file_name("supervisor.json")).await?;
        node.kill().await?;
        if let MillFault::DiskWiped = fault {
            node.lose_disk()?;
        }
        self.run("mill up -f ours").await.map(drop)
    }

    /// Kills the process that the file `record` names, and waits until it is gone.
    async fn kill(&self, record: &Path) -> anyhow::Result<()> {
        let record = record.display();
        let script = format!("dead=$(pid_in '{record}'); kill -KILL $dead; eventually '! runs $dead'");
        self.run(&script).await.map(drop)
    }

    /// Waits until the node is ready, so that the group can spare another sealer.
    pub(super) async fn votes(&self) -> anyhow::Result<()> {
        self.node()?.votes_in(1).await
    }

    /// Checks that the node's process has not panicked during the whole run.
    pub(super) fn has_not_crashed(&self) -> anyhow::Result<()> {
        let log = self.node()?.log();
        let panic = log.lines().find(|line| line.contains("panicked"));
        ensure!(panic.is_none(), "{NODE} has crashed: {panic:?}");
        Ok(())
    }

    /// Restarts the node with the program of the invented next release.
    pub(super) async fn upgrade(&self) -> anyhow::Result<()> {
        self.run_next("up -f ours").await
    }

    /// Restarts the upgraded node, and checks that its log has this line.
    pub(super) async fn restart(&self, expected: &str) -> anyhow::Result<()> {
        self.run_next(&format!("restart {NODE}")).await?;
        ensure!(
            self.node()?.log().contains(expected),
            "{NODE} has not logged: {expected}"
        );
        Ok(())
    }

    async fn run_next(&self, words: &str) -> anyhow::Result<()> {
        let next = binary("althing-node-next")?;
        let script = format!("ALTHING_NODE_BINARY='{}' mill {words}", next.display());
        self.run(&script).await.map(drop)
    }

    /// Returns the findings of `althing doctor` and the end of the node's log, for the report of a failure.
    pub(super) async fn evidence(&self) -> String {
        let findings = self.run("mill doctor || true").await.unwrap_or_default();
        let log = self.node().map(|node| node.log()).unwrap_or_default();
        let lines: Vec<_> = log.lines().collect();
        format!("{findings}\n{}", lines[lines.len().saturating_sub(40)..].join("\n"))
    }
}
