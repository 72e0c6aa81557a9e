//! The columns of exported transactions and events. Amounts are decimal strings, because they exceed what JSON's numbers
//! and spreadsheets hold exactly.

use althing_cli::fisco_console::decoding::{Decoded, TokenStandard};
use serde_json::{Map, Value, json};

use crate::explorer::known::Known;
use crate::explorer::view::moment;
use crate::ledger::chain::{Position, Summary};
use crate::ledger::logs::Entry;

pub(super) const TRANSACTION_COLUMNS: [&str; 13] = [
    "time",
    "block",
    "index",
    "transaction",
    "from",
    "to",
    "created",
    "value",
    "selector",
    "function",
    "succeeded",
    "fiscoStatus",
    "abiRegisteredBy",
];
pub(super) const EVENT_COLUMNS: [&str; 14] = [
    "time",
    "block",
    "index",
    "transaction",
    "contract",
    "event",
    "from",
    "to",
    "value",
    "tokenId",
    "arguments",
    "topics",
    "data",
    "abiRegisteredBy",
];

/// The maximum size of an event's data that is decoded. An ABI from the chain can expand small data a great deal, and the
/// column `data` has all of it anyway.
const DECODED_BYTES_MAX: usize = 16 << 10;

/// One row of an export, with a value for each column.
pub(super) struct Row {
    pub position: Position,
    pub values: Vec<Value>,
}

pub(super) fn of_transaction(known: &Known, transaction: &Summary) -> Row {
    let mut interfaces = known.interfaces(transaction.to);
    let function = transaction
        .to
        .and_then(|_| interfaces.find_map(|it| it.function_name(&transaction.selector)));
    let position = transaction.position;
    let values: [Value; TRANSACTION_COLUMNS.len()] = [
        json!(format!("{:.3}", moment(transaction.timestamp_ms))),
        json!(position.height),
        json!(position.index),
        json!(transaction.hash),
        json!(transaction.from),
        json!(transaction.to),
        json!(transaction.contract_address),
        json!(transaction.value.to_string()),
        json!(transaction.to.map(|_| &transaction.selector)),
        json!(function),
        json!(transaction.fisco_status == 0),
        json!(transaction.fisco_status),
        json!(transaction.to.and_then(|to| known.registrar(to))),
    ];
    let values = values.into();
    Row { position, values }
}

pub(super) fn of_event(known: &Known, entry: &Entry) -> Row {
    let log = &entry.log;
    let decoded = Some(log)
        .filter(|log| log.data.len() <= DECODED_BYTES_MAX)
        .and_then(|log| known.event(log));
    // The standard's ABI gives the columns of a transfer, whatever the contract's own ABI calls its parameters.
    let transfer = TokenStandard::ALL.into_iter().find_map(|standard| {
        let event = standard.interface().event(log)?;
        standard.transfer_events().contains(&&*event.name).then_some(event)
    });
    let field = |names: &[&str]| {
        let mut fields = transfer.iter().flat_map(|event| &event.fields);
        json!(fields.find(|it| names.contains(&&*it.name)).map(|it| &it.value))
    };
    let position = entry.position();
    let values: [Value; EVENT_COLUMNS.len()] = [
        json!(moment(entry.block_timestamp.saturating_mul(1_000))),
        json!(position.height),
        json!(position.index),
        json!(entry.transaction_hash),
        json!(log.address),
        json!(decoded.as_ref().map(|event| &event.name)),
        field(&["from"]),
        field(&["to"]),
        field(&["value", "values"]),
        field(&["tokenId", "id", "ids"]),
        json!(decoded.map(arguments)),
        json!(log.topics),
        json!(log.data),
        json!(known.registrar(log.address)),
    ];
    let values = values.into();
    Row { position, values }
}

/// Returns an event's parameters by name. A parameter without a name has its position instead.
fn arguments(event: Decoded) -> Map<String, Value> {
    let fields = event.fields.into_iter().enumerate();
    fields
        .map(|(index, it)| (if it.name.is_empty() { index.to_string() } else { it.name }, it.value))
        .collect()
}
