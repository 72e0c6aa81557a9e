//! The transaction format of FISCO BCOS 2.x: an RLP list of 13 items, the first ten of which are signed.
//!
//! ```text
//! [randomid, gasPrice, gas, blockLimit, to, value, data, chainId, groupId, extraData,  v, r, s]
//!  └──────────────────────────── signing hash ────────────────────────────────────┘
//!  └────────────────────────────────── transaction hash ─────────────────────────────────────┘
//! ```
//!
//! The format has no account nonce. To prevent replay, `randomid` distinguishes a sender's transactions, and
//! `blockLimit` is the last block that may include the transaction. The number of items identifies the format:
//! Ethereum's legacy transactions have nine, and typed transactions are not lists.
//!
//! Invariant: a decoded transaction encodes to the same bytes again, so that each transaction has exactly one hash.

use alloy_primitives::TxKind;
use alloy_rlp::{Decodable, Encodable, RlpEncodable};

use crate::codec::{TRANSACTION_BYTES_MAX, bounded};
use crate::{Address, B256, Bytes, DecodeError, HashFn, U256};

/// The maximum size in bytes of a FISCO transaction's free-form `extraData`, which costs no gas.
pub const EXTRA_DATA_BYTES_MAX: usize = 64 * 1024;
/// The number of items in the RLP list of a FISCO transaction.
const ITEMS: usize = 13;
/// The offset of `v` in a recoverable signature, as in Ethereum before EIP-155.
const V_BASE: u8 = 27;
/// The name of this format in decoding errors.
const WHAT: &str = "a FISCO transaction";

/// An unsigned FISCO transaction.
#[derive(Clone, Debug, Default, PartialEq, Eq, RlpEncodable)]
pub struct FiscoRequest {
    /// A random number that prevents replay in place of a nonce. A sender cannot reuse it within `BLOCK_LIMIT_BLOCKS`
    /// blocks.
    pub random_id: U256,
    /// The offered gas price, which is never charged.
    pub gas_price: U256,
    /// The requested gas limit. The group's limit per transaction applies instead.
    pub gas: U256,
    /// The height of the last block that may include this transaction.
    pub block_limit: u64,
    /// The address to call, or `Create` to deploy a contract.
    pub to: TxKind,
    /// The value to transfer, in wei.
    pub value: U256,
    /// The call data, or the initialisation code of a new contract.
    pub input: Bytes,
    /// The consortium's chain id.
    pub chain_id: u64,
    pub group_id: u64,
    /// Free-form data for applications, which the ledger does not interpret.
    pub extra_data: Bytes,
}

impl FiscoRequest {
    /// Returns the hash that the sender signs, which covers the RLP encoding of this request.
    pub fn signing_hash(&self, hash: HashFn) -> B256 {
        hash(&alloy_rlp::encode(self))
    }

    /// Combines this request with its signature into a transaction.
    pub const fn signed(self, signature: FiscoSignature) -> FiscoTransaction {
        FiscoTransaction {
            request: self,
            signature,
        }
    }
}

/// The maximum distance between the newest block and the `blockLimit` (expiry height) of an accepted FISCO transaction.
/// FISCO uses the same value.
pub const BLOCK_LIMIT_BLOCKS: u64 = 1_000;

/// The signature of a FISCO transaction. It carries either an ECDSA recovery byte or, for SM2, the public key. Only the
/// form that matches the chain's signature algorithm is valid.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FiscoSignature {
    /// Either one recovery byte, 27 or 28, or the signer's 64-byte public key.
    pub v: Bytes,
    pub r: U256,
    pub s: U256,
}

impl FiscoSignature {
    /// Creates a signature from which the signer's public key can be recovered. `odd_y` is the recovery bit.
    pub fn recoverable(r: U256, s: U256, odd_y: bool) -> Self {
        let v = Bytes::copy_from_slice(&[V_BASE + u8::from(odd_y)]);
        Self { v, r, s }
    }

    /// Creates a signature that carries the signer's public key, as chains with SM2 signatures require.
    pub fn with_key(r: U256, s: U256, public_key: &[u8; 64]) -> Self {
        let v = Bytes::copy_from_slice(public_key);
        Self { v, r, s }
    }

    /// Returns the recovery bit (whether the curve point's y is odd), or `None` if the signature carries a public key
    /// instead.
    pub fn odd_y(&self) -> Option<bool> {
        match self.v[..] {
            [v] => Some(v != V_BASE),
            _ => None,
        }
    }

    /// Returns the public key that the signature carries, or `None` for a recoverable signature.
    pub fn public_key(&self) -> Option<[u8; 64]> {
        self.v[..].try_into().ok()
    }
}

