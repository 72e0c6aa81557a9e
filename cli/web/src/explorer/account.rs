//! The explorer's page for an account or a contract, which shows its state, permissions and transactions.

use althing_cli::fisco_console::decoding::{Fit, system_contract};
use althing_governance::fisco_abi::{CHAIN_GOVERNANCE, LIFE_CYCLE, PERMISSION};
use althing_types::{Address, Bytes, U256};
use maud::{Markup, html};
use serde::Deserialize;
use serde_json::{Value, json};

use super::companies::former_agency_of;
use super::housekeeping::{self, Filtered};
use super::known::{Memory, Source};
use super::view::{ROWS, Tab, View, name, recipients, value, whole};
use super::{balances, events, read};
use crate::context::Context;
use crate::ledger::chain::{Chain, inner_json};
use crate::ledger::listing::ListFilter;
use crate::page::Answer;
use crate::t;
use crate::ui::{self, Tone};
use crate::words::{count, number};

/// The code prefix that identifies an account that delegates to a contract (EIP-7702).
const DELEGATION: [u8; 3] = [0xef, 0x01, 0x00];
/// The maximum number of accounts shown in a list of those that may manage a contract, or write to a contract or table.
const LISTED_MAX: usize = 12;

#[derive(Deserialize)]
struct Grant {
    address: Address,
}

enum Rights {
    Account {
        is_frozen: bool,
        may_send: bool,
        may_deploy: bool,
        is_operator: bool,
        weight: Option<String>,
    },
    Contract {
        is_frozen: bool,
        managers: Vec<Address>,
        writers: Vec<Address>,
    },
    System,
}

fn is_frozen(status: Option<&Value>) -> bool {
    status
        .and_then(Value::as_str)
        .is_some_and(|text| text.starts_with("frozen"))
}

/// Extracts the account addresses from the JSON list of grants that a system contract returned.
pub(super) fn granted(values: &[Value]) -> Vec<Address> {
    inner_json::<Vec<Grant>>(values)
        .into_iter()
        .flatten()
        .map(|grant| grant.address)
        .collect()
}

async fn rights(chain: Chain<'_>, address: Address, is_contract: bool) -> anyhow::Result<Rights> {
    if system_contract(address).is_some() {
        return Ok(Rights::System);
    }
    let it = || vec![address.to_string()];
    if is_contract {
        let calls = [
            (LIFE_CYCLE, "getStatus", it()),
            (LIFE_CYCLE, "listManager", it()),
            (PERMISSION, "queryPermission", it()),
        ];
        let [status, mut managers, writers] = chain.system(calls).await?;
        return Ok(Rights::Contract {
            is_frozen: is_frozen(status.get(1)),
            managers: managers
                .pop()
                .and_then(|list| serde_json::from_value(list).ok())
                .unwrap_or_default(),
            writers: granted(&writers),
        });
    }
    let calls = [
        (CHAIN_GOVERNANCE, "getAccountStatus", it()),
        (PERMISSION, "isPermitted", vec!["send".to_owned(), address.to_string()]),
        (
            PERMISSION,
            "isPermitted",
            vec!["deploy".to_owned(), address.to_string()],
        ),
        (CHAIN_GOVERNANCE, "listOperators", vec![]),
        (CHAIN_GOVERNANCE, "queryCommitteeMemberWeight", it()),
    ];
    let [status, send, deploy, operators, seat] = chain.system(calls).await?;
    let is_true = |values: &[Value]| values.first() == Some(&Value::Bool(true));
    Ok(Rights::Account {
        is_frozen: is_frozen(status.first()),
        may_send: is_true(&send),
        may_deploy: is_true(&deploy),
        is_operator: granted(&operators).contains(&address),
        weight: if is_true(&seat) {
            seat.get(1).and_then(Value::as_str).map(str::to_owned)
        } else {
            None
        },
    })
}

