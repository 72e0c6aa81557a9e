//! The JSON forms of blocks, transactions and receipts for FISCO's SDKs.

use alloy_consensus::{Transaction as _, TxEnvelope};
use althing_types::query::TransactionLocation;
use althing_types::transaction::Envelope;
use althing_types::{
    Address, B256, Bloom, Bytes, CommitCertificate, FiscoReceipt, FiscoTransaction, Header, Log, NodeId,
    RecoveredTransaction, Section, U256,
};
use serde::{Serialize, Serializer};

use crate::backend::{BlockView, GroupInfo, HeaderView, MinedReceipt};
use crate::fisco::result::status_name;
use crate::types::Quantity;

/// The JSON fields that FISCO's block and header objects have in common.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct HeaderFields<'a> {
    hash: B256,
    parent_hash: B256,
    logs_bloom: &'a Bloom,
    transactions_root: B256,
    receipts_root: B256,
    db_hash: B256,
    state_root: B256,
    sealer: Quantity,
    sealer_list: &'a [NodeId],
    extra_data: [&'a Bytes; 1],
    gas_limit: Quantity,
    gas_used: Quantity,
    timestamp: Quantity,
}

impl<'a> HeaderFields<'a> {
    fn new(hash: B256, header: &'a Header, section: &Section, sealers: &'a [NodeId]) -> Self {
        let proposer = section
            .proposer()
            .and_then(|node| sealers.iter().position(|sealer| *sealer == node));
        // All roots of FISCO's block 0 are zero.
        let roots = section.proof_roots.unwrap_or_default();
        let state_root = if section.genesis.is_some() {
            B256::ZERO
        } else {
            header.state_root
        };
        Self {
            hash,
            parent_hash: header.parent_hash,
            logs_bloom: &header.logs_bloom,
            transactions_root: roots.transactions,
            receipts_root: roots.receipts,
            db_hash: state_root,
            state_root,
            sealer: Quantity(proposer.unwrap_or_default() as u64),
            sealer_list: sealers,
            extra_data: [&header.extra_data],
            gas_limit: Quantity(header.gas_limit),
            gas_used: Quantity(header.gas_used),
            timestamp: Quantity(section.unix_ms),
        }
    }
}

/// A block header in FISCO's JSON form.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct HeaderObject<'a> {
    /// The block's height. FISCO writes it as a JSON number in a header, but as a hex string in a block.
    number: u64,
    #[serde(flatten)]
    fields: HeaderFields<'a>,
    #[serde(skip_serializing_if = "Option::is_none")]
    signature_list: Option<Vec<SignatureObject<'a>>>,
}

impl<'a> HeaderObject<'a> {
    /// Creates the JSON form of a header with its list of sealers. The certificate's signatures are included if
    /// `signed` is set.
    pub(super) fn new(
        view: &'a HeaderView,
        sealers: &'a [NodeId],
        certificate: Option<&'a CommitCertificate>,
        signed: bool,
    ) -> Self {
        Self {
            number: view.header.number,
            fields: HeaderFields::new(view.hash, &view.header, &view.section, sealers),
            signature_list: signed.then(|| signatures(certificate)),
        }
    }
}

/// A block in FISCO's JSON form.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct BlockObject<'a> {
    number: Quantity,
    #[serde(flatten)]
    fields: HeaderFields<'a>,
    transactions: Transactions<'a>,
    signature_list: Vec<SignatureObject<'a>>,
}

#[derive(Serialize)]
struct SignatureObject<'a> {
    index: Quantity,
    signature: &'a Bytes,
}

fn signatures(certificate: Option<&CommitCertificate>) -> Vec<SignatureObject<'_>> {
    let all = certificate.into_iter().flat_map(|certificate| &certificate.signatures);
    let all = all.map(|one| SignatureObject {
        index: Quantity(one.sealer),
        signature: &one.signature,
    });
    all.collect()
}

#[derive(Serialize)]
#[serde(untagged)]
enum Transactions<'a> {
    Hashes(Vec<B256>),
    Objects(Vec<TransactionObject<'a>>),
}

impl<'a> BlockObject<'a> {
    /// Creates the JSON form of a block with its sealers and their signatures. It has complete transactions if `full`
    /// is set, and otherwise only their hashes.
    pub(super) fn new(
        view: &'a BlockView,
        sealers: &'a [NodeId],
        certificate: Option<&'a CommitCertificate>,
        info: &GroupInfo,
        full: bool,
    ) -> Self {
        let transactions = if full {
            Transactions::Objects(
                (0..)
                    .map_while(|i| TransactionObject::of_block(view, i, info))
                    .collect(),
            )
        } else {
            Transactions::Hashes(view.block.transactions.iter().map(|t| t.hash()).collect())
        };
        Self {
            number: Quantity(view.block.height()),
            fields: HeaderFields::new(view.hash, &view.block.header, &view.block.section, sealers),
            transactions,
            signature_list: signatures(certificate),
        }
    }
}

