//! Entry points that expose the decoders of peers' and clients' input to the fuzz targets in `fuzz/`.

use std::sync::Arc;

use althing_crypto::{StandardSuite, Suite};
use althing_execution::{SenderError, recover};
use althing_replica::ForkMessage;
use althing_replication::sync::SyncMessage;
use althing_replication::{bundles, compact, gossip, rollback_check, snapshot};
use althing_types::{Header, NodeId, RecoveredTransaction, Transaction};

/// Fuzzes the decoders of the messages for block sync, fork detection and snapshot transfer.
pub fn sync_message(data: &[u8]) {
    let _ = SyncMessage::decode(data);
    let _ = ForkMessage::decode(data);
    let _ = (snapshot::Ask::decode(data), snapshot::Page::decode(data));
    let _ = snapshot::list::<snapshot::Change>(data, snapshot::CHANGES_MAX);
    let _ = snapshot::list::<snapshot::WholeBlock>(data, snapshot::BLOCKS_MAX);
    let _ = snapshot::list::<Header>(data, snapshot::HEADERS_MAX);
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

        fn agency_key(&self, _: &str) -> Result<NodeId, Self::Error> {
            Ok(NodeId::new([1; 64]))
        }
    }
    let mut relay = bundles::Relay::default();
    let _ = relay.receive(
        (NodeId::new([2; 64]), althing_types::AgencyKeyHash([2; 32])),
        data,
        &Credulous,
    );
    relay.tick(0);
    assert!(relay.held().is_empty());
}
