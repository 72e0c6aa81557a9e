//! The processor time of a block that is full of one operation, over a ledger with a million words in it. No operation may need more than
//! a block's share of a round (spec/ledger.md 2), or one client slows the group with it.

mod code;
mod failures;
pub(crate) mod parallel;
mod precompiles;
mod privacy;
mod rights;
pub(crate) mod select;
mod tables;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use alloy_consensus::{SignableTransaction, TxEnvelope, TxLegacy};
use alloy_eips::eip2718::Encodable2718;
use alloy_primitives::{Address, B256, Bytes, Signature, TxKind, U256, keccak256};
use althing_crypto::{StandardSuite, Suite};
use althing_execution::PROTOCOL_VERSION_MAX;
use althing_execution::{
    BlockContext, BlockLimits, ChainIds, ExecutionError, RandomIds, Rules, execute_block, genesis_changes, status,
};
use althing_ledger::{Ledger, RocksDb};
use althing_types::genesis::parse_genesis;
use althing_types::{Account, ChangeSet, Genesis, NodeId, RecoveredTransaction, StateReader, Transaction};
use anyhow::{Context, ensure};
use clap::Args;
use rustix::time::{ClockId, clock_gettime};

use crate::report;
use code::{Case, LARGE_CONTRACT, SCATTER};

/// Time allowed for one block: a quarter of a three-second round.
const BUDGET: Duration = Duration::from_millis(750);
/// When a case is given up.
const GIVEN_UP: Duration = Duration::from_secs(10);
/// The gas of the run that compares a case's gas with its work.
const TRIAL_GAS: u64 = 500_000;
const SENDER: Address = Address::repeat_byte(0xac);
/// The address of [`LARGE_CONTRACT`].
const LARGE: Address = Address::repeat_byte(0xad);

/// Options of the gas benchmark.
#[derive(Clone, Debug, Args)]
pub(crate) struct Settings {
    /// Only operations with this in their names
    #[arg(long)]
    operation: Option<String>,
    /// The kind of the group's state, storage or mpt [default: both]
    #[arg(long)]
    state: Option<String>,
    /// The number of words that the ledger has before; ten million take about 8 GiB of memory
    #[arg(long, default_value_t = 1_000_000)]
    words: u64,
}

/// Runs the part.
pub(crate) fn run(settings: &Settings) -> anyhow::Result<()> {
    let named = |case: &Case| {
        settings
            .operation
            .as_ref()
            .is_none_or(|name| case.name.contains(name.as_str()))
    };
    let succeeding: Vec<Case> = code::cases()
        .into_iter()
        .chain(precompiles::cases()?)
        .chain(precompiles::system_cases(&sealer()?)?)
        .chain(privacy::cases()?)
        .chain(rights::cases())
        .chain(tables::cases())
        .collect();
    let failing: Vec<Case> = succeeding
        .iter()
        .flat_map(failures::variants)
        .chain(failures::cases())
        .collect();
    let cases: Vec<Case> = succeeding.into_iter().chain(failing).filter(named).collect();
    ensure!(
        !cases.is_empty(),
        "no operation has that in its name; without --operation all are run"
    );
    let states = match &settings.state {
        Some(state) => vec![state.as_str()],
        None => vec!["storage", "mpt"],
    };
    let mut over = 0;
    for state in states {
        let folder = tempfile::tempdir()?;
        let fixture = Fixture::new(folder.path(), state, &cases, settings.words)?;
        // Building the ledger frees some 400 MiB. The allocator would return them later, within the time of whichever case runs then.
        mimalloc::collect(true);
        for (number, case) in cases.iter().enumerate() {
            let took = fixture.fills_a_block(number, case).with_context(|| case.name.clone())?;
            let is_over = took.total() > BUDGET;
            over += usize::from(is_over);
            let sign = if is_over { "  OVER" } else { "" };
            let BlockTiming {
                execution,
                root,
                waited,
            } = took;
            let waited = report::milliseconds(waited);
            let execution = report::milliseconds(execution);
            let root = report::milliseconds(root);
            report::line(&format!(
                "gas         {state:<8}{:<48}{execution:>11}{root:>11}{waited:>11} waiting{sign}",
                case.name
            ))?;
        }
    }
    ensure!(
        over == 0,
        "{over} operations fill a block for longer than {}",
        report::milliseconds(BUDGET)
    );
    report::command("gas", "")
}

/// CPU time of this thread or process, which is independent of other load on the machine.
fn processor_time(clock: ClockId) -> Duration {
    let time = clock_gettime(clock);
    Duration::new(
        time.tv_sec.unsigned_abs(),
        u32::try_from(time.tv_nsec).unwrap_or_default(),
    )
}

