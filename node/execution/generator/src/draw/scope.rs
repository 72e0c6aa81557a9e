//! The accounts and blocks that a drawn program can refer to.

use althing_execution::genesis_snapshot::LOADER;
use althing_execution::{CREATE2_DEPLOYER, MULTICALL3, system_addresses};
use althing_types::genesis::{Cryptography, EvmOptions, PROTOCOL_VERSION_DEFAULT, handle_address};
use althing_types::{Address, B256, U256};

use super::keys::Keys;
use crate::choices::Choices;

/// The addresses of the contracts that a drawn genesis has.
pub(crate) const GENESIS_CONTRACTS: [Address; 3] = [
    Address::repeat_byte(0xc1),
    Address::repeat_byte(0xc2),
    Address::repeat_byte(0xc3),
];
/// An address that no genesis gives an account.
const UNUSED: Address = Address::repeat_byte(0xab);

/// The part of execution on which a case concentrates. Long chains of related calls, such as creating, filling and
/// reading a table, would be too rare if every case drew from everything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Focus {
    /// Only what Ethereum has too, so that its specification can judge the results.
    Ethereum,
    /// Tables, their handles and their lists of writers.
    Tables,
    /// Members, the committee, settings and leases.
    Governance,
    /// Permissions, lists of writers, managers and freezing.
    Access,
    Everything,
}

/// What a drawn program can refer to.
#[derive(Clone, Debug)]
pub struct Scope {
    pub(crate) focus: Focus,
    pub(crate) keys: &'static Keys,
    /// The accounts that send transactions.
    pub(crate) users: Vec<Address>,
    /// The addresses that have, or have had, a contract.
    pub(crate) contracts: Vec<Address>,
    pub(crate) genesis_hash: B256,
    /// The height of the newest block.
    pub(crate) height: u64,
    /// The hash of the newest block.
    pub(crate) block_hash: B256,
    /// The time of the newest block, in milliseconds since 1970.
    pub(crate) unix_ms: u64,
    /// Whether programs must stay small and end soon, because the group has its real limits.
    pub(crate) is_cheap: bool,
}

impl Scope {
    pub(crate) fn new(focus: Focus, cryptography: Cryptography) -> Self {
        let keys = Keys::of(cryptography);
        Self {
            focus,
            keys,
            users: keys.users.iter().map(|key| key.address()).collect(),
            contracts: GENESIS_CONTRACTS.into(),
            genesis_hash: B256::ZERO,
            height: 0,
            block_hash: B256::ZERO,
            unix_ms: 0,
            is_cheap: false,
        }
    }

    /// Returns the scope for the transactions of `sender` in a running group that has these `contracts`. Its programs
    /// are small and end soon.
    pub fn of_client(sender: Address, contracts: &[Address]) -> Self {
        let mut scope = Self::new(Focus::Everything, Cryptography::Standard);
        scope.users[0] = sender;
        scope.is_cheap = true;
        if !contracts.is_empty() {
            scope.contracts = contracts.into();
        }
        scope
    }

    /// Draws a user. The first one is the most frequent, so that one account often has several roles.
    pub(crate) fn user(&self, choices: &mut Choices<'_>) -> Address {
        self.users[choices.pick(&[0, 0, 1, 2])]
    }

    pub(crate) fn contract(&self, choices: &mut Choices<'_>) -> Address {
        choices.pick(&self.contracts)
    }

    /// Draws an address of any kind.
    pub(crate) fn address(&self, choices: &mut Choices<'_>) -> Address {
        match choices.index(16) {
            0..=6 => self.contract(choices),
            7..=11 => self.user(choices),
            12 => precompile(choices),
            // A contract may be created here later.
            13 => {
                let creators = [self.user(choices), self.contract(choices)];
                choices.pick(&creators).create(choices.number(0..=2))
            }
            14 if self.focus != Focus::Ethereum => reserved_address(choices),
            _ => choices.pick(&[UNUSED, Address::ZERO, CREATE2_DEPLOYER, MULTICALL3]),
        }
    }
}

/// Draws the address of one of Ethereum's precompiled contracts.
pub(crate) fn precompile(choices: &mut Choices<'_>) -> Address {
    let number = match choices.number(1..=0x12) {
        0x12 => 0x100,
        number => number,
    };
    Address::left_padding_from(&number.to_be_bytes())
}

fn reserved_address(choices: &mut Choices<'_>) -> Address {
    let options = EvmOptions {
        privacy_contracts: true,
        ..EvmOptions::default()
    };
    let addresses = system_addresses(PROTOCOL_VERSION_DEFAULT, options)
        .chain([LOADER, crate::extension::ADDRESS])
        .chain((0..4).map(handle_address));
    choices.pick(&Vec::from_iter(addresses))
}

/// Draws a number that is small, or lies at the edge of an integer type.
pub(crate) fn word(choices: &mut Choices<'_>) -> U256 {
    if choices.one_in(6) {
        let bits = choices.pick(&[8, 31, 32, 63, 64, 128, 160, 255, 256]);
        let power = U256::ONE.checked_shl(bits).unwrap_or_default();
        power.wrapping_sub(U256::from(choices.number(0..=1)))
    } else {
        U256::from(choices.number(0..=3))
    }
}
