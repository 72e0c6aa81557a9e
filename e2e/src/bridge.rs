//! A group with a bridge to an anvil, set up as a user does: `althing up`, `althing bridge deploy`, a resumption by the
//! owners, and `althing up` again.

use std::fmt::Write;
use std::path::Path;
use std::time::Duration;

use alloy_primitives::{Address, keccak256};
use althing_bridge::rpc::Client;
pub use althing_bridge::testing::{Anvil, SUPPLY};
use althing_bridge::testing::{deploy_token, fund, key};
use althing_bridge::{Deployment, Key};
use althing_bridge_types::Sides;
use anyhow::Context;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Command;

use crate::{Consortium, Manifests, run};

const COMMAND: Duration = Duration::from_secs(120);
const API: &str = "---\napiVersion: althing.dev/v1alpha1";
/// The chain id of the foreign chain.
pub const FOREIGN_CHAIN_ID: u64 = 31_337;

/// The seeds of the two owners' keys, which are also the names of their files.
pub const OWNERS: [&str; 2] = ["owner-a.key", "owner-b.key"];

/// The limits of a Bridge whose case does not depend on them, as a line of its spec.
pub const WIDE_LIMITS: &str = "  limits: {minimum: \"1\", daily: \"1000000000000000\"}\n";

/// Gives each node of `manifests`, which are those of `Manifests::uniform(4, 1)`, an agency of its own with one seat. The
/// group is then safe for a bridge.
pub fn with_four_agencies(manifests: &str) -> String {
    let mut text = manifests.to_owned();
    let mut seats = "{agency: agency-a}".to_owned();
    for (node, letter) in (1..).zip(['b', 'c', 'd']) {
        let own = format!("{{name: node-{node}}}\nspec: {{agency: agency-");
        text = text.replace(&format!("{own}a"), &format!("{own}{letter}"));
        let _ = write!(seats, ", {{agency: agency-{letter}}}");
        let _ = write!(
            text,
            "{API}\nkind: Agency\nmetadata: {{name: agency-{letter}}}\nspec: {{consortium: trade, approval: Manifest}}\n"
        );
    }
    text.replace("{agency: agency-a, weight: 1}", &seats)
}

/// Writes the key files `user.key` and [`OWNERS`] into `folder`, and returns the owners' accounts.
pub fn write_keys(folder: &Path) -> anyhow::Result<[Address; 2]> {
    std::fs::write(folder.join("user.key"), keccak256("user").to_string())?;
    for seed in OWNERS {
        std::fs::write(folder.join(seed), keccak256(seed).to_string())?;
    }
    Ok([key(OWNERS[0])?.address(), key(OWNERS[1])?.address()])
}

/// The Bridge `test` on `group-1`, which has a sealer of each of four agencies. `agency-a` and `agency-b` must both sign.
#[derive(Debug)]
pub struct Bridged {
    pub consortium: Consortium,
    pub anvil: Anvil,
    pub clients: Sides<Client>,
    pub deployment: Deployment,
    /// It holds [`SUPPLY`] of the token, and ether. Its secret is the Keccak-256 of `user`.
    pub user: Key,
    /// The folder in which commands run. It has the files of [`write_keys`].
    pub folder: TempDir,
    pub manifests: TempDir,
}

impl Bridged {
    /// `fields` are further lines of the Bridge's spec, each indented by two spaces, and must have `limits`.
    /// Anvil's blocks are final at once.
    pub async fn start(fields: &str) -> anyhow::Result<Self> {
        let anvil = Anvil::start(FOREIGN_CHAIN_ID, &[])?;
        let url = anvil.url.clone();
        Self::start_behind(anvil, &[url], fields).await
    }

