//! The metrics of groups that use an external database.

use std::collections::BTreeMap;

use althing_ledger::storage::Lane;
use althing_ledger::store::Meter;
use althing_types::GroupId;
use althing_types::store::{StoreState, StoreStatus};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Registry, Unit};

type Labels = Vec<(&'static str, String)>;

const STATES: [(StoreState, &str); 9] = [
    (StoreState::Ready, "ready"),
    (StoreState::Slow, "slow"),
    (StoreState::TakingOver, "takingOver"),
    (StoreState::MovingIn, "movingIn"),
    (StoreState::MovingOut, "movingOut"),
    (StoreState::MovedOut, "movedOut"),
    (StoreState::Unreachable, "unreachable"),
    (StoreState::Refused, "refused"),
    (StoreState::Fenced, "fenced"),
];

/// The per-group metrics for the state, write latency and failures of external databases.
#[derive(Debug)]
pub(crate) struct StoreMetrics {
    state: Family<Labels, Gauge>,
    info: Family<Labels, Gauge>,
    copied: Family<Labels, Gauge>,
    writes: Family<Labels, Histogram, fn() -> Histogram>,
    failures: Family<Labels, Counter>,
}

#[derive(Debug)]
struct GroupMeter {
    blocks: Histogram,
    votes: Histogram,
    failures: Counter,
}

fn write_histogram() -> Histogram {
    Histogram::new([
        0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1.0, 2.0, 5.0, 15.0,
    ])
}

fn labels(group: GroupId, others: &[(&'static str, &str)]) -> Labels {
    let others = others.iter().map(|(name, value)| (*name, (*value).to_owned()));
    [("group", group.to_string())].into_iter().chain(others).collect()
}

impl Default for StoreMetrics {
    fn default() -> Self {
        Self {
            state: Family::default(),
            info: Family::default(),
            copied: Family::default(),
            writes: Family::new_with_constructor(write_histogram as fn() -> Histogram),
            failures: Family::default(),
        }
    }
}

impl StoreMetrics {
    pub(crate) fn register(&self, registry: &mut Registry) {
        let r = registry.sub_registry_with_prefix("althing");
        r.register(
            "store_state",
            "1 for the current state of the group's external database, in the label `state`, and 0 for the other states",
            self.state.clone(),
        );
        r.register(
            "store_info",
            "Always 1. The labels name the engine and the server of the group's external database",
            self.info.clone(),
        );
        r.register(
            "store_copied_percent",
            "Progress in percent while the node copies the ledger into or out of its external database, or rebuilds its local copy from it",
            self.copied.clone(),
        );
        r.register_with_unit(
            "store_write",
            "Duration of a write to the external database, including retries. The label `lane` says what was written: blocks or votes",
            Unit::Seconds,
            self.writes.clone(),
        );
        r.register(
            "store_failures",
            "Failed requests to the external database",
            self.failures.clone(),
        );
    }

    pub(crate) fn meter(&self, group: GroupId) -> Box<dyn Meter> {
        let lane = |lane| self.writes.get_or_create_owned(&labels(group, &[("lane", lane)]));
        Box::new(GroupMeter {
            blocks: lane("blocks"),
            votes: lane("votes"),
            failures: self.failures.get_or_create_owned(&labels(group, &[])),
        })
    }

    /// Sets the gauges from the databases' current statuses. All are cleared first, so that none remains for a stopped
    /// group or a replaced server.
    pub(crate) fn sample(&self, stores: &BTreeMap<GroupId, StoreStatus>) {
        [&self.state, &self.info, &self.copied]
            .into_iter()
            .for_each(Family::clear);
        for (group, status) in stores {
            for (state, name) in STATES {
                let gauge = self.state.get_or_create(&labels(*group, &[("state", name)]));
                gauge.set(i64::from(state == status.state));
            }
            if let Some(server) = &status.server_id {
                // The server chooses its id, and the encoder escapes nothing.
                let server = server.replace(|it: char| !it.is_ascii_graphic() || it == '"' || it == '\\', "_");
                let info = labels(*group, &[("engine", &status.engine), ("server_id", &server)]);
                self.info.get_or_create(&info).set(1);
            }
            if let Some(percent) = status.percent {
                self.copied.get_or_create(&labels(*group, &[])).set(percent.into());
            }
        }
    }
}

impl Meter for GroupMeter {
    fn wrote(&self, lane: Lane, seconds: f64) {
        match lane {
            Lane::Blocks => self.blocks.observe(seconds),
            Lane::Votes => self.votes.observe(seconds),
        }
    }

    fn failed(&self) {
        self.failures.inc();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn states_have_the_names_of_the_status() {
        for (state, name) in STATES {
            assert_eq!(serde_json::json!(state), name);
        }
    }
}
