//! Classifies failed requests to the API server, for status messages and metric labels.

use std::time::Duration;

use kube::core::Status;

use crate::events::truncate;

/// The reason why a request to the API server, or the preparation of a write, failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum WriteError {
    /// The API server rejected the request, or the object cannot be used. A retry fails in the same way until something
    /// is changed.
    #[error("{what}: the API server refuses it: {why}")]
    Refused {
        /// The attempted operation, such as `apply Service node0`.
        what: String,
        /// The API server's message.
        why: String,
    },
    /// The operator lacks the RBAC permission for the request.
    #[error(
        "{what}: the operator lacks the permission: {why}; add the verb that this message names to the operator's Role"
    )]
    Forbidden {
        /// The attempted operation, such as `apply Service node0`.
        what: String,
        /// The API server's message.
        why: String,
    },
    /// The namespace is being deleted, and accepts no new objects.
    #[error("{what}: the namespace is being deleted")]
    NamespaceTerminating {
        /// The attempted operation, such as `apply Service node0`.
        what: String,
    },
    /// The object was modified, created or deleted concurrently by another client.
    #[error("{what}: it changed meanwhile: {why}")]
    Conflict {
        /// The attempted operation, such as `apply Service node0`.
        what: String,
        /// The API server's message.
        why: String,
    },
    /// The API server is overloaded, failing or unreachable.
    #[error("{what}: the API server gives no answer: {why}; it is tried again")]
    Unavailable {
        /// The attempted operation, such as `apply Service node0`.
        what: String,
        /// The underlying error.
        why: String,
    },
    /// The API server did not respond within the timeout.
    #[error("{what}: no answer within {} s; it is tried again", .after.as_secs())]
    TimedOut {
        /// The attempted operation, such as `apply Service node0`.
        what: String,
        /// The timeout that elapsed.
        after: Duration,
    },
    /// An object with the same name exists and belongs to another owner, so it is not overwritten.
    #[error("{what} is there already, {by}; it is not touched: {remedy}")]
    NameTaken {
        /// The kind and name of the object.
        what: String,
        /// A description of the current owner.
        by: String,
        /// Advice for the user on how to resolve the name collision.
        remedy: String,
    },
    /// A generated object or a pod cannot be parsed, so its namespace is not reconciled.
    #[error("the namespace is not reconciled until {what} is corrected: {why}")]
    Unreadable {
        /// The kind and name of the object.
        what: String,
        /// The parser's message.
        why: String,
    },
    /// A step of the plan cannot run because something that it needs, such as a signing key, is missing or unusable.
    #[error("{what}: {why}")]
    Missing {
        /// The attempted step.
        what: String,
        /// The missing prerequisite.
        why: String,
    },
    /// A step of the plan needs a key in an HSM that cannot be used.
    #[error("{what}: {why}")]
    Signer {
        /// The attempted step.
        what: String,
        why: String,
    },
}

