//! A block's limits follow from the state after its parent.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use alloy_consensus::{SignableTransaction, TxEnvelope, TxLegacy};
use alloy_eips::eip2718::Encodable2718;
use alloy_primitives::{B256, Signature, TxKind};
use alloy_sol_types::{SolCall, sol};
use althing_consensus::BlockDecoder;
use althing_crypto::Suite;
use althing_execution::{GOVERNANCE, SYSTEM_CONFIG, Versions, Workers, genesis_changes, recover_call};
use althing_governance::SystemConfig;
use althing_ledger::{BlockCommit, Ledger, RocksDb, Tip};
use althing_types::genesis::{Committee, Seat, StateKind, genesis_hash};
use althing_types::recovery::AccountSignatureBytes;
use althing_types::{
    Address, Block, Bytes, CommitCertificate, FiscoRequest, FiscoSignature, Genesis, NodeId, ProofRoots,
    RecoveredTransaction, Recovery, SealerSet, Transaction, U256,
};

use crate::block::assemble::{Assembler, Draft, SealedBlock, StageTimes};
use crate::block::blocks::{BlockCache, read};
use crate::block::containment::Containment;
use crate::block::error::AssembleError;
use crate::block::fill::Exclusions;
use crate::block::parallel::Parallelism;
use crate::block::time_budget::TimeBudget;
use crate::own_account::OwnAccount;
use crate::recovery::recording;
use crate::testing::{self, Edition, TestHost};
use crate::txpool::{Offer, Origin};

sol! {
    function setValueByKey(string key, string value) returns (int256);
}

static NOT_CANCELLED: AtomicBool = AtomicBool::new(false);
/// The group has no committee, so any account may change its settings.
const ACCOUNT: Address = Address::repeat_byte(0xac);

pub(crate) fn sealer() -> NodeId {
    NodeId::new([7; 64])
}

#[test]
fn recovered_block_is_assembled_in_the_sm_edition() {
    althing_test_edition::Edition::Sm
        .run_test("block::assemble_tests::recovered_block_begins_with_the_signed_recovery");
}

fn suite() -> Arc<dyn Suite> {
    Edition::current().suite()
}

fn genesis() -> Genesis {
    testing::genesis(Edition::current(), &sealer())
}

fn new_assembler(ledger: &Ledger) -> Assembler {
    Assembler::new(ledger, Versions::RELEASED, Arc::new(TestHost::default())).unwrap()
}

impl Assembler {
    /// Builds a block as a leader does that has seen no fault. No transaction may cause one.
    fn build(
        &self,
        tip: &Tip,
        first: Option<RecoveredTransaction>,
        offer: Offer,
        proposer: &NodeId,
        wall_ms: u64,
    ) -> Result<(SealedBlock, Exclusions, StageTimes), AssembleError> {
        let draft = Draft {
            tip: tip.clone(),
            first,
            proposer: *proposer,
            wall_ms,
        };
        let mut containment = Containment::new(self, &draft);
        let proposal = containment.propose(offer, false)?;
        assert!(containment.culprits.is_empty(), "{:?}", containment.culprits);
        Ok((proposal.sealed, proposal.exclusions, proposal.times))
    }
}

/// A group with one sealer.
pub(crate) struct Fixture {
    folder: tempfile::TempDir,
    pub(crate) ledger: Ledger,
    pub(crate) assembler: Assembler,
    nonce: u64,
}

impl Fixture {
    pub(crate) fn new() -> Self {
        Self::of(&genesis())
    }

