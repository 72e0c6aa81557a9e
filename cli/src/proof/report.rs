//! What a valid proof shows, as text and as JSON.

use std::fmt;
use std::sync::Arc;

use alloy_consensus::Transaction as _;
use althing_proof::{BlockProof, ProvenReceipt};
use althing_types::genesis::{Cryptography, EvmHash};
use althing_types::recovery::RecoveredHeight;
use althing_types::text::with_ellipsis;
use althing_types::{Address, B256, Bytes, Checkpoint, NodeId};
use serde::Serialize;
use serde_json::Value;

use crate::fisco_console::decoding::{Decoded, Field, Interface, Log, code_meaning, revert_reason, system_contract};

/// What no proof can show.
const LIMITS: [&str; 6] = [
    "A success means only that the call did not revert. The call shows what was asked, and the events and the result show \
     what was done. Check the address of the recipient, and of each event's contract.",
    "It is only as trustworthy as the genesis or checkpoint, so get that from the group's members. A forged checkpoint can \
     have the true genesis hash.",
    "A quorum of sealers could sign a false past, and so could former sealers who have kept their keys. A proof that was \
     timestamped soon after its block is stronger.",
    "A key does not show which company owns a sealer or an account.",
    "A later recovery of the group can have abandoned the block. The members know whether there was one.",
    "The time is that of the sealers' clocks, and the names of functions and events are those in your ABI files.",
];

/// The number of characters of raw data that the text shows. JSON has all of it.
const RAW_CHARS_MAX: usize = 600;

/// What a proof was verified against.
#[derive(Debug)]
pub(super) enum Basis {
    /// A genesis, with the hash function of its contracts.
    Genesis(EvmHash),
    /// A checkpoint, with the SHA-256 of its file.
    Checkpoint { checkpoint: Checkpoint, sha256: String },
}

impl Basis {
    /// Returns whether `found` begins the hash of the signature of `decoded`, by the function that the group's contracts use.
    /// With the other function's selector, a call would reach a contract's fallback function instead.
    fn is_selector(&self, edition: Cryptography, decoded: &Decoded, found: &[u8]) -> bool {
        let editions = match self {
            Self::Genesis(EvmHash::Keccak256) => [Cryptography::Standard; 2],
            Self::Genesis(EvmHash::Sm3) => [Cryptography::Sm; 2],
            // A checkpoint does not say which function an SM group uses.
            Self::Checkpoint { .. } => [Cryptography::Standard, edition],
        };
        let types = Vec::from_iter(decoded.fields.iter().map(|field| field.kind.as_str())).join(",");
        let signature = format!("{}({types})", decoded.name);
        let hash = |edition| althing_planner::suite::of(edition).hash_fn()(signature.as_bytes());
        editions.into_iter().any(|edition| hash(edition).starts_with(found))
    }
}

/// What became of a transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
enum Outcome {
    /// It did not revert.
    Succeeded,
    Failed,
    /// A system contract has answered with an error code.
    Refused,
}

/// The result of `proof verify`.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Report {
    outcome: Outcome,
    /// The SHA-256 of the checkpoint's file, or `None` for a genesis.
    checkpoint_sha256: Option<String>,
    genesis_hash: B256,
    height: u64,
    block_hash: B256,
    unix_ms: u64,
    index: u32,
    transaction_hash: B256,
    sender: Address,
    to: Option<Address>,
    contract_address: Option<Address>,
    /// In wei, as a decimal number.
    value: String,
    input: Bytes,
    call: Option<Named>,
    /// FISCO's status number, which is 0 for a success.
    status: u32,
    refusal_code: Option<i32>,
    output: Bytes,
    /// The decoded return values.
    result: Option<Named>,
    revert_reason: Option<String>,
    logs: Vec<Event>,
    sealers: usize,
    signers: Vec<NodeId>,
    recoveries: Vec<RecoveredHeight>,
    limits: [&'static str; 6],
}

