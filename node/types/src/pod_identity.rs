//! Keeps a pod from starting in a copy of its Kubernetes namespace (ADR 0042).
//!
//! A tool such as Velero copies StatefulSets and pods together with their keys, also into a cluster without an operator. It cannot
//! copy a UID. The operator therefore writes the UID of a pod's ServiceAccount into the pod's spec, and the program compares it
//! with the UID in a token that the kubelet has issued for the pod.

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use serde_json::Value;

/// The environment variable with the UID of the ServiceAccount for which the operator has written the pod's spec.
pub const UID_VARIABLE: &str = "ALTHING_SERVICE_ACCOUNT_UID";
/// The folder of [`TOKEN_FILE`].
pub const TOKEN_FOLDER: &str = "/var/run/secrets/althing.dev/pod";
/// The name of the file with the token.
pub const TOKEN_FILE: &str = "token";
/// The audience of the token. No service accepts it, so the token grants nothing.
pub const TOKEN_AUDIENCE: &str = "pod-identity.althing.dev";

/// The reason why a program must not start.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The token is of another ServiceAccount than the operator has named.
    #[error(
        "this is a copy of a pod from another namespace, so it does not start: two copies would fork the ledger. See \
         docs/guides/disaster-recovery.md#restore-a-copied-namespace. If only the pod's ServiceAccount was recreated, the operator \
         replaces this pod"
    )]
    Copy,
    /// The token is missing or malformed.
    #[error(
        "{TOKEN_FOLDER}/{TOKEN_FILE} has no token of a ServiceAccount, so this pod may be a copy. Check that no admission webhook \
         removes that volume"
    )]
    NoToken,
}

/// Checks that this process does not run in a copied pod. `expected` is the value of [`UID_VARIABLE`], which is not set outside
/// Kubernetes, and `read` reads a file.
///
/// # Errors
///
/// Fails if the pod's ServiceAccount has another UID, or if that cannot be determined.
pub fn check(expected: Option<String>, read: impl FnOnce(String) -> std::io::Result<String>) -> Result<(), Error> {
    let Some(expected) = expected else { return Ok(()) };
    let token = read(format!("{TOKEN_FOLDER}/{TOKEN_FILE}")).unwrap_or_default();
    let found = account_uid(&token).ok_or(Error::NoToken)?;
    if found == expected { Ok(()) } else { Err(Error::Copy) }
}

/// Returns the UID of the ServiceAccount that a token names. The signature needs no check, because the kubelet writes the file.
fn account_uid(token: &str) -> Option<String> {
    let payload = BASE64_URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?;
    let claims: Value = serde_json::from_slice(&payload).ok()?;
    Some(
        claims
            .pointer("/kubernetes.io/serviceaccount/uid")?
            .as_str()?
            .to_owned(),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pod_starts_only_with_the_token_of_the_named_account() {
        let claims = r#"{"kubernetes.io": {"serviceaccount": {"uid": "here"}}}"#;
        let token = |_| Ok(format!("e30.{}.AA", BASE64_URL_SAFE_NO_PAD.encode(claims)));
        let missing = |_| Err(std::io::ErrorKind::NotFound.into());
        assert_eq!(check(Some("here".to_owned()), token), Ok(()));
        assert_eq!(check(Some("elsewhere".to_owned()), token), Err(Error::Copy));
        assert_eq!(check(Some(String::new()), missing), Err(Error::NoToken));
        assert_eq!(check(None, missing), Ok(()));
    }
}
