//! The columns of a group's database, and the column families in which RocksDB keeps them.

/// A separate, ordered key space in a group's database, comparable to a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Column {
    /// Holds the format version, identity, genesis document, head, sealer sets, and the log and account indexes.
    Meta,
    /// Maps a height to the block's header and consensus metadata (`Section`).
    Headers,
    /// Maps a height to the block's transactions and their senders.
    Bodies,
    /// Maps a height and a transaction index to the receipt.
    Receipts,
    /// Maps a transaction's hash to its block height and index.
    Transactions,
    /// Maps a block's hash to its height.
    BlockHashes,
    /// Maps a height to the block's commit certificate.
    Certificates,
    /// Maps an address to the account's latest value.
    Accounts,
    /// Maps an address and a slot number to the slot's latest value.
    Slots,
    /// Maps a hash to contract code, or to another byte string such as a table row (ADR 0064).
    Code,
    /// Maps an account or slot and a height to the value that the block at that height replaced.
    History,
    /// Maps a trie node's owner and hash to the height of the block that last created it, and the node. Used only by
    /// groups with `state: MPT`.
    Trie,
    /// Maps a height to the block's net changes. Used only by groups with an external database.
    Changes,
    /// Holds the records of the consensus vote log. Used only in an external database.
    Votes,
    /// Maps a key of [`Self::Code`] to the number of accounts and slots that refer to it. Used only on a local disk.
    References,
    /// Maps a height to the keys of [`Self::Code`] and [`Self::Trie`] that the block made obsolete. Used only on a local disk.
    Obsolete,
}

impl Column {
    /// All columns.
    pub const ALL: [Self; 16] = [
        Self::Meta,
        Self::Headers,
        Self::Bodies,
        Self::Receipts,
        Self::Transactions,
        Self::BlockHashes,
        Self::Certificates,
        Self::Accounts,
        Self::Slots,
        Self::Code,
        Self::History,
        Self::Trie,
        Self::Changes,
        Self::Votes,
        Self::References,
        Self::Obsolete,
    ];

    /// Returns the columns that an external database has.
    pub fn stored() -> impl Iterator<Item = Self> + Clone {
        Self::ALL.into_iter().filter(|column| !column.is_local())
    }

    /// Returns whether the column only serves pruning, so that an external database lacks it.
    pub const fn is_local(self) -> bool {
        matches!(self, Self::References | Self::Obsolete)
    }

    /// Returns the column's name in an external database. The names are part of the storage format.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Meta => "meta",
            Self::Headers => "headers",
            Self::Bodies => "bodies",
            Self::Receipts => "receipts",
            Self::Transactions => "transactions",
            Self::BlockHashes => "block_hashes",
            Self::Certificates => "certificates",
            Self::Accounts => "accounts",
            Self::Slots => "slots",
            Self::Code => "code",
            Self::History => "history",
            Self::Trie => "trie",
            Self::Changes => "changes",
            Self::Votes => "votes",
            Self::References => "references",
            Self::Obsolete => "obsolete",
        }
    }

    /// Returns the RocksDB column family that holds this column, and the byte that prefixes its keys there. Both are
    /// part of the storage format.
    pub(super) const fn place(self) -> (Family, u8) {
        match self {
            Self::Meta => (Family::Meta, b'm'),
            Self::Accounts => (Family::State, b'a'),
            Self::Slots => (Family::State, b's'),
            Self::Code => (Family::State, b'c'),
            Self::References => (Family::State, b'r'),
            Self::Changes => (Family::Meta, b'd'),
            Self::Obsolete => (Family::Meta, b'o'),
            Self::Votes => (Family::Meta, b'v'),
            Self::Transactions => (Family::Hashes, b't'),
            Self::BlockHashes => (Family::Hashes, b'b'),
            Self::Trie => (Family::Hashes, b'n'),
            Self::Headers => (Family::Headers, 0),
            Self::Bodies => (Family::Bodies, 0),
            Self::Receipts => (Family::Receipts, 0),
            Self::Certificates => (Family::Certificates, 0),
            Self::History => (Family::History, 0),
        }
    }
}

/// A column family of RocksDB. Each takes about 70 KiB of memory even when empty, so columns that are used alike share one. A column
/// that only grows at its end has its own: RocksDB then moves its files instead of rewriting them.
#[derive(Clone, Copy, Debug)]
pub(super) enum Family {
    State,
    /// Mostly the indexes of logs and accounts. They grow faster than the state, whose files they must not make
    /// RocksDB rewrite.
    Meta,
    Hashes,
    Headers,
    Bodies,
    Receipts,
    Certificates,
    History,
}

impl Family {
    pub(super) const ALL: [Self; 8] = [
        Self::State,
        Self::Meta,
        Self::Hashes,
        Self::Headers,
        Self::Bodies,
        Self::Receipts,
        Self::Certificates,
        Self::History,
    ];

    /// Returns the column family's name in RocksDB. The names are part of the storage format.
    pub(super) const fn name(self) -> &'static str {
        match self {
            // RocksDB always creates this family.
            Self::State => "default",
            Self::Meta => "meta",
            Self::Hashes => "hashes",
            Self::Headers => "headers",
            Self::Bodies => "bodies",
            Self::Receipts => "receipts",
            Self::Certificates => "certificates",
            Self::History => "history",
        }
    }

    /// Returns whether the family gets point lookups of keys that may be absent, which makes a Bloom filter worthwhile.
    pub(super) const fn is_looked_up(self) -> bool {
        matches!(self, Self::State | Self::Hashes)
    }

    /// Returns whether the family's data consists mostly of hashes, which do not compress.
    pub(super) const fn is_incompressible(self) -> bool {
        matches!(self, Self::Hashes)
    }
}
