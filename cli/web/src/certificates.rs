//! The Certificates page. It lists all certificates by expiry date, and shows revocations and any rollover of the chain
//! (root) certificate.

use althing_cli::status::{Certificate, Gap, Platform};
use althing_crds::v1alpha1::Revocations;
use althing_planner::plan::IdentityKind;
use maud::{Markup, html};

use crate::context::Context;
use crate::page::{Page, Section};
use crate::states::{self, State};
use crate::ui::{self, Column, ROWS_MAX, Table, Tone};
use crate::{findings, t, words};

/// The remaining lifetime, in seconds, below which a certificate that is due for renewal gets a warning. It matches the
/// alert `AlthingCertificateExpiresIn30Days`.
const SOON_SECONDS: i64 = 30 * 86_400;

pub(crate) fn page(cx: &Context) -> Page {
    let all = &cx.status.certificates;
    let (shown, pager) = ui::paged(cx, all);
    let mut table = Table::new([
        Column::text(t!(cx, "Holder", "持有者")),
        Column::text(t!(cx, "Purpose", "用途")),
        Column::text(t!(cx, "Fingerprint", "指纹")),
        Column::text(t!(cx, "Lifetime used", "已用有效期")),
        Column::text(t!(cx, "Renewal from", "续期起始")),
        Column::text(t!(cx, "Expires", "到期")),
        Column::text(t!(cx, "State", "状态")),
    ]);
    for it in shown {
        let cells = [
            holder(cx, it),
            html! { (kind(cx, it.kind)) },
            ui::hash(cx, &it.fingerprint, None, None),
            lifetime(cx, it),
            html! { @if it.is_own { (ui::date(cx, it.renewal_due)) } @else { span.muted { (t!(cx, "by its owner", "由持有方负责")) } } },
            html! { (ui::date(cx, it.not_after)) span.muted { " · " (ui::ago(cx, it.not_after)) } },
            html! { (state(cx, it)) },
        ];
        table.row(&it.fingerprint, cells);
    }
    let list = html! {
        @if table.is_empty() {
            (ui::empty(t!(cx, "No certificate is issued yet", "尚未签发证书"), ui::command(cx, &format!("{} doctor", cx.status.platform.program()))))
        } @else { (table) (pager) }
    };
    let body = html! {
        @if all.iter().filter(|it| it.kind == IdentityKind::ChainCa).count() > 1 {
            (ui::callout(Tone::Info, t!(cx, "Several chain certificates are trusted", "当前信任多个链证书"), html! {
                p { (t!(cx, "This is normal during a rollover, until every node has a certificate under the new chain certificate.", "轮换期间即是如此，直到所有节点都持有新链证书下的证书。")) }
            }))
        }
        @for gap in cx.status.gaps.iter().filter(|it| **it == Gap::CertificateSecrets) { (findings::gap(cx, gap)) }
        (figures(cx))
        @for list in revocations(cx) { (revoked(cx, list)) }
        (ui::card("certificates", t!(cx, "By expiry date", "按到期时间排序"), list))
    };
    let lead = match cx.status.platform {
        Platform::Machine => {
            html! { (t!(cx, "Certificates that are due for renewal are renewed by the next ", "到达续期时间的证书会在下次运行此命令时续期：")) code { "althing up" } }
        }
        Platform::Cluster => {
            html! { (t!(cx, "The operator renews the certificates that it has issued. No node restarts for that.", "控制器会为自己签发的证书续期，节点无需重启。")) }
        }
    };
    Page::new(Section::Certificates, t!(cx, "Certificates", "证书"), body).lead(lead)
}

fn figures(cx: &Context) -> Markup {
    let all = &cx.status.certificates;
    let due = all.iter().filter(|it| it.renewal_due <= cx.now).count();
    let revoked: usize = revocations(cx)
        .map(|it| it.node_ids.len() + it.accounts.len() + it.key_hashes.len())
        .sum();
    let own = all.iter().filter(|it| it.is_own).count();
    html! {
        div.figures {
            (next(cx))
            (ui::figure(t!(cx, "Certificates", "证书"), words::number(all.len()), t!(cx, "{own} with their key here", "其中 {own} 个的密钥在此处")))
            (ui::figure(t!(cx, "Due for renewal", "待续期"), due, t!(cx, "past their date of renewal", "已过续期起始日")))
            (ui::figure(t!(cx, "Revoked", "已吊销"), revoked, t!(cx, "keys and agencies", "密钥和机构")))
        }
    }
}

/// Renders the summary tile for the certificate that expires next.
pub(crate) fn next(cx: &Context) -> Markup {
    let label = t!(cx, "Next certificate expires", "最近到期的证书");
    let Some(first) = cx.status.certificates.first() else {
        return ui::figure(label, "–", "");
    };
    let tone = state(cx, first).tone;
    let value = html! { @if tone >= Tone::Warning { (ui::icon(tone)) " " } (ui::ago(cx, first.not_after)) };
    ui::figure(label, value, html! { (holder(cx, first)) " · " (kind(cx, first.kind)) })
}

