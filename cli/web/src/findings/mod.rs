//! Renders the problems that `doctor` finds, and notices about parts of the namespace's status that could not be read.

use althing_cli::doctor::{Finding, RootCause, Subject, by_cause};
use althing_cli::status::Gap;
use althing_planner::health::severity::Severity;
use althing_planner::health::status::Reason;
use maud::{Markup, html};

use crate::context::Context;
use crate::t;
use crate::ui::{self, ROWS_MAX, Tone};
use crate::words::Language;

pub(crate) const fn tone(finding: &Finding) -> Tone {
    match finding.severity {
        Severity::Problem => Tone::Bad,
        Severity::Warning => Tone::Warning,
    }
}

/// Findings that differ only in their subject, such as six stopped nodes.
struct Alike<'a> {
    first: &'a Finding,
    subjects: Vec<&'a Subject>,
}

/// Adds `finding` to those in `list` that it is like, and returns their position.
fn merge<'a>(list: &mut Vec<Alike<'a>>, finding: &'a Finding) -> usize {
    let key = |it: &'a Finding| (it.reason, &it.why, &it.commands);
    let position = list.iter().position(|it| key(it.first) == key(finding));
    let position = position.unwrap_or_else(|| {
        let subjects = vec![];
        list.push(Alike {
            first: finding,
            subjects,
        });
        list.len() - 1
    });
    list[position].subjects.push(&finding.location.subject);
    position
}

/// Renders a list of `doctor` findings: each root cause, with its consequences below it.
pub(crate) fn list(cx: &Context, findings: &[&Finding]) -> Markup {
    let mut causes = vec![];
    let mut effects: Vec<Vec<Alike<'_>>> = vec![];
    for RootCause { finding, consequences } in by_cause(&cx.status, findings) {
        let position = merge(&mut causes, finding);
        effects.resize_with(causes.len(), Vec::new);
        for consequence in consequences {
            merge(&mut effects[position], consequence);
        }
    }
    html! {
        ul.list {
            @for (cause, effects) in causes.iter().zip(&effects).take(ROWS_MAX) { (item(cx, cause, effects)) }
            @if causes.len() > ROWS_MAX {
                li.stack {
                    (t!(cx, "This command lists the others too:", "以下命令会列出其余各项："))
                    (ui::command(cx, &format!("{} doctor", cx.status.platform.program())))
                }
            }
        }
    }
}

fn item(cx: &Context, cause: &Alike<'_>, effects: &[Alike<'_>]) -> Markup {
    html! {
        li.finding data-key=(cause.first.location) {
            (ui::icon(tone(cause.first)))
            div.stack {
                h3 { (title(cx, cause)) }
                (explanation(cx, cause.first))
                @if !effects.is_empty() {
                    p.muted.small { (t!(cx, "As a consequence:", "由此导致：")) }
                    ul.consequences {
                        @for effect in effects.iter().take(ROWS_MAX) {
                            li data-key=(effect.first.location) {
                                details { summary { (title(cx, effect)) } div.stack { (explanation(cx, effect.first)) } }
                            }
                        }
                    }
                }
            }
        }
    }
}

fn title(cx: &Context, alike: &Alike<'_>) -> Markup {
    let severity = match alike.first.severity {
        Severity::Problem => t!(cx, "Problem: ", "问题："),
        Severity::Warning => t!(cx, "Warning: ", "警告："),
    };
    let subjects: Vec<_> = alike.subjects.iter().map(|it| subject(cx.language, it)).collect();
    html! {
        span.unseen { (severity) }
        (ui::name(subjects.join(&t!(cx, ", ", "、")))) (t!(cx, ": ", "：")) (headline(cx.language, alike.first.reason))
    }
}

fn subject(language: Language, subject: &Subject) -> String {
    match (language, subject) {
        (Language::Chinese, Subject::Namespace(name)) => format!("命名空间 {name}"),
        (Language::Chinese, Subject::Machine) => "本机".to_owned(),
        (Language::Chinese, Subject::Group(id)) => format!("群组 {id}"),
        (Language::Chinese, Subject::Member { node, group }) => format!("{node}（群组 {group}）"),
        (Language::Chinese, Subject::Port { node, purpose, port }) => format!("{node}（{purpose} 端口 {port}）"),
        (Language::Chinese, Subject::Agents { bridge, agencies }) => {
            format!("跨链桥 {bridge}（{}）", agencies.join("、"))
        }
        _ => subject.to_string(),
    }
}

