//! The log of a node's votes in one group, made durable before a consensus message is sent (spec/ledger.md 3).
//!
//! ```text
//! file:   magic (8 bytes) ‖ record ‖ record ‖ …
//! record: payload length u32 ‖ height u64 ‖ CRC-32C of those 12 bytes ‖ CRC-32C of the payload ‖ payload ‖ 0xFF (big-endian)
//! ```
//!
//! The terminator 0xFF distinguishes a torn write from corruption. A power failure leaves a file that is too short or ends in zeros, so a
//! torn record has no terminator. A record that has one may have been synced, and its vote may have been sent.
//!
//! An encrypted log has another magic, and each payload is sealed for its height. Its checksums are those of the sealed bytes.
//!
//! Invariants: every appended and synced record is read back, or opening fails. Only a last record that a power failure may have torn is
//! truncated; any other damage is [`VoteLogError::Corrupt`], because a node that lost a vote may vote twice. Interpreting an empty log is
//! left to the consensus, which writes an abstention as the first record of a new one.

use std::fs::File;
use std::io::Read;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use crate::Cipher;
use crate::files::{FileSystem, OpenFile, OsFileSystem};
use crate::storage::StorageError;

/// The file header; the last byte is the format version.
const MAGIC: &[u8; 8] = b"althvot\x01";
/// The file header of an encrypted vote log.
const SEALED_MAGIC: &[u8; 8] = b"althenc\x01";
/// The size of a record's header in bytes.
const HEADER_BYTES: usize = 20;
/// The last byte of every vote log record. Its absence distinguishes a torn write from corruption.
const TERMINATOR: u8 = 0xFF;
/// The maximum size of a record's payload in bytes, which is enough for the largest block with its certificate.
pub const RECORD_BYTES_MAX: usize = 64 << 20;
/// The default total size of obsolete records, in bytes, at which the file is compacted.
pub(crate) const COMPACT_BYTES: u64 = 16 << 20;

/// The reason why a vote log cannot be used. The node must not vote in this group until the log is repaired or declared
/// lost.
#[derive(Debug, thiserror::Error)]
pub enum VoteLogError {
    /// A file operation failed.
    #[error("{action} the vote log {file}: {source}; free space, or repair the disk and restart the node")]
    Io {
        /// The operation that failed.
        action: &'static str,
        file: PathBuf,
        source: std::io::Error,
    },
    /// A record that was written is damaged.
    #[error(
        "the vote log {file} is damaged at byte {offset}: {why}; keep the file for examination and move it away: \
         the node then abstains until voting is safe again"
    )]
    Corrupt {
        file: PathBuf,
        /// The byte offset of the damaged record in the file.
        offset: u64,
        why: String,
    },
    /// The log is encrypted, and the node lacks that key. Its records are intact.
    #[error(
        "the vote log {file} is encrypted under a data key that this node does not use; set spec.encryption ([storage_security] \
         enable) and put back the disk.key that belongs to it, or move the file away: the node then abstains until voting is safe again"
    )]
    Key { file: PathBuf },
    /// A record's payload exceeds `RECORD_BYTES_MAX`.
    #[error("a vote record has {found} bytes, at most {RECORD_BYTES_MAX} are accepted")]
    TooLong {
        /// The size of the rejected payload in bytes.
        found: usize,
    },
    /// An earlier append or sync failed; what is on disk is unknown until the log is opened again.
    #[error("the vote log {file} takes no more records since a write failed; fix the cause, then restart the group")]
    Halted { file: PathBuf },
    /// The external database that holds the log failed.
    #[error("store a vote: {0}")]
    Store(#[from] StorageError),
}

/// A record of the vote log. Only the consensus interprets its payload.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The block height to which the record belongs.
    pub height: u64,
    pub payload: Vec<u8>,
}

/// The result of opening a vote log: the log and its existing records.
#[derive(Debug)]
pub struct OpenedVoteLog {
    /// The log, ready for appending.
    pub log: VoteLog,
    /// The existing records, in the order in which they were appended. They may include obsolete records that have not
    /// been compacted away.
    pub records: Vec<Record>,
    /// The number of bytes of an incomplete last record that were discarded. It can be non-zero after a power failure.
    pub torn_bytes: u64,
}