/// A transaction in FISCO's JSON form.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct TransactionObject<'a> {
    block_hash: Option<B256>,
    block_limit: Quantity,
    block_number: Option<Quantity>,
    chain_id: Quantity,
    extra_data: Bytes,
    from: Address,
    gas: U256,
    gas_price: U256,
    group_id: Quantity,
    hash: B256,
    input: &'a Bytes,
    nonce: U256,
    signature: Signature,
    to: Address,
    transaction_index: Option<Quantity>,
    value: U256,
}

#[derive(Serialize)]
struct Signature {
    r: B256,
    s: B256,
    signature: Bytes,
    v: V,
}

/// The `v` field of a signature in FISCO's JSON: the ECDSA recovery bit, or the signer's public key for an SM2
/// signature.
#[derive(Serialize)]
#[serde(untagged)]
enum V {
    Parity(Quantity),
    Key(Bytes),
}

impl Signature {
    fn recoverable(r: U256, s: U256, odd_y: bool) -> Self {
        let parity = u8::from(odd_y);
        Self::new(r, s, &[parity], V::Parity(Quantity(parity.into())))
    }

    fn new(r: U256, s: U256, last: &[u8], v: V) -> Self {
        let r = B256::from(r);
        let s = B256::from(s);
        let signature = [&r[..], &s[..], last].concat().into();
        Self { r, s, signature, v }
    }

    fn of_fisco(fisco: &FiscoTransaction) -> Self {
        let signature = &fisco.signature;
        match signature.odd_y() {
            Some(odd_y) => Self::recoverable(signature.r, signature.s, odd_y),
            None => Self::new(signature.r, signature.s, &signature.v, V::Key(signature.v.clone())),
        }
    }

    fn of_ethereum(envelope: &TxEnvelope) -> Self {
        let signature = envelope.signature();
        Self::recoverable(signature.r(), signature.s(), signature.v())
    }
}

impl<'a> TransactionObject<'a> {
    /// Creates the JSON form of a transaction. `location` is `None` while it is still in the pool.
    pub(super) fn new(
        recovered: &'a RecoveredTransaction,
        location: Option<TransactionLocation>,
        info: &GroupInfo,
    ) -> Self {
        Self::build(&recovered.transaction, recovered.sender, location, info)
    }

    /// Creates the JSON form of the transaction at `index` in a block, or returns `None` if the index is out of range.
    pub(super) fn of_block(view: &'a BlockView, index: u64, info: &GroupInfo) -> Option<Self> {
        let position = usize::try_from(index).ok()?;
        let transaction = view.block.transactions.get(position)?;
        let sender = view.senders.get(position).copied().unwrap_or_default();
        let header = &view.block.header;
        let location = TransactionLocation {
            height: header.number,
            block_hash: view.hash,
            timestamp: header.timestamp,
            index,
        };
        Some(Self::build(transaction, sender, Some(location), info))
    }

    /// Builds FISCO's JSON form for a transaction of either format. An Ethereum transaction gets a zero `blockLimit`
    /// and empty `extraData`, because the SDKs require these fields.
    fn build(
        transaction: &'a althing_types::Transaction,
        from: Address,
        location: Option<TransactionLocation>,
        info: &GroupInfo,
    ) -> Self {
        let object = Self {
            block_hash: location.map(|l| l.block_hash),
            block_limit: Quantity(0),
            block_number: location.map(|l| Quantity(l.height)),
            chain_id: Quantity(info.chain_id),
            extra_data: Bytes::new(),
            from,
            gas: U256::ZERO,
            gas_price: U256::ZERO,
            group_id: Quantity(u64::from(info.group.get())),
            hash: transaction.hash(),
            input: transaction.input(),
            nonce: U256::ZERO,
            signature: Signature::recoverable(U256::ZERO, U256::ZERO, false),
            // FISCO shows a creation as a call of the zero address.
            to: transaction.to().unwrap_or_default(),
            transaction_index: location.map(|l| Quantity(l.index)),
            value: transaction.value(),
        };
        match transaction.envelope() {
            Envelope::Ethereum(envelope) => Self {
                gas: U256::from(envelope.gas_limit()),
                gas_price: U256::from(envelope.max_fee_per_gas()),
                nonce: U256::from(envelope.nonce()),
                signature: Signature::of_ethereum(envelope),
                ..object
            },
            Envelope::Fisco(fisco) => Self {
                block_limit: Quantity(fisco.request.block_limit),
                chain_id: Quantity(fisco.request.chain_id),
                extra_data: fisco.request.extra_data.clone(),
                gas: fisco.request.gas,
                gas_price: fisco.request.gas_price,
                group_id: Quantity(fisco.request.group_id),
                nonce: fisco.request.random_id,
                signature: Signature::of_fisco(fisco),
                ..object
            },
        }
    }
}