struct Fixture {
    ledger: Ledger,
    rules: Rules,
}

struct BlockTiming {
    execution: Duration,
    root: Duration,
    /// The time in which the computation of the root did not run, mostly because it waited for the disk. Like the same
    /// time during execution, it depends on the machine's free memory and does not count against the budget.
    waited: Duration,
}

impl BlockTiming {
    fn total(&self) -> Duration {
        self.execution + self.root
    }
}

fn sealer() -> anyhow::Result<NodeId> {
    Ok(NodeId::new(StandardSuite.node_key_of(&[7; 32])?.public_key()))
}

fn genesis(state: &str) -> anyhow::Result<Genesis> {
    let sealer = sealer()?;
    let text = format!(
        "[consensus]\nconsensus_type=pbft\nmax_trans_num=1000\nconsensus_timeout=3\nnode.0={sealer}\n[state]\ntype={state}\n\
         [tx]\ngas_limit=300000000\n[group]\nid=1\ntimestamp=1767225600000\n[chain]\nid=20260\nsm_crypto=false\n\
         [evm]\nprivacy_contracts=true\n"
    );
    Ok(parse_genesis("group.1.genesis", &text)?)
}

fn address(case: usize) -> Address {
    Address::from_word(keccak256(case.to_be_bytes()))
}

fn context(genesis: &Genesis, number: u64) -> BlockContext {
    let limits = BlockLimits {
        transactions: 1000,
        bytes: 4 << 20,
        gas: genesis.gas_limit,
        timeout_ms: 3000,
        heartbeat_ms: 0,
        snapshot_interval: 10_000,
        resources: althing_execution::ResourceLimits::for_timeout(3000),
    };
    BlockContext {
        number,
        unix_ms: genesis.timestamp_ms + 1000,
        beneficiary: Address::ZERO,
        ids: ChainIds::of(genesis),
        limits,
    }
}

fn transaction(
    genesis: &Genesis,
    nonce: u64,
    to: TxKind,
    input: Vec<u8>,
    gas_limit: u64,
) -> anyhow::Result<RecoveredTransaction> {
    let unsigned = TxLegacy {
        gas_limit,
        chain_id: Some(genesis.evm_chain_id),
        nonce,
        to,
        input: input.into(),
        ..TxLegacy::default()
    };
    let envelope = TxEnvelope::from(unsigned.into_signed(Signature::test_signature()));
    let transaction = Transaction::decode(Bytes::from(envelope.encoded_2718()), StandardSuite.hash_fn())?;
    Ok(RecoveredTransaction {
        transaction: Arc::new(transaction),
        sender: SENDER,
    })
}

/// The state of block 0 with rules of rights, so that every call and write is measured with its check.
fn state_with_rights(genesis: &Genesis, rules: &Rules, cases: &[Case]) -> anyhow::Result<ChangeSet> {
    let mut changes = genesis_changes(genesis, B256::ZERO);
    let folder = tempfile::tempdir()?;
    let suite = Arc::new(StandardSuite);
    let scratch = Ledger::open_or_create(folder.path(), genesis, &changes, sealer()?, suite, &RocksDb::default())?;
    let transactions = (0..)
        .zip(rights::preparation(cases))
        .map(|(nonce, (to, input))| transaction(genesis, nonce, to, input, genesis.gas_limit));
    let transactions = transactions.collect::<anyhow::Result<Vec<_>>>()?;
    // A rule counts from the block after the one that made it.
    let state = scratch.ledger.state_latest();
    let block = context(genesis, 0);
    let made = execute_block(
        rules,
        &state,
        &RandomIds::default(),
        &block,
        &transactions,
        &AtomicBool::new(false),
    )?
    .changes;
    changes.accounts.extend(made.accounts);
    changes.storage.extend(made.storage);
    changes.code.extend(made.code);
    Ok(changes)
}

