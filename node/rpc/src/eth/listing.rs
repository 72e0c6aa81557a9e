//! `althing_getTransactions`: the newest transactions of the group or of one account, in pages.

use althing_types::query::{ListedTransaction, TransactionQuery};
use althing_types::{Address, B256, Bytes, U256};
use serde::{Deserialize, Serialize};

use crate::error::RpcError;
use crate::session::{Answer, Call};
use crate::types::Quantity;

const LIMIT_DEFAULT: usize = 50;
const LIMIT_MAX: usize = 100;

#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields)]
struct Query {
    account: Option<Address>,
    before: Option<Position>,
    limit: Option<usize>,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
struct Position {
    block_number: Quantity,
    transaction_index: Quantity,
}

impl From<(u64, u32)> for Position {
    fn from((height, index): (u64, u32)) -> Self {
        Self {
            block_number: Quantity(height),
            transaction_index: Quantity(index.into()),
        }
    }
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PageObject {
    transactions: Vec<Summary>,
    next: Option<Position>,
    indexed_from: Option<Quantity>,
}

/// One entry in the result of `althing_getTransactions`. It omits the input and the logs, so that its size is bounded.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Summary {
    hash: B256,
    #[serde(flatten)]
    position: Position,
    timestamp_ms: Quantity,
    from: Address,
    to: Option<Address>,
    contract_address: Option<Address>,
    value: U256,
    selector: Bytes,
    input_bytes: Quantity,
    authorizations: Quantity,
    gas_used: Quantity,
    fisco_status: Quantity,
}

fn summary(listed: &ListedTransaction) -> Summary {
    let transaction = &listed.recovered.transaction;
    Summary {
        hash: transaction.hash(),
        position: listed.position.into(),
        timestamp_ms: Quantity(listed.unix_ms),
        from: listed.recovered.sender,
        to: transaction.to(),
        contract_address: listed.created,
        value: transaction.value(),
        selector: transaction.input().iter().take(4).collect(),
        input_bytes: Quantity(transaction.input().len() as u64),
        authorizations: Quantity(transaction.authorizations().len() as u64),
        gas_used: Quantity(listed.gas_used),
        fisco_status: Quantity(listed.status.into()),
    }
}

pub(super) fn transactions(call: &Call<'_>) -> Answer {
    let query: Query = call.arguments.optional(0, "query")?.unwrap_or_default();
    let limit = query.limit.unwrap_or(LIMIT_DEFAULT);
    if !(1..=LIMIT_MAX).contains(&limit) {
        return Err(RpcError::invalid(format!(
            "invalid argument 0 (query): limit is {limit}; accepted: 1 to {LIMIT_MAX}"
        )));
    }
    let before = query.before.map_or((u64::MAX, 0), |before| {
        let index = u32::try_from(before.transaction_index.0).unwrap_or(u32::MAX);
        (before.block_number.0, index)
    });
    let search = TransactionQuery {
        account: query.account,
        before,
        limit,
        work: call.limits().log_work,
    };
    let page = call.group()?.transactions(&search, &call.cancel)?;
    call.answer(&PageObject {
        transactions: page.entries.iter().map(summary).collect(),
        next: page.next.map(Position::from),
        indexed_from: page.indexed_from.map(Quantity),
    })
}
