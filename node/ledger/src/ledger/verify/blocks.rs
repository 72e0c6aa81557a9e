//! Follows the chain from the genesis, and derives the rows of each block from what its certificate proves.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use althing_types::genesis::{StateKind, canonical_document, genesis_hash};
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{B256, Block, CommitCertificate, Receipt, SealerSet};

use super::{CHANGED, Check, MISSING, OVERWRITTEN, Progress, Stop, Verification, wrong};
use crate::copy::Changes;
use crate::error::StorageResultExt;
use crate::format::{self, OLDEST_FORMAT};
use crate::ledger::commit::{write_block, write_head};
use crate::ledger::open::placeholder;
use crate::ledger::topic_salt::TopicSalt;
use crate::ledger::{Head, account_index};
use crate::records::{self, BodyRecord, Identity, StoredHeader, StoredReceipt};
use crate::state::{Layer, trie_root};
use crate::storage::{Batch, Column, StorageError};
use crate::trie::NodeSource;
use crate::{LedgerError, keys};

/// The chain as far as it is proven.
struct Chain {
    head: Head,
    salt: TopicSalt,
    /// The row of sealers that the head wrote. A recovery in the next block replaces it.
    announced: Option<Vec<u8>>,
    /// The newest values of [`OVERWRITTEN`] according to the blocks.
    overwritten: BTreeMap<Vec<u8>, Vec<u8>>,
    /// The newest hash of the whole state: its height, the hash, and the block whose changes hold it.
    state_hash: Option<(u64, B256, u64)>,
    /// Whether some blocks are from before a move into the store. Their changes lack the records.
    is_moved: bool,
}

