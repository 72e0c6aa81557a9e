//! The page that tells applications and wallets how to reach a group.

use althing_types::U256;
use althing_types::genesis::Cryptography;
use althing_types::permissions::Permission;
use maud::{Markup, html};
use serde_json::json;

use super::known::Known;
use super::view::{Tab, View, whole};
use crate::context::Context;
use crate::ledger::chain::Chain;
use crate::page::Answer;
use crate::ui::{self, Tone};
use crate::{t, wallet};

pub(super) async fn page(cx: &Context, chain: Chain<'_>) -> anyhow::Result<Answer> {
    let group = chain.group;
    let chain_id: u64 = chain.ask::<U256>(("eth_chainId", json!([]))).await?.saturating_to();
    let mut facts = vec![];
    facts.extend(
        group
            .endpoint
            .as_ref()
            .map(|url| (t!(cx, "RPC URL", "RPC 地址"), whole(cx, url))),
    );
    facts.extend(group.endpoint_in_cluster.as_ref().map(|url| {
        (
            t!(cx, "RPC URL inside the cluster", "集群内的 RPC 地址"),
            whole(cx, url),
        )
    }));
    facts.push((t!(cx, "Chain id", "链 ID"), whole(cx, &chain_id.to_string())));
    facts.push((t!(cx, "Group id", "群组 ID"), whole(cx, &group.id.to_string())));
    if let Some(url) = wallet::explorer_url(cx, group) {
        facts.push((t!(cx, "Block explorer URL", "区块浏览器地址"), whole(cx, &url)));
    }
    let readers = group
        .chain
        .as_ref()
        .map(|it| it.governance.permissions().get(Permission::Read));
    let body = html! {
        (ui::facts(facts))
        @if readers.is_some_and(|it| !it.is_open()) { (credentials(cx, chain)) } @else { (wallet_button(cx, chain, chain_id)) }
    };
    let view = View {
        cx,
        group,
        known: &Known::default(),
    };
    let card = ui::card("endpoint", t!(cx, "Applications and wallets", "应用与钱包"), body);
    Ok(view.tab(Tab::Connect, card).still().into())
}

/// Explains how a client reads a closed group. A wallet cannot be offered its URL, which needs a token in it.
fn credentials(cx: &Context, chain: Chain<'_>) -> Markup {
    let (status, group) = (chain.status, chain.group);
    let source = group.source.as_ref().and_then(|name| status.node(name.as_str()));
    let agency = source
        .and_then(|node| node.agency.as_ref())
        .map_or("AGENCY", |it| it.as_str());
    let command = format!(
        "{} app admit NAME --as {agency} --group {} --account ADDRESS",
        status.platform.program(),
        group.label()
    );
    let url = group.endpoint.clone().or_else(|| group.endpoint_in_cluster.clone());
    ui::callout(
        Tone::Info,
        t!(cx, "This group has a read permission", "此群组设有读取权限"),
        html! {
            p { (t!(cx, "A client needs a token or a certificate. An agency's administrator issues a token, and permits the application's account to send, with this command:", "客户端需要令牌或证书。机构管理员可用以下命令签发令牌，并允许应用的账户发送交易：")) }
            (ui::command(cx, &command))
            p { (t!(cx, "Send it in this header: ", "请通过以下请求头发送：")) code { "Authorization: Bearer TOKEN" } }
            @if let Some(url) = url {
                p { (t!(cx, "For a wallet, or another tool that takes only a URL, enter this with your token:", "对于钱包或其他只接受地址的工具，请填入以下地址并替换其中的令牌：")) }
                (whole(cx, &url.replacen("://", "://token:TOKEN@", 1)))
            }
        },
    )
}

fn wallet_button(cx: &Context, chain: Chain<'_>, chain_id: u64) -> Markup {
    if cx.status.edition == Cryptography::Sm {
        return html! { p.muted { (t!(cx, "Browser wallets cannot sign with SM2.", "浏览器钱包不支持 SM2 签名。")) } };
    }
    let Some(network) = wallet::network(cx, chain.group, chain_id) else {
        return html! {
            p.muted {
                (t!(cx, "A wallet needs a URL outside the cluster. A shared console offers the URL that is set in ", "钱包需要集群之外的地址。共享控制台会提供以下字段中的地址："))
                code { "spec.console.rpcUrl" }
            }
        };
    };
    let words = json!({
        "added": t!(cx, "The wallet knows this group now.", "已将此群组添加到钱包。"),
        "noWallet": t!(cx, "This browser has no wallet. Enter the URL and the chain id in your wallet by hand.", "此浏览器没有安装钱包。请在钱包中手动输入地址和链 ID。"),
        "failed": t!(cx, "The wallet has not added the group:", "钱包未添加此群组："),
    });
    html! {
        div.row.needs-script { button.button.primary #add-network type="button" data-network=(network) { (t!(cx, "Add to wallet", "添加到钱包")) } }
        div #progress role="status" data-keep data-words=(words) {}
    }
}
