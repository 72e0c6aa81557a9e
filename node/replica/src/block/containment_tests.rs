//! A leader gets past the transactions that trigger planted bugs, and a voter refuses them without halting.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use alloy_primitives::TxKind;
use althing_execution::{Hooks, Revision, Versions, Workers};
use althing_test_faults::{Bug, PlantedBugs};
use althing_types::{B256, ChangeSet, HaltCause, RecoveredTransaction};

use crate::block::assemble::{Assembler, Draft};
use crate::block::assemble_tests::{Fixture, call, fisco, sealer};
use crate::block::containment::{Containment, Culprit, Proposal};
use crate::block::error::{AssembleError, FaultKind};
use crate::block::parallel::Parallelism;
use crate::block::time_budget::TimeBudget;
use crate::env::{Clock, CpuTimer};
use crate::testing::TestHost;
use crate::txpool::{Offer, Origin};

static BUGS: PlantedBugs = PlantedBugs { is_quiet: true };

/// A clock on which each attempt to build a block takes 10 ms.
#[derive(Debug, Default)]
struct AttemptClock {
    attempts: AtomicU64,
}

impl Clock for AttemptClock {
    fn monotonic(&self) -> Duration {
        Duration::from_millis(10 * self.attempts.load(Ordering::Relaxed))
    }

    fn unix_ms(&self) -> u64 {
        0
    }

    fn cpu_timer(&self) -> CpuTimer {
        TestHost::default().cpu_timer()
    }

    fn run_with_timeout(&self, _: Duration, _: &AtomicBool, work: Box<dyn FnOnce() + '_>) {
        self.attempts.fetch_add(1, Ordering::Relaxed);
        work();
    }
}

fn fixture_with(hooks: &'static dyn Hooks, clock: Arc<dyn Clock>) -> Fixture {
    let mut fixture = Fixture::new();
    let revision = Revision {
        hooks: Some(hooks),
        ..Revision::FIRST
    };
    fixture.assembler = Assembler::new(
        &fixture.ledger,
        Versions {
            revisions: vec![revision].leak(),
            ..Versions::RELEASED
        },
        clock,
    )
    .unwrap();
    fixture
}

fn buggy_fixture() -> Fixture {
    fixture_with(&BUGS, Arc::new(TestHost::default()))
}

fn trigger(bug: Bug, random_id: u64) -> RecoveredTransaction {
    fisco(random_id, 500, TxKind::Call(bug.address()), b"")
}

fn draft(fixture: &Fixture) -> Draft {
    Draft {
        tip: fixture.ledger.tip(),
        first: None,
        proposer: sealer(),
        wall_ms: 0,
    }
}

fn propose(fixture: &Fixture, offer: impl Into<Offer>, is_cautious: bool) -> (Proposal, Vec<Culprit>) {
    let draft = draft(fixture);
    let mut containment = Containment::new(&fixture.assembler, &draft);
    let proposal = containment.propose(offer.into(), is_cautious).unwrap();
    (proposal, containment.culprits)
}

fn hashes(transactions: &[RecoveredTransaction]) -> Vec<B256> {
    transactions.iter().map(|it| it.transaction.hash()).collect()
}

fn included(proposal: &Proposal) -> Vec<B256> {
    proposal.sealed.block.transactions.iter().map(|it| it.hash()).collect()
}

fn accused(culprits: &[Culprit]) -> Vec<B256> {
    culprits.iter().map(|it| it.hash).collect()
}

#[test]
fn leader_drops_exactly_the_faulty_transaction_at_any_position() {
    let fixture = buggy_fixture();
    let innocent: Vec<_> = (0..11).map(|id| call(id, b"")).collect();
    for bug in Bug::ALL {
        let kind = match bug {
            Bug::Panic => FaultKind::Panic,
            Bug::Error | Bug::SealingError | Bug::Mint => FaultKind::Error,
            Bug::Residue | Bug::ResidueOfUndo | Bug::LatentResidue => FaultKind::Mismatch,
        };
        let positions = innocent.len() + usize::from(bug != Bug::LatentResidue);
        for position in 0..positions {
            let faulty = trigger(bug, 100);
            let mut offered = innocent.clone();
            offered.insert(position, faulty.clone());
            let (proposal, culprits) = propose(&fixture, &offered[..], kind == FaultKind::Mismatch);
            assert_eq!(accused(&culprits), hashes(&[faulty]), "{bug:?} at {position}");
            assert_eq!(culprits[0].fault.kind, kind);
            assert!(culprits[0].is_dropped && culprits[0].micros > 0);
            assert_eq!(included(&proposal), hashes(&innocent), "{bug:?} at {position}");
            fixture.verify(&proposal.sealed).unwrap();
        }
    }
}