/// An append-only file of the node's consensus votes in one group, which keeps the node from contradicting them after a
/// restart.
#[derive(Debug)]
pub struct VoteLog {
    path: PathBuf,
    files: Arc<dyn FileSystem>,
    file: Box<dyn OpenFile>,
    cipher: Option<Cipher>,
    end: u64,
    /// The height and the byte range in the file of each record that is still needed, in order.
    live: Vec<(u64, Range<u64>)>,
    obsolete_bytes: u64,
    compact_bytes: u64,
    failed: bool,
}

impl VoteLog {
    /// Opens an unencrypted vote log, or durably creates an empty one. Fails if the file is inaccessible, corrupt or
    /// encrypted.
    pub fn open(path: &Path) -> Result<OpenedVoteLog, VoteLogError> {
        Self::open_with(path, None)
    }

    /// Returns whether `path` is an encrypted vote log. Returns false if the file cannot be read.
    pub fn is_encrypted(path: &Path) -> bool {
        let mut magic = [0; SEALED_MAGIC.len()];
        File::open(path)
            .and_then(|mut file| file.read_exact(&mut magic))
            .is_ok()
            && magic == *SEALED_MAGIC
    }

    /// Opens or creates a vote log, encrypted if `cipher` is given. An existing unencrypted log is then converted, so
    /// that a sealer keeps its votes.
    ///
    /// # Errors
    ///
    /// Fails if the file is inaccessible, corrupt or encrypted with another key.
    pub fn open_with(path: &Path, cipher: Option<&Cipher>) -> Result<OpenedVoteLog, VoteLogError> {
        Self::open_in(Arc::new(OsFileSystem), path, cipher)
    }

    /// Opens or creates a vote log in the file system `files`, with the behaviour and errors of [`VoteLog::open_with`].
    pub fn open_in(
        files: Arc<dyn FileSystem>,
        path: &Path,
        cipher: Option<&Cipher>,
    ) -> Result<OpenedVoteLog, VoteLogError> {
        let failed = |action| {
            move |source| VoteLogError::Io {
                action,
                file: path.into(),
                source,
            }
        };
        let found = match files.read(path) {
            Ok(bytes) => bytes,
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => MAGIC.to_vec(),
            Err(error) => return Err(failed("read")(error)),
        };
        let mut read = parse(&found).map_err(|(offset, why)| VoteLogError::Corrupt {
            file: path.into(),
            offset,
            why,
        })?;
        let torn_bytes = found.len() as u64 - read.end;
        if found.starts_with(SEALED_MAGIC) {
            let opened = cipher.and_then(|cipher| unseal(cipher, read.records));
            read.records = opened.ok_or_else(|| VoteLogError::Key { file: path.into() })?;
        }
        let mut bytes = magic(cipher).to_vec();
        let mut live = Vec::new();
        for Record { height, payload } in &read.records {
            let start = bytes.len() as u64;
            encode(cipher, *height, payload, &mut bytes);
            live.push((*height, start..bytes.len() as u64));
        }
        // Always rewrite the file. After a failed sync the page cache may show records that are not on the disk, and
        // another sync would not write them.
        let file = files.replace(path, &bytes).map_err(failed("write"))?;
        let log = Self {
            path: path.into(),
            files,
            file,
            cipher: cipher.cloned(),
            end: bytes.len() as u64,
            live,
            obsolete_bytes: 0,
            compact_bytes: COMPACT_BYTES,
            failed: false,
        };
        Ok(OpenedVoteLog {
            log,
            records: read.records,
            torn_bytes,
        })
    }

    /// Sets how many bytes of obsolete records cause the file to be rewritten.
    pub const fn set_compact_bytes(&mut self, bytes: u64) {
        self.compact_bytes = bytes;
    }

