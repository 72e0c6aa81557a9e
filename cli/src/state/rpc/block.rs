//! Reads a block as `eth_getBlockByNumber` returns it, and verifies its header against a block hash.

use alloy_primitives::{U64, keccak256};
use alloy_rlp::{EMPTY_LIST_CODE, EMPTY_STRING_CODE, Header, PayloadView};
use althing_types::{Address, B256, Bytes, U256};
use anyhow::Context;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;

/// The maximum number of uncles and of withdrawals in a block. Ethereum allows 2 and 16.
const UNCLES_MAX: usize = 16;
const WITHDRAWALS_MAX: usize = 4096;

/// What tracing needs to know of a block. None of it is verified.
#[derive(Debug, Deserialize)]
#[serde(try_from = "BlockFields")]
pub(super) struct Block {
    pub(super) number: u64,
    pub(super) hash: B256,
    pub(super) parent: B256,
    pub(super) transactions: usize,
    pub(super) has_used_gas: bool,
    pub(super) uncles: usize,
    /// The accounts that the block may pay outside its transactions: its miner, and the recipients of withdrawals.
    pub(super) payees: Vec<Address>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct BlockFields {
    number: U64,
    hash: B256,
    parent_hash: B256,
    miner: Address,
    /// The signer of a block, which some nodes report besides its miner.
    author: Option<Address>,
    transactions: Vec<IgnoredAny>,
    gas_used: U256,
    uncles: Option<Vec<IgnoredAny>>,
    withdrawals: Option<Vec<Withdrawal>>,
}

#[derive(Deserialize)]
struct Withdrawal {
    address: Address,
}

impl TryFrom<BlockFields> for Block {
    type Error = &'static str;

