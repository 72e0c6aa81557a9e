//! Companies that share nothing but files and a ledger, and the two ways in which they run commands: each on a machine of
//! its own, or each in a namespace whose manifests come from a Git repository.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, ensure};
use serde_json::Value;

use crate::cluster::Case;
use crate::operator::{Ledger, Operator};
use crate::{PATIENCE, Rpc, Shell, patience};

/// The words with which a command that was run with `--no-apply` asks to be repeated after the folder has been applied.
const REPEAT: &str = "and repeat this command";
/// The pause between two runs of a command whose result is awaited.
const INTERVAL: Duration = Duration::from_millis(500);

/// Several companies, each with one node named `COMPANY-0` and a folder of manifests named like the company.
#[derive(Debug)]
pub(super) struct Companies {
    shell: Shell,
    /// Each company's namespace with its operator. The map is empty if the companies run on machines.
    namespaces: BTreeMap<&'static str, (Case, Operator)>,
}

impl Companies {
    /// Gives each company a state directory and ports of its own.
    pub(super) fn on_machines(names: &[&'static str]) -> anyhow::Result<Self> {
        let mut shell = Shell::new()?;
        names.iter().try_for_each(|name| shell.add_machine(name))?;
        let namespaces = BTreeMap::new();
        Ok(Self { shell, namespaces })
    }

    /// Gives each company a namespace, an operator and an empty Git repository.
    pub(super) async fn through_git(case: &Case, names: &[&'static str]) -> anyhow::Result<Self> {
        let mut shell = Shell::new()?;
        case.install_kubectl(&mut shell)?;
        shell.set("GIT_CONFIG_GLOBAL", "/dev/null");
        shell.set("GIT_CONFIG_SYSTEM", "/dev/null");
        let mut namespaces = BTreeMap::new();
        for name in names {
            let home = case.within(&case.another_namespace(name).await?);
            let operator = Operator::start(&home).await?;
            shell
                .run_commands(&format!("git init --quiet {name}"), PATIENCE)
                .await?;
            namespaces.insert(*name, (home, operator));
        }
        Ok(Self { shell, namespaces })
    }

    pub(super) fn uses_git(&self) -> bool {
        !self.namespaces.is_empty()
    }

    /// Runs `althing` with these `words` as `company`, and returns its output.
    pub(super) async fn run(&self, company: &str, words: &str) -> anyhow::Result<String> {
        let program = match self.namespaces.get(company) {
            Some((home, _)) => format!("kubectl althing -n {}", home.namespace()),
            None => company.to_owned(),
        };
        let output = self.shell.run_commands(&format!("{program} {words}"), PATIENCE).await;
        output.with_context(|| format!("{company} runs {words}"))
    }

    /// Returns the JSON of a command that only reads, whatever its exit code.
    pub(super) async fn read(&self, company: &str, words: &str) -> anyhow::Result<Value> {
        let output = self.run(company, &format!("{words} -o json || true")).await?;
        serde_json::from_str(&output).with_context(|| format!("{words} of {company} printed {output:?}"))
    }

    /// Repeats [`Self::read`] until `check` accepts the result. The error after the timeout has the last reason.
    pub(super) async fn until<T>(
        &self,
        company: &str,
        words: &str,
        check: impl Fn(&Value) -> anyhow::Result<T>,
    ) -> anyhow::Result<T> {
        let deadline = tokio::time::Instant::now() + patience(PATIENCE);
        loop {
            let checked = self.read(company, words).await.and_then(|it| check(&it));
            if checked.is_ok() || tokio::time::Instant::now() > deadline {
                return checked.with_context(|| format!("wait for {words} of {company}"));
            }
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Runs a command that edits the company's folder, and returns its last output. With Git, the folder is then committed
    /// and applied, and the command is repeated for as long as it asks for that.
    pub(super) async fn edit(&self, company: &str, words: &str) -> anyhow::Result<String> {
        let words = format!("{words} -f {company}");
        let Some((home, _)) = self.namespaces.get(company) else {
            return self.run(company, &words).await;
        };
        let deadline = tokio::time::Instant::now() + patience(PATIENCE);
        loop {
            let output = self.run(company, &format!("{words} --no-apply")).await?;
            self.commit_and_sync(company, home.namespace()).await?;
            if !output.contains(REPEAT) {
                return Ok(output);
            }
            ensure!(
                tokio::time::Instant::now() < deadline,
                "{company} still waits after {words}: {output}"
            );
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Commits the company's folder, and applies a fresh copy of that commit as a GitOps controller does.
    async fn commit_and_sync(&self, company: &str, namespace: &str) -> anyhow::Result<()> {
        let commands = format!(
            "git -C {company} add --all
            git -C {company} -c user.name={company} -c user.email={company}@example.com commit --quiet --allow-empty --message=Sync
            copy=$(mktemp -d -p .)
            git -C {company} archive HEAD | tar -x -C $copy
            kubectl apply --server-side --field-manager=gitops -n {namespace} -f $copy
            rm -r $copy"
        );
        self.shell.run_commands(&commands, PATIENCE).await.map(drop)
    }

    /// Returns a client of `group` on the company's node, with a token as the company's applications would get it.
    pub(super) async fn client(&self, company: &str, group: u32) -> anyhow::Result<Rpc> {
        let token = self.run(company, "token create application --role send").await?;
        let node = format!("{company}-0");
        match self.namespaces.get(company) {
            Some((home, _)) => {
                let tokens = BTreeMap::from([(node.clone(), token.trim().to_owned())]);
                let ledger = Ledger::new(home, group, &[&node]).with_tokens(tokens);
                ledger.following_rpc(&node).await
            }
            None => self.shell.member(company, &node)?.rpc(group)?.with_token(token.trim()),
        }
    }

    /// Returns a client of `group` on the company's node that shows no credentials.
    pub(super) async fn stranger(&self, company: &str, group: u32) -> anyhow::Result<Rpc> {
        let node = format!("{company}-0");
        match self.namespaces.get(company) {
            Some((home, _)) => Ledger::new(home, group, &[&node]).rpc(&node).await,
            None => self.shell.member(company, &node)?.rpc(group),
        }
    }
}