    /// Appends a consensus record for the block at `height`. It is durable after the next [`VoteLog::sync`].
    pub fn append(&mut self, height: u64, payload: &[u8]) -> Result<(), VoteLogError> {
        self.check_usable()?;
        if payload.len() > RECORD_BYTES_MAX {
            return Err(VoteLogError::TooLong { found: payload.len() });
        }
        let mut record = Vec::with_capacity(HEADER_BYTES + payload.len() + 1);
        encode(self.cipher.as_ref(), height, payload, &mut record);
        let written = self.file.append(&record);
        self.record_failure("append to", written)?;
        let end = self.end + record.len() as u64;
        self.live.push((height, self.end..end));
        self.end = end;
        Ok(())
    }

    /// Makes everything appended so far durable (fdatasync).
    pub fn sync(&mut self) -> Result<(), VoteLogError> {
        self.check_usable()?;
        let synced = self.file.sync();
        self.record_failure("sync", synced)
    }

    /// Marks the records below `height` as obsolete. The file is compacted atomically once enough obsolete records have
    /// accumulated; until then, reopening the log still returns them.
    pub fn reset_below(&mut self, height: u64) -> Result<(), VoteLogError> {
        self.check_usable()?;
        self.forget(|of| of < height);
        if self.obsolete_bytes < self.compact_bytes {
            return Ok(());
        }
        let compacted = self.compact();
        self.record_failure("write anew", compacted)
    }

    /// Appends a record that makes the earlier ones of its height obsolete.
    pub fn supersede(&mut self, height: u64, payload: &[u8]) -> Result<(), VoteLogError> {
        self.forget(|of| of == height);
        self.append(height, payload)
    }

    fn forget(&mut self, is_obsolete: impl Fn(u64) -> bool) {
        let obsolete = self.live.extract_if(.., |(of, _)| is_obsolete(*of));
        self.obsolete_bytes += obsolete.map(|(_, place)| place.end - place.start).sum::<u64>();
    }

    /// Returns the size of the file in bytes.
    pub const fn size(&self) -> u64 {
        self.end
    }

    fn compact(&mut self) -> std::io::Result<()> {
        let mut bytes = magic(self.cipher.as_ref()).to_vec();
        let mut live = Vec::with_capacity(self.live.len());
        for (height, place) in &self.live {
            let start = bytes.len() as u64;
            bytes.resize((start + place.end - place.start) as usize, 0);
            self.file.read_range(place.start, &mut bytes[start as usize..])?;
            live.push((*height, start..bytes.len() as u64));
        }
        self.file = self.files.replace(&self.path, &bytes)?;
        self.end = bytes.len() as u64;
        self.live = live;
        self.obsolete_bytes = 0;
        Ok(())
    }

    fn check_usable(&self) -> Result<(), VoteLogError> {
        if self.failed {
            Err(VoteLogError::Halted {
                file: self.path.clone(),
            })
        } else {
            Ok(())
        }
    }

    fn record_failure(&mut self, action: &'static str, result: std::io::Result<()>) -> Result<(), VoteLogError> {
        result.map_err(|source| {
            self.failed = true;
            VoteLogError::Io {
                action,
                file: self.path.clone(),
                source,
            }
        })
    }
}

const fn magic(cipher: Option<&Cipher>) -> &'static [u8; 8] {
    if cipher.is_some() { SEALED_MAGIC } else { MAGIC }
}

fn context(height: u64) -> Vec<u8> {
    [b"votes.log/".as_slice(), &height.to_be_bytes()].concat()
}

fn unseal(cipher: &Cipher, records: Vec<Record>) -> Option<Vec<Record>> {
    let open = |Record { height, payload }| {
        let payload = cipher.open(&context(height), &payload)?;
        Some(Record { height, payload })
    };
    records.into_iter().map(open).collect()
}

fn encode(cipher: Option<&Cipher>, height: u64, payload: &[u8], out: &mut Vec<u8>) {
    let sealed = cipher.map(|cipher| cipher.seal(&context(height), payload));
    let payload = sealed.as_deref().unwrap_or(payload);
    let mut head = [0; 12];
    let (length, rest) = head.split_at_mut(4);
    length.copy_from_slice(&(payload.len() as u32).to_be_bytes());
    rest.copy_from_slice(&height.to_be_bytes());
    out.extend_from_slice(&head);
    out.extend_from_slice(&crc32c::crc32c(&head).to_be_bytes());
    out.extend_from_slice(&crc32c::crc32c(payload).to_be_bytes());
    out.extend_from_slice(payload);
    out.push(TERMINATOR);
}

