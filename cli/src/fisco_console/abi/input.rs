//! ABI-encodes the arguments that the user typed into the input of a contract call or deployment. This module performs
//! no I/O.

use alloy_dyn_abi::DynSolValue;
use alloy_json_abi::{Function, JsonAbi, Param};
use althing_crypto::HashFn;
use anyhow::{anyhow, bail, ensure};

use super::{hashes, resolve, selector, value};
use crate::fisco_console::escape::truncated;

/// Builds the input of a deployment: the bytecode followed by the constructor's arguments, parsed from `words`.
///
/// Fails if the arguments do not match, or if the code was compiled for a different hash function from the group's
/// `hash` (the genesis field `evmHash`).
pub(crate) fn creation(abi: &JsonAbi, code: &[u8], words: &[&str], hash: HashFn) -> anyhow::Result<Vec<u8>> {
    let has_selectors = |hash: HashFn| {
        let has = |function: &Function| {
            let wanted = selector(hash, &function.signature());
            code.windows(wanted.len()).any(|found| found == wanted)
        };
        abi.functions().any(has)
    };
    ensure!(
        has_selectors(hash) || !hashes().into_iter().any(has_selectors),
        "the contract was compiled for another evmHash than the group's; use FISCO's SM compiler for SM3, and any other for Keccak256"
    );
    let inputs = abi.constructor().map_or(&[][..], |constructor| &constructor.inputs);
    let types: Vec<_> = inputs.iter().map(Param::selector_type).collect();
    let arguments = encode(inputs, words).map_err(|error| anyhow!("constructor({}): {error}", types.join(",")))?;
    Ok([code, &arguments].concat())
}

/// Selects the function with the given name or signature that accepts the arguments in `words`, and returns it with the
/// encoded call data. Fails unless exactly one overload matches.
pub(crate) fn invocation<'a>(
    abi: &'a JsonAbi,
    name: &str,
    words: &[&str],
    hash: HashFn,
) -> anyhow::Result<(&'a Function, Vec<u8>)> {
    let mut fitting = Vec::new();
    let mut errors = Vec::new();
    for function in abi.functions() {
        let signature = function.signature();
        if function.name == name || signature == name {
            match encode(&function.inputs, words) {
                Ok(arguments) => fitting.push((function, [&selector(hash, &signature)[..], &arguments].concat())),
                Err(error) => errors.push(format!("{signature}: {error}")),
            }
        }
    }
    if fitting.len() > 1 {
        let signatures: Vec<_> = fitting.iter().map(|(function, _)| function.signature()).collect();
        bail!(
            "the arguments fit {}; write one of these in place of {name}",
            signatures.join(" and ")
        );
    }
    if errors.is_empty() {
        let names: Vec<_> = abi.functions.keys().map(String::as_str).collect();
        let known = truncated(&names.join(", "));
        errors.push(format!(
            "the ABI has no function {:?}; it has: {known}",
            truncated(name)
        ));
    }
    fitting.pop().ok_or_else(|| anyhow!(errors.join("; ")))
}

fn encode(parameters: &[Param], words: &[&str]) -> anyhow::Result<Vec<u8>> {
    let wanted = parameters.len();
    let given = words.len();
    ensure!(wanted == given, "the number of arguments is {given}, not {wanted}");
    let mut values = Vec::with_capacity(given);
    for (index, (parameter, word)) in parameters.iter().zip(words).enumerate() {
        let of = resolve(parameter)?;
        values.push(value::read(&of, word).ok_or_else(|| {
            let number = index + 1;
            let found = truncated(word);
            anyhow!("argument {number} is {found:?}; accepted: {}", value::accepted(&of))
        })?);
    }
    Ok(DynSolValue::Tuple(values).abi_encode_params())
}
