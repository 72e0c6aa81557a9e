//! The reasons for which a file is refused.

/// Why a file is refused. The text follows the file's name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("{0}")]
    Malformed(String),
    /// A sound key of another algorithm or curve, such as `an RSA key`.
    #[error("it holds {0}")]
    OtherKind(String),
    /// The caller knows where a passphrase belongs, and adds that.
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
