//! Entry points that expose the decoders of peers' and clients' input, and of backups, to the fuzz targets in `fuzz/`.

use std::path::Path;
use std::sync::{Arc, LazyLock};

use althing_crypto::{StandardSuite, Suite};
use althing_execution::{SenderError, genesis_changes, recover};
use althing_ledger::storage::InMemory;
use althing_ledger::{Ledger, OpenOptions};
use althing_replica::ForkMessage;
use althing_replication::sync::SyncMessage;
use althing_replication::{bundles, compact, gossip, rollback_check, snapshot};
use althing_types::genesis::genesis_hash;
use althing_types::key_backup::KeyBackupId;
use althing_types::{AgencyKeyHash, Genesis, GroupId, Header, NodeId, RecoveredTransaction, SealerSet, Transaction};

/// Fuzzes the decoders of the messages for block sync, fork detection and snapshot transfer.
pub fn sync_message(data: &[u8]) {
    let _ = SyncMessage::decode(data);
    let _ = ForkMessage::decode(data);
    let _ = (snapshot::Ask::decode(data), snapshot::Page::decode(data));
    let _ = snapshot::list::<snapshot::Change>(data, snapshot::CHANGES_MAX);
    let _ = snapshot::list::<snapshot::WholeBlock>(data, snapshot::BLOCKS_MAX);
    let _ = snapshot::list::<Header>(data, snapshot::HEADERS_MAX);
}

/// Fuzzes the checks that a joining node applies to the parts of a peer's snapshot.
pub fn snapshot_answer(data: &[u8]) {
    static ORIGIN: LazyLock<Ledger> = LazyLock::new(new_ledger);
    althing_replica::fuzzing::snapshot(&ORIGIN, data);
}

/// Creates a ledger in memory with only block 0. The seeds in `fuzz/corpus/snapshot` depend on its chain id, its sealer
/// and its snapshot interval.
fn new_ledger() -> Ledger {
    let sealer = NodeId::new([1; 64]);
    let group = GroupId::try_from(1_u32).expect("1 is a group id");
    let mut genesis =
        Genesis::with_defaults(20_260, group, SealerSet::new(vec![sealer])).expect("the chain id is small");
    genesis.snapshot_interval = 10;
    let changes = genesis_changes(&genesis, genesis_hash(&genesis, StandardSuite.hash_fn()));
    let options = OpenOptions {
        hashes_in_background: false,
        ..OpenOptions::default()
    };
    let storage = Arc::new(InMemory::new());
    let suite = Arc::new(StandardSuite);
    let opened = Ledger::open_storage(storage, Path::new("memory"), &genesis, &changes, sealer, suite, options);
    opened.expect("a ledger can be created in memory").ledger
}

/// Fuzzes the readers of a ledger backup, of the file `disk.key`, and of the names of key backups.
pub fn backup(data: &[u8]) {
    let _ = crate::backup::fuzzing::read(&StandardSuite, data);
    let text = String::from_utf8_lossy(data);
    let _ = crate::encryption::unwrap_with_fixed_key(&StandardSuite, text.trim());
    let _ = KeyBackupId::parse(&text);
}

/// Fuzzes the decoders of compact consensus messages, and of the messages that detect a rolled-back vote log.
pub fn compact_message(data: &[u8]) {
    let _ = compact::Message::decode(data);
    let _ = rollback_check::Message::decode(data);
}

/// Fuzzes the decoders of gossiped transactions and transaction hashes.
pub fn transactions(data: &[u8]) {
    let _ = gossip::decode(data);
    let _ = gossip::decode_hashes(data);
}

/// Recovers the signer of a transaction.
pub fn sender(suite: &dyn Suite, transaction: Transaction) -> Result<RecoveredTransaction, SenderError> {
    recover(suite, 1, Arc::new(transaction))
}

/// Fuzzes the relay of agencies' signed public data (bundles) with one message from a peer. Every certificate is
/// accepted, so that the input reaches the signature check.
pub fn bundle_message(data: &[u8]) {
    struct Credulous;
    impl bundles::Certifier for Credulous {
        type Error = std::convert::Infallible;

        fn suite(&self) -> &dyn Suite {
            &StandardSuite
        }

        fn agency_key(&self, _: &str) -> Result<(NodeId, AgencyKeyHash), Self::Error> {
            Ok((NodeId::new([1; 64]), AgencyKeyHash([1; 32])))
        }
    }
    let mut relay = bundles::Relay::default();
    let _ = relay.receive((NodeId::new([2; 64]), AgencyKeyHash([2; 32])), data, &Credulous);
    relay.tick(0);
    assert!(relay.held().is_empty());
}
