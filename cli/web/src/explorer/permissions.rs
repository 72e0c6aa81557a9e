//! The page of a group's permissions: who may read, send, deploy and decide, and how that has changed.

use std::collections::BTreeSet;

use althing_governance::Governance;
use althing_governance::fisco_abi::{LIFE_CYCLE, PERMISSION};
use althing_types::permissions::{Grantee, Permission};
use althing_types::{Address, B256};
use maud::{Markup, html};

use super::account::accounts;
use super::companies::{LISTED_MAX, Lists};
use super::known::Known;
use super::view::{Tab, View};
use crate::context::Context;
use crate::ledger::chain::Chain;
use crate::page::Answer;
use crate::ui::{self, Column, Table};
use crate::{history, t, words};

const PERMISSIONS: [Permission; 3] = [Permission::Read, Permission::Send, Permission::Deploy];

pub(super) async fn page(cx: &Context, chain: Chain<'_>) -> anyhow::Result<Answer> {
    let view = View {
        cx,
        group: chain.group,
        known: &Known::default(),
    };
    let in_force = match &chain.group.chain {
        Some(state) => {
            let lists = Lists::read(chain, &state.governance).await?;
            html! { (holders(view, &state.governance, &lists)) (ui::facts(roles(view, &state.governance))) }
        }
        None => {
            html! { p.muted { (t!(cx, "No node reports the state of this group.", "没有节点提供该群组的状态。")) } }
        }
    };
    let of_contract = |contract: Address| view.href(format_args!("transactions?account={contract:#x}"));
    let without_votes = html! {
        ul.list {
            li { a href=(of_contract(PERMISSION)) { (t!(cx, "Administrators' lists, and rights to write", "管理员的名单，以及写入权限")) } }
            li { a href=(of_contract(LIFE_CYCLE)) { (t!(cx, "Managers of contracts, and frozen contracts", "合约管理员和被冻结的合约")) } }
        }
    };
    let genesis = chain.group.genesis.as_ref().map(|it| Governance::new(it, B256::ZERO));
    let body = html! {
        (ui::card("in-force", t!(cx, "In force", "当前生效"), in_force))
        (history::of_permissions(cx, chain.backend, chain.group).await?)
        div.halves {
            @if let Some(genesis) = genesis {
                (ui::card("genesis", t!(cx, "At block 0", "创世时的权限"), at_genesis(view, &genesis)))
            }
            (ui::card("unvoted", t!(cx, "Transactions that change rights without a vote", "无需投票即可变更权限的交易"), without_votes))
        }
    };
    Ok(view.tab(Tab::Permissions, body).still().into())
}

fn title(view: View<'_>, permission: Permission) -> String {
    match permission {
        Permission::Read => t!(view, "Read", "读取"),
        Permission::Send => t!(view, "Send", "发送交易"),
        Permission::Deploy => t!(view, "Deploy", "部署合约"),
    }
}

/// Builds the table with one row for each entry of each permission.
fn holders(view: View<'_>, governance: &Governance, lists: &Lists) -> Table {
    let mut table = Table::new([
        Column::text(t!(view, "Permission", "权限")),
        Column::text(t!(view, "Holder", "持有者")),
        Column::text(t!(view, "Accounts on its list", "其名单中的账户")),
    ]);
    for permission in PERMISSIONS {
        let name = html! { span.strong { (title(view, permission)) } };
        let entries = governance.permissions().get(permission).entries();
        if entries.is_empty() {
            table.row(
                permission,
                [name.clone(), html! { (t!(view, "nobody", "无")) }, html! {}],
            );
        }
        for grantee in entries {
            let list = match grantee {
                Grantee::Administrator(it) => listed(view, lists.of(permission, *it)),
                _ => html! {},
            };
            let entry = view.cx.status.index.names().grantee(grantee);
            table.row(
                format!("{permission} {grantee}"),
                [name.clone(), html! { code.wrap { (entry) } }, list],
            );
        }
    }
    table
}

fn listed(view: View<'_>, list: Option<&BTreeSet<Address>>) -> Markup {
    let Some(list) = list else {
        return html! { span.muted { (t!(view, "not read", "未读取")) } };
    };
    html! {
        (accounts(view, &Vec::from_iter(list.iter().copied()), t!(view, "none", "无")))
        @if list.len() >= LISTED_MAX { p.muted.small { (t!(view, "Only the first {LISTED_MAX} were counted.", "仅统计了前 {LISTED_MAX} 个。")) } }
    }
}

fn roles(view: View<'_>, governance: &Governance) -> Vec<(String, Markup)> {
    let all: u64 = governance.seats().values().copied().map(u64::from).sum();
    let committee = html! {
        @if all == 0 {
            (t!(view, "No committee: one vote of any account decides.", "没有委员会：任何账户的一票即可决定。"))
        } @else {
            span.row {
                @for (account, weight) in governance.seats().iter().take(ui::ROWS_MAX) {
                    span { (view.account(*account)) span.muted { (words::count(view.language(), weight, ["vote", "votes", "票"])) } }
                }
            }
            p.muted.small { (t!(view, "A change needs {needed} of {all} votes.", "变更需要 {all} 票中的 {needed} 票。", needed = governance.required_weight())) }
        }
    };
    let list = |list: Vec<Address>| accounts(view, &list, t!(view, "none", "无"));
    let mut roles = vec![(t!(view, "Committee", "委员会"), committee)];
    // Operators are a role of FISCO's, which most groups do not use.
    if !governance.operators().is_empty() {
        let operators = list(governance.operators().keys().copied().collect());
        roles.push((t!(view, "Operators", "运维账户"), operators));
    }
    let frozen = list(governance.frozen().iter().copied().collect());
    roles.push((t!(view, "Frozen accounts", "被冻结的账户"), frozen));
    roles
}

fn at_genesis(view: View<'_>, genesis: &Governance) -> Markup {
    let names = view.cx.status.index.names();
    let permissions = PERMISSIONS.map(|permission| {
        let entries = names.grantees(genesis.permissions().get(permission));
        (title(view, permission), html! { code.wrap { (entries) } })
    });
    ui::facts(permissions.into_iter().chain(roles(view, genesis).into_iter().take(1)))
}