#[derive(Debug, Serialize)]
struct Event {
    address: Address,
    topics: Vec<B256>,
    data: Bytes,
    event: Option<Named>,
}

/// A call or an event that an ABI has decoded.
#[derive(Debug, Serialize)]
struct Named {
    name: String,
    arguments: Vec<Value>,
    #[serde(skip)]
    text: String,
}

impl From<Decoded> for Named {
    fn from(Decoded { name, fields }: Decoded) -> Self {
        let labelled = |field: &Field| match field.name.as_str() {
            "" => field.text.clone(),
            name => format!("{name}: {}", field.text),
        };
        let text = format!("{name}({})", Vec::from_iter(fields.iter().map(labelled)).join(", "));
        let arguments = fields.into_iter().map(|field| field.value).collect();
        Self { name, arguments, text }
    }
}

impl Report {
    /// Describes `proven`, with the first of `interfaces` that fits its call and each of its events.
    pub(super) fn new(
        proof: &BlockProof,
        basis: &Basis,
        proven: &ProvenReceipt,
        interfaces: &[Interface],
    ) -> anyhow::Result<Self> {
        let edition = proof.edition();
        let suite = althing_planner::suite::of(edition);
        let ProvenReceipt {
            block,
            index,
            transaction,
            receipt,
        } = proven;
        // The sealers have compared the chain id with the group's, which a checkpoint does not have.
        let chain_id = transaction.ethereum().and_then(|it| it.chain_id()).unwrap_or_default();
        let sender = althing_execution::recover(suite, chain_id, Arc::new(transaction.clone()))?.sender;
        let candidates = |address: Address| system_contract(address).into_iter().chain(interfaces);
        let input = transaction.input();
        let called = transaction.to().and_then(|to| {
            candidates(to).find_map(|interface| {
                let call = interface.call(input)?;
                // System contracts accept the selectors of both hash functions.
                let is_meant = system_contract(to).is_some() || basis.is_selector(edition, &call, &input[..4]);
                is_meant.then_some((interface, call))
            })
        });
        let has_failed = receipt.status != 0;
        let returned = called
            .as_ref()
            .and_then(|(interface, _)| interface.result(input, &receipt.output));
        let returned = returned.filter(|fields| !has_failed && !fields.is_empty());
        let call = match transaction.to() {
            Some(_) => called.map(|(_, call)| call),
            None => interfaces.iter().find_map(|it| it.creation(input)),
        };
        let logs = receipt.logs.iter().map(|log| {
            let log = Log {
                address: log.address,
                topics: log.topics().to_vec(),
                data: log.data.data.clone(),
            };
            Event {
                event: candidates(log.address)
                    .filter_map(|it| it.event(&log))
                    .find(|event| basis.is_selector(edition, event, log.topics[0].as_slice()))
                    .map(Named::from),
                address: log.address,
                topics: log.topics,
                data: log.data,
            }
        });
        let refusal_code = proven.refusal_code();
        Ok(Self {
            outcome: match (has_failed, refusal_code) {
                (true, _) => Outcome::Failed,
                (false, Some(_)) => Outcome::Refused,
                (false, None) => Outcome::Succeeded,
            },
            checkpoint_sha256: match basis {
                Basis::Genesis(_) => None,
                Basis::Checkpoint { sha256, .. } => Some(sha256.clone()),
            },
            refusal_code,
            result: returned.map(|fields| {
                Named::from(Decoded {
                    name: String::new(),
                    fields,
                })
            }),
            genesis_hash: proof.genesis,
            height: block.height,
            block_hash: block.hash,
            unix_ms: block.unix_ms,
            index: *index,
            transaction_hash: transaction.hash(),
            sender,
            to: transaction.to(),
            contract_address: Some(receipt.contract_address).filter(|it| !it.is_zero() && !has_failed),
            value: transaction.value().to_string(),
            input: input.clone(),
            call: call.map(Named::from),
            status: receipt.status,
            output: receipt.output.clone(),
            revert_reason: revert_reason(interfaces.iter(), &receipt.output).filter(|_| has_failed),
            logs: logs.collect(),
            sealers: block.sealers.len(),
            signers: block.signers.clone(),
            recoveries: block.recoveries.clone(),
            limits: LIMITS,
        })
    }

