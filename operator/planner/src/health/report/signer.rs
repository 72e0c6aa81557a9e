//! Adds the state of an HSM's signer to the status of the Agency or Consortium that declares it.

use super::StatusContext;
use crate::health::status::{NotReadyCause, Progress, Reason};
use crate::name::SignerName;
use crate::plan::PodProblemKind;
use crate::plan::signer::ObservedSigner;

impl StatusContext<'_> {
    /// Returns the progress of the signer's manifest. `own` is its progress apart from the signer. A fault of the signer
    /// replaces that, unless it has another cause.
    pub(super) fn with_signer(&self, signer: &SignerName, own: Progress) -> Progress {
        let is_independent = match &own {
            Progress::Ready => false,
            Progress::Reconciling(cause) => cause.reason != Reason::SignerUnavailable,
            Progress::Stalled(_) => true,
        };
        let unavailable = |text: String| Progress::Reconciling(NotReadyCause::new(Reason::SignerUnavailable, text));
        match (
            self.outcomes.signers.get(signer),
            self.ctx.observed.services.signers.get(signer),
        ) {
            _ if is_independent => own,
            (Some(Err(error)), _) => error.clone().progress(),
            (Some(Ok(_)), Some(ObservedSigner::Stopped(problem))) => unavailable(match problem {
                Some(problem) if problem.kind == PodProblemKind::ImageCannotBePulled => {
                    format!("spec.hsm.image cannot be pulled: {}", problem.message)
                }
                Some(problem) => format!("no pod of its signer runs: {}", problem.message),
                None => "no pod of its signer runs yet".to_owned(),
            }),
            (Some(Ok(_)), Some(ObservedSigner::Running { is_ready: false, .. })) => {
                unavailable("its signer cannot use the HSM; the signer's log and doctor give the cause".to_owned())
            }
            _ => own,
        }
    }
}
