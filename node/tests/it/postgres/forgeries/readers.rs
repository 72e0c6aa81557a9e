//! Forges a copy of the chain at one source, and lets a node or a command read it.

use std::fs;
use std::process::Command;

use alloy_primitives::B256;
use althing_ledger::{Cipher, Engines, Ledger};
use althing_servers::USER;
use althing_types::CheckpointFile;
use serde_json::Value;

use super::chain::{Chain, EARLIER_DISK, IN_DATABASE, ORIGINAL};
use super::{Forgery, Reader};
use crate::backups::files;
use crate::snapshots::{agree, forger, reaches, start};
use crate::suite::edition;
use crate::suite::folder::Folder;
use crate::suite::recorded::{BACKUPS, GENESIS, RECOVERY, backup, copy, keep_backups};

/// One cell of the table.
pub(super) struct Case<'a> {
    chain: &'a Chain,
    forgery: Forgery,
    reader: Reader,
    victim: Folder,
}

/// Changes one bit of `target` in `bytes`, and returns whether it was there.
fn forge(bytes: &mut [u8], target: &[u8; 32]) -> bool {
    let found = bytes.windows(32).position(|window| window == target);
    found.inspect(|at| bytes[at + 16] ^= 1).is_some()
}

/// Returns a checkpoint that the chain misses by the bit that [`forge`] changes.
fn other_checkpoint(chain: &Chain) -> CheckpointFile {
    let mut file = chain.last_checkpoint.clone();
    let hash = &mut file.checkpoint.as_mut().unwrap().hash.0;
    let original = *hash;
    forge(hash, &original);
    file
}

impl<'a> Case<'a> {
    /// Prepares the victim's folder, with the ledger that it has before it meets the forgery.
    pub(super) fn new(chain: &'a Chain, forgery: Forgery, reader: Reader) -> Self {
        let sealer = &chain.sealer;
        let victim = match reader {
            Reader::Snapshot | Reader::Sync => sealer.beside(),
            _ => sealer.beside_with(sealer.key.clone()),
        };
        copy(&sealer.file(GENESIS), &victim.file(GENESIS));
        match reader {
            Reader::Snapshot | Reader::Takeover => {}
            Reader::Sync => victim.write("conf/group.1.ini", "[storage]\narchive=true\n"),
            Reader::DatabaseAhead | Reader::VerifyStore => copy(&sealer.file(EARLIER_DISK), &victim.file("data")),
            Reader::Restore | Reader::VerifyBackup => {
                keep_backups(&victim);
                copy(&sealer.file(ORIGINAL), &victim.file(BACKUPS));
                backup(&victim, &["restore", "--height", &chain.earlier_height().to_string()]);
            }
        }
        if forgery != Forgery::Recovery {
            copy(&sealer.file(RECOVERY), &victim.file(RECOVERY));
        }
        let file = if forgery == Forgery::Chain {
            other_checkpoint(chain)
        } else {
            chain.checkpoint.clone()
        };
        victim.write("conf/group.1.checkpoint", file.render());
        Self {
            chain,
            forgery,
            reader,
            victim,
        }
    }

    /// Requires an error with the words of `refusal` that names the source and leaves the ledger alone, or else the true ledger.
    pub(super) fn check(&self, refusal: Option<&str>) {
        let before = self.height_on_disk();
        match self.reader {
            Reader::Snapshot | Reader::Sync => self.read_from_peer(refusal),
            Reader::Restore => {
                self.run_command(&["backup", "restore"], &self.forge_backup(), refusal);
                if refusal.is_none() {
                    self.run_node("", None, || ());
                }
            }
            Reader::VerifyBackup => self.run_command(&["backup", "verify"], &self.forge_backup(), refusal),
            Reader::Takeover | Reader::DatabaseAhead => self.run_node(&self.forge_database(), refusal, || ()),
            Reader::VerifyStore => {
                self.forge_database();
                self.run_command(&["verify-store"], "group 1: the database differs", refusal);
            }
        }
        let expected = match (self.reader, self.forgery) {
            (Reader::VerifyBackup | Reader::VerifyStore, _) => before,
            _ if refusal.is_none() => self.chain.height,
            // These two add one block after another, and keep those that the checkpoint proves.
            (Reader::Sync | Reader::DatabaseAhead, Forgery::Recovery) => {
                self.chain.checkpoint.checkpoint.as_ref().unwrap().height
            }
            (Reader::Sync, Forgery::Body | Forgery::Certificate) => self.chain.earlier_height(),
            _ => before,
        };
        assert_eq!(self.height_on_disk(), expected, "{}", self.name());
    }

    fn name(&self) -> String {
        format!("{:?}_{:?}", self.forgery, self.reader).to_lowercase()
    }

