//! Converts a Group's `spec.genesis.accounts` into the accounts of block 0, and warns about accounts whose private key
//! is publicly known.

use std::collections::BTreeSet;
use std::sync::LazyLock;

use alloy_primitives::address;
use althing_crds::v1alpha1::GenesisAccount;
use althing_types::genesis::{AccountText, Accounts, Cryptography};
use althing_types::{Address, U256};

use crate::health::status::{Reason, abridge_list};
use crate::kinds::{Outcome, PlanError};
use crate::suite;

/// Private keys whose numeric value is between 1 and this number are easy to guess, and count as well known.
const TINY_KEY_MAX: u32 = 256;

/// Parses and validates the entries of a Group's `spec.genesis.accounts`. An invalid entry gives a
/// `PlanError::Stalled`.
pub fn of_spec(spec: &[GenesisAccount]) -> Outcome<Accounts> {
    let text = |account: &GenesisAccount| AccountText {
        address: account.address.clone(),
        balance: account.balance.clone(),
        code: account.code.clone(),
        // A negative nonce wraps around to a value that is rejected as too large.
        nonce: account.nonce.map(i64::cast_unsigned),
        storage: account.storage.clone(),
    };
    Accounts::try_from(spec.iter().map(text).collect::<Vec<_>>())
        .map_err(|error| PlanError::stalled(Reason::InvalidSpec, format!("spec.genesis.accounts: {error}")))
}

/// Returns a warning that lists the genesis accounts whose private key is publicly known, or `None` if there are none.
pub fn key_warning(accounts: &Accounts) -> Option<String> {
    let known = accounts.iter().filter(|(address, _)| has_well_known_key(address));
    let known: Vec<_> = known.map(|(address, _)| format!("{address:#x}")).collect();
    (!known.is_empty()).then(|| {
        format!(
            "the genesis has accounts with a well-known private key, in whose name anyone can sign: {}",
            abridge_list(known.iter()).join(", ")
        )
    })
}

/// Returns whether the private key of `account` is one that tools and tutorials publish.
pub fn has_well_known_key(account: &Address) -> bool {
    WELL_KNOWN.contains(account)
}

static WELL_KNOWN: LazyLock<BTreeSet<Address>> = LazyLock::new(|| {
    let tiny = [Cryptography::Standard, Cryptography::Sm]
        .into_iter()
        .flat_map(|edition| {
            let key = move |number: u32| {
                suite::of(edition)
                    .account_key_of(&U256::from(number).to_be_bytes())
                    .ok()
            };
            (1..=TINY_KEY_MAX).filter_map(key).map(|key| key.address())
        });
    tiny.chain(PUBLISHED.iter().copied()).collect()
});

/// The addresses of the default accounts of Ethereum development tools, whose private keys are published.
const PUBLISHED: &[Address] = &[
    // Hardhat and anvil: the mnemonic "test test … junk".
    address!("f39fd6e51aad88f6f4ce6ab8827279cfffb92266"),
    address!("70997970c51812dc3a010c7d01b50e0d17dc79c8"),
    address!("3c44cdddb6a900fa2b585dd299e03d12fa4293bc"),
    address!("90f79bf6eb2c4f870365e785982e1f101e93b906"),
    address!("15d34aaf54267db7d7c367839aaf71a00a2c6a65"),
    address!("9965507d1a55bcc2695c58ba16fb37d819b0a4dc"),
    address!("976ea74026e726554db657fa54763abd0c3a0aa9"),
    address!("14dc79964da2c08b23698b3d3cc7ca32193d9955"),
    address!("23618e81e3f5cdf7f54c3d65f7fbc0abf5b21e8f"),
    address!("a0ee7a142d267c1f36714e4a8f75612f20a79720"),
    address!("bcd4042de499d14e55001ccbb24a551f3b954096"),
    address!("71be63f3384f5fb98995898a86b02fb2426c5788"),
    address!("fabb0ac9d68b0b445fb7357272ff202c5651694a"),
    address!("1cbd3b2770909d4e10f157cabc84c7264073c9ec"),
    address!("df3e18d64bc6a983f673ab319ccae4f1a57c7097"),
    address!("cd3b766ccdd6ae721141f452c550ca635964ce71"),
    address!("2546bcd3c84621e976d8185a91a922ae77ecec30"),
    address!("bda5747bfd65f08deb54cb465eb87d40e51b197e"),
    address!("dd2fd4581271e230360230f9337d5c0430bf44c0"),
    address!("8626f6940e2eb28930efb4cef49b2d1f2c9c1199"),
    // Ganache with --deterministic: "myth like bonus …".
    address!("90f8bf6a479f320ead074411a4b0e7944ea8c9c1"),
    address!("ffcf8fdee72ac11b5c542428b35eef5769c409f0"),
    address!("22d491bde2303f2f43325b2108d26f1eaba1e32b"),
    address!("e11ba2b4d45eaed5996cd0823791e0c93114882d"),
    address!("d03ea8624c8c5987235048901fb614fdca89b117"),
    address!("95ced938f7991cd0dfcb48f0a06a40fa1af46ebc"),
    address!("3e5e9111ae8eb78fe1cc3bb8915d5d461f3ef9a9"),
    address!("28a8746e75304c0780e011bed21c72cd78cd535e"),
    address!("aca94ef8bd5ffee41947b4585a84bda5a3d3da6e"),
    address!("1df62f291b2e969fb0849d99d9ce41e2f137006e"),
    // Early Ganache and Truffle: "candy maple cake …". Besu's examples have the first two.
    address!("627306090abab3a6e1400e9345bc60c78a8bef57"),
    address!("f17f52151ebef6c7334fad080c5704d77216b732"),
    address!("c5fdf4076b8f3a5357c5e395ab970b5b54098fef"),
    address!("821aea9a577a9b44299b9c15c88cf3087f3b5544"),
    address!("0d1d4e623d10f9fba5db95830f7d3839406c6af2"),
    address!("2932b7a2355d6fecc4b5c0b6bd44cc31df247a2e"),
    address!("2191ef87e392377ec08e7c08eb105ef5448eced5"),
    address!("0f4f2ac550a1b4e2280d04c21cea7ebd822934b5"),
    address!("6330a553fc93768f612722bb8c2ec78ac90b3bbc"),
    address!("5aeda56215b167893e80b4fe645ba6d5bab767de"),
    // Besu's development account.
    address!("fe3b557e8fb62b89f4916b721be55ceb828dbd73"),
    // Parity's development account.
    address!("00a329c0648769a73afac7f9381e08fb43dbea72"),
    // geth's development account.
    address!("71562b71999873db5b286df957af199ec94617f7"),
    // The sender in Ethereum's consensus tests.
    address!("a94f5374fce5edbc8e2a8697c15331677e6ebf0b"),
];