/// A FISCO transaction as it was signed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FiscoTransaction {
    pub request: FiscoRequest,
    pub signature: FiscoSignature,
}

#[derive(RlpEncodable)]
struct Wire {
    random_id: U256,
    gas_price: U256,
    gas: U256,
    block_limit: u64,
    to: TxKind,
    value: U256,
    input: Bytes,
    chain_id: u64,
    group_id: u64,
    extra_data: Bytes,
    v: Bytes,
    r: U256,
    s: U256,
}

impl FiscoTransaction {
    /// Encodes the transaction as RLP. These bytes are sent over the network, and their hash is the transaction hash.
    pub fn encode(&self) -> Bytes {
        let request = self.request.clone();
        let signature = &self.signature;
        let wire = Wire {
            random_id: request.random_id,
            gas_price: request.gas_price,
            gas: request.gas,
            block_limit: request.block_limit,
            to: request.to,
            value: request.value,
            input: request.input,
            chain_id: request.chain_id,
            group_id: request.group_id,
            extra_data: request.extra_data,
            v: signature.v.clone(),
            r: signature.r,
            s: signature.s,
        };
        let mut out = Vec::with_capacity(wire.length());
        wire.encode(&mut out);
        out.into()
    }

    /// Decodes a FISCO transaction without verifying its signature.
    ///
    /// # Errors
    ///
    /// Fails if the input is too long, malformed or not in the canonical encoding.
    pub fn decode(raw: &[u8]) -> Result<Self, DecodeError> {
        bounded(WHAT, raw, TRANSACTION_BYTES_MAX)?;
        let mut after = raw;
        let mut rest =
            alloy_rlp::Header::decode_bytes(&mut after, true).map_err(|e| DecodeError::malformed(WHAT, e))?;
        let rest = &mut rest;
        let request = FiscoRequest {
            random_id: item(rest, "randomid")?,
            gas_price: item(rest, "gasPrice")?,
            gas: item(rest, "gas")?,
            block_limit: item(rest, "blockLimit")?,
            to: item(rest, "to")?,
            value: item(rest, "value")?,
            input: item(rest, "data")?,
            chain_id: item(rest, "chainId")?,
            group_id: item(rest, "groupId")?,
            extra_data: item(rest, "extraData")?,
        };
        bounded(
            "the extraData of a FISCO transaction",
            &request.extra_data,
            EXTRA_DATA_BYTES_MAX,
        )?;
        let signature = FiscoSignature {
            v: item(rest, "v")?,
            r: item(rest, "r")?,
            s: item(rest, "s")?,
        };
        if !matches!(signature.v[..], [V_BASE | 28]) && signature.v.len() != 64 {
            let why = format!(
                "v has {} bytes; one byte, 27 or 28, or a public key of 64 bytes is accepted",
                signature.v.len()
            );
            return Err(DecodeError::malformed(WHAT, why));
        }
        match (rest.len(), after.len()) {
            (0, 0) => Ok(request.signed(signature)),
            (inside, outside) => {
                let why = format!("{} bytes follow its {ITEMS} items", inside + outside);
                Err(DecodeError::malformed(WHAT, why))
            }
        }
    }

    /// Returns the address that the transaction calls, or `None` if it creates a contract.
    pub fn to(&self) -> Option<Address> {
        self.request.to.to().copied()
    }
}

fn item<T: Decodable>(rest: &mut &[u8], name: &'static str) -> Result<T, DecodeError> {
    T::decode(rest).map_err(|error| DecodeError::malformed(WHAT, format!("{name}: {error}")))
}

/// Returns whether `raw` is an RLP list of 13 items, which distinguishes a FISCO transaction from all Ethereum formats.
pub fn is_fisco(raw: &[u8]) -> bool {
    items(raw) == Some(ITEMS)
}

/// Returns the `randomid` of an encoded FISCO transaction without decoding the other fields, or `None` if `raw` is not
/// one.
pub fn random_id(raw: &[u8]) -> Option<U256> {
    if !is_fisco(raw) {
        return None;
    }
    let mut after = raw;
    let mut rest = alloy_rlp::Header::decode_bytes(&mut after, true).ok()?;
    U256::decode(&mut rest).ok()
}

/// Counts the items of an RLP list, stopping at `ITEMS + 1`. Returns `None` if `raw` is not a well-formed list.
fn items(raw: &[u8]) -> Option<usize> {
    let mut after = raw;
    let mut rest = alloy_rlp::Header::decode_bytes(&mut after, true).ok()?;
    let mut count = 0;
    while !rest.is_empty() && count <= ITEMS {
        let header = alloy_rlp::Header::decode(&mut rest).ok()?;
        rest = rest.get(header.payload_length..)?;
        count += 1;
    }
    Some(count)
}
