//! The metrics of transactions that have made the execution of a block fail (ADR 0120).
//!
//! An alert must name the transaction and its sender, so one gauge has them as labels. It keeps only each sender's
//! latest transaction of each cause, and a fixed number for a group, so clients cannot create ever more series.

use std::collections::{HashMap, VecDeque};
use std::sync::Arc;

use althing_types::status::FaultyTransaction;
use althing_types::{Address, B256};
use parking_lot::Mutex;
use prometheus_client::encoding::EncodeLabelSet;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::{Registry, Unit};

/// The maximum number of transactions that the gauge names for one group.
const NAMED_MAX: usize = 16;

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct CauseLabel {
    group: u32,
    cause: &'static str,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
struct TransactionLabel {
    group: u32,
    cause: &'static str,
    transaction: String,
    sender: String,
}

/// Counts faulty transactions, and names the latest ones.
#[derive(Clone, Debug, Default)]
pub(super) struct FaultyTransactions {
    count: Family<CauseLabel, Counter>,
    found_at: Family<TransactionLabel, Gauge>,
    /// The labels of the series in `found_at` for each group, oldest first.
    latest: Arc<Mutex<HashMap<u32, VecDeque<TransactionLabel>>>>,
}

impl FaultyTransactions {
    pub(super) fn register(&self, registry: &mut Registry) {
        let r = registry.sub_registry_with_prefix("althing");
        r.register(
            "faulty_transactions",
            "Transactions that made the execution of a block fail while this node was the leader, by cause",
            self.count.clone(),
        );
        r.register_with_unit(
            "faulty_transaction_timestamp",
            "When this node found a faulty transaction; the labels name it and its sender. It covers the latest of each sender and cause, and at most 16 in a group",
            Unit::Seconds,
            self.found_at.clone(),
        );
    }

    /// Records a transaction that was found at `unix_seconds`.
    pub(super) fn record(&self, group: u32, hash: &B256, sender: &Address, cause: &'static str, unix_seconds: i64) {
        let kind = CauseLabel { group, cause };
        self.count.get_or_create(&kind).inc();
        let label = TransactionLabel {
            group,
            cause,
            transaction: hash.to_string(),
            sender: sender.to_string(),
        };
        let mut latest = self.latest.lock();
        let named = latest.entry(group).or_default();
        let same = named
            .iter()
            .position(|other| other.sender == label.sender && other.cause == cause);
        let oldest = (named.len() == NAMED_MAX).then_some(0);
        if let Some(replaced) = same.or(oldest).and_then(|index| named.remove(index)) {
            self.found_at.remove(&replaced);
        }
        named.push_back(label.clone());
        self.found_at.get_or_create(&label).set(unix_seconds);
    }

    /// Returns the transactions that the gauge names for a group, oldest first.
    pub(super) fn latest(&self, group: u32) -> Vec<FaultyTransaction> {
        let latest = self.latest.lock();
        let described = latest.get(&group).into_iter().flatten().filter_map(|label| {
            Some(FaultyTransaction {
                hash: label.transaction.parse().ok()?,
                sender: label.sender.parse().ok()?,
                cause: label.cause.to_owned(),
                found_at: self.found_at.get(label)?.get(),
            })
        });
        described.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_transaction_of_each_sender_and_cause_has_a_series() {
        let faulty = FaultyTransactions::default();
        let mut registry = Registry::default();
        faulty.register(&mut registry);
        for (byte, cause) in [(1, "panic"), (2, "panic"), (3, "error")] {
            faulty.record(1, &B256::repeat_byte(byte), &Address::ZERO, cause, 100);
        }
        faulty.record(1, &B256::repeat_byte(4), &Address::repeat_byte(0xff), "panic", 100);
        let encoded = || {
            let mut text = String::new();
            prometheus_client::encoding::text::encode(&mut text, &registry).unwrap();
            text
        };
        let text = encoded();
        let is_named = [1, 2, 3, 4].map(|byte| text.contains(&B256::repeat_byte(byte).to_string()));
        assert_eq!(is_named, [false, true, true, true]);
        assert!(text.contains("faulty_transactions_total{group=\"1\",cause=\"panic\"} 3"));

        for byte in 10..100 {
            faulty.record(1, &B256::repeat_byte(byte), &Address::repeat_byte(byte), "panic", 100);
        }
        assert_eq!(encoded().matches("transaction=").count(), NAMED_MAX);
    }
}
