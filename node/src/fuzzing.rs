//! The decoders of bytes from members and clients, for the fuzzer (`fuzz/`) alone.

use std::sync::Arc;

use althing_crypto::{StandardSuite, Suite};
use althing_execution::{SenderError, recover};
use althing_replica::ForkMessage;
use althing_replication::sync::SyncMessage;
use althing_replication::{bundles, compact, gossip, rollback_check, snapshot};
use althing_types::{Header, NodeId, RecoveredTransaction, Transaction};

/// Statuses, block requests, blocks, the search for a fork, and the parts of a snapshot.
pub fn sync_message(data: &[u8]) {
    let _ = SyncMessage::decode(data);
    let _ = ForkMessage::decode(data);
    let _ = (snapshot::Ask::decode(data), snapshot::Page::decode(data));
    let _ = snapshot::list::<snapshot::Change>(data, snapshot::CHANGES_MAX);
    let _ = snapshot::list::<snapshot::WholeBlock>(data, snapshot::BLOCKS_MAX);
    let _ = snapshot::list::<Header>(data, snapshot::HEADERS_MAX);
}

/// Compact consensus messages, and the requests and answers for their transactions; marks.
pub fn compact_message(data: &[u8]) {
    let _ = compact::Message::decode(data);
    let _ = rollback_check::Message::decode(data);
}

/// Transactions as peers send them.
pub fn transactions(data: &[u8]) {
    let _ = gossip::decode(data);
    let _ = gossip::decode_hashes(data);
}

/// Recovers the signer of a transaction.
pub fn sender(suite: &dyn Suite, transaction: Transaction) -> Result<RecoveredTransaction, SenderError> {
    recover(suite, 1, Arc::new(transaction))
}

/// A peer's message about bundles, through the relay. Every certificate passes, so that the signature is reached.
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
    let _ = relay.receive((NodeId::new([2; 64]), None), data, &Credulous);
    relay.tick(0);
    assert!(relay.held().is_empty());
}
