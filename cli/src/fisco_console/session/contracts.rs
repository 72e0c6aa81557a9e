//! Deploys and calls users' contracts.

use alloy_json_abi::{JsonAbi, Param};
use alloy_primitives::TxKind;
use althing_crypto::HashFn;
use althing_types::Address;
use anyhow::{Context, anyhow};
use serde_json::{Value, json};

use super::Session;
use crate::backend::{Access, RunningNode};
use crate::fisco_console::abi::{self, Artifact};
use crate::fisco_console::answer::{Answer, Reply};
use crate::fisco_console::argument::{Argument, texts};
use crate::fisco_console::contract::Call;
use crate::fisco_console::error::Refusal;
use crate::fisco_console::outcome::Outcome;
use crate::fisco_console::table::ContractAction;

impl Session {
    pub(super) async fn contract(&mut self, action: ContractAction, arguments: &[Argument]) -> Result<Reply, Refusal> {
        let address = arguments.iter().find_map(|argument| match argument {
            Argument::Address(address) => Some(*address),
            _ => None,
        });
        let find = |word| Artifact::find(&self.contracts, word);
        match (action, texts(arguments).as_slice(), address) {
            (ContractAction::Deploy, [contract, words @ ..], _) => Ok(self.deploy(&find(contract)?, words).await?.0),
            (ContractAction::Call, [contract, function, words @ ..], _) => {
                let artifact = find(contract)?;
                let address = self.or_latest(address, &artifact)?;
                self.invoke(&artifact.abi, address, function, words).await
            }
            (ContractAction::ListAbi, [contract], _) => self.list_abi(&find(contract)?.abi).await,
            (ContractAction::DeployNamed, [contract, version, words @ ..], _) => {
                self.deploy_named(&find(contract)?, version, words).await
            }
            (ContractAction::CallNamed, [name, function, words @ ..], _) => {
                self.call_named(name, function, words).await
            }
            (ContractAction::Register, [contract, version], _) => {
                let artifact = find(contract)?;
                self.register(&artifact, self.or_latest(address, &artifact)?, version)
                    .await
            }
            (ContractAction::Query, [name, version @ ..], _) => self.query_names(name, version.first().copied()).await,
            _ => Err(anyhow!("the arguments do not match the command").into()),
        }
    }

    fn or_latest(&self, address: Option<Address>, artifact: &Artifact) -> anyhow::Result<Address> {
        let latest = self.deployed.get(&(self.group, artifact.name.clone())).copied();
        address.or(latest).with_context(|| {
            let name = &artifact.name;
            let group = self.group;
            format!("latest: this run of the console has deployed no {name} in group {group}; give the address")
        })
    }

    /// Returns a responding node of the group, and the hash function that the group's EVM uses (`evmHash`). The
    /// function is detected with a test call, because the console may not have the group's genesis.
    async fn evm_hash(&self) -> Result<(RunningNode, HashFn), Refusal> {
        let (node, _) = self.call_any("getBlockNumber", json!([self.group])).await?;
        let path = format!("/group/{}", self.group);
        let probe = Address::repeat_byte(0xee).to_string();
        let params = json!([{"to": probe}, "latest", {probe.as_str(): {"code": abi::HASH_PROBE}}]);
        let found = self.call_as(&node, &path, "eth_call", params, Access::Public).await?;
        let hash = abi::hashes().into_iter().find(|hash| json!(hash(&[])) == found);
        let hash = hash.with_context(|| format!("Node {} hashes with neither Keccak-256 nor SM3", node.name))?;
        Ok((node, hash))
    }

