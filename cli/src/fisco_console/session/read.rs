//! Read-only calls of contracts.

use alloy_sol_types::SolValue;
use althing_types::Address;
use anyhow::Context;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::Session;
use crate::backend::RunningNode;
use crate::fisco_console::answer::Answer;
use crate::fisco_console::argument::Argument;
use crate::fisco_console::contract::{Call, View, ViewResult};
use crate::fisco_console::error::Refusal;
use crate::fisco_console::outcome::Outcome;

impl Session {
    pub(super) async fn read(
        &self,
        command: &'static str,
        view: View,
        arguments: &[Argument],
    ) -> Result<Answer, Refusal> {
        let call = view
            .call(arguments)
            .with_context(|| format!("{command}: the arguments do not match the contract's function"))?;
        let (node, outcome) = self.simulate(&call, Address::ZERO).await?;
        let response = outcome.returned().and_then(|output| view.decode(output));
        let response = response.ok_or_else(|| self.unsupported(&node, command, &call))?;
        self.to_answer(view, arguments, response)
    }

    /// Executes a contract call as `from` without sending a transaction. Returns the node that answered and the result.
    pub(super) async fn simulate(&self, call: &Call, from: Address) -> Result<(RunningNode, Outcome), Refusal> {
        let params = json!([self.group, {"from": from, "to": call.to, "data": call.input}]);
        let (node, response) = self.call_any("call", params).await?;
        Ok((
            node,
            serde_json::from_value(response).context("read the answer to a call")?,
        ))
    }

    /// Makes a read-only call of a function of FISCO's table contracts that returns a JSON string, and deserialises
    /// that JSON.
    pub(super) async fn read_json<T: DeserializeOwned>(&self, call: &Call) -> Result<T, Refusal> {
        let (_, outcome) = self.simulate(call, Address::ZERO).await?;
        let text = String::abi_decode(outcome.checked()?).context("read the contract's output")?;
        Ok(serde_json::from_str(&text).context("read the rows in the contract's output")?)
    }

    pub(super) fn unsupported(&self, node: &RunningNode, command: &'static str, call: &Call) -> Refusal {
        Refusal::Unsupported {
            node: format!("Node {}", node.name),
            command,
            // Omit the leading zeros, as in 0x1008, to match FISCO's documentation.
            contract: format!("{:#x}", alloy_primitives::U256::from_be_slice(call.to.as_slice())),
            group: self.group,
        }
    }

    fn to_answer(&self, view: View, arguments: &[Argument], response: ViewResult) -> Result<Answer, Refusal> {
        let about = match arguments {
            [Argument::Address(account)] => account.to_string(),
            _ => String::new(),
        };
        let agency = |account: &str| {
            let account: Address = account.parse().ok()?;
            let accounts = &self.index.accounts;
            let found = accounts.iter().find(|(_, known)| **known == account);
            found.map(|(agency, _)| agency.to_string())
        };
        Ok(match (view, response) {
            (_, ViewResult::Code(code)) => return Err(Refusal::Code(code)),
            (_, ViewResult::Grants(grants)) => Answer::Grants(
                grants
                    .into_iter()
                    .map(|grant| {
                        let agency = agency(&grant.address);
                        (grant, agency)
                    })
                    .collect(),
            ),
            (_, ViewResult::Accounts(accounts)) => Answer::Json(json!(accounts)),
            (View::MemberWeight, ViewResult::Number(weight)) => Answer::Text(
                format!("account: {about}\nweight: {weight}"),
                json!({"account": about, "weight": weight}),
            ),
            (_, ViewResult::Number(percent)) => {
                Answer::Text(format!("threshold: {percent}%"), json!({ "threshold": percent }))
            }
            (_, ViewResult::Text(text)) => Answer::Line(json!(text)),
            (_, ViewResult::Json(value)) => Answer::Json(value),
        })
    }
}
