//! The table of all methods. Any other name fails with -32601.

use std::collections::HashMap;
use std::sync::LazyLock;

use crate::error::{OVERSIZED, RpcError};
use crate::session::{Answer, Call, Session};
use crate::websocket::OVER_LONG;
use crate::work::Work;

#[derive(Clone, Copy)]
pub(crate) struct Method {
    /// Its name, also the metric's label.
    pub(crate) name: &'static str,
    pub(crate) work: Work,
    /// Whether it is for administrators only.
    administrative: bool,
}

impl Method {
    /// Fails if the method is administrative and the client is no administrator, or if the client may read no group.
    pub(crate) fn authorize(&self, session: &Session) -> Result<(), RpcError> {
        if self.administrative {
            session.access.authorize_admin(self.name)
        } else {
            session.authorize_node()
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
    let open = crate::eth::METHODS.iter().chain(crate::fisco::METHODS);
    let open = open.chain(GENERATED).map(|row| (row, false));
    let closed = crate::administration::METHODS
        .iter()
        .chain(crate::fisco::ADMINISTRATIVE);
    let all = open.chain(closed.map(|row| (row, true)));
    all.map(|((name, work), administrative)| {
        let work = *work;
        let method = Method {
            name,
            work,
            administrative,
        };
        (*name, method)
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
