//! Forms that generate manifests for a new node, a new group, a node's role or an agency's committee seat.
//!
//! The forms apply nothing. The user saves and applies the result, so manifests remain the only way to change a
//! consortium (ADR 0084).
//!
//! ```text
//! URL query ─▶ form ─▶ edited file ─▶ validation ─▶ page with diff, consequences and command, or download
//! ```

mod controls;
mod draft;
mod entries;
mod objects;
mod yaml;

use althing_cli::status::{Gap, Platform};
use maud::{Markup, html};

use crate::context::Context;
use crate::page::{Answer, Page, Section};
use crate::t;
use crate::ui::{self, Tone};
use controls::{Filled, Proposal, Refusal};
use draft::{Draft, Extent, Sources};
use yaml::Line;

/// The number of unchanged lines that the diff shows before and after the change.
const CONTEXT_LINES: usize = 6;

type Form = fn(&Context, &Sources<'_>) -> Filled;

pub(crate) fn route(cx: &Context) -> anyhow::Result<Answer> {
    let forms: [(&str, String, Form); 4] = [
        ("node", t!(cx, "New node", "新建节点"), objects::node),
        ("group", t!(cx, "New group", "新建群组"), objects::group),
        ("role", t!(cx, "Role of a node", "节点角色"), entries::role),
        ("seat", t!(cx, "Seat of an agency", "机构席位"), entries::seat),
    ];
    let chosen = match cx.path()[..] {
        ["make"] => forms.first(),
        ["make", name] => forms.iter().find(|(it, ..)| *it == name),
        _ => None,
    };
    let Some((name, title, form)) = chosen else {
        return Ok(Answer::NotFound);
    };
    let body = match Sources::read(&cx.status)? {
        None => unreadable(cx),
        Some(sources) => {
            let Filled { controls, outcome } = form(cx, &sources);
            let outcome = outcome.and_then(|it| checked(cx, &sources, it));
            if let (Ok(Proposal { draft, .. }), Some(_)) = (&outcome, cx.address.query.get("download")) {
                let name = draft.name();
                let text = draft.after.clone();
                return Ok(Answer::Download { name, text });
            }
            filled(cx, name, title, &controls, &outcome)
        }
    };
    let tabs = forms
        .iter()
        .map(|(it, title, _)| (html! { (title) }, format!("/make/{it}"), it == name));
    let page = Page::new(Section::Make, t!(cx, "Write a change", "编写变更"), body)
        .lead(t!(
            cx,
            "These forms write manifests, and apply nothing.",
            "这些表单只生成清单，不会应用任何变更。"
        ))
        .actions(ui::tabs(&t!(cx, "Forms", "表单"), tabs));
    // Disable live updates, because validating the manifests is too expensive to repeat for every block.
    Ok(page.still().into())
}

fn checked(cx: &Context, sources: &Sources<'_>, proposal: Proposal) -> Result<Proposal, Refusal> {
    let refusals = sources.check(&proposal.draft, cx.now)?;
    if refusals.is_empty() {
        Ok(proposal)
    } else {
        Err(Refusal(ui::foreign(refusals.join("\n"))))
    }
}

fn unreadable(cx: &Context) -> Markup {
    let why = html! {
        p { (t!(cx, "A form edits the manifests that were applied last.", "表单基于最近一次应用的清单进行编辑。")) }
        @if cx.status.gaps.iter().any(|it| matches!(it, Gap::Manifests(_))) { (crate::findings::unread_manifests(cx)) }
    };
    ui::callout(Tone::Bad, t!(cx, "The manifests cannot be read", "无法读取清单"), why)
}

fn filled(cx: &Context, name: &str, title: &str, controls: &Markup, outcome: &Result<Proposal, Refusal>) -> Markup {
    let form = html! {
        form.stack.roomy action={ "/make/" (name) } data-preview {
            (controls)
            div.no-script { button.button.primary { (t!(cx, "Write the manifest", "生成清单")) } }
        }
    };
    html! {
        div.workbench {
            div.stack {
                (ui::card("form", title, form))
                @if let Ok(it) = outcome { (ui::card("consequences", t!(cx, "Consequences", "影响"), it.consequences.render(cx))) }
            }
            div.stack {
                @match outcome {
                    Ok(it) => { (difference(cx, &it.draft)) (steps(cx, it)) }
                    Err(Refusal(why)) => (ui::card("refusal", t!(cx, "Manifest", "清单"), html! {
                        div role="alert" { (ui::callout(Tone::Bad, t!(cx, "No manifest can be written", "无法生成清单"), html! { p { (why) } })) }
                    })),
                }
            }
        }
    }
}

fn difference(cx: &Context, draft: &Draft) -> Markup {
    let lines = yaml::compare(&draft.before, &draft.after, CONTEXT_LINES);
    let (whole, copy) = match draft.extent {
        Extent::File => (
            t!(cx, "The whole file", "完整文件"),
            t!(cx, "Copy the file", "复制文件"),
        ),
        _ => (
            t!(cx, "The whole document", "完整文档"),
            t!(cx, "Copy the document", "复制文档"),
        ),
    };
    let body = html! {
        @if draft.before == draft.after {
            p { (t!(cx, "The file declares this already.", "该文件已声明此变更。")) }
        }
        pre.diff translate="no" {
            @for line in lines {
                @match line {
                    Line::Kept(number, text) => span data-line=(number) { span { (text) "\n" } },
                    Line::Removed(text) => del.bad { span { (text) "\n" } },
                    Line::Added(number, text) => ins.good data-line=(number) { span { (text) "\n" } },
                }
            }
        }
        details { summary { (whole) } div.listing { pre #whole translate="no" { (draft.after) } } }
    };
    let buttons = html! {
        button.button.needs-script type="button" data-copy=(draft.after) { (copy) }
        a.button.primary #download href=(cx.address.with("download", Some("1"))) download=(draft.name()) { (t!(cx, "Download", "下载")) }
    };
    ui::card_with("manifest", html! { code { (draft.name()) } }, buttons, body)
}

fn steps(cx: &Context, proposal: &Proposal) -> Markup {
    let draft = &proposal.draft;
    let save = match (&draft.extent, cx.status.platform) {
        (Extent::NewDocument, _) => t!(
            cx,
            "The file holds a Secret, so this is only the new document. Add it, after a line ---, at the end of ",
            "该文件含有 Secret，因此这里只给出新文档。请先加一行 ---，再把它追加到此文件末尾："
        ),
        (Extent::Document(name), _) => t!(
            cx,
            "The file holds a Secret, so this is only one document. Use it to replace the Group {name} in ",
            "该文件含有 Secret，因此这里只给出一个文档。请用它替换此文件中的群组 {name}："
        ),
        (Extent::File, Platform::Machine) => t!(cx, "Save it, replacing ", "保存并替换原文件 "),
        (Extent::File, Platform::Cluster) => t!(
            cx,
            "Save it, or commit it if the manifests are kept in Git: ",
            "保存该文件；若清单由 Git 管理，请提交到仓库："
        ),
    };
    let body = html! {
        ol.steps {
            li { p { (save) code #file { (draft.path.display()) } } }
            li { div.stack.tight { p { (t!(cx, "Apply it:", "应用清单：")) } (ui::command(cx, &draft.command(&cx.status))) } }
            li { p { (proposal.afterwards) } }
        }
    };
    ui::card("steps", t!(cx, "Next steps", "后续步骤"), body)
}
