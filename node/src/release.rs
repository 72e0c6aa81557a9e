//! The peer protocols, ledger formats, protocol versions, extensions and storage engines that a build of the program
//! supports (docs/guides/upgrade.md).

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::RangeInclusive;
use std::sync::OnceLock;

use althing_execution::Versions;
use althing_execution::extension::Extension;
use althing_ledger::format::{self, Migration};
use althing_types::config::StorageEngine;
use althing_types::extension::ExtensionName;
use anyhow::{Context as _, ensure};

static OF_PROGRAM: OnceLock<Release> = OnceLock::new();

/// The peer protocols, ledger migrations, protocol versions and extensions that a build supports. Only the program's
/// `main` can set them, so no configuration can change them.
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

    /// Returns this release with a user's own system contracts (docs/guides/extensions.md). List every version that a
    /// group has ever run, because a node executes each block with the version of its time.
    #[must_use]
    pub const fn with_extensions(mut self, extensions: &'static [Extension]) -> Self {
        self.versions.extensions = extensions;
        self
    }

    /// Checks that a group could switch on each extension, and that its name and version identify it.
    pub(crate) fn check_extensions(&self) -> anyhow::Result<()> {
        let mut seen = BTreeSet::new();
        for Extension { name, version, .. } in self.versions.extensions {
            let parsed = name.parse::<ExtensionName>();
            parsed.with_context(|| format!("this program has an extension named {name:?}"))?;
            ensure!(
                *version > 0,
                "this program has version 0 of the extension {name}; versions begin at 1"
            );
            ensure!(
                seen.insert((name, version)),
                "this program has version {version} of the extension {name} twice; remove one, or give it another version"
            );
        }
        Ok(())
    }

    /// Returns the versions that the program has of each extension, by name.
    pub(crate) fn extension_versions(&self) -> BTreeMap<String, Vec<u32>> {
        let mut versions = BTreeMap::<_, Vec<_>>::new();
        for extension in self.versions.extensions {
            versions
                .entry(extension.name.to_owned())
                .or_default()
                .push(extension.version);
        }
        versions
    }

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
        for Extension { name, version, .. } in self.versions.extensions {
            writeln!(f, "extension          {name} {version}")?;
        }
        // `althing up` looks for an engine's name in this output.
        let engines = StorageEngine::NAMES
            .iter()
            .filter(|(_, engine)| althing_store::supports(*engine));
        let names: Vec<_> = engines.map(|(name, _)| *name).collect();
        write!(f, "storage engines    {}", names.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extension_that_no_group_could_name_is_refused() {
        let check = |listed: &[(&'static str, u32)]| {
            let extensions = listed.iter().map(|&(name, version)| Extension {
                name,
                version,
                functions: &[],
                run: |_, _| Ok(vec![]),
            });
            let release = Release::THIS.with_extensions(extensions.collect::<Vec<_>>().leak());
            release.check_extensions().map_err(|error| error.to_string())
        };
        assert_eq!(check(&[("a", 1), ("a", 2), ("b", 1)]), Ok(()));
        assert!(check(&[("A", 1)]).unwrap_err().contains("named \"A\""));
        assert!(check(&[("a", 0)]).unwrap_err().contains("begin at 1"));
        assert!(check(&[("a", 1), ("a", 1)]).unwrap_err().contains("twice"));
    }
}
