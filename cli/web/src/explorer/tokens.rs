//! Recognises the contracts of ERC-20, ERC-721 and ERC-1155 tokens by calling them, which also works behind a proxy.
//!
//! A contract can answer anything, so its name and symbol are untrusted text. Each call has little gas, and a call that
//! the contract fails only means that the contract is not taken for a token.

use althing_cli::bridge::amount;
use althing_cli::fisco_console::decoding::{HashFn, TokenStandard};
use althing_client::jsonrpc;
use althing_types::text::shortened;
use althing_types::{Address, Bytes, U256, rpc_code};
use serde_json::{Value, json};

use crate::ledger::answers::Request;
use crate::ledger::chain::Chain;

/// The maximum number of contracts that are examined for one page.
pub(super) const TOKENS_MAX: usize = 24;
/// The gas of one call. Reading a name through a proxy takes a tenth of it.
const CALL_GAS: u64 = 200_000;
const NAME_CHARS_MAX: usize = 48;

/// A contract that behaves like a token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Token {
    pub standard: TokenStandard,
    /// The token's name, or an empty string if it has none. The same holds for `symbol`.
    pub name: String,
    pub symbol: String,
    pub decimals: u8,
}

impl Token {
    /// Returns the token's name, or else that of its standard.
    pub(super) fn title(&self) -> &str {
        if self.name.is_empty() {
            &self.standard.interface().name
        } else {
            &self.name
        }
    }

    /// Returns the token's symbol, or else its name, or `None` if it has neither.
    pub(super) fn label(&self) -> Option<&str> {
        [&*self.symbol, &*self.name].into_iter().find(|it| !it.is_empty())
    }

    /// Formats a number of the token's smallest units as whole tokens with the symbol, such as `12.5 GRN`.
    pub(super) fn amount(&self, units: U256) -> String {
        format!("{} {}", amount::number(units, self.decimals), self.symbol)
            .trim_end()
            .to_owned()
    }
}

/// A call of a standard's read function, with arguments in the console's syntax.
pub(super) struct TokenCall {
    pub contract: Address,
    pub standard: TokenStandard,
    pub function: &'static str,
    pub arguments: Vec<String>,
}

impl TokenCall {
    fn input(&self, hash: HashFn) -> anyhow::Result<Vec<u8>> {
        let arguments: Vec<&str> = self.arguments.iter().map(String::as_str).collect();
        self.standard.interface().encode(self.function, &arguments, hash)
    }
}

/// Makes `calls` in one batch, and returns the first result of each, or `null` for a call that the contract fails.
pub(super) async fn call_all(chain: Chain<'_>, calls: &[TokenCall]) -> anyhow::Result<Vec<Value>> {
    if calls.is_empty() {
        return Ok(vec![]);
    }
    let hash = chain.evm_hash().await?;
    let inputs = calls
        .iter()
        .map(|call| call.input(hash))
        .collect::<anyhow::Result<Vec<_>>>()?;
    let request = |(call, input): (&TokenCall, &Vec<u8>)| -> Request {
        let data = Bytes::copy_from_slice(input);
        let gas = format!("{CALL_GAS:#x}");
        (
            "eth_call",
            json!([{"to": call.contract, "data": data, "gas": gas}, "latest"]),
        )
    };
    let mut answers = chain.batch(calls.iter().zip(&inputs).map(request).collect()).await?;
    let result = |(call, input): (&TokenCall, &Vec<u8>)| {
        let output = output_of(answers.take())?;
        let fields = output.and_then(|output| call.standard.interface().result(input, &output));
        Ok(fields
            .into_iter()
            .flatten()
            .next()
            .map_or(Value::Null, |field| field.value))
    };
    calls.iter().zip(&inputs).map(result).collect()
}

/// Returns the output of a call, or `None` if the contract has reverted or halted. Any other error, such as a rate limit,
/// says nothing about the contract. Taking it for a missing `decimals` would show wrong amounts.
fn output_of(answer: anyhow::Result<Bytes>) -> anyhow::Result<Option<Bytes>> {
    let codes = [rpc_code::REVERTED, rpc_code::SERVER].map(i64::from);
    answer.map(Some).or_else(|error| match error.downcast_ref() {
        Some(jsonrpc::Error::Refused(refusal)) if codes.contains(&refusal.code) => Ok(None),
        _ => Err(error),
    })
}

/// Returns for each of `contracts` the token that it is, if any.
pub(super) async fn examine(chain: Chain<'_>, contracts: &[Address]) -> anyhow::Result<Vec<Option<Token>>> {
    // The arguments of `supportsInterface` are the ids of ERC-721 and ERC-1155 under ERC-165.
    const QUESTIONS: [(TokenStandard, &str, Option<&str>); 6] = [
        (TokenStandard::Erc721, "supportsInterface", Some("0x80ac58cd")),
        (TokenStandard::Erc1155, "supportsInterface", Some("0xd9b67a26")),
        (
            TokenStandard::Erc20,
            "balanceOf",
            Some("0x0000000000000000000000000000000000000001"),
        ),
        (TokenStandard::Erc20, "name", None),
        (TokenStandard::Erc20, "symbol", None),
        (TokenStandard::Erc20, "decimals", None),
    ];
    let calls = contracts.iter().flat_map(|contract| {
        QUESTIONS.map(|(standard, function, argument)| TokenCall {
            contract: *contract,
            standard,
            function,
            arguments: Vec::from_iter(argument.map(str::to_owned)),
        })
    });
    let results = call_all(chain, &calls.collect::<Vec<_>>()).await?;
    Ok(results.as_chunks().0.iter().map(token).collect())
}

fn token([is_721, is_1155, balance, name, symbol, decimals]: &[Value; 6]) -> Option<Token> {
    let standard = match (is_721 == true, is_1155 == true) {
        (true, _) => TokenStandard::Erc721,
        (_, true) => TokenStandard::Erc1155,
        _ if balance.is_null() => return None,
        _ => TokenStandard::Erc20,
    };
    let text = |value: &Value| shortened(value.as_str().unwrap_or_default(), NAME_CHARS_MAX);
    let decimals = if standard == TokenStandard::Erc20 {
        decimals.as_str()
    } else {
        None
    };
    Some(Token {
        standard,
        name: text(name),
        symbol: text(symbol),
        decimals: decimals.and_then(|it| it.parse().ok()).unwrap_or(0),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_failure_of_a_contract_counts_as_a_missing_function() {
        let refused = |code: i32| {
            let response = json!({"error": {"code": code, "message": ""}});
            output_of(jsonrpc::result(&response).map_err(Into::into)).ok()
        };
        assert_eq!(refused(rpc_code::REVERTED), Some(None));
        assert_eq!(refused(rpc_code::OVER_RATE), None);
        assert_eq!(refused(rpc_code::UNAVAILABLE), None);
    }
}
