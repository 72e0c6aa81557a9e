//! The errors of reading a key or certificate file.

/// The reason why a key or certificate file is rejected. The messages are worded to be printed after the file's name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("{0}")]
    Malformed(String),
    /// The file holds a key of an unsupported algorithm or curve. The text describes it, for example `an RSA key`.
    #[error("it holds {0}")]
    OtherKind(String),
    /// The key is encrypted and no passphrase was given. The caller should add to the message where to supply one.
    #[error("it is encrypted, and no passphrase is given")]
    PassphraseMissing,
    #[error("the passphrase is wrong, or the encrypted key was altered")]
    PassphraseWrong,
}

impl Error {
    pub(crate) fn malformed(why: impl Into<String>) -> Self {
        Self::Malformed(why.into())
    }
}
