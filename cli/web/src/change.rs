//! Names proposals and their changes in the language of the page.

use althing_cli::status::{Approval, ApprovalChange, ChainRole};
use althing_governance::{AccessRule, ChangeRequest, Role};
use althing_planner::governance::{AgencyRole, Decision, role_text};
use althing_types::Address;
use althing_types::permissions::Permission;

use crate::context::Context;
use crate::{states, t, ui};

/// Returns the name of the agency that owns `account`, or the abbreviated address if there is none.
pub(crate) fn account(cx: &Context, account: &Address) -> String {
    let known = cx.status.index.names().agency_name(account);
    known.map_or_else(|| ui::short(&account.to_string()), ToString::to_string)
}

pub(crate) fn role(cx: &Context, role: Role) -> String {
    let role = match role {
        Role::Sealer => ChainRole::Sealer,
        Role::Observer => ChainRole::Observer,
        Role::Free => ChainRole::Free,
    };
    states::role(cx, role)
}

/// Returns a translated title for a governance change, such as "node-3 becomes a sealer". The wording suits pending,
/// passed and abandoned changes alike.
pub(crate) fn title(cx: &Context, request: &ChangeRequest) -> String {
    let named = |it| account(cx, it);
    match request {
        ChangeRequest::Role(node, role) => {
            let node = cx.status.node_label(node);
            match role {
                Role::Sealer => t!(cx, "{node} becomes a sealer", "{node} 成为共识节点"),
                Role::Observer => t!(cx, "{node} becomes an observer", "{node} 成为观察节点"),
                Role::Free => t!(cx, "{node} leaves the group", "{node} 退出群组"),
            }
        }
        ChangeRequest::Weight(it, 0) => t!(cx, "{it} loses its seat", "{it} 失去席位", it = named(it)),
        ChangeRequest::Weight(it, weight) => {
            t!(
                cx,
                "{it} gets a seat of weight {weight}",
                "{it} 获得权重为 {weight} 的席位",
                it = named(it)
            )
        }
        ChangeRequest::Threshold(percent) => {
            t!(
                cx,
                "Changes need more than {percent} % of the votes",
                "变更须获得超过 {percent}% 的票数"
            )
        }
        ChangeRequest::Config(key, value) => t!(cx, "{key} is set to {value}", "{key} 设为 {value}"),
        ChangeRequest::Extension(it) if it.is_on() => t!(
            cx,
            "Version {version} of the extension {name} runs at {address}",
            "在 {address} 启用扩展 {name} 的版本 {version}",
            version = it.version,
            name = it.name,
            address = it.address
        ),
        ChangeRequest::Extension(it) => t!(
            cx,
            "The extension {name} is switched off",
            "停用扩展 {name}",
            name = it.name
        ),
        ChangeRequest::Link(it) if it.is_open() => t!(
            cx,
            "The link to chain {id} is open, and trusted for {days} days",
            "开通与链 {id} 的链接，信任期为 {days} 天",
            id = it.peer.chain_id,
            days = it.trust_days
        ),
        ChangeRequest::Link(it) => t!(
            cx,
            "The link to chain {id} is closed",
            "关闭与链 {id} 的链接",
            id = it.peer.chain_id
        ),
        ChangeRequest::Operator(it, true) => t!(cx, "{it} becomes an operator", "{it} 成为运维账户", it = named(it)),
        ChangeRequest::Operator(it, false) => t!(
            cx,
            "{it} is no operator any more",
            "{it} 不再是运维账户",
            it = named(it)
        ),
        ChangeRequest::Frozen(it, true) => t!(cx, "Account {it} is frozen", "冻结账户 {it}", it = named(it)),
        ChangeRequest::Frozen(it, false) => t!(cx, "Account {it} is unfrozen", "解冻账户 {it}", it = named(it)),
        ChangeRequest::Access(rule, is_set) => access_title(cx, rule, *is_set),
        ChangeRequest::Permission(permission, grantees) => {
            let act = match permission {
                Permission::Read => t!(cx, "read the group", "读取群组"),
                Permission::Send => t!(cx, "send transactions", "发送交易"),
                Permission::Deploy => t!(cx, "deploy contracts", "部署合约"),
            };
            if grantees.is_open() {
                t!(cx, "Everybody has the permission to {act}", "所有人均有权{act}")
            } else {
                t!(cx, "Only those on a new list may {act}", "仅新名单中的成员可以{act}")
            }
        }
    }
}