#[test]
fn leader_drops_many_faulty_transactions_of_all_kinds_in_one_block() {
    let fixture = buggy_fixture();
    let innocent: Vec<_> = (0..30).map(|id| call(id, b"")).collect();
    let bugs = Bug::ALL.into_iter().cycle();
    let faulty: Vec<_> = (100..130).zip(bugs).map(|(id, bug)| trigger(bug, id)).collect();
    let pairs = faulty.iter().zip(&innocent);
    let offered: Vec<_> = pairs.flat_map(|(bad, good)| [bad.clone(), good.clone()]).collect();
    let (proposal, culprits) = propose(&fixture, &offered[..], false);
    assert_eq!(accused(&culprits), hashes(&faulty));
    assert_eq!(included(&proposal), hashes(&innocent));
}

#[test]
fn search_ends_in_time_and_each_block_makes_progress() {
    for bug in [Bug::Panic, Bug::SealingError, Bug::Residue] {
        let clock = Arc::new(AttemptClock::default());
        let fixture = fixture_with(&BUGS, clock.clone());
        let mut pool: Vec<_> = (0..200).map(|id| trigger(bug, id)).collect();
        pool.push(call(1_000, b""));
        let mut blocks = 0;
        loop {
            let began = clock.monotonic();
            let (proposal, culprits) = propose(&fixture, &pool[..], true);
            assert!(clock.elapsed(began) < fixture.assembler.budget().finish, "{bug:?}");
            pool.retain(|it| !accused(&culprits).contains(&it.transaction.hash()));
            blocks += 1;
            if !included(&proposal).is_empty() {
                assert_eq!(included(&proposal), hashes(&pool));
                break;
            }
            assert!(!culprits.is_empty(), "{bug:?}");
        }
        assert!(blocks > 1, "the time has run out at least once");
    }
}

#[test]
fn client_that_has_used_its_time_on_faults_leaves_the_block_to_others() {
    let fixture = buggy_fixture();
    let hostile = Origin::client(1);
    let other = Origin::client(2);
    let mut waiting: Vec<_> = (0..100).map(|id| (hostile, trigger(Bug::Panic, id))).collect();
    waiting.push((other, call(100, b"")));
    let offer = Offer::new(waiting, [(hostile, 1), (other, u64::MAX)].into());
    let (proposal, culprits) = propose(&fixture, offer, false);
    assert_eq!(culprits.len(), 1);
    assert_eq!(included(&proposal), hashes(&[call(100, b"")]));
}

#[test]
fn residue_is_found_when_the_leader_examines_its_refused_block() {
    let fixture = buggy_fixture();
    for bug in [Bug::Residue, Bug::ResidueOfUndo, Bug::LatentResidue] {
        let offered = [call(1, b""), trigger(bug, 2), call(3, b"")];
        let (proposal, culprits) = propose(&fixture, &offered[..], false);
        assert!(culprits.is_empty() && !proposal.is_checked);
        assert!(matches!(
            fixture.verify(&proposal.sealed),
            Err(AssembleError::Invalid(_))
        ));
        let draft = draft(&fixture);
        let mut containment = Containment::new(&fixture.assembler, &draft);
        containment.examine(proposal.tried).unwrap();
        assert_eq!(accused(&containment.culprits), hashes(&offered[1..2]), "{bug:?}");
    }
}

#[test]
fn interrupted_search_accuses_nobody() {
    let mut fixture = buggy_fixture();
    let offered = [call(1, b""), trigger(Bug::Residue, 2)];
    let (proposal, _) = propose(&fixture, &offered[..], false);
    fixture.assembler.time_budget = |ms| TimeBudget {
        finish: Duration::ZERO,
        ..TimeBudget::from_execution_ms(ms)
    };
    let draft = draft(&fixture);
    let mut containment = Containment::new(&fixture.assembler, &draft);
    containment.examine(proposal.tried).unwrap();
    assert!(containment.culprits.is_empty());
}

#[test]
fn transaction_that_only_did_not_fit_stays_in_the_pool() {
    let fixture = buggy_fixture();
    let mut config = fixture.assembler.active_config().config();
    config.transactions = 1;
    fixture.assembler.active_config().set(config);
    let offered = [call(1, b""), trigger(Bug::Residue, 2)];
    let (proposal, culprits) = propose(&fixture, &offered[..], true);
    assert_eq!(accused(&culprits), hashes(&offered[1..]));
    assert!(!culprits[0].is_dropped);
    assert_eq!(included(&proposal), hashes(&offered[..1]));
}

