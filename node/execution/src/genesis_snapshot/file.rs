//! The file of a genesis snapshot.
//!
//! ```text
//! MAGIC | the chunks | for each chunk, its hash (32 bytes) and length (4) | the number of chunks (8) | MAGIC
//! ```
//!
//! A chunk is a sequence of encoded entries. Numbers are big-endian. The index comes last so that the file is written in one
//! pass, and a reader needs only the index and one chunk in memory.

use std::io::{self, Write};

use althing_types::{Address, B256, Bytes, Genesis, GroupId};

use super::entry::{ENTRY_BYTES_MAX, Entry, Expected};
use super::load::ChunkCall;
use super::source::SourceIds;
use super::tree::{Tree, leaf};

const MAGIC: &[u8] = b"althing genesis snapshot 1\n";
const INDEX_ENTRY_BYTES: u64 = 36;
/// The size in bytes up to which entries share a chunk. With its proof, such a chunk fits into the smallest block of any group.
const CHUNK_BYTES: usize = 56 << 10;
/// The number of writes up to which entries share a chunk. Several such chunks fit into a block of a group with a trie.
const CHUNK_WRITES: usize = 600;
/// The maximum number of chunks, which is enough for two billion slots. It bounds the memory for a file's index.
const CHUNKS_MAX: u64 = 1 << 22;

/// The reason why the file of a snapshot cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("it is not a snapshot; `althing state convert` and `althing state export` write one")]
    OtherFormat,
    #[error("its end is missing or damaged; copy it again")]
    Truncated,
    #[error("its chunk {0} is damaged; copy it again")]
    Damaged(u64),
    #[error("its hash is {found}, and the group's genesis names {expected}; use the file with that hash")]
    OtherHash { found: B256, expected: B256 },
    /// The group would refuse an entry, for the given reason.
    #[error("{0}")]
    Refused(String),
}

/// Writes the file of a snapshot.
#[derive(Debug)]
pub struct Writer<W> {
    output: W,
    index: Vec<(B256, u32)>,
    chunk: Vec<u8>,
    writes: usize,
}

impl<W: Write> Writer<W> {
    pub fn new(mut output: W) -> io::Result<Self> {
        output.write_all(MAGIC)?;
        Ok(Self {
            output,
            index: Vec::new(),
            chunk: Vec::new(),
            writes: 0,
        })
    }

    /// Adds an entry that [`Entry::check`] accepts. Equal states get the same hash if their entries come in the order of
    /// [`Entry::key`].
    pub fn push(&mut self, entry: &Entry) -> io::Result<()> {
        let encoded = entry.encode();
        let is_full = self.chunk.len() + encoded.len() > CHUNK_BYTES || self.writes + entry.writes() > CHUNK_WRITES;
        if is_full && !self.chunk.is_empty() {
            self.end_chunk()?;
        }
        self.chunk.extend(encoded);
        self.writes += entry.writes();
        Ok(())
    }

    fn end_chunk(&mut self) -> io::Result<()> {
        self.output.write_all(&self.chunk)?;
        self.index.push((leaf(&self.chunk), self.chunk.len() as u32));
        self.chunk.clear();
        self.writes = 0;
        Ok(())
    }

    /// Completes the file, and returns the hash of the snapshot.
    pub fn finish(mut self) -> io::Result<B256> {
        self.end_chunk()?;
        for (hash, length) in &self.index {
            self.output.write_all(hash.as_slice())?;
            self.output.write_all(&length.to_be_bytes())?;
        }
        self.output.write_all(&(self.index.len() as u64).to_be_bytes())?;
        self.output.write_all(MAGIC)?;
        self.output.flush()?;
        Ok(Tree::new(self.index.iter().map(|(hash, _)| *hash).collect()).hash())
    }
}

/// Bytes that can be read at any offset, such as a file or an object in a bucket.
pub trait ReadAt {
    /// Returns the number of bytes.
    fn size(&self) -> io::Result<u64>;
    /// Returns exactly the bytes in `range`.
    fn read(&self, range: std::ops::Range<u64>) -> io::Result<Vec<u8>>;
}

impl ReadAt for &[u8] {
    fn size(&self) -> io::Result<u64> {
        Ok(self.len() as u64)
    }

    fn read(&self, range: std::ops::Range<u64>) -> io::Result<Vec<u8>> {
        let bytes = self.get(range.start as usize..range.end as usize);
        Ok(bytes.ok_or(io::ErrorKind::UnexpectedEof)?.to_vec())
    }
}

/// Reads the chunks of a snapshot's file, which need not be trusted.
#[derive(Debug)]
pub struct Reader<R> {
    source: R,
    tree: Tree,
    /// The offset of each chunk, and then that of the index.
    offsets: Vec<u64>,
}

