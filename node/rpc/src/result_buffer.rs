//! Serialises results as JSON, stopping as soon as the response size limit is exceeded. A receipt or block of a few MiB
//! can be ten times as long in JSON.

use std::io::{self, Write};

use althing_types::rpc_code::INTERNAL;
use jsonrpsee::types::error::{OVERSIZED_RESPONSE_CODE, OVERSIZED_RESPONSE_MSG};
use parking_lot::{Mutex, MutexGuard};
use serde::Serialize;
use serde_json::value::RawValue;

use crate::error::RpcError;

/// The size above which only one result is serialised at a time.
const LONG_BYTES: usize = 1 << 20;

/// Serialises RPC results, the large ones one at a time. This bounds memory use, since the limits on concurrent
/// requests ignore the size of their results.
#[derive(Debug, Default)]
pub(crate) struct ResultBuffers(Mutex<()>);

struct Buffer<'a> {
    bytes: Vec<u8>,
    limit: usize,
    of_listener: &'a Mutex<()>,
    turn: Option<MutexGuard<'a, ()>>,
}

impl ResultBuffers {
    /// Serialises `value` as JSON. Fails with jsonrpsee's error for oversized responses as soon as the output exceeds
    /// `limit` bytes.
    pub(crate) fn write(&self, value: &(impl Serialize + ?Sized), limit: usize) -> Result<Box<RawValue>, RpcError> {
        let mut buffer = Buffer {
            bytes: Vec::with_capacity(128),
            limit,
            of_listener: &self.0,
            turn: None,
        };
        serde_json::to_writer(&mut buffer, value).map_err(|error| {
            if error.is_io() {
                RpcError {
                    data: Some(format!("Exceeded max limit of {limit}")),
                    ..RpcError::new(OVERSIZED_RESPONSE_CODE, OVERSIZED_RESPONSE_MSG)
                }
            } else {
                failed(error)
            }
        })?;
        RawValue::from_string(String::from_utf8(buffer.bytes).map_err(failed)?).map_err(failed)
    }
}

fn failed(error: impl std::fmt::Display) -> RpcError {
    RpcError::new(INTERNAL, format!("serialise the result: {error}"))
}

impl Write for Buffer<'_> {
    fn write(&mut self, more: &[u8]) -> io::Result<usize> {
        let length = self.bytes.len() + more.len();
        if length > self.limit {
            return Err(io::ErrorKind::FileTooLarge.into());
        }
        if length > LONG_BYTES && self.turn.is_none() {
            self.turn = Some(self.of_listener.lock());
            // Untouched pages cost nothing, while each doubling would leave a copy behind.
            self.bytes.reserve_exact(self.limit - self.bytes.len());
        }
        self.bytes.extend_from_slice(more);
        Ok(more.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde::Serializer;

    use super::*;

    /// So many numbers; it notes whether the turn for long results was taken when the last is written.
    struct Numbers<'a>(u64, &'a ResultBuffers, Mutex<bool>);

    impl Serialize for Numbers<'_> {
        fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
            serializer.collect_seq((0..self.0).inspect(|_| *self.2.lock() = self.1.0.is_locked()))
        }
    }

    #[test]
    fn writing_ends_at_the_limit_and_only_long_results_take_turns() {
        let buffers = ResultBuffers::default();
        for (count, is_long, code) in [(10, false, None), (200_000, true, None), (u64::MAX, true, Some(-32008))] {
            let numbers = Numbers(count, &buffers, Mutex::new(false));
            let written = buffers.write(&numbers, 2 * LONG_BYTES);
            assert_eq!((*numbers.2.lock(), written.err().map(|it| it.code)), (is_long, code));
        }
    }
}
