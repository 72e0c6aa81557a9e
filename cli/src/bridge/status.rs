//! The `bridge status` command, which prints the current settings of the contracts on both chains and lists the
//! signers.

use std::collections::{BTreeMap, BTreeSet};

use alloy_primitives::{Address, U256};
use althing_bridge::rpc::Block;
use althing_bridge_types::{Side, Sides};
use althing_planner::name::AgencyName;
use serde_json::json;

use super::amount;
use super::closure::Closure;
use super::context::BridgeContext;
use crate::terminal::output::{self, Format};
use crate::terminal::table::{Table, or_dash};

const COIN_DECIMALS: u8 = 18;

pub(super) async fn show(context: &BridgeContext, format: Format) -> anyhow::Result<()> {
    if context.declared.contracts.is_none() {
        return show_undeployed(context, format);
    }
    let bridge = context.verified().await?;
    let amounts = Sides {
        foreign: bridge.amounts(Side::Foreign).await?,
        home: bridge.amounts(Side::Home).await?,
    };
    let closure = Closure::find(context, &bridge).await?;
    let refusal = closure.map(|it| it.reason(context.program));
    let mut coins = Vec::new();
    for (agency, account) in &context.accounts {
        let balance = context.clients.foreign.balance(*account, Block::Latest);
        coins.push((agency, account, balance.await?));
    }
    let deployment = &bridge.deployment;
    let settings = &bridge.settings;
    if format == Format::Json {
        let chains = Sides::from_fn(|side| {
            let own = &deployment.sides[side];
            let set = &settings[side];
            let sums = &amounts[side];
            json!({
                "chainId": own.chain_id, "domain": own.domain, "token": deployment.token_on(side), "router": own.router,
                "mailbox": own.mailbox, "hook": own.hook, "safe": own.safe, "held": sums.held, "sent": sums.sent,
                "limits": set.limits, "fee": set.fee, "leftToday": sums.left,
                "allowList": set.restricted.then_some(&set.listed), "paused": set.paused, "epoch": set.epoch, "owners": set.safe.owners,
                "validators": set.validators, "threshold": set.threshold, "founding": set.founding, "changes": set.safe.nonce,
            })
        });
        let signers = coins
            .iter()
            .map(|(agency, account, gas)| json!({"agency": agency, "account": account, "owner": context.declared.owners.get(*agency), "gasBalance": gas}));
        let name = &context.declared.name;
        let signers = signers.collect::<Vec<_>>();
        return output::json(&json!({
            "name": name.as_str(), "token": settings.home.token, "chains": chains, "signers": signers, "refusal": refusal,
        }));
    }

    let tokens = |units: U256| amount::of(&settings.home.token, units);
    let mut table = Table::new(&["", "FOREIGN CHAIN", "GROUP"]);
    let mut row = |name: &str, cell: &dyn Fn(Side) -> String| {
        table.row(vec![name.to_owned(), cell(Side::Foreign), cell(Side::Home)])
    };
    let state = closure.map_or("open", Closure::state);
    row("state", &|it| {
        if settings[it].paused { "paused" } else { state }.to_owned()
    });
    row("chain id", &|it| deployment.sides[it].chain_id.to_string());
    row("token", &|it| deployment.token_on(it).to_string());
    row("router", &|it| deployment.sides[it].router.to_string());
    row("Safe", &|it| deployment.sides[it].safe.to_string());
    row("locked, minted", &|it| tokens(amounts[it].held));
    row("transfers begun", &|it| amounts[it].sent.to_string());
    row("minimum", &|it| tokens(settings[it].limits.minimum));
    row("maximum", &|it| tokens(settings[it].limits.maximum));
    row("daily limit", &|it| tokens(settings[it].limits.daily));
    row("left of it", &|it| tokens(amounts[it].left));
    row("fee", &|it| amount::fee(&settings.home.token, settings[it].fee));
    row("on the allow-list", &|it| {
        or_dash(settings[it].restricted.then_some(settings[it].listed.len()))
    });
    row("signatures", &|it| {
        format!("{} of {}", settings[it].threshold, settings[it].validators.len())
    });
    row("signatures at first", &|it| {
        let first = &settings[it].founding;
        format!("{} of {}", first.threshold, first.accounts.len())
    });
    row("changes so far", &|it| settings[it].safe.nonce.to_string());

    let mut signers = Table::new(&["AGENCY", "ROLE", "ACCOUNT", "IN FORCE", "NOTE"]);
    let mut add = |agency: Option<&AgencyName>, role: &str, account: &Address, in_force: String, note: String| {
        let agency = agency.map_or("(unknown)", AgencyName::as_str);
        signers.row(vec![
            agency.to_owned(),
            role.to_owned(),
            account.to_string(),
            in_force,
            note,
        ]);
    };
    let in_contracts = Side::BOTH.iter().flat_map(|it| &settings[*it].validators);
    for (agency, account) in with_unknown(&context.accounts, in_contracts) {
        let balance = coins.iter().find(|it| it.1 == account);
        let note = balance.map(|it| format!("{} foreign coins", amount::number(it.2, COIN_DECIMALS)));
        add(
            agency,
            "agent",
            account,
            sides(|it| settings[it].validators.contains(account)),
            or_dash(note),
        );
    }
    let in_contracts = Side::BOTH
        .iter()
        .flat_map(|it| settings[*it].safe.owners.iter().chain(&settings[*it].founding.accounts));
    for (agency, account) in with_unknown(&context.declared.owners, in_contracts) {
        let is_first = Side::BOTH
            .iter()
            .any(|it| settings[*it].founding.accounts.contains(account));
        let note = or_dash(is_first.then_some("first owner"));
        add(
            agency,
            "owner",
            account,
            sides(|it| settings[it].safe.owners.contains(account)),
            note,
        );
    }
    let refusal = refusal.map(|it| format!("\nTransfers are refused: {it}\n"));
    output::text(&format!("{table}\n{signers}{}", refusal.unwrap_or_default()))
}

