//! The proof that a group has committed a transaction with a certain receipt, and its file format (spec/proofs.md 3).

use alloy_primitives::{I256, hex};
use alloy_rlp::{RlpDecodable, RlpEncodable};
use althing_crypto::Suite;
use althing_types::codec::bounded;
use althing_types::recovery::RecoveredHeight;
use althing_types::{Address, B256, Bloom, Bytes, DecodeError, Log, Transaction};

use crate::{BlockProof, MerklePath, ProofError, ProvenBlock, TrustAnchor};

/// The maximum size of an encoded proof in bytes.
pub const PROOF_BYTES_MAX: usize = 32 << 20;
/// The first item of every proof.
const FORMAT: &str = "althing/receipt-proof/v1";
/// The name of this format in decoding errors.
const WHAT: &str = "a proof";

/// A transaction and its receipt, with everything that a verifier needs besides a trust anchor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReceiptProof {
    pub block: BlockProof,
    /// The position of the transaction in its block. It is all that ties a receipt to its transaction.
    pub index: u32,
    /// The signed transaction.
    pub transaction: Bytes,
    /// The encoded [`ReceiptFields`].
    pub receipt: Bytes,
    pub transaction_path: MerklePath,
    pub receipt_path: MerklePath,
}

#[derive(RlpEncodable, RlpDecodable)]
struct Wire {
    format: String,
    block: BlockProof,
    index: u32,
    transaction: Bytes,
    receipt: Bytes,
    transaction_path: MerklePath,
    receipt_path: MerklePath,
}

/// The fields of a receipt that its hash covers, as [`althing_types::FiscoReceipt`] encodes them.
#[derive(Clone, Debug, PartialEq, Eq, RlpDecodable)]
pub struct ReceiptFields {
    /// The state root of the block.
    pub root: B256,
    pub gas_used: u64,
    /// The address of the created contract, or zero if the transaction created none.
    pub contract_address: Address,
    pub logs_bloom: Bloom,
    /// FISCO's status number, which is 0 for a success.
    pub status: u32,
    /// The data that the call has returned, or with which it has reverted.
    pub output: Bytes,
    pub remain_gas: u64,
    pub logs: Vec<Log>,
}

/// A transaction and its result, whose proof is valid. The transaction may still have failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProvenReceipt {
    pub block: ProvenBlock,
    pub index: u32,
    pub transaction: Transaction,
    pub receipt: ReceiptFields,
}

impl ProvenReceipt {
    /// Returns the negative code with which a system contract has refused the call, if it has. Such a transaction has the
    /// status of a success, as in FISCO BCOS, but has changed nothing.
    pub fn refusal_code(&self) -> Option<i32> {
        let to = self.transaction.to()?;
        let is_system = matches!(to.as_slice().strip_prefix(&[0; 18])?, [0x10..=0x1f | 0x50..=0x5f, _]);
        let code = i32::try_from(I256::from_be_bytes(*self.receipt.output.first_chunk::<32>()?)).ok()?;
        (is_system && self.receipt.status == 0 && code < 0).then_some(code)
    }
}

impl ReceiptProof {
    /// Encodes the proof as it is stored in a file.
    pub fn encode(&self) -> Vec<u8> {
        let proof = self.clone();
        alloy_rlp::encode(Wire {
            format: FORMAT.to_owned(),
            block: proof.block,
            index: proof.index,
            transaction: proof.transaction,
            receipt: proof.receipt,
            transaction_path: proof.transaction_path,
            receipt_path: proof.receipt_path,
        })
    }

    /// Decodes a proof without verifying it. It may also be in hexadecimal, as JSON-RPC returns it, with or without the quotes.
    ///
    /// # Errors
    ///
    /// Fails if the input is too long, of another format, malformed or not in the canonical encoding.
    pub fn decode(file: &[u8]) -> Result<Self, DecodeError> {
        let text = file.trim_ascii_end();
        let text = text.strip_circumfix(b"\"", b"\"").unwrap_or(text);
        if !text.starts_with(b"0x") {
            return Self::decode_binary(file);
        }
        bounded(WHAT, text, 2 + 2 * PROOF_BYTES_MAX)?;
        Self::decode_binary(&hex::decode(text).map_err(|error| DecodeError::malformed(WHAT, error))?)
    }

    fn decode_binary(bytes: &[u8]) -> Result<Self, DecodeError> {
        bounded(WHAT, bytes, PROOF_BYTES_MAX)?;
        let wire: Wire = alloy_rlp::decode_exact(bytes).map_err(|error| DecodeError::malformed(WHAT, error))?;
        if wire.format != FORMAT {
            return Err(DecodeError::malformed(WHAT, format!("its format is not {FORMAT}")));
        }
        // Headers are hashed in their canonical encoding, and another verifier may hash them as it finds them.
        if alloy_rlp::encode(&wire) != bytes {
            return Err(DecodeError::malformed(WHAT, "its encoding is not canonical"));
        }
        Ok(Self {
            block: wire.block,
            index: wire.index,
            transaction: wire.transaction,
            receipt: wire.receipt,
            transaction_path: wire.transaction_path,
            receipt_path: wire.receipt_path,
        })
    }

    /// Verifies the block as [`BlockProof::verify`] does, and that it contains the transaction and the receipt.
    ///
    /// # Errors
    ///
    /// Fails at the first rule of spec/proofs.md 5 that the proof breaks.
    pub fn verify(
        &self,
        anchor: &TrustAnchor,
        confirmed: &[RecoveredHeight],
        suite: &dyn Suite,
    ) -> Result<ProvenReceipt, ProofError> {
        let block = self.block.verify(anchor, confirmed, suite)?;
        let hash = suite.hash_fn();
        let roots = self.block.block.section.proof_roots;
        for (item, bytes, path, root) in [
            (
                "transaction",
                &self.transaction,
                &self.transaction_path,
                roots.map(|it| it.transactions),
            ),
            (
                "receipt",
                &self.receipt,
                &self.receipt_path,
                roots.map(|it| it.receipts),
            ),
        ] {
            if root.is_none() || path.root(hash(bytes), self.index, hash) != root {
                let height = block.height;
                return Err(ProofError::NotInBlock { item, height });
            }
        }
        let receipt =
            alloy_rlp::decode_exact(&self.receipt).map_err(|error| DecodeError::malformed("a receipt", error))?;
        Ok(ProvenReceipt {
            block,
            index: self.index,
            transaction: Transaction::decode(self.transaction.clone(), hash)?,
            receipt,
        })
    }
}
