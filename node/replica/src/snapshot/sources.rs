//! Reads the items that a joining node asks for from the ledger.

use alloy_rlp::Encodable;
use althing_execution::carried_recovery;
use althing_ledger::{Ledger, LedgerError, SnapshotIndex};
use althing_replication::snapshot::{BLOCKS_MAX, CHANGES_MAX, CHUNKS_MAX, Certified, Change, PAGE_BYTES, WholeBlock};
use althing_types::{B256, Bytes, StateReader};

/// The bytes of an item; none if this ledger does not have it.
pub(super) type Read = Result<Option<Vec<u8>>, LedgerError>;

pub(super) fn offer(ledger: &Ledger, base: u64) -> Read {
    let marking = certified(ledger, base + ledger.genesis().snapshots().delay())?;
    Ok(marking.map(alloy_rlp::encode))
}

pub(super) fn changes(ledger: &Ledger, after: u64) -> Read {
    let encoded = |first| match change(ledger, first) {
        Err(pruned @ LedgerError::Pruned { .. }) => match ledger.sealer_proof(first)? {
            None if first > 1 => Err(pruned),
            proof => Ok(proof),
        },
        read => Ok(read?.map(alloy_rlp::encode)),
    };
    let all = ledger.sealer_changes(after)?.into_iter().map(encoded);
    Ok(Some(fitting(all.filter_map(Result::transpose).take(CHANGES_MAX))?))
}

/// None for the sealers of the genesis.
fn change(ledger: &Ledger, first: u64) -> Result<Option<Change>, LedgerError> {
    let opening = ledger.transaction(first, 0)?.map(|it| it.transaction);
    let (height, sealers, recovery) = match carried_recovery(opening.as_ref()).ok().flatten() {
        Some(recovery) => (first, Bytes::new(), recovery.encode().into()),
        None => {
            let sealers = ledger.sealers(first)?;
            let nodes = sealers.iter().flat_map(|sealers| sealers.as_slice());
            (
                first - 1,
                nodes.flat_map(|node| *node.as_bytes()).collect(),
                Bytes::new(),
            )
        }
    };
    Ok(certified(ledger, height)?.map(|block| Change {
        block,
        sealers,
        recovery,
    }))
}

fn certified(ledger: &Ledger, height: u64) -> Result<Option<Certified>, LedgerError> {
    let stored = ledger.header(height)?.zip(ledger.certificate(height)?);
    Ok(stored.map(|(stored, certificate)| Certified {
        header: stored.header,
        section: stored.section,
        certificate: certificate.encode().into(),
    }))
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
    let whole = |height| {
        let stored = ledger.block(height)?.zip(ledger.receipts(height)?);
        let stored = stored.zip(ledger.certificate(height)?);
        Ok(stored.map(|((stored, receipts), certificate)| {
            alloy_rlp::encode(WholeBlock {
                block: stored.block.encode().into(),
                certificate: certificate.encode().into(),
                receipts: receipts.iter().map(|stored| stored.receipt.clone()).collect(),
            })
        }))
    };
    let heights = (first.max(ledger.oldest().receipt)..=last).rev().take(BLOCKS_MAX);
    Ok(unless_empty(fitting(heights.map(whole).map_while(Result::transpose))?))
}

/// The list of the first encoded element, and of as many more as fit a page. An item of several pages is read once for each, and must
/// come out the same, so only a single element may exceed one.
fn fitting(elements: impl Iterator<Item = Result<Vec<u8>, LedgerError>>) -> Result<Vec<u8>, LedgerError> {
    let mut payload = Vec::new();
    for element in elements {
        let element = element?;
        if !payload.is_empty() && payload.len() + element.len() + u64::MAX.length() > PAGE_BYTES {
            break;
        }
        payload.extend(element);
    }
    let (mut list, payload_length) = (Vec::new(), payload.len());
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
