//! The methods for administrators, as defined in [`client`](crate::client). The methods that change a node's groups are in
//! [`fisco`](crate::fisco).

use crate::session::{Answer, Call};
use crate::work::Work;

/// The methods and how each is answered.
pub(crate) static METHODS: &[(&str, Work)] = &[
    ("althing_status", Work::Now(status)),
    ("althing_exchangeBundles", Work::Read(exchange_bundles)),
];

/// `althing_status`: returns the node's [status](althing_types::status::NodeStatus). It takes no parameters.
fn status(call: &Call<'_>) -> Answer {
    call.answer(&call.session.context.node.status())
}

/// `althing_exchangeBundles`: the digests that the caller knows, and the bundles that it hands over. Both lists may be left out.
fn exchange_bundles(call: &Call<'_>) -> Answer {
    let known = call.arguments.optional(0, "digests")?.unwrap_or_default();
    let given = call.arguments.optional(1, "bundles")?.unwrap_or_default();
    call.answer(&call.session.context.node.exchange_bundles(given, &known))
}
