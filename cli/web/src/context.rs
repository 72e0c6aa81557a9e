//! The input from which every page is rendered.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;

use althing_cli::status::{GroupState, NamespaceStatus};
use althing_types::GroupId;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::address::Address;
use crate::recent::Recent;
use crate::words::Language;

/// The input for rendering a page: the request's URL and language, and the namespace's status at the time of the
/// request.
#[derive(Clone, Debug)]
pub struct Context {
    pub status: Arc<NamespaceStatus>,
    /// The recent blocks of each group. A group is absent until its blocks have been read once.
    pub recent: Arc<BTreeMap<GroupId, Recent>>,
    pub address: Address,
    pub language: Language,
    pub now: Timestamp,
    pub zone: TimeZone,
    /// The command-line options, with their values, that selected the state directory or the cluster. Commands shown on
    /// pages repeat them.
    pub selectors: Vec<String>,
    /// The folder of manifests into which a vote adopts its proposal. A shared console has none.
    pub folder: Option<PathBuf>,
    /// The person who has signed in to a shared console. `status` and `recent` hold only what this person may see.
    pub viewer: Option<Viewer>,
    /// The public URL of a shared console, without a path. A personal console has no lasting URL.
    pub origin: Option<String>,
}

/// A person who has signed in to a shared console.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Viewer {
    /// The name to show to the person.
    pub name: String,
    /// The person's unique name at the provider (claim `sub`).
    pub subject: String,
    /// The groups that the person may see, or `None` for the whole namespace.
    pub groups: Option<BTreeSet<GroupId>>,
}

impl Context {
    /// Creates a context for testing pages: a request for `address` in English, on 1 January 2027 in UTC.
    pub fn of(status: NamespaceStatus, address: &str) -> Self {
        Self {
            status: Arc::new(status),
            recent: Arc::default(),
            address: Address::parse(address),
            language: Language::English,
            now: Timestamp::constant(1_798_761_600, 0),
            zone: TimeZone::UTC,
            selectors: vec![],
            folder: None,
            viewer: None,
            origin: None,
        }
    }

    /// Returns whether `status` describes the whole namespace, and not only some of its groups.
    pub fn is_unrestricted(&self) -> bool {
        self.viewer.as_ref().is_none_or(|viewer| viewer.groups.is_none())
    }

    /// Returns the language of the request, which [`t!`](crate::t) uses to select a translation.
    pub const fn language(&self) -> Language {
        self.language
    }

    /// Returns the segments of the request's path, in a form that routes can match on.
    pub fn path(&self) -> Vec<&str> {
        self.address.segments.iter().map(String::as_str).collect()
    }

    /// Looks up a group by its id, given as text from the URL. Returns `None` if the id is invalid or unknown.
    pub fn group(&self, number: &str) -> Option<&GroupState> {
        self.status.group(number.parse::<u32>().ok()?.try_into().ok()?)
    }

    /// Formats a time in this machine's time zone, with a `strftime` format string.
    pub fn local(&self, at: Timestamp, format: &str) -> String {
        at.to_zoned(self.zone.clone()).strftime(format).to_string()
    }
}
