//! Decodes return values, events and revert reasons, and escapes them for display. This module performs no I/O.

use alloy_dyn_abi::{DynSolType, DynSolValue};
use alloy_json_abi::{Event, JsonAbi, Param};
use alloy_primitives::{Address, B256, Bytes, hex};
use alloy_sol_types::{Panic, Revert, SolError};
use althing_crypto::HashFn;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::{TYPE_VALUES_MAX, count_values, hashes, resolve, selector};
use crate::fisco_console::escape::{plain, quoted};

/// The number of values that the decoder may allocate for each 32-byte word of data. It exceeds 1 because the arrays
/// and tuples around a value need not occupy words of their own.
const VALUES_PER_WORD: usize = 4;

/// An event log in a transaction receipt.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Log {
    pub address: Address,
    pub topics: Vec<B256>,
    pub data: Bytes,
}

/// A decoded value or event in both output formats: one line of escaped text, and JSON.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Shown {
    pub text: String,
    pub json: Value,
}

/// Decodes a function's output as a tuple of `parameters`. Returns `None` if the data does not match them.
pub(crate) fn returned(parameters: &[Param], output: &[u8]) -> Option<Shown> {
    Some(show(&DynSolValue::Tuple(values(parameters, output)?)))
}

pub(super) fn values(parameters: &[Param], data: &[u8]) -> Option<Vec<DynSolValue>> {
    let types = parameters.iter().map(|parameter| resolve(parameter).ok());
    decode(types.collect::<Option<_>>()?, data).filter(|values| values.iter().all(is_in_range))
}

/// Returns whether all numbers in `value` fit their types. An old contract ignores the surplus bits, so it has seen another
/// number than the one that would be shown.
fn is_in_range(value: &DynSolValue) -> bool {
    match value {
        DynSolValue::Uint(number, bits) => number.bit_len() <= *bits,
        DynSolValue::Int(number, bits) => number.bits() as usize <= *bits,
        DynSolValue::Array(items) | DynSolValue::FixedArray(items) | DynSolValue::Tuple(items) => {
            items.iter().all(is_in_range)
        }
        _ => true,
    }
}

/// Decodes a log with the matching event of the ABI, or shows its raw topics and data if none matches. The text names
/// the emitting contract unless that is `called`.
pub(crate) fn event(abi: &JsonAbi, log: &Log, called: Address, hash: HashFn) -> Shown {
    let of_system = super::system::system_contract(log.address)
        .into_iter()
        .flat_map(|it| it.abi.events());
    let decoded = abi
        .events()
        .chain(of_system)
        .find_map(|event| Some((event, event_values(event, log, hash)?)));
    let mut shown = match decoded {
        Some((event, values)) => {
            let names = event.inputs.iter().map(|input| input.name.as_str());
            let fields = names.zip(&values).map(|(name, value)| match name {
                "" => value.text.clone(),
                name => format!("{}: {}", plain(name), value.text),
            });
            let text = format!("{}({})", plain(&event.name), fields.collect::<Vec<_>>().join(", "));
            let values: Value = values.into_iter().map(|value| value.json).collect();
            let json = json!({"address": log.address, "event": event.name, "values": values});
            Shown { text, json }
        }
        None => Shown {
            text: format!("topics {:?}, data {}", log.topics, log.data),
            json: json!(log),
        },
    };
    if log.address != called {
        shown.text += &format!(" from {:#x}", log.address);
    }
    shown
}

/// Decodes a log's indexed and non-indexed values, in the order of the event's parameters. Returns `None` if the log is
/// not an instance of `event`.
pub(super) fn event_values(event: &Event, log: &Log, hash: HashFn) -> Option<Vec<Shown>> {
    let (first, topics) = log.topics.split_first()?;
    let (indexed, body): (Vec<_>, Vec<_>) = event.inputs.iter().partition(|input| input.indexed);
    if event.anonymous || indexed.len() != topics.len() || *first != hash(event.signature().as_bytes()) {
        return None;
    }
    let types = body.into_iter().map(|input| resolve(input).ok());
    let mut body = decode(types.collect::<Option<_>>()?, &log.data)?.into_iter();
    let mut topics = topics.iter();
    let values = event.inputs.iter().map(|input| {
        if !input.indexed {
            return body.next();
        }
        let topic = topics.next()?;
        match resolve(input).ok()? {
            // For an indexed parameter of these types, the topic holds only the hash of the value.
            DynSolType::String
            | DynSolType::Bytes
            | DynSolType::Array(_)
            | DynSolType::FixedArray(..)
            | DynSolType::Tuple(_) => Some(DynSolValue::FixedBytes(*topic, 32)),
            word => word.abi_decode(topic.as_slice()).ok(),
        }
    });
    values.map(|value| value.as_ref().map(show)).collect()
}