    fn height_on_disk(&self) -> u64 {
        let folder = self.victim.file("data/group1/block");
        if !folder.exists() {
            return 0;
        }
        let storage = Ledger::open_folder(&folder, &Engines::default()).unwrap();
        Ledger::stored_height(&*storage).unwrap().unwrap_or(0)
    }

    fn run_command(&self, arguments: &[&str], source: &str, refusal: Option<&str>) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_althing-node"));
        let ended = command.current_dir(&self.victim.path).args(arguments).output().unwrap();
        let said = String::from_utf8_lossy(&ended.stdout);
        assert_eq!(ended.status.success(), refusal.is_none(), "{}: {ended:?}", self.name());
        assert!(
            refusal.is_none_or(|words| said.contains(words) && said.contains(source)),
            "{}: {ended:?}",
            self.name()
        );
    }

    /// Runs the victim until it refuses or has the true ledger. `connect` starts its peer, if it has one.
    fn run_node<T>(&self, source: &str, refusal: Option<&str>, connect: impl FnOnce() -> T) {
        let mut node = start(&self.victim);
        let _peer = connect();
        if let Some(words) = refusal {
            let said = node.until_said(words);
            assert!(said.contains(source), "{}: no {source} in {said}", self.name());
            assert_ne!(node.page("/readyz"), "ready\n", "{}", self.name());
        } else {
            reaches(&node, self.chain.height);
            for (method, params) in self.chain.questions() {
                agree(&node, &self.chain.running.lock(), method, params);
            }
        }
    }

    fn read_from_peer(&self, refusal: Option<&str>) {
        let chain = self.chain;
        let member = chain.members.lock().pop().unwrap();
        let target = match self.forgery {
            // An honest peer would decline requests that name another block. This one answers them from its own chain.
            Forgery::Chain => other_checkpoint(chain).checkpoint.map(|it| it.hash.0),
            other => chain.target(other).map(|(bytes, _)| bytes),
        };
        let change = move |_: u16, bytes: &mut [u8]| {
            if let Some(target) = &target {
                forge(bytes, target);
            }
        };
        self.run_node(&member.node_id[..8], refusal, || {
            forger(&member, (&chain.sealer, &chain.running.lock()), &self.victim, change)
        });
    }

    /// Rewrites the parts of the victim's only backup, as somebody can who has its encryption key. Returns the name of the backup.
    fn forge_backup(&self) -> String {
        let suite = edition().suite();
        let secret = fs::read(self.victim.file("backup/encryption-key")).unwrap();
        let material = [
            &b"althing/backup/v1"[..],
            &self.chain.checkpoint.genesis[..],
            &secret[..],
        ]
        .concat();
        let cipher = Cipher::new(&*suite, &suite.hash_fn()(&material).0).unwrap();
        let mut objects = files(&self.victim.file(BACKUPS));
        objects.sort();
        let folder = self.victim.file(BACKUPS);
        let mut attempt = B256::ZERO;
        for object in &objects {
            let name = object.strip_prefix(&folder).unwrap().to_str().unwrap();
            let suffix = format!("-{:.16}", alloy_primitives::hex::encode(attempt));
            let name = name.strip_suffix(suffix.as_str()).unwrap_or(name);
            let context = [&attempt[..], name.as_bytes()].concat();
            let packed = cipher.open(&context, &fs::read(object).unwrap()).unwrap();
            let mut plain = lz4_flex::block::decompress_size_prepended(&packed).unwrap();
            if name.contains("/index/") {
                let index: Value = serde_json::from_slice(&plain).unwrap();
                attempt = index["attempt"].as_str().unwrap().parse().unwrap();
            } else if let Some((target, _)) = self.chain.target(self.forgery) {
                forge(&mut plain, &target);
            }
            fs::write(
                object,
                cipher.seal(&context, &lz4_flex::block::compress_prepend_size(&plain)),
            )
            .unwrap();
        }
        format!(
            "the backup {}",
            objects[0].strip_prefix(&self.victim.path).unwrap().display()
        )
    }

    /// Connects the victim to a forged copy of the sealer's database. Returns the words with which a node names it.
    fn forge_database(&self) -> String {
        let server = &self.chain.server;
        let name = self.name();
        server
            .sql(
                "postgres",
                &format!("CREATE DATABASE {name} TEMPLATE {ORIGINAL} OWNER {USER}"),
            )
            .unwrap();
        server.connection(&name, &self.victim.file("store")).unwrap();
        self.victim.write("conf/group.1.ini", IN_DATABASE);
        if let Some((target, column)) = self.chain.target(self.forgery) {
            let mut rows = server.rows(&name, 1, column).unwrap().into_iter();
            let forged = rows.find_map(|(key, mut value)| forge(&mut value, &target).then_some((key, value)));
            let (key, value) = forged.unwrap();
            server.set_row(&name, 1, column, &key, &value).unwrap();
        }
        format!("the database at 127.0.0.1:{} is refused", server.port())
    }
}
