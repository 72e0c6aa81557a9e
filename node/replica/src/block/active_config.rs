//! The system configuration that applies to the next block, and the readers. Like the sealers, they follow from the state after the head. They are read when the
//! group is opened and updated after every block.

use std::sync::Arc;

use althing_execution::{BlockLimits, governance};
use althing_governance::{Governance, SystemConfig};
use althing_ledger::Ledger;
use althing_types::permissions::{Grantees, Permission};
use althing_types::{StateError, StateReader};
use arc_swap::ArcSwap;

/// The configuration in force. Clones share it.
#[derive(Clone, Debug)]
pub struct ActiveConfig {
    genesis: SystemConfig,
    block_bytes: u64,
    next: Arc<ArcSwap<SystemConfig>>,
    readers: Arc<ArcSwap<Grantees>>,
}

impl ActiveConfig {
    /// Reads the configuration from the state after the head.
    pub(crate) fn of(ledger: &Ledger) -> Result<Self, StateError> {
        let genesis = SystemConfig::from(ledger.genesis());
        let found = governance(&ledger.state_latest())?;
        let readers = found.as_ref().map(Self::readers_in).unwrap_or_default();
        let next = found.map_or(genesis, |found| found.system_config(&genesis));
        Ok(Self {
            genesis,
            block_bytes: ledger.genesis().block_bytes,
            next: Arc::new(ArcSwap::from_pointee(next)),
            readers: Arc::new(ArcSwap::from_pointee(readers)),
        })
    }

    /// The configuration that applies to the next block.
    pub fn config(&self) -> SystemConfig {
        **self.next.load()
    }

    /// The grantees of the permission read.
    pub fn readers(&self) -> Grantees {
        Grantees::clone(&self.readers.load())
    }

    pub(crate) fn readers_in(governance: &Governance) -> Grantees {
        governance.permissions().get(Permission::Read).clone()
    }

    pub(crate) fn set_readers(&self, readers: Grantees) {
        self.readers.store(Arc::new(readers));
    }

    /// The limits of the next block.
    pub fn limits(&self) -> BlockLimits {
        self.limits_of(&self.config())
    }

    /// The block limits under `config`.
    pub const fn limits_of(&self, config: &SystemConfig) -> BlockLimits {
        BlockLimits::new(config, self.block_bytes)
    }

    /// The configuration that the block after this state was held to.
    pub fn of_state(&self, state: &dyn StateReader) -> Result<SystemConfig, StateError> {
        Ok(governance(state)?.map_or(self.genesis, |found| found.system_config(&self.genesis)))
    }

    /// The configuration for the block after the next. `changed` is the governance state after the next block, or `None` if unchanged.
    pub(crate) fn after(&self, changed: Option<&Governance>) -> SystemConfig {
        changed.map_or_else(|| self.config(), |changed| changed.system_config(&self.genesis))
    }

    /// Stores the configuration that results from a written block.
    pub(crate) fn set(&self, config: SystemConfig) {
        if self.config() != config {
            tracing::info!(
                tx_count_limit = config.transactions,
                tx_gas_limit = config.gas,
                consensus_timeout_ms = config.timeout_ms,
                heartbeat_ms = config.heartbeat_ms,
                protocol_version = config.protocol_version,
                "the system configuration has changed"
            );
            self.next.store(Arc::new(config));
        }
    }
}
