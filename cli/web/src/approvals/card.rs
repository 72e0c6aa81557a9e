//! Renders the cards that describe a proposal: its changes, their consequences, the votes so far and its id.

use althing_cli::status::{Approval, Gap};
use althing_cli::vote::Verification;
use althing_governance::{BlockTime, ChangeRequest, VOTE_MS};
use althing_planner::governance::UnverifiedKey;
use althing_planner::name::AgencyName;
use althing_types::{Address, GroupId};
use jiff::Timestamp;
use maud::{Markup, html};

use super::offer::{Blocker, Offer, Open};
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
        @if approval.passed {
            (ui::badge(Tone::Good, t!(cx, "Passed", "已通过")))
        } @else {
            span.row {
                (ui::meter(Tone::Good, votes, needed))
                span.tally { (t!(cx, "{votes} of {needed} votes", "已得 {votes} 票，需 {needed} 票")) }
            }
        }
    };
    let seats = seats(cx, open, has_buttons);
    let body = html! {
        p.muted { (origin(cx, approval)) }
        @if let Some(refusal) = &approval.refusal {
            (ui::callout(Tone::Bad, t!(cx, "This proposal cannot be approved", "无法批准该提案"), html! { p { (ui::foreign(refusal)) } }))
        } @else if let Some(agency) = &approval.newcomer {
            (newcomer(cx, agency))
        } @else if open.has_unverifiable_keys() {
            (unverified(cx, &approval.unverified, approval.group_id))
        }
        (changes(cx, approval))
        (open.consequences.render(cx))
        (blockers(cx, open))
        @if !seats.is_empty() { (seats) }
        @if approval.passed && has_buttons && open.blocker(cx, Offer::Adoption).is_none() {
            div.row { (button(cx, open, Offer::Adoption)) }
        }
    };
    let title = html! { a.plain href=(open.href()) { (open.title) } };
    ui::card_with(&format!("proposal-{}", approval.id), title, aside, body)
}

/// Renders every change of a proposal. The second line of each has its subject in full, because the first abbreviates an
/// unnamed account or nodeID, and an attacker could generate one with the same abbreviation.
pub(super) fn changes(cx: &Context, approval: &Approval) -> Markup {
    html! {
        ul.changes {
            @for it in &approval.changes {
                li {
                    div { (change::title_of(cx, it)) @if it.force { " " (ui::badge(Tone::Bad, t!(cx, "Forced", "强制"))) } }
                    div.muted.small {
                        code { (it.subject) }
                        @if let Some(owner) = &it.owner {
                            (t!(cx, " of {owner}", "（属于 {owner}）"))
                        } @else if matches!(it.request, Some(ChangeRequest::Role(..))) {
                            (t!(cx, " of an unknown owner", "（所属机构未知）"))
                        }
                        ": " code { (it.from) } " → " code { (it.to) }
                    }
                }
            }
        }
    }
}

/// Renders the notice that the keys of `agency` have yet to be verified by its phrase.
fn newcomer(cx: &Context, agency: &AgencyName) -> Markup {
    let text = t!(
        cx,
        "Anybody could use that name. Call {agency} on a number that you know, and have it read out its phrase.",
        "任何人都可以使用这个名称。请拨打您已知的 {agency} 电话，让对方读出校验码。"
    );
    let title = t!(cx, "The keys of {agency} are new to you", "您尚未验证 {agency} 的密钥");
    ui::callout(Tone::Warning, title, html! { p { (text) } })
}

fn button(cx: &Context, open: &Open<'_>, offer: Offer<'_>) -> Markup {
    html! { a.button.primary[!offer.is_withdrawal()] href=(open.href_of(offer)) { (offer.label(cx)) } }
}

/// Renders the notice that a proposal is for unverified keys, with the ways to verify them.
fn unverified(cx: &Context, keys: &[UnverifiedKey], group: GroupId) -> Markup {
    let instruction = |way: Verification| match (cx.language, way) {
        (words::Language::English, _) => way.instruction(),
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
            "Unverified key: you cannot approve this proposal",
            "密钥未经验证：无法批准该提案"
        ),
        body,
    )
}

