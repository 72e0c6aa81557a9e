//! Draws the genesis of a case.

use std::collections::BTreeMap;

use althing_types::genesis::{
    AccountText, Accounts, Committee, Cryptography, EvmHash, GenesisSnapshot, Predeploy, Seat, StateKind,
    canonical_document, parse_canonical,
};
use althing_types::permissions::{Grantees, Permission};
use althing_types::{Address, Genesis, GroupId, SealerSet, U256};

use super::scope::{Focus, GENESIS_CONTRACTS, Scope};
use super::snapshot::{ImportedAccount, Snapshot};
use super::statement::Input;
use super::{arguments, program};
use crate::choices::Choices;

/// The largest number that most fields of a genesis accept.
const NUMBER_MAX: u64 = (1 << 53) - 1;

/// The start of a case.
pub(crate) struct Start {
    pub(crate) genesis: Genesis,
    pub(crate) snapshot: Option<Snapshot>,
    pub(crate) scope: Scope,
    /// The lines that describe the genesis in the printout of a case.
    pub(crate) description: Vec<String>,
}

impl Start {
    /// Draws a genesis that a node accepts.
    pub(crate) fn draw(choices: &mut Choices<'_>, focus: Focus) -> Self {
        let is_sm = focus != Focus::Ethereum && choices.one_in(6);
        let cryptography = Cryptography::of_sm_crypto(is_sm);
        let scope = Scope::new(focus, cryptography);
        let mut genesis = default_genesis(&scope, choices.pick(&[1, 3, 4]));
        genesis.cryptography = cryptography;
        draw_settings(choices, &mut genesis);
        if focus != Focus::Ethereum {
            genesis.evm_options.fisco_semantics = choices.one_in(3);
            genesis.evm_options.privacy_contracts = choices.one_in(2);
            if choices.one_in(2) {
                genesis.extensions = crate::extension::switched_on();
            }
            if is_sm && choices.one_in(2) {
                genesis.evm_hash = EvmHash::Sm3;
            }
            draw_governance(choices, &scope, &mut genesis);
        }

        let mut description = vec![String::from_utf8_lossy(&canonical_document(&genesis)).into_owned()];
        let mut accounts = draw_accounts(choices, &scope);
        let mut snapshot = None;
        if focus != Focus::Ethereum && choices.one_in(5) {
            let drawn = Snapshot::draw(choices, &scope, &genesis, accounts, &mut description);
            genesis.gas_limit = genesis.gas_limit.max(10_000_000);
            genesis.snapshot = Some(GenesisSnapshot {
                hash: drawn.hash,
                source_block: None,
                source_block_hash: None,
                source_stopped: true,
            });
            snapshot = Some(drawn);
        } else {
            // The genesis itself decides which accounts it accepts, such as how large their total balance may be.
            accounts.retain(|account| {
                let texts = [genesis.accounts.texts(), vec![text_of(account)]].concat();
                Accounts::try_from(texts).map(|all| genesis.accounts = all).is_ok()
            });
            description.extend(accounts.iter().map(|account| format!("{account:?}")));
        }
        Self {
            genesis: parse_canonical(&canonical_document(&genesis)).expect("a drawn genesis is valid"),
            snapshot,
            scope,
            description,
        }
    }
}

/// Returns a genesis with default settings, in which the first `sealers` nodes of `scope` are the sealers.
pub(crate) fn default_genesis(scope: &Scope, sealers: usize) -> Genesis {
    let sealers = SealerSet::new(scope.keys.nodes[..sealers].iter().map(|(id, _)| *id).collect());
    let group = GroupId::try_from(1_u32).expect("1 is a group id");
    Genesis::with_defaults(1, group, sealers).expect("1 is a chain id")
}

fn draw_settings(choices: &mut Choices<'_>, genesis: &mut Genesis) {
    genesis.state = choices.pick(&[StateKind::Storage, StateKind::Storage, StateKind::Mpt]);
    genesis.timestamp_ms = choices.mostly(&[1_767_225_600_000], &[0, NUMBER_MAX]);
    genesis.evm_chain_id = choices.mostly(&[genesis.evm_chain_id], &[1, NUMBER_MAX]);
    genesis.gas_limit = choices.mostly(&[genesis.gas_limit, 10_000_000], &[100_000, NUMBER_MAX]);
    genesis.block_bytes = choices.mostly(&[genesis.block_bytes], &[65_536]);
    genesis.snapshot_interval = choices.mostly(&[genesis.snapshot_interval], &[10, 1_000_000]);
    let consensus = &mut genesis.consensus;
    consensus.max_transactions = choices.mostly(&[consensus.max_transactions], &[1, 2, 100_000]);
    consensus.timeout_ms = choices.mostly(&[consensus.timeout_ms], &[100, 60_000]);
    consensus.heartbeat_ms = choices.mostly(&[None], &[Some(100), Some(3_600_000)]);
    if choices.one_in(4) {
        genesis.predeploys = [Predeploy::Multicall3, Predeploy::Create2, Predeploy::Erc1820].into();
    }
}

fn draw_governance(choices: &mut Choices<'_>, scope: &Scope, genesis: &mut Genesis) {
    let members = &scope.users[..choices.pick(&[0, 1, 1, 1, 2, 3])];
    if members.is_empty() {
        return;
    }
    let mut seats = Vec::from_iter(members.iter().map(|account| Seat {
        account: *account,
        weight: choices.pick(&[1, 2, 1_000_000]),
    }));
    seats.sort();
    genesis.committee = Committee {
        seats,
        threshold: choices.mostly(&[50], &[99]),
    };
    let rarity = if scope.focus == Focus::Access { 3 } else { 10 };
    for permission in [Permission::Send, Permission::Deploy] {
        if choices.one_in(rarity)
            && let Ok(grantees) = Grantees::parse(permission, &arguments::grantees(choices, scope))
        {
            genesis.permissions.set(permission, grantees);
        }
    }
}

fn draw_accounts(choices: &mut Choices<'_>, scope: &Scope) -> Vec<ImportedAccount> {
    let addresses = scope.users.iter().copied().chain(GENESIS_CONTRACTS);
    let draw = |address: Address| {
        let usual = [1_000, 1_000, 5, 0].map(U256::from);
        let mut account = ImportedAccount {
            address,
            nonce: choices.mostly(&[0, 1], &[NUMBER_MAX]),
            balance: choices.mostly(&usual, &[U256::ONE << 255, U256::MAX - U256::from(5_000), U256::MAX]),
            code: Input::default(),
            storage: BTreeMap::new(),
        };
        if GENESIS_CONTRACTS.contains(&address) {
            account.code = program::contract(choices, scope);
            let slots = choices.list(0..=2, |choices| (U256::from(choices.number(0..=2)), U256::ONE));
            account.storage.extend(slots);
        }
        account
    };
    addresses.map(draw).collect()
}

fn text_of(account: &ImportedAccount) -> AccountText {
    let slots = account.storage.iter();
    AccountText {
        address: format!("{:#x}", account.address),
        balance: Some(account.balance.to_string()),
        code: Some(alloy_primitives::hex::encode_prefixed(&account.code.bytes)),
        nonce: Some(account.nonce),
        storage: slots
            .map(|(slot, value)| (format!("{slot:#x}"), format!("{value:#x}")))
            .collect(),
    }
}
