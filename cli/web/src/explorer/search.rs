//! Handles the search box in the top bar. If there is exactly one result, the browser is redirected to its page.

use althing_cli::describe_error;
use althing_types::{Address, B256, Bytes, U256};
use axum::http::StatusCode;
use futures::future::join_all;
use maud::{Markup, html};
use serde_json::{Value, json};

use super::known::Memory;
use super::view::{fitting, name, sentence, value};
use super::{contracts, tables};
use crate::address::encode;
use crate::backend::Backend;
use crate::context::Context;
use crate::ledger::chain::{Chain, Header};
use crate::page::{Answer, Page, Section};
use crate::states::group_name;
use crate::t;
use crate::ui::{self, Tone};
use crate::words::number;

/// The maximum length in bytes of a search query. The longest searchable value is a nodeID with the prefix `0x`.
const TEXT_BYTES_MAX: usize = 130;
/// The minimum number of hex digits for a search by nodeID prefix. A shorter prefix would match many nodeIDs, and clash
/// with searches for block numbers.
const NODE_DIGITS_MIN: usize = 4;

/// A search query, classified by its syntax as the kind of item to look up on a chain.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Sought {
    Height(u64),
    Hash(B256),
    Account(Address),
    /// The name of a contract or a table.
    Name(String),
}

impl Sought {
    fn of(text: &str) -> Self {
        let height = text
            .trim_start_matches('#')
            .replace(',', "")
            .parse()
            .map(Self::Height)
            .ok();
        let hash = || text.parse().map(Self::Hash).ok();
        let account = || text.parse().map(Self::Account).ok();
        height
            .or_else(hash)
            .or_else(account)
            .unwrap_or_else(|| Self::Name(text.to_owned()))
    }
}

struct Hit {
    kind: String,
    label: String,
    /// The name of the group on whose chain the result was found; `None` for nodes, agencies and groups.
    location: Option<String>,
    href: String,
    /// Whether this is an exact match. It is `false` for a partial name, and for an address or ABI file that the group
    /// shows no sign of using.
    is_exact: bool,
}

/// Searches the namespace's nodes, agencies and groups by name, and its nodes also by nodeID prefix.
fn in_status(cx: &Context, text: &str) -> Vec<Hit> {
    let text = text.to_lowercase();
    let digits = text.strip_prefix("0x").unwrap_or(&text);
    let mut hits = Vec::new();
    let mut offer = |kind: String, label: String, href: String, has_id: bool| {
        let is_exact = has_id || label.to_lowercase() == text;
        if is_exact || label.to_lowercase().contains(&text) {
            hits.push(Hit {
                kind,
                label,
                location: None,
                href,
                is_exact,
            });
        }
    };
    for node in &cx.status.nodes {
        let has_id =
            digits.len() >= NODE_DIGITS_MIN && node.node_id.is_some_and(|id| id.to_string().starts_with(digits));
        offer(
            t!(cx, "Node", "节点"),
            node.name.to_string(),
            format!("/network/nodes/{}", node.name),
            has_id,
        );
    }
    for agency in &cx.status.agencies {
        offer(
            t!(cx, "Agency", "机构"),
            agency.name.to_string(),
            format!("/network#agency-{}", agency.name),
            false,
        );
    }
    for group in &cx.status.groups {
        offer(
            t!(cx, "Group", "群组"),
            group_name(cx, group),
            format!("/network/groups/{}", group.id),
            false,
        );
    }
    hits
}

async fn on_chain(cx: &Context, chain: Chain<'_>, memory: &Memory, sought: &Sought) -> anyhow::Result<Vec<Hit>> {
    let hit = |kind: String, label: String, rest: String| Hit {
        kind,
        label,
        location: Some(group_name(cx, chain.group)),
        href: format!("/groups/{}/{rest}", chain.id()),
        is_exact: true,
    };
    let block = |height: u64| hit(t!(cx, "Block", "区块"), number(height), format!("block/{height}"));
    let mut hits = Vec::new();
    match sought {
        Sought::Height(height) => {
            let head: U256 = chain.ask(("eth_blockNumber", json!([]))).await?;
            hits.extend((U256::from(*height) <= head).then(|| block(*height)));
        }
        Sought::Hash(hash) => {
            let asked =
                ["getTransactionByHash", "getBlockHeaderByHash"].map(|method| (method, json!([chain.id(), hash])));
            let mut answers = chain.batch(asked.to_vec()).await?;
            let transaction = answers.take::<Value>();
            // The node reports an unknown block as an error. If the hash is a block's, ignore any error from the
            // transaction lookup.
            if let Ok(header) = answers.take::<Header>() {
                hits.push(block(header.number));
            } else if !transaction?.is_null() {
                hits.push(hit(
                    t!(cx, "Transaction", "交易"),
                    ui::short(&hash.to_string()),
                    format!("tx/{hash}"),
                ));
            }
        }
        Sought::Account(address) => {
            let asked = ["eth_getCode", "eth_getBalance", "eth_getTransactionCount"]
                .map(|method| (method, json!([address, "latest"])));
            let mut answers = chain.batch(asked.to_vec()).await?;
            let code: Bytes = answers.take()?;
            let balance: U256 = answers.take()?;
            let nonce: U256 = answers.take()?;
            // Also look for transactions, because those in FISCO's format do not increment the sender's nonce.
            let is_exact = !code.is_empty()
                || !(balance | nonce).is_zero()
                || !chain.list(Some(*address), None, 1).await?.transactions.is_empty();
            let kind = if code.is_empty() {
                t!(cx, "Account", "账户")
            } else {
                t!(cx, "Contract", "合约")
            };
            let address = format!("{address:#x}");
            hits.push(Hit {
                is_exact,
                ..hit(kind, ui::short(&address), format!("address/{address}"))
            });
        }
        Sought::Name(text) => {
            if !contracts::versions(chain, text).await?.is_empty() {
                hits.push(hit(
                    t!(cx, "Contract name", "合约名称"),
                    text.clone(),
                    format!("contracts?name={}", encode(text)),
                ));
            }
            let files = memory.files(chain.backend).await;
            let found = files.read.iter().find(|it| it.1.name.eq_ignore_ascii_case(text));
            if let Some((file, interface)) = found {
                let matched = memory.matched(chain).await?;
                hits.push(Hit {
                    is_exact: matched.iter().any(|it| it.1 == *file),
                    ..hit(
                        t!(cx, "ABI file", "ABI 文件"),
                        interface.name.clone(),
                        "contracts#files".to_owned(),
                    )
                });
            }
            if tables::fields(chain, text).await?.is_some() {
                hits.push(hit(
                    t!(cx, "Table", "数据表"),
                    text.clone(),
                    format!("tables?table={}", encode(text)),
                ));
            }
        }
    }
    Ok(hits)
}

