//! The supported protocol versions and their EVM parameters. The system contracts of each version are listed in
//! `system/contracts`.

use althing_types::extension::ExtensionSetting;
use revm::primitives::hardfork::SpecId;

use crate::extension::{Extension, MissingExtension};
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

/// The reason why a program cannot execute a group's blocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unsupported {
    #[error(transparent)]
    ProtocolVersion(#[from] UnknownProtocolVersion),
    #[error(transparent)]
    Extension(#[from] MissingExtension),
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

/// The protocol versions and the versions of extensions that a program can execute.
#[derive(Clone, Copy, Debug)]
pub struct Versions {
    /// The sets of EVM parameters, ordered by protocol version, oldest first.
    pub revisions: &'static [Revision],
    pub extensions: &'static [Extension],
}

impl Versions {
    /// The protocol versions that this release supports. A released entry must never change, because old blocks are
    /// executed with it.
    pub const RELEASED: Self = Self {
        revisions: &[Revision::FIRST],
        extensions: &[],
    };

    /// Returns the newest supported protocol version: the last one that changes the EVM's parameters or adds a system
    /// contract.
    pub const fn newest(self) -> u32 {
        match self.revisions.last() {
            Some(last) if last.since > NEWEST_WITH_CONTRACT => last.since,
            _ => NEWEST_WITH_CONTRACT,
        }
    }

    /// Returns the code of the extension that `setting` names, or fails if the program lacks that version.
    pub fn extension(self, setting: ExtensionSetting) -> Result<&'static Extension, MissingExtension> {
        let is_meant = |it: &&Extension| it.name == setting.name.as_str() && it.version == setting.version;
        self.extensions.iter().find(is_meant).ok_or(MissingExtension(setting))
    }

    pub(crate) fn revision(self, version: u32) -> Result<Revision, UnknownProtocolVersion> {
        let newest = self.newest();
        let found = self.revisions.iter().rfind(|it| (it.since..=newest).contains(&version));
        found.copied().ok_or(UnknownProtocolVersion { found: version, newest })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn released_versions_have_no_hooks() {
        assert!(
            Versions::RELEASED
                .revisions
                .iter()
                .all(|revision| revision.hooks.is_none())
        );
    }
}
