//! The RPC methods that only administrators may call; [`client`](crate::client) defines who they are. The
//! administrative methods that start and stop groups are in [`fisco`](crate::fisco).

use crate::session::{Answer, Call};
use crate::work::Work;

/// The names and handlers of Althing's own administrative methods.
pub(crate) static METHODS: &[(&str, Work)] = &[
    ("althing_status", Work::Now(status)),
    ("althing_exchangeBundles", Work::Read(exchange_bundles)),
];

/// `althing_status`: returns the node's [status](althing_types::status::NodeStatus). It takes no parameters.
fn status(call: &Call<'_>) -> Answer {
    call.answer(&call.session.context.node.status())
}

/// Handles `althing_exchangeBundles`, with which the operator and the node exchange agencies' signed bundles of
/// certificates and addresses. The two optional parameters are the digests of the bundles that the caller already has,
/// and the bundles that it supplies.
fn exchange_bundles(call: &Call<'_>) -> Answer {
    let known = call.arguments.optional(0, "digests")?.unwrap_or_default();
    let given = call.arguments.optional(1, "bundles")?.unwrap_or_default();
    call.answer(&call.session.context.node.exchange_bundles(given, &known))
}
