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
const API: &str = "---\napiVersion: althing.dev/v1alpha1";
const FOREIGN_CHAIN_ID: u64 = 31_337;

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

/// The Bridge `test` on `group-1`, which has a sealer of each of four agencies. `agency-a` and `agency-b` must both sign.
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
    /// `fields` are further lines of the Bridge's spec, each indented by two spaces, and must have `limits`.
    /// Anvil's blocks are final at once.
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
        let mut text = with_four_agencies(&Manifests::uniform(4, 1).render());
        let url = &anvil.url;
        write!(
            text,
            "---\napiVersion: v1\nkind: Secret\nmetadata: {{name: anvil}}\nstringData: {{urls: \"{url}\"}}\n\
             {API}\nkind: Bridge\nmetadata: {{name: test}}\nspec:\n  group: group-1\n  token: {{address: \"{token}\"}}\n  \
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
