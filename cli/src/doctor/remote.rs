//! Findings about a node whose folder cannot be read, such as one in a pod.

use althing_types::text::printable;

use super::finding::Finding;
use super::log::has_fields;
use super::symptom::Symptom;
use super::{group, network};
use crate::metrics::{Sample, named};

/// The free part of a volume below which `AlthingDiskFilling` fires.
const FREE_MIN: f64 = 0.15;

/// Examines the `metrics` of a node for forks, refused peers, a wrong clock, a filling volume and a failed reload. Lines of its `log` name the peers.
pub fn examine_remote(node: &str, metrics: &[Sample], log: &str) -> Vec<Finding> {
    let last_line = |fields: &[(&str, &str)]| {
        let line = log.lines().rfind(|line| has_fields(line, fields));
        // A peer chooses parts of the line, which could contain terminal escape sequences.
        printable(line.unwrap_or_default())
    };
    let mut findings = network::refusals(node, metrics, last_line);
    findings.extend(group::forks(node, metrics));
    findings.extend(group::clock_skew(node, metrics));
    findings.extend(volume_filling(node, metrics));
    findings.extend(super::disk::runs_out(node, metrics));
    findings.extend(reload_failed(node, metrics));
    findings
}

fn reload_failed(node: &str, metrics: &[Sample]) -> Option<Finding> {
    named(metrics, "althing_reload_failed").any(|sample| sample.value > 0.0).then(|| {
        Finding::problem(
            node,
            Symptom::ReloadFailed,
            "it goes on with earlier certificates, lists or peers",
            "correct the file that its log names with the alarm reload_failed; a new key and its certificate may reach a pod two minutes apart",
        )
    })
}

fn volume_filling(node: &str, metrics: &[Sample]) -> Option<Finding> {
    let value = |name| named(metrics, name).next().map(|sample| sample.value);
    let free = value("althing_data_free_bytes")? / value("althing_data_size_bytes")?;
    (free < FREE_MIN).then(|| {
        let why = format!("{:.0} % of it are free", free * 100.0);
        Finding::warning(node, Symptom::VolumeFilling, why, "raise spec.storage.size of the Node")
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metrics::sample;

    fn examine(metrics: &str, log: &str) -> Vec<Finding> {
        examine_remote("node-0", &metrics.lines().filter_map(sample).collect::<Vec<_>>(), log)
    }

    #[test]
    fn refusals_name_the_peer_in_both_directions() {
        let metrics =
            "althing_network_refused_total{reason=\"expired\"} 3\nalthing_network_dials_total{result=\"refused\"} 1";
        let log =
            "event=peer_refused reason=expired 192.0.2.1 expired\u{9b}\nevent=refused_by_peer 192.0.2.2 expired\n";
        let [here, there] = examine(metrics, log).try_into().unwrap();
        assert!(here.why.ends_with("192.0.2.1 expired "), "{here:?}");
        assert!(there.why.contains("192.0.2.2"), "{there:?}");
    }

    #[test]
    fn no_peer_is_to_be_voted_out_during_a_fork() {
        let told = |height: u64| {
            let metrics = format!(
                "althing_network_refused_total{{reason=\"penalty\"}} 3\nalthing_fork_height{{group=\"1\"}} {height}"
            );
            examine(&metrics, "")
                .iter()
                .map(ToString::to_string)
                .collect::<String>()
        };
        assert!(told(0).contains("vote") && !told(0).contains("fork"));
        assert!(!told(6).contains("vote") && told(6).contains("data/group1/fork-6.json"));
    }

    #[test]
    fn clock_and_volume_are_reported_only_beyond_their_limits() {
        let metrics = |free, offset| {
            format!(
                "althing_data_size_bytes 100\nalthing_data_free_bytes {free}\nalthing_clock_offset_milliseconds {offset}"
            )
        };
        assert_eq!(examine(&metrics(15, 5_000), ""), []);
        assert_eq!(examine(&metrics(14, 5_001), "").len(), 2);
    }

    #[test]
    fn failed_reload_is_reported_while_it_lasts() {
        assert_eq!(examine("althing_reload_failed 0", ""), []);
        assert_eq!(examine("althing_reload_failed 1", "").len(), 1);
    }
}
