//! Serialises results, errors and notifications as JSON, within the size limit of a response and the node's memory budget.
//!
//! A value of a few MiB can be ten times as long in JSON. The writer therefore measures a long value first, reserves
//! that much memory, and only then serialises it.

use std::io::{self, Write};
use std::sync::Arc;

use althing_types::config::RpcConfig;
use althing_types::rpc_code::INTERNAL;
use parking_lot::Mutex;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::error::RpcError;
use crate::limits::response_budget::{ALLOWANCE_BYTES, Account, Reservation, SHORT_BYTES};

/// The bytes allowed for the JSON-RPC envelope around a result: the version, the id and punctuation.
pub(crate) const ENVELOPE_BYTES: usize = 256;
/// The least memory that a writer waits for. A page of notifications is written piece by piece, so the first piece that
/// does not fit says little about the size of the page.
const WAIT_BYTES_MIN: usize = 2 << 20;
/// The most memory that a batch may hold while it waits for more. Batches that each hold a large part of the budget could
/// otherwise wait for each other.
const WAITER_BYTES_MAX: usize = ALLOWANCE_BYTES;
/// The size up to which a value is written even if its batch has reached the size limit. Hashes, numbers and most errors
/// are this short.
const FULL_BATCH_VALUE_BYTES: usize = 1 << 10;

/// Writes the JSON of one response, batch or page of notifications, and holds the memory for it until it is queued for
/// sending.
pub(crate) struct ResponseWriter {
    account: Arc<Account>,
    /// The maximum size of one value in JSON, in bytes.
    bytes_max: usize,
    state: Mutex<State>,
}

struct State {
    reservation: Reservation,
    /// The bytes of JSON that have been written.
    written: usize,
    /// The maximum size of the next value. In a batch, the earlier responses reduce it.
    room: usize,
    /// The size of the reservation that the budget has refused, if it has.
    refused: Option<usize>,
}

impl State {
    fn reserve(&mut self, more: usize) -> Result<(), RpcError> {
        let bytes = self.written + more;
        // A short value is charged only when the response is queued, so it is never refused.
        if bytes <= self.reservation.bytes() + SHORT_BYTES || self.reservation.try_grow_to(bytes + ENVELOPE_BYTES) {
            return Ok(());
        }
        self.refused = self.refused.max(Some(bytes + ENVELOPE_BYTES));
        Err(RpcError::no_memory())
    }
}

impl ResponseWriter {
    /// Creates a writer that charges `account`, and refuses values of more than `bytes_max` in JSON.
    pub(crate) fn new(account: &Arc<Account>, bytes_max: u32) -> Arc<Self> {
        let state = State {
            reservation: account.reservation(),
            written: 0,
            room: bytes_max as usize,
            refused: None,
        };
        Arc::new(Self {
            account: Arc::clone(account),
            bytes_max: bytes_max as usize,
            state: Mutex::new(state),
        })
    }

    /// Creates a writer for notifications. It accepts every event and transaction whatever the node's limit on responses
    /// is, because a subscription cannot report one that it leaves out.
    pub(crate) fn for_notifications(account: &Arc<Account>) -> Arc<Self> {
        Self::new(account, RpcConfig::RESPONSE_BYTES_DEFAULT)
    }

    /// Serialises `value` as JSON. Fails if it exceeds the size limit, or if the budget has no memory for it now.
    pub(crate) fn write(&self, value: &(impl Serialize + ?Sized)) -> Result<Box<RawValue>, RpcError> {
        let Measured { length, mut bytes, .. } = self.admit(value)?;
        if bytes.len() < length {
            bytes = Vec::with_capacity(length);
            serde_json::to_writer(&mut bytes, value).map_err(failed)?;
        }
        RawValue::from_string(String::from_utf8(bytes).map_err(failed)?).map_err(failed)
    }

    /// Subjects an error to the same limits as a result. Returns the error to send, which is another one if it exceeds
    /// them.
    pub(crate) fn admit_error(&self, error: RpcError) -> RpcError {
        self.admit(&(&error.message, &error.data)).err().unwrap_or(error)
    }

    /// Subjects an answer that was not written by this writer to the room that its batch has left.
    pub(crate) fn require_room_for(&self, answer: Result<Box<RawValue>, RpcError>) -> Result<Box<RawValue>, RpcError> {
        let json = answer?;
        self.require_room(json.get().len())?;
        Ok(json)
    }

    /// Reserves the memory for a value of up to `bytes` that is written next.
    pub(crate) fn reserve(&self, bytes: usize) -> Result<(), RpcError> {
        self.require_room(bytes)?;
        self.state.lock().reserve(bytes)
    }

    /// Fails if the earlier responses of a batch leave less room than `bytes`.
    fn require_room(&self, bytes: usize) -> Result<(), RpcError> {
        let room = self.state.lock().room;
        if room < self.bytes_max && bytes > room {
            return Err(RpcError::batch_full(self.bytes_max));
        }
        Ok(())
    }

