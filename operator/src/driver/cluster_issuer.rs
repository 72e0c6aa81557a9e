//! Reads the issuer and the keys of the cluster's ServiceAccount tokens from the API server.
//!
//! The operator writes them into the nodes' files. Nodes thus need no access to the API server, and go on accepting tokens
//! while it is down (ADR 0106).

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use althing_planner::kinds::console;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::plan::ClusterIssuer;
use serde_json::json;

use crate::apply::{WriteError, Writer};

/// How long the keys are used before they are read again. A namespace that needs them is reconciled this often.
pub(super) const REFRESH: Duration = Duration::from_secs(60);

/// The last result of reading the issuer, and its time. All namespaces share it.
#[derive(Debug, Default)]
pub struct ClusterIssuerCache(Mutex<Option<(Instant, Result<ClusterIssuer, String>)>>);

impl ClusterIssuerCache {
    /// Returns the cluster's issuer or the reason why the API server withholds it, or `None` if no manifest needs it. A
    /// failure keeps the previous keys.
    ///
    /// # Errors
    ///
    /// Fails if the API server does not answer the first attempt. Planning without the keys would remove them from the nodes.
    pub(super) async fn get(
        &self,
        writer: &Writer,
        manifests: &NamespaceManifests,
    ) -> Result<Option<Result<ClusterIssuer, String>>, WriteError> {
        let mut tokens = manifests.agencies.values().filter_map(|it| it.spec.tokens.as_ref());
        if tokens.all(|it| it.service_accounts.is_empty()) && console::declared(manifests).is_none() {
            return Ok(None);
        }
        let previous = self.0.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let previous = match previous {
            Some((read_at, fresh)) if read_at.elapsed() < REFRESH => return Ok(Some(fresh)),
            stale => stale.map(|(_, result)| result),
        };
        let result = match (read(writer).await, previous) {
            (Ok(issuer), _) => Ok(issuer),
            (Err(_), Some(Ok(previous))) => Ok(previous),
            (Err(error @ (WriteError::TimedOut { .. } | WriteError::Unavailable { .. })), None) => return Err(error),
            (Err(error), _) => Err(error.to_string()),
        };
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = Some((Instant::now(), result.clone()));
        Ok(Some(result))
    }
}

async fn read(writer: &Writer) -> Result<ClusterIssuer, WriteError> {
    let metadata = writer.document("/.well-known/openid-configuration").await?;
    let mut set = writer.document("/openid/v1/jwks").await?;
    let (Some(url), Some(keys)) = (metadata["issuer"].as_str(), set["keys"].as_array_mut()) else {
        return Err(WriteError::Refused {
            what: "read the issuer of ServiceAccount tokens".to_owned(),
            why: "it names no issuer or no keys".to_owned(),
        });
    };
    // API servers may list the keys in different orders, which must not cause writes.
    keys.sort_by_key(ToString::to_string);
    Ok(ClusterIssuer {
        url: url.to_owned(),
        keys: json!({"keys": keys}).to_string(),
    })
}