impl Check<'_> {
    /// `stored` has the values of [`OVERWRITTEN`].
    pub(super) fn blocks(&mut self, stored: &[Option<Vec<u8>>]) -> Result<(), Stop> {
        let (of, head) = (self.of, self.verdict.height);
        let salt = TopicSalt::of_row(&of.required(Column::Meta, keys::TOPIC_SALT)?, of.hash);
        let mut chain = Chain {
            salt: salt.ok_or_else(|| wrong(Column::Meta, keys::TOPIC_SALT, CHANGED))?,
            head: placeholder(of.genesis, of.hash),
            announced: None,
            overwritten: BTreeMap::new(),
            state_hash: None,
            is_moved: false,
        };
        let last = keys::height(head);
        if of.store.get(Column::Headers, &last)?.is_none() && of.store.get(Column::Bodies, &last)?.is_none() {
            return Err(wrong(
                Column::Meta,
                keys::HEAD,
                "the store lacks the block that it names",
            ));
        }
        for height in 0..=head {
            (of.progress)(Progress::Block { height, head });
            self.block(height, &mut chain)?;
        }
        if let Some(sealers) = &chain.announced {
            self.expect(Column::Meta, &keys::sealers(head + 1), sealers);
        }
        for (key, stored) in OVERWRITTEN.into_iter().zip(stored) {
            let expected = chain.overwritten.get(key);
            if expected != stored.as_ref() && (expected.is_some() || !chain.is_moved) {
                return Err(wrong(Column::Meta, key, stored.as_ref().map_or(MISSING, |_| CHANGED)));
            }
        }
        Ok(())
    }

    fn block(&mut self, height: u64, chain: &mut Chain) -> Result<(), Stop> {
        let (of, key) = (self.of, keys::height(height));
        let (block, hash) = of.read_block(height, &chain.head)?;
        let in_body = |why| wrong(Column::Bodies, &key, why);
        let senders = of.rules.senders(&block).map_err(in_body)?;
        let recovered = of.rules.recovered_sealers(&block).map_err(in_body)?;
        let recovered_row = recovered.as_ref().map(records::encode_sealers);
        if let Some(row) = recovered_row.clone().or_else(|| chain.announced.take()) {
            self.expect(Column::Meta, &keys::sealers(height), &row);
        }
        if height > 0 {
            let sealers = recovered.as_ref().unwrap_or(&chain.head.next_sealers);
            let certificate = of.read_certificate(&block, hash, sealers)?;
            self.expect(Column::Certificates, &key, &certificate.encode());
        }
        let receipts = of.read_receipts(&block)?;
        let next_sealers = of.read_next_sealers(&block, &chain.head)?;
        let head = Head {
            height,
            hash,
            header: block.header.clone(),
            section: block.section.clone(),
            transactions_total: chain.head.transactions_total + receipts.len() as u64,
            failed_total: chain.head.failed_total + receipts.iter().filter(|it| !it.succeeded()).count() as u64,
            next_sealers: next_sealers.clone().unwrap_or_else(|| chain.head.next_sealers.clone()),
        };
        chain.announced = next_sealers.as_ref().map(records::encode_sealers);

        // The rows of `Column::Meta` that the block's changes may list.
        let mut meta: BTreeMap<_, _> = account_index::entries(&block, &senders, &receipts, true)
            .into_iter()
            .collect();
        meta.extend(recovered_row.map(|row| (keys::sealers(height), row)));
        let (mut batch, mut records) = (Batch::default(), Batch::default());
        write_block(&mut batch, &chain.salt, Arc::new(block), &head, receipts, senders);
        write_head(&mut records, &head, chain.announced.is_some());
        if height == 0 {
            of.write_identity(&mut batch);
            chain.salt.write(&mut batch);
        }
        for operation in batch.operations() {
            self.expect(
                operation.column,
                &operation.key,
                operation.value.as_deref().unwrap_or_default(),
            );
        }
        let written = batch.operations().iter().chain(records.operations());
        let written = written.filter(|it| it.column == Column::Meta);
        meta.extend(written.map(|it| (it.key.clone(), it.value.clone().unwrap_or_default())));
        chain
            .overwritten
            .extend(meta.get(keys::HEAD).map(|it| (keys::HEAD.to_vec(), it.clone())));

        let row = of.required(Column::Changes, &key)?;
        let changes = Changes::read(height, &row).map_err(|error| wrong(Column::Changes, &key, error))?;
        self.expect(Column::Changes, &key, &row);
        let is_whole = self.listed_records(height, &changes, meta, chain)?;
        self.state_root(&head, &changes, is_whole, chain)?;
        self.expect_versions(height, &changes);
        chain.head = head;
        Ok(())
    }

    /// Compares the records in a block's changes with those that it has written. Returns false for a block from before a move.
    fn listed_records(
        &mut self,
        height: u64,
        changes: &Changes,
        mut written: BTreeMap<Vec<u8>, Vec<u8>>,
        chain: &mut Chain,
    ) -> Result<bool, Stop> {
        let differs = || {
            wrong(
                Column::Changes,
                &keys::height(height),
                "its records are not those of the block",
            )
        };
        let is_whole = changes.meta.iter().any(|row| row.key[..] == *keys::HEAD);
        chain.is_moved |= !is_whole;
        for row in &changes.meta {
            let (key, value) = (&row.key[..], &row.value[..]);
            if key == keys::STATE_HASH || key == keys::INDEXED_BLOCKS {
                chain.overwritten.insert(key.to_vec(), value.to_vec());
            } else if written.remove(key).as_deref() != Some(value) {
                return Err(differs());
            } else if key.starts_with(keys::ACCOUNT_INDEX) {
                // A setting of that time decided which accounts were indexed.
                self.expect(Column::Meta, key, value);
            }
        }
        let is_required =
            |key: &Vec<u8>| !key.starts_with(keys::ACCOUNT_INDEX) && (is_whole || key.starts_with(keys::LOGS));
        if written.keys().any(is_required) {
            return Err(differs());
        }
        let listed = changes.state_hash().map(|(base, hash)| (base, hash, height));
        chain.state_hash = listed.or(chain.state_hash);
        Ok(is_whole)
    }

    /// Proves a block's changes by its state root, and looks for the code and the trie nodes that it wrote.
    fn state_root(&mut self, head: &Head, changes: &Changes, is_whole: bool, chain: &Chain) -> Result<(), Stop> {
        let (of, key, parent_root) = (self.of, keys::height(head.height), chain.head.state_root());
        let in_changes = |why: String| wrong(Column::Changes, &key, why);
        let layer = changes
            .layer(parent_root)
            .map_err(|error| in_changes(error.to_string()))?;
        let (mut why, mut nodes) = ("they do not lead to the block's state root".to_owned(), BTreeSet::new());
        let root = match of.genesis.state {
            StateKind::Mpt => of.trie_root(head.height, &layer, &mut nodes)?,
            StateKind::Storage => {
                let due = of.genesis.snapshots().marked_by(head.height);
                let known = chain.state_hash.filter(|(base, ..)| Some(*base) == due);
                if let Some((.., listed)) = known {
                    why += &format!(", with the hash of the whole state in the changes of block {listed}");
                }
                if due.is_some() && known.is_none() && chain.is_moved {
                    self.verdict.unproven_roots += 1;
                    head.state_root()
                } else {
                    let (version, full) = (head.section.protocol_version, known.map(|(_, hash, _)| hash));
                    crate::state::state_digest(of.hash, version, &layer, full)
                }
            }
        };
        if root != head.state_root() {
            return Err(in_changes(why));
        }
        if is_whole && !changes.nodes.iter().collect::<BTreeSet<_>>().into_iter().eq(&nodes) {
            return Err(in_changes("its trie nodes are not those of the block".into()));
        }
        let deployed = layer.accounts.iter().filter_map(|change| {
            let code_hash = change.new?.code_hash;
            (code_hash != EMPTY_CODE_HASH && change.old.is_none_or(|old| old.code_hash != code_hash))
                .then_some(code_hash)
        });
        let code: BTreeSet<B256> = deployed.chain(changes.code.iter().copied()).collect();
        for (column, hashes) in [(Column::Code, code), (Column::Trie, nodes)] {
            for hash in hashes {
                if of.store.get(column, hash.as_slice())?.is_none() {
                    let why = format!("{MISSING}, and the changes of block {} name it", head.height);
                    self.note(column, hash.as_slice(), &why);
                }
            }
        }
        Ok(())
    }
}

