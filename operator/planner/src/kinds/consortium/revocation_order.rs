//! Keeps a Consortium's revocation list from going back. An older list has a valid signature too, and would admit
//! everyone who was revoked after it.
//!
//! The entries decide which list is the later one. A thief of the chain key could otherwise end all revocations by signing
//! the highest sequence number.

use althing_crds::v1alpha1::AcceptedRevocations;

use super::ValidatedConsortium;
use crate::kinds::{Outcome, PlanError};

/// Fails if the revocation list is missing, or lacks an entry of the one in force.
///
/// The list in force, `accepted`, must come from the status. A refusal puts the stored spec in force, which anyone who may write a
/// ConfigMap can forge, so that spec must not be able to cause the refusal.
pub fn check(accepted: Option<&AcceptedRevocations>, consortium: &ValidatedConsortium) -> Outcome<()> {
    let Some(before) = accepted else {
        return Ok(());
    };
    let refuse = |found: String| {
        let accepted = format!(
            "the list with sequence {}, or another one that keeps all its entries",
            before.sequence
        );
        Err(PlanError::field("spec.revocations", found, &accepted))
    };
    if consortium.revocation_sequence.is_none() {
        return refuse("no list".to_owned());
    }
    let entries = consortium.revocations.entries();
    let mut earlier = before.enforced.iter().chain(&before.waiting);
    if let Some(dropped) = earlier.find(|entry| !entries.contains(*entry)) {
        return refuse(format!("a list without the entry {dropped}"));
    }
    Ok(())
}
