//! Reports nodes that encrypt their data at rest but cannot use their wrapping key.
//!
//! This is a problem if the node is waiting for its data key, and a warning if it already has that key and would fail
//! only after a restart.

use althing_types::text::printable;

use super::finding::Finding;
use super::location::Subject;
use super::symptom::Symptom;
use crate::status::{NamespaceStatus, NodeState};

pub(crate) fn examine(status: &NamespaceStatus) -> Vec<Finding> {
    let arrives = status.platform.secret_delivery();
    let of_node = |node: &NodeState| {
        let encryption = node.encryption.as_ref()?;
        // A server chooses parts of the message, which could contain terminal escape sequences.
        let why = printable(encryption.problem.as_ref()?);
        let location = Subject::node(&node.name);
        let advice = format!("correct spec.encryption, its Secrets or Vault, as the message says; {arrives}");
        Some(if encryption.cipher.is_some() {
            Finding::warning(
                location,
                Symptom::KeyAtRisk,
                why,
                format!("{advice}. Do not restart the node until then"),
            )
        } else {
            Finding::problem(
                location,
                Symptom::KeyUnavailable,
                why,
                format!("{advice}. Keep the node's data"),
            )
        })
    };
    status.nodes.iter().filter_map(of_node).collect()
}

#[cfg(test)]
mod tests {
    use althing_types::encryption::EncryptionStatus;

    use super::*;
    use crate::testing::status::{node, observation};

    #[test]
    fn a_waiting_node_and_one_at_risk_are_told_apart() {
        for (cipher, problem, expected) in [
            (Some("SM4-GCM"), None, None),
            (Some("SM4-GCM"), Some("sealed"), Some(Symptom::KeyAtRisk)),
            (None, Some("sealed"), Some(Symptom::KeyUnavailable)),
        ] {
            let mut seen = observation(vec![node("a", Some(7), &["a"])]);
            let report = seen.answers.get_mut("a").unwrap().report.as_mut().unwrap();
            report.encryption = Some(EncryptionStatus {
                cipher: cipher.map(str::to_owned),
                wrapped_by: None,
                vault_key: None,
                problem: problem.map(str::to_owned),
            });
            assert_eq!(
                examine(&NamespaceStatus::of(&seen)).pop().map(|it| it.symptom),
                expected
            );
        }
    }
}
