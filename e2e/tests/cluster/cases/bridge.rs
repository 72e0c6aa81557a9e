//! A Bridge, set up as docs/add-ons/bridge.md says. Anvil runs on the host, which pods reach through their gateway.

use alloy_primitives::{Address, U256};
use alloy_sol_types::SolCall;
use althing_bridge::Key;
use althing_bridge::abi::Erc20;
use althing_bridge::rpc::Block;
use althing_bridge::testing::{Anvil, SUPPLY, deploy_token, fund, key};
use althing_e2e::bridge::{OWNERS, with_four_agencies, write_keys};
use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Operator};
use althing_e2e::{binary, run};
use anyhow::{Context, ensure};
use serde_json::json;
use tempfile::TempDir;
use tokio::process::Command;

use super::consortium::{API, CONVERGENCE, manifests, whole};

/// The foreign chain of the Bridge `rlc`, with a token and its holder.
pub(super) struct ForeignChain<'a> {
    case: &'a Case,
    anvil: Anvil,
    user: Key,
    token: Address,
    folder: TempDir,
}

impl<'a> ForeignChain<'a> {
    /// Starts the chain at the address `host`, and stores its URL in the Secret `foreign`, which gets no label.
    pub(super) async fn start(case: &'a Case, host: &str) -> anyhow::Result<Self> {
        let anvil = Anvil::start(31_337, &["--host", host])?;
        let user = key("user")?;
        let client = anvil.client()?;
        fund(&client, user.address()).await?;
        let token = deploy_token(&client, &user).await?;
        let folder = tempfile::tempdir()?;
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "foreign"}, "stringData": {"urls": anvil.url}});
        case.apply(&secret.to_string()).await?;
        Ok(Self {
            case,
            anvil,
            user,
            token,
            folder,
        })
    }

    /// Runs `kubectl althing bridge` in the folder that has the key files.
    async fn command(&self, words: &str) -> anyhow::Result<String> {
        let mut command = Command::new(binary("kubectl-althing")?);
        command.env("KUBECONFIG", self.case.target().kubeconfig());
        command
            .args(["bridge", "-n", self.case.namespace()])
            .args(words.split(' '));
        run(command.current_dir(self.folder.path()), CONVERGENCE).await
    }

    /// Runs `kubectl althing bridge` with the holder's key.
    pub(super) async fn plugin(&self, words: &str) -> anyhow::Result<String> {
        self.command(&format!("{words} --key user.key")).await
    }

    /// Returns the output of `kubectl althing bridge status -o json`.
    pub(super) async fn status(&self) -> anyhow::Result<serde_json::Value> {
        Ok(serde_json::from_str(&self.command("status -o json").await?)?)
    }

    /// Proposes `action`, has both owners sign it, and executes it as `agency`.
    async fn pass(&self, action: &str, agency: &str) -> anyhow::Result<()> {
        let proposal = self.command(&format!("propose {action}")).await?;
        std::fs::write(self.folder.path().join("proposal.json"), proposal)?;
        for owner in OWNERS {
            self.command(&format!("sign proposal.json --key {owner}")).await?;
        }
        self.plugin(&format!("execute proposal.json --as {agency}"))
            .await
            .map(drop)
    }

    /// Declares the Bridge, for which both `signers` must sign, and deploys and resumes its contracts.
    pub(super) async fn deploy(&self, signers: [&str; 2]) -> anyhow::Result<Object<'a>> {
        let owners = write_keys(self.folder.path())?;
        let declared = [0, 1].map(|it| json!({"agency": signers[it], "owner": owners[it]}));
        let spec = json!({
            "group": "group-1", "token": {"address": self.token}, "signers": declared, "threshold": 2,
            "limits": {"minimum": "1", "daily": "1000000000000"},
            "foreign": {"chainId": self.anvil.chain_id, "endpointsSecretName": "foreign", "finality": {"depth": 0}},
        });
        let manifest = format!("{{{API}, kind: Bridge, metadata: {{name: rlc}}, spec: {spec}}}");
        self.case.apply(&manifest).await?;
        let bridge = Object::of(self.case, "bridges", "rlc");
        bridge
            .wait_for_condition("Reconciling", "NotDeployed", CONVERGENCE)
            .await?;
        for signer in bridge.get().await?["status"]["signers"].as_array().context("signers")? {
            fund(
                &self.anvil.client()?,
                serde_json::from_value(signer["account"].clone())?,
            )
            .await?;
        }
        let contracts = self.plugin(&format!("deploy --as {} -o json", signers[0])).await?;
        bridge.change(&serde_json::from_str(&contracts)?).await?;
        self.pass("resume", signers[0]).await?;
        Ok(bridge)
    }

    /// Lets the agents use the Secret, and has them carry a deposit and a withdrawal.
    pub(super) async fn transfer(&self) -> anyhow::Result<()> {
        let label = ["label", "secret", "foreign", "althing.dev/secret-of=bridge.rlc"];
        self.case.kubectl(&label).await?;
        whole(self.case, CONVERGENCE).await?;
        self.plugin("deposit 3").await?;
        self.plugin("withdraw 1").await?;
        let balance = Erc20::balanceOfCall::new((self.user.address(),));
        let left = self.anvil.client()?.call(self.token, &balance, Block::Latest).await?;
        ensure!(left == U256::from(SUPPLY - 2_000_000_000), "the user has {left}");
        Ok(())
    }
}

