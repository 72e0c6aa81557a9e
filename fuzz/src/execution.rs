//! The targets whose input reaches a group in transactions: calls of system contracts, and a genesis snapshot.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use althing_crypto::{StandardSuite, Suite};
use althing_execution::genesis_snapshot::{Entry, FileError, LOADER, Reader, Writer};
use althing_execution::memory::MemoryState;
use althing_execution::{
    BlockContext, BlockLimits, ChainIds, ExecutionError, RandomIds, Rules, execute_block, genesis_changes, governance,
    system_addresses,
};
use althing_governance::logs::{parse_subject, subject_name};
use althing_governance::{Governance, SystemConfig};
use althing_types::genesis::{Committee, GenesisSnapshot, Seat};
use althing_types::{
    Address, B256, Bytes, FiscoRequest, FiscoSignature, Genesis, GroupId, NodeId, RecoveredTransaction, SealerSet,
    Transaction, U256,
};

/// The sender of all transactions, which has the only seat of the committee.
const SENDER: Address = Address::repeat_byte(0xaa);
/// The number of transactions that one input can cause.
const TRANSACTIONS_MAX: usize = 6;

/// Reads `data` as a governance state from an untrusted node, as the subject of a vote, and as calls of the system
/// contracts: those for governance, permissions, tables and privacy among them.
///
/// Each call consists of the last two bytes of the contract's address, the length of the input in two bytes, and the input.
pub(crate) fn contracts(data: &[u8]) {
    if let Ok(state) = Governance::decode(data) {
        let _ = (
            state.is_plausible(),
            state.memory_bytes(),
            state.quorum(),
            state.required_weight(),
        );
    }
    if let Some(subject) = std::str::from_utf8(data).ok().and_then(parse_subject) {
        assert_eq!(parse_subject(&subject_name(&subject)), Some(subject));
    }
    let mut group = Group::new(None);
    let mut rest = data;
    for _ in 0..TRANSACTIONS_MAX {
        let Some(([a, b, c, d], after)) = rest.split_first_chunk::<4>() else {
            break;
        };
        let (input, next) = after.split_at(after.len().min(usize::from(u16::from_be_bytes([*c, *d]))));
        rest = next;
        let to = Address::left_padding_from(&[*a, *b]);
        if system_addresses(group.genesis.protocol_version, group.genesis.evm_options).any(|it| it == to) {
            group.send(to, Bytes::copy_from_slice(input));
        }
    }
}

/// Reads `data` as the file of a genesis snapshot, as the input of a transaction that loads a chunk, and as the entries
/// of a chunk. Those entries are written to a file, so that they get a valid proof.
pub(crate) fn genesis_snapshot(data: &[u8]) {
    if let Err(FileError::OtherHash { found, .. }) = Reader::open(data, B256::ZERO) {
        load(data, found);
    }
    Group::new(Some(B256::ZERO)).send(LOADER, Bytes::copy_from_slice(data));

    let mut file = Vec::new();
    let mut writer = Writer::new(&mut file).expect("a vector can be written");
    let mut rest = data;
    while let Ok(entry) = Entry::decode(&mut rest) {
        assert_eq!(Entry::decode(&mut entry.encode().as_slice()).as_ref(), Ok(&entry));
        let _ = (entry.key(), entry.to_string());
        writer.push(&entry).expect("a vector can be written");
    }
    let hash = writer.finish().expect("a vector can be written");
    load(&file, hash);
}

/// Loads the first chunks of the snapshot in `file`, which has the hash `hash`, into a new group.
fn load(file: &[u8], hash: B256) {
    let reader = Reader::open(file, hash).expect("the file has this hash");
    let mut group = Group::new(Some(hash));
    for index in (0..reader.count()).take(TRANSACTIONS_MAX) {
        if let Ok(call) = reader.call(index) {
            group.send(LOADER, call);
        }
    }
}

/// A group in memory that executes each transaction in a block of its own.
struct Group {
    genesis: Genesis,
    rules: Rules,
    state: MemoryState,
    height: u64,
}

impl Group {
    /// Creates a group with the privacy contracts, whose genesis names the genesis snapshot with the hash `snapshot`.
    fn new(snapshot: Option<B256>) -> Self {
        let id = GroupId::try_from(1_u32).expect("1 is a group id");
        let sealers = SealerSet::new(vec![NodeId::new([1; 64])]);
        let mut genesis = Genesis::with_defaults(1, id, sealers).expect("the chain id is small");
        genesis.timestamp_ms = 1_767_225_600_000;
        genesis.evm_options.privacy_contracts = true;
        genesis.committee = Committee {
            seats: vec![Seat {
                account: SENDER,
                weight: 1,
            }],
            threshold: 50,
        };
        genesis.snapshot = snapshot.map(|hash| GenesisSnapshot {
            hash,
            source_block: None,
            source_block_hash: None,
        });
        let mut state = MemoryState::new(&genesis_changes(&genesis, B256::ZERO));
        state.set_block(0, B256::ZERO, genesis.timestamp_ms);
        Self {
            rules: Rules::of_genesis(&genesis, Arc::new(StandardSuite)).expect("the version is the default"),
            genesis,
            state,
            height: 0,
        }
    }

    /// Executes a transaction. Panics if the result would halt a group, or leaves a governance state that cannot be read.
    fn send(&mut self, to: Address, input: Bytes) {
        let number = self.height + 1;
        let block = BlockContext {
            number,
            unix_ms: self.genesis.timestamp_ms + 1_000 * number,
            beneficiary: Address::ZERO,
            ids: ChainIds::of(&self.genesis),
            limits: BlockLimits::new(&SystemConfig::from(&self.genesis), self.genesis.block_bytes),
        };
        let request = FiscoRequest {
            random_id: U256::from(number),
            block_limit: number,
            to: to.into(),
            input,
            chain_id: 1,
            group_id: 1,
            ..FiscoRequest::default()
        };
        // Execution takes the sender as given, so the signature need not be valid.
        let signed = request.signed(FiscoSignature::recoverable(U256::ONE, U256::ONE, false));
        let Ok(transaction) = Transaction::decode(signed.encode(), StandardSuite.hash_fn()) else {
            return;
        };
        let transactions = [RecoveredTransaction {
            transaction: Arc::new(transaction),
            sender: SENDER,
        }];
        let used = RandomIds::after(self.height);
        let never = AtomicBool::new(false);
        match execute_block(&self.rules, &self.state, &used, &block, &transactions, &never) {
            Ok(executed) => {
                self.state.apply(&executed.changes);
                self.state.set_block(number, B256::ZERO, block.unix_ms);
                self.height = number;
                governance(&self.state).expect("the governance state can be read");
            }
            Err(ExecutionError::InvalidTransaction { .. } | ExecutionError::OverLimit { .. }) => {}
            Err(error) => panic!("a transaction halts the group: {error}"),
        }
    }
}