    pub(crate) fn of(genesis: &Genesis) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let ledger = open(&folder, genesis);
        let assembler = new_assembler(&ledger);
        Self {
            folder,
            ledger,
            assembler,
            nonce: 0,
        }
    }

    /// The account's next transactions. Its nonce advances only when a block is written.
    fn transactions(&self, calls: &[(Address, Vec<u8>)]) -> Vec<RecoveredTransaction> {
        let chain_id = self.ledger.genesis().evm_chain_id;
        let calls = (self.nonce..).zip(calls);
        calls
            .map(|(nonce, (to, input))| transaction(chain_id, nonce, *to, input))
            .collect()
    }

    pub(crate) fn transfers(&self, count: usize) -> Vec<RecoveredTransaction> {
        self.transactions(&vec![(Address::ZERO, vec![]); count])
    }

    pub(crate) fn build(&self, assembler: &Assembler, offered: &[RecoveredTransaction]) -> SealedBlock {
        let built = assembler.build(&self.ledger.tip(), None, offered.into(), &sealer(), 0);
        built.unwrap().0
    }

    pub(crate) fn verify(&self, sealed: &SealedBlock) -> Result<(), AssembleError> {
        let recovered = sealed.block.transactions.iter().zip(&sealed.senders);
        let recovered = recovered.map(|(transaction, sender)| RecoveredTransaction {
            transaction: Arc::clone(transaction),
            sender: *sender,
        });
        let found = self
            .assembler
            .verify(&self.ledger.tip(), &sealed.block, recovered.collect(), &NOT_CANCELLED);
        found.map(drop)
    }

    /// Writes a block as the executor does.
    pub(crate) fn write(&mut self, sealed: SealedBlock) {
        self.nonce += sealed.block.transactions.len() as u64;
        let next = sealed.next_config;
        let used = self.assembler.used();
        let random_ids = used.of_block(&sealed.block, &sealed.senders);
        let certificate = CommitCertificate {
            height: sealed.block.height(),
            view: 0,
            block: sealed.hash,
            signatures: vec![],
        };
        let committed = BlockCommit {
            block: sealed.block,
            hash: sealed.hash,
            receipts: sealed.executed.receipts,
            senders: sealed.senders,
            prepared: sealed.prepared,
            certificate,
            next_sealers: sealed.next_sealers,
            recovered_sealers: None,
        };
        self.ledger.commit(committed).unwrap();
        self.assembler.active_config().set(next);
        self.assembler.used().follow(random_ids);
    }

    /// A block with these calls of the system configuration.
    fn set(&mut self, settings: &[(&str, &str)]) {
        let call = |(key, value): &(&str, &str)| {
            let key = (*key).to_owned();
            let value = (*value).to_owned();
            (SYSTEM_CONFIG, setValueByKeyCall { key, value }.abi_encode())
        };
        let calls: Vec<_> = settings.iter().map(call).collect();
        let sealed = self.build(&self.assembler, &self.transactions(&calls));
        assert_eq!(sealed.block.transactions.len(), settings.len());
        assert!(sealed.executed.receipts.iter().all(|receipt| receipt.succeeded()));
        self.write(sealed);
    }

    /// An assembler whose configuration differs from the state's.
    fn liar(&self, config: SystemConfig) -> Assembler {
        let liar = new_assembler(&self.ledger);
        liar.active_config().set(config);
        liar
    }
}

fn open(folder: &tempfile::TempDir, genesis: &Genesis) -> Ledger {
    let suite = suite();
    let changes = genesis_changes(genesis, genesis_hash(genesis, suite.hash_fn()));
    let shared = RocksDb::default();
    let opened = Ledger::open_or_create(folder.path(), genesis, &changes, sealer(), suite, &shared);
    opened.unwrap().ledger
}

fn transaction(chain_id: u64, nonce: u64, to: Address, input: &[u8]) -> RecoveredTransaction {
    signed(chain_id, nonce, TxKind::Call(to), 5_000_000, input)
}

fn signed(chain_id: u64, nonce: u64, to: TxKind, gas_limit: u64, input: &[u8]) -> RecoveredTransaction {
    let unsigned = TxLegacy {
        chain_id: Some(chain_id),
        nonce,
        gas_price: 0,
        gas_limit,
        to,
        value: U256::ZERO,
        input: Bytes::copy_from_slice(input),
    };
    // Sender recovery is tested elsewhere.
    let signature = Signature::new(U256::from(1), U256::from(1), false);
    let envelope: TxEnvelope = unsigned.into_signed(signature).into();
    let decoded = Transaction::decode(envelope.encoded_2718().into(), suite().hash_fn());
    RecoveredTransaction {
        transaction: Arc::new(decoded.unwrap()),
        sender: ACCOUNT,
    }
}