fn origin(cx: &Context, approval: &Approval) -> String {
    if approval.passed {
        return t!(
            cx,
            "It has passed without you, and your manifests do not have it yet.",
            "该提案已在您未参与的情况下通过，您的清单尚未包含它。"
        );
    }
    let asked = match (&approval.asked_by, approval.voted.first()) {
        (Some(agency), _) => t!(cx, "Asked for by {agency}. ", "由 {agency} 提出。"),
        (None, Some(first)) => t!(cx, "{first} voted for it first. ", "{first} 最先投票赞成。"),
        (None, None) => String::new(),
    };
    let namespace = &cx.status.namespace;
    let declared = if approval.declared {
        t!(
            cx,
            "The manifests of {namespace} declare it.",
            "本命名空间的清单声明了该提案。"
        )
    } else {
        t!(
            cx,
            "The manifests of {namespace} do not declare it.",
            "本命名空间的清单未声明该提案。"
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
    let is_offered = |offer: &Offer<'_>| has_buttons && open.blocker(cx, *offer).is_none();
    if open.offers().any(|it| is_offered(&it)) {
        columns.push(Column::number(t!(cx, "Action", "操作")));
    }
    let mut table = Table::new(columns);
    let (Some(chain), Some(_)) = (&open.group.chain, &open.approval.proposal) else {
        return table;
    };
    let state = &chain.governance;
    let account_of = |offer: &Offer<'_>| cx.status.index.accounts.get(offer.agency()?).copied();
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
        let vote = match state.vote_of(&open.approval.id, account) {
            Some(at) => given(cx, open, at),
            None => html! { span.muted { (t!(cx, "Not yet", "尚未投票")) } },
        };
        let button = offer
            .filter(is_offered)
            .map(|it| button(cx, open, it))
            .unwrap_or_default();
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

fn given(cx: &Context, open: &Open<'_>, vote: BlockTime) -> Markup {
    let time = |ms: u64| Timestamp::from_millisecond(i64::try_from(ms).ok()?).ok();
    let height = vote.height;
    html! {
        div.row {
            (ui::badge(Tone::Good, t!(cx, "Approved", "已批准")))
            @if let Some(at) = time(vote.unix_ms) { (ui::time(cx, at)) }
            a href={ "/groups/" (open.group.id) "/block/" (height) } {
                (t!(cx, "block {it}", "区块 {it}", it = words::number(height)))
            }
            @if let Some(end) = time(vote.unix_ms.saturating_add(VOTE_MS)) {
                span.muted { (t!(cx, "expires on ", "失效日期 ")) (ui::date(cx, end)) }
            }
        }
    }
}

/// Renders notices that explain why the user cannot vote on a proposal, such as a missing Kubernetes permission or a
/// stalled group.
fn blockers(cx: &Context, open: &Open<'_>) -> Markup {
    let group = &open.approval.group;
    if open.approval.proposal.is_none() && !open.approval.passed {
        let why = html! {
            p { (t!(cx, "This is the operator's last report. A vote needs the chain's state, which no node has given.", "这是控制器最近一次的报告。投票需要链上状态，但没有节点返回。")) }
            @if cx.status.gaps.contains(&Gap::PortForward) {
                p { (t!(cx, "Ask the cluster's administrator for this right: ", "请向集群管理员申请此权限：")) code { "create pods/portforward" } }
            }
        };
        return ui::callout(Tone::Unknown, t!(cx, "You cannot vote from here", "无法在此投票"), why);
    }
    let blocked_by = |blocker| open.offers().filter(move |it| open.blocker(cx, *it) == Some(blocker));
    let own = cx
        .status
        .agencies
        .iter()
        .filter(|it| it.is_own && !open.approval.passed);
    let unseated = own.filter(|agency| open.offers().all(|it| it.agency() != Some(&agency.name)));
    let unseated: Vec<_> = unseated.map(|it| it.name.as_str()).collect();
    let secret = |agency| {
        cx.status.gaps.iter().find_map(|gap| match gap {
            Gap::GovernanceKey { agency: of, secret } if of == agency => Some(secret),
            _ => None,
        })
    };
    html! {
        @if blocked_by(Blocker::NoQuorum).next().is_some() {
            (ui::callout(Tone::Bad, t!(cx, "{group} is stalled, so it cannot record a vote", "{group} 已停止出块，无法记录投票"), html! {
                p { a href="/" { (t!(cx, "The overview says what it lacks.", "请在总览中查看原因。")) } }
            }))
        }
        @if blocked_by(Blocker::NoFolder).next().is_some() {
            p.muted.small {
                @if cx.viewer.is_some() {
                    (t!(cx, "This console cannot edit your manifests. This command does:", "此控制台不能修改您的清单。请使用以下命令："))
                } @else {
                    (t!(cx, "This needs an edit of your manifests, and the console does not know their folder. Start it with -f DIR, or run:", "此操作需要修改您的清单，但控制台不知道清单目录。请用 -f DIR 启动控制台，或运行："))
                }
            }
            @for offer in blocked_by(Blocker::NoFolder) { (ui::command(cx, &open.command(cx, offer))) }
        }
        @for (offer, agency) in blocked_by(Blocker::NoRight).filter_map(|it| Some((it, it.agency()?))) {
            p.muted.small {
                @if cx.viewer.is_some() {
                    (t!(cx, "This console holds no key, so it cannot vote.", "此控制台不持有任何密钥，因此无法投票。"))
                } @else {
                    (t!(cx, "You may not read the governance key of {agency}, so you cannot vote as it.", "您无权读取 {agency} 的治理密钥，因此不能以其名义投票。"))
                }
                @if let Some(secret) = secret(agency) {
                    (t!(cx, " The cluster's administrator can give you this right: ", "集群管理员可以授予此权限：")) code { "get secret/" (secret) } (t!(cx, ".", "。"))
                }
                @if offer.is_withdrawal() {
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

/// Renders the "Details" card with a proposal's whole id, by which agencies confirm that they mean the same one.
pub(super) fn identity(cx: &Context, open: &Open<'_>) -> Markup {
    let approval = open.approval;
    let group = html! { a href={ "/network/groups/" (open.group.id) } { (ui::name(approval.group.as_str())) } };
    let id = approval.id.to_string();
    let rows = [
        (t!(cx, "Group", "群组"), group),
        (t!(cx, "Id", "标识"), html! { code.wrap { (id) } (ui::copy(cx, &id)) }),
    ];
    ui::card("identity", t!(cx, "Details", "详情"), ui::facts(rows))
}
