//! The errors for which FISCO's table contracts revert instead of returning a result code.

/// An error that reverts a table operation. Contracts can read the message, so its wording is part of the protocol. The
/// numbers are FISCO's error codes.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Exception {
    #[error("-50002: the name of a table may have 48 bytes")]
    LongTableName,
    #[error("-50003: the name of a field may have 64 bytes")]
    LongFieldName,
    #[error("-50004: the list of a table's fields may have 1024 bytes")]
    LongFieldList,
    /// A key is too long. Holds the maximum length in bytes.
    #[error("-50005: the key may have {0} bytes")]
    LongKey(usize),
    #[error("-50006: a value may have 16777215 bytes")]
    LongValue,
    #[error("-50006: a row may have {} bytes", super::page::ROW_BYTES_MAX)]
    LongRow,
    #[error("-50007: the field \"{0}\" is named twice")]
    DuplicateField(Name),
    #[error("-50008: the table name \"{0}\" may contain only letters, digits, $, _ and @")]
    InvalidTableName(Name),
    #[error("-50008: the field name \"{0}\" must consist of letters, digits, $, _ and @, and not begin with _")]
    InvalidFieldName(Name),
    #[error("-50100: there is no table \"{0}\"; createTable makes one")]
    NoTable(Name),
    #[error(
        "-50000: the signer, or a contract through which the call came, may not write to the table \"{0}\"; a vote of the committee can permit it (insert of 0x1005)"
    )]
    TableNotWritable(Name),
    #[error("the table has no field \"{0}\"; desc of 0x1002 lists its fields")]
    UnknownField(Name),
    #[error("the field \"{0}\" is missing or holds no decimal integer of 256 bits")]
    NoInteger(Name),
    #[error("the field \"{0}\" holds no address")]
    NoAddress(Name),
    /// An index into a list of entries is out of range. Holds the length of the list.
    #[error("the index is out of range: there are {0} entries")]
    NoEntry(usize),
    /// An address is not a table object of this transaction with the expected type. Holds the name of that type.
    #[error("an argument is no {0} of this transaction; a handle ends with the transaction that made it")]
    NoHandle(&'static str),
    /// The index of a key's rows does not fit its pages. Only a genesis snapshot from another program can cause this.
    #[error("the rows under this key of the table \"{0}\" were imported with a damaged index; use another key")]
    DamagedIndex(Name),
    #[error("no contract is registered under this name and version")]
    NotRegistered,
}

/// A caller-supplied name for use in an error message, truncated to 64 bytes and with unprintable bytes replaced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Name(String);

impl From<&[u8]> for Name {
    fn from(text: &[u8]) -> Self {
        let printable = |byte: &u8| {
            if byte.is_ascii_graphic() {
                char::from(*byte)
            } else {
                '?'
            }
        };
        Self(text.iter().take(64).map(printable).collect())
    }
}

impl std::fmt::Display for Name {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}
