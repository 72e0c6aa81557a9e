//! Parses a node's metrics from the Prometheus text format, and names the gauges that `status` and `doctor` share.

use std::collections::BTreeMap;

/// The gauge that is 1 for each group that has halted on a node, or did not start.
pub const HALTED: &str = "althing_group_halted";
/// The gauge that is 1 for each group in which the node is a sealer but casts no consensus votes, because its record of
/// earlier votes may have been lost.
pub(crate) const ABSTAINING: &str = "althing_abstaining";
/// The gauge that counts the blocks by which a node lags behind the highest block that a peer has announced.
pub(crate) const BEHIND: &str = "althing_blocks_behind";
/// The gauge that holds the height at which a group has two different certified blocks, or 0 if it has not forked.
pub const FORK: &str = "althing_fork_height";
/// The gauge that is non-zero while a node refuses a quorum-recovery document, either in the file `group.N.recovery` or
/// in a peer's next block.
pub const RECOVERY_REFUSED: &str = "althing_recovery_refused";

/// One value of a metric, parsed from a line of the Prometheus text format.
#[derive(Clone, Debug, PartialEq)]
pub struct Sample {
    /// The name of the metric.
    pub name: String,
    /// The values of the sample's labels, by label name.
    pub labels: BTreeMap<String, String>,
    /// The measured value.
    pub value: f64,
}

impl Sample {
    /// Returns the value of the label `name`, or an empty string if the sample has no such label.
    pub fn label(&self, name: &str) -> &str {
        self.labels.get(name).map_or("", String::as_str)
    }
}

/// Returns the samples of the metric `name`. For a counter, give the name without its `_total` suffix.
pub fn named<'a>(samples: &'a [Sample], name: &'a str) -> impl Iterator<Item = &'a Sample> {
    samples
        .iter()
        .filter(move |sample| sample.name.strip_suffix("_total").unwrap_or(&sample.name) == name)
}

/// Parses one line of the Prometheus text format. Returns `None` for comments and malformed lines.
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