    /// Records that a batch has `bytes` so far, with its envelopes and without discarded values, and reserves them.
    /// If the budget has no memory for them and the batch [holds too much to wait](WAITER_BYTES_MAX), they stay
    /// unreserved, and count against the next values.
    pub(crate) async fn set_written(&self, bytes: usize) {
        let held = {
            let mut state = self.state.lock();
            state.written = bytes;
            state.room = self
                .bytes_max
                .saturating_sub(bytes)
                .max(FULL_BATCH_VALUE_BYTES)
                .min(self.bytes_max);
            state.refused = None;
            if state.reservation.try_grow_to(bytes) {
                return;
            }
            state.reservation.bytes()
        };
        if held <= WAITER_BYTES_MAX {
            self.wait_for(bytes - held).await;
        }
    }

    pub(crate) fn written(&self) -> usize {
        self.state.lock().written
    }

    /// Prepares a second attempt if the budget has refused a value. It returns the memory of all but the first `kept`
    /// bytes to the budget, and gives the number of bytes to [wait for](Self::wait_for).
    /// There is no second attempt if `kept` exceeds [`WAITER_BYTES_MAX`].
    pub(crate) fn discard_if_refused(&self, kept: usize) -> Option<usize> {
        let mut state = self.state.lock();
        let refused = state.refused.take()?;
        if kept > WAITER_BYTES_MAX {
            return None;
        }
        state.written = kept;
        state.reservation.shrink_to(kept);
        Some(refused.saturating_sub(kept))
    }

    /// Waits until the budget has at least `bytes` more for this writer.
    pub(crate) async fn wait_for(&self, bytes: usize) {
        let more = self.account.reserve(bytes.max(WAIT_BYTES_MIN)).await;
        self.state.lock().reservation.merge(more);
    }

    /// Hands over the memory for everything that was written.
    pub(crate) fn finish(&self) -> Reservation {
        let mut state = self.state.lock();
        state.written = 0;
        std::mem::replace(&mut state.reservation, self.account.reservation())
    }

    /// Measures `value`, and reserves the memory for its JSON.
    fn admit(&self, value: &(impl Serialize + ?Sized)) -> Result<Measured, RpcError> {
        let mut measured = Measured {
            length: 0,
            length_max: self.state.lock().room,
            bytes: Vec::with_capacity(128),
        };
        match serde_json::to_writer(&mut measured, value) {
            Ok(()) => {}
            Err(error) if error.is_io() => {
                self.require_room(measured.length)?;
                return Err(RpcError::response_too_large(self.bytes_max));
            }
            Err(error) => return Err(failed(error)),
        }
        let mut state = self.state.lock();
        state.reserve(measured.length)?;
        state.written += measured.length;
        Ok(measured)
    }
}

fn failed(error: impl std::fmt::Display) -> RpcError {
    RpcError::new(INTERNAL, format!("serialise the result: {error}"))
}

/// A sink that counts bytes, and fails as soon as there are more than `length_max`.
struct Measured {
    length: usize,
    length_max: usize,
    /// The first bytes. They are the whole JSON of a short value, which is therefore serialised only once.
    bytes: Vec<u8>,
}

impl Write for Measured {
    fn write(&mut self, more: &[u8]) -> io::Result<usize> {
        self.length += more.len();
        if self.length > self.length_max {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        if self.length <= ALLOWANCE_BYTES {
            self.bytes.extend_from_slice(more);
        }
        Ok(more.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use althing_types::rpc_code::RESPONSE_TOO_LARGE;
    use futures::future::poll_immediate;
    use serde::Serializer;

    use super::*;
    use crate::limits::permits::ClientId;
    use crate::limits::response_budget::ResponseBudget;

    const LIMIT: u32 = 1 << 20;

    /// A list of as many numbers as this holds.
    struct Numbers(u64);

    impl Serialize for Numbers {
        fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            serializer.collect_seq(0..self.0)
        }
    }

    fn account() -> Arc<Account> {
        ResponseBudget::new(LIMIT).account(&ClientId::Local)
    }

    #[test]
    fn values_are_written_whole_and_reserve_their_length() {
        for count in [10_000, 100_000] {
            let writer = ResponseWriter::new(&account(), LIMIT);
            let json = writer.write(&Numbers(count)).unwrap();
            assert_eq!(json.get(), serde_json::to_string(&Numbers(count)).unwrap());
            assert_eq!(writer.finish().bytes(), json.get().len() + ENVELOPE_BYTES);
        }
    }

    #[test]
    fn endless_result_and_escaped_error_end_at_the_limit() {
        let writer = ResponseWriter::new(&account(), LIMIT);
        assert_eq!(writer.write(&Numbers(u64::MAX)).unwrap_err().code, RESPONSE_TOO_LARGE);
        let zeros = RpcError {
            data: Some("\0".repeat(LIMIT as usize / 5)),
            ..RpcError::invalid("zeros")
        };
        assert_eq!(writer.admit_error(zeros).code, RESPONSE_TOO_LARGE);
    }

    #[tokio::test]
    async fn refused_value_is_written_after_waiting_for_memory() {
        let account = account();
        let whole_share = account.reserve(usize::MAX).await;
        let writer = ResponseWriter::new(&account, LIMIT);
        assert_eq!(writer.write(&Numbers(100_000)).unwrap_err(), RpcError::no_memory());
        let mut waiting = Box::pin(writer.wait_for(writer.discard_if_refused(0).unwrap()));
        assert_eq!(poll_immediate(&mut waiting).await, None);
        drop(whole_share);
        waiting.await;
        assert!(writer.write(&Numbers(100_000)).is_ok());
        assert_eq!(writer.discard_if_refused(0), None);
    }
}
