//! The protocol versions that a program can execute. System contracts have their own list.

use revm::primitives::hardfork::SpecId;

use crate::system::NEWEST_WITH_CONTRACT;

/// The newest protocol version of [`Versions::RELEASED`].
pub const PROTOCOL_VERSION_MAX: u32 = Versions::RELEASED.newest();

/// A protocol version that the program does not support.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error(
    "protocol version {found} is not known; this program supports up to {newest}. Install a release of althing-node that supports \
     protocol version {found}, as its change log says, and leave the data where they are"
)]
pub struct UnknownProtocolVersion {
    pub found: u32,
    pub newest: u32,
}

/// The parameters of the EVM from one protocol version on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Revision {
    pub since: u32,
    pub spec: SpecId,
    /// Bytes of code that an account may hold.
    pub code_bytes_max: usize,
}

impl Revision {
    /// Osaka, with FISCO's 256 KiB of code.
    pub const FIRST: Self = Self {
        since: 1,
        spec: SpecId::OSAKA,
        code_bytes_max: 0x4_0000,
    };
}

/// Revisions, oldest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Versions(pub &'static [Revision]);

impl Versions {
    /// A row never changes once it is released: old blocks are executed under it.
    pub const RELEASED: Self = Self(&[Revision::FIRST]);

    /// The newest version that has a revision or adds a system contract.
    pub const fn newest(self) -> u32 {
        match self.0.last() {
            Some(last) if last.since > NEWEST_WITH_CONTRACT => last.since,
            _ => NEWEST_WITH_CONTRACT,
        }
    }

    pub(crate) fn revision(self, version: u32) -> Result<Revision, UnknownProtocolVersion> {
        let newest = self.newest();
        let found = self.0.iter().rfind(|it| (it.since..=newest).contains(&version));
        found.copied().ok_or(UnknownProtocolVersion { found: version, newest })
    }
}
