//! The table of all JSON-RPC methods, with their handlers and access rules. Any other name fails with -32601.

use althing_types::rpc_code::OVERSIZED;

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::error::RpcError;
use crate::http::websocket::OVER_LONG;
use crate::session::{Answer, Call, Session};
use crate::work::{Params, Work};
use crate::{administration, eth, fisco};

/// One entry in the table of RPC methods.
#[derive(Clone, Copy)]
pub(crate) struct Method {
    /// The method's name, which is also its label in metrics.
    pub(crate) name: &'static str,
    pub(crate) work: Work,
    scope: Scope,
}

/// What a method applies to, which determines whose access lists and rate limit are checked.
#[derive(Clone, Copy)]
enum Scope {
    /// The method concerns the node, even if its parameters name a group.
    Node,
    /// The method concerns the group in the URL path.
    Path,
    /// The method concerns the group whose id is its first parameter.
    FirstParameter,
    /// The method administers the node, and is restricted to administrators.
    Administration,
}

impl Method {
    /// Checks that the client may call this method now, charges the applicable rate limits, and logs the call. See
    /// [`Session::admit`].
    pub(crate) fn admit(&self, session: &Session, params: Params<'_>) -> Result<(), RpcError> {
        let group = match self.scope {
            Scope::Node => None,
            Scope::Path => session.group_id().ok(),
            Scope::FirstParameter => fisco::named_group(params),
            Scope::Administration => return session.admit_administration(self.name, fisco::named_group(params)),
        };
        session.admit(group)?;
        // A submission is logged later, with the pool's decision.
        if !self.name.contains("sendRawTransaction") {
            session.log_call(self.name, group, params);
        }
        Ok(())
    }
}

/// The internal methods that the server substitutes for a client's request, such as for an oversized one.
static GENERATED: &[(&str, Work)] = &[(OVER_LONG, Work::Now(refuse_over_long))];

fn refuse_over_long(call: &Call<'_>) -> Answer {
    let limit = call.limits().body_bytes;
    Err(RpcError::new(
        OVERSIZED,
        format!("the request is longer than {limit} bytes"),
    ))
}

static TABLE: LazyLock<HashMap<&'static str, Method>> = LazyLock::new(|| rows().collect());

fn rows() -> impl Iterator<Item = (&'static str, Method)> {
    let tables = [
        (eth::OF_NODE, Scope::Node),
        (eth::OF_GROUP, Scope::Path),
        (fisco::OF_NODE, Scope::Node),
        (fisco::OF_GROUP, Scope::FirstParameter),
        (GENERATED, Scope::Node),
        (administration::METHODS, Scope::Administration),
        (fisco::ADMINISTRATIVE, Scope::Administration),
    ];
    tables.into_iter().flat_map(|(rows, scope)| {
        rows.iter()
            .map(move |&(name, work)| (name, Method { name, work, scope }))
    })
}

/// Returns the names of all RPC methods, in the order of their definition.
pub fn method_names() -> impl Iterator<Item = &'static str> {
    rows().map(|(name, _)| name)
}

/// Looks up an RPC method by name.
pub(crate) fn method(name: &str) -> Option<Method> {
    TABLE.get(name).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn method_names_are_unique() {
        assert_eq!(TABLE.len(), rows().count());
    }
}