fn revocations(cx: &Context) -> impl Iterator<Item = &Revocations> {
    let consortiums = cx.status.manifests.iter().flat_map(|it| it.consortiums.values());
    consortiums.filter_map(|it| it.spec.revocations.as_ref())
}

fn revoked(cx: &Context, list: &Revocations) -> Markup {
    let row = |label, entries: &[String]| {
        let value = html! {
            div.row {
                @for it in entries.iter().take(ROWS_MAX) {
                    @let node = it.parse().ok().and_then(|id| cx.status.node_by_id(&id));
                    (ui::hash(cx, it, node.map(|node| node.name.as_str()), None))
                }
                @if entries.len() > ROWS_MAX { (t!(cx, "and {n} more", "另有 {n} 个", n = entries.len() - ROWS_MAX)) }
            }
        };
        (!entries.is_empty()).then_some((label, value))
    };
    let rows = [
        row(t!(cx, "Keys", "密钥"), &list.node_ids),
        row(t!(cx, "Agencies", "机构"), &list.accounts),
        row(t!(cx, "Key hashes", "密钥哈希"), &list.key_hashes),
    ];
    let aside = html! { (t!(cx, "List {n}", "第 {n} 版", n = list.sequence)) };
    ui::card_with(
        "revoked",
        t!(cx, "Revoked", "已吊销"),
        aside,
        ui::facts(rows.into_iter().flatten()),
    )
}

pub(crate) fn state(cx: &Context, certificate: &Certificate) -> State {
    let left = certificate.not_after.as_second() - cx.now.as_second();
    let mut entries = revocations(cx).flat_map(|it| it.node_ids.iter().chain(&it.accounts).chain(&it.key_hashes));
    let is_revoked = entries.any(|entry| certificate.revocable_as.iter().any(|it| it.eq_ignore_ascii_case(entry)));
    let is_due = certificate.renewal_due <= cx.now;
    let (tone, text) = match left {
        _ if is_revoked => (Tone::Bad, t!(cx, "Revoked", "已吊销")),
        ..=0 => (Tone::Bad, t!(cx, "Expired", "已过期")),
        _ if cx.now < certificate.not_before => (Tone::Bad, t!(cx, "Not valid yet", "尚未生效")),
        ..SOON_SECONDS if is_due => (Tone::Warning, t!(cx, "Expires soon", "即将到期")),
        _ if is_due => (Tone::Info, t!(cx, "Renewal is due", "待续期")),
        _ => (Tone::Good, t!(cx, "Valid", "有效")),
    };
    State { tone, text }
}

pub(crate) fn kind(cx: &Context, kind: IdentityKind) -> String {
    match kind {
        IdentityKind::ChainCa => t!(cx, "Chain", "链证书"),
        IdentityKind::AgencyCa => t!(cx, "Agency", "机构证书"),
        IdentityKind::Governance => t!(cx, "Governance", "治理账户"),
        IdentityKind::Sdk => t!(cx, "Applications", "应用证书"),
        IdentityKind::Admin => t!(cx, "Administrators", "管理员证书"),
        IdentityKind::Node => t!(cx, "Node", "节点证书"),
        IdentityKind::ClientAuthority => t!(cx, "Authority of clients", "客户端签发证书"),
        IdentityKind::Listener => t!(cx, "RPC port", "RPC 端口证书"),
        IdentityKind::Signer => t!(cx, "HSM signer", "硬件安全模块签名服务"),
        IdentityKind::Agent => t!(cx, "Bridge agent", "跨链桥代理账户"),
        IdentityKind::Relayer | IdentityKind::SmRelayer => t!(cx, "Relayer", "中继账户"),
        IdentityKind::Channel => t!(cx, "Channel port", "通道端口证书"),
    }
}

pub(crate) const fn is_of_node(certificate: &Certificate) -> bool {
    matches!(
        certificate.kind,
        IdentityKind::Node | IdentityKind::Listener | IdentityKind::Channel
    )
}

fn holder(cx: &Context, certificate: &Certificate) -> Markup {
    match cx.status.node(&certificate.holder) {
        Some(node) if is_of_node(certificate) => states::node_link(node),
        _ => ui::name(&certificate.holder),
    }
}

/// Renders a progress bar of the elapsed part of a certificate's validity period, with a tick where renewal becomes
/// due.
fn lifetime(cx: &Context, certificate: &Certificate) -> Markup {
    let from = certificate.not_before.as_second();
    let length = (certificate.not_after.as_second() - from).max(1);
    let percent = |at: jiff::Timestamp| ((at.as_second() - from) * 100 / length).clamp(0, 100);
    let used = percent(cx.now);
    html! {
        span.row {
            svg.lifetime.(state(cx, certificate).tone.class()) viewBox="0 0 100 12" aria-hidden="true" {
                rect.track y="3" width="100" height="6" rx="3" {}
                rect.used y="3" width=(used.max(4)) height="6" rx="3" {}
                path d={ "M" (percent(certificate.renewal_due)) " 0v12" } {}
            }
            span.muted.number { (used) " %" }
        }
    }
}
