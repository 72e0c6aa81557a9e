//! Renders the cards that describe a pending governance change: its consequences, the votes so far and its identifiers.

use althing_cli::status::Gap;
use althing_cli::vote::Verification;
use althing_governance::{VOTE_MS, Vote};
use althing_planner::governance::UnverifiedKey;
use althing_types::{Address, GroupId};
use jiff::Timestamp;
use maud::{Markup, html};

use super::offer::{Offer, Open, VoteBlocker};
use crate::context::Context;
use crate::ui::{self, Column, Table, Tone};
use crate::{change, t, words};

pub(super) fn card(cx: &Context, open: &Open<'_>, has_buttons: bool) -> Markup {
    let approval = open.approval;
    // Without a committee the chain reports that no weight is needed, and one vote decides.
    let votes = approval.votes;
    let needed = approval.needed.max(1);
    let aside = html! {
        @if open.consequences.is_dangerous() { (ui::badge(Tone::Bad, t!(cx, "Dangerous", "高风险"))) }
        (ui::badge(Tone::Neutral, ui::name(approval.group.as_str())))
        span.row {
            (ui::meter(Tone::Good, votes, needed))
            span.tally { (t!(cx, "{votes} of {needed} votes", "已得 {votes} 票，需 {needed} 票")) }
        }
    };
    let seats = seats(cx, open, has_buttons);
    let body = html! {
        p.muted { (origin(cx, open)) }
        @if !approval.unverified.is_empty() { (unverified(cx, &approval.unverified, approval.group_id)) }
        (open.consequences.render(cx))
        (blockers(cx, open))
        @if !seats.is_empty() { (seats) }
    };
    let title = html! { a.plain href=(open.href()) { (open.title) } };
    ui::card_with(&format!("change-{}", approval.id), title, aside, body)
}

