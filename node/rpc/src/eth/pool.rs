//! go-ethereum's `txpool_*` methods, which inspect the transaction pool.

use std::collections::BTreeMap;

use alloy_consensus::Transaction as _;
use althing_types::transaction::Envelope;
use althing_types::{Address, RecoveredTransaction, U256};
use serde::{Serialize, Serializer};

use crate::eth::objects::TransactionObject;
use crate::session::{Answer, Call};
use crate::types::Quantity;

#[derive(Serialize)]
struct Lists<T> {
    pending: T,
    queued: T,
}

/// Handles `txpool_status`: returns the numbers of executable and queued transactions.
pub(super) fn status(call: &Call<'_>) -> Answer {
    let status = call.group()?.pool_status();
    call.answer(&Lists {
        pending: Quantity(status.pending),
        queued: Quantity(status.queued),
    })
}

/// Pooled transactions, grouped by sender and then by nonce, as go-ethereum returns them.
type BySender<T> = BTreeMap<Address, ByNonce<T>>;
type ByNonce<T> = BTreeMap<Number, T>;

/// The key of a pooled transaction among those of its sender: the nonce, or the `randomid` of a FISCO transaction. It
/// is serialised as a decimal string.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Number(U256);

impl Number {
    fn of(recovered: &RecoveredTransaction) -> Self {
        Self(match recovered.transaction.envelope() {
            Envelope::Ethereum(envelope) => U256::from(envelope.nonce()),
            Envelope::Fisco(fisco) => fisco.request.random_id,
        })
    }
}

impl Serialize for Number {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

fn by_sender<'a, T>(list: &'a [RecoveredTransaction], show: fn(&'a RecoveredTransaction) -> T) -> BySender<T> {
    let mut senders = BySender::new();
    for recovered in list {
        senders
            .entry(recovered.sender)
            .or_default()
            .insert(Number::of(recovered), show(recovered));
    }
    senders
}

fn object(recovered: &RecoveredTransaction) -> TransactionObject<'_> {
    TransactionObject::new(recovered, None)
}

/// Handles `txpool_content`: returns the pooled transactions by sender and nonce.
pub(super) fn content(call: &Call<'_>) -> Answer {
    let content = call.group()?.pool_content(None, call.limits().pool_transactions);
    call.answer(&Lists {
        pending: by_sender(&content.pending, object),
        queued: by_sender(&content.queued, object),
    })
}

/// Handles `txpool_contentFrom`: returns the pooled transactions of one sender.
pub(super) fn content_from(call: &Call<'_>) -> Answer {
    let sender: Address = call.arguments.required(0, "address")?;
    let content = call
        .group()?
        .pool_content(Some(&sender), call.limits().pool_transactions);
    let own = |list| by_sender(list, object).remove(&sender).unwrap_or_default();
    call.answer(&Lists {
        pending: own(&content.pending),
        queued: own(&content.queued),
    })
}

/// Handles `txpool_inspect`: returns a one-line summary of each pooled transaction.
pub(super) fn inspect(call: &Call<'_>) -> Answer {
    let content = call.group()?.pool_content(None, call.limits().pool_transactions);
    call.answer(&Lists {
        pending: by_sender(&content.pending, line),
        queued: by_sender(&content.queued, line),
    })
}

fn line(recovered: &RecoveredTransaction) -> String {
    let transaction = &recovered.transaction;
    let to = transaction
        .to()
        .map_or_else(|| "contract creation".to_owned(), |to| to.to_checksum(None));
    let value = transaction.value();
    let (gas, price) = match transaction.envelope() {
        Envelope::Ethereum(envelope) => (U256::from(envelope.gas_limit()), U256::from(envelope.max_fee_per_gas())),
        Envelope::Fisco(fisco) => (fisco.request.gas, fisco.request.gas_price),
    };
    format!("{to}: {value} wei + {gas} gas × {price} wei")
}