    /// Does what [`Self::start`] does, for a Bridge that reaches `anvil` through `urls`.
    pub async fn start_behind(anvil: Anvil, urls: &[String], fields: &str) -> anyhow::Result<Self> {
        let user = key("user")?;
        let foreign = anvil.client()?;
        fund(&foreign, user.address()).await?;
        let token = deploy_token(&foreign, &user).await?;

        let manifests = tempfile::Builder::new().prefix("althing-bridge-").tempdir()?;
        let file = manifests.path().join("all.yaml");
        let folder = tempfile::tempdir()?;
        let [first, second] = write_keys(folder.path())?;
        let mut text = with_four_agencies(&Manifests::uniform(4, 1).render());
        let url = urls.join("\\n");
        write!(
            text,
            "---\napiVersion: v1\nkind: Secret\nmetadata: {{name: anvil}}\nstringData: {{urls: \"{url}\"}}\n\
             {API}\nkind: Bridge\nmetadata: {{name: test}}\nspec:\n  group: group-1\n  token: {{address: \"{token}\"}}\n  \
             foreign: {{chainId: {FOREIGN_CHAIN_ID}, endpointsSecretName: anvil, finality: {{depth: 0}}}}\n  \
             signers: [{{agency: agency-a, owner: \"{first}\"}}, {{agency: agency-b, owner: \"{second}\"}}]\n  threshold: 2\n{fields}"
        )?;
        std::fs::write(&file, &text)?;
        let consortium = Consortium::start_folder(manifests.path()).await?;

        let mut deploy = consortium.althing()?;
        let field = run(
            deploy
                .args(["bridge", "deploy", "--key"])
                .arg(folder.path().join("user.key")),
            COMMAND,
        )
        .await?;
        std::fs::write(&file, text + &field)?;
        let status = run(consortium.althing()?.args(["bridge", "status", "-o", "json"]), COMMAND).await?;
        let status: Value = serde_json::from_str(&status)?;
        for signer in status["signers"].as_array().context("the signers")? {
            fund(&foreign, serde_json::from_value(signer["account"].clone())?).await?;
        }

        let rpc = consortium.member(0)?.rpc(1)?;
        let home = Client::of_urls(rpc.quantity("eth_chainId", json!([])).await?, rpc.url())?;
        let clients = Sides { foreign, home };
        let founders: Sides<Address> =
            serde_json::from_value(serde_yaml::from_str::<Value>(&field)?["contracts"].take())?;
        let bridged = Self {
            deployment: Deployment::new(token, Sides::from_fn(|side| clients[side].chain_id()), founders),
            consortium,
            anvil,
            clients,
            user,
            folder,
            manifests,
        };
        bridged.pass("resume").await?;
        bridged.consortium.up().await?;
        Ok(bridged)
    }

    /// Prepares `althing bridge` with these words, in which `KEY` stands for the user's key file.
    pub fn prepare(&self, words: &str) -> anyhow::Result<Command> {
        let mut command = self.consortium.althing()?;
        let words = words.split(' ').map(|it| if it == "KEY" { "user.key" } else { it });
        command.arg("bridge").args(words).current_dir(self.folder.path());
        Ok(command)
    }

    /// Runs the command that [`Self::prepare`] returns.
    pub async fn command(&self, words: &str) -> anyhow::Result<String> {
        run(&mut self.prepare(words)?, COMMAND).await
    }

    /// Writes the proposal of `althing bridge propose ACTION` into `file`.
    pub async fn propose(&self, action: &str, file: &str) -> anyhow::Result<()> {
        let proposal = self.command(&format!("propose {action}")).await?;
        Ok(std::fs::write(self.folder.path().join(file), proposal)?)
    }

    /// Proposes `action`, has both owners sign it, and executes it.
    pub async fn pass(&self, action: &str) -> anyhow::Result<()> {
        self.propose(action, "proposal.json").await?;
        for owner in OWNERS {
            self.command(&format!("sign proposal.json --key {owner}")).await?;
        }
        self.command("execute proposal.json --key KEY").await.map(drop)
    }
}
