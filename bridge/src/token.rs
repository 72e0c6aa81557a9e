//! Reads the description of an ERC-20 token from its contract.

use alloy_primitives::Address;
use althing_bridge_types::Token;
use althing_types::text::shortened;
use anyhow::Context;

use crate::abi::Erc20;
use crate::rpc::{Block, Client, Error};

const NAME_CHARACTERS_MAX: usize = 64;

/// Reads the name, symbol and decimals of an ERC-20 token. Fails if a request fails, or the contract has no decimals.
pub async fn read_token(client: &Client, token: Address) -> anyhow::Result<Token> {
    let found = token_at(client, token, Block::Latest).await;
    found.with_context(|| format!("spec.token {token} is no ERC-20 token of the foreign chain"))
}

/// Reads the name, symbol and decimals that an ERC-20 token has in `block`.
pub(crate) async fn token_at(client: &Client, token: Address, block: Block) -> Result<Token, Error> {
    let decimals = client.call(token, &Erc20::decimalsCall, block).await?;
    // ERC-20 makes `name` and `symbol` optional, and some old tokens do not return them as strings.
    let text = |answer: Result<String, _>| match answer {
        Ok(text) => Ok(shortened(&text, NAME_CHARACTERS_MAX)),
        Err(Error::Reverted(_) | Error::OtherContract { .. }) => Ok("TOKEN".to_owned()),
        Err(error) => Err(error),
    };
    Ok(Token {
        address: token,
        name: text(client.call(token, &Erc20::nameCall, block).await)?,
        symbol: text(client.call(token, &Erc20::symbolCall, block).await)?,
        decimals,
    })
}