impl<R: ReadAt> Reader<R> {
    /// Reads the index of a snapshot's file.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, is no complete snapshot, or has another hash than `expected`.
    pub fn open(source: R, expected: B256) -> Result<Self, FileError> {
        let size = source.size()?;
        let start = MAGIC.len() as u64;
        if size < start || source.read(0..start)? != MAGIC {
            return Err(FileError::OtherFormat);
        }
        let index_end = size.checked_sub(start + 8).ok_or(FileError::Truncated)?;
        let trailer = source.read(index_end..size)?;
        let count = trailer.strip_suffix(MAGIC).and_then(|count| count.try_into().ok());
        let count = count.map(u64::from_be_bytes).filter(|it| (1..=CHUNKS_MAX).contains(it));
        let index_start = count.and_then(|count| index_end.checked_sub(count * INDEX_ENTRY_BYTES));
        let index_start = index_start.ok_or(FileError::Truncated)?;
        let mut leaves = Vec::new();
        let mut offsets = vec![start];
        let mut end = start;
        for [hash @ .., a, b, c, d] in source
            .read(index_start..index_end)?
            .as_chunks::<{ INDEX_ENTRY_BYTES as usize }>()
            .0
        {
            let length = u32::from_be_bytes([*a, *b, *c, *d]);
            if length as usize > ENTRY_BYTES_MAX {
                return Err(FileError::Truncated);
            }
            leaves.push(B256::from(hash));
            end += u64::from(length);
            offsets.push(end);
        }
        if end != index_start {
            return Err(FileError::Truncated);
        }
        let tree = Tree::new(leaves);
        match tree.hash() {
            found if found == expected => Ok(Self { source, tree, offsets }),
            found => Err(FileError::OtherHash { found, expected }),
        }
    }

    /// Returns the number of chunks.
    pub fn count(&self) -> u64 {
        self.tree.leaves().len() as u64
    }

    /// Reads the whole snapshot, and checks each entry as the nodes of the group with this `genesis` will.
    ///
    /// # Errors
    ///
    /// Fails if a chunk cannot be read, does not have its hash, or has an entry that the group refuses.
    pub fn check(&self, genesis: &Genesis) -> Result<(), FileError> {
        let expected = Expected::of(genesis);
        let expected = expected.ok_or_else(|| FileError::Refused("the genesis names no snapshot".to_owned()))?;
        for index in 0..self.count() {
            expected
                .entries(index, &self.chunk(index)?)
                .map_err(FileError::Refused)?;
        }
        Ok(())
    }

    /// Returns the groups with this `chain_id` from which the snapshot descends. Only the first chunks are read.
    ///
    /// If there are any, the sender of the chunks must make sure that they are of its own consortium. Otherwise a neighbour of the
    /// source could have the ids of the new group, which that group cannot know.
    ///
    /// # Errors
    ///
    /// Fails if a chunk cannot be read or decoded.
    pub fn source_groups(&self, chain_id: u64) -> Result<Vec<GroupId>, FileError> {
        let mut found = Vec::new();
        for index in 0..self.count() {
            let chunk = self.chunk(index)?;
            let mut encoded = chunk.as_slice();
            while !encoded.is_empty() {
                match Entry::decode(&mut encoded).map_err(|error| FileError::Refused(error.to_string()))? {
                    Entry::Source(SourceIds::Fisco { chain, group }) if chain == chain_id => found.push(group),
                    // The keys of these entries begin with the zero address.
                    entry if !entry.key().starts_with(Address::ZERO.as_slice()) => return Ok(found),
                    _ => {}
                }
            }
        }
        Ok(found)
    }

    /// Returns the encoded entries of the chunk at `index`, after verifying their hash.
    fn chunk(&self, index: u64) -> Result<Vec<u8>, FileError> {
        let at = index as usize;
        let expected = self.tree.leaves().get(at).ok_or(FileError::Damaged(index))?;
        let entries = self.source.read(self.offsets[at]..self.offsets[at + 1])?;
        if leaf(&entries) != *expected {
            return Err(FileError::Damaged(index));
        }
        Ok(entries)
    }

    /// Returns the input of the transaction that loads the chunk at `index`.
    ///
    /// # Errors
    ///
    /// Fails if there is no such chunk, or it cannot be read or does not have its hash.
    pub fn call(&self, index: u64) -> Result<Bytes, FileError> {
        let entries = self.chunk(index)?;
        let call = ChunkCall {
            index,
            count: self.count(),
            proof: self.tree.proof(index as usize),
            entries: entries.into(),
        };
        Ok(alloy_rlp::encode(call).into())
    }
}
