//! Limits and sanitises the API server's responses.
//!
//! A response that never ends would exhaust the operator's memory. The server also returns the bytes of a pod
//! template's `fieldsV1` unchecked, and the client would reject a whole page because of one byte that is not valid
//! UTF-8.

use futures::StreamExt;
use http_body_util::{BodyExt, StreamBody};
use hyper::body::{Body, Bytes, Frame};
use tower::BoxError;

/// The maximum length of one line of an API server response. It leaves room for a full page of a list (20 objects) in
/// which each object has the largest size that etcd stores (1.5 MiB) and is twice as long in JSON.
const LINE_BYTES_MAX: usize = 64 << 20;

#[derive(Debug, thiserror::Error)]
#[error("the response has more than {} MiB", LINE_BYTES_MAX >> 20)]
struct TooLong;

/// Wraps a response body so that it replaces invalid UTF-8, and fails when a line exceeds `LINE_BYTES_MAX`. The limit
/// is per line because a list is one line, while a watch has one line for each event.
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

/// Replaces invalid UTF-8 in a chunk of a response with `?`, which never makes it longer. `carry` holds an incomplete
/// character until the next chunk arrives.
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
