//! A contract's ABI, indexed by selector and topic so that many calls and events can be decoded quickly.
//!
//! The index covers both hash functions that a group's EVM may use (`evmHash`): Keccak-256 and SM3. This module
//! performs no I/O.

use std::collections::BTreeMap;
use std::path::Path;

use alloy_json_abi::{Event, Function, JsonAbi, Param};
use alloy_primitives::{Address, B256, hex};
use althing_crypto::HashFn;
use anyhow::Context;
use serde_json::Value;

use super::output::{Shown, event_values, reason, show, values};
use super::{Artifact, Log, hashes, invocation, is_view, selector};
use crate::bytecode::pushed_numbers;
use crate::fisco_console::escape::plain;

/// The maximum number of arrays and tuples in one signature. Entries with more are ignored, because the decoder
/// recurses once for each level of nesting.
const BRACKETS_MAX: usize = 64;
/// The maximum length of an event's signature with the names of its parameters. Longer events are ignored, because each
/// decoded event repeats the names, however little data it has.
const EVENT_BYTES_MAX: usize = 4_096;
/// The number of bytes at the end of a contract's code that are compared to identify it. solc stores the hash of the
/// source metadata there.
const TAIL_BYTES: usize = 43;

/// A decoded parameter of a call, result or event. All fields except `value` have their control characters escaped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field {
    /// The parameter's name; empty if the ABI does not name it.
    pub name: String,
    /// The parameter's Solidity type, such as `uint256`.
    pub kind: String,
    pub text: String,
    /// The decoded value as JSON, with integers as decimal strings.
    pub value: Value,
}

/// A decoded function call or event: its name and its parameters.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decoded {
    pub name: String,
    pub fields: Vec<Field>,
}

/// A `view` or `pure` function of a contract, which can be called without a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadFunction {
    pub name: String,
    pub signature: String,
    /// The name and type of each parameter.
    pub inputs: Vec<(String, String)>,
}

/// How strongly an ABI file matches a deployed contract. The variants are ordered from the weakest match to the
/// strongest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fit {
    /// The deployed code contains the selector of every function in the ABI. The value is the number of functions.
    Functions(usize),
    /// All selectors match, and the file's bytecode also contains the metadata hash at the end of the deployed code.
    Code,
    /// The ABI file records a deployment at the contract's address.
    Address,
}

/// A contract's functions, events and errors.
#[derive(Debug)]
pub struct Interface {
    /// The contract's name, with control characters escaped.
    pub name: String,
    pub(super) abi: JsonAbi,
    functions: BTreeMap<[u8; 4], Function>,
    /// The events and the hash function of their signature, keyed by first topic and number of topics. The number
    /// distinguishes ERC-20's `Transfer` from ERC-721's.
    events: BTreeMap<(B256, usize), (Event, HashFn)>,
    creation: Vec<u8>,
    addresses: Vec<Address>,
}

impl Interface {
    pub(super) fn new(name: &str, mut abi: JsonAbi) -> Self {
        let is_flat = |signature: String| signature.matches(['[', '(']).count() <= BRACKETS_MAX;
        for overloads in abi.functions.values_mut() {
            overloads.retain(|function| is_flat(function.signature_with_outputs()));
        }
        for overloads in abi.errors.values_mut() {
            overloads.retain(|error| is_flat(error.signature()));
        }
        let types = |inputs: &[Param]| inputs.iter().map(Param::selector_type).collect();
        abi.constructor
            .take_if(|constructor| !is_flat(types(&constructor.inputs)));
        let mut functions = BTreeMap::new();
        let mut events = BTreeMap::new();
        for hash in hashes() {
            functions.extend(abi.functions().map(|it| (selector(hash, &it.signature()), it.clone())));
            let is_usable =
                |event: &&Event| is_flat(event.signature()) && event.full_signature().len() <= EVENT_BYTES_MAX;
            for event in abi.events().filter(is_usable) {
                let key = (hash(event.signature().as_bytes()), event.num_topics());
                events.insert(key, (event.clone(), hash));
            }
        }
        Self {
            name: plain(name),
            abi,
            functions,
            events,
            creation: Vec::new(),
            addresses: Vec::new(),
        }
    }

    /// Parses a plain JSON ABI, or an artifact of Foundry, Hardhat or Truffle. The text may be untrusted.
    ///
    /// # Errors
    ///
    /// Fails if the text is not JSON or contains no valid ABI.
    pub fn parse(name: &str, text: &str) -> anyhow::Result<Self> {
        let json: Value = serde_json::from_str(text).context("it is not JSON")?;
        let artifact = Artifact::of_json(Path::new(""), &json)?;
        let networks = json["networks"].as_object().into_iter().flat_map(|all| all.values());
        let addresses = networks
            .chain([&json])
            .filter_map(|it| it["address"].as_str()?.parse().ok());
        Ok(Self {
            creation: artifact
                .bytecode
                .and_then(|digits| hex::decode(digits).ok())
                .unwrap_or_default(),
            addresses: addresses.collect(),
            ..Self::new(name, artifact.abi)
        })
    }