    /// Deploys a contract with the constructor arguments in `words`. Returns the reply to print, and the contract's
    /// address if the deployment succeeded.
    pub(super) async fn deploy(
        &mut self,
        artifact: &Artifact,
        words: &[&str],
    ) -> Result<(Reply, Option<Address>), Refusal> {
        let code = artifact.code()?;
        let signer = self.chosen_signer().await?;
        let (node, hash) = self.evm_hash().await?;
        let input = abi::creation(&artifact.abi, &code, words, hash).map_err(Refusal::usage)?;
        let outcome = self.transact(&node, TxKind::Create, input.into(), &signer).await?;
        let address = outcome.returned().map(|_| outcome.contract_address);
        if let Some(address) = address {
            self.deployed.insert((self.group, artifact.name.clone()), address);
        }
        Ok((
            report(&outcome, &artifact.abi, outcome.contract_address, None, hash),
            address,
        ))
    }

    /// Invokes a function of the contract at `to` with the arguments in `words`. A `view` or `pure` function runs as a
    /// read-only call, and any other as a transaction.
    pub(super) async fn invoke(
        &self,
        abi: &JsonAbi,
        to: Address,
        name: &str,
        words: &[&str],
    ) -> Result<Reply, Refusal> {
        let (node, hash) = self.evm_hash().await?;
        let (function, input) = abi::invocation(abi, name, words, hash).map_err(Refusal::usage)?;
        let call = Call::new(to, input);
        let outcome = if abi::is_view(function) {
            self.simulate(&call, self.current_account().unwrap_or_default())
                .await?
                .1
        } else {
            let signer = self.chosen_signer().await?;
            self.transact(&node, to.into(), call.input, &signer).await?
        };
        Ok(report(&outcome, abi, to, Some(&function.outputs), hash))
    }

    async fn list_abi(&self, abi: &JsonAbi) -> Result<Reply, Refusal> {
        let (_, hash) = self.evm_hash().await?;
        let (lines, values): (Vec<_>, Vec<_>) = abi
            .functions()
            .map(|function| {
                let signature = function.signature();
                let selector = alloy_primitives::hex::encode_prefixed(&hash(signature.as_bytes())[..4]);
                let value = json!({"selector": selector, "signature": signature, "view": abi::is_view(function)});
                (format!("{selector} {}", function.full_signature()), value)
            })
            .unzip();
        Ok(Answer::Text(lines.join("\n"), values.into()).into())
    }
}

/// Builds the reply for a call or deployment of `contract`, with its return values or error and its events. `outputs`
/// holds the function's return types, and is `None` for a deployment.
fn report(outcome: &Outcome, abi: &JsonAbi, contract: Address, outputs: Option<&[Param]>, hash: HashFn) -> Reply {
    let mut lines = Vec::new();
    let mut json = json!({"status": outcome.status});
    let mut note = None;
    if let Some(transaction) = outcome.hash {
        lines.push(format!("transaction hash: {transaction}"));
        json["transactionHash"] = json!(transaction);
    }
    let failure = outcome.failure(abi);
    match (&failure, outputs) {
        (Some(failure), _) => {
            lines.push(format!("status {:#x}, {failure}", outcome.status));
            json["error"] = json!(failure);
            json["output"] = json!(outcome.output);
        }
        (None, None) => {
            lines.push(format!("contract address: {contract:#x}"));
            json["contractAddress"] = json!(contract);
        }
        (None, Some(outputs)) => match abi::returned(outputs, &outcome.output) {
            Some(values) => {
                lines.push(format!("return values: {}", values.text));
                json["values"] = values.json;
            }
            // This is not reported as a failure, because the transaction took effect and must not be sent again.
            None => {
                lines.push(format!("output: {}", outcome.output));
                json["output"] = json!(outcome.output);
                note = Some("the output does not fit the ABI; check that the ABI belongs to this contract".to_owned());
            }
        },
    }
    if outcome.hash.is_some() {
        let events = outcome.logs.iter().map(|log| abi::event(abi, log, contract, hash));
        let (texts, values): (Vec<_>, Vec<Value>) = events.map(|event| (event.text, event.json)).unzip();
        lines.extend(texts.iter().map(|text| format!("event: {text}")));
        json["events"] = values.into();
    }
    Reply {
        answer: Answer::Text(lines.join("\n"), json),
        note,
        is_refused: failure.is_some(),
    }
}