/// An outsider sees the state roots of some blocks, and may know everything that those blocks change except one value.
#[test]
fn state_root_depends_on_transactions_that_an_outsider_has_not_seen() {
    for state in [StateKind::Storage, StateKind::Mpt] {
        let genesis = Genesis { state, ..genesis() };
        // The first blocks of both ledgers change the same nonce, by transactions that differ. The second blocks are equal.
        let [one, other] = [100_000, 100_001].map(|gas_limit| {
            let mut fixture = Fixture::of(&genesis);
            let unseen = signed(genesis.evm_chain_id, 0, TxKind::Call(Address::ZERO), gas_limit, &[]);
            fixture.write(fixture.build(&fixture.assembler, &[unseen]));
            let sealed = fixture.build(&fixture.assembler, &fixture.transfers(1));
            fixture.verify(&sealed).unwrap();
            (sealed.block.header.state_root, sealed.executed.changes)
        });
        assert_ne!(one.0, other.0, "{state:?}");
        // With `Storage`, a root covers only its parent's root, which the outsider may have, and these changes.
        assert_ne!(one.1, other.1, "{state:?}");
    }
}

#[test]
fn block_limits_follow_from_the_parent_state() {
    let mut fixture = Fixture::new();
    let mut block = fixture.transactions(&[(
        SYSTEM_CONFIG,
        setValueByKeyCall {
            key: "tx_count_limit".to_owned(),
            value: "2".to_owned(),
        }
        .abi_encode(),
    )]);
    fixture.nonce = 1;
    block.extend(fixture.transfers(4));
    fixture.nonce = 0;
    // The block that changes the limit is held to the old one.
    let sealed = fixture.build(&fixture.assembler, &block);
    assert_eq!(sealed.block.transactions.len(), 5);
    fixture.verify(&sealed).unwrap();
    fixture.write(sealed);
    let sealed = fixture.build(&fixture.assembler, &fixture.transfers(5));
    assert_eq!(sealed.block.transactions.len(), 2);
    fixture.verify(&sealed).unwrap();
}

#[test]
fn a_proposal_above_the_limit_that_was_voted_on_is_refused() {
    let mut fixture = Fixture::new();
    let before = fixture.assembler.active_config().config();
    fixture.set(&[("tx_count_limit", "2")]);
    let proposal = fixture.build(&fixture.liar(before), &fixture.transfers(3));
    assert_eq!(proposal.block.transactions.len(), 3);
    let refused = fixture.verify(&proposal).unwrap_err();
    assert!(matches!(refused, AssembleError::Invalid(_)));
    assert!(
        refused.to_string().contains("3 transactions, at most 2 are accepted"),
        "{refused}"
    );
}

#[test]
fn proposal_is_refused_when_gas_limit_differs_from_vote() {
    let mut fixture = Fixture::new();
    let before = fixture.assembler.active_config().config();
    fixture.set(&[("tx_gas_limit", "20000000")]);
    let proposal = fixture.build(&fixture.liar(before), &fixture.transfers(1));
    let refused = fixture.verify(&proposal).unwrap_err().to_string();
    assert!(
        refused.contains("gasLimit is 300000000, this node computes 20000000"),
        "{refused}"
    );
    let sealed = fixture.build(&fixture.assembler, &fixture.transfers(1));
    assert_eq!(sealed.block.header.gas_limit, 20_000_000);
}

#[test]
fn proposal_is_refused_when_its_proof_roots_are_false() {
    let fixture = Fixture::new();
    let lies: [fn(&mut Option<ProofRoots>); 3] = [
        |roots| *roots = None,
        |roots| roots.as_mut().unwrap().transactions[0] ^= 1,
        |roots| roots.as_mut().unwrap().receipts[0] ^= 1,
    ];
    for lie in lies {
        let mut proposal = fixture.build(&fixture.assembler, &fixture.transfers(2));
        let block = Arc::make_mut(&mut proposal.block);
        lie(&mut block.section.proof_roots);
        block.header.extra_data = block.section.hash(suite().hash_fn()).into();
        let refused = fixture.verify(&proposal).unwrap_err().to_string();
        assert!(refused.starts_with("section is"), "{refused}");
    }
}

#[test]
fn voted_config_is_read_from_the_ledger_after_a_restart() {
    let mut fixture = Fixture::new();
    fixture.set(&[("tx_count_limit", "2"), ("consensus_timeout", "7")]);
    let before = fixture.assembler.active_config().config();
    assert_eq!(
        (before.transactions, before.gas, before.timeout_ms),
        (2, 300_000_000, 7_000)
    );
    let Fixture {
        folder,
        ledger,
        assembler,
        ..
    } = fixture;
    drop((ledger, assembler));
    let again = new_assembler(&open(&folder, &genesis()));
    assert_eq!(again.active_config().config(), before);
}