/// Describes the revert data of a failed call in one escaped line: an `Error(string)`, a `Panic`, a custom error of
/// `abi`, or else hex. Returns `None` if `output` is empty.
pub(crate) fn reason(abi: &JsonAbi, output: &[u8]) -> Option<String> {
    let decoded = output.split_first_chunk::<4>().and_then(|(found, data)| {
        let is = |signature: &str| hashes().into_iter().any(|hash| selector(hash, signature) == *found);
        if is(Revert::SIGNATURE) {
            return Some(plain(&Revert::abi_decode_raw(data).ok()?.reason));
        }
        if is(Panic::SIGNATURE) {
            return Some(Panic::abi_decode_raw(data).ok()?.to_string());
        }
        let error = abi.errors().find(|error| is(&error.signature()))?;
        Some(plain(&error.name) + &returned(&error.inputs, data)?.text)
    });
    decoded.or_else(|| (!output.is_empty()).then(|| hex::encode_prefixed(output)))
}

/// The remaining budget for decoding untrusted ABI data: how many 32-byte words may still be read, and how many values
/// allocated.
struct Room {
    words: usize,
    values: usize,
}

fn decode(types: Vec<DynSolType>, data: &[u8]) -> Option<Vec<DynSolValue>> {
    let words = data.len().div_ceil(32);
    let values = TYPE_VALUES_MAX + VALUES_PER_WORD * words;
    has_room(types.iter(), data, &mut Room { words, values })?;
    match DynSolType::Tuple(types).abi_decode_params(data).ok()? {
        DynSolValue::Tuple(values) => Some(values),
        _ => None,
    }
}

/// Checks that a sequence of `types` can be decoded from `data` within the budget `left`. Returns the size in bytes of
/// the sequence's head, or `None` if the budget is exceeded or an offset is invalid.
///
/// Without this check, offsets that point to the same bytes could make the decoder expand a few kilobytes into
/// gigabytes.
fn has_room<'a>(types: impl Iterator<Item = &'a DynSolType>, data: &[u8], left: &mut Room) -> Option<usize> {
    let mut head = 0;
    for of in types {
        let here = data.get(head..)?;
        head += if of.is_dynamic() {
            left.words = left.words.checked_sub(1)?;
            value_has_room(of, data.get(length(here)?..)?, left)?;
            32
        } else {
            // No compiler emits types of size zero, and any number of them would fit.
            value_has_room(of, here, left).filter(|size| *size > 0)?
        };
    }
    Some(head)
}

fn value_has_room(of: &DynSolType, data: &[u8], left: &mut Room) -> Option<usize> {
    left.values = left.values.checked_sub(1)?;
    let words = match of {
        DynSolType::Tuple(items) => return has_room(items.iter(), data, left),
        DynSolType::FixedArray(item, count) => return has_room(std::iter::repeat_n(&**item, *count), data, left),
        DynSolType::Array(item) => {
            // The decoder allocates a blank item for each array, also for an empty one.
            left.values = left.values.checked_sub(count_values(item))?;
            has_room(std::iter::repeat_n(&**item, length(data)?), data.get(32..)?, left)?;
            1
        }
        DynSolType::String | DynSolType::Bytes => 1 + length(data)?.div_ceil(32),
        _ => 1,
    };
    left.words = left.words.checked_sub(words)?;
    Some(32)
}

/// Reads the first 32-byte word of `data` as an offset or a length. Returns `None` if the word is missing or overflows
/// `usize`.
fn length(data: &[u8]) -> Option<usize> {
    alloy_primitives::U256::from_be_bytes(*data.first_chunk::<32>()?)
        .try_into()
        .ok()
}

/// Formats a decoded value as text and as JSON. Integers become JSON strings, because many JSON parsers round large
/// numbers.
pub(super) fn show(value: &DynSolValue) -> Shown {
    let word = |text: String| (text.clone(), json!(text));
    let list = |open: char, items: &[DynSolValue], close: char| {
        let (texts, values): (Vec<_>, Vec<_>) = items.iter().map(show).map(|item| (item.text, item.json)).unzip();
        (format!("{open}{}{close}", texts.join(", ")), Value::Array(values))
    };
    let (text, json) = match value {
        DynSolValue::Bool(boolean) => (boolean.to_string(), json!(boolean)),
        DynSolValue::Int(number, _) => word(number.to_string()),
        DynSolValue::Uint(number, _) => word(number.to_string()),
        DynSolValue::Address(address) => word(format!("{address:#x}")),
        DynSolValue::Function(function) => word(hex::encode_prefixed(function)),
        DynSolValue::FixedBytes(bytes, size) => word(hex::encode_prefixed(&bytes[..*size])),
        DynSolValue::Bytes(bytes) => word(hex::encode_prefixed(bytes)),
        DynSolValue::String(text) => (quoted(text), json!(text)),
        DynSolValue::Array(items) | DynSolValue::FixedArray(items) => list('[', items, ']'),
        tuple => list('(', tuple.as_fixed_seq().unwrap_or_default(), ')'),
    };
    Shown { text, json }
}
