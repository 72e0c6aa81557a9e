//! The supported protocol versions and their EVM parameters. The system contracts of each version are listed in
//! `system/contracts`.

use revm::primitives::hardfork::SpecId;

use crate::hooks::Hooks;
use crate::system::NEWEST_WITH_CONTRACT;

/// The newest protocol version that this release supports ([`Versions::RELEASED`]).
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
#[derive(Clone, Copy, Debug)]
pub struct Revision {
    pub since: u32,
    pub spec: SpecId,
    /// The maximum size of a deployed contract's code, in bytes.
    pub code_bytes_max: usize,
    /// The faults that a test program plants in execution. A released revision has none.
    pub hooks: Option<&'static dyn Hooks>,
}

impl Revision {
    /// The parameters of protocol version 1: Ethereum's Osaka fork, with FISCO's code size limit of 256 KiB.
    pub const FIRST: Self = Self {
        since: 1,
        spec: SpecId::OSAKA,
        code_bytes_max: 0x4_0000,
        hooks: None,
    };
}

/// The sets of EVM parameters that a program supports, ordered by protocol version, oldest first.
#[derive(Clone, Copy, Debug)]
pub struct Versions(pub &'static [Revision]);

impl Versions {
    /// The protocol versions that this release supports. A released entry must never change, because old blocks are
    /// executed with it.
    pub const RELEASED: Self = Self(&[Revision::FIRST]);

    /// Returns the newest supported protocol version: the last one that changes the EVM's parameters or adds a system
    /// contract.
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_versions_have_no_hooks() {
        assert!(Versions::RELEASED.0.iter().all(|revision| revision.hooks.is_none()));
    }
}
