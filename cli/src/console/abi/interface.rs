//! An ABI that is prepared for decoding many calls and events, under both values of `evmHash`. Pure.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use alloy_json_abi::{Event, Function, JsonAbi, Param};
use alloy_primitives::{Address, B256, hex};
use althing_crypto::HashFn;
use anyhow::Context;
use serde_json::Value;

use super::output::{Shown, event_values, reason, show, values};
use super::{Artifact, Log, hashes, invocation, is_view, selector};
use crate::console::escape::plain;

/// Arrays and tuples of one signature. Decoding recurses as deep as they nest.
const BRACKETS_MAX: usize = 64;
/// The end of a contract's code that identifies it: solc puts the hash of its sources there.
const TAIL_BYTES: usize = 43;

/// A parameter with its value. Only `value` is not escaped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Field {
    /// Empty if the ABI has none.
    pub name: String,
    /// Solidity's type.
    pub kind: String,
    pub text: String,
    /// Integers are strings.
    pub value: Value,
}

/// A call or an event.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decoded {
    pub name: String,
    pub fields: Vec<Field>,
}

/// A function that changes nothing.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadFunction {
    pub name: String,
    pub signature: String,
    /// The name and type of each parameter.
    pub inputs: Vec<(String, String)>,
}

/// The evidence that a file describes a contract, from the weakest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fit {
    /// The code has the selectors of all its functions, which are this many.
    Functions(usize),
    /// The file also has the end of the code.
    Code,
    /// The file names the address.
    Address,
}

/// A contract's functions, events and errors.
#[derive(Debug)]
pub struct Interface {
    /// Escaped.
    pub name: String,
    pub(super) abi: JsonAbi,
    functions: BTreeMap<[u8; 4], Function>,
    /// By first topic and number of topics, in which the `Transfer` of ERC-20 and that of ERC-721 differ.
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
            for event in abi.events().filter(|event| is_flat(event.signature())) {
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

    /// Reads a plain ABI, or an artifact of Foundry, Hardhat or Truffle. The text may be hostile.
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

    /// The addresses that its file names.
    pub fn addresses(&self) -> &[Address] {
        &self.addresses
    }

    /// Finds the interface that best describes the contract with this code.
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
            // A factory's code contains that of its products, so the tail alone would not tell them apart.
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

    /// The name of the function that an input begins with.
    pub fn function_name(&self, input: &[u8]) -> Option<String> {
        self.function(input).map(|function| plain(&function.name))
    }

    /// The function and the arguments of an input.
    pub fn call(&self, input: &[u8]) -> Option<Decoded> {
        let function = self.function(input)?;
        Some(Decoded {
            name: plain(&function.name),
            fields: fields(&function.inputs, input.get(4..)?)?,
        })
    }

    /// The constructor's arguments, if the input begins with this contract's code.
    pub fn creation(&self, input: &[u8]) -> Option<Decoded> {
        let arguments = input
            .strip_prefix(&*self.creation)
            .filter(|_| !self.creation.is_empty())?;
        let inputs = self
            .abi
            .constructor()
            .map_or(&[][..], |constructor| &constructor.inputs);
        Some(Decoded {
            name: format!("new {}", self.name),
            fields: fields(inputs, arguments)?,
        })
    }

    /// The values that the call with this input returned.
    pub fn result(&self, input: &[u8], output: &[u8]) -> Option<Vec<Field>> {
        fields(&self.function(input)?.outputs, output)
    }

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

    /// Ascending by name.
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

    /// The input for a function's name or signature, with arguments as the console takes them.
    pub fn encode(&self, function: &str, words: &[&str], hash: HashFn) -> anyhow::Result<Vec<u8>> {
        Ok(invocation(&self.abi, function, words, hash)?.1)
    }
}

/// Explains the output of a failed call by the first interface that knows the error, or else in hex; `None` if it is empty.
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

/// The operands of `PUSH1` to `PUSH4`. A selector with leading zeros is pushed without them.
fn pushed_numbers(mut code: &[u8]) -> BTreeSet<u32> {
    let mut numbers = BTreeSet::from([0]);
    while let [opcode, rest @ ..] = code {
        let length = if (0x60..=0x7f).contains(opcode) {
            usize::from(opcode - 0x5f)
        } else {
            0
        };
        let (operand, rest) = rest.split_at(length.min(rest.len()));
        if (1..=4).contains(&length) {
            numbers.insert(operand.iter().fold(0, |number, byte| number << 8 | u32::from(*byte)));
        }
        code = rest;
    }
    numbers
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
        let inputs = json!([{"name": "x", "type": format!("uint8{}", "[]".repeat(50_000))}]);
        let deep =
            json!([{"type": "function", "name": "f", "inputs": inputs, "outputs": [], "stateMutability": "view"}]);
        assert_eq!(interface(&deep).read_functions().count(), 0);
        assert!(Interface::parse("Broken", "{\"abi\": 3}").is_err());
    }
}
