//! The gauges of links to other groups. A group has at most 32 links, which bounds the series.

use std::collections::HashMap;
use std::sync::Arc;

use althing_types::status::LinkStatus;
use parking_lot::Mutex;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct LinkLabel {
    group: u32,
    peer_chain_id: u64,
}

/// Reports each link that no vote has closed.
#[derive(Clone, Debug, Default)]
pub(super) struct Links {
    unacknowledged: Family<LinkLabel, Gauge>,
    unexecuted: Family<LinkLabel, Gauge>,
    backlog_since: Family<LinkLabel, Gauge>,
    renewed: Family<LinkLabel, Gauge>,
    expiry: Family<LinkLabel, Gauge>,
    frozen: Family<LinkLabel, Gauge>,
    /// The links of each group as they were last reported.
    reported: Arc<Mutex<HashMap<u32, Vec<LinkStatus>>>>,
}

impl Links {
    pub(super) fn register(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("althing");
        registry.register(
            "link_unacknowledged_messages",
            "Messages sent over a link whose arrival the peer has not confirmed",
            self.unacknowledged.clone(),
        );
        registry.register(
            "link_unexecuted_messages",
            "Messages received over a link that have not been executed successfully",
            self.unexecuted.clone(),
        );
        registry.register_with_unit(
            "link_backlog_since",
            "The Unix time since which no sent message has been confirmed, or 0 if none waits for that",
            Unit::Seconds,
            self.backlog_since.clone(),
        );
        registry.register_with_unit(
            "link_renewed",
            "The Unix time of the peer's newest announcement, or of the vote that has opened the link",
            Unit::Seconds,
            self.renewed.clone(),
        );
        registry.register_with_unit(
            "link_expiry",
            "The Unix time at which a link expires without a newer announcement",
            Unit::Seconds,
            self.expiry.clone(),
        );
        registry.register(
            "link_frozen",
            "1 if evidence of a fork or of lost messages has frozen a link",
            self.frozen.clone(),
        );
    }

    /// Returns each gauge with its value for `link`.
    fn values(&self, link: &LinkStatus) -> [(&Family<LinkLabel, Gauge>, u64); 6] {
        [
            (&self.unacknowledged, link.unacknowledged),
            (&self.unexecuted, link.unexecuted),
            (&self.backlog_since, link.backlog_since_ms.unwrap_or(0) / 1_000),
            (&self.renewed, link.announced_ms / 1_000),
            (&self.expiry, link.expires_ms / 1_000),
            (&self.frozen, link.frozen.is_some().into()),
        ]
    }

    /// Replaces the series of a group.
    pub(super) fn set(&self, group: u32, links: &[LinkStatus]) {
        let label = |link: &LinkStatus| LinkLabel {
            group,
            peer_chain_id: link.chain_id,
        };
        let mut reported = self.reported.lock();
        for link in reported.insert(group, links.to_vec()).iter().flatten() {
            for (family, _) in self.values(link) {
                family.remove(&label(link));
            }
        }
        for link in links.iter().filter(|link| !link.closed) {
            for (family, value) in self.values(link) {
                family.get_or_create(&label(link)).set(value.cast_signed());
            }
        }
    }
}
