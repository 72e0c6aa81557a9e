//! Translates SM3 function selectors to Keccak-256 ones (spec/ledger.md 7).
//!
//! A selector is the first four bytes of the hash of a function's signature. Ethereum's tools use Keccak-256, whereas
//! FISCO's SM compiler and SDKs use SM3. System contracts accept both.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::LazyLock;

use alloy_sol_types::{Panic, Revert, SolError};
use althing_crypto::{SmSuite, StandardSuite, Suite};

use super::contracts;
use crate::evm_hash::selector;

/// Maps the SM3 selector of every system contract function and known error to its Keccak-256 selector.
static BY_SM3: LazyLock<BTreeMap<[u8; 4], [u8; 4]>> = LazyLock::new(|| {
    let [sm3, keccak] = [SmSuite.hash_fn(), StandardSuite.hash_fn()];
    let known = known_signatures();
    known
        .map(|signature| (selector(sm3, signature), selector(keccak, signature)))
        .collect()
});

/// Returns the signatures of all system contract functions, and of Solidity's `Error` and `Panic`.
fn known_signatures() -> impl Iterator<Item = &'static str> {
    let functions = contracts::system_functions().map(|(_, signature)| signature);
    functions.chain([Revert::SIGNATURE, Panic::SIGNATURE])
}

/// Returns the selector of call or revert data, translated to Keccak-256 if it is a known SM3 selector. Returns `None`
/// if there are fewer than four bytes.
pub(crate) fn canonical_selector(data: &[u8]) -> Option<[u8; 4]> {
    let found = data.first_chunk()?;
    Some(*BY_SM3.get(found).unwrap_or(found))
}

/// Returns call or revert data with a known SM3 selector replaced by its Keccak-256 equivalent. Other data is returned
/// unchanged.
pub(crate) fn canonical(data: &[u8]) -> Cow<'_, [u8]> {
    let by_keccak = data
        .split_first_chunk()
        .and_then(|(found, rest)| Some((BY_SM3.get(found)?, rest)));
    match by_keccak {
        Some((selector, rest)) => Cow::Owned([selector, rest].concat()),
        None => Cow::Borrowed(data),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use alloy_primitives::hex;
    use althing_types::HashFn;

    use super::*;

    #[test]
    fn selectors_are_unique_across_functions_and_hashes() {
        let signatures: BTreeSet<&str> = known_signatures().collect();
        let of = |hash: HashFn| signatures.iter().map(move |signature| selector(hash, signature));
        let all: BTreeSet<_> = of(SmSuite.hash_fn()).chain(of(StandardSuite.hash_fn())).collect();
        assert_eq!(all.len(), 2 * signatures.len());
    }

    /// As FISCO's java-sdk 2.10.1 and its SM compiler call them.
    #[test]
    fn selectors_by_sm3_are_fisco_s() {
        for (signature, by_sm3) in [
            ("setValueByKey(string,string)", hex!("0749b518")),
            ("addSealer(string)", hex!("df434acc")),
            ("addObserver(string)", hex!("25e85d16")),
            ("insert(string,string)", hex!("ce0a9fb9")),
            ("freeze(address)", hex!("f12c66df")),
            ("grantCommitteeMember(address)", hex!("cbff0346")),
            ("freezeAccount(address)", hex!("563e46a5")),
            ("sm2Verify(bytes32,bytes,bytes32,bytes32)", hex!("22ede61e")),
            ("Error(string)", hex!("c703cb12")),
            ("Panic(uint256)", hex!("b95aa355")),
        ] {
            assert_eq!(
                canonical_selector(&by_sm3),
                Some(selector(StandardSuite.hash_fn(), signature)),
                "{signature}"
            );
        }
    }
}
