//! Runs the commands of FISCO's contract name service (CNS), which maps a name and a version to a contract's address
//! and ABI.

use alloy_sol_types::SolCall;
use althing_governance::fisco_abi::{CNS, Cns};
use althing_types::Address;
use anyhow::{Context, anyhow};
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::Session;
use crate::fisco_console::abi::{self, Artifact};
use crate::fisco_console::answer::{Answer, Reply, SentTransaction};
use crate::fisco_console::contract::Call;
use crate::fisco_console::error::Refusal;
use crate::fisco_console::escape::plain;
use crate::terminal::table::Table;

/// The console command that lists the accounts that may register contract names. Permission errors refer to it.
const MANAGERS: &str = "listCNSManager";

/// An entry of the contract name service: the address and ABI that are registered for one version of a name.
#[derive(Debug, Serialize, Deserialize)]
struct Registration {
    name: String,
    version: String,
    address: String,
    abi: String,
}

fn insertion(artifact: &Artifact, address: Address, version: &str) -> Call {
    let call = Cns::insertCall {
        name: artifact.name.clone(),
        version: version.to_owned(),
        target: format!("{address:#x}"),
        abiJson: artifact.abi_text.clone(),
    };
    Call::new(CNS, call.abi_encode())
}

impl Session {
    pub(super) async fn register(
        &self,
        artifact: &Artifact,
        address: Address,
        version: &str,
    ) -> Result<Reply, Refusal> {
        // Check that the contract exists, because a registration with a mistyped address could never be corrected.
        let code = self.call("getCode", json!([self.group, address])).await?;
        if code.is_null() || code == "0x" {
            return Err(anyhow!("there is no contract at {address:#x} in group {}", self.group).into());
        }
        let (hash, _) = self.write(insertion(artifact, address, version), MANAGERS).await?;
        Ok(Answer::Sent(SentTransaction { hash, vote: None }).into())
    }

    pub(super) async fn deploy_named(
        &mut self,
        artifact: &Artifact,
        version: &str,
        words: &[&str],
    ) -> Result<Reply, Refusal> {
        // Simulate the registration first, so that nothing is deployed if the version is taken or the account may not
        // register.
        let trial = insertion(artifact, Address::ZERO, version);
        let (_, trial) = self.simulate(&trial, self.chosen_signer().await?.address).await?;
        trial.checked().map_err(|refusal| refusal.listed_by(MANAGERS))?;
        let (reply, address) = self.deploy(artifact, words).await?;
        if let Some(address) = address {
            let registered = self.write(insertion(artifact, address, version), MANAGERS).await;
            registered.map_err(|why| anyhow!("deployed at {address:#x}, but registerCNS remains to be done: {why}"))?;
        }
        Ok(reply)
    }

    /// Invokes a function of a contract that is registered in the name service. `target` is `name:version`, or just
    /// `name` for the most recently registered version.
    pub(super) async fn call_named(&self, target: &str, function: &str, words: &[&str]) -> Result<Reply, Refusal> {
        let (name, version) = target
            .split_once(':')
            .map_or((target, None), |(name, version)| (name, Some(version)));
        let found = self.registrations(name, version).await?.pop();
        let found = found.with_context(|| format!("{target} is not registered; queryCNS {name} lists the versions"))?;
        let abi = abi::parse(&found.abi).with_context(|| format!("read the registered ABI of {target}"))?;
        let address = found
            .address
            .parse()
            .with_context(|| format!("read the registered address of {target}"))?;
        self.invoke(&abi, address, function, words).await
    }

    pub(super) async fn query_names(&self, name: &str, version: Option<&str>) -> Result<Reply, Refusal> {
        let found = self.registrations(name, version).await?;
        let mut table = Table::new(&["version", "address"]);
        for registration in &found {
            table.row(vec![plain(&registration.version), plain(&registration.address)]);
        }
        let text = if found.is_empty() {
            "Empty set.".to_owned()
        } else {
            table.to_string()
        };
        Ok(Answer::Text(text, json!(found)).into())
    }

    /// Returns the name service's entries for `name`, oldest first, restricted to `version` if given.
    async fn registrations(&self, name: &str, version: Option<&str>) -> Result<Vec<Registration>, Refusal> {
        let name = name.to_owned();
        let input = match version.map(str::to_owned) {
            Some(version) => Cns::selectByNameAndVersionCall { name, version }.abi_encode(),
            None => Cns::selectByNameCall { name }.abi_encode(),
        };
        let found = self.read_json(&Call::new(CNS, input)).await;
        // The response can become too large: it contains every version with its ABI, and anybody may add versions.
        found.map_err(|refusal| {
            if version.is_none() && refusal.is_too_large() {
                anyhow!("{refusal}; ask for one version: callByCNS NAME:VERSION, or queryCNS NAME VERSION").into()
            } else {
                refusal
            }
        })
    }
}