/// A call of `recover` for the newest block, without committee signatures.
pub(crate) fn unsigned_recovery(fixture: &Fixture) -> RecoveredTransaction {
    let head = fixture.ledger.head();
    let recovery = Recovery {
        genesis: fixture.ledger.genesis_hash(),
        group: fixture.ledger.genesis().group_id,
        height: head.height,
        block: head.hash,
        replaces: None,
        incarnations: vec![],
        earlier: vec![],
        sealers: SealerSet::new(vec![sealer()]),
        signatures: vec![],
    };
    let call = (GOVERNANCE, recover_call(&recovery).to_vec());
    fixture.transactions(&[call]).remove(0)
}

/// Returns a group with these sealers and one seat, and a signed recovery that leaves only [`sealer`].
fn signed_recovery(sealers: Vec<NodeId>) -> (Fixture, Recovery) {
    let seat = suite().account_key_of(&[3; 32]).unwrap();
    let committee = Committee {
        seats: vec![Seat {
            account: seat.address(),
            weight: 1,
        }],
        threshold: 50,
    };
    let fixture = Fixture::of(&Genesis {
        committee,
        sealers: SealerSet::new(sealers),
        ..genesis()
    });
    let head = fixture.ledger.head();
    let mut recovery = Recovery {
        genesis: fixture.ledger.genesis_hash(),
        group: fixture.ledger.genesis().group_id,
        height: head.height,
        block: head.hash,
        replaces: None,
        incarnations: vec![],
        earlier: vec![],
        sealers: SealerSet::new(vec![sealer()]),
        signatures: vec![],
    };
    let signature = seat.sign(&recovery.digest(suite().hash_fn())).to_bytes();
    recovery.add_signatures([AccountSignatureBytes::try_from(&signature[..]).unwrap()]);
    (fixture, recovery)
}

#[test]
fn recovered_block_begins_with_the_signed_recovery() {
    let (fixture, recovery) = signed_recovery(vec![sealer()]);
    let account = OwnAccount::new(&B256::repeat_byte(7), &*suite(), fixture.ledger.genesis()).unwrap();
    let first = recording(&recovery, &account, suite().hash_fn()).unwrap();
    // It expires after this block, so no pool can keep it for another.
    let limit = first.transaction.fisco().unwrap().request.block_limit;
    assert_eq!(limit, recovery.recovered_height());
    let built = fixture
        .assembler
        .build(&fixture.ledger.tip(), Some(first), Offer::default(), &sealer(), 0);
    let (sealed, ..) = built.unwrap();
    let carried = sealed.carried.as_ref().map(|carried| carried.digest);
    assert_eq!(carried, Some(recovery.digest(suite().hash_fn())));
    assert_eq!(sealed.senders, [account.address()]);
    fixture.verify(&sealed).unwrap();
}

#[test]
fn block_is_refused_when_its_recovery_is_invalid() {
    let fixture = Fixture::new();
    let first = unsigned_recovery(&fixture);
    let ledger = &fixture.ledger;
    let built = fixture
        .assembler
        .build(&ledger.tip(), Some(first), Offer::default(), &sealer(), 0);
    let why = built.map(drop).unwrap_err().to_string();
    assert!(
        why.contains("invalid recovery") && why.contains("without a committee"),
        "{why}"
    );
}

#[test]
fn block_is_refused_when_its_recovery_runs_out_of_gas() {
    let (fixture, recovery) = signed_recovery(vec![sealer(), testing::node(8)]);
    let input = recover_call(&recovery);
    let build = |gas| {
        let chain_id = fixture.ledger.genesis().evm_chain_id;
        let first = signed(chain_id, 0, TxKind::Call(GOVERNANCE), gas, &input);
        let built = fixture
            .assembler
            .build(&fixture.ledger.tip(), Some(first), Offer::default(), &sealer(), 0);
        built.map(|(sealed, ..)| sealed.next_sealers)
    };
    assert_eq!(build(5_000_000).unwrap(), recovery.sealers);
    // This pays for the transaction and its input, but not for the call.
    let why = build(21_000 + 40 * input.len() as u64).unwrap_err().to_string();
    assert!(why.contains("the recovery it begins with was not carried out"), "{why}");
}

