//! The values that every page is a function of.

use std::collections::BTreeMap;
use std::sync::Arc;

use althing_cli::status::{GroupState, NamespaceStatus};
use althing_types::GroupId;
use jiff::Timestamp;
use jiff::tz::TimeZone;

use crate::address::Address;
use crate::recent::Recent;
use crate::words::Language;

/// One request, and the namespace at its time.
#[derive(Clone, Debug)]
pub struct Context {
    pub status: Arc<NamespaceStatus>,
    /// The last blocks of the groups that have ever answered.
    pub recent: Arc<BTreeMap<GroupId, Recent>>,
    pub address: Address,
    pub language: Language,
    pub now: Timestamp,
    pub zone: TimeZone,
    /// The options that chose the state directory or the cluster, each followed by its value.
    pub selectors: Vec<String>,
}

impl Context {
    /// A request for `address` in English, at the beginning of 2027 in UTC: for tests of pages.
    pub fn of(status: NamespaceStatus, address: &str) -> Self {
        Self {
            status: Arc::new(status),
            recent: Arc::default(),
            address: Address::parse(address),
            language: Language::English,
            now: Timestamp::constant(1_798_761_600, 0),
            zone: TimeZone::UTC,
            selectors: vec![],
        }
    }

    /// For [`t!`](crate::t).
    pub const fn language(&self) -> Language {
        self.language
    }

    /// The segments of the path, to match on.
    pub fn path(&self) -> Vec<&str> {
        self.address.segments.iter().map(String::as_str).collect()
    }

    /// The group with the number that a segment or a field gives.
    pub fn group(&self, number: &str) -> Option<&GroupState> {
        self.status.group(number.parse::<u32>().ok()?.try_into().ok()?)
    }

    /// A time in the zone of this machine, in the notation of `strftime`.
    pub fn local(&self, at: Timestamp, format: &str) -> String {
        at.to_zoned(self.zone.clone()).strftime(format).to_string()
    }
}
