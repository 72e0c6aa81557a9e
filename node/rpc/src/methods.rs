//! The table of all methods. Any other name fails with -32601.

use althing_types::rpc_code::OVERSIZED;

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::error::RpcError;
use crate::http::websocket::OVER_LONG;
use crate::session::{Answer, Call, Session};
use crate::work::{Params, Work};
use crate::{administration, eth, fisco};

#[derive(Clone, Copy)]
pub(crate) struct Method {
    /// Its name, also the metric's label.
    pub(crate) name: &'static str,
    pub(crate) work: Work,
    scope: Scope,
}

/// The subject of a method, which decides whose lists and whose `limit_req` apply.
#[derive(Clone, Copy)]
enum Scope {
    /// The node, whatever group the parameters name.
    Node,
    /// The group of the URL's path.
    Path,
    /// The group in the first parameter.
    FirstParameter,
    /// The node, for its administrators only.
    Administration,
}

impl Method {
    /// [`Session::admit`] for one call of this method.
    pub(crate) fn admit(&self, session: &Session, params: Params<'_>) -> Result<(), RpcError> {
        match self.scope {
            Scope::Node => session.admit(None),
            Scope::Path => session.admit(session.group_id().ok()),
            Scope::FirstParameter => session.admit(fisco::named_group(params)),
            Scope::Administration => session.access.authorize_admin(self.name),
        }
    }
}

/// Requests that the listener itself generates.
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

/// The names of all methods, in the order of their tables.
pub fn method_names() -> impl Iterator<Item = &'static str> {
    rows().map(|(name, _)| name)
}

/// The method with this name.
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