#[test]
fn recovery_is_refused_when_the_state_has_no_governance() {
    let first = unsigned_recovery(&Fixture::new());
    let folder = tempfile::tempdir().unwrap();
    let empty = althing_types::ChangeSet::default();
    let opened = Ledger::open_or_create(
        folder.path(),
        &genesis(),
        &empty,
        sealer(),
        suite(),
        &RocksDb::default(),
    );
    let ledger = opened.unwrap().ledger;
    let built = new_assembler(&ledger).build(&ledger.tip(), Some(first), Offer::default(), &sealer(), 0);
    let why = built.map(drop).unwrap_err().to_string();
    assert!(why.contains("without a committee"), "{why}");
}

/// A transaction in FISCO's format; `data` distinguishes those with the same randomid.
pub(crate) fn fisco(random_id: u64, block_limit: u64, to: TxKind, data: &[u8]) -> RecoveredTransaction {
    let request = FiscoRequest {
        random_id: U256::from(random_id),
        block_limit,
        to,
        input: Bytes::copy_from_slice(data),
        chain_id: 20_260,
        group_id: 1,
        ..FiscoRequest::default()
    };
    let raw = request
        .signed(FiscoSignature::recoverable(U256::from(1), U256::from(1), false))
        .encode();
    let decoded = Transaction::decode(raw, suite().hash_fn());
    RecoveredTransaction {
        transaction: Arc::new(decoded.unwrap()),
        sender: ACCOUNT,
    }
}

pub(crate) fn call(random_id: u64, data: &[u8]) -> RecoveredTransaction {
    fisco(random_id, 500, TxKind::Call(Address::ZERO), data)
}

#[test]
fn proposal_is_refused_when_it_repeats_earlier_randomid() {
    let mut fixture = Fixture::new();
    let sealed = fixture.build(&fixture.assembler, &[call(7, b""), call(8, b"")]);
    fixture.verify(&sealed).unwrap();
    fixture.write(sealed);
    for offered in [call(7, b""), call(7, b"another")] {
        let honest = fixture.build(&fixture.assembler, std::slice::from_ref(&offered));
        assert!(honest.block.transactions.is_empty(), "an honest leader leaves it out");
        let liar = fixture.liar(fixture.assembler.active_config().config());
        liar.used().forget();
        let proposal = fixture.build(&liar, &[offered]);
        assert_eq!(proposal.block.transactions.len(), 1);
        let refused = fixture.verify(&proposal).unwrap_err();
        assert!(matches!(refused, AssembleError::Invalid(_)));
        assert!(refused.to_string().contains("randomid already used"), "{refused}");
    }
}

#[test]
fn recent_randomids_are_reloaded_after_restart() {
    let mut fixture = Fixture::new();
    for id in 1..=40 {
        let sealed = fixture.build(&fixture.assembler, &[call(id, b"")]);
        fixture.write(sealed);
    }
    let proposal = {
        let liar = fixture.liar(fixture.assembler.active_config().config());
        liar.used().forget();
        fixture.build(&liar, &[call(3, b"again")])
    };
    let Fixture {
        folder,
        ledger,
        assembler,
        nonce,
    } = fixture;
    drop((ledger, assembler));
    let ledger = open(&folder, &genesis());
    let assembler = new_assembler(&ledger);
    let fixture = Fixture {
        folder,
        ledger,
        assembler,
        nonce,
    };
    let refused = fixture.verify(&proposal).unwrap_err();
    assert!(refused.to_string().contains("randomid already used"), "{refused}");
    for id in 1..=40 {
        let built = fixture.build(&fixture.assembler, &[call(id, b"again")]);
        assert!(built.block.transactions.is_empty(), "{id}");
    }
    assert_eq!(
        fixture
            .build(&fixture.assembler, &[call(41, b"")])
            .block
            .transactions
            .len(),
        1
    );
}