/// Shows the agents' accounts, which the agencies must exchange before they deploy the contracts.
fn show_undeployed(context: &BridgeContext, format: Format) -> anyhow::Result<()> {
    let refusal = format!("the bridge is not deployed; run `{} bridge deploy`", context.program);
    let accounts = context.accounts.iter();
    if format == Format::Json {
        let signers: Vec<_> = accounts
            .map(|(agency, account)| json!({"agency": agency, "account": account}))
            .collect();
        return output::json(&json!({"name": context.declared.name.as_str(), "signers": signers, "refusal": refusal}));
    }
    let mut table = Table::new(&["AGENCY", "ACCOUNT OF ITS AGENT"]);
    accounts.for_each(|(agency, account)| table.row(vec![agency.to_string(), account.to_string()]));
    output::text(&format!("{table}\nTransfers are refused: {refusal}\n"))
}

/// Lists the `declared` accounts with their agencies, and then the other accounts that the contracts have.
fn with_unknown<'a>(
    declared: &'a BTreeMap<AgencyName, Address>,
    in_contracts: impl Iterator<Item = &'a Address>,
) -> impl Iterator<Item = (Option<&'a AgencyName>, &'a Address)> {
    let unknown: BTreeSet<_> = in_contracts
        .filter(|it| declared.values().all(|known| known != *it))
        .collect();
    let declared = declared.iter().map(|(agency, account)| (Some(agency), account));
    declared.chain(unknown.into_iter().map(|account| (None, account)))
}

fn sides(holds: impl Fn(Side) -> bool) -> String {
    match Side::BOTH.map(holds) {
        [true, true] => "yes",
        [true, false] => "foreign only",
        [false, true] => "group only",
        [false, false] => "no",
    }
    .to_owned()
}
