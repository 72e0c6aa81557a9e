//! Handles JSON-RPC requests that arrive in channel frames. They use the same dispatcher as HTTP, except for single
//! transactions, whose receipts are pushed to the client later.

use std::borrow::Cow;
use std::sync::Arc;

use jsonrpsee::core::middleware::{BatchEntry, BatchEntryErr};
use jsonrpsee::core::server::helpers::prepare_error;
use jsonrpsee::server::MethodResponse;
use jsonrpsee::types::error::reject_too_big_batch_request;
use jsonrpsee::types::{ErrorCode, ErrorObjectOwned, Id, Request};
use serde_json::value::RawValue;

use super::frame::{Frame, Seq, kind};
use super::link::Link;
use super::transactions::{InFlight, Transactions};
use crate::batch::answer_batch;
use crate::dispatch::answer;
use crate::error::RpcError;
use crate::http::body::check_commas;
use crate::limits::Limits;

/// The handler for the JSON-RPC frames of one channel connection.
pub(super) struct Requests {
    link: Arc<Link>,
    transactions: Transactions,
}

/// A parsed JSON-RPC request, or the id and error with which to reject a malformed one.
type Entry = Result<Request<'static>, (Id<'static>, ErrorObjectOwned)>;

/// The parsed body of a JSON-RPC frame.
pub(super) enum Parsed {
    Single(Entry),
    Batch(Vec<Entry>),
}

impl Requests {
    pub(super) fn new(link: &Arc<Link>) -> Self {
        Self {
            link: Arc::clone(link),
            transactions: Transactions::new(link),
        }
    }

    /// Parses a JSON-RPC frame and starts to handle it in the background. `in_flight` is held until the response is
    /// queued.
    pub(super) fn answer(&mut self, frame: &Frame, in_flight: InFlight) {
        let link = Arc::clone(&self.link);
        let seq = frame.seq;
        let session = Arc::clone(&link.session);
        let answering: futures::future::BoxFuture<'static, _> = match parse(&frame.body, link.session.limits()) {
            Parsed::Single(Err((id, error))) => {
                return link.push(Frame::json(
                    kind::RPC,
                    seq,
                    MethodResponse::error(id, error).into_json(),
                ));
            }
            Parsed::Single(Ok(request)) => match Transactions::method(&request) {
                Some(method) => return self.transactions.submit(seq, method, request, in_flight),
                None => Box::pin(async move { answer(&session, request, None).await }),
            },
            Parsed::Batch(entries) => {
                let entry = |entry: Entry| match entry {
                    Ok(request) => Ok(BatchEntry::Call(request)),
                    Err((id, error)) => Err(BatchEntryErr::new(id, error)),
                };
                let entries = entries.into_iter().map(entry).collect();
                Box::pin(async move { answer_batch(&session, entries, None).await })
            }
        };
        self.link.spawn(async move {
            link.push_charged(Frame::json(kind::RPC, seq, answering.await.into_json()));
            drop(in_flight);
        });
    }
}

/// Creates a frame with a JSON-RPC error and a null id, for a request that was not parsed.
pub(super) fn refusal(seq: Seq, error: RpcError) -> Frame {
    Frame::json(kind::RPC, seq, MethodResponse::error(Id::Null, error).into_json())
}

/// Parses a JSON-RPC request or batch. Notifications are rejected, because every frame must get a response.
pub(super) fn parse(body: &[u8], limits: &Limits) -> Parsed {
    if !body.trim_ascii_start().starts_with(b"[") {
        return Parsed::Single(entry(body));
    }
    let refused = |error: ErrorObjectOwned| Parsed::Single(Err((Id::Null, error)));
    if let Err(error) = check_commas(body) {
        return refused(error.into());
    }
    let Ok(parts) = serde_json::from_slice::<Vec<&RawValue>>(body) else {
        return refused(ErrorCode::ParseError.into());
    };
    if parts.len() > limits.batch_length as usize {
        return refused(reject_too_big_batch_request(limits.batch_length as usize));
    }
    let part =
        |part: &&RawValue| entry(part.get().as_bytes()).map_err(|(id, _)| (id, ErrorCode::InvalidRequest.into()));
    Parsed::Batch(parts.iter().map(part).collect())
}

fn entry(json: &[u8]) -> Entry {
    let Ok(request) = serde_json::from_slice::<Request<'_>>(json) else {
        let (id, code) = prepare_error(json);
        return Err((id.into_owned(), code.into()));
    };
    Ok(Request {
        jsonrpc: request.jsonrpc,
        id: request.id.into_owned(),
        method: Cow::Owned(request.method.into_owned()),
        params: request.params.map(|params| Cow::Owned(params.into_owned())),
        extensions: request.extensions,
    })
}