#[test]
fn later_nonces_are_kept_when_deployment_takes_a_nonce() {
    let fixture = Fixture::new();
    let mut offered = vec![fisco(1, 500, TxKind::Create, &[])];
    offered.extend(fixture.transfers(2));
    let ledger = &fixture.ledger;
    let built = fixture
        .assembler
        .build(&ledger.tip(), None, offered[..].into(), &sealer(), 0);
    let (sealed, exclusions, _) = built.unwrap();
    let included: Vec<_> = sealed.block.transactions.iter().map(|t| t.hash()).collect();
    assert_eq!(
        included,
        [&offered[0], &offered[2]].map(|recovered| recovered.transaction.hash())
    );
    assert!(
        exclusions.unusable.is_empty(),
        "nobody knows yet whether this block will be written"
    );
    fixture.verify(&sealed).unwrap();
}

#[test]
fn unusable_transactions_are_reported_to_the_pool() {
    let mut fixture = Fixture::new();
    let sealed = fixture.build(&fixture.assembler, &[call(7, b"")]);
    fixture.write(sealed);
    let offered = [call(7, b""), fisco(8, 1, TxKind::Create, &[]), call(9, b"")];
    let ledger = &fixture.ledger;
    let built = fixture
        .assembler
        .build(&ledger.tip(), None, offered[..].into(), &sealer(), 0);
    let (sealed, exclusions, _) = built.unwrap();
    assert_eq!(sealed.block.transactions.len(), 1);
    assert_eq!(
        exclusions.unusable,
        [&offered[0], &offered[1]].map(|recovered| recovered.transaction.hash())
    );
}

#[test]
fn randomids_of_another_height_make_no_block() {
    let mut fixture = Fixture::new();
    let sealed = fixture.build(&fixture.assembler, &[call(7, b"")]);
    fixture.write(sealed);
    fixture.assembler.used().follow(vec![]);
    let built = fixture
        .assembler
        .build(&fixture.ledger.tip(), None, Offer::default(), &sealer(), 0);
    let why = built.map(drop).unwrap_err();
    assert!(matches!(why, AssembleError::Fatal(_)), "{why}");
}

#[test]
fn a_body_under_another_block_s_header_is_no_block() {
    let fixture = Fixture::new();
    let sealed = fixture.build(&fixture.assembler, &fixture.transfers(3));
    let blocks = BlockCache::new(suite());
    assert_eq!(
        blocks.describe(&sealed.block.encode().into()).unwrap().hash,
        sealed.hash
    );
    let mut lie = Block::clone(&sealed.block);
    lie.transactions.pop();
    assert_eq!(lie.hash(suite().hash_fn()), sealed.hash, "its header is the same");
    assert!(blocks.describe(&lie.encode().into()).is_none());
    assert!(read(&lie.encode(), suite().as_ref()).is_err());
    let kept = blocks.get(&sealed.hash, &lie.encode().into()).unwrap();
    assert_eq!(kept.transactions.len(), 3, "what was read before stays");
}

#[test]
fn a_transaction_that_takes_too_long_is_left_out() {
    let mut genesis = genesis();
    // The longest round has work for about a second, and its budget is over at once.
    let gas = 400_000_000;
    genesis.consensus.timeout_ms = 60_000;
    genesis.gas_limit = gas;
    let mut fixture = Fixture::of(&genesis);
    let real = (Assembler::new(&fixture.ledger, Versions::RELEASED, Arc::new(TestHost::default()))
        .unwrap()
        .time_budget)(750);
    assert_eq!((real.start.as_millis(), real.finish.as_millis()), (750, 1500));
    fixture.assembler.time_budget = |ms| TimeBudget {
        finish: std::time::Duration::ZERO,
        ..TimeBudget::from_execution_ms(ms)
    };
    let chain_id = fixture.ledger.genesis().evm_chain_id;
    // Hashes 32 KiB again and again, for all the work that one transaction may do.
    let hashes = alloy_primitives::hex!("5b6180006000205060005600");
    let slow = signed(chain_id, 0, TxKind::Create, gas, &hashes);
    let hash = slow.transaction.hash();
    let built = fixture
        .assembler
        .build(&fixture.ledger.tip(), None, [slow][..].into(), &sealer(), 0);
    let (sealed, exclusions, _) = built.unwrap();
    assert!(sealed.block.transactions.is_empty());
    let interrupted = exclusions.interrupted.unwrap();
    assert_eq!((interrupted.hash, interrupted.was_alone), (hash, true));
}

