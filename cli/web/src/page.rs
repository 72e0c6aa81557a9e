//! The answers of routes. `layout` puts a [`Page`] into the frame that all pages share.

use axum::http::StatusCode;
use maud::{Markup, html};

/// The link of the top bar that a page belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Section {
    Overview,
    Network,
    Approvals,
    Explorer,
    Bridges,
    Certificates,
    History,
    /// The forms that write manifests.
    Make,
    /// No link is marked.
    Other,
}

/// A page without its frame.
#[derive(Clone, Debug)]
pub struct Page {
    pub section: Section,
    /// Its only `h1`, and the title of its tab.
    pub title: String,
    /// Links to the pages above it, each with its address.
    pub trail: Vec<(String, String)>,
    /// A line under the title.
    pub lead: Markup,
    /// Beside the title: [`crate::ui::tabs`], or buttons.
    pub actions: Markup,
    /// The result of a posted form. Live updates leave it alone.
    pub notice: Markup,
    pub body: Markup,
    pub status: StatusCode,
    /// Whether the browser asks for it again when the consortium changes.
    pub is_live: bool,
}

impl Page {
    /// A live page. The children of `body` are set one below the other.
    pub fn new(section: Section, title: impl Into<String>, body: Markup) -> Self {
        Self {
            section,
            title: title.into(),
            trail: vec![],
            lead: html! {},
            actions: html! {},
            notice: html! {},
            body,
            status: StatusCode::OK,
            is_live: true,
        }
    }

    /// Adds a link to [`Self::trail`].
    pub fn under(mut self, label: impl Into<String>, href: impl Into<String>) -> Self {
        self.trail.push((label.into(), href.into()));
        self
    }

    pub fn lead(self, lead: impl maud::Render) -> Self {
        let lead = lead.render();
        Self { lead, ..self }
    }

    pub fn actions(self, actions: Markup) -> Self {
        Self { actions, ..self }
    }

    pub fn notice(self, notice: Markup) -> Self {
        Self { notice, ..self }
    }

    pub fn status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    /// For a page that cannot change, or is costly to make.
    pub fn still(self) -> Self {
        Self { is_live: false, ..self }
    }
}

/// The answer to a request. A route that fails with an error is shown as a page that says so.
#[derive(Clone, Debug)]
pub enum Answer {
    Page(Box<Page>),
    /// To a path of this server.
    Redirect(String),
    /// A text file to save.
    Download {
        name: String,
        text: String,
    },
    /// No page has this address.
    NotFound,
}

impl From<Page> for Answer {
    fn from(page: Page) -> Self {
        Self::Page(Box::new(page))
    }
}
