//! The SM edition, which uses the Chinese national algorithms: SM3 for hashes, SM2 for account and node signatures, and
//! SM4 for encryption.

mod key;
mod verify;

use std::sync::Arc;

use alloy_primitives::{Address, B256, Bytes};
use sm3::{Digest, Sm3};
use zeroize::Zeroizing;

use self::key::Sm2Key;
use crate::aead::{Aead, Sm4Gcm};
use crate::batch::all_hold;
use crate::curve::{CurveParameters, SM2_NAME, SM2_ORDER, SM2_PRIME, uncompressed};
use crate::signature::PUBLIC_KEY;
use crate::{
    AccountKey, AccountSignature, HashFn, HintedSignature, KeyError, NodeKey, SignError, SignatureError, Signer,
    SigningKey, Suite, key_file,
};

/// The default signer identifier that SM2 hashes into every signature (GM/T 0009), as FISCO uses it.
const IDENTITY: &str = "1234567812345678";

/// The parameters of the SM2 curve, which the SM cryptographic edition uses for both account and node keys.
const SM2: CurveParameters = CurveParameters {
    name: SM2_NAME,
    order: SM2_ORDER,
    prime: SM2_PRIME,
    public_key: |secret| Sm2Key::new(secret).map(|key| key.public_key()),
    is_point: |key| sm2::PublicKey::from_sec1_bytes(&uncompressed(key)).is_ok(),
};

/// The suite of the Chinese national algorithms SM2, SM3 and SM4, compatible with FISCO BCOS.
///
/// The signed message is always a digest, which SM2 hashes again with the signer's public key and the default
/// identifier of GM/T 0009. An account signature includes the public key, because standard SM2 defines no key recovery
/// and FISCO's transactions carry the key.
#[derive(Clone, Copy, Debug, Default)]
pub struct SmSuite;

fn hash(bytes: &[u8]) -> B256 {
    B256::new(Sm3::digest(bytes).into())
}

/// Returns the account address of a public key: the last 20 bytes of its SM3 hash.
fn address(public_key: &[u8; 64]) -> Address {
    Address::from_word(hash(public_key))
}

fn public_key_of(signature: &AccountSignature) -> Result<&[u8; 64], SignatureError> {
    match &signature.signer {
        Signer::PublicKey(public_key) => Ok(public_key),
        Signer::OddY(_) => Err(SignatureError::Form { accepted: PUBLIC_KEY }),
    }
}

impl Suite for SmSuite {
    fn hash_fn(&self) -> HashFn {
        hash
    }

    fn aead(&self, key: &[u8; 32]) -> Box<dyn Aead> {
        Box::new(Sm4Gcm::new(key))
    }

    fn recover_account(&self, digest: &B256, signature: &AccountSignature) -> Result<Address, SignatureError> {
        self.recover_account_with_hint(digest, signature)
            .map(|(address, _)| address)
    }

    fn recover_account_with_hint(
        &self,
        digest: &B256,
        signature: &AccountSignature,
    ) -> Result<(Address, Bytes), SignatureError> {
        let public_key = public_key_of(signature)?;
        let hint = verify::verify(public_key, digest, &signature.compact())?;
        Ok((address(public_key), hint.map(Bytes::from).unwrap_or_default()))
    }

    fn recover_accounts(&self, batch: &[HintedSignature<'_>], seed: &B256) -> Option<Vec<Address>> {
        let mut equations = Vec::with_capacity(batch.len());
        for HintedSignature {
            digest,
            signature,
            hint,
        } in batch
        {
            let public_key = public_key_of(signature).ok()?;
            equations.push(verify::equation(public_key, digest, &signature.compact(), hint)?);
        }
        let signers = equations.iter().map(|equation| address(equation.public_key));
        all_hold(&equations, seed).then(|| signers.collect())
    }

    fn batch_min(&self) -> usize {
        8
    }

    fn account_secret(&self, pem: &str) -> Result<Zeroizing<[u8; 32]>, KeyError> {
        key_file::parse_secret(pem, &SM2)
    }

    fn sign_account(&self, key: &dyn SigningKey, digest: &B256) -> Result<AccountSignature, SignError> {
        let signature = key.try_sign(digest.as_slice())?;
        Ok(AccountSignature::from_compact(
            &signature,
            Signer::PublicKey(key.public_key()),
        ))
    }

    fn account_key_of(&self, secret: &[u8; 32]) -> Result<Arc<dyn AccountKey>, KeyError> {
        let key = Sm2Key::new(secret).ok_or_else(|| SM2.out_of_range())?;
        Ok(Arc::new(key))
    }

    fn verify_node(&self, public_key: &[u8; 64], digest: &B256, signature: &[u8]) -> Result<(), SignatureError> {
        verify::verify(public_key, digest, signature).map(drop)
    }

    fn node_secret(&self, pem: &str) -> Result<Zeroizing<[u8; 32]>, KeyError> {
        key_file::parse_secret(pem, &SM2)
    }

    fn node_key_of(&self, secret: &[u8; 32]) -> Result<Arc<dyn NodeKey>, KeyError> {
        let key = Sm2Key::new(secret).ok_or_else(|| SM2.out_of_range())?;
        Ok(Arc::new(key))
    }
}

impl SigningKey for Sm2Key {
    fn public_key(&self) -> [u8; 64] {
        self.point()
    }

    fn try_sign(&self, message: &[u8]) -> Result<[u8; 64], SignError> {
        Ok(self.signature(message))
    }
}

impl NodeKey for Sm2Key {
    fn sign(&self, digest: &B256) -> [u8; 64] {
        self.signature(digest.as_slice())
    }
}

impl AccountKey for Sm2Key {
    fn address(&self) -> Address {
        address(&self.point())
    }

    fn sign(&self, digest: &B256) -> AccountSignature {
        AccountSignature::from_compact(&self.signature(digest.as_slice()), Signer::PublicKey(self.point()))
    }
}
