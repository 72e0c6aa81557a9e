//! Maps the URL paths of GET requests to their handlers. A handler loads the data that it needs and passes it to a pure function that
//! renders the page.

use crate::backend::Backend;
use crate::context::Context;
use crate::page::Answer;
use crate::{approvals, bridges, certificates, history, network, overview};

/// Dispatches a GET request by its path. The browser repeats the request for a live page whenever the namespace's
/// status changes.
pub(crate) async fn get(cx: &Context, backend: &Backend, memory: &crate::explorer::Memory) -> anyhow::Result<Answer> {
    Ok(match cx.path()[..] {
        [] => overview::page(cx, &crate::explorer::latest::card(cx, backend, memory).await).into(),
        ["explorer" | "search" | "tx" | "groups", ..] => crate::explorer::route(cx, backend, memory).await?,
        ["network", ..] => network::route(cx),
        ["bridges", ..] => bridges::route(cx),
        ["certificates"] => certificates::page(cx).into(),
        ["approvals", ..] => approvals::route(cx),
        ["history"] => history::route(cx, backend).await?,
        _ => Answer::NotFound,
    })
}