    /// Returns the deployment addresses that are recorded in the contract's artifact.
    pub fn addresses(&self) -> &[Address] {
        &self.addresses
    }

    /// Finds the interface that best matches the contract with the given address and code. Returns the strength of the
    /// match and the interface's index in `among`, or `None` if none matches.
    pub fn best<'a>(among: impl Iterator<Item = &'a Self>, address: Address, code: &[u8]) -> Option<(Fit, usize)> {
        let pushed = pushed_numbers(code);
        let tail = code.last_chunk::<TAIL_BYTES>();
        let fit = |interface: &Self| {
            if interface.addresses.contains(&address) {
                return Some(Fit::Address);
            }
            let count = interface.abi.functions().count();
            let found = interface
                .functions
                .keys()
                .filter(|it| pushed.contains(&u32::from_be_bytes(**it)));
            // A factory's code contains the code of the contracts that it creates, so the metadata hash alone would not
            // distinguish them.
            (count > 0 && found.count() >= count).then(|| {
                let has_tail =
                    tail.is_some_and(|tail| interface.creation.windows(TAIL_BYTES).rev().any(|it| it == tail));
                if has_tail { Fit::Code } else { Fit::Functions(count) }
            })
        };
        among
            .enumerate()
            .filter_map(|(index, interface)| Some((fit(interface)?, index)))
            .max()
    }

    fn function(&self, input: &[u8]) -> Option<&Function> {
        self.functions.get(input.first_chunk::<4>()?)
    }

    /// Returns the name of the function whose selector starts the call data, or `None` if the selector is unknown.
    pub fn function_name(&self, input: &[u8]) -> Option<String> {
        self.function(input).map(|function| plain(&function.name))
    }

    /// Decodes call data into the function's name and arguments. Returns `None` if the selector is unknown or the
    /// arguments are malformed.
    pub fn call(&self, input: &[u8]) -> Option<Decoded> {
        let function = self.function(input)?;
        Some(Decoded {
            name: plain(&function.name),
            fields: fields(&function.inputs, input.get(4..)?)?,
        })
    }

    /// Decodes the constructor's arguments from the input of a deployment. Returns `None` unless the input is this
    /// contract's bytecode followed by valid arguments.
    pub fn creation(&self, input: &[u8]) -> Option<Decoded> {
        if self.creation.is_empty() {
            return None;
        }
        let arguments = input.strip_prefix(&*self.creation)?;
        let inputs = self
            .abi
            .constructor()
            .map_or(&[][..], |constructor| &constructor.inputs);
        Some(Decoded {
            name: format!("new {}", self.name),
            fields: fields(inputs, arguments)?,
        })
    }

    /// Decodes `output` as the return values of the function that `input` called. Returns `None` if the function is
    /// unknown or the output is malformed.
    pub fn result(&self, input: &[u8], output: &[u8]) -> Option<Vec<Field>> {
        fields(&self.function(input)?.outputs, output)
    }

    /// Decodes a log as one of this contract's events. Returns `None` if it matches none of them.
    pub fn event(&self, log: &Log) -> Option<Decoded> {
        let (event, hash) = self.events.get(&(*log.topics.first()?, log.topics.len()))?;
        let pairs = event.inputs.iter().zip(event_values(event, log, *hash)?);
        Some(Decoded {
            name: plain(&event.name),
            fields: pairs
                .map(|(input, shown)| field(&input.name, &input.selector_type(), shown))
                .collect(),
        })
    }

    /// Returns the first topic of each event with this name, under both hash functions.
    pub fn topics(&self, name: &str) -> impl Iterator<Item = B256> {
        let named = self.events.iter().filter(move |(_, (event, _))| event.name == name);
        named.map(|((topic, _), _)| *topic)
    }

    /// Returns the contract's `view` and `pure` functions, sorted by name.
    pub fn read_functions(&self) -> impl Iterator<Item = ReadFunction> {
        let input = |input: &Param| (plain(&input.name), plain(&input.selector_type()));
        self.abi
            .functions()
            .filter(|it| is_view(it))
            .map(move |function| ReadFunction {
                name: plain(&function.name),
                signature: function.signature(),
                inputs: function.inputs.iter().map(input).collect(),
            })
    }

    /// Encodes a call of the function with the given name or signature. `words` are the arguments in the console's
    /// syntax.
    ///
    /// # Errors
    ///
    /// Fails unless exactly one function matches the name and the arguments.
    pub fn encode(&self, function: &str, words: &[&str], hash: HashFn) -> anyhow::Result<Vec<u8>> {
        Ok(invocation(&self.abi, function, words, hash)?.1)
    }
}

