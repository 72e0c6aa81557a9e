//! The bytecode of the bridge's contracts. This project's own contracts are embedded in the program. Those of Hyperlane
//! and Safe are loaded from files and checked against embedded hashes.

use std::collections::BTreeMap;
use std::env;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use alloy_primitives::{Address, B256, Bytes, b256, hex, keccak256};
use anyhow::{Context, ensure};

/// The folder with the Hyperlane and Safe bytecode, relative to the program's directory or to the cache, where
/// `scripts/setup.sh bridge` installs it.
const FOLDER: &str = "bridge-contracts/hyperlane-12.1.0-lock-7.1.2-safe-1.4.1";

pub(crate) static HOOK: LazyLock<Bytes> = LazyLock::new(|| own(include_str!("../contracts/Hook.hex")));
pub(crate) static FOUNDER: LazyLock<Bytes> = LazyLock::new(|| own(include_str!("../contracts/Founder.hex")));
pub(crate) static SPAWNER: LazyLock<Bytes> = LazyLock::new(|| own(include_str!("../contracts/Spawner.hex")));
/// The bytecode of the contract that simulates a token transfer before deployment. Unlike the other artifacts, it is
/// runtime code rather than creation code.
pub(crate) static TRIAL: LazyLock<Bytes> = LazyLock::new(|| own(include_str!("../contracts/Trial.hex")));

pub(crate) fn own(digits: &str) -> Bytes {
    digits.parse().unwrap_or_default()
}

/// Identifies a third-party contract by its file name (without `.hex`) and the expected Keccak-256 hash of its creation
/// code.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pinned(&'static str, pub B256);

pub(crate) const SAFE: Pinned = Pinned(
    "Safe",
    b256!("bdd9e3833a8bdf0f6b4312e07bc851afc298d53690a00a28cade5de8b6ac0f36"),
);
pub(crate) const SAFE_PROXY: Pinned = Pinned(
    "SafeProxy",
    b256!("1856e0ee08399d74e0ea0b03adca210aeade6f748969ac023cdcb4dd62dcaf5f"),
);
pub(crate) const MULTI_SEND: Pinned = Pinned(
    "MultiSendCallOnly",
    b256!("a7934433f19155c708af2674b14c6c8b591fedbed7b01ce8cf64014f307468a0"),
);
pub(crate) const MULTISIG: Pinned = Pinned(
    "StorageMessageIdMultisigIsm",
    b256!("54159837ed9ed35a22a2e6c7cae63c8b30d2d55caf4add87b4d33939fa368e34"),
);
pub(crate) const MAILBOX: Pinned = Pinned(
    "Mailbox",
    b256!("c861736ac49916fb6beb1ac9884fd214fee767e391ec899742ee28907ef0c3d3"),
);
/// The lock is from Hyperlane's release 7.1.2. In later releases it is also a vault, whose entries pass no hook.
pub(crate) const LOCK: Pinned = Pinned(
    "HypERC20Collateral",
    b256!("95acaf9e4bad8e589dd7c726939f9b4277d2d6c806c44b322d6dd66e8deb6776"),
);
pub(crate) const WRAPPED_TOKEN: Pinned = Pinned(
    "HypERC20",
    b256!("adc8ea2f8932b7e3fd6c159c044d48de1d7fea23dcdd4201656734acca107e1b"),
);

/// Returns the creation code of a minimal, non-upgradeable proxy (ERC-1167) for the contract at `code`.
pub(crate) fn clone_of(code: Address) -> Vec<u8> {
    let before = hex!("3d602d80600a3d3981f3363d3d373d3d3d363d73");
    let after = hex!("5af43d82803e903d91602b57fd5bf3");
    [&before[..], &code[..], &after[..]].concat()
}

/// The creation code of the Hyperlane and Safe contracts, by hash. It is needed only to deploy a bridge.
#[derive(Clone, Debug)]
pub struct Artifacts(BTreeMap<B256, Bytes>);

impl Artifacts {
    /// Loads the contracts' bytecode from the program's directory, or else from the cache (`ALTHING_CACHE` or
    /// `~/.cache/althing`).
    ///
    /// # Errors
    ///
    /// Fails if a file is missing, unreadable or does not have the expected hash.
    pub fn find() -> anyhow::Result<Self> {
        let beside = env::current_exe().ok().and_then(|it| Some(it.parent()?.to_owned()));
        let in_home = || env::var_os("HOME").map(|home| Path::new(&home).join(".cache/althing"));
        let cache = env::var_os("ALTHING_CACHE").map(PathBuf::from).or_else(in_home);
        let mut folders = beside.into_iter().chain(cache).map(|it| it.join(FOLDER));
        let folder = folders.find(|it| it.is_dir()).with_context(|| {
            format!(
                "Hyperlane's and Safe's contracts are missing: {FOLDER} is neither beside this program nor in ~/.cache/althing; \
                 copy it there from the release's archive, or run scripts/setup.sh bridge in the repository"
            )
        })?;
        Self::read(&folder)
    }

    fn read(folder: &Path) -> anyhow::Result<Self> {
        let read = |Pinned(name, hash)| {
            let file = folder.join(format!("{name}.hex"));
            let text = std::fs::read_to_string(&file).with_context(|| format!("read {}", file.display()))?;
            let code = hex::decode(text.trim()).unwrap_or_default();
            ensure!(
                keccak256(&code) == hash,
                "{} is not the pinned contract; delete its folder, and run scripts/setup.sh bridge",
                file.display()
            );
            Ok((hash, code.into()))
        };
        let all = [SAFE, SAFE_PROXY, MULTI_SEND, MULTISIG, MAILBOX, LOCK, WRAPPED_TOKEN];
        all.into_iter().map(read).collect::<Result<_, _>>().map(Self)
    }

    pub(crate) fn code(&self, pinned: Pinned) -> Bytes {
        self.0.get(&pinned.1).cloned().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_with_other_code_is_refused() {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join("Safe.hex"), "6000").unwrap();
        let refusal = Artifacts::read(folder.path()).unwrap_err().to_string();
        assert!(refusal.contains("Safe.hex is not the pinned contract"), "{refusal}");
    }
}
