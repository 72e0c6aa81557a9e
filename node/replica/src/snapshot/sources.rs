//! Reads the items that a joining node asks for from the ledger.

use alloy_rlp::Encodable;
use althing_ledger::{Ledger, LedgerError, SnapshotIndex};
use althing_replication::snapshot::{BLOCKS_MAX, CHANGES_MAX, CHUNKS_MAX, HEADERS_MAX, PAGE_BYTES};
use althing_types::{B256, StateReader};

use crate::block_proof::{certified, encoded_change};
use crate::join::source::whole_block;

/// The result of reading the data that a joining node requested: the encoded bytes, or `None` if this ledger does not
/// have them.
pub(super) type Read = Result<Option<Vec<u8>>, LedgerError>;

pub(super) fn offer(ledger: &Ledger, base: u64) -> Read {
    let committing = ledger.commitment_height(base)?.map(|height| certified(ledger, height));
    Ok(committing.transpose()?.flatten().map(alloy_rlp::encode))
}

pub(super) fn changes(ledger: &Ledger, after: u64) -> Read {
    let all = ledger
        .sealer_changes(after)?
        .into_iter()
        .map(|first| encoded_change(ledger, first));
    Ok(Some(fitting(all.filter_map(Result::transpose).take(CHANGES_MAX))?))
}

pub(super) fn chunks(ledger: &Ledger, index: &SnapshotIndex, first: u64) -> Read {
    let numbers = (0..index.hashes().len()).skip(usize::try_from(first).unwrap_or(usize::MAX));
    let read = numbers
        .take(CHUNKS_MAX)
        .map(|number| ledger.snapshot_chunk(index, number));
    let chunks = read.filter_map(Result::transpose);
    let list = fitting(chunks.map(|chunk| chunk.map(|chunk| alloy_rlp::encode(&chunk[..]))))?;
    Ok(unless_empty(list))
}

pub(super) fn values(ledger: &Ledger, hashes: &[B256]) -> Read {
    let state = ledger.state_latest();
    let found = hashes.iter().map_while(|hash| state.code(hash).ok());
    Ok(unless_empty(fitting(found.map(|value| Ok(alloy_rlp::encode(value))))?))
}

pub(super) fn blocks(ledger: &Ledger, first: u64, last: u64) -> Read {
    let whole = |height| Ok(whole_block(ledger, height)?.map(alloy_rlp::encode));
    let heights = (first.max(ledger.oldest().receipt)..=last).rev().take(BLOCKS_MAX);
    Ok(unless_empty(fitting(heights.map(whole).map_while(Result::transpose))?))
}

pub(super) fn headers(ledger: &Ledger, first: u64, last: u64) -> Read {
    let headers = (first..=last)
        .rev()
        .take(HEADERS_MAX)
        .map(|height| Ok(ledger.header(height)?.map(|it| it.header)));
    Ok(headers
        .collect::<Result<Option<Vec<_>>, LedgerError>>()?
        .map(alloy_rlp::encode))
}

/// Builds an RLP list of the first encoded element and as many more as fit into one response page.
///
/// A response of several pages may be read again for a later page, and must come out the same each time. Only a list with a
/// single element may therefore exceed a page.
fn fitting(elements: impl Iterator<Item = Result<Vec<u8>, LedgerError>>) -> Result<Vec<u8>, LedgerError> {
    let mut payload = Vec::new();
    for element in elements {
        let element = element?;
        if !payload.is_empty() && payload.len() + element.len() + u64::MAX.length() > PAGE_BYTES {
            break;
        }
        payload.extend(element);
    }
    let mut list = Vec::new();
    let payload_length = payload.len();
    alloy_rlp::Header {
        list: true,
        payload_length,
    }
    .encode(&mut list);
    list.extend(payload);
    Ok(list)
}

fn unless_empty(list: Vec<u8>) -> Option<Vec<u8>> {
    Some(list).filter(|list| list[..] != [alloy_rlp::EMPTY_LIST_CODE])
}
