//! Helpers that the cards of the bridge page share, for formatting amounts, addresses and chain names.

use alloy_primitives::{Address, U256};
use althing_bridge_types::{ChainStatus, Side, Sides, Token};
use althing_cli::bridge::amount;
use althing_cli::status::{BridgeState, GroupState};
use maud::{Markup, html};

use crate::context::Context;
use crate::words::{Language, number};
use crate::{t, ui};

/// The data for rendering a bridge's cards. It exists only once an agent has reported on the token and both chains.
#[derive(Clone, Copy)]
pub(super) struct View<'a> {
    pub cx: &'a Context,
    pub bridge: &'a BridgeState,
    pub token: &'a Token,
    pub chains: &'a Sides<ChainStatus>,
}

impl<'a> View<'a> {
    pub(super) fn of(cx: &'a Context, bridge: &'a BridgeState) -> Option<Self> {
        Some(Self {
            cx,
            bridge,
            token: bridge.token.as_ref()?,
            chains: bridge.chains.as_ref()?,
        })
    }

    pub(super) const fn language(&self) -> Language {
        self.cx.language
    }

    /// Returns the connected wallet's account, which the browser script adds to the URL as the parameter `account`.
    pub(super) fn account(&self) -> Option<Address> {
        self.cx.address.query.parsed("account")
    }

    /// Returns the group on the given side of the bridge, or `None` if that side is not a group of this namespace.
    pub(super) fn group(&self, side: Side) -> Option<&'a GroupState> {
        let name = self.bridge.group.as_deref().filter(|_| side == Side::Home)?;
        let mut groups = self.cx.status.groups.iter();
        groups.find(|it| it.name.as_ref().is_some_and(|it| it.as_str() == name))
    }

    /// Returns the display name of one side of the bridge: the group's name, or else its chain id, as in `chain 1`.
    pub(super) fn chain_name(&self, side: Side) -> String {
        let by_id = || t!(self, "chain {id}", "链 {id}", id = self.chains[side].chain_id);
        self.group(side).map_or_else(by_id, GroupState::label)
    }

    /// Returns the address of the ERC-20 contract on `side`: the original token on the foreign chain, or the wrapped
    /// token on the group.
    pub(super) fn token_on(&self, side: Side) -> Address {
        match side {
            Side::Foreign => self.token.address,
            Side::Home => self.chains.home.router,
        }
    }

    /// Formats an amount in the token's smallest units as an unrounded number of tokens with thousands separators, such
    /// as `1,204.5`.
    pub(super) fn digits(&self, units: U256) -> String {
        let text = amount::number(units, self.token.decimals);
        match text.split_once('.') {
            Some((whole, fraction)) => format!("{}.{fraction}", number(whole)),
            None => number(text),
        }
    }

    /// Formats the remaining allowance of a daily limit. The allowance grows with every block, so amounts of at least
    /// one token are rounded down to two decimal places.
    pub(super) fn rest(&self, units: U256) -> String {
        let digits = self.digits(units);
        match digits.split_once('.') {
            Some((whole, fraction)) if whole != "0" => format!("{whole}.{fraction:.2}"),
            _ => digits,
        }
    }

    /// Formats an amount in the token's smallest units with the token's symbol, such as `1,204.5 RLC`.
    pub(super) fn tokens(&self, units: U256) -> String {
        format!("{} {}", self.digits(units), self.token.symbol)
    }

    pub(super) fn amount(&self, units: U256) -> Markup {
        html! { span.amount { (self.digits(units)) " " (ui::name(&self.token.symbol)) } }
    }

    /// Renders an address, linked to the explorer if its chain is a group of this namespace.
    pub(super) fn address(&self, side: Side, address: Address) -> Markup {
        let href = self
            .group(side)
            .map(|it| format!("/groups/{}/address/{address}", it.id));
        ui::hash(self.cx, &address.to_string(), None, href.as_deref())
    }
}

/// Returns the translated label for a transfer from `origin`: "Deposit" from the foreign chain, or "Withdrawal" from
/// the group.
pub(super) fn direction(language: Language, origin: Side) -> String {
    match origin {
        Side::Foreign => t!(language, "Deposit", "存入"),
        Side::Home => t!(language, "Withdrawal", "提取"),
    }
}
