//! The gauge that names slow sealers. It has a series only while a sealer is slow, so the sealers bound their number.

use std::collections::HashMap;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use althing_types::status::SlowSealer;
use parking_lot::Mutex;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct SealerLabel {
    group: u32,
    sealer: String,
}

/// Names the sealers whose turns are much slower than the others'.
#[derive(Clone, Debug, Default)]
pub(super) struct SlowSealers {
    turn: Family<SealerLabel, Gauge<f64, AtomicU64>>,
    /// The labels of each group's series.
    named: Arc<Mutex<HashMap<u32, Vec<SealerLabel>>>>,
}

impl SlowSealers {
    pub(super) fn register(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("althing");
        registry.register_with_unit(
            "slow_sealer_turn",
            "How long transactions typically wait while a slow sealer leads; the label is its nodeID. A sealer is slow if it takes twice as long as the others, and half a second more",
            Unit::Seconds,
            self.turn.clone(),
        );
    }

    /// Replaces the series of a group.
    pub(super) fn set(&self, group: u32, slow: &[SlowSealer]) {
        let mut named = self.named.lock();
        let labels = named.entry(group).or_default();
        for label in labels.drain(..) {
            self.turn.remove(&label);
        }
        for found in slow {
            let sealer = found.sealer.to_string();
            let label = SealerLabel { group, sealer };
            self.turn.get_or_create(&label).set(found.turn_ms as f64 / 1_000.0);
            labels.push(label);
        }
    }
}