#[test]
fn voter_refuses_a_faulty_block_and_blames_no_disk_if_it_is_certified() {
    let fixture = buggy_fixture();
    let healthy = Assembler::new(&fixture.ledger, Versions::RELEASED, Arc::new(TestHost::default())).unwrap();
    for (bug, words) in [
        (Bug::Panic, "execution panicked: a planted panic  [2J"),
        (Bug::Error, "execution failed: a planted error"),
        (Bug::SealingError, "execution failed: storage was written"),
    ] {
        let sealed = fixture.build(&healthy, &[trigger(bug, 1)]);
        let error = fixture.verify(&sealed).unwrap_err();
        assert!(matches!(error, AssembleError::Fault(_)), "{error}");
        let reason = error.into_halt_reason();
        assert!(reason.message.starts_with(words), "{reason}");
        assert_eq!(reason.cause, HaltCause::Internal);
    }
}

#[test]
fn voter_refuses_a_block_that_creates_coins() {
    let fixture = buggy_fixture();
    let healthy = Assembler::new(&fixture.ledger, Versions::RELEASED, Arc::new(TestHost::default())).unwrap();
    let sealed = fixture.build(&healthy, &[trigger(Bug::Mint, 1)]);
    let error = fixture.verify(&sealed).unwrap_err();
    assert_eq!(error.to_string(), "the block is invalid: it creates 1 wei");
}

/// Makes a block invalid only the first time that a voter executes it, which is in parallel.
#[derive(Debug)]
struct MintsOnce(AtomicBool);

impl Hooks for MintsOnce {
    fn after_verifying(&self, transactions: &[RecoveredTransaction], changes: &mut ChangeSet) {
        if !self.0.swap(true, Ordering::Relaxed) {
            BUGS.after_verifying(transactions, changes);
        }
    }
}

#[test]
fn block_that_is_invalid_only_in_parallel_execution_gets_the_vote() {
    static HOOKS: MintsOnce = MintsOnce(AtomicBool::new(false));
    let mut fixture = fixture_with(&HOOKS, Arc::new(TestHost::default()));
    let workers = Box::leak(Box::new(Workers::new(2, Duration::default).unwrap().eager()));
    fixture.assembler = fixture.assembler.with_parallelism(Parallelism::on(Some(workers)));
    let (proposal, _) = propose(&fixture, &[trigger(Bug::Mint, 1)][..], false);
    fixture.verify(&proposal.sealed).unwrap();
    assert!(HOOKS.0.load(Ordering::Relaxed));
}

/// Makes every block panic at its end.
#[derive(Debug)]
struct BreaksEveryBlock;

impl Hooks for BreaksEveryBlock {
    fn after_building(&self, _: &[RecoveredTransaction], _: &mut ChangeSet) {
        panic!("no block can be built");
    }
}

#[test]
fn fault_of_an_empty_block_halts_and_accuses_nobody() {
    let fixture = fixture_with(&BreaksEveryBlock, Arc::new(TestHost::default()));
    let draft = draft(&fixture);
    let mut containment = Containment::new(&fixture.assembler, &draft);
    let error = containment.propose([call(1, b"")][..].into(), false).unwrap_err();
    assert!(matches!(error, AssembleError::Fatal(_)), "{error}");
    assert_eq!(error.halt_cause(), HaltCause::Internal);
    assert!(containment.culprits.is_empty());
}

#[test]
fn panic_on_a_speculating_thread_costs_no_transaction_and_no_vote() {
    static HAS_PANICKED: AtomicBool = AtomicBool::new(false);
    fn clock() -> Duration {
        if std::thread::current().name() == Some("speculate-0") {
            HAS_PANICKED.store(true, Ordering::Relaxed);
            panic!("a worker fails");
        }
        Duration::ZERO
    }
    let mut fixture = Fixture::new();
    let workers = Box::leak(Box::new(Workers::new(2, clock).unwrap().eager()));
    fixture.assembler = fixture.assembler.with_parallelism(Parallelism::on(Some(workers)));
    let offered: Vec<_> = (0..30).map(|id| call(id, b"")).collect();
    let (proposal, culprits) = propose(&fixture, &offered[..], false);
    assert!(HAS_PANICKED.swap(false, Ordering::Relaxed) && culprits.is_empty());
    assert_eq!(included(&proposal), hashes(&offered));
    fixture.verify(&proposal.sealed).unwrap();
    assert!(HAS_PANICKED.load(Ordering::Relaxed));
}