pub(super) async fn page(cx: &Context, chain: Chain<'_>, memory: &Memory, address: Address) -> anyhow::Result<Answer> {
    let mut asked = ["eth_getCode", "eth_getBalance", "eth_getTransactionCount"]
        .map(|it| (it, json!([address, "latest"])))
        .to_vec();
    asked.push(("eth_blockNumber", json!([])));
    let mut answers = chain.batch(asked).await?;
    let (code, balance, nonce, head): (Bytes, U256, U256, U256) =
        (answers.take()?, answers.take()?, answers.take()?, answers.take()?);
    let delegate = code
        .strip_prefix(&DELEGATION)
        .and_then(|rest| Address::try_from(rest).ok());
    let is_contract = system_contract(address).is_some() || (!code.is_empty() && delegate.is_none());
    let rights = rights(chain, address, is_contract).await?;
    let shown = cx
        .address
        .query
        .get("show")
        .filter(|it| *it == "tokens" || (!code.is_empty() && ["events", "read"].contains(it)));
    let mut filtered = Filtered::default();
    if shown.is_none() {
        let filter = ListFilter {
            blocks: 0..u64::MAX,
            account: Some(address),
        };
        filtered = Filtered::read(cx, chain, &filter, cx.address.query.parsed("before"), ROWS).await?;
    }
    let mentioned = [
        vec![address],
        delegate.into_iter().collect(),
        recipients(&filtered.listing.transactions),
    ]
    .concat();
    let mut candidates = Vec::from_iter(is_contract.then_some(address));
    candidates.extend(recipients(&filtered.listing.transactions));
    let known = memory.identify_with_tokens(chain, mentioned, candidates).await?;
    let view = View {
        cx,
        group: chain.group,
        known: &known,
    };
    let section = match shown {
        Some("events") => events::card(view, chain, address, head.saturating_to()).await?,
        Some("tokens") => balances::card(cx, chain, memory, address, head.saturating_to()).await?,
        Some(_) => read::card(view, chain, address, known.interface(delegate.unwrap_or(address))).await?,
        None => transactions(view, address, &filtered),
    };

    let mut facts = Vec::new();
    if is_contract {
        facts.push((t!(cx, "Interface", "接口来源"), interface(view, address)));
    } else {
        facts.push(company(view, address));
    }
    if let Some(token) = known.tokens.get(&address) {
        let description = html! {
            span.row {
                span.tag { (ui::name(&token.standard.interface().name)) }
                (name(&token.name)) (name(&token.symbol))
            }
            span.row.token-links {
                a.button #holders href=(view.token_href(address, None)) { (t!(cx, "Holders and history", "持有者与历史")) }
                a.button #transfers href=(view.transfers(address, token)) { (t!(cx, "Transfers", "转账记录")) }
            }
        };
        facts.push((t!(cx, "Token", "代币"), description));
    }
    facts.extend(delegate.map(|delegate| (t!(cx, "Delegates to", "委托给"), view.account(delegate))));
    facts.push((
        t!(cx, "Balance", "余额"),
        html! { span.wrap { (number(balance)) " wei" } },
    ));
    facts.push((t!(cx, "Nonce", "账户序号"), html! { (number(nonce)) }));
    if is_contract && system_contract(address).is_none() {
        facts.push((
            t!(cx, "Code", "代码"),
            view.data("code", &t!(cx, "Show", "显示"), &code, false),
        ));
    }
    let tabs = [
        (None, t!(cx, "Transactions", "交易")),
        (Some("tokens"), t!(cx, "Tokens", "代币")),
        (Some("events"), t!(cx, "Events", "事件")),
        (Some("read"), t!(cx, "Read", "读取")),
    ];
    let tabs = tabs
        .into_iter()
        .take(if code.is_empty() { 2 } else { 4 })
        .map(|(show, title)| {
            let query = show.map(|show| format!("?show={show}")).unwrap_or_default();
            (
                html! { (title) },
                view.href(format_args!("address/{address:#x}{query}")),
                show == shown,
            )
        });
    // The transactions of an account do not include the tokens that it has received.
    let transfers = format!("events?account={address:#x}&event=Transfer%20TransferSingle%20TransferBatch");
    let tabs = tabs.chain([(
        html! { (t!(cx, "Token transfers", "代币转账")) },
        view.href(transfers),
        false,
    )]);
    let body = html! {
        @if is_contract { (view.skipped_files()) }
        div.halves {
            (ui::card("facts", t!(cx, "State", "状态"), ui::facts(facts)))
            (ui::card("rights", t!(cx, "Rights", "权限"), show_rights(view, &rights)))
        }
        (ui::tabs(&t!(cx, "Lists", "列表"), tabs))
        (section)
    };
    let (tab, title) = if is_contract {
        (Tab::Contracts, t!(cx, "Contract", "合约"))
    } else {
        (Tab::Transactions, t!(cx, "Account", "账户"))
    };
    let known_as = view
        .trusted_name(address)
        .or_else(|| Some(known.contracts.get(&address)?.name.as_str()));
    let lead = html! {
        span.row { @if let Some(known_as) = known_as { span.tag #name { (name(known_as)) } } (whole(cx, &format!("{address:#x}"))) }
    };
    let page = view.detail(tab, title, body).lead(lead);
    // Finding an account's tokens reads thousands of events.
    Ok(if shown == Some("tokens") { page.still() } else { page }.into())
}

/// Returns the fact that names the agency of a governance account, or else the administrators that list the account.
fn company(view: View<'_>, account: Address) -> (String, Markup) {
    let link = |agency: &str| html! { a href={ "/network#agency-" (agency) } { (ui::name(agency)) } };
    if let Some(agency) = view.trusted_name(account) {
        return (t!(view, "Governance account of", "治理账户所属机构"), link(agency));
    }
    if let Some(agency) = former_agency_of(&view.cx.status, account) {
        return (t!(view, "Replaced key of", "密钥已更换，原属机构"), link(agency));
    }
    let listers = Vec::from_iter(view.known.lists.listers(account));
    let body = html! {
        div #listers { (accounts(view, &listers, t!(view, "no administrator", "没有管理员"))) }
        (view.lists_note([account].into_iter()))
    };
    (t!(view, "Listed by", "列入其名单的管理员"), body)
}

fn interface(view: View<'_>, address: Address) -> Markup {
    let source = view.known.contracts.get(&address).map(|contract| &contract.source);
    html! {
        @match source {
            Some(Source::File(file, fit)) => {
                (value(file)) br; span.muted.small {
                    @match fit {
                        Fit::Address => (t!(view, "The file names this address.", "文件中写有此地址。")),
                        Fit::Code => (t!(view, "The end of the contract's bytecode matches the file. This does not verify the source code.", "代码结尾与文件一致，但这不是源码验证。")),
                        Fit::Functions(_) => (t!(view, "The code has the file's functions. Other contracts may have them too.", "代码包含文件中的函数，其他合约也可能包含。")),
                    }
                }
            },
            Some(Source::Registered { version, by }) => {
                (t!(view, "CNS, version ", "CNS，版本 ")) (name(version)) br;
                span.muted.small { (t!(view, "registered by ", "注册者 ")) } (view.account(*by))
            },
            None if system_contract(address).is_some() => (t!(view, "A contract of the ledger itself", "账本内置的系统合约")),
            None if view.known.tokens.contains_key(&address) => {
                (t!(view, "The token standard. For its other functions, ", "代币标准。如需其他函数，请"))
                a href=(view.href("contracts#files")) { (t!(view, "add an ABI file", "添加 ABI 文件")) }
            },
            None => {
                a href=(view.href("contracts#files")) { (t!(view, "Unknown: add an ABI file", "未知：添加 ABI 文件")) }
                (view.names_cut())
            },
        }
    }
}

/// Renders links to the first `LISTED_MAX` accounts of `list` and a count of the rest, or the text `none` if the list
/// is empty.
pub(super) fn accounts(view: View<'_>, list: &[Address], none: String) -> Markup {
    html! {
        @if list.is_empty() { (none) } @else { span.row { @for account in list.iter().take(LISTED_MAX) { (view.account(*account)) } } }
        (view.left_out(list.len().saturating_sub(LISTED_MAX)))
    }
}

fn show_rights(view: View<'_>, rights: &Rights) -> Markup {
    let status = |is_frozen: bool| {
        let (tone, text) = if is_frozen {
            (Tone::Bad, t!(view, "Frozen", "已冻结"))
        } else {
            (Tone::Good, t!(view, "Not frozen", "未冻结"))
        };
        (t!(view, "Status", "状态"), ui::badge(tone, text))
    };
    let yes = |is_so: bool| html! { @if is_so { (t!(view, "yes", "是")) } @else { (t!(view, "no", "否")) } };
    match rights {
        Rights::Account {
            is_frozen,
            may_send,
            may_deploy,
            is_operator,
            weight,
        } => {
            let mut facts = vec![
                status(*is_frozen),
                (t!(view, "Permission to send", "发送权限"), yes(*may_send)),
                (t!(view, "Permission to deploy", "部署权限"), yes(*may_deploy)),
            ];
            if *is_operator {
                facts.push((t!(view, "Operator", "运维账户"), yes(true)));
            }
            if let Some(weight) = weight {
                let weight = html! { (t!(view, "weight {weight}", "权重 {weight}")) };
                facts.push((t!(view, "Seat", "委员会席位"), weight));
            }
            ui::facts(facts)
        }
        Rights::Contract {
            is_frozen,
            managers,
            writers,
        } => {
            let list = |list| accounts(view, list, t!(view, "none", "无"));
            let mut facts = vec![status(*is_frozen), (t!(view, "Managers", "管理员"), list(managers))];
            if !writers.is_empty() {
                facts.push((t!(view, "May write", "可写入"), list(writers)));
            }
            ui::facts(facts)
        }
        Rights::System => html! {
            p.muted { (t!(view, "The node itself runs this contract. It has no managers, cannot be frozen, and checks the signer's rights in each function.", "此合约由节点本身执行，没有管理员，也不能被冻结。每个函数都会检查签名者的权限。")) }
        },
    }
}

fn transactions(view: View<'_>, account: Address, filtered: &Filtered) -> Markup {
    let listing = &filtered.listing;
    let indexed_from = listing.indexed_from.map(|from| from.saturating_to::<u64>());
    let first_sealed = view.group.genesis_height + 1;
    let reached = listing.next.map_or(first_sealed, |next| next.height);
    let aside = match indexed_from {
        Some(from) if from <= first_sealed => t!(view, "from the node's index", "来自节点索引"),
        Some(from) => t!(
            view,
            "from the node's index since block {n}, and from a scan before it",
            "区块 {n} 起来自节点索引，更早的来自逐块扫描",
            n = number(from)
        ),
        None => t!(view, "from a scan of blocks", "来自逐块扫描"),
    };
    let body = html! {
        @if !listing.transactions.is_empty() {
            (view.transactions(&listing.transactions, false))
        } @else if listing.is_pruned {
            (view.pruned_transactions())
        } @else {
            @let title = match listing.next {
                Some(_) => t!(view, "No transactions back to block {n}", "直到区块 {n} 都没有交易", n = number(reached)),
                None => t!(view, "No transactions", "没有交易"),
            };
            (ui::empty(title, html! { p { (t!(view, "Calls from other contracts are not listed.", "来自其他合约的调用不在此列。")) } }))
        }
        (housekeeping::note(view.cx, filtered.has_hidden))
        (view.older(listing.next))
        @if indexed_from.is_none() && !listing.is_pruned {
            @let blocks = count(view.language(), 1_000, ["block", "blocks", "个区块"]);
            details #scan {
                summary { (t!(view, "The index of accounts is off: each page searches at most {blocks}, and this page reached back to block {n}", "账户索引未开启：每页最多搜索 {blocks}，本页搜索到区块 {n}", n = number(reached))) }
                div.stack {
                    p { (t!(view, "To index new blocks, add this to the Group's manifest and apply it. The nodes restart one after the other.", "要为新区块建立索引，请把以下内容加入群组的清单并应用。节点会依次重启。")) }
                    (ui::listing(view.cx, "spec:\n  local:\n    settings:\n      storage.index_accounts: \"true\""))
                    p { (t!(view, "If the group needs all its sealers for a quorum, the restarts wait until you allow a pause: also set spec.local.pauseUntil to a time within the next hour.", "如果群组不能缺少任何共识节点，节点会等待已宣布的暂停：请同时把 spec.local.pauseUntil 设为一小时内的某个时间。")) }
                }
            }
        }
    };
    ui::card_with(
        "transactions",
        t!(view, "Transactions", "交易"),
        html! { span { (aside) } (view.filter_link(format_args!("transactions?account={account:#x}"))) },
        body,
    )
}
