//! Guards the client against responses of the API server that contain a tenant's objects.
//!
//! The server writes `<` as six bytes, so a page can exceed the operator's memory. It also returns the bytes of a pod template's `fieldsV1`
//! unchecked, and the client would refuse the whole page for one that is not UTF-8.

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
    let mut carry = Vec::new();
    StreamBody::new(body.into_data_stream().map(move |data| {
        let data = data?;
        line = if data.contains(&b'\n') { 0 } else { line + data.len() };
        if line <= LINE_BYTES_MAX {
            Ok(Frame::data(replace_invalid(&mut carry, data)))
        } else {
            Err(TooLong.into())
        }
    }))
}

/// Replaces invalid UTF-8 with `?`, which adds no bytes. A character that continues in the next chunk waits in `carry`.
fn replace_invalid(carry: &mut Vec<u8>, data: Bytes) -> Bytes {
    if carry.is_empty() && str::from_utf8(&data).is_ok() {
        return data;
    }
    let bytes = [&std::mem::take(carry)[..], &data].concat();
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        if !carry.is_empty() {
            text.push('?');
        }
        text.push_str(chunk.valid());
        chunk.invalid().clone_into(carry);
    }
    text.into()
}

pub(crate) fn is_too_long(error: &kube::Error) -> bool {
    std::iter::successors(error.source(), |error| (*error).source()).any(<dyn Error>::is::<TooLong>)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_invalid_bytes_are_replaced_wherever_chunks_end() {
        let bytes = ["é账🙂".as_bytes(), b"\xff\xff\xe8\xb4\"\n"].concat();
        for size in 1..=bytes.len() {
            let frames = bytes.chunks(size).map(|it| Ok(Frame::data(Bytes::copy_from_slice(it))));
            let body = bounded(StreamBody::new(futures::stream::iter(frames)));
            assert_eq!(body.collect().await.unwrap().to_bytes(), "é账🙂???\"\n");
        }
    }
}
