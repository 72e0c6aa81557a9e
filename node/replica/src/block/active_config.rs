//! Caches the settings that the committee can change by vote: the system configuration (block limits, timeouts,
//! protocol version and extensions) and the clients that may read the group.
//!
//! Like the sealers, both are determined by the state after the latest block. They are read when the group is opened
//! and updated after every block.

use std::sync::Arc;

use althing_execution::{BlockLimits, GovernanceStateError, governance};
use althing_governance::{Governance, SystemConfig};
use althing_ledger::Ledger;
use althing_types::StateReader;
use althing_types::permissions::{Grantees, Permission};
use arc_swap::ArcSwap;

/// The system configuration for the next block, and the clients that may currently read the group. Clones share the
/// same values.
#[derive(Clone, Debug)]
pub struct ActiveConfig {
    genesis: SystemConfig,
    block_bytes: u64,
    next: Arc<ArcSwap<SystemConfig>>,
    readers: Arc<ArcSwap<Grantees>>,
}

impl ActiveConfig {
    /// Reads the configuration from the state after the head.
    pub(crate) fn of(ledger: &Ledger) -> Result<Self, GovernanceStateError> {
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

    /// Returns the configuration that applies to the next block.
    pub fn config(&self) -> SystemConfig {
        **self.next.load()
    }

    /// Returns the clients that currently hold the `read` permission.
    pub fn readers(&self) -> Grantees {
        Grantees::clone(&self.readers.load())
    }

    pub(crate) fn readers_in(governance: &Governance) -> Grantees {
        governance.permissions().get(Permission::Read).clone()
    }

    pub(crate) fn set_readers(&self, readers: Grantees) {
        self.readers.store(Arc::new(readers));
    }

    /// Returns the limits that the next block must respect.
    pub fn limits(&self) -> BlockLimits {
        self.limits_of(&self.config())
    }

    /// Returns the block limits that follow from `config` and the maximum block size in the genesis.
    pub const fn limits_of(&self, config: &SystemConfig) -> BlockLimits {
        BlockLimits::new(config, self.block_bytes)
    }

    /// Returns the configuration that applies to a block executed on top of `state`.
    ///
    /// # Errors
    ///
    /// Fails if the governance state cannot be read.
    pub fn of_state(&self, state: &dyn StateReader) -> Result<SystemConfig, GovernanceStateError> {
        Ok(governance(state)?.map_or(self.genesis, |found| found.system_config(&self.genesis)))
    }

    /// Returns the configuration that will apply once the next block is committed. `changed` is the governance state
    /// after that block, or `None` if the block does not change it.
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
                snapshot_interval = config.snapshot_interval,
                protocol_version = config.protocol_version,
                extensions = ?config.extensions,
                "the system configuration has changed"
            );
            self.next.store(Arc::new(config));
        }
    }
}
