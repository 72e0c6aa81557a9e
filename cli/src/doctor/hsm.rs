//! Reports keys in an HSM that cannot sign.

use althing_planner::health::status::ObjectRef;
use althing_planner::plan::Identity;
use althing_types::text::printable;
use futures::{StreamExt, stream};

use super::CONCURRENCY;
use super::finding::{Finding, UP};
use super::location::Subject;
use super::symptom::Symptom;
use crate::backend::Backend;
use crate::status::{NamespaceStatus, Observation};

const ADVICE: &str =
    "repair the signer or the HSM, as the message says (docs/guides/hsm.md); nodes sign again by themselves";

/// Returns a finding for each node that reports that its key cannot sign.
pub(super) fn reported(observation: &Observation) -> impl Iterator<Item = Finding> {
    observation.answers.iter().filter_map(|(node, answer)| {
        let why = printable(answer.report.as_ref().ok()?.signer_problem.as_ref()?);
        Some(Finding::problem(Subject::node(node), Symptom::CannotSign, why, ADVICE).fixed_by(UP))
    })
}

/// Has each key in an HSM sign a test message, and returns a finding for each that cannot, or that cannot be tested. It
/// reads the keys' references, so a web console must not call it.
pub(crate) async fn test_keys(
    backend: &dyn Backend,
    observation: &Observation,
    status: &NamespaceStatus,
) -> Vec<Finding> {
    let is_reported = |identity: &Identity| {
        if !matches!(identity, Identity::Node(_)) {
            return false;
        }
        let answer = observation.answers.get(identity.owner());
        answer.is_some_and(|it| it.report.as_ref().is_ok_and(|report| report.signer_problem.is_some()))
    };
    let in_hsm = status
        .keys
        .iter()
        .filter(|key| key.uri.is_some() && !is_reported(&key.identity));
    let tests: Vec<_> = in_hsm.map(|key| test_key(backend, &key.identity)).collect();
    let findings: Vec<_> = stream::iter(tests).buffered(CONCURRENCY).collect().await;
    let mut findings: Vec<_> = findings.into_iter().flatten().collect();
    super::for_platform(&mut findings, status);
    findings
}

async fn test_key(backend: &dyn Backend, identity: &Identity) -> Option<Finding> {
    let subject = Subject::Object(ObjectRef::from(identity));
    let key = match backend.key(identity.clone()).await {
        Ok(key) => key,
        Err(error) => {
            let why = format!("the key of {identity} is not tested: {error:#}");
            let advice =
                "testing a key needs a running signer, and the rights to read the key's Secret and to port-forward";
            return Some(Finding::warning(subject, Symptom::KeyUntested, why, advice));
        }
    };
    let purpose = identity.purpose();
    let test = move || anyhow::Ok(althing_signer_client::probe(key.signing_key(purpose)?.as_ref())?);
    let error = tokio::task::spawn_blocking(test)
        .await
        .unwrap_or_else(|error| Err(error.into()))
        .err()?;
    Some(Finding::problem(subject, Symptom::CannotSign, format!("{identity}: {error}"), ADVICE).fixed_by(UP))
}
