//! Converts ledger data to the RPC backend's types.

use std::sync::Arc;

use althing_ledger::{Ledger, LedgerError, LogQuery, TransactionQuery};
use althing_rpc::backend::{
    AccountProof, BackendError, BlockView, Cancel, HeaderView, ListedTransaction, LogCursor, LogEntry, LogFilter,
    LogPage, LogSearch, MinedReceipt, MinedTransaction, PageEnd, SlotProof, TransactionLocation, TransactionPage,
    TransactionSearch,
};
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Account, Address, B256, Bytes, Part, Receipt, StateError, StateReader, U256};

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

pub(super) fn state_error(error: StateError) -> BackendError {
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
    search: &TransactionSearch,
    cancel: &Cancel,
) -> Result<TransactionPage, BackendError> {
    // A list ends with the oldest block. One that begins below it would be empty, as if there were no such transactions.
    let (height, _) = search.before;
    let oldest = ledger.oldest().receipt;
    if (1..oldest).contains(&height) {
        return Err(error(LedgerError::Pruned {
            part: Part::Receipt,
            height,
            oldest,
        }));
    }
    let query = TransactionQuery {
        account: search.account,
        before: search.before,
        limit: search.limit,
        work: search.work,
    };
    let page = ledger.transactions(&query, || cancel.is_cancelled()).map_err(error)?;
    if cancel.is_cancelled() {
        return Err(BackendError::Cancelled);
    }
    let entry = |entry: althing_ledger::ListedTransaction| ListedTransaction {
        position: entry.position,
        unix_ms: entry.unix_ms,
        recovered: entry.recovered,
        status: entry.status,
        created: entry.created,
    };
    Ok(TransactionPage {
        entries: page.entries.into_iter().map(entry).collect(),
        next: page.next,
        indexed_from: page.indexed_from,
    })
}

pub(super) fn logs(ledger: &Ledger, search: &LogSearch<'_>, cancel: &Cancel) -> Result<LogPage, BackendError> {
    let query = LogQuery {
        from: search.from,
        to: search.to,
        filter: ledger_filter(search.filter),
        limit: search.results,
        work: search.work,
    };
    let page = ledger.logs(&query, || cancel.is_cancelled()).map_err(error)?;
    if cancel.is_cancelled() {
        return Err(BackendError::Cancelled);
    }
    Ok(LogPage {
        entries: page.entries.into_iter().map(log_entry).collect(),
        end: match page.end {
            althing_ledger::PageEnd::Complete => PageEnd::Complete,
            althing_ledger::PageEnd::Full(height) => PageEnd::Full(height),
            althing_ledger::PageEnd::Work(height) => PageEnd::Work(height),
        },
    })
}

/// Reads each receipt at most once, so the work of a block bounds its time.
pub(super) fn block_logs(
    ledger: &Ledger,
    from: LogCursor,
    filter: &LogFilter,
    results: usize,
) -> Result<(Vec<LogEntry>, LogCursor), BackendError> {
    let height = from.height;
    let filter = ledger_filter(filter);
    let view = header(ledger, height)?.ok_or(BackendError::UnknownBlock(height))?;
    let mut entries = Vec::new();
    let mut weight = 0;
    for index in u32::try_from(from.transaction).unwrap_or(u32::MAX)..u32::MAX {
        let Some(stored) = ledger.unchecked_receipt(height, index).map_err(error)? else {
            break;
        };
        let numbered = (stored.first_log_index..).zip(stored.receipt.logs);
        for (log_index, log) in numbered.filter(|(at, log)| *at >= from.log_index && filter.matches(log)) {
            let entry = althing_ledger::LogEntry {
                log,
                height,
                block_hash: view.hash,
                timestamp: view.header.timestamp,
                transaction_hash: stored.transaction_hash,
                transaction_index: index,
                log_index,
            };
            weight += entry.weight();
            if weight > results && !entries.is_empty() {
                let next = LogCursor {
                    height,
                    transaction: index.into(),
                    log_index,
                };
                return Ok((entries, next));
            }
            entries.push(log_entry(entry));
        }
    }
    Ok((entries, LogCursor::at(height + 1)))
}

fn ledger_filter(filter: &LogFilter) -> althing_ledger::LogFilter {
    althing_ledger::LogFilter {
        addresses: filter.addresses.clone(),
        topics: filter.topics.clone(),
    }
}

fn log_entry(entry: althing_ledger::LogEntry) -> LogEntry {
    LogEntry {
        log: entry.log,
        transaction: entry.transaction_hash,
        location: TransactionLocation {
            height: entry.height,
            block_hash: entry.block_hash,
            timestamp: entry.timestamp,
            index: u64::from(entry.transaction_index),
        },
        log_index: entry.log_index,
    }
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
    let proof = ledger.proof(address, slots, height).map_err(error)?;
    let leaf = proof.account;
    let slot = |slot: althing_ledger::SlotProof| SlotProof {
        slot: slot.slot,
        value: slot.value,
        nodes: slot.proof,
    };
    Ok(AccountProof {
        account: Account {
            nonce: leaf.nonce,
            balance: leaf.balance,
            code_hash: leaf.code_hash,
        },
        storage_root: leaf.storage_root,
        nodes: proof.account_proof,
        slots: proof.storage_proof.into_iter().map(slot).collect(),
    })
}