impl Verification<'_> {
    /// A block that follows `parent`, and its hash. Its transactions are not compared with the header yet.
    fn read_block(&self, height: u64, parent: &Head) -> Result<(Block, B256), Stop> {
        let key = keys::height(height);
        let stored = StoredHeader::read(height, &self.required(Column::Headers, &key)?);
        let stored = stored.and_then(|it| it.verify(self.hash));
        let StoredHeader {
            hash, section, header, ..
        } = stored.map_err(|error| wrong(Column::Headers, &key, error))?;
        if height == 0 && section.genesis != Some(genesis_hash(self.genesis, self.hash)) {
            return Err(wrong(
                Column::Headers,
                &key,
                "it is not of the genesis in the node's files",
            ));
        }
        if header.parent_hash != parent.hash {
            return Err(wrong(Column::Headers, &key, "it does not follow the block before it"));
        }
        let transactions = BodyRecord::read(height, &self.required(Column::Bodies, &key)?).and_then(|body| {
            let decoded = |index| body.transaction(height, index, self.hash).transpose();
            (0..).map_while(decoded).collect()
        });
        let transactions = transactions.map_err(|error| wrong(Column::Bodies, &key, error))?;
        Ok((
            Block {
                header,
                section,
                transactions,
            },
            hash,
        ))
    }

    fn read_certificate(&self, block: &Block, hash: B256, sealers: &SealerSet) -> Result<CommitCertificate, Stop> {
        let key = keys::height(block.height());
        let invalid = |why: String| wrong(Column::Certificates, &key, why);
        let certificate = CommitCertificate::decode(&self.required(Column::Certificates, &key)?);
        let certificate = certificate.map_err(|error| invalid(error.to_string()))?;
        self.rules.certificate(block, &certificate, sealers).map_err(invalid)?;
        if certificate.height != block.height() {
            return Err(invalid(format!("it is that of block {}", certificate.height)));
        }
        if certificate.block != hash {
            return Err(wrong(Column::Headers, &key, "the sealers have certified another block"));
        }
        Ok(certificate)
    }

    fn read_receipts(&self, block: &Block) -> Result<Vec<Receipt>, Stop> {
        let (height, count) = (block.height(), block.transactions.len());
        let first = keys::position(height, 0);
        let (mut rows, mut receipts) = (self.store.iterate(Column::Receipts, &first), Vec::with_capacity(count));
        for index in 0..count as u32 {
            let key = keys::position(height, index);
            // The scan of the column names a row that was put between two receipts.
            let row = rows
                .find(|row| !matches!(row, Ok((found, _)) if found[..] < key[..]))
                .transpose()?;
            let row = row.filter(|(found, _)| found[..] == key);
            let (_, value) = row.ok_or_else(|| wrong(Column::Receipts, &key, MISSING))?;
            let stored = StoredReceipt::read(height, index, &value);
            receipts.push(stored.map_err(|error| wrong(Column::Receipts, &key, error))?.receipt);
        }
        match self.rules.receipts(block, &receipts) {
            Ok(()) => Ok(receipts),
            Err(why) if count == 1 => Err(wrong(Column::Receipts, &first, why)),
            Err(why) => {
                let why = format!("one of the {count} rows that begin with this key is changed: {why}");
                Err(wrong(Column::Receipts, &keys::height(height), why))
            }
        }
    }

    /// The sealers after a block, if it has written a row of them.
    fn read_next_sealers(&self, block: &Block, parent: &Head) -> Result<Option<SealerSet>, Stop> {
        let (height, named) = (block.height(), block.section.next_sealers);
        if height > 0 && named == parent.section.next_sealers {
            return Ok(None);
        }
        let key = keys::sealers(height + 1);
        let read = |row: &[u8]| {
            records::decode_sealers(row)
                .ok()
                .filter(|it| it.hash(self.hash) == named)
        };
        if let Some(sealers) = read(&self.required(Column::Meta, &key)?) {
            return Ok(Some(sealers));
        }
        // The row may be that of a recovery in the next block. These sealers have then certified nothing.
        let next = Head {
            hash: block.hash(self.hash),
            ..parent.clone()
        };
        let next = self.read_block(height + 1, &next).ok();
        let recovered = next.and_then(|(next, _)| self.rules.recovered_sealers(&next).ok().flatten());
        let recovered =
            recovered.ok_or_else(|| wrong(Column::Meta, &key, format!("block {height} names other sealers")))?;
        let changes = self.store.get(Column::Changes, &keys::height(height))?;
        let listed = changes
            .and_then(|row| Changes::read(height, &row).ok())
            .unwrap_or_default()
            .meta;
        let listed = listed
            .iter()
            .find(|row| row.key[..] == key[..])
            .and_then(|row| read(&row.value));
        Ok(Some(listed.unwrap_or(recovered)))
    }

    fn write_identity(&self, batch: &mut Batch) {
        let identity = Identity {
            node_id: self.node.as_bytes().to_vec().into(),
            chain_id: self.genesis.chain_id,
            group_id: self.genesis.group_id.get(),
            genesis_hash: genesis_hash(self.genesis, self.hash),
        };
        // A migration raises the format. A row that cannot be read here is reported when its column is.
        let marker = self.store.get(Column::Meta, keys::FORMAT).ok().flatten();
        let stored = marker.as_deref().and_then(format::of_marker);
        let expected = stored.filter(|it| format::readable().contains(it));
        batch.put(
            Column::Meta,
            keys::FORMAT,
            expected.unwrap_or(OLDEST_FORMAT).to_be_bytes(),
        );
        batch.put(Column::Meta, keys::IDENTITY, alloy_rlp::encode(identity));
        batch.put(Column::Meta, keys::GENESIS, canonical_document(self.genesis));
    }

    /// The root after a block's changes. Adds the hashes of its new nodes to `nodes`.
    fn trie_root(&self, height: u64, layer: &Layer, nodes: &mut BTreeSet<B256>) -> Result<B256, Stop> {
        let source = CheckedNodes {
            of: self,
            faulty: Cell::new(None),
        };
        match (trie_root(layer, &source, self.hash), source.faulty.get()) {
            (Ok((root, new)), _) => {
                nodes.extend(new.keys());
                Ok(root)
            }
            (_, Some((hash, why))) => Err(wrong(Column::Trie, hash.as_slice(), why)),
            (Err(error @ LedgerError::Storage { .. }), _) => Err(StorageError::from(error).into()),
            (Err(error), _) => Err(wrong(Column::Changes, &keys::height(height), error)),
        }
    }
}

/// Otherwise a changed node would be blamed on the changes that are applied to it.
struct CheckedNodes<'a> {
    of: &'a Verification<'a>,
    faulty: Cell<Option<(B256, &'static str)>>,
}

impl NodeSource for CheckedNodes<'_> {
    fn node(&self, hash: &B256) -> Result<Vec<u8>, LedgerError> {
        match self
            .of
            .store
            .get(Column::Trie, hash.as_slice())
            .during("read a trie node")?
        {
            Some(node) if (self.of.hash)(&node) == *hash => Ok(node),
            other => {
                self.faulty.set(Some((*hash, other.map_or(MISSING, |_| CHANGED))));
                Err(LedgerError::missing_node(hash))
            }
        }
    }
}
