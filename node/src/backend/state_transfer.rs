//! Exports a group's state, and keeps clients from reading a state whose genesis snapshot is not wholly loaded.

use althing_execution::genesis_snapshot::{Progress, export_account, export_slot};
use althing_execution::{CHAIN_GOVERNANCE, CONSENSUS, GOVERNANCE, SYSTEM_CONFIG, governance};
use althing_ledger::{Ledger, StateItem};
use althing_rpc::backend::BackendError;
use althing_types::Address;
use althing_types::state_transfer::ExportPage;

use super::reads;

/// The number of accounts or slots that are read for one page of an export.
const PAGE_ITEMS: usize = 4_096;
/// The size of the entries in bytes after which a page ends.
const PAGE_BYTES: usize = 512 << 10;

/// Fails if the state after block `height` has only a part of the genesis snapshot, so that a read of `address` could be wrong.
/// `None` stands for any address. The contracts that govern the group can always be read.
pub(super) fn require_loaded(ledger: &Ledger, address: Option<Address>, height: u64) -> Result<(), BackendError> {
    let is_governance =
        address.is_some_and(|it| [GOVERNANCE, CHAIN_GOVERNANCE, CONSENSUS, SYSTEM_CONFIG].contains(&it));
    if ledger.genesis().snapshot.is_none() || is_governance {
        return Ok(());
    }
    let progress = Progress::of(&ledger.state_at(height).map_err(reads::error)?).map_err(reads::state_error)?;
    if progress.is_complete() {
        return Ok(());
    }
    let now = Progress::of(&ledger.state_latest()).map_err(reads::state_error)?;
    Err(if now.is_complete() {
        BackendError::Unsupported(format!(
            "missing state: at block {height}, the group was still loading the snapshot that its genesis names; ask for a later block"
        ))
    } else {
        BackendError::NotReady(now.to_string())
    })
}

/// Returns the page of the state after block `height` that begins at `cursor`. An empty cursor selects the first page.
pub(super) fn export(ledger: &Ledger, height: u64, cursor: &[u8]) -> Result<ExportPage, BackendError> {
    require_loaded(ledger, None, height)?;
    let state = ledger.state_at(height).map_err(reads::error)?;
    let header = reads::header(ledger, height)?.ok_or(BackendError::UnknownBlock(height))?;
    let page = ledger.state_page(height, cursor, PAGE_ITEMS).map_err(reads::error)?;
    let mut next = page.next;
    let mut encoded = Vec::new();
    for item in page.items {
        if encoded.len() >= PAGE_BYTES {
            next = Some(item.cursor());
            break;
        }
        let entries = match item {
            StateItem::Account(address, account) => export_account(&state, address, &account),
            StateItem::Slot(address, slot, value) => export_slot(&state, address, slot, value),
        };
        for entry in entries.map_err(reads::state_error)? {
            encoded.extend(entry.encode());
        }
    }
    let governance = cursor.is_empty().then(|| governance(&state)).transpose();
    let governance = governance.map_err(reads::state_error)?.flatten();
    // Without a committee, only the genesis can have switched extensions on.
    let extensions = governance
        .as_ref()
        .map_or_else(|| &ledger.genesis().extensions, |it| it.extensions());
    Ok(ExportPage {
        extensions: extensions
            .active()
            .filter(|_| cursor.is_empty())
            .map(Into::into)
            .collect(),
        block_hash: header.hash,
        entries: encoded.into(),
        next: next.map(Into::into),
        frozen: governance.iter().flat_map(|it| it.frozen()).copied().collect(),
    })
}
