//! Renders the HTML document around a page's content: the navigation bar, the heading, the global notices and the
//! footer.

mod symbols;
pub(crate) mod troubles;

use althing_cli::status::Platform;
use jiff::Timestamp;
use maud::{DOCTYPE, Markup, html};

use crate::approvals;
use crate::context::Context;
use crate::page::{Page, Section};
use crate::t;
use crate::ui::{self, Tone};
use crate::words::Language;

/// The colour scheme that the user selected. `System` follows the browser's preference.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Theme {
    #[default]
    System,
    Light,
    Dark,
}

impl Theme {
    const ALL: [Self; 3] = [Self::System, Self::Light, Self::Dark];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::System => "system",
            Self::Light => "light",
            Self::Dark => "dark",
        }
    }

    pub(crate) fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|theme| theme.name() == name)
    }
}

/// The per-request state that the shared layout needs in addition to the page: the theme, and how fresh the status is.
#[derive(Clone, Debug, Default)]
pub(crate) struct Frame {
    pub theme: Theme,
    /// Whether the status is stale and a new one is still being fetched.
    pub is_loading: bool,
    /// The last time that any node responded. It is set only while none does.
    pub last_heard: Option<Timestamp>,
    /// The error that prevents the namespace from being read, if any. The page then shows the last known status.
    pub failure: Option<String>,
    /// The identifier of this server process. The browser script accepts only responses with the same identifier.
    pub run: String,
}

fn head(title: &str, more: &Markup) -> Markup {
    html! {
        head {
            meta charset="utf-8";
            meta name="viewport" content="width=device-width, initial-scale=1";
            title { (title) }
            link rel="icon" href="/assets/icon.svg";
            link rel="stylesheet" href="/assets/console.css";
            (more)
        }
    }
}

pub(crate) fn document(cx: &Context, frame: &Frame, page: &Page) -> Markup {
    let more = html! {
        script src="/assets/console.js" {}
        @if frame.is_loading { noscript { meta http-equiv="refresh" content="1"; } }
    };
    let mut title = vec![page.title.as_str(), cx.status.namespace.as_str(), "Althing"];
    // The Overview page has the consortium's name, which is often that of the namespace.
    title.dedup();
    html! {
        (DOCTYPE)
        html lang=(cx.language.tag()) data-theme=(frame.theme.name()) data-run=(frame.run) data-shared[cx.viewer.is_some()] {
            (head(&title.join(" · "), &more))
            body data-live[page.is_live] {
                (symbols::all())
                (bar(cx, frame, page.section))
                main #main .within tabindex="-1" {
                    (heading(cx, page))
                    @if !frame.is_loading { (troubles::banners(cx, frame)) }
                    div #notice role="status" tabindex="-1" data-keep { (page.notice) }
                    div #content .stale[frame.failure.is_some()] { (page.body) }
                }
                (footer(cx))
                template #ended { (troubles::ended(cx)) }
            }
        }
    }
}

fn heading(cx: &Context, page: &Page) -> Markup {
    html! {
        div.heading {
            div {
                @if !page.trail.is_empty() {
                    nav.trail aria-label=(t!(cx, "Pages above this one", "上级页面")) {
                        @for (label, href) in &page.trail { a href=(href) { (ui::name(label)) } }
                    }
                }
                h1 { (ui::name(&page.title)) }
                @if !page.lead.0.is_empty() { div.lead { (page.lead) } }
            }
            @if !page.actions.0.is_empty() { div.row { (page.actions) } }
        }
    }
}