/// A receipt in FISCO's JSON form.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct ReceiptObject<'a> {
    block_hash: B256,
    block_number: Quantity,
    contract_address: Address,
    from: Address,
    gas_used: Quantity,
    input: &'a Bytes,
    logs: Logs<'a>,
    logs_bloom: &'a Bloom,
    output: &'a Bytes,
    remain_gas: Quantity,
    root: B256,
    status: Quantity,
    status_msg: &'static str,
    to: Address,
    transaction_hash: B256,
    transaction_index: Quantity,
}

#[derive(Serialize)]
struct LogObject<'a> {
    address: Address,
    topics: &'a [B256],
    data: &'a Bytes,
}

/// Serialises the logs of a receipt in FISCO's JSON form.
pub(super) struct Logs<'a>(pub(super) &'a [Log]);

impl Serialize for Logs<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.0.iter().map(|log| LogObject {
            address: log.address,
            topics: log.data.topics(),
            data: &log.data.data,
        }))
    }
}

impl<'a> ReceiptObject<'a> {
    /// Creates the JSON form of a receipt. `root` is the state root of its block.
    pub(super) fn new(mined: &'a MinedReceipt, root: B256) -> Self {
        let transaction = &mined.mined.recovered.transaction;
        let location = mined.mined.location;
        let hashed = FiscoReceipt::new(transaction, &mined.receipt, root);
        Self {
            block_hash: location.block_hash,
            block_number: Quantity(location.height),
            contract_address: hashed.contract_address,
            from: mined.mined.recovered.sender,
            gas_used: Quantity(hashed.gas_used),
            input: transaction.input(),
            logs: Logs(hashed.logs),
            logs_bloom: hashed.logs_bloom,
            output: hashed.output,
            remain_gas: Quantity(hashed.remain_gas),
            root: hashed.root,
            status: Quantity(u64::from(hashed.status)),
            status_msg: status_name(hashed.status),
            to: transaction.to().unwrap_or_default(),
            transaction_hash: transaction.hash(),
            transaction_index: Quantity(location.index),
        }
    }
}

#[cfg(test)]
mod tests {
    use althing_types::certificate::SealerSignature;
    use althing_types::codec::SEALERS_MAX;
    use althing_types::genesis::{ConsensusKind, StateKind};
    use althing_types::{GroupId, json_size};

    use super::*;
    use crate::longest::{self, assert_within};

    fn info() -> GroupInfo {
        GroupInfo {
            group: GroupId::try_from(32_767_u32).unwrap(),
            chain_id: u64::MAX,
            evm_chain_id: u64::MAX,
            genesis_height: 0,
            genesis_hash: B256::ZERO,
            own: NodeId::new([1; 64]),
            consensus: ConsensusKind::Pbft,
            steps: None,
            state: StateKind::Storage,
            gas_limit: u64::MAX,
        }
    }

    #[test]
    fn longest_objects_are_within_the_sizes_by_which_blocks_are_filled() {
        for recovered in longest::transactions() {
            let object = TransactionObject::new(&recovered, Some(longest::LOCATION), &info());
            assert_within(&object, json_size::transaction(&recovered.transaction));
        }
        for mined in longest::receipts() {
            assert_within(
                &ReceiptObject::new(&mined, B256::ZERO),
                json_size::receipt(&mined.receipt),
            );
        }
    }

    #[test]
    fn header_with_the_most_sealers_fits_beside_the_largest_content() {
        let sealers = vec![info().own; SEALERS_MAX];
        let signature = SealerSignature {
            sealer: u64::MAX,
            signature: vec![0; 128].into(),
        };
        let certificate = CommitCertificate {
            height: u64::MAX,
            view: u64::MAX,
            block: B256::ZERO,
            signatures: vec![signature; SEALERS_MAX],
        };
        let view = longest::empty_block();
        let object = BlockObject::new(&view, &sealers, Some(&certificate), &info(), true);
        assert_within(&object, longest::BLOCK_FRAME_BYTES);
    }
}