/// Renders a finding's cause, its remedy, and the commands for that remedy.
///
/// The English text quotes logs, nodes and the operator. A Chinese page therefore explains the kind of finding, and offers
/// that text beside it.
fn explanation(cx: &Context, finding: &Finding) -> Markup {
    let english = html! {
        // The manifest parser's error is not shown, because it may quote a Secret.
        @if finding.reason != Reason::ManifestsUnreadable { p.muted.lines lang="en" { (finding.why) } }
        p.lines lang="en" { (finding.advice) }
    };
    html! {
        @match cx.language {
            Language::English if finding.why.len() + finding.advice.len() < 400 => (english),
            Language::English => details { summary { "Cause and remedy" } div.stack { (english) } },
            Language::Chinese => {
                p.remedy { (with_code(finding.reason.entry().remedy.chinese)) }
                details { summary { "详细信息（英文原文）" } div.stack { p.strong lang="en" { (finding.what) } (english) } }
            },
        }
        @for command in &finding.commands { (ui::command(cx, command)) }
    }
}

/// Renders the parts of `text` that are between backticks as code.
fn with_code(text: &str) -> Markup {
    html! { @for (position, part) in text.split('`').enumerate() { @if position % 2 == 1 { code { (part) } } @else { (part) } } }
}

/// Returns the catalogue's headline for a problem.
pub(crate) const fn headline(language: Language, reason: Reason) -> &'static str {
    match language {
        Language::English => reason.entry().headline.english,
        Language::Chinese => reason.entry().headline.chinese,
    }
}

/// Returns a warning that the list of pending governance changes may be incomplete, if the manifests cannot be read. A
/// change that only the manifests propose is then unknown until somebody votes for it.
pub(crate) fn hidden_votes(cx: &Context) -> Option<Markup> {
    cx.status.gaps.iter().find(|it| matches!(it, Gap::Manifests(_)))?;
    let text = t!(
        cx,
        "A change that the manifests declare may wait for your vote.",
        "清单中声明的变更可能正在等待您的投票。"
    );
    let body = html! { p { (text) } (unread_manifests(cx)) };
    Some(ui::callout(Tone::Warning, t!(cx, "Not known", "无法确定"), body))
}

/// Renders the advice to run `althing up` to see why the manifests cannot be read. It replaces the parser's error,
/// which may quote a Secret.
fn unread_manifests(cx: &Context) -> Markup {
    let advice = t!(
        cx,
        "This command shows the error, and applies the manifests once it is fixed:",
        "以下命令会指出错误，并在错误修正后应用清单："
    );
    html! { p { (advice) } (ui::command(cx, "althing up")) }
}

/// Renders a notice about a part of the status that could not be read. If a Kubernetes permission is missing, the
/// notice names it.
pub(crate) fn gap(cx: &Context, gap: &Gap) -> Markup {
    let (title, right) = match gap {
        Gap::PortForward => (
            t!(
                cx,
                "You see the operator's last statuses. Block heights, peer connections, blocks and votes need a connection to the nodes.",
                "当前显示的是控制器最近记录的状态。块高、连接、区块和投票需要直接询问节点。"
            ),
            Some("get, create pods/portforward".to_owned()),
        ),
        Gap::GovernanceKey { agency, secret } => (
            t!(cx, "You cannot vote as {agency}", "您无法代表 {agency} 投票"),
            Some(format!("get secrets/{secret}")),
        ),
        Gap::CertificateSecrets => (
            t!(
                cx,
                "The certificates of clients and listeners are not shown",
                "未显示客户端和监听端口的证书"
            ),
            Some("get secrets".to_owned()),
        ),
        Gap::Manifests(_) => {
            let title = t!(cx, "The manifests cannot be read", "无法读取清单");
            return ui::callout(Tone::Warning, title, unread_manifests(cx));
        }
        Gap::Entry { .. } => (
            t!(
                cx,
                "A declared change names something unknown",
                "已声明的变更引用了未知对象"
            ),
            None,
        ),
        Gap::Outside { group, .. } => (
            t!(
                cx,
                "None of your running nodes is a member of {group}",
                "本方正在运行的节点都不是 {group} 的成员"
            ),
            None,
        ),
        Gap::Chain { group, .. } => (
            t!(
                cx,
                "The state of group {group} cannot be read",
                "无法读取群组 {group} 的状态"
            ),
            None,
        ),
        Gap::Other(_) => (
            t!(
                cx,
                "A part of the namespace cannot be read",
                "无法读取命名空间的部分内容"
            ),
            None,
        ),
    };
    let Some(right) = right else {
        return ui::callout(Tone::Warning, title, html! { p { (ui::foreign(gap.to_string())) } });
    };
    let advice = t!(
        cx,
        "An administrator of the namespace can give you the right: ",
        "命名空间的管理员可以授予您所需的权限："
    );
    ui::callout(Tone::Info, title, html! { p { (advice) code { (right) } } })
}
