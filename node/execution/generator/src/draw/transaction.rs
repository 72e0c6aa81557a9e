//! Draws transactions of every format.

use std::fmt;
use std::sync::Arc;

use alloy_consensus::{SignableTransaction, TxEip1559, TxEip2930, TxEip7702, TxEnvelope, TxLegacy};
use alloy_eips::eip2718::Encodable2718;
use alloy_eips::eip2930::{AccessList, AccessListItem};
use alloy_eips::eip7702::{Authorization, SignedAuthorization};
use alloy_primitives::{Signature, TxKind};
use alloy_sol_types::SolCall;
use althing_crypto::Signer;
use althing_execution::BlockContext;
use althing_execution::genesis_snapshot::LOADER;
use althing_execution::memory::MemoryState;
use althing_governance::fisco_abi::{TABLE_FACTORY, TableFactory};
use althing_types::{Address, B256, Bytes, FiscoRequest, FiscoSignature, RecoveredTransaction, Transaction, U256};

use super::arguments::{KEY_FIELD, TABLES, VALUE_FIELDS};
use super::program;
use super::scope::{Focus, Scope, word};
use super::statement::Input;
use crate::choices::Choices;

/// What a transaction does, apart from its sender and format.
#[derive(Clone, Debug)]
pub struct Action {
    pub to: TxKind,
    /// The value in wei, which may exceed the sender's balance.
    pub value: U256,
    input: Input,
}

impl Action {
    /// Draws a deployment, a call of a system contract, or a call of any address.
    pub fn draw(choices: &mut Choices<'_>, scope: &Scope, sender: Address) -> Self {
        let system_calls = match scope.focus {
            Focus::Ethereum => 0,
            Focus::Tables | Focus::Everything => 5,
            Focus::Governance | Focus::Access => 12,
        };
        let (to, input) = match choices.index(10 + system_calls) {
            0..=2 => (scope.contract(choices).into(), program::plain_input(choices)),
            3..=5 => (TxKind::Create, program::constructor(choices, scope)),
            6..=8 => (scope.address(choices).into(), program::plain_input(choices)),
            9 => (sender.into(), program::plain_input(choices)),
            _ => {
                let (address, input) = program::system_call(choices, scope);
                (address.into(), input)
            }
        };
        let value = if choices.one_in(3) { word(choices) } else { U256::ZERO };
        Self { to, value, input }
    }

    /// Returns a call without value.
    pub(crate) fn call(to: Address, input: &[u8]) -> Self {
        Self {
            to: to.into(),
            value: U256::ZERO,
            input: Input::raw(input.into()),
        }
    }

    /// Returns the action that creates the table which most drawn calls name.
    pub(crate) fn create_table() -> Self {
        let call = TableFactory::createTableCall {
            table: TABLES[0].to_owned(),
            keyField: KEY_FIELD.to_owned(),
            valueFields: VALUE_FIELDS.to_owned(),
        };
        Self {
            to: TABLE_FACTORY.into(),
            value: U256::ZERO,
            input: Input::described(call.abi_encode(), format!("createTable('{}')", TABLES[0])),
        }
    }

    /// Returns the action that loads chunk number `index` of a genesis snapshot.
    pub(crate) fn load_chunk(index: usize, call: &Bytes) -> Self {
        Self {
            to: LOADER.into(),
            value: U256::ZERO,
            input: Input::described(call.to_vec(), format!("chunk {index}")),
        }
    }

    /// Returns the call data, or the initialisation code.
    pub fn input(&self) -> Bytes {
        self.input.bytes.clone().into()
    }
}

/// A drawn transaction. Execution takes its sender as given, so its signature is a placeholder.
#[derive(Clone)]
pub(crate) struct Drawn {
    pub(crate) recovered: RecoveredTransaction,
    /// The accounts that have signed its EIP-7702 authorisations.
    pub(crate) authorities: Vec<Address>,
    description: String,
}

impl fmt::Display for Drawn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "from {:#x}, {}", self.recovered.sender, self.description)
    }
}

/// Draws transactions for a block. Most are valid on `state`.
pub(crate) struct Sender<'a> {
    pub(crate) scope: &'a Scope,
    pub(crate) state: &'a MemoryState,
    pub(crate) block: &'a BlockContext,
    /// A `randomid` that no earlier transaction has.
    pub(crate) random_id: u64,
}