impl Fixture {
    /// A ledger whose block 0 has the code of every case, and many words in the storage of each that reads them.
    fn new(folder: &std::path::Path, state: &str, cases: &[Case], words: u64) -> anyhow::Result<Self> {
        let suite: Arc<dyn Suite> = Arc::new(StandardSuite);
        let sealer = sealer()?;
        let genesis = genesis(state)?;
        let rules = Rules::of_genesis(&genesis, Arc::clone(&suite))?;
        let mut changes = state_with_rights(&genesis, &rules, cases)?;
        tables::add_rows(&genesis, &rules, &mut changes, tables::ROWS)?;
        let programs = cases.iter().enumerate();
        let programs = programs.map(|(number, case)| (address(number), case.code.clone()));
        for (address, code) in programs.chain([(LARGE, LARGE_CONTRACT.into())]) {
            let code_hash = keccak256(&code);
            let account = Account {
                nonce: 1,
                balance: U256::from(1),
                code_hash,
            };
            changes.accounts.insert(address, Some(account));
            changes.code.insert(code_hash, code);
        }
        let scattered = |word: u64| ((LARGE, U256::from(word).wrapping_mul(SCATTER)), U256::from(word + 1));
        changes.storage.extend((0..words).map(scattered));
        for number in (0..cases.len()).filter(|number| cases[*number].reads_words) {
            let words = (1..200_000_u64).map(|word| ((address(number), U256::from(word)), U256::from(word)));
            changes.storage.extend(words);
        }
        let open = || {
            Ledger::open_or_create(
                folder,
                &genesis,
                &changes,
                sealer,
                Arc::clone(&suite),
                &RocksDb::default(),
            )
        };
        // After a second opening, the words are in files and not in a write buffer.
        drop(open()?);
        Ok(Self {
            ledger: open()?.ledger,
            rules,
        })
    }

    /// Executes a block with one transaction that does it until the case's `left` gas is left.
    fn fills_a_block(&self, number: usize, case: &Case) -> anyhow::Result<BlockTiming> {
        // A delegating contract keeps a 64th of its gas.
        let (to, input, left) = if case.is_scattered {
            (LARGE, address(number).into_word().to_vec(), case.left + case.left / 63)
        } else {
            (address(number), Vec::new(), case.left)
        };
        let genesis = self.ledger.genesis();
        let block = context(genesis, 1);
        let state = self.ledger.state_latest();
        let nonce = state.account(&SENDER)?.map_or(0, |account| account.nonce);
        let with_gas = |gas: u64| {
            let gas = gas.min(genesis.gas_limit);
            transaction(genesis, nonce, TxKind::Call(to), input.clone(), gas)
        };
        let used = RandomIds::default();
        let cancel = AtomicBool::new(false);
        // A transaction that exceeds its work is undone, and would leave no state to hash. A short run tells how much gas stays below that.
        let trial = execute_block(
            &self.rules,
            &state,
            &used,
            &block,
            &[with_gas(left + TRIAL_GAS)?],
            &cancel,
        )?;
        let work = block.limits.resources.transaction_work / 10 * 9;
        let recovered =
            with_gas(left + work * trial.gas_used / trial.usage.iter().map(|usage| usage.work).sum::<u64>())?;
        let began = processor_time(ClockId::ThreadCPUTime);
        let executed = std::thread::scope(|scope| {
            let (done, ended) = std::sync::mpsc::channel::<()>();
            let cancel = &cancel;
            scope.spawn(move || {
                if ended.recv_timeout(GIVEN_UP) == Err(std::sync::mpsc::RecvTimeoutError::Timeout) {
                    cancel.store(true, Ordering::Relaxed);
                }
            });
            let executed = execute_block(&self.rules, &state, &used, &block, &[recovered], cancel);
            drop(done);
            executed
        });
        let execution = processor_time(ClockId::ThreadCPUTime).saturating_sub(began);
        let executed = match executed {
            Err(ExecutionError::Cancelled) => {
                return Ok(BlockTiming {
                    execution,
                    root: Duration::ZERO,
                    waited: Duration::ZERO,
                });
            }
            other => other?,
        };
        // One long operation more can exceed the work.
        let expected = [status::OK, status::OUT_OF_GAS];
        let is_valid = executed
            .receipts
            .iter()
            .all(|receipt| expected.contains(&receipt.status));
        ensure!(is_valid, "it failed: {:?}", executed.receipts);
        let (began, began_running) = (Instant::now(), processor_time(ClockId::ProcessCPUTime));
        let receipts: Vec<_> = executed
            .receipts
            .iter()
            .map(|receipt| receipt.consensus_bytes())
            .collect();
        let _: B256 = self.ledger.suite().ordered_root(&receipts);
        self.ledger.tip().prepare(PROTOCOL_VERSION_MAX, &executed.changes)?;
        let root = processor_time(ClockId::ProcessCPUTime).saturating_sub(began_running);
        // One transaction uses a part of a block.
        let whole = block.limits.resources.block_work as f64
            / executed.usage.iter().map(|usage| usage.work).sum::<u64>() as f64;
        Ok(BlockTiming {
            execution: execution.mul_f64(whole),
            root: root.mul_f64(whole),
            waited: began.elapsed().saturating_sub(root).mul_f64(whole),
        })
    }
}
