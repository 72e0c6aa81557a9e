//! The searches for events and transactions of the chain in memory. Each block costs one read.

use alloy_primitives::{B256, Log};
use althing_rpc::backend::{GroupBackend, LogCursor};
use althing_types::json_size;
use althing_types::query::{
    ListedTransaction, LogEntry, LogFilter, LogPage, LogQuery, PageEnd, TransactionLocation, TransactionPage,
    TransactionQuery,
};

pub(crate) fn scan(group: &dyn GroupBackend, search: &LogQuery) -> LogPage {
    let mut entries = Vec::new();
    for height in search.from..=search.to {
        let found = block_logs(group, height, &search.filter);
        let end = if height - search.from > search.work {
            PageEnd::Work(height)
        } else if bytes(&entries) + bytes(&found) > search.bytes_max {
            PageEnd::Full(height)
        } else {
            entries.extend(found);
            continue;
        };
        return LogPage { entries, end };
    }
    let end = PageEnd::Complete;
    LogPage { entries, end }
}

pub(crate) fn part(
    group: &dyn GroupBackend,
    from: LogCursor,
    filter: &LogFilter,
    bytes_max: usize,
) -> (Vec<LogEntry>, LogCursor) {
    let mut entries = block_logs(group, from.height, filter);
    entries.retain(|entry| entry.log_index >= from.log_index);
    let results = (2..=entries.len())
        .take_while(|count| bytes(&entries[..*count]) <= bytes_max)
        .count()
        + 1;
    let end = LogCursor::at(from.height + 1);
    let next = entries.get(results).map_or(end, |entry| LogCursor {
        height: from.height,
        transaction: entry.location.index,
        log_index: entry.log_index,
    });
    entries.truncate(results);
    (entries, next)
}

fn bytes(entries: &[LogEntry]) -> usize {
    entries.iter().map(|entry| json_size::event(&entry.log)).sum()
}

fn block_logs(group: &dyn GroupBackend, height: u64, filter: &LogFilter) -> Vec<LogEntry> {
    let view = group.block(height).unwrap().unwrap();
    let receipts = group.receipts(height).unwrap().unwrap();
    let logs = receipts.iter().enumerate();
    let logs = logs.flat_map(|(index, receipt)| receipt.logs.iter().map(move |log| (index, log)));
    let entries = logs.zip(0..).map(|((index, log), log_index)| LogEntry {
        log: log.clone(),
        transaction: view.block.transactions[index].hash(),
        location: TransactionLocation {
            height,
            block_hash: view.hash,
            timestamp: view.block.header.timestamp,
            index: index as u64,
        },
        log_index,
    });
    entries.filter(|entry| passes(filter, &entry.log)).collect()
}

fn passes(filter: &LogFilter, log: &Log) -> bool {
    let has = |(any, topic): (&Vec<B256>, &B256)| any.is_empty() || any.contains(topic);
    (filter.addresses.is_empty() || filter.addresses.contains(&log.address))
        && filter.topics.len() <= log.topics().len()
        && filter.topics.iter().zip(log.topics()).all(has)
}

/// Reads every block, as a node without the index of accounts does.
pub(crate) fn transactions(group: &dyn GroupBackend, search: &TransactionQuery) -> TransactionPage {
    let mut entries = Vec::new();
    for height in 0..=group.head().height {
        let view = group.block(height).unwrap().unwrap();
        for (index, transaction) in (0..).zip(&view.block.transactions) {
            let found = group.receipt(&transaction.hash()).unwrap().unwrap();
            let recovered = found.mined.recovered;
            let created = found.receipt.contract_address();
            let accounts = [Some(recovered.sender), transaction.to(), created];
            if (height, index) < search.before && (search.account.is_none() || accounts.contains(&search.account)) {
                entries.push(ListedTransaction {
                    position: (height, index),
                    unix_ms: view.block.section.unix_ms,
                    recovered,
                    status: found.receipt.status,
                    gas_used: found.receipt.gas_used,
                    created,
                });
            }
        }
    }
    entries.reverse();
    let next = (entries.len() > search.limit).then(|| entries[search.limit - 1].position);
    entries.truncate(search.limit);
    TransactionPage {
        entries,
        next,
        indexed_from: None,
    }
}
