//! The rules of execution, one set per protocol version (spec/ledger.md 1).
//!
//! A binary keeps every version it ever supported: old blocks replay under the version of their height.

use std::sync::Arc;

use althing_crypto::Suite;
use althing_types::extension::Extensions;
use althing_types::genesis::{EvmHash, EvmOptions, StateKind};
use althing_types::{Address, B256, Genesis, HashFn, U256};
use revm::context::{BlockEnv, CfgEnv};
use revm::context_interface::block::BlobExcessGasAndPrice;
use revm::handler::EthPrecompiles;
use revm::primitives::eip4844::BLOB_BASE_FEE_UPDATE_FRACTION_PRAGUE;
use revm::primitives::hardfork::SpecId;

use crate::BlockContext;
use crate::evm_hash::hash_of;
use crate::genesis_snapshot::Expected;
use crate::hooks::Hooks;
use crate::system::{self, ActiveExtension};
use crate::versions::{Revision, UnknownProtocolVersion, Unsupported, Versions};

/// The value of the `PREVRANDAO` opcode. It is constant, because the sealers share no randomness before a block exists,
/// and the proposer must not choose it.
const PREVRANDAO: B256 = B256::ZERO;

/// The rules of execution under one protocol version, with the extensions that a group has switched on.
///
/// Version 1 is Ethereum's Osaka with these differences:
/// - no transaction gas cap below the block's (EIP-7825 is lifted): work bounds transactions and blocks (ADR 0059);
/// - code up to 256 KiB, initialisation code up to twice that;
/// - base fee and effective gas price are 0; nothing is paid to anybody;
/// - what the EVM hashes, it hashes as the group's genesis says: with Keccak-256, or with SM3 (ADR 0029);
/// - `TIMESTAMP` gives milliseconds and `SELFDESTRUCT` ends any contract, if the genesis has `fiscoSemantics`;
/// - `PREVRANDAO` and `DIFFICULTY` give 0, `BLOBBASEFEE` gives 1 (EIP-4844's minimum), `BLOBHASH` gives 0;
/// - none of the system calls of Ethereum's beacon chain (EIP-2935, EIP-4788, EIP-7002, EIP-7251).
#[derive(Clone, Debug)]
pub struct Rules {
    versions: Versions,
    version: u32,
    revision: Revision,
    suite: Arc<dyn Suite>,
    evm_hash: HashFn,
    options: EvmOptions,
    state: StateKind,
    snapshot: Option<Expected>,
    extensions: Arc<[ActiveExtension]>,
}

impl Rules {
    /// Returns the rules with which a group starts. Fails if this release does not support the protocol version in the
    /// genesis, or if that has an extension.
    pub fn of_genesis(genesis: &Genesis, suite: Arc<dyn Suite>) -> Result<Self, Unsupported> {
        Self::among(Versions::RELEASED, genesis, suite)
    }

    /// Returns the rules with which a group starts, given a custom list of supported `versions`. Fails if that lacks
    /// the protocol version or an extension of the genesis.
    pub fn among(versions: Versions, genesis: &Genesis, suite: Arc<dyn Suite>) -> Result<Self, Unsupported> {
        let first = Self {
            versions,
            options: genesis.evm_options,
            snapshot: Expected::of(genesis),
            ..Self::of_version(1, suite, genesis.evm_hash)?.with_state(genesis.state)
        };
        first.under(genesis.protocol_version, &genesis.extensions)
    }

    /// Returns this group's rules for a block with this protocol version and these extensions. Fails if the program
    /// lacks one of them.
    pub fn under(&self, version: u32, extensions: &Extensions) -> Result<Self, Unsupported> {
        let rules = self.at(version)?;
        let active = extensions.active().map(|setting| {
            let extension = self.versions.extension(setting)?;
            Ok(ActiveExtension::new(setting.address.full(), extension))
        });
        Ok(Self {
            extensions: active.collect::<Result<_, Unsupported>>()?,
            ..rules
        })
    }

    /// Returns these rules under another protocol version, with the same extensions. Fails if that version is unsupported.
    pub fn at(&self, version: u32) -> Result<Self, UnknownProtocolVersion> {
        Ok(Self {
            version,
            revision: self.versions.revision(version)?,
            ..self.clone()
        })
    }

    /// Sets the kind of state root, which determines the work (metered execution time) of a storage write.
    pub fn with_state(self, state: StateKind) -> Self {
        Self { state, ..self }
    }

    /// Returns the rules for a protocol version, cryptographic suite and EVM hash function, with defaults for all other
    /// genesis options. Fails if the version is unsupported.
    pub fn of_version(version: u32, suite: Arc<dyn Suite>, evm_hash: EvmHash) -> Result<Self, UnknownProtocolVersion> {
        Ok(Self {
            versions: Versions::RELEASED,
            version,
            revision: Versions::RELEASED.revision(version)?,
            suite,
            evm_hash: hash_of(evm_hash),
            options: EvmOptions::default(),
            state: StateKind::Storage,
            snapshot: None,
            extensions: Arc::default(),
        })
    }

    /// Returns the protocol version of these rules.
    pub const fn version(&self) -> u32 {
        self.version
    }

