//! A bound on the responses of the API server. It writes `<` as six bytes, so that a page of a tenant's objects can exceed the operator's memory.

use std::error::Error;

use futures::StreamExt;
use http_body_util::{BodyExt, StreamBody};
use hyper::body::{Body, Bytes, Frame};
use tower::BoxError;

/// Above six times the 1.5 MiB that etcd stores of one object.
pub(crate) const LINE_BYTES_MAX: usize = 12 << 20;

#[derive(Debug, thiserror::Error)]
#[error("the response has more than {} MiB", LINE_BYTES_MAX >> 20)]
struct TooLong;

/// Bounds each line, because a list is one line and a watch has one for each event.
pub(crate) fn bounded(body: impl Body<Data = Bytes, Error = BoxError>) -> impl Body<Data = Bytes, Error = BoxError> {
    let mut line = 0;
    StreamBody::new(body.into_data_stream().map(move |data| {
        let data = data?;
        line = if data.contains(&b'\n') { 0 } else { line + data.len() };
        match line <= LINE_BYTES_MAX {
            true => Ok(Frame::data(data)),
            false => Err(TooLong.into()),
        }
    }))
}

pub(crate) fn is_too_long(error: &kube::Error) -> bool {
    std::iter::successors(error.source(), |error| (*error).source()).any(<dyn Error>::is::<TooLong>)
}
