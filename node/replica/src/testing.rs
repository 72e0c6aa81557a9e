//! Helpers for this crate's tests.

use std::cell::Cell;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::time::Duration;

use althing_consensus::{ConsensusStatus, Head};
use althing_crypto::{SmSuite, StandardSuite, Suite};
use althing_execution::Versions;
use althing_ledger::{Engines, OpenOptions};
use althing_types::config::{GroupConfig, NodeConfig};
use althing_types::events::GroupEvent;
use althing_types::genesis::parse_genesis;
use althing_types::{B256, FaultModel, Genesis, NodeId, SealerSet};

use crate::bootstrap::spec::GroupSpec;
use crate::env::{Clock, CpuTimer, Environment, Host, Metrics};
use crate::recovery::RecoveryFile;
use crate::task::{TaskFactory, TaskKind};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Edition {
    Standard,
    Sm,
}

impl Edition {
    pub(crate) const ALL: [Self; 2] = [Self::Standard, Self::Sm];

    /// Returns the edition that the environment variable `ALTHING_TEST_EDITION` selects.
    pub(crate) fn current() -> Self {
        if althing_test_edition::Edition::current().cryptography().sm_crypto() {
            Self::Sm
        } else {
            Self::Standard
        }
    }

    pub(crate) fn suite(self) -> Arc<dyn Suite> {
        match self {
            Self::Standard => Arc::new(StandardSuite),
            Self::Sm => Arc::new(SmSuite),
        }
    }
}

/// Returns the genesis of a group with a single sealer.
pub(crate) fn genesis(edition: Edition, sealer: &NodeId) -> Genesis {
    let text = format!(
        "[consensus]\nconsensus_type=pbft\nmax_trans_num=1000\nconsensus_timeout=3\nnode.0={sealer}\n\n[state]\ntype=storage\n\n\
         [tx]\ngas_limit=300000000\n\n[group]\nid=1\ntimestamp=1767225600000\n\n[chain]\nid=20260\nsm_crypto={}\n",
        edition == Edition::Sm
    );
    parse_genesis("group.1.genesis", &text).unwrap()
}

/// Returns the inputs for opening a group in `folder` with default settings.
pub(crate) fn inputs(genesis: Genesis, folder: &Path) -> (GroupSpec, Environment) {
    let mut config = NodeConfig::default();
    config.chain.id = genesis.chain_id;
    config.chain.cryptography = genesis.cryptography;
    let edition = if genesis.cryptography.sm_crypto() {
        Edition::Sm
    } else {
        Edition::Standard
    };
    let env = Environment {
        suite: edition.suite(),
        engines: Engines::default(),
        ledger_options: OpenOptions::default(),
        versions: Versions::RELEASED,
        workers: None,
        verifiers: None,
        clock: Arc::new(TestHost::default()),
        metrics: Arc::new(TestHost::default()),
    };
    let spec = GroupSpec {
        own: genesis.sealers.as_slice()[0],
        genesis,
        config: GroupConfig::default(),
        settings_digest: None,
        installed: RecoveryFile::None,
        checkpoint: None,
        folder: folder.to_owned(),
        store: None,
        node: config,
    };
    (spec, env)
}

pub(crate) fn node(number: u8) -> NodeId {
    NodeId::new([number; 64])
}

/// Returns the consensus status of node 1 at height 10. The sealers are nodes 1 to 4, and it is connected to 2 and 3.
pub(crate) fn consensus() -> ConsensusStatus {
    ConsensusStatus {
        head: Head {
            height: 10,
            hash: B256::ZERO,
            unix_ms: 0,
        },
        height: 11,
        view: 0,
        failed_rounds: 0,
        leader: None,
        fault_model: FaultModel::Byzantine,
        sealers: SealerSet::new((1..=4).map(node).collect::<Vec<_>>()),
        sealing: true,
        connected: vec![node(2), node(3)],
        missing_votes: Vec::new(),
        abstaining_through: None,
        halted: false,
    }
}

/// An environment in which time stands still, no task runs, and the random numbers count up.
#[derive(Debug, Default)]
pub(crate) struct TestHost {
    drawn: AtomicU8,
}

impl Metrics for TestHost {}

impl Host for TestHost {
    fn spawn(&self, _: TaskKind, _: TaskFactory) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn wake(&self, _: TaskKind) {}

    fn publish(&self, _: &mut dyn Iterator<Item = GroupEvent>) {}

    fn random(&self) -> io::Result<B256> {
        Ok(B256::repeat_byte(self.drawn.fetch_add(1, Ordering::Relaxed)))
    }
}

impl Clock for TestHost {
    fn monotonic(&self) -> Duration {
        Duration::ZERO
    }

    fn unix_ms(&self) -> u64 {
        0
    }

    /// Returns a fake CPU timer that advances by ten microseconds with each reading.
    fn cpu_timer(&self) -> CpuTimer {
        thread_local!(static MICROS: Cell<u64> = const { Cell::new(0) });
        CpuTimer::start(|| Duration::from_micros(MICROS.replace(MICROS.get() + 10)))
    }

    fn run_with_timeout(&self, timeout: Duration, is_over: &AtomicBool, work: Box<dyn FnOnce() + '_>) {
        is_over.store(timeout.is_zero(), Ordering::Relaxed);
        work();
    }
}