impl WriteError {
    /// Returns the name of the variant, for the `reason` label of the error metric.
    pub const fn reason(&self) -> &'static str {
        match self {
            Self::Refused { .. } => "Refused",
            Self::Forbidden { .. } => "Forbidden",
            Self::NamespaceTerminating { .. } => "NamespaceTerminating",
            Self::Conflict { .. } => "Conflict",
            Self::Unavailable { .. } => "Unavailable",
            Self::TimedOut { .. } => "TimedOut",
            Self::NameTaken { .. } => "NameTaken",
            Self::Unreadable { .. } => "Unreadable",
            Self::Missing { .. } => "Missing",
            Self::Signer { .. } => "SignerUnavailable",
        }
    }

    /// Returns whether the error is shown in the status of the affected manifest. Conflicts are not shown, because the
    /// next reconciliation resolves them.
    pub const fn is_user_visible(&self) -> bool {
        !matches!(self, Self::Conflict { .. })
    }

    /// Classifies an error that the Kubernetes client returned for the operation `what`. The message is truncated,
    /// because the API server lists every invalid field of an object, however many there are.
    pub(super) fn of(what: &str, error: &kube::Error) -> Self {
        let what = what.to_owned();
        match error {
            kube::Error::Api(status) if is_namespace_terminating(status) => Self::NamespaceTerminating { what },
            kube::Error::Api(status) if status.is_forbidden() && is_rbac_denial(&status.message) => Self::Forbidden {
                what,
                why: truncate(&status.message),
            },
            kube::Error::Api(status) if status.is_conflict() || status.is_not_found() || status.is_already_exists() => {
                Self::Conflict {
                    what,
                    why: truncate(&status.message),
                }
            }
            kube::Error::Api(status) if (400..500).contains(&status.code) && status.code != 429 => Self::Refused {
                what,
                why: truncate(&status.message),
            },
            kube::Error::Api(status) => Self::Unavailable {
                what,
                why: format!("{} {}", status.code, truncate(&status.message)),
            },
            other => Self::Unavailable {
                what,
                why: truncate(&other.to_string()),
            },
        }
    }
}

fn is_namespace_terminating(status: &Status) -> bool {
    let mut causes = status.details.iter().flat_map(|details| &details.causes);
    causes.any(|cause| cause.reason == "NamespaceTerminating")
}

/// Returns whether the message of an HTTP 403 response has the wording of Kubernetes' authorisers, which means that the
/// operator lacks a permission.
///
/// The status code is not enough: admission, quotas, LimitRanges, Pod Security and volumes that cannot grow also cause
/// a 403, and then the object is at fault.
fn is_rbac_denial(message: &str) -> bool {
    message.contains(" cannot ") && message.contains(" resource \"")
}

#[cfg(test)]
mod tests {
    use prometheus_client::registry::Registry;
    use serde_json::json;

    use super::*;
    use crate::metrics::{Failure, Metrics};

    #[test]
    fn refusal_is_not_counted_when_its_namespace_terminates() {
        let is_counted = |cause: &str| {
            let status = json!({"code": 403, "reason": "Forbidden", "details": {"causes": [{"reason": cause}]}});
            let error = WriteError::of("create", &kube::Error::Api(serde_json::from_value(status).unwrap()));
            let mut registry = Registry::default();
            let mut page = String::new();
            Metrics::register(&mut registry).count_failure(Failure::Step(&error));
            prometheus_client::encoding::text::encode(&mut page, &registry).unwrap();
            page.contains("reconcile_errors_total{")
        };
        assert!(is_counted("FieldValueForbidden"));
        assert!(!is_counted("NamespaceTerminating"));
    }

    #[test]
    fn message_is_truncated_when_it_lists_many_fields() {
        for code in [409, 422, 500] {
            let status = json!({"code": code, "message": "invalid, ".repeat(100_000)});
            let error = WriteError::of("apply", &kube::Error::Api(serde_json::from_value(status).unwrap()));
            assert!(error.to_string().len() < 1100);
        }
    }

    #[test]
    fn rbac_denial_is_distinguished_from_admission() {
        let lacking = "services is forbidden: User \"system:serviceaccount:a:b\" cannot create resource \"services\" in API group \"\" in the namespace \"trade\"";
        assert!(is_rbac_denial(lacking));
        for message in [
            "persistentvolumeclaims \"node-4-data\" is forbidden: only dynamically provisioned pvc can be resized and the storageclass that provisions the pvc must support resize",
            "persistentvolumeclaims \"node-4-data\" is forbidden: maximum storage usage per PersistentVolumeClaim is 5Gi, but request is 10Gi",
            "pods \"node-0-0\" is forbidden: exceeded quota: none, requested: pods=1, used: pods=0, limited: pods=0",
            "statefulsets.apps \"node-0\" is forbidden: ValidatingAdmissionPolicy 'images' with binding 'images' denied request: images come from our registry",
        ] {
            assert!(!is_rbac_denial(message), "{message}");
        }
    }
}
