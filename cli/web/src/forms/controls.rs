//! The controls of the forms, and the result that each form gives.

use maud::{Markup, html};

use super::draft::Draft;
use crate::change::Consequences;

/// A form with the values of the address, and what follows from them.
pub(super) struct Filled {
    pub(super) controls: Markup,
    pub(super) outcome: Result<Proposal, Refusal>,
}

pub(super) struct Proposal {
    pub(super) draft: Draft,
    pub(super) consequences: Consequences,
    /// The step after the command, in words.
    pub(super) afterwards: Markup,
}

/// Why a form writes nothing.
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

/// A value that is posted, and the text that stands for it.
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

/// Radio buttons or check boxes, by `kind`.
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