#[test]
fn block_leaves_out_a_client_when_its_allowance_is_used() {
    let fixture = Fixture::new();
    let greedy = Origin::client(1);
    let other = Origin::client(2);
    let clients = [greedy, greedy, other, greedy, other];
    let offered = (0..5).map(|id| call(id, b""));
    let waiting: Vec<_> = clients.into_iter().zip(offered).collect();
    let expected = [0, 2, 4].map(|index| waiting[index].1.transaction.hash());
    let offer = Offer::new(waiting, [(greedy, 1), (other, u64::MAX)].into());
    let built = fixture
        .assembler
        .build(&fixture.ledger.tip(), None, offer, &sealer(), 0);
    let (sealed, exclusions, _) = built.unwrap();
    let included: Vec<_> = sealed.block.transactions.iter().map(|one| one.hash()).collect();
    assert_eq!(included, expected);
    assert!(exclusions.unusable.is_empty(), "the rest waits for a later block");
}

#[test]
fn client_is_charged_for_the_time_of_its_speculation() {
    // On each thread, every transaction that runs ahead takes a second.
    thread_local!(static SECONDS: std::cell::Cell<u64> = const { std::cell::Cell::new(0) });
    let clock = || std::time::Duration::from_secs(SECONDS.replace(SECONDS.get() + 1));
    let fixture = Fixture::new();
    let workers = Box::leak(Box::new(Workers::new(2, clock).unwrap().eager()));
    let assembler = new_assembler(&fixture.ledger).with_parallelism(Parallelism::on(Some(workers)));
    let waiting = (0..30).map(|id| (Origin::client(1), call(id, b""))).collect();
    let offer = Offer::new(waiting, [(Origin::client(1), 900_000)].into());
    let built = assembler.build(&fixture.ledger.tip(), None, offer, &sealer(), 0);
    let (sealed, ..) = built.unwrap();
    assert_eq!(sealed.block.transactions.len(), 2, "the first runs in order");
    fixture.verify(&sealed).unwrap();
}

#[test]
fn slow_clients_wait_when_one_has_used_their_allowance() {
    let clients = [1, 2, 3].map(Origin::client);
    let waiting = clients.into_iter().zip((0..3).map(|id| call(id, b""))).collect();
    let allowances = clients.map(|client| (client, u64::MAX));
    let mut offer = Offer::new(waiting, allowances.into()).with_slow([clients[0], clients[1]].into());
    assert_eq!(offer.take().unwrap().0, clients[0]);
    // More than half of it, so that a second one would exceed it.
    offer.charge(clients[0], 60_000);
    assert_eq!(offer.take().unwrap().0, clients[2]);
}

#[test]
fn clients_share_an_allowance_when_each_transaction_is_short() {
    let clients = [1, 2, 3, 4].map(Origin::client);
    let waiting = clients
        .into_iter()
        .cycle()
        .zip((0..100).map(|id| call(id, b"")))
        .collect();
    let mut offer = Offer::new(waiting, clients.map(|client| (client, 100_000)).into());
    let taken = std::iter::from_fn(|| offer.take().map(|(client, _)| offer.charge(client, 4_000)));
    assert_eq!(taken.count(), 25);
}

#[test]
fn peer_gains_one_transaction_when_it_invents_clients() {
    let invented = (2..10).map(|number| Origin::of_peer(sealer(), number));
    let clients: Vec<_> = invented.chain([Origin::client(1)]).collect();
    let waiting = clients.iter().copied().zip((0..9).map(|id| call(id, b""))).collect();
    let mut offer = Offer::new(waiting, clients.iter().map(|client| (*client, 100_000)).collect());
    for expected in [0, 1, 8] {
        assert_eq!(offer.take().unwrap().0, clients[expected]);
        offer.charge(clients[expected], 60_000);
    }
}

#[test]
fn second_block_of_a_step_is_invalid() {
    let mut aura = genesis();
    aura.consensus.kind = althing_types::genesis::ConsensusKind::Aura;
    aura.consensus.step_ms = Some(2_000);
    let fixture = Fixture::of(&aura);
    let mut sealed = fixture.build(&fixture.assembler, &[]);
    fixture.verify(&sealed).unwrap();
    Arc::make_mut(&mut sealed.block).section.unix_ms -= 1;
    let refusal = fixture.verify(&sealed).unwrap_err().to_string();
    assert!(refusal.contains("is not after its parent's step"), "{refusal}");
}
