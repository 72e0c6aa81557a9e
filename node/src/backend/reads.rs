//! Converts ledger data to the RPC backend's types.

use std::sync::Arc;

use althing_ledger::{Ledger, LedgerError};
use althing_proof::BlockProof;
use althing_replica::NoProof;
use althing_rpc::backend::{BackendError, BlockView, Cancel, HeaderView, LogCursor, MinedReceipt, MinedTransaction};
use althing_types::query::{
    AccountProof, LogEntry, LogFilter, LogPage, LogQuery, TransactionLocation, TransactionPage, TransactionQuery,
};
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Address, B256, Bytes, Part, Receipt, StateReader, U256, json_size};

pub(super) fn error(error: LedgerError) -> BackendError {
    match error {
        LedgerError::NoTrie => BackendError::Unsupported(error.to_string()),
        LedgerError::Future { found, .. } => BackendError::UnknownBlock(found),
        LedgerError::Pruned { part, height, oldest } => BackendError::Pruned {
            part,
            holders: Vec::new(),
            height,
            oldest,
        },
        other => BackendError::Internal(other.to_string()),
    }
}

pub(super) fn state_error(error: impl std::error::Error) -> BackendError {
    BackendError::Internal(error.to_string())
}

pub(super) fn header(ledger: &Ledger, height: u64) -> Result<Option<HeaderView>, BackendError> {
    let stored = ledger.header(height).map_err(error)?;
    Ok(stored.map(|stored| HeaderView {
        hash: stored.hash,
        header: stored.header,
        section: stored.section,
        transactions: stored.transactions.into(),
    }))
}

pub(super) fn block(ledger: &Ledger, height: u64) -> Result<Option<BlockView>, BackendError> {
    let stored = ledger.block(height).map_err(error)?;
    Ok(stored.map(|stored| BlockView {
        hash: stored.hash,
        block: Arc::clone(&stored.block),
        senders: Arc::new(stored.senders.clone()),
    }))
}

pub(super) fn block_proof(ledger: &Ledger, height: u64, after: u64) -> Result<BlockProof, BackendError> {
    althing_replica::block_proof(ledger, height, after).map_err(|why| match why {
        NoProof::Ledger(failure) => error(failure),
        NoProof::Raft | NoProof::TooManyChanges | NoProof::NotCertified(_) => {
            BackendError::Unsupported(why.to_string())
        }
        NoProof::Damaged(_) => BackendError::Internal(why.to_string()),
    })
}

pub(super) fn receipts(ledger: &Ledger, height: u64) -> Result<Option<Arc<Vec<Receipt>>>, BackendError> {
    let stored = ledger.receipts(height).map_err(error)?;
    Ok(stored.map(|stored| Arc::new(stored.iter().map(|stored| stored.receipt.clone()).collect())))
}

pub(super) fn transaction(ledger: &Ledger, hash: &B256) -> Result<Option<MinedTransaction>, BackendError> {
    let Some((height, index)) = ledger.transaction_position(hash).map_err(error)? else {
        return Ok(None);
    };
    let recovered = ledger.transaction(height, index).map_err(error)?;
    let header = ledger.header(height).map_err(error)?;
    Ok(recovered.zip(header).map(|(recovered, header)| MinedTransaction {
        recovered,
        location: TransactionLocation {
            height,
            block_hash: header.hash,
            timestamp: header.header.timestamp,
            index: u64::from(index),
        },
    }))
}

pub(super) fn receipt(ledger: &Ledger, hash: &B256) -> Result<Option<MinedReceipt>, BackendError> {
    let Some(mined) = transaction(ledger, hash)? else {
        return Ok(None);
    };
    let TransactionLocation { height, index, .. } = mined.location;
    let index = u32::try_from(index).map_err(|_| BackendError::UnknownBlock(height))?;
    let stored = ledger.receipt(height, index).map_err(error)?;
    Ok(stored.map(|stored| MinedReceipt {
        mined,
        receipt: stored.receipt,
        first_log_index: stored.first_log_index,
    }))
}

pub(super) fn transactions(
    ledger: &Ledger,
    query: &TransactionQuery,
    cancel: &Cancel,
) -> Result<TransactionPage, BackendError> {
    // A listing ends at the oldest available block. One that starts below it would be empty, as if there were no such
    // transactions.
    let (height, _) = query.before;
    let oldest = ledger.oldest().receipt;
    if (ledger.genesis().first_sealed()..oldest).contains(&height) {
        return Err(error(LedgerError::Pruned {
            part: Part::Receipt,
            height,
            oldest,
        }));
    }
    let page = ledger.transactions(query, || cancel.is_cancelled()).map_err(error)?;
    if cancel.is_cancelled() {
        return Err(BackendError::Cancelled);
    }
    Ok(page)
}

pub(super) fn logs(ledger: &Ledger, query: &LogQuery, cancel: &Cancel) -> Result<LogPage, BackendError> {
    let page = ledger.logs(query, || cancel.is_cancelled()).map_err(error)?;
    if cancel.is_cancelled() {
        return Err(BackendError::Cancelled);
    }
    Ok(page)
}

/// Returns the matching logs of one block from the cursor `from` on, up to `bytes_max` in JSON, and the cursor
/// at which to continue. Each receipt is read at most once, so the block's own limits bound the time.
pub(super) fn block_logs(
    ledger: &Ledger,
    from: LogCursor,
    filter: &LogFilter,
    bytes_max: usize,
) -> Result<(Vec<LogEntry>, LogCursor), BackendError> {
    let height = from.height;

    let view = header(ledger, height)?.ok_or(BackendError::UnknownBlock(height))?;
    let mut entries = Vec::new();
    let mut bytes = 0;
    for index in u32::try_from(from.transaction).unwrap_or(u32::MAX)..u32::MAX {
        let Some(stored) = ledger.unchecked_receipt(height, index).map_err(error)? else {
            break;
        };
        let numbered = (stored.first_log_index..).zip(stored.receipt.logs);
        for (log_index, log) in numbered.filter(|(at, log)| *at >= from.log_index && filter.matches(log)) {
            let entry = LogEntry {
                log,
                transaction: stored.transaction_hash,
                location: TransactionLocation {
                    height,
                    block_hash: view.hash,
                    timestamp: view.header.timestamp,
                    index: index.into(),
                },
                log_index,
            };
            bytes += json_size::event(&entry.log);
            if bytes > bytes_max && !entries.is_empty() {
                let next = LogCursor {
                    height,
                    transaction: index.into(),
                    log_index,
                };
                return Ok((entries, next));
            }
            entries.push(entry);
        }
    }
    Ok((entries, LogCursor::at(height + 1)))
}

pub(super) fn code(ledger: &Ledger, address: &Address, height: u64) -> Result<Bytes, BackendError> {
    let state = ledger.state_at(height).map_err(error)?;
    match state.account(address).map_err(state_error)? {
        Some(account) if account.code_hash != EMPTY_CODE_HASH => state.code(&account.code_hash).map_err(state_error),
        _ => Ok(Bytes::new()),
    }
}

pub(super) fn proof(
    ledger: &Ledger,
    address: &Address,
    slots: &[U256],
    height: u64,
) -> Result<AccountProof, BackendError> {
    ledger.proof(address, slots, height).map_err(error)
}