impl Sender<'_> {
    pub(crate) fn draw(&self, choices: &mut Choices<'_>) -> Drawn {
        let from = if choices.one_in(50) {
            self.scope.contract(choices)
        } else {
            self.scope.user(choices)
        };
        let mut action = Action::draw(choices, self.scope, from);
        if !choices.one_in(12) {
            let account = self.state.accounts().get(&from);
            action.value = action.value.min(account.map_or(U256::ZERO, |it| it.balance));
        }
        if choices.one_in(2) {
            self.ethereum(choices, from, &action)
        } else {
            self.fisco(choices, from, &action)
        }
    }

    /// Puts `action` into a transaction of FISCO's format.
    pub(crate) fn fisco(&self, choices: &mut Choices<'_>, from: Address, action: &Action) -> Drawn {
        let mut request = FiscoRequest {
            random_id: U256::from(self.random_id),
            block_limit: self.block.number + 100,
            to: action.to,
            value: action.value,
            input: action.input(),
            chain_id: self.block.ids.chain,
            group_id: self.block.ids.group.get().into(),
            ..FiscoRequest::default()
        };
        if choices.one_in(40) {
            match choices.index(4) {
                0 => request.random_id = U256::from(self.random_id.saturating_sub(1)),
                1 => request.block_limit = choices.pick(&[0, u64::MAX]),
                2 => request.chain_id += 1,
                _ => request.group_id += 1,
            }
        }
        let description = format!("FISCO's format, randomid {}: {action:?}", request.random_id);
        let signed = request.signed(FiscoSignature::recoverable(U256::ONE, U256::ONE, false));
        self.finish(signed.encode(), from, Vec::new(), description)
    }

    /// Puts `action` into a transaction of one of Ethereum's types.
    fn ethereum(&self, choices: &mut Choices<'_>, from: Address, action: &Action) -> Drawn {
        let mut nonce = self.nonce(from);
        let mut chain_id = self.block.ids.evm;
        let gas_max = self.block.limits.gas;
        let mut gas_limit = choices
            .pick(&[1_000_000, 1_000_000, 200_000, 70_000, gas_max])
            .min(gas_max);
        if choices.one_in(20) {
            match choices.index(3) {
                0 => nonce = choices.pick(&[nonce + 1, nonce.saturating_sub(1), u64::MAX]),
                1 => gas_limit = choices.pick(&[0, 21_000, gas_max + 1]),
                _ => chain_id += 1,
            }
        }
        let to = action.to;
        let value = action.value;
        let input = action.input();
        let placeholder = Signature::new(U256::ONE, U256::ONE, false);
        let mut description = format!("nonce {nonce}, gas {gas_limit}");
        let mut authorities = Vec::new();
        let envelope: TxEnvelope = match (choices.index(6), to) {
            (0, _) => {
                let transaction = TxLegacy {
                    chain_id: Some(chain_id),
                    nonce,
                    gas_price: 7,
                    gas_limit,
                    to,
                    value,
                    input,
                };
                transaction.into_signed(placeholder).into()
            }
            (1, _) => {
                let access_list = self.access_list(choices);
                description += &format!(", {access_list:?}");
                let transaction = TxEip2930 {
                    chain_id,
                    nonce,
                    gas_price: 0,
                    gas_limit,
                    to,
                    value,
                    access_list,
                    input,
                };
                transaction.into_signed(placeholder).into()
            }
            (3.., TxKind::Call(to)) => {
                let authorization_list = choices.list(1..=2, |choices| {
                    let (authority, signed) = self.authorization(choices, from, &authorities);
                    description += &format!(", {authority:#x} signs {:?}", signed.inner());
                    authorities.push(authority);
                    signed
                });
                let transaction = TxEip7702 {
                    chain_id,
                    nonce,
                    gas_limit,
                    to,
                    value,
                    authorization_list,
                    input,
                    ..TxEip7702::default()
                };
                transaction.into_signed(placeholder).into()
            }
            _ => {
                let transaction = TxEip1559 {
                    chain_id,
                    nonce,
                    gas_limit,
                    max_fee_per_gas: u128::MAX,
                    to,
                    value,
                    input,
                    ..TxEip1559::default()
                };
                transaction.into_signed(placeholder).into()
            }
        };
        let description = format!("{}, {description}: {action:?}", envelope.tx_type());
        self.finish(envelope.encoded_2718().into(), from, authorities, description)
    }

    fn access_list(&self, choices: &mut Choices<'_>) -> AccessList {
        AccessList(choices.list(0..=2, |choices| AccessListItem {
            address: self.scope.address(choices),
            storage_keys: choices.list(0..=2, |choices| B256::from(word(choices))),
        }))
    }

    /// Draws an authorisation for a transaction of `from`, which has those of `earlier` before it. Returns its signer too.
    fn authorization(
        &self,
        choices: &mut Choices<'_>,
        from: Address,
        earlier: &[Address],
    ) -> (Address, SignedAuthorization) {
        let key = &self.scope.keys.users[choices.pick(&[0, 0, 1, 2])];
        let authority = key.address();
        let used_nonces = earlier.iter().chain([&from]).filter(|it| **it == authority).count();
        let nonce = self.nonce(authority) + used_nonces as u64;
        let delegate = if choices.one_in(4) {
            self.scope.address(choices)
        } else {
            self.scope.contract(choices)
        };
        let authorization = Authorization {
            chain_id: U256::from(choices.mostly(&[self.block.ids.evm, 0], &[u64::MAX])),
            address: delegate,
            nonce: choices.mostly(&[nonce], &[nonce + 1, u64::MAX]),
        };
        let signed = key.sign(&authorization.signature_hash());
        let signature = Signature::new(signed.r, signed.s, signed.signer == Signer::OddY(true));
        (authority, authorization.into_signed(signature))
    }

    fn nonce(&self, address: Address) -> u64 {
        self.state.accounts().get(&address).map_or(0, |account| account.nonce)
    }

    fn finish(&self, raw: Bytes, sender: Address, authorities: Vec<Address>, description: String) -> Drawn {
        let transaction = Transaction::decode(raw, self.scope.keys.suite.hash_fn());
        Drawn {
            recovered: RecoveredTransaction {
                transaction: Arc::new(transaction.expect("a drawn transaction is well-formed and not too large")),
                sender,
            },
            authorities,
            description,
        }
    }
}
