//! The accounts with which the console signs transactions, and their key files. Error messages never include a key
//! file's contents.

use std::fs::{self, DirBuilder};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use alloy_primitives::{Bytes, TxKind, U256, hex};
use althing_crypto::{AccountSignature, Signer};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::{KeyKind, KeyPurpose};
use althing_planner::suite;
use althing_planner::transaction::{ChainTarget, SignedTransaction, VALID_BLOCKS};
use althing_types::genesis::Cryptography;
use althing_types::{Address, FiscoRequest, FiscoSignature};
use anyhow::Context;

use crate::{key_file, paths};

/// The folder of stored account keys, relative to the user's state home. It is outside the state directory of `althing
/// up`, so that `althing down --delete` keeps the keys.
const FOLDER: &str = "althing-console/accounts";
/// The gas limit written into the console's transactions. The value is nominal, because the group's own per-transaction
/// limit applies.
const GAS: u64 = 30_000_000;

/// An account together with its private key, which the console uses to sign transactions.
#[derive(Debug)]
pub(crate) struct Account {
    pub address: Address,
    key: PrivateKey,
}

impl Account {
    pub(super) fn new(key: PrivateKey) -> anyhow::Result<Self> {
        let address = key.public().account().context("it is not the key of an account")?;
        Ok(Self { address, key })
    }

    pub(crate) fn generate(cryptography: Cryptography) -> anyhow::Result<Self> {
        let mut drawn = Ok(());
        let mut entropy = |bytes: &mut [u8]| drawn = drawn.and_then(|()| getrandom::fill(bytes));
        let key = PrivateKey::generate(KeyKind::new(KeyPurpose::Account, cryptography), &mut entropy);
        drawn.context("get random bytes from the operating system")?;
        Self::new(key?)
    }

    /// Loads an account from a secp256k1 or SM2 key file, asking for the passphrase if the file is encrypted.
    pub(super) fn load(file: &Path) -> anyhow::Result<Self> {
        let read = || Self::new(key_file::read(KeyPurpose::Account, file)?);
        read().with_context(|| format!("read the account's key in {}", file.display()))
    }

    /// Saves the private key to a new file that only its owner can read, and returns the path. Without `file`, the key
    /// goes into the folder of stored accounts.
    pub(crate) fn save(&self, file: Option<&Path>) -> anyhow::Result<PathBuf> {
        let file = match file {
            Some(file) => file.to_owned(),
            None => {
                let folder = folder(self.cryptography())?;
                let built = DirBuilder::new().recursive(true).mode(0o700).create(&folder);
                built.with_context(|| format!("make {}", folder.display()))?;
                stored_file(self.cryptography(), self.address)?
            }
        };
        key_file::create(&file, &self.key.to_pem())?;
        Ok(file)
    }

    pub(super) const fn cryptography(&self) -> Cryptography {
        self.key.kind().cryptography()
    }

    /// Builds and signs a transaction in FISCO's format. Unlike the operator, the console chooses the transaction's
    /// `randomid` (FISCO's replacement for the nonce) at random, so that two identical payments at the same height are
    /// distinct transactions.
    pub(super) fn sign(&self, chain: ChainTarget, to: TxKind, input: Bytes) -> anyhow::Result<SignedTransaction> {
        let mut id = [0; 32];
        getrandom::fill(&mut id).context("get random bytes from the operating system")?;
        let hash = suite::of(self.cryptography()).hash_fn();
        let request = FiscoRequest {
            random_id: U256::from_be_bytes(id),
            gas: U256::from(GAS),
            block_limit: chain.height.saturating_add(VALID_BLOCKS),
            to,
            input,
            chain_id: chain.chain_id,
            group_id: chain.group.get().into(),
            ..FiscoRequest::default()
        };
        let AccountSignature { r, s, signer } = self.key.sign_account(&request.signing_hash(hash))?;
        let signature = match signer {
            Signer::OddY(odd) => FiscoSignature::recoverable(r, s, odd),
            Signer::PublicKey(public_key) => FiscoSignature::with_key(r, s, &public_key),
        };
        let raw = request.signed(signature).encode();
        Ok(SignedTransaction {
            hash: hash(&raw),
            raw: hex::encode_prefixed(raw),
        })
    }
}

fn folder(cryptography: Cryptography) -> anyhow::Result<PathBuf> {
    let base = paths::state_home().context("neither XDG_STATE_HOME nor HOME is set; name a file")?;
    Ok(base.join(FOLDER).join(match cryptography {
        Cryptography::Standard => "ecdsa",
        Cryptography::Sm => "sm",
    }))
}

/// Returns the default path of an account's key file, which `newAccount` uses when no file name is given.
pub(super) fn stored_file(cryptography: Cryptography, address: Address) -> anyhow::Result<PathBuf> {
    Ok(folder(cryptography)?.join(format!("{address:#x}.pem")))
}

/// Lists the addresses in the folder of stored accounts for `cryptography`, in ascending order. Only the file names are
/// read.
pub(super) fn stored(cryptography: Cryptography) -> Vec<Address> {
    let files = folder(cryptography).ok().and_then(|folder| fs::read_dir(folder).ok());
    let address = |file: fs::DirEntry| file.file_name().to_str()?.strip_suffix(".pem")?.parse().ok();
    let mut addresses: Vec<Address> = files.into_iter().flatten().flatten().filter_map(address).collect();
    addresses.sort_unstable();
    addresses
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;

    #[test]
    fn key_files_are_private_and_never_overwritten() {
        for cryptography in [Cryptography::Standard, Cryptography::Sm] {
            let folder = tempfile::tempdir().unwrap();
            let file = folder.path().join("a.pem");
            let account = Account::generate(cryptography).unwrap();
            account.save(Some(&file)).unwrap();
            assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
            assert!(Account::generate(cryptography).unwrap().save(Some(&file)).is_err());
            let loaded = Account::load(&file).unwrap();
            assert_eq!((loaded.address, loaded.cryptography()), (account.address, cryptography));
        }
    }

    #[test]
    fn equal_calls_are_different_transactions() {
        let account = Account::generate(Cryptography::Standard).unwrap();
        let chain = ChainTarget {
            chain_id: 1,
            group: 1.try_into().unwrap(),
            height: 0,
        };
        let hash = || account.sign(chain, TxKind::Create, Bytes::new()).unwrap().hash;
        assert_ne!(hash(), hash());
    }
}