pub(super) async fn page(cx: &Context, backend: &Backend, memory: &Memory, text: &str) -> Answer {
    let sought = Sought::of(text);
    let mut hits = Vec::new();
    let mut asked = Vec::new();
    let mut failed = Vec::new();
    if (1..=TEXT_BYTES_MAX).contains(&text.len()) {
        hits = in_status(cx, text);
        // Skip the chains if the name is exactly that of a node, agency or group, so that a registered contract cannot
        // compete with it.
        if !(matches!(sought, Sought::Name(_)) && hits.iter().any(|hit| hit.is_exact)) {
            let mut searches = Vec::new();
            for group in &cx.status.groups {
                searches.push(on_chain(
                    cx,
                    Chain {
                        backend,
                        status: &cx.status,
                        group,
                    },
                    memory,
                    &sought,
                ));
            }
            let results = join_all(searches).await;
            for (group, result) in cx.status.groups.iter().zip(results) {
                match result {
                    Ok(found) => {
                        hits.extend(found);
                        asked.push(group_name(cx, group));
                    }
                    Err(error) => failed.push(
                        html! { p { (ui::name(group_name(cx, group))) ": " (sentence(&describe_error(&error))) } },
                    ),
                }
            }
        }
    }
    if hits.iter().any(|hit| hit.is_exact) {
        hits.retain(|hit| hit.is_exact);
    }
    if let [hit] = &hits[..] {
        return Answer::Redirect(hit.href.clone());
    }
    let item = |hit: &Hit| {
        html! {
            li.spread {
                span.row { (ui::badge(Tone::Neutral, &hit.kind)) a.strong.wrap href=(hit.href) { (name(&hit.label)) } }
                @if let Some(location) = &hit.location { span.muted { (ui::name(location)) } }
            }
        }
    };
    let results = if hits.is_empty() {
        nothing(cx, &sought, &asked)
    } else {
        html! { ul.list { @for item in fitting(hits.iter().map(item), 40_000) { (item) } } }
    };
    let body = html! {
        @if !failed.is_empty() {
            (ui::callout(Tone::Warning, t!(cx, "These groups could not be searched", "以下群组无法搜索"), html! { @for line in fitting(failed.into_iter(), 20_000) { (line) } }))
        }
        (ui::card("results", t!(cx, "Results", "搜索结果"), results))
    };
    let status = if hits.is_empty() && !text.is_empty() {
        StatusCode::NOT_FOUND
    } else {
        StatusCode::OK
    };
    Page::new(Section::Explorer, t!(cx, "Search", "搜索"), body)
        .lead(value(text))
        .status(status)
        .still()
        .into()
}

fn nothing(cx: &Context, sought: &Sought, asked: &[String]) -> Markup {
    let groups = cx.language.list(asked);
    let looked = match sought {
        Sought::Height(_) => t!(
            cx,
            "Looked for a block of this number in {groups}.",
            "已在 {groups} 中查找此块高的区块。"
        ),
        Sought::Hash(_) => t!(
            cx,
            "Looked for a block or a transaction with this hash in {groups}.",
            "已在 {groups} 中查找此哈希的区块和交易。"
        ),
        Sought::Account(_) | Sought::Name(_) => t!(
            cx,
            "Looked among the nodes, agencies and groups, and for this name on the ledger of {groups}.",
            "已查找节点、机构和群组，并在 {groups} 的账本中查找此名称。"
        ),
    };
    ui::empty(
        t!(cx, "Nothing was found", "没有找到结果"),
        html! {
            @if !asked.is_empty() { p translate="no" { (looked) } }
            p { (t!(cx, "Search takes a block number, a hash, an address, the beginning of a nodeID, or a name.", "可以搜索块高、哈希、地址、nodeID 的开头或名称。")) }
        },
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_read_as_pages_and_tools_write_it() {
        assert_eq!(
            ["1204", "1,204", "#1204"].map(Sought::of),
            [const { Sought::Height(1204) }; 3]
        );
        assert_eq!(Sought::of(&"ab".repeat(32)), Sought::Hash(B256::repeat_byte(0xab)));
        assert_eq!(
            Sought::of(&format!("0x{}", "AB".repeat(20))),
            Sought::Account(Address::repeat_byte(0xab))
        );
        assert_eq!(Sought::of("0xabc"), Sought::Name("0xabc".to_owned()));
    }
}