#[derive(Default)]
struct ParsedLog {
    records: Vec<Record>,
    end: u64,
}

/// Parses records up to the end of the file or an incomplete last record. For any other damage, returns its byte offset
/// and a description.
fn parse(bytes: &[u8]) -> Result<ParsedLog, (u64, String)> {
    let Some(mut rest) = bytes.strip_prefix(MAGIC).or_else(|| bytes.strip_prefix(SEALED_MAGIC)) else {
        return Err((0, "it does not start as a vote log of this format does".into()));
    };
    let mut parsed = ParsedLog {
        end: MAGIC.len() as u64,
        ..ParsedLog::default()
    };
    while !rest.is_empty() {
        match next(rest) {
            NextRecord::Record { record, after } => {
                let end = (bytes.len() - after.len()) as u64;
                parsed.records.push(record);
                parsed.end = end;
                rest = after;
            }
            NextRecord::Torn => break,
            NextRecord::Damaged(why) => return Err((parsed.end, why.into())),
        }
    }
    Ok(parsed)
}

enum NextRecord<'a> {
    Record { record: Record, after: &'a [u8] },
    Torn,
    Damaged(&'static str),
}

/// Decodes the next record. It is torn if the file ends, or has only zeros, where its terminator should be.
fn next(bytes: &[u8]) -> NextRecord<'_> {
    let Some((header, rest)) = bytes.split_first_chunk::<HEADER_BYTES>() else {
        return NextRecord::Torn;
    };
    let [
        l0,
        l1,
        l2,
        l3,
        h0,
        h1,
        h2,
        h3,
        h4,
        h5,
        h6,
        h7,
        c0,
        c1,
        c2,
        c3,
        p0,
        p1,
        p2,
        p3,
    ] = *header;
    let head = [l0, l1, l2, l3, h0, h1, h2, h3, h4, h5, h6, h7];
    if crc32c::crc32c(&head) != u32::from_be_bytes([c0, c1, c2, c3]) {
        let blank = rest.iter().all(|byte| *byte == 0);
        return if blank {
            NextRecord::Torn
        } else {
            NextRecord::Damaged("the header of a record does not match its checksum")
        };
    }
    let length = u32::from_be_bytes([l0, l1, l2, l3]) as usize;
    let Some((payload, [terminator, after @ ..])) = rest.split_at_checked(length) else {
        return NextRecord::Torn;
    };
    let height = u64::from_be_bytes([h0, h1, h2, h3, h4, h5, h6, h7]);
    if *terminator == TERMINATOR && crc32c::crc32c(payload) == u32::from_be_bytes([p0, p1, p2, p3]) {
        return NextRecord::Record {
            record: Record {
                height,
                payload: payload.to_vec(),
            },
            after,
        };
    }
    if *terminator == 0 && after.iter().all(|byte| *byte == 0) {
        NextRecord::Torn
    } else {
        NextRecord::Damaged("a record does not match its checksum")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder() -> tempfile::TempDir {
        tempfile::tempdir().unwrap()
    }

    fn record(height: u64, payload: &[u8]) -> Record {
        Record {
            height,
            payload: payload.to_vec(),
        }
    }

    #[test]
    fn copy_is_removed_when_the_disk_is_full() {
        let folder = folder();
        let path = folder.path().join("votes");
        std::os::unix::fs::symlink("/dev/full", crate::files::temporary_path(&path)).unwrap();
        let error = OsFileSystem.replace(&path, MAGIC).unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::StorageFull);
        assert_eq!(std::fs::read_dir(folder.path()).unwrap().count(), 0);
    }

    fn written(path: &Path) {
        let mut log = VoteLog::open(path).unwrap().log;
        log.append(1, b"prepare").unwrap();
        log.append(2, b"commit").unwrap();
        log.sync().unwrap();
    }

    #[test]
    fn a_missing_log_is_made_empty_and_opens_again() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        assert!(VoteLog::open(&path).unwrap().records.is_empty());
        assert!(path.exists());
        assert!(VoteLog::open(&path).unwrap().records.is_empty());
    }

    #[test]
    fn records_are_read_back_in_order_and_appended_to() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        written(&path);
        let mut opened = VoteLog::open(&path).unwrap();
        assert_eq!(opened.records, [record(1, b"prepare"), record(2, b"commit")]);
        opened.log.append(3, &[]).unwrap();
        opened.log.sync().unwrap();
        assert_eq!(VoteLog::open(&path).unwrap().records.len(), 3);
    }

    #[test]
    fn torn_tail_is_truncated_and_earlier_records_survive() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        written(&path);
        let whole = std::fs::read(&path).unwrap();
        let last = whole.len() - HEADER_BYTES - b"commit".len() - 1;
        for cut in last + 1..whole.len() {
            for zeros in [0, whole.len() - cut, 4096] {
                let mut torn = whole[..cut].to_vec();
                torn.resize(cut + zeros, 0);
                std::fs::write(&path, &torn).unwrap();
                let opened = VoteLog::open(&path).unwrap();
                assert_eq!(opened.records, [record(1, b"prepare")], "cut at {cut}, {zeros} zeros");
                assert_eq!(opened.torn_bytes, (torn.len() - last) as u64);
                assert_eq!(std::fs::metadata(&path).unwrap().len(), last as u64);
            }
        }
    }

    #[test]
    fn open_fails_when_any_synced_byte_is_damaged_after_a_power_failure() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        let mut log = VoteLog::open(&path).unwrap().log;
        log.append(1, b"prepare").unwrap();
        log.append(2, b"ends like a torn write\0\0").unwrap();
        // A power failure right after the sync leaves exactly these bytes.
        let whole = std::fs::read(&path).unwrap();
        log.sync().unwrap();
        for at in 0..whole.len() {
            let mut damaged = whole.clone();
            damaged[at] ^= 0x10;
            std::fs::write(&path, &damaged).unwrap();
            let error = VoteLog::open(&path).unwrap_err();
            assert!(matches!(error, VoteLogError::Corrupt { .. }), "byte {at}: {error}");
            assert!(error.to_string().contains("votes.log"), "{error}");
        }
    }

    #[test]
    fn obsolete_records_leave_the_file_and_later_ones_stay() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        let mut log = VoteLog::open(&path).unwrap().log;
        let proposal = vec![7; 5 << 20];
        for height in 1..=5 {
            log.append(height, &proposal).unwrap();
            log.reset_below(height).unwrap();
        }
        log.append(6, b"vote").unwrap();
        log.sync().unwrap();
        assert!(log.size() < 3 * (5 << 20), "{}", log.size());
        let heights: Vec<u64> = VoteLog::open(&path).unwrap().records.iter().map(|r| r.height).collect();
        assert_eq!(heights, [5, 6]);
        assert!(!crate::files::temporary_path(&path).exists());
    }

    #[test]
    fn newest_superseding_record_outlives_the_pruning() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        let mut log = VoteLog::open(&path).unwrap().log;
        log.supersede(99, b"term 1").unwrap();
        log.supersede(99, b"term 2").unwrap();
        log.append(1, &vec![7; COMPACT_BYTES as usize]).unwrap();
        log.reset_below(2).unwrap();
        assert_eq!(VoteLog::open(&path).unwrap().records, [record(99, b"term 2")]);
    }

    #[test]
    fn a_record_above_the_bound_is_refused_before_it_is_written() {
        let folder = folder();
        let mut log = VoteLog::open(&folder.path().join("votes.log")).unwrap().log;
        let before = log.size();
        assert!(matches!(
            log.append(1, &vec![0; RECORD_BYTES_MAX + 1]),
            Err(VoteLogError::TooLong { .. })
        ));
        assert_eq!(log.size(), before);
    }

    #[test]
    fn a_record_at_the_bound_is_accepted() {
        let folder = folder();
        let mut log = VoteLog::open(&folder.path().join("votes.log")).unwrap().log;
        log.append(1, &vec![0; RECORD_BYTES_MAX]).unwrap();
        assert!(log.size() > RECORD_BYTES_MAX as u64);
    }

    #[test]
    fn an_empty_log_is_not_reported_as_torn() {
        let folder = folder();
        assert_eq!(VoteLog::open(&folder.path().join("votes.log")).unwrap().torn_bytes, 0);
    }

    #[test]
    fn an_unreadable_log_is_not_replaced_by_an_empty_one() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        // Permissions would not stop root, but nobody can read a link to itself.
        std::os::unix::fs::symlink(&path, &path).unwrap();
        let error = VoteLog::open(&path).unwrap_err();
        assert!(matches!(error, VoteLogError::Io { action: "read", .. }), "{error}");
        assert!(path.is_symlink());
    }

    #[test]
    fn file_is_compacted_when_the_obsolete_records_reach_the_configured_size() {
        let record_bytes = (HEADER_BYTES + b"vote".len() + 1) as u64;
        for (compact_bytes, kept) in [(record_bytes, 1), (record_bytes + 1, 2)] {
            let folder = folder();
            let path = folder.path().join("votes.log");
            let mut log = VoteLog::open(&path).unwrap().log;
            log.set_compact_bytes(compact_bytes);
            log.append(1, b"vote").unwrap();
            log.append(2, b"vote").unwrap();
            log.reset_below(2).unwrap();
            assert_eq!(log.size(), std::fs::metadata(&path).unwrap().len());
            assert_eq!(VoteLog::open(&path).unwrap().records.len(), kept);
        }
    }

    #[test]
    fn by_default_the_file_is_not_rewritten_for_one_obsolete_vote() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        written(&path);
        let mut log = VoteLog::open(&path).unwrap().log;
        let before = log.size();
        log.reset_below(2).unwrap();
        assert_eq!(log.size(), before);
    }

    #[test]
    fn after_a_failed_write_the_log_is_halted_until_it_is_opened_again() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        written(&path);
        let mut log = VoteLog::open(&path).unwrap().log;
        log.set_compact_bytes(0);
        let obstacle = crate::files::temporary_path(&path);
        std::fs::create_dir(&obstacle).unwrap();
        assert!(matches!(log.reset_below(2), Err(VoteLogError::Io { .. })));
        std::fs::remove_dir(&obstacle).unwrap();

        for result in [log.append(3, b"vote"), log.sync(), log.reset_below(2)] {
            assert!(matches!(result, Err(VoteLogError::Halted { .. })), "{result:?}");
        }
        let mut opened = VoteLog::open(&path).unwrap();
        assert_eq!(opened.records, [record(1, b"prepare"), record(2, b"commit")]);
        opened.log.append(3, b"vote").unwrap();
    }

    fn cipher() -> Cipher {
        Cipher::new(&althing_crypto::StandardSuite, &[1; 32]).unwrap()
    }

    #[test]
    fn an_encrypted_log_is_recognised_without_its_key() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        assert!(!VoteLog::is_encrypted(&path));
        written(&path);
        assert!(!VoteLog::is_encrypted(&path));
        VoteLog::open_with(&path, Some(&cipher())).unwrap();
        assert!(VoteLog::is_encrypted(&path));
    }

    /// A record that was moved to a lower height would be pruned while its vote is still binding.
    #[test]
    fn an_encrypted_record_is_readable_only_at_its_own_height() {
        let folder = folder();
        let path = folder.path().join("votes.log");
        let cipher = cipher();
        let mut log = VoteLog::open_with(&path, Some(&cipher)).unwrap().log;
        log.append(2, b"vote").unwrap();
        let sealed = parse(&std::fs::read(&path).unwrap()).unwrap().records.remove(0).payload;
        let open_at = |height| {
            let mut bytes = SEALED_MAGIC.to_vec();
            encode(None, height, &sealed, &mut bytes);
            std::fs::write(&path, bytes).unwrap();
            VoteLog::open_with(&path, Some(&cipher))
        };
        assert_eq!(open_at(2).unwrap().records, [record(2, b"vote")]);
        assert!(matches!(open_at(1), Err(VoteLogError::Key { .. })));
    }
}
