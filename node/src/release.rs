//! The peer protocols, ledger formats, protocol versions and storage engines that a release of the program supports
//! (docs/guides/upgrade.md).

use std::fmt;
use std::ops::RangeInclusive;
use std::sync::OnceLock;

use althing_execution::Versions;
use althing_ledger::format::{self, Migration};
use althing_types::config::StorageEngine;

static OF_PROGRAM: OnceLock<Release> = OnceLock::new();

/// The peer protocols, ledger migrations and protocol versions that a build supports. Only the program's `main` can set
/// them, so no configuration can change them.
#[derive(Clone, Debug)]
pub struct Release {
    pub peer_protocols: RangeInclusive<u16>,
    pub migrations: &'static [Migration],
    pub versions: Versions,
}

impl Release {
    /// The protocols and formats that this version of `althing-node` supports.
    pub const THIS: Self = Self {
        peer_protocols: althing_network::PEER_PROTOCOLS,
        migrations: format::MIGRATIONS,
        versions: Versions::RELEASED,
    };

    pub(crate) fn install(self) {
        format::install(OF_PROGRAM.get_or_init(|| self).migrations);
    }

    /// Returns the release that this process's `main` installed, or `THIS` by default.
    pub(crate) fn running() -> &'static Self {
        OF_PROGRAM.get_or_init(|| Self::THIS)
    }
}

impl fmt::Display for Release {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let peers = &self.peer_protocols;
        let oldest = format::OLDEST_FORMAT;
        writeln!(f, "peer protocols     {} to {}", peers.start(), peers.end())?;
        writeln!(
            f,
            "ledger formats     {oldest} to {}",
            oldest as usize + self.migrations.len()
        )?;
        writeln!(f, "protocol versions  1 to {}", self.versions.newest())?;
        // `althing up` looks for an engine's name in this output.
        let engines = StorageEngine::NAMES
            .iter()
            .filter(|(_, engine)| althing_store::supports(*engine));
        let names: Vec<_> = engines.map(|(name, _)| *name).collect();
        write!(f, "storage engines    {}", names.join(" "))
    }
}