/// Describes the revert data of a failed call. Custom errors are decoded with the first interface that declares them,
/// and unknown data is shown in hex. Returns `None` if `output` is empty.
pub fn revert_reason<'a>(interfaces: impl Iterator<Item = &'a Interface>, output: &[u8]) -> Option<String> {
    let plainly = reason(&JsonAbi::new(), output)?;
    if !plainly.starts_with("0x") {
        return Some(plainly);
    }
    let mut reasons = interfaces.filter_map(|interface| reason(&interface.abi, output));
    Some(reasons.find(|reason| *reason != plainly).unwrap_or(plainly))
}

fn fields(parameters: &[Param], data: &[u8]) -> Option<Vec<Field>> {
    let pairs = parameters.iter().zip(values(parameters, data)?);
    Some(
        pairs
            .map(|(it, value)| field(&it.name, &it.selector_type(), show(&value)))
            .collect(),
    )
}

fn field(name: &str, kind: &str, Shown { text, json }: Shown) -> Field {
    Field {
        name: plain(name),
        kind: plain(kind),
        text,
        value: json,
    }
}

#[cfg(test)]
mod tests {
    use alloy_primitives::U256;
    use alloy_sol_types::SolValue;
    use serde_json::json;

    use super::*;

    const TRANSFER: &str = "function transfer(address to, uint256 value) returns (bool)";

    fn abi(items: &[&str]) -> Value {
        json!(JsonAbi::parse(items.iter().copied()).unwrap())
    }

    fn interface(json: &Value) -> Interface {
        Interface::parse("Token", &json.to_string()).unwrap()
    }

    #[test]
    fn event_with_huge_names_is_ignored() {
        let topics = |name: &str| {
            interface(&abi(&[&format!("event X(uint256 {name})")]))
                .topics("X")
                .count()
        };
        assert_eq!([topics("a"), topics(&"a".repeat(5_000))], [2, 0]);
    }

    #[test]
    fn calls_events_and_errors_are_decoded_under_both_hashes() {
        let token = interface(&abi(&[
            TRANSFER,
            "event Sent(address indexed to, string note)",
            "error Low(uint8)",
        ]));
        for hash in hashes() {
            let input = token
                .encode("transfer", &[&Address::ZERO.to_string(), "25"], hash)
                .unwrap();
            let value = &token.call(&input).unwrap().fields[1];
            assert_eq!((&*value.name, &*value.kind, &*value.text), ("value", "uint256", "25"));
            assert_eq!(token.result(&input, &true.abi_encode()).unwrap()[0].text, "true");
            let log = Log {
                address: Address::ZERO,
                topics: vec![hash(b"Sent(address,string)"), B256::ZERO],
                data: "a\u{202e}".abi_encode().into(),
            };
            assert_eq!(token.event(&log).unwrap().fields[1].text, "\"a\\u202e\"");
            let output = [&selector(hash, "Low(uint8)")[..], &U256::from(7).abi_encode()].concat();
            assert_eq!(revert_reason([&token].into_iter(), &output).unwrap(), "Low(7)");
        }
    }

    #[test]
    fn a_file_fits_by_address_then_code_then_functions() {
        let code = [
            &[0x63][..],
            &selector(hashes()[1], "transfer(address,uint256)"),
            &[7; 50],
        ]
        .concat();
        let bytecode = json!({"object": hex::encode_prefixed([&[1, 2][..], &code].concat())});
        let files = [
            json!({"abi": abi(&[TRANSFER, "function other()"]), "bytecode": bytecode}),
            abi(&[TRANSFER]),
            json!({"abi": abi(&[TRANSFER]), "bytecode": bytecode}),
            json!({"abi": [], "address": Address::ZERO}),
        ];
        let files = files.each_ref().map(interface);
        let best = |count| Interface::best(files.iter().take(count), Address::ZERO, &code);
        let wanted = [
            None,
            Some((Fit::Functions(1), 1)),
            Some((Fit::Code, 2)),
            Some((Fit::Address, 3)),
        ];
        assert_eq!([1, 2, 3, 4].map(best), wanted);
    }

    #[test]
    fn a_type_that_nests_too_deep_is_left_out() {
        let nested = |depth| {
            let inputs = json!([{"name": "x", "type": format!("uint8{}", "[]".repeat(depth))}]);
            json!([{"type": "function", "name": "f", "inputs": inputs, "outputs": [], "stateMutability": "view"}])
        };
        assert_eq!(interface(&nested(BRACKETS_MAX)).read_functions().count(), 0);
        assert!(Interface::parse("Deep", &nested(50_000).to_string()).is_err());
        assert!(Interface::parse("Broken", "{\"abi\": 3}").is_err());
    }
}