/// Renders the notice that a change is for unverified keys, with the ways to verify them.
fn unverified(cx: &Context, keys: &[UnverifiedKey], group: GroupId) -> Markup {
    let instruction = |way: Verification| match (cx.language, way) {
        (words::Language::English, _) => way.instruction(),
        (_, Verification::Approve) => "如属于新机构，请让对方通过电话读出校验码，然后运行：",
        (_, Verification::Import) => "如属于某个机构，请取得其导出的文件，让对方通过电话读出校验码，然后运行：",
        (_, Verification::DeclareNode) => "如是已知机构的新节点，请应用同名的 Node 清单，内容为：",
        (_, Verification::DeclarePermission(_)) => {
            "如是普通账户，请向其所有者索取地址，并写入群组的 spec.agreed.permissions："
        }
        (_, Verification::Console(_)) => "请向其所有者索取地址，并在控制台的相应投票命令中输入：",
        (_, Verification::PersonalSeat) => {
            "如属于个人，请向本人索取地址，然后运行（修改权重请改用 updateCommitteeMemberWeight）："
        }
    };
    let body = html! {
        p { (t!(cx, "No manifest here names the following, so it could belong to anybody:", "本命名空间的清单均未提及以下密钥，它可能属于任何人：")) }
        (ui::listing(cx, &keys.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n")))
        @for way in Verification::of(keys) {
            p { (instruction(way)) }
            (ui::command(cx, &way.template(cx.status.platform, group)))
        }
    };
    ui::callout(
        Tone::Bad,
        t!(
            cx,
            "Unverified key: you cannot approve this change",
            "密钥未经验证：无法批准该变更"
        ),
        body,
    )
}

fn origin(cx: &Context, open: &Open<'_>) -> String {
    let approval = open.approval;
    let asked = match (approval.asked_by.as_slice(), approval.voted.first()) {
        ([], None) => String::new(),
        ([], Some(first)) => t!(cx, "{first} voted for it first. ", "{first} 最先投票赞成。"),
        (names, _) => t!(
            cx,
            "Asked for by {it}. ",
            "由 {it} 提出。",
            it = cx.language.list(names)
        ),
    };
    let namespace = &cx.status.namespace;
    let declared = if approval.declared {
        t!(
            cx,
            "The manifests of {namespace} declare it.",
            "本命名空间的清单声明了该变更。"
        )
    } else {
        t!(
            cx,
            "The manifests of {namespace} do not declare this change.",
            "本命名空间的清单未声明该变更。"
        )
    };
    asked + &declared
}

fn seats(cx: &Context, open: &Open<'_>, has_buttons: bool) -> Table {
    let mut columns = vec![
        Column::text(t!(cx, "Seat", "席位")),
        Column::text(t!(cx, "Weight", "权重")),
        Column::text(t!(cx, "Vote", "投票")),
    ];
    let is_offered = |offer: &Offer<'_>| has_buttons && open.blocker(cx, offer).is_none();
    if open.offers().any(|it| is_offered(&it)) {
        columns.push(Column::number(t!(cx, "Action", "操作")));
    }
    let mut table = Table::new(columns);
    let (Some(chain), Some(ballot)) = (&open.group.chain, &open.approval.ballot) else {
        return table;
    };
    let state = &chain.governance;
    let account_of = |offer: &Offer<'_>| cx.status.index.accounts.get(offer.agency).copied();
    let offer_of = |account: Address| open.offers().find(|it| account_of(it) == Some(account));
    let mut seats = state.seats().clone();
    // In a group without a committee any agency may decide, so each local agency gets a row.
    for account in open.offers().filter_map(|it| account_of(&it)) {
        seats.entry(account).or_insert(1);
    }
    let mut rows: Vec<_> = seats
        .iter()
        .map(|(it, weight)| (offer_of(*it), change::account(cx, it), it, weight))
        .collect();
    rows.sort_by_key(|(offer, name, ..)| (offer.is_none(), name.clone()));
    for (offer, name, account, weight) in rows.into_iter().take(ui::ROWS_MAX) {
        let vote = match state.vote_of(&ballot.request.subject(), account) {
            Some(vote) if state.has_voted(account, ballot) => given(cx, open, vote),
            Some(_) => ui::badge(Tone::Warning, t!(cx, "For another value", "投给了其他取值")),
            None => html! { span.muted { (t!(cx, "Not yet", "尚未投票")) } },
        };
        let offer = offer.filter(is_offered);
        let button = html! {
            @if let Some(it) = offer {
                a.button.primary[!it.is_withdrawal] href={ (open.href()) "?as=" (it.agency.as_str()) "&do=" (it.verb()) } { (it.label(cx)) }
            }
        };
        table.row(
            account,
            [
                html! { span.strong { (ui::name(name)) } },
                html! { (weight) },
                vote,
                button,
            ],
        );
    }
    table
}

fn given(cx: &Context, open: &Open<'_>, vote: &Vote) -> Markup {
    let time = |ms: u64| Timestamp::from_millisecond(i64::try_from(ms).ok()?).ok();
    let height = vote.at.height;
    html! {
        div.row {
            (ui::badge(Tone::Good, t!(cx, "Approved", "已批准")))
            @if let Some(at) = time(vote.at.unix_ms) { (ui::time(cx, at)) }
            a href={ "/groups/" (open.group.id) "/blocks/" (height) } {
                (t!(cx, "block {it}", "区块 {it}", it = words::number(height)))
            }
            @if let Some(end) = time(vote.at.unix_ms.saturating_add(VOTE_MS)) {
                span.muted { (t!(cx, "expires on ", "失效日期 ")) (ui::date(cx, end)) }
            }
        }
    }
}

/// Renders notices that explain why the user cannot vote on a change, such as a missing Kubernetes permission or a
/// stalled group.
fn blockers(cx: &Context, open: &Open<'_>) -> Markup {
    let group = &open.approval.group;
    if open.approval.ballot.is_none() {
        let why = html! {
            p { (t!(cx, "This is the operator's last report. A vote needs the chain's state, which no node has given.", "这是控制器最近一次的报告。投票需要链上状态，但没有节点返回。")) }
            @if cx.status.gaps.contains(&Gap::PortForward) {
                p { (t!(cx, "Ask the cluster's administrator for this right: ", "请向集群管理员申请此权限：")) code { "create pods/portforward" } }
            }
        };
        return ui::callout(Tone::Unknown, t!(cx, "You cannot vote from here", "无法在此投票"), why);
    }
    let found: Vec<_> = open
        .offers()
        .filter_map(|it| Some((it, open.blocker(cx, &it)?)))
        .collect();
    let own = cx.status.agencies.iter().filter(|it| it.is_own);
    let unseated = own.filter(|agency| open.offers().all(|it| *it.agency != agency.name));
    let unseated: Vec<_> = unseated.map(|it| it.name.as_str()).collect();
    let refusal = found.iter().find_map(|(_, it)| match it {
        VoteBlocker::Refused(refusal) => Some(refusal),
        _ => None,
    });
    let secret = |agency| {
        cx.status.gaps.iter().find_map(|gap| match gap {
            Gap::GovernanceKey { agency: of, secret } if of == agency => Some(secret),
            _ => None,
        })
    };
    html! {
        @if found.iter().any(|(_, it)| matches!(it, VoteBlocker::NoQuorum)) {
            (ui::callout(Tone::Bad, t!(cx, "{group} is stalled, so it cannot record a vote", "{group} 已停止出块，无法记录投票"), html! {
                p { a href="/" { (t!(cx, "The overview says what it lacks.", "请在总览中查看原因。")) } }
            }))
        }
        @if let Some(refusal) = refusal {
            (ui::callout(Tone::Bad, t!(cx, "The chain would refuse a vote", "链将拒绝此投票"), html! { p { (change::refusal(cx, refusal)) } }))
        }
        @for (offer, _) in found.iter().filter(|(_, it)| matches!(it, VoteBlocker::NoRight)) {
            @let agency = offer.agency;
            p.muted.small {
                @if cx.viewer.is_some() {
                    (t!(cx, "This console holds no key, so it cannot vote.", "此控制台不持有任何密钥，因此无法投票。"))
                } @else {
                    (t!(cx, "You may not read the governance key of {agency}, so you cannot vote as it.", "您无权读取 {agency} 的治理密钥，因此不能以其名义投票。"))
                }
                @if let Some(secret) = secret(agency) {
                    (t!(cx, " The cluster's administrator can give you this right: ", "集群管理员可以授予此权限：")) code { "get secret/" (secret) } (t!(cx, ".", "。"))
                }
                @if offer.is_withdrawal {
                    (t!(cx, " With the key of {agency}, this command takes its vote back:", "持有 {agency} 密钥的人员可用以下命令撤回投票："))
                } @else {
                    (t!(cx, " With the key of {agency}, this command casts its vote:", "持有 {agency} 密钥的人员可用以下命令投票："))
                }
            }
            (ui::command(cx, &open.command(cx, offer)))
        }
        @if !unseated.is_empty() {
            p.muted.small {
                (t!(cx, "Without a seat in {group}, {it} cannot vote.", "{it} 在 {group} 中没有席位，不能投票。", it = cx.language.list(&unseated)))
            }
        } @else if open.offers().next().is_none() {
            p.muted.small { (t!(cx, "No agency of this namespace has a seat in {group}.", "本命名空间没有机构在 {group} 中拥有席位。")) }
        }
    }
}

/// Renders the "Details" card with a governance change's id, sequence number, subject and values, by which agencies
/// confirm that they mean the same change.
pub(super) fn identity(cx: &Context, open: &Open<'_>) -> Markup {
    let approval = open.approval;
    let group = html! { a href={ "/network/groups/" (open.group.id) } { (ui::name(approval.group.as_str())) } };
    let mut rows = vec![
        (t!(cx, "Group", "群组"), group),
        (
            t!(cx, "Change", "变更"),
            ui::hash(cx, &approval.id.to_string(), None, None),
        ),
    ];
    rows.extend(
        approval
            .ballot
            .iter()
            .map(|it| (t!(cx, "Number", "序号"), html! { (it.number) })),
    );
    // Show the subject in full: the title abbreviates an unnamed account or nodeID, and an attacker could generate one
    // with the same abbreviation.
    rows.push((t!(cx, "Subject", "对象"), html! { code { (approval.subject) } }));
    if !approval.from.is_empty() {
        rows.push((t!(cx, "On the chain", "链上当前值"), html! { code { (approval.from) } }));
    }
    rows.push((t!(cx, "Asked for", "请求的值"), html! { code { (approval.to) } }));
    ui::card("identity", t!(cx, "Details", "详情"), ui::facts(rows))
}