    fn try_from(fields: BlockFields) -> Result<Self, Self::Error> {
        let uncles = fields.uncles.unwrap_or_default().len();
        let withdrawals = fields.withdrawals.unwrap_or_default();
        if uncles > UNCLES_MAX || withdrawals.len() > WITHDRAWALS_MAX {
            return Err("too many uncles or withdrawals");
        }
        let recipients = withdrawals.iter().map(|it| it.address);
        Ok(Self {
            number: fields.number.to(),
            hash: fields.hash,
            parent: fields.parent_hash,
            transactions: fields.transactions.len(),
            has_used_gas: !fields.gas_used.is_zero(),
            uncles,
            payees: recipients.chain([fields.miner]).chain(fields.author).collect(),
        })
    }
}

/// A field of a header, by its name in JSON-RPC. RLP keeps the leading zeros of data, but not those of a number.
#[derive(Clone, Copy)]
enum Field {
    Data(&'static str),
    Number(&'static str),
}

/// The fields with which every header begins. The extra data and the seal follow.
const FIRST_FIELDS: [Field; 12] = [
    Field::Data("parentHash"),
    Field::Data("sha3Uncles"),
    Field::Data("miner"),
    Field::Data("stateRoot"),
    Field::Data("transactionsRoot"),
    Field::Data("receiptsRoot"),
    Field::Data("logsBloom"),
    Field::Number("difficulty"),
    Field::Number("number"),
    Field::Number("gasLimit"),
    Field::Number("gasUsed"),
    Field::Number("timestamp"),
];
/// The seal of most chains, and that of Aura.
const SEALS: [[Field; 2]; 2] = [
    [Field::Data("mixHash"), Field::Data("nonce")],
    [Field::Number("step"), Field::Data("signature")],
];
/// The fields that hard forks have appended, in order.
const LATER_FIELDS: [Field; 8] = [
    Field::Number("baseFeePerGas"),
    Field::Data("withdrawalsRoot"),
    Field::Number("blobGasUsed"),
    Field::Number("excessBlobGas"),
    Field::Data("parentBeaconBlockRoot"),
    Field::Data("requestsHash"),
    Field::Data("blockAccessListHash"),
    Field::Number("slotNumber"),
];

impl Field {
    /// Returns the RLP of this field of `header`, or `None` if it is missing or malformed.
    fn encode(self, header: &Value) -> Option<Vec<u8>> {
        match self {
            Self::Data(name) => read::<Bytes>(header, name).map(alloy_rlp::encode),
            Self::Number(name) => read::<U256>(header, name).map(alloy_rlp::encode),
        }
    }
}

fn read<'a, T: Deserialize<'a>>(header: &'a Value, name: &str) -> Option<T> {
    T::deserialize(header.get(name)?).ok()
}

fn encode_all(fields: &[Field], header: &Value) -> Option<Vec<u8>> {
    let encoded: Option<Vec<_>> = fields.iter().map(|field| field.encode(header)).collect();
    Some(encoded?.concat())
}

/// Returns the RLP list of items that are already encoded.
fn list(items: &[&[u8]]) -> Vec<u8> {
    let payload = items.concat();
    let mut encoded = Vec::new();
    let header = Header {
        list: true,
        payload_length: payload.len(),
    };
    header.encode(&mut encoded);
    encoded.extend(payload);
    encoded
}

/// Returns the hash that the source reports for a block.
pub(super) fn claimed_hash(header: &Value) -> anyhow::Result<B256> {
    read(header, "hash").context("the source returns a block without a hash; use another node")
}

/// Returns the state root in `header`, after verifying that the header has this block `number` and hashes to `hash`.
///
/// JSON-RPC does not say how a chain encodes its headers, so every known encoding is tried. That is safe, because each of them
/// has the state root and the number at the same position.
pub(super) fn state_root(header: &Value, number: u64, hash: B256) -> anyhow::Result<B256> {
    let is_verified = read(header, "number") == Some(U64::from(number)) && has_hash(header, hash) == Some(true);
    read(header, "stateRoot").filter(|_| is_verified).with_context(|| {
        format!(
            "the source's header of block {number} does not hash to {hash}, so its state root cannot be trusted; use another node. \
             If every node gives this error, the chain's headers are not those of Ethereum, Clique, Aura, IBFT 2.0 or QBFT"
        )
    })
}

/// Returns whether some encoding of `header` has this hash, or `None` if a required field is missing.
fn has_hash(header: &Value, hash: B256) -> Option<bool> {
    let first = encode_all(&FIRST_FIELDS, header)?;
    let mut seals: Vec<_> = SEALS.iter().filter_map(|seal| encode_all(seal, header)).collect();
    // Parity and OpenEthereum report the seal in RLP.
    seals.extend(read::<Vec<Bytes>>(header, "sealFields").map(|fields| fields.concat()));
    // Some nodes report the fields of a hard fork that the chain has not adopted, so each number of them is tried.
    let later: Vec<_> = LATER_FIELDS.iter().map_while(|field| field.encode(header)).collect();
    for extra_data in hashed_extra_data(&read::<Bytes>(header, "extraData")?) {
        let extra_data = alloy_rlp::encode(extra_data.as_slice());
        for seal in &seals {
            let encode = |count| list(&[&first, &extra_data, seal, &later[..count].concat()]);
            if (0..=later.len()).any(|count| keccak256(encode(count)) == hash) {
                return Some(true);
            }
        }
    }
    Some(false)
}

/// Returns the forms in which a header's extra data may be hashed.
///
/// In IBFT 2.0 and QBFT, the extra data is a list of vanity, validators, vote, round and seals. The last two differ between nodes,
/// so the block hash of IBFT 2.0 omits them, and that of QBFT has them empty.
fn hashed_extra_data(extra_data: &[u8]) -> Vec<Vec<u8>> {
    let mut forms = vec![extra_data.to_vec()];
    if let Ok(PayloadView::List(items)) = Header::decode_raw(&mut &*extra_data)
        && let [vanity, validators, vote, _, _] = items[..]
    {
        forms.push(list(&[vanity, validators, vote]));
        forms.push(list(&[
            vanity,
            validators,
            vote,
            &[EMPTY_STRING_CODE],
            &[EMPTY_LIST_CODE],
        ]));
    }
    forms
}