pub(crate) async fn applied_bridge_carries_a_deposit_and_a_withdrawal(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let foreign = ForeignChain::start(&case, &cluster.network().gateway().to_string()).await?;
    let _operator = Operator::start(&case).await?;
    case.apply(&with_four_agencies(&manifests(4))).await?;
    whole(&case, CONVERGENCE).await?;
    let bridge = foreign.deploy(["agency-a", "agency-b"]).await?;
    let refusal = bridge
        .wait_for_condition("Reconciling", "WrongEndpoints", CONVERGENCE)
        .await?;
    ensure!(refusal.contains("althing.dev/secret-of=bridge.rlc"), "{refusal}");
    let agents = async || {
        let sets = case.list("statefulsets").await?;
        anyhow::Ok(
            sets.iter()
                .filter(|it| it["metadata"]["labels"]["althing.dev/kind"] == "Bridge")
                .count(),
        )
    };
    ensure!(agents().await? == 0, "an agent has a Secret without the label");
    foreign.transfer().await?;

    foreign.pass("pause --chain foreign", "agency-a").await?;
    case.eventually("the Bridge to report the pause", CONVERGENCE, || async {
        let conditions = bridge.get().await?["status"]["conditions"].to_string();
        ensure!(conditions.contains("bridge propose resume"), "{conditions}");
        Ok(())
    })
    .await?;

    // The emergency page's replacement of a stolen key. Both agents must sign, so a deposit shows that the pod has the new one.
    let account = async || anyhow::Ok(bridge.get().await?["status"]["signers"][0].clone());
    let stolen = account().await?["account"].clone();
    let secret = "secret/rlc.agency-a-agent-key";
    case.kubectl(&["annotate", secret, "althing.dev/allow-delete=true"])
        .await?;
    case.kubectl(&["delete", secret]).await?;
    let new = case.eventually("a new account", CONVERGENCE, || async {
        let signer = account().await?;
        ensure!(
            signer["agency"] == "agency-a" && signer["account"] != stolen,
            "{signer}"
        );
        Ok(serde_json::from_value(signer["account"].clone())?)
    });
    fund(&foreign.anvil.client()?, new.await?).await?;
    foreign.pass("resume", "agency-a").await?;
    whole(&case, CONVERGENCE).await?;
    foreign.plugin("deposit 1").await?;

    let refusal = bridge.delete().await.err().context("a deployed Bridge was deleted")?;
    ensure!(format!("{refusal:#}").contains("allowDelete"), "{refusal:#}");
    let mut removal = json!({"spec": {"contracts": null}});
    let refusal = bridge
        .change(&removal)
        .await
        .err()
        .context("its contracts were removed")?;
    ensure!(format!("{refusal:#}").contains("allowDelete"), "{refusal:#}");
    removal["spec"]["allowDelete"] = json!(true);
    bridge.change(&removal).await?;
    case.eventually("the agents to go", CONVERGENCE, || async {
        ensure!(agents().await? == 0, "they are there");
        Ok(())
    })
    .await?;
    ensure!(
        case.get("secret/rlc.agency-a-agent-key").await?.is_some(),
        "its key is gone"
    );
    Ok(())
}
