//! The pages by their addresses. A route loads values, and hands them to a pure function that makes the page.

use crate::address::Fields;
use crate::backend::Backend;
use crate::context::Context;
use crate::page::Answer;
use crate::{approvals, bridges, certificates, forms, history, network, overview};

/// Reads. A browser asks again for a live page whenever the consortium changes.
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
        ["make", ..] => forms::route(cx)?,
        _ => Answer::NotFound,
    })
}

/// Changes. Only a request with the key in its header gets here.
pub(crate) async fn post(cx: &Context, backend: &Backend, form: &Fields) -> anyhow::Result<Answer> {
    approvals::post(cx, backend, form).await
}
