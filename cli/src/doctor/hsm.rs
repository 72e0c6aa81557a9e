//! Reports keys in an HSM that cannot sign.

use althing_planner::health::status::ObjectRef;
use althing_planner::health::status::Reason;
use althing_planner::plan::Identity;
use futures::{StreamExt, stream};

use super::CONCURRENCY;
use super::finding::{Finding, UP};
use super::location::Subject;
use crate::backend::Backend;
use crate::status::{NamespaceStatus, Observation};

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
            return Some(Finding::new(subject, Reason::KeyUntested, why));
        }
    };
    let purpose = identity.purpose();
    let test = move || anyhow::Ok(althing_signer_client::probe(key.signing_key(purpose)?.as_ref())?);
    let error = tokio::task::spawn_blocking(test)
        .await
        .unwrap_or_else(|error| Err(error.into()))
        .err()?;
    Some(Finding::new(subject, Reason::SignerUnavailable, format!("{identity}: {error}")).fixed_by(UP))
}
