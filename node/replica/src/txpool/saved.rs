//! Saves the pool to a file on an orderly stop and reloads it at the next start, so that a restart loses no accepted
//! transaction.

use std::io;
use std::path::Path;

use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_ledger::storage::Engine;
use althing_ledger::{Engines, Ledger};
use althing_types::{Bytes, NodeId};
use tracing::{info, warn};

use super::{Origin, TxPool};

const CONTEXT: &[u8] = b"pool.rlp";

/// A transaction as saved in the pool's file. Its origin is saved too, so that it counts against the same client's
/// quotas after a restart.
#[derive(RlpEncodable, RlpDecodable)]
#[rlp(trailing)]
struct Saved {
    raw: Bytes,
    client: u64,
    peer: Option<[u8; 64]>,
}

impl Saved {
    fn origin(&self) -> Origin {
        match self.peer {
            Some(peer) => Origin::of_peer(NodeId::new(peer), self.client),
            None => Origin::client(self.client),
        }
    }
}

impl TxPool {
    /// Writes all pending transactions to `file`. A failure is only logged, because it must not keep the node from
    /// stopping.
    pub(crate) fn save(&self, file: &Path, engines: &Engines) {
        let saved = self.with(|pool| {
            let saved = pool.by_arrival().into_iter().map(|(origin, recovered)| Saved {
                raw: recovered.transaction.raw().clone(),
                client: origin.own_number(),
                peer: origin.peer().map(|peer| *peer.as_bytes()),
            });
            saved.collect::<Vec<_>>()
        });
        let count = saved.len();
        let path = file.display();
        if count == 0 {
            return;
        }
        let plain = alloy_rlp::encode(saved);
        let sealed = engines.cipher().map(|cipher| cipher.seal(CONTEXT, &plain));
        match engines.files().replace(file, sealed.as_ref().unwrap_or(&plain)) {
            Ok(_) => info!(count, "pending transactions are saved for the next start"),
            Err(error) => warn!(
                count,
                "pending transactions are lost unless peers hold them: write {path}: {error}"
            ),
        }
    }

    /// Admits the saved transactions as if they had just arrived, and deletes the file: after a later crash it would bring back
    /// transactions that have expired or were replaced since.
    pub(crate) fn restore(&self, file: &Path, engines: &Engines, ledger: &Ledger) {
        let decode = |bytes: Vec<u8>| {
            // The node may have saved it before it encrypted its disk.
            let bytes = engines
                .cipher()
                .and_then(|it| it.open(CONTEXT, &bytes))
                .unwrap_or(bytes);
            alloy_rlp::decode_exact::<Vec<Saved>>(bytes).map_err(io::Error::other)
        };
        let saved = match engines.files().read(file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return,
            read => read.and_then(decode),
        };
        let path = file.display();
        match saved {
            Ok(saved) => {
                let answers = saved
                    .iter()
                    .flat_map(|saved| self.submit(vec![saved.raw.clone()], saved.origin(), ledger));
                let count = answers.flatten().count();
                info!(
                    count,
                    refused = saved.len() - count,
                    "pending transactions are restored"
                );
            }
            Err(error) => warn!("pending transactions are lost unless peers hold them: read {path}: {error}"),
        }
        if let Err(error) = engines.files().remove_file(file) {
            warn!("delete {path}: {error}");
        }
    }
}
