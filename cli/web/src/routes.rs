//! Maps URL paths to their handlers. A handler loads the data that it needs and passes it to a pure function that
//! renders the page.

use crate::address::Fields;
use crate::backend::Backend;
use crate::context::Context;
use crate::layout::troubles;
use crate::page::Answer;
use crate::{approvals, bridges, certificates, forms, history, network, overview};

/// Dispatches a GET request by its path. The browser repeats the request for a live page whenever the namespace's
/// status changes.
pub(crate) async fn get(cx: &Context, backend: &Backend, memory: &crate::explorer::Memory) -> anyhow::Result<Answer> {
    Ok(match cx.path()[..] {
        [] => overview::page(cx).into(),
        ["explorer" | "search" | "tx" | "groups", ..] => crate::explorer::route(cx, backend, memory).await?,
        ["network", ..] => network::route(cx),
        ["bridges", ..] => bridges::route(cx),
        ["certificates"] => certificates::page(cx).into(),
        // Votes and forms
        ["approvals", ..] => approvals::route(cx),
        ["history"] => history::route(cx, backend).await?,
        ["make", ..] if cx.is_unrestricted() => forms::route(cx)?,
        ["make", ..] => troubles::needs_all_groups(cx).into(),
        _ => Answer::NotFound,
    })
}

/// Dispatches a POST request, which casts or withdraws a vote. The server has already verified the access key in the
/// request's header.
pub(crate) async fn post(cx: &Context, backend: &Backend, form: &Fields) -> anyhow::Result<Answer> {
    approvals::post(cx, backend, form).await
}
