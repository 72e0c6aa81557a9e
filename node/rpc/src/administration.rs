//! The RPC methods that only administrators may call; [`client`](crate::client) defines who they are. The
//! administrative methods that start and stop groups are in [`fisco`](crate::fisco).

use althing_tokens::AgencyToken;
use althing_types::Bytes;

use crate::session::{Answer, Call};
use crate::work::Work;
use crate::{audit, fisco};

/// The names and handlers of Althing's own administrative methods.
pub(crate) static METHODS: &[(&str, Work)] = &[
    ("althing_status", Work::Now(status)),
    ("althing_exchangeBundles", Work::Read(exchange_bundles)),
    ("althing_exportState", Work::Compute(export_state)),
    ("althing_loadSnapshot", Work::Read(load_snapshot)),
    ("althing_recordToken", Work::Now(record_token)),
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

/// Handles `althing_exportState`: returns one page of a group's state. The parameters are the group, the block's height, and the
/// cursor from the previous page.
fn export_state(call: &Call<'_>) -> Answer {
    let height = call.arguments.required(1, "height")?;
    let cursor: Bytes = call.arguments.optional(2, "cursor")?.unwrap_or_default();
    let group = fisco::group(call)?;
    group.info().require_own(height)?;
    call.answer(&group.export_state(height, &cursor)?)
}

/// Handles `althing_loadSnapshot`: returns the chunks that a group lacks of its genesis snapshot. The parameters are the group,
/// the number of chunks in the snapshot, and optionally a chunk that the node first submits from its own account.
fn load_snapshot(call: &Call<'_>) -> Answer {
    let count = call.arguments.required::<u32>(1, "count")?;
    let chunk = call.arguments.optional(2, "chunk")?;
    call.answer(&fisco::group(call)?.load_snapshot(count.into(), chunk)?)
}

/// Handles `althing_recordToken`: writes to the audit log that the caller is creating a token, and returns the token's id. The
/// parameter is the token's content, without its signature.
fn record_token(call: &Call<'_>) -> Answer {
    let token: AgencyToken = call.arguments.required(0, "token")?;
    let administrator = call.session.access.subject().unwrap_or_default();
    audit::created_token(&administrator, call.session.peer, &token);
    call.answer(&token.id())
}
