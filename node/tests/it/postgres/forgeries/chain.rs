//! The honest chain whose copies are forged. Its only sealer has a database and backups, so all sources hold the same bytes.

use std::fs;

use alloy_primitives::{Address, TxKind, hex};
use althing_servers::{Engine, Server};
use althing_types::{CheckpointFile, Snapshots};
use parking_lot::Mutex;
use serde_json::{Value, json};

use super::Forgery;
use crate::snapshots::{FAST, admit, call, height, is_ready, start, status};
use crate::suite::account::Account;
use crate::suite::folder::Folder;
use crate::suite::recorded::{BACKUPS, GENESIS, backup, copy, genesis_of, keep_backups, recover};
use crate::suite::running::Running;
use crate::suite::voted::{number, receipt};

pub(super) const IN_DATABASE: &str = "[storage]\ntype=postgresql\nconnection=store\n";
/// The name of the copy of the sealer's database, and of the folder with the copy of its backups.
pub(super) const ORIGINAL: &str = "original";
/// The folder with a copy of the sealer's disk from just before the forged block.
pub(super) const EARLIER_DISK: &str = "earlier-disk";
/// The forged transaction has a word that repeats this byte. It logs twice that word, stores three times the word, and deploys four times
/// the word as its code, so each part of the ledger has bytes that no other part has.
const MARKER: u8 = 0x15;
const USE_MARKER: [u8; 25] = hex!("80600202 5f52 60205fa0  80600302 5f55  600402 5f52 60205ff3");

pub(super) struct Chain {
    pub(super) running: Mutex<Running>,
    pub(super) sealer: Folder,
    pub(super) server: Server,
    /// Members that no case has used as its forging peer yet.
    pub(super) members: Mutex<Vec<Folder>>,
    /// Names the block after the forged one. The recovery, a snapshot and its mark follow.
    pub(super) checkpoint: CheckpointFile,
    /// Names the last block.
    pub(super) last_checkpoint: CheckpointFile,
    pub(super) height: u64,
    /// The receipt of the forged transaction.
    receipt: Value,
    /// The end of the signature in the certificate of that transaction's block.
    signature: [u8; 32],
}

fn checkpoint_at_head(running: &Running) -> CheckpointFile {
    let status = status(running);
    let file = json!({"genesis": status["genesisHash"], "checkpoint": status["history"]["latestCheckpoint"]});
    serde_json::from_value(file).unwrap()
}

impl Chain {
    pub(super) fn make(members: usize) -> Self {
        let server = Server::start(Engine::PostgreSql).unwrap();
        let sealer = Folder::new();
        sealer.write(GENESIS, genesis_of(&[&sealer.node_id], "pbft", "storage"));
        sealer.write("conf/group.1.ini", format!("{FAST}{IN_DATABASE}"));
        server.connection("node", &sealer.file("store")).unwrap();
        keep_backups(&sealer);
        let running = start(&sealer);
        is_ready(&running);
        let mut account = Account::new(&running, 1).in_fisco_format();
        let members: Vec<_> = (0..members).map(|_| sealer.beside()).collect();
        members.iter().for_each(|member| admit(&mut account, member));
        // The node is idle. A restart would claim the database anew, which would fence the copy.
        copy(&sealer.file("data"), &sealer.file(EARLIER_DISK));

        let code = [&[0x7f][..], &[MARKER; 32], &USE_MARKER].concat();
        let receipt = receipt(&running, &account.send_to(TxKind::Create, code, 500_000).unwrap());
        call(&mut account, Address::ZERO, vec![]);
        let checkpoint = checkpoint_at_head(&running);
        recover(&running, &[&sealer]);
        let recovered = height(&running);
        while Snapshots::every(10).newest(height(&running)) < Some(recovered) {
            call(&mut account, Address::ZERO, vec![]);
        }
        let height = height(&running);
        let last_checkpoint = checkpoint_at_head(&running);
        backup(&sealer, &["now", "--full"]);
        running.stop();

        fs::rename(sealer.file(BACKUPS), sealer.file(ORIGINAL)).unwrap();
        fs::create_dir(sealer.file(BACKUPS)).unwrap();
        server
            .sql("postgres", &format!("CREATE DATABASE {ORIGINAL} TEMPLATE node"))
            .unwrap();
        let key = number(&receipt["blockNumber"]).to_be_bytes();
        let certificates = server.rows("node", 1, "certificates").unwrap();
        let (_, certificate) = certificates.iter().find(|row| row.0 == key).unwrap();
        let running = start(&sealer);
        is_ready(&running);
        Self {
            running: Mutex::new(running),
            sealer,
            server,
            members: Mutex::new(members),
            checkpoint,
            last_checkpoint,
            height,
            receipt,
            signature: *certificate.last_chunk().unwrap(),
        }
    }

    /// Returns the height of the block before the forged transaction.
    pub(super) fn earlier_height(&self) -> u64 {
        number(&self.receipt["blockNumber"]) - 1
    }

    /// Returns the bytes that a forgery changes, and the database's column that has them.
    pub(super) fn target(&self, forgery: Forgery) -> Option<([u8; 32], &'static str)> {
        match forgery {
            Forgery::Body => Some(([MARKER; 32], "bodies")),
            Forgery::Receipt => Some(([2 * MARKER; 32], "receipts")),
            Forgery::State => Some(([3 * MARKER; 32], "slots")),
            Forgery::Code => Some(([4 * MARKER; 32], "code")),
            Forgery::Certificate => Some((self.signature, "certificates")),
            Forgery::Nothing | Forgery::Recovery | Forgery::Chain => None,
        }
    }

    /// Returns the requests whose answers show the parts that can be forged.
    pub(super) fn questions(&self) -> [(&'static str, Value); 4] {
        let contract = &self.receipt["contractAddress"];
        [
            ("getBlockByNumber", json!([1, self.receipt["blockNumber"], true])),
            ("eth_getTransactionReceipt", json!([self.receipt["transactionHash"]])),
            ("eth_getStorageAt", json!([contract, "0x0", "latest"])),
            ("eth_getCode", json!([contract, "latest"])),
        ]
    }
}
