//! The words and small parts that the cards of a bridge share.

use alloy_primitives::{Address, U256};
use althing_bridge_types::{ChainStatus, Side, Sides, Token};
use althing_cli::bridge::amount;
use althing_cli::status::{BridgeState, GroupState};
use maud::{Markup, html};

use crate::context::Context;
use crate::words::{Language, number};
use crate::{t, ui};

/// A bridge whose chains an agent has read.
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

    /// The wallet's account, which the script puts into the address.
    pub(super) fn account(&self) -> Option<Address> {
        self.cx.address.query.parsed("account")
    }

    /// The group that a side is, if this namespace has it.
    pub(super) fn group(&self, side: Side) -> Option<&'a GroupState> {
        let name = match side {
            Side::Foreign => self.bridge.foreign_group.as_deref()?,
            Side::Home => self.bridge.group.as_deref()?,
        };
        let mut groups = self.cx.status.groups.iter();
        groups.find(|it| it.name.as_ref().is_some_and(|it| it.as_str() == name))
    }

    /// A group's name, else `chain 1`.
    pub(super) fn chain_name(&self, side: Side) -> String {
        let by_id = || t!(self, "chain {id}", "链 {id}", id = self.chains[side].chain_id);
        self.group(side).map_or_else(by_id, GroupState::label)
    }

    /// The contract that has the balances of a side.
    pub(super) fn token_on(&self, side: Side) -> Address {
        match side {
            Side::Foreign => self.token.address,
            Side::Home => self.chains.home.router,
        }
    }

    /// `1,204.5`, with every digit.
    pub(super) fn digits(&self, units: U256) -> String {
        let text = amount::number(units, self.token.decimals);
        match text.split_once('.') {
            Some((whole, fraction)) => format!("{}.{fraction}", number(whole)),
            None => number(text),
        }
    }

    /// The rest of a daily limit, which grows with every block. From one token on, it is rounded down to hundredths.
    pub(super) fn rest(&self, units: U256) -> String {
        let digits = self.digits(units);
        match digits.split_once('.') {
            Some((whole, fraction)) if whole != "0" => format!("{whole}.{fraction:.2}"),
            _ => digits,
        }
    }

    /// `1,204.5 RLC`.
    pub(super) fn tokens(&self, units: U256) -> String {
        format!("{} {}", self.digits(units), self.token.symbol)
    }

    pub(super) fn amount(&self, units: U256) -> Markup {
        html! { span.amount { (self.digits(units)) " " (ui::name(&self.token.symbol)) } }
    }

    /// An account or a contract, with a link if the explorer has its chain.
    pub(super) fn address(&self, side: Side, address: Address) -> Markup {
        let href = self
            .group(side)
            .map(|it| format!("/groups/{}/accounts/{address}", it.id));
        ui::hash(self.cx, &address.to_string(), None, href.as_deref())
    }
}

/// The name of a transfer that begins on a side.
pub(super) fn direction(language: Language, origin: Side) -> String {
    match origin {
        Side::Foreign => t!(language, "Deposit", "存入"),
        Side::Home => t!(language, "Withdrawal", "提取"),
    }
}
