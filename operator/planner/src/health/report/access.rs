//! Reports in an Agency's status whether its nodes have confirmed the keys and tokens that it has revoked.

use super::StatusContext;
use crate::health::status::{ConditionStatus, ConditionType, ConditionUpdate, ObjectRef, Reason, abridge_list};
use crate::kinds::agency::clients::unconfirmed_nodes;
use crate::name::AgencyName;
use crate::plan::ProcessState;
use crate::plan::signer::ObservedSigner;

impl StatusContext<'_> {
    /// Builds an Agency's `InSync` condition, which is true once every running node has reported the present access
    /// policy. Returns `None` if the agency has revoked nothing.
    pub(super) fn revocations_confirmed(&self, name: &AgencyName) -> Option<ConditionUpdate> {
        let observed = self.ctx.observed;
        let access = self.outcomes.access.get(name)?;
        let digest = access.policy.as_ref()?.digest();
        if access.record.revoked_keys.is_empty() && access.record.revoked_tokens.is_empty() {
            return None;
        }
        let object = ObjectRef::Agency(name.clone());
        let before = observed.records.statuses.iter().find(|status| status.object == object);
        // A node that restarts later reads the same files, so its silence does not undo the confirmation.
        let was_confirmed =
            before.is_some_and(|it| it.details.access_digest == Some(digest) && it.is(ConditionType::InSync));
        let running = observed.nodes.processes.iter();
        let running = running.filter(|(_, it)| it.process.agency == *name && it.state != ProcessState::Stopped);
        let reports = running.map(|(node, _)| (node, observed.answers.reports.get(node)));
        let reports = reports.filter(|(_, report)| report.is_some() || !was_confirmed);
        let mut unconfirmed = abridge_list(unconfirmed_nodes(digest, reports).into_iter());
        for signer in self.ctx.manifests.signers_beside(name) {
            if let Some(ObservedSigner::Running {
                has_outdated_pod: true, ..
            }) = observed.services.signers.get(&signer)
            {
                unconfirmed.push(format!("a pod of the signer of {signer}"));
            }
        }
        let (status, reason, text) = if unconfirmed.is_empty() {
            let text = "every running node refuses the revoked keys and tokens";
            (ConditionStatus::True, Reason::InSync, text.to_owned())
        } else {
            let text = format!(
                "a revoked key or token may still be accepted by {}",
                unconfirmed.join(", ")
            );
            (ConditionStatus::False, Reason::RevocationUnconfirmed, text)
        };
        Some(ConditionUpdate::new(ConditionType::InSync, status, reason, text))
    }
}
