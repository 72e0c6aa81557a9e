//! The values that route handlers return. `layout` wraps a [`Page`] in the HTML frame that all pages share.

use axum::http::StatusCode;
use futures::stream::BoxStream;
use maud::{Markup, html};

/// The entry of the navigation bar that is highlighted for a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Section {
    Overview,
    Network,
    Approvals,
    Explorer,
    Bridges,
    Certificates,
    History,
    /// The page belongs to no section, so no navigation entry is highlighted.
    Other,
}

/// The content of a page, without the navigation and other parts that all pages share.
#[derive(Clone, Debug)]
pub struct Page {
    pub section: Section,
    /// The page's title, used as its only `h1` heading and in the browser tab.
    pub title: String,
    /// The breadcrumb links to the parent pages, as pairs of label and URL.
    pub trail: Vec<(String, String)>,
    /// An introductory line shown below the title.
    pub lead: Markup,
    /// The controls shown next to the title, such as [`crate::ui::tabs`] or buttons.
    pub actions: Markup,
    /// A message that reports the result of a posted form. Live updates do not replace it.
    pub notice: Markup,
    pub body: Markup,
    pub status: StatusCode,
    /// Whether the browser fetches the page again whenever the namespace's status changes.
    pub is_live: bool,
}

impl Page {
    /// Creates a page with status 200 and live updates enabled. The top-level elements of `body` are stacked
    /// vertically.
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

    /// Appends a breadcrumb link to a parent page.
    pub fn under(mut self, label: impl Into<String>, href: impl Into<String>) -> Self {
        self.trail.push((label.into(), href.into()));
        self
    }

    /// Sets the introductory line below the title.
    pub fn lead(self, lead: impl maud::Render) -> Self {
        let lead = lead.render();
        Self { lead, ..self }
    }

    /// Sets the tabs or buttons shown next to the title.
    pub fn actions(self, actions: Markup) -> Self {
        Self { actions, ..self }
    }

    /// Sets the message that reports the result of a posted form.
    pub fn notice(self, notice: Markup) -> Self {
        Self { notice, ..self }
    }

    /// Sets the HTTP status code of the response.
    pub fn status(self, status: StatusCode) -> Self {
        Self { status, ..self }
    }

    /// Disables live updates, for a page that cannot or must not change, or that is expensive to render.
    pub fn still(self) -> Self {
        Self { is_live: false, ..self }
    }
}

/// A route handler's response to a request. If a handler returns an error instead, the server renders an error page.
pub enum Answer {
    Page(Box<Page>),
    /// Redirects the browser to the given path on this server.
    Redirect(String),
    /// Sends a file that is produced while the browser receives it.
    Stream {
        name: String,
        media_type: &'static str,
        chunks: BoxStream<'static, Vec<u8>>,
    },
    /// Responds with the 404 page, because no page has the requested URL.
    NotFound,
}

impl From<Page> for Answer {
    fn from(page: Page) -> Self {
        Self::Page(Box::new(page))
    }
}
