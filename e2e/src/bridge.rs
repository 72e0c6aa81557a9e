//! A group with a bridge to an anvil, set up as a user does: `althing up`, `althing bridge deploy`, and `althing up` again.

use std::fmt::Write;
use std::path::PathBuf;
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

use crate::{Consortium, Manifests, run};

const COMMAND: Duration = Duration::from_secs(120);
const FOREIGN_CHAIN_ID: u64 = 31_337;

/// The Bridge `test` on `group-1`, with threshold 2. `node-0` of `agency-a` and `node-1` of `agency-b` seal, and both agencies sign.
#[derive(Debug)]
pub struct Bridged {
    pub consortium: Consortium,
    pub anvil: Anvil,
    pub clients: Sides<Client>,
    pub deployment: Deployment,
    /// It holds [`SUPPLY`] of the token, and ether. Its secret is the Keccak-256 of `user`.
    pub user: Key,
    /// The user's key, as hex digits.
    pub key_file: PathBuf,
    _manifests: TempDir,
}

impl Bridged {
    /// `fields` are further lines of the Bridge's spec, each indented by two spaces. Anvil's blocks are final at once.
    pub async fn start(fields: &str) -> anyhow::Result<Self> {
        let anvil = Anvil::start(FOREIGN_CHAIN_ID, &[])?;
        let user = key("user")?;
        let foreign = anvil.client()?;
        fund(&foreign, user.address()).await?;
        let token = deploy_token(&foreign, &user).await?;

        let folder = tempfile::Builder::new().prefix("althing-bridge-").tempdir()?;
        let file = folder.path().join("all.yaml");
        let key_file = folder.path().join("user.key");
        std::fs::write(&key_file, keccak256("user").to_string())?;
        let own = "{name: node-1}\nspec: {agency: agency-";
        let mut text = Manifests::uniform(2, 1)
            .render()
            .replace(&format!("{own}a"), &format!("{own}b"));
        let api = "---\napiVersion: althing.dev/v1alpha1";
        let url = &anvil.url;
        write!(
            text,
            "{api}\nkind: Agency\nmetadata: {{name: agency-b}}\nspec: {{consortium: trade, approval: Manifest}}\n\
             ---\napiVersion: v1\nkind: Secret\nmetadata: {{name: anvil}}\nstringData: {{urls: \"{url}\"}}\n\
             {api}\nkind: Bridge\nmetadata: {{name: test}}\nspec:\n  group: group-1\n  token: {{address: \"{token}\"}}\n  \
             foreign: {{chainId: {FOREIGN_CHAIN_ID}, endpointsSecretName: anvil, finality: {{depth: 0}}}}\n  \
             signers: [{{agency: agency-a}}, {{agency: agency-b}}]\n  threshold: 2\n{fields}"
        )?;
        std::fs::write(&file, &text)?;
        let consortium = Consortium::start_folder(folder.path()).await?;

        let mut deploy = consortium.althing()?;
        let field = run(deploy.args(["bridge", "deploy", "--key"]).arg(&key_file), COMMAND).await?;
        std::fs::write(&file, text + &field)?;
        let status = run(consortium.althing()?.args(["bridge", "status", "-o", "json"]), COMMAND).await?;
        let status: Value = serde_json::from_str(&status)?;
        for signer in status["signers"].as_array().context("the signers")? {
            fund(&foreign, serde_json::from_value(signer["account"].clone())?).await?;
        }
        consortium.up().await?;

        let rpc = consortium.member(0)?.rpc(1)?;
        let home = Client::of_urls(rpc.quantity("eth_chainId", json!([])).await?, rpc.url())?;
        let clients = Sides { foreign, home };
        let founders: Sides<Address> =
            serde_json::from_value(serde_yaml::from_str::<Value>(&field)?["contracts"].take())?;
        Ok(Self {
            deployment: Deployment::new(token, Sides::from_fn(|side| clients[side].chain_id()), founders),
            consortium,
            anvil,
            clients,
            user,
            key_file,
            _manifests: folder,
        })
    }

    /// Runs `althing bridge` with these words, in which `KEY` stands for the user's key.
    pub async fn command(&self, words: &str) -> anyhow::Result<String> {
        let mut command = self.consortium.althing()?;
        let words = words.split(' ').map(|it| {
            if it == "KEY" {
                self.key_file.as_os_str()
            } else {
                it.as_ref()
            }
        });
        run(command.arg("bridge").args(words), COMMAND).await
    }
}
