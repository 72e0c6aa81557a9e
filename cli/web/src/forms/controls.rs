//! The HTML input controls of the manifest forms, and the types of a form's result.

use maud::{Markup, html};

use super::draft::Draft;
use crate::change::Consequences;

/// A form's controls filled in from the URL's query, with the resulting manifest change or validation error.
pub(super) struct Filled {
    pub(super) controls: Markup,
    pub(super) outcome: Result<Proposal, Refusal>,
}

/// The result of a valid form: the edited manifest, and what applying it would do.
pub(super) struct Proposal {
    pub(super) draft: Draft,
    pub(super) consequences: Consequences,
    /// A description of what happens, or what the user should do, after the manifest is applied.
    pub(super) afterwards: Markup,
}

/// The message that explains why a form's input produces no manifest.
#[derive(Clone)]
pub(super) struct Refusal(pub(super) Markup);

impl From<String> for Refusal {
    fn from(sentence: String) -> Self {
        Self(html! { (sentence) })
    }
}

impl From<anyhow::Error> for Refusal {
    fn from(error: anyhow::Error) -> Self {
        Self(crate::ui::foreign(format!("{error:#}")))
    }
}

/// One option of a form control: the submitted value and its label.
pub(super) type Choice = (String, String);

pub(super) fn named(name: impl ToString) -> Choice {
    (name.to_string(), name.to_string())
}

pub(super) fn text(label: String, name: &str, value: &str, help: String) -> Markup {
    html! {
        label.field {
            span { (label) }
            input name=(name) value=(value) maxlength="64" autocomplete="off" autocapitalize="none" spellcheck="false";
            small { (help) }
        }
    }
}

pub(super) fn number(label: String, name: &str, value: &str, [min, max]: [u32; 2], help: String) -> Markup {
    html! { label.field { span { (label) } input type="number" name=(name) value=(value) min=(min) max=(max); small { (help) } } }
}

pub(super) fn select(label: String, name: &str, chosen: &str, choices: impl IntoIterator<Item = Choice>) -> Markup {
    html! {
        label.field {
            span { (label) }
            select name=(name) translate="no" {
                @for (value, text) in choices { option data-key=(value) value=(value) selected[value == chosen] { (text) } }
            }
        }
    }
}

/// Renders a group of radio buttons or check boxes; `kind` is the HTML input type. The values in `chosen` are selected.
pub(super) fn boxes(
    kind: &str,
    label: String,
    name: &str,
    chosen: &[&str],
    choices: impl IntoIterator<Item = Choice>,
) -> Markup {
    html! {
        fieldset {
            legend { (label) }
            div.choices translate="no" {
                @for (value, text) in choices {
                    label data-key=(value) { input type=(kind) name=(name) value=(value) checked[chosen.contains(&value.as_str())]; (text) }
                }
            }
        }
    }
}
