//! Fuzzes the readers of a ledger backup. A fuzzer cannot forge an authentication tag, so the input is plaintext, which
//! this module encrypts and stores in memory.

use althing_crypto::Suite;
use althing_replica::join::Source;
use althing_replication::snapshot::Change;

use super::archive::{Archive, Index, Name};
use super::series::Series;

/// The number of parts that are stored, and the number of parts with blocks that are read.
const PARTS_MAX: usize = 8;

/// Reads `data` as a compressed index, and then as a whole backup: one line with the index, followed by the parts,
/// each of which is an RLP list.
pub(crate) fn read(suite: &dyn Suite, data: &[u8]) -> anyhow::Result<()> {
    let archive = Archive::in_memory(suite)?;
    let name = |number| Name { series: 1, number };
    archive.put_packed_index(name(0), data)?;
    let _ = archive.index(name(0));

    let (line, parts) = data.split_at(data.iter().position(|byte| *byte == b'\n').unwrap_or(data.len()));
    // The same index serves as that of the full backup and of an incremental one, which has the rest as inline blocks.
    for (number, plain) in [(0, line), (1, data)] {
        archive.put_packed_index(name(number), &lz4_flex::block::compress_prepend_size(plain))?;
    }
    if let Ok(series) = Series::open(&archive, name(1)) {
        let _ = series.block(*series.heights().end());
    }
    let series = Series::open(&archive, name(0))?;
    let index = &series.full;
    let encoded = serde_json::to_vec(index)?;
    assert_eq!(serde_json::from_slice::<Index>(&encoded).ok().as_ref(), Some(index));
    put_parts(&archive, index, parts.get(1..).unwrap_or_default())?;

    let (first, last) = series.heights().into_inner();
    let _ = (series.has_parts_up_to(last), super::date(index.taken_ms));
    for height in index.block_parts.iter().take(PARTS_MAX).chain([&first, &last]) {
        let _ = series.block(*height);
    }
    let _ = series.changes(&mut |change| {
        let _ = alloy_rlp::decode_exact::<Change>(&change);
        Ok(())
    });
    let _ = series.chunks(*series.states().end(), &mut |_| Ok(()));
    let _ = series.values(&mut std::iter::empty(), &mut |_, _| Ok(()));
    Ok(())
}

/// Stores each RLP list in `rest` as a part of the backup `index`. Whatever is no list becomes the last part.
fn put_parts(archive: &Archive, index: &Index, mut rest: &[u8]) -> anyhow::Result<()> {
    let mut written = Index {
        parts: 0,
        bytes: 0,
        ..index.clone()
    };
    while !rest.is_empty() && written.parts < PARTS_MAX as u64 {
        let start = rest;
        if alloy_rlp::Header::decode_bytes(&mut rest, true).is_err() {
            rest = &[];
        }
        archive.add_part(&mut written, &start[..start.len() - rest.len()])?;
    }
    Ok(())
}
