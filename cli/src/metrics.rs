//! The metrics of a node, in the Prometheus text format.

use std::collections::BTreeMap;

/// The gauge that is 1 for each group that has halted on a node, or did not start.
pub const HALTED: &str = "althing_group_halted";
/// The gauge that is 1 for each group in which a sealer does not vote.
pub(crate) const ABSTAINING: &str = "althing_abstaining";
/// The blocks between a node's last and the highest that a peer announced.
pub(crate) const BEHIND: &str = "althing_blocks_behind";
/// The height at which two blocks of a group are certified; 0 without a fork.
pub const FORK: &str = "althing_fork_height";
/// Set while the node refuses `group.N.recovery`, or the recovery in a peer's next block.
pub const RECOVERY_REFUSED: &str = "althing_recovery_refused";

/// One line of the Prometheus text format.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    /// The metric.
    pub name: String,
    /// Its labels by name.
    pub labels: BTreeMap<String, String>,
    /// The number.
    pub value: f64,
}

impl Sample {
    /// A label's value, empty when it has none.
    pub fn label(&self, name: &str) -> &str {
        self.labels.get(name).map_or("", String::as_str)
    }
}

/// The samples of a metric, with or without the suffix that counters get.
pub fn named<'a>(samples: &'a [Sample], name: &'a str) -> impl Iterator<Item = &'a Sample> {
    samples
        .iter()
        .filter(move |sample| sample.name.strip_suffix("_total").unwrap_or(&sample.name) == name)
}

/// Parses a line; `None` for comments and malformed lines.
pub fn sample(line: &str) -> Option<Sample> {
    if line.starts_with('#') {
        return None;
    }
    let (series, value) = match line.find('}') {
        Some(end) => line.split_at(end + 1),
        None => line.split_once(' ')?,
    };
    let value = value.split_ascii_whitespace().next()?.parse().ok()?;
    let (name, labels) = series.split_once('{').unwrap_or((series, ""));
    let pairs = labels
        .trim_end_matches('}')
        .split("\",")
        .filter_map(|pair| pair.split_once("=\""));
    let labels = pairs
        .map(|(key, value)| (key.trim().to_owned(), value.trim_end_matches('"').to_owned()))
        .collect();
    Some(Sample {
        name: name.to_owned(),
        labels,
        value,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn metrics_are_read_with_their_labels() {
        let found = sample("althing_network_refused_total{reason=\"expired\",lane=\"bulk\"} 3").unwrap();
        assert_eq!(
            (found.name.as_str(), found.value),
            ("althing_network_refused_total", 3.0)
        );
        assert_eq!(
            (found.label("reason"), found.label("lane"), found.label("group")),
            ("expired", "bulk", "")
        );
        assert_eq!(sample("up 1").unwrap().value, 1.0);
        for other in ["# HELP up whether", "", "up", "up one"] {
            assert_eq!(sample(other), None, "{other}");
        }
    }
}