fn bar(cx: &Context, frame: &Frame, current: Section) -> Markup {
    let status = &cx.status;
    let waiting = status
        .approvals
        .iter()
        .filter(|it| approvals::waits_for_user(it))
        .count();
    let waiting = waiting
        + status
            .offers
            .iter()
            .filter(|it| approvals::private_group::is_open(it))
            .count();
    let overdue = status
        .certificates
        .iter()
        .filter(|it| crate::certificates::state(cx, it).tone >= Tone::Warning);
    let troubled = (status.bridges.iter()).filter(|it| crate::bridges::verdict(cx, it.verdict).tone >= Tone::Warning);
    let sections = [
        (
            Section::Overview,
            "/",
            t!(cx, "Overview", "总览"),
            status.findings.len(),
        ),
        (Section::Network, "/network", t!(cx, "Network", "网络"), 0),
        (Section::Approvals, "/approvals", t!(cx, "Approvals", "审批"), waiting),
        (Section::Explorer, "/explorer", t!(cx, "Explorer", "区块浏览"), 0),
        (
            Section::Bridges,
            "/bridges",
            t!(cx, "Bridges", "跨链桥"),
            troubled.count(),
        ),
        (
            Section::Certificates,
            "/certificates",
            t!(cx, "Certificates", "证书"),
            overdue.count(),
        ),
        (Section::History, "/history", t!(cx, "History", "历史"), 0),
    ];
    let sections = sections
        .into_iter()
        .filter(|(section, ..)| *section != Section::Bridges || !status.bridges.is_empty());
    let hint = t!(
        cx,
        "Search a block, hash, address or name",
        "搜索区块、哈希、地址或名称"
    );
    html! {
        header.bar {
            a.skip href="#main" { (t!(cx, "Skip to the content", "跳到正文")) }
            div.within.top {
                a.brand href="/" translate="no" {
                    img src="/assets/icon.svg" alt="" width="32" height="32";
                    "Althing" span.place { (status.namespace) }
                }
                form.search role="search" action="/search" {
                    (symbols::icon("search"))
                    input #search type="search" name="q" placeholder=(hint) aria-label=(hint) autocomplete="off" required;
                    kbd.needs-script aria-hidden="true" { "/" }
                }
                div #link role="status" data-keep {
                    span.on { (t!(cx, "Live", "实时")) }
                    span.off { (t!(cx, "Connection lost at", "连接中断于")) " " time {} }
                }
                (switches(cx, frame.theme))
            }
            nav.within.sections aria-label=(t!(cx, "Pages", "页面")) {
                @for (section, href, label, count) in sections {
                    a href=(href) aria-current=[(section == current).then_some("page")] {
                        (label) @if count > 0 { " " span.count { (count) } }
                    }
                }
                @if let Some(viewer) = &cx.viewer {
                    form.viewer method="post" action="/sign-out" data-plain {
                        span title=(viewer.subject) { (ui::name(&viewer.name)) }
                        button { (t!(cx, "Sign out", "退出登录")) }
                    }
                }
            }
        }
    }
}

fn switches(cx: &Context, current: Theme) -> Markup {
    let languages = [(Language::English, "EN"), (Language::Chinese, "中文")];
    let label = |theme| match theme {
        Theme::System => t!(cx, "Theme of the system", "跟随系统主题"),
        Theme::Light => t!(cx, "Light theme", "浅色主题"),
        Theme::Dark => t!(cx, "Dark theme", "深色主题"),
    };
    html! {
        div.switches {
            div.switch {
                @for (language, name) in languages {
                    a href=(cx.address.with("lang", Some(language.tag()))) lang=(language.tag())
                        aria-current=[(language == cx.language).then_some("true")] { (name) }
                }
            }
            div.switch {
                @for theme in Theme::ALL {
                    a href=(cx.address.with("theme", Some(theme.name()))) aria-label=(label(theme)) title=(label(theme))
                        aria-current=[(theme == current).then_some("true")] { (symbols::icon(theme.name())) }
                }
            }
        }
    }
}

fn footer(cx: &Context) -> Markup {
    let platform = match cx.status.platform {
        Platform::Machine => t!(cx, "Nodes of this machine", "本机节点"),
        Platform::Cluster if cx.viewer.is_some() => t!(cx, "Shared console, read-only", "共享控制台（只读）"),
        Platform::Cluster => t!(
            cx,
            "Nodes on Kubernetes, with your rights",
            "Kubernetes 上的节点，使用您的权限"
        ),
    };
    html! {
        footer.within.spread {
            span { "Althing " (env!("CARGO_PKG_VERSION")) " · " (platform) }
            span { (t!(cx, "Times are in UTC{offset}", "时间为 UTC{offset}", offset = cx.local(cx.now, "%:z"))) }
            span #said .unseen role="status" data-keep data-copied-text=(t!(cx, "Copied", "已复制")) {}
        }
    }
}

fn gate(language: Language, head: &Markup, body: &Markup) -> Markup {
    html! { (DOCTYPE) html lang=(language.tag()) { (head) body { (symbols::all()) main.gate { h1 { "Althing" } (body) } } } }
}

/// Renders a page that immediately redirects to `target`, and also links to it with the text `label`.
pub(crate) fn entrance(language: Language, target: &str, label: &str) -> Markup {
    let onward = html! { meta http-equiv="refresh" content={ "0;url=" (target) }; };
    let link = html! { a href=(target) { (label) } };
    gate(language, &head("Althing", &onward), &link)
}

/// Renders a message for somebody who is not let in. It has no frame, which would reveal the namespace.
pub(crate) fn notice(language: Language, tone: Tone, title: &str, body: Markup) -> Markup {
    gate(language, &head(title, &html! {}), &ui::callout(tone, title, body))
}
