//! The frames in `tests/recorded`, which every later build must read (docs/guides/upgrade.md). A file's name is its module and kind.

use std::fs;
use std::path::{Path, PathBuf};

use althing_consensus::{BlockSummary, Domains, Limits, RecoveredHeight, open_envelope, protocol_of};
use althing_crypto::{StandardSuite, Suite};
use althing_replica::ForkMessage;
use althing_replication::sync::SyncMessage;
use althing_replication::{bundles, compact, gossip, rollback_check, snapshot};
use althing_types::genesis::ConsensusKind;
use althing_types::recovery::parse_recovery;
use althing_types::{B256, Block, Bytes, Header, Transaction};
use anyhow::{anyhow, bail, ensure};

fn entries(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path())
}

/// Also verifies the signatures, so that a change of what is signed shows.
fn consensus(folder: &Path, payload: &[u8]) -> anyhow::Result<()> {
    let (envelope, payload) = &open_envelope(&Bytes::copy_from_slice(payload));
    if compact::Message::decode(payload)?.is_some() || rollback_check::Message::decode(payload)?.is_some() {
        return Ok(());
    }
    let hash = StandardSuite.hash_fn();
    let describe = |bytes: &Bytes| {
        let block = Block::decode(bytes, hash).ok()?;
        Some(BlockSummary {
            height: block.height(),
            parent: block.header.parent_hash,
            hash: block.hash(hash),
            unix_ms: block.section.unix_ms,
        })
    };
    let protocol = protocol_of(if folder.ends_with("raft") {
        ConsensusKind::Raft
    } else {
        ConsensusKind::Pbft
    });
    let genesis = B256::from_slice(&fs::read(folder.join("genesis"))?);
    let recovery = parse_recovery("recovery", &fs::read_to_string(folder.join("recovery"))?)?;
    let recovered = RecoveredHeight {
        height: recovery.recovered_height(),
        digest: recovery.digest(hash),
    };
    let domains = Domains::new(genesis, Some(recovered));
    let message = protocol.read_message(payload, Limits { block_bytes: 1 << 20 });
    let verified = message.and_then(|it| it.verify(*envelope, &describe, &StandardSuite, domains));
    verified.map(drop).map_err(|refusal| anyhow!("{refusal:?}"))
}

fn read(folder: &Path, (module, kind): (&str, &str), payload: &[u8]) -> anyhow::Result<()> {
    let hash = StandardSuite.hash_fn();
    match (module, payload) {
        ("8", _) => consensus(folder, payload)?,
        ("9", _) => {
            let message = SyncMessage::decode(payload)?;
            ensure!(message.encode() == *payload, "it is written differently");
            if let SyncMessage::Blocks(blocks) = message {
                for synced in blocks {
                    ensure!(Block::decode(&synced.block, hash)?.height() == synced.certificate.height);
                }
            }
        }
        ("10", [0 | 1, ..]) => ensure!(!gossip::decode_hashes(payload)?.is_empty()),
        ("10", _) => {
            for raw in gossip::decode(payload)?
                .batches
                .into_iter()
                .flat_map(|it| it.transactions)
            {
                Transaction::decode(raw, hash)?;
            }
        }
        ("11", _) => drop(ForkMessage::decode(payload)?),
        ("12", _) => ensure!(snapshot::Ask::decode(payload)?.encode() == *payload),
        ("13", _) => {
            let item = snapshot::Page::decode(payload)?.bytes;
            match kind {
                "00" => drop(alloy_rlp::decode_exact::<snapshot::Certified>(&item)?),
                "01" => drop(snapshot::list::<snapshot::Change>(&item, snapshot::CHANGES_MAX)?),
                "02" => ensure!(item.len().is_multiple_of(32)),
                "05" => drop(snapshot::list::<snapshot::WholeBlock>(&item, snapshot::BLOCKS_MAX)?),
                "06" => drop(snapshot::list::<Header>(&item, snapshot::HEADERS_MAX)?),
                _ => drop(snapshot::list::<Bytes>(&item, snapshot::VALUES_MAX)?),
            }
        }
        ("bundles", _) => drop(bundles::Message::decode(payload).map_err(|it| anyhow!("{it:?}"))?),
        // The crate that has its decoder reads it.
        ("amop" | "certificates", _) => {}
        _ => bail!("no decoder is named for its module"),
    }
    Ok(())
}

#[test]
fn recorded_frames_of_every_peer_protocol_are_read() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded/frames");
    let mut count = 0;
    for folder in entries(&root).flat_map(|it| entries(&it)).filter(|it| it.is_dir()) {
        for file in entries(&folder) {
            if let Some(name) = file.file_name().unwrap().to_str().unwrap().split_once('-') {
                let outcome = read(&folder, name, &fs::read(&file).unwrap());
                assert!(outcome.is_ok(), "{}: {outcome:?}", file.display());
                count += 1;
            }
        }
    }
    assert!(count >= 56, "{count}");
}