fn access_title(cx: &Context, rule: &AccessRule, is_set: bool) -> String {
    match rule {
        AccessRule::Frozen { contract } if is_set => t!(cx, "Contract {contract} is frozen", "冻结合约 {contract}"),
        AccessRule::Frozen { contract } => t!(cx, "Contract {contract} is unfrozen", "解冻合约 {contract}"),
        AccessRule::Manager { contract, account: it } => {
            let it = account(cx, it);
            if is_set {
                t!(
                    cx,
                    "{it} becomes a manager of contract {contract}",
                    "{it} 成为合约 {contract} 的管理员"
                )
            } else {
                t!(
                    cx,
                    "{it} no longer manages contract {contract}",
                    "{it} 不再是合约 {contract} 的管理员"
                )
            }
        }
        AccessRule::Writer { table, account: it } => {
            let it = account(cx, it);
            if is_set {
                t!(
                    cx,
                    "{it} becomes a writer of table {table}",
                    "{it} 获得表 {table} 的写权限"
                )
            } else {
                t!(
                    cx,
                    "{it} is no longer a writer of table {table}",
                    "{it} 失去表 {table} 的写权限"
                )
            }
        }
    }
}

/// Returns the heading of a proposal. A title that has not been checked against the changes is marked as unverified if a
/// phrase can verify it, and is otherwise left out.
pub(crate) fn heading(cx: &Context, approval: &Approval) -> String {
    let checked = approval.title.as_ref().and_then(|title| title.parse().ok());
    match (checked, &approval.decision, approval.changes.as_slice()) {
        (Some(checked), ..) => decision(cx, &checked),
        (None, Some(claimed), _) if approval.newcomer.is_some() => {
            t!(cx, "Unverified: {it}", "未经验证：{it}", it = decision(cx, claimed))
        }
        (None, _, [change]) => title_of(cx, change),
        (None, _, changes) => t!(cx, "A list of {n} changes", "包含 {n} 项变更的提案", n = changes.len()),
    }
}

fn decision(cx: &Context, decision: &Decision) -> String {
    match decision {
        Decision::Admit(it, AgencyRole::Member) => t!(cx, "Admit {it} as a member", "接纳 {it} 为成员"),
        Decision::Admit(it, AgencyRole::Observer) => t!(cx, "Admit {it} as an observer", "接纳 {it} 为观察方"),
        Decision::Expel(it) => t!(cx, "Expel {it}", "开除 {it}"),
        Decision::Leave(it) => t!(cx, "{it} leaves", "{it} 退出"),
        Decision::ReplaceKey(it) => t!(cx, "Replace the governance key of {it}", "更换 {it} 的治理密钥"),
    }
}

/// Returns the [`title`] of one change of a proposal. If the chain could not be read, the title is derived from the text in
/// the Group's status.
pub(crate) fn title_of(cx: &Context, change: &ApprovalChange) -> String {
    let ApprovalChange { subject, from, to, .. } = change;
    let index = &cx.status.index;
    let of_node = || {
        let mut roles = [Role::Sealer, Role::Observer, Role::Free].into_iter();
        let role = roles.find(|it| role_text(*it) == to)?;
        Some(ChangeRequest::Role(*index.nodes.get(subject.as_str())?, role))
    };
    let of_seat = || {
        Some(ChangeRequest::Weight(
            *index.accounts.get(subject.as_str())?,
            to.parse().ok()?,
        ))
    };
    match change.request.clone().or_else(of_node).or_else(of_seat) {
        Some(request) => title(cx, &request),
        None if from.is_empty() => t!(cx, "{subject} is set to {to}", "{subject} 设为 {to}"),
        None => t!(
            cx,
            "{subject} changes from {from} to {to}",
            "{subject} 由 {from} 改为 {to}"
        ),
    }
}