    /// Returns the labels and values that describe the block and the transaction.
    fn facts(&self) -> Vec<(&'static str, String)> {
        let time = i64::try_from(self.unix_ms)
            .ok()
            .and_then(|ms| jiff::Timestamp::from_millisecond(ms).ok());
        let time = time.map_or_else(|| format!("{} ms after 1970", self.unix_ms), |it| it.to_string());
        let raw = |bytes: &Bytes| with_ellipsis(&bytes.to_string(), RAW_CHARS_MAX);
        let mut facts = match &self.checkpoint_sha256 {
            None => vec![("genesis hash", self.genesis_hash.to_string())],
            Some(sha256) => vec![
                (
                    "checkpoint",
                    format!("SHA-256 {sha256}, which the members must confirm"),
                ),
                (
                    "genesis hash",
                    format!("{} (only claimed by that checkpoint)", self.genesis_hash),
                ),
            ],
        };
        facts.extend([
            ("block", format!("{} ({})", self.height, self.block_hash)),
            ("time", time),
            ("transaction", self.transaction_hash.to_string()),
            ("sender", self.sender.to_string()),
        ]);
        facts.extend(self.to.map(|to| ("recipient", to.to_string())));
        facts.extend(self.contract_address.map(|new| ("new contract", new.to_string())));
        if self.value != "0" {
            facts.push(("value", format!("{} wei", self.value)));
        }
        match &self.call {
            Some(call) => facts.push(("call", call.text.clone())),
            None if !self.input.is_empty() => facts.push(("input", raw(&self.input))),
            None => {}
        }
        match (&self.revert_reason, &self.result) {
            // The contract chooses the reason, so it must not look like a line of this report.
            (Some(reason), _) => facts.push((
                "reason",
                format!("{:?}", reason.split_whitespace().collect::<Vec<_>>().join(" ")),
            )),
            (None, Some(result)) => facts.push(("result", result.text.clone())),
            // The output of a deployment is the contract's code.
            _ if !self.output.is_empty() && self.to.is_some() => facts.push(("output", raw(&self.output))),
            _ => {}
        }
        let recoveries = self.recoveries.iter();
        facts.extend(recoveries.map(|it| ("recovery", format!("at block {}, which you have confirmed", it.height))));
        facts
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.status, self.refusal_code) {
            (0, None) => writeln!(f, "The proof is valid, and the transaction succeeded.\n")?,
            (0, Some(code)) => {
                let meaning = code_meaning(code.into());
                writeln!(
                    f,
                    "The proof is valid, but the system contract REFUSED the call with the code {code}: {meaning}.\n"
                )?;
            }
            (status, _) => writeln!(
                f,
                "The proof is valid, but the transaction FAILED with the status {status}.\n"
            )?,
        }
        for (label, value) in self.facts() {
            writeln!(f, "{label:<13} {value}")?;
        }
        if !self.logs.is_empty() {
            writeln!(f, "\nEvents, each after the contract that emitted it:")?;
        }
        for log in &self.logs {
            match &log.event {
                Some(event) => writeln!(f, "  {}  {}", log.address, event.text)?,
                None => {
                    writeln!(f, "  {}", log.address)?;
                    log.topics
                        .iter()
                        .try_for_each(|topic| writeln!(f, "    topic {topic}"))?;
                    writeln!(f, "    data  {}", log.data)?;
                }
            }
        }
        writeln!(
            f,
            "\nCertified by {} of the {} sealers:",
            self.signers.len(),
            self.sealers
        )?;
        self.signers.iter().try_for_each(|id| writeln!(f, "  {id}"))?;
        writeln!(f, "\nLimits of this evidence:")?;
        self.limits.iter().try_for_each(|limit| writeln!(f, "  - {limit}"))
    }
}