    /// Returns the maximum size of a contract's initialisation code, in bytes.
    pub const fn init_code_bytes_max(&self) -> usize {
        self.revision.code_bytes_max * 2
    }

    pub(crate) const fn suite(&self) -> &Arc<dyn Suite> {
        &self.suite
    }

    /// Returns the hash function for the hash opcode, contract addresses, code hashes, and system contract selectors
    /// and topics.
    pub(crate) const fn evm_hash(&self) -> HashFn {
        self.evm_hash
    }

    pub(crate) const fn options(&self) -> EvmOptions {
        self.options
    }

    /// Returns the number of `TIMESTAMP` units per second: 1,000 if the group uses millisecond timestamps, and
    /// otherwise 1.
    pub(crate) const fn ticks_per_second(&self) -> u64 {
        if self.options.fisco_semantics { 1_000 } else { 1 }
    }

    pub(crate) const fn state(&self) -> StateKind {
        self.state
    }

    /// Returns the snapshot that the genesis names, if any.
    pub(crate) const fn snapshot(&self) -> Option<&Expected> {
        self.snapshot.as_ref()
    }

    /// Returns the faults that a test program has planted, if any.
    pub(crate) const fn hooks(&self) -> Option<&'static dyn Hooks> {
        self.revision.hooks
    }

    pub(crate) const fn spec(&self) -> SpecId {
        self.revision.spec
    }

    /// Returns revm's configuration for these rules and this chain id.
    pub(crate) fn cfg(&self, evm_chain_id: u64) -> CfgEnv {
        let mut cfg = CfgEnv::new_with_spec(self.revision.spec);
        cfg.chain_id = evm_chain_id;
        cfg.tx_chain_id_check = true;
        cfg.tx_gas_limit_cap = Some(u64::MAX);
        cfg.limit_contract_code_size = Some(self.revision.code_bytes_max);
        cfg.limit_contract_initcode_size = Some(self.init_code_bytes_max());
        cfg
    }

    /// Returns the values that opcodes such as `NUMBER` and `TIMESTAMP` yield in `block`.
    pub(crate) fn block_env(&self, block: &BlockContext) -> BlockEnv {
        BlockEnv {
            number: U256::from(block.number),
            beneficiary: block.beneficiary,
            timestamp: U256::from(block.unix_ms / (1_000 / self.ticks_per_second())),
            gas_limit: block.limits.gas,
            basefee: 0,
            difficulty: U256::ZERO,
            prevrandao: Some(PREVRANDAO),
            blob_excess_gas_and_price: Some(BlobExcessGasAndPrice::new(0, BLOB_BASE_FEE_UPDATE_FRACTION_PRAGUE)),
            slot_num: 0,
        }
    }

    /// Returns the EIP-7910 name and the address of each of Ethereum's precompiled contracts.
    pub fn precompiles(&self) -> impl Iterator<Item = (String, Address)> {
        let all = EthPrecompiles::new(self.revision.spec).precompiles.inner();
        all.iter().map(|(address, it)| (it.id().name().to_owned(), *address))
    }

    /// Returns the extension that is switched on at `address`, if any.
    pub(crate) fn extension(&self, address: &Address) -> Option<&ActiveExtension> {
        self.extensions.iter().find(|it| it.address == *address)
    }

    pub(crate) fn extension_addresses(&self) -> impl Iterator<Item = Address> {
        self.extensions.iter().map(|it| it.address)
    }

    /// Returns the addresses that have placeholder code: those of the system contracts, including the extensions.
    pub(crate) fn system_addresses(&self) -> impl Iterator<Item = Address> {
        system::system_addresses(self.version, self.options).chain(self.extension_addresses())
    }

    /// Returns whether `address` is an enabled system contract or extension.
    pub(crate) fn is_system_contract(&self, address: &Address) -> bool {
        system::is_contract(self.version, self.options, address) || self.extension(address).is_some()
    }

    /// Returns whether `address` is a system contract or an Ethereum precompile. Such addresses are always warm
    /// (EIP-2929).
    pub(crate) fn is_precompile(&self, address: &Address) -> bool {
        self.is_system_contract(address) || EthPrecompiles::new(self.revision.spec).contains(address)
    }
}

#[cfg(test)]
mod tests {
    use althing_crypto::StandardSuite;

    use super::*;

    #[test]
    fn an_unknown_protocol_version_is_refused_by_number() {
        let error = Rules::of_version(9999, Arc::new(StandardSuite), EvmHash::Keccak256).unwrap_err();
        assert!(error.to_string().starts_with("protocol version 9999 is not known"));
    }

    #[test]
    fn version_1_has_no_transaction_gas_cap_and_fisco_code_size() {
        let rules = Rules::of_version(1, Arc::new(StandardSuite), EvmHash::Keccak256).unwrap();
        let cfg = rules.cfg(7);
        assert_eq!(cfg.tx_gas_limit_cap, Some(u64::MAX));
        assert_eq!(cfg.limit_contract_code_size, Some(262_144));
        assert_eq!(cfg.limit_contract_initcode_size, Some(524_288));
        assert_eq!((cfg.chain_id, cfg.tx_chain_id_check), (7, true));
    }
}
