//! Loading a genesis snapshot: which transactions are valid meanwhile, and which state results.

use alloy_primitives::hex;
use alloy_sol_types::SolCall;
use althing_execution::genesis_snapshot::{
    Entry, FileError, Gate, LOADER, Options, Progress, Reader, SourceIds, Writer, export_account, export_slot,
    missing_chunks, run_constructor,
};
use althing_execution::memory::MemoryState;
use althing_execution::{
    CONSENSUS, ExecutionError, GOVERNANCE, InvalidReason, PERMISSION, Rules, execute_block, genesis_changes, status,
};
use althing_governance::abi::Lists::addAccountsCall;
use althing_types::genesis::{AccountText, Committee, GenesisSnapshot, Seat};
use althing_types::permissions::{Grantee, Grantees, Permission};
use althing_types::{Address, B256, Bytes, FiscoRequest, Genesis, RecoveredTransaction, StateReader, U256};
use proptest::prelude::*;

use super::fisco::{request, with_sender};
use super::genesis::genesis;
use super::support::*;
use super::system::Chain;

/// Returns the entries that describe `state`, in the order of a snapshot.
pub(crate) fn export(state: &MemoryState) -> Vec<Entry> {
    let accounts = state.accounts().iter();
    let accounts = accounts.flat_map(|(address, account)| export_account(state, *address, account).unwrap());
    let slots = state.all_slots().iter();
    let slots = slots.flat_map(|((address, slot), value)| export_slot(state, *address, *slot, *value).unwrap());
    let mut entries: Vec<_> = accounts.chain(slots).collect();
    entries.sort_by_cached_key(Entry::key);
    entries
}

/// A group whose genesis names a snapshot, with the file of that snapshot.
pub(crate) struct Loading {
    genesis: Genesis,
    rules: Rules,
    pub(crate) state: MemoryState,
    file: Vec<u8>,
    hash: B256,
}

impl Loading {
    pub(crate) fn of(entries: &[Entry]) -> Self {
        Self::in_group(entries, genesis(&[]))
    }

    pub(crate) fn with_committee(entries: &[Entry]) -> Self {
        let seats = vec![Seat {
            account: Address::repeat_byte(0xc0),
            weight: 1,
        }];
        let mut genesis = genesis(&[]);
        genesis.committee = Committee { seats, threshold: 50 };
        Self::in_group(entries, genesis)
    }

    fn in_group(entries: &[Entry], genesis: Genesis) -> Self {
        let mut file = Vec::new();
        let mut writer = Writer::new(&mut file).unwrap();
        for entry in entries {
            writer.push(entry).unwrap();
        }
        let hash = writer.finish().unwrap();
        let genesis = Genesis {
            snapshot: Some(GenesisSnapshot {
                hash,
                source_block: None,
                source_block_hash: None,
                source_stopped: false,
            }),
            ..genesis
        };
        Self {
            rules: Rules::of_genesis(&genesis, suite()).unwrap(),
            state: MemoryState::new(&genesis_changes(&genesis, B256::ZERO)),
            genesis,
            file,
            hash,
        }
    }

    /// Names the last block of the source in the genesis.
    fn continuing(mut self, source_block: Option<u64>, source_block_hash: Option<B256>) -> Self {
        self.genesis.snapshot = Some(GenesisSnapshot {
            hash: self.hash,
            source_block,
            source_block_hash,
            source_stopped: false,
        });
        self.rules = Rules::of_genesis(&self.genesis, suite()).unwrap();
        self
    }

    /// Returns the input of the transaction of each chunk.
    fn calls(&self) -> Vec<Bytes> {
        let reader = Reader::open(&self.file[..], self.hash).unwrap();
        (0..reader.count()).map(|index| reader.call(index).unwrap()).collect()
    }

    /// Executes and applies a block, or returns why it is invalid.
    fn block(&mut self, transactions: &[RecoveredTransaction]) -> Result<(), InvalidReason> {
        match execute_block(&self.rules, &self.state, &NONE_USED, &context(1), transactions, &NEVER) {
            Ok(executed) => {
                assert!(executed.receipts.iter().all(|receipt| receipt.status == status::OK));
                self.state.apply(&executed.changes);
                Ok(())
            }
            Err(ExecutionError::InvalidTransaction { reason, .. }) => Err(reason),
            Err(other) => panic!("{other}"),
        }
    }

    /// Loads all chunks, and returns the state.
    pub(crate) fn finish(mut self) -> MemoryState {
        for call in self.calls() {
            self.block(&[chunk(1, &call)]).unwrap();
        }
        assert!(Progress::of(&self.state).unwrap().is_complete());
        self.state
    }
}

fn chunk(random_id: u64, call: &[u8]) -> RecoveredTransaction {
    let request = FiscoRequest {
        input: Bytes::copy_from_slice(call),
        ..request(random_id, Some(LOADER))
    };
    with_sender(request, sender(1))
}

/// Returns a snapshot of three chunks. The slots of one contract are in all of them, and the sender of the chunks has coins.
fn entries() -> Vec<Entry> {
    let account = |address, nonce, balance: u64, code| Entry::Account {
        address,
        nonce,
        balance: U256::from(balance),
        code: Bytes::from_static(code),
    };
    let slot = |number: u64| Entry::Slot {
        address: place(1),
        slot: U256::from(number),
        value: U256::from(number + 1),
    };
    let mut entries = vec![account(place(1), 0, 0, READ), account(sender(1), 7, 500, &[])];
    entries.extend((0..1_500).map(slot));
    entries.sort_by_key(Entry::key);
    entries
}

fn transfer() -> RecoveredTransaction {
    Tx::call(sender(1), 7, sender(2), vec![]).value(5).make()
}

#[test]
fn chunks_give_the_same_state_in_any_order_and_any_division_into_blocks() {
    let expected = Loading::of(&entries()).finish();
    assert_eq!(export(&expected), entries());
    for blocks in [
        vec![vec![2, 1, 0]],
        vec![vec![1], vec![0, 2]],
        vec![vec![2], vec![1], vec![0]],
    ] {
        let mut group = Loading::of(&entries());
        let calls = group.calls();
        assert_eq!(calls.len(), 3);
        for block in blocks {
            let transactions: Vec<_> = block.iter().map(|index| chunk(*index as u64, &calls[*index])).collect();
            group.block(&transactions).unwrap();
        }
        assert_eq!(group.state, expected);
    }
}

#[test]
fn users_wait_until_the_block_after_the_last_chunk() {
    let mut group = Loading::of(&entries());
    let calls = group.calls();
    let waits = |loaded, count| Err(InvalidReason::Loading(Progress { loaded, count }));
    assert_eq!(group.block(&[transfer()]), waits(0, 0));
    group.block(&[chunk(0, &calls[0]), chunk(2, &calls[2])]).unwrap();
    assert_eq!(missing_chunks(&group.state, 0..3, 3).unwrap(), [1]);
    for to in [None, Some(place(1)), Some(CONSENSUS), Some(PERMISSION)] {
        assert_eq!(group.block(&[with_sender(request(9, to), sender(1))]), waits(2, 3));
    }
    // This one would change its sender's nonce, which a later chunk may set.
    let in_ethereums_format = Tx::call(sender(3), 0, LOADER, calls[1].to_vec()).gas(GAS).make();
    assert_eq!(group.block(&[in_ethereums_format]), waits(2, 3));
    assert_eq!(group.block(&[chunk(1, &calls[1]), transfer()]), waits(2, 3));
    group.block(&[chunk(1, &calls[1])]).unwrap();
    group.block(&[transfer()]).unwrap();
}

/// An account with a delegation (EIP-7702) would otherwise run any code against the slots that have arrived so far.
#[test]
fn transaction_to_oneself_runs_no_code_during_the_loading() {
    let mut entries = entries();
    let with_code = |address, code: &[u8]| Entry::Account {
        address,
        nonce: 1,
        balance: U256::ZERO,
        code: Bytes::copy_from_slice(code),
    };
    let delegation = [&hex!("ef0100"), place(2).as_slice()].concat();
    entries.splice(
        0..0,
        [
            with_code(sender(2), &delegation),
            with_code(place(2), &hex!("60015f55")),
        ],
    );
    let mut group = Loading::of(&entries);
    let calls = group.calls();
    let to_oneself = |random_id| with_sender(request(random_id, Some(sender(2))), sender(2));
    let has_run = |group: &Loading| group.state.slots(&sender(2)) > 0;
    group.block(&[chunk(0, &calls[0]), to_oneself(1)]).unwrap();
    group
        .block(&[to_oneself(2), chunk(1, &calls[1]), chunk(2, &calls[2])])
        .unwrap();
    assert!(!has_run(&group));
    group.block(&[to_oneself(3)]).unwrap();
    assert!(has_run(&group));
}

#[test]
fn snapshot_of_a_group_with_other_options_is_refused() {
    let own = Options::of(&genesis(&[]));
    Loading::of(&[Entry::Options(own)]).finish();
    let mut group = Loading::of(&[Entry::Options(Options {
        fisco_semantics: true,
        ..own
    })]);
    let refusal = group.block(&[chunk(1, &group.calls()[0])]).unwrap_err().to_string();
    assert!(refusal.contains("is of a group with fiscoSemantics: true"), "{refusal}");
}

#[test]
fn group_refuses_a_snapshot_under_ids_for_which_old_transactions_were_signed() {
    let own = genesis(&[]);
    let [evm, fisco] = SourceIds::of(&own);
    // Returns whether the group refuses the snapshot while the source may run, and once it is declared stopped.
    let refusals = |ids: SourceIds| {
        [false, true].map(|source_stopped| {
            let mut group = Loading::of(&[Entry::Source(ids)]);
            group.genesis.snapshot.as_mut().unwrap().source_stopped = source_stopped;
            group.rules = Rules::of_genesis(&group.genesis, suite()).unwrap();
            let refusal = group.block(&[chunk(1, &group.calls()[0])]).err();
            refusal.is_some_and(|it| it.to_string().contains(&format!("also has {ids}")))
        })
    };
    assert_eq!(refusals(evm), [true, false]);
    assert_eq!(refusals(fisco), [true, true]);
    assert_eq!(refusals(SourceIds::FiscoChain(own.chain_id)), [true, true]);
}

#[test]
fn export_passes_on_the_ids_of_sources_so_that_a_second_move_cannot_return_to_them() {
    let own = genesis(&[]);
    let sibling = althing_types::GroupId::try_from(9).unwrap();
    let of_chain = |chain| SourceIds::Fisco { chain, group: sibling };
    let sources = [
        SourceIds::Evm(77),
        SourceIds::FiscoChain(77),
        of_chain(77),
        of_chain(own.chain_id),
    ];
    let mut entries = sources.map(Entry::Source);
    entries.sort_by_key(Entry::key);
    let loading = Loading::of(&entries);
    let reader = Reader::open(&loading.file[..], loading.hash).unwrap();
    assert_eq!(reader.source_groups(own.chain_id).unwrap(), [sibling]);
    assert_eq!(reader.source_groups(78).unwrap(), []);
    let exported = export(&Loading::of(&entries).finish());
    assert!(entries.iter().all(|it| exported.contains(it)), "{exported:?}");
}

#[test]
fn snapshot_that_records_its_block_is_loaded_only_by_a_group_that_continues_it() {
    let hash = B256::repeat_byte(5);
    let entries = [Entry::SourceBlock { number: 7, hash }];
    Loading::of(&entries).continuing(Some(7), Some(hash)).finish();
    for (number, hash) in [
        (None, None),
        (Some(6), Some(hash)),
        (Some(7), None),
        (Some(7), Some(B256::ZERO)),
    ] {
        let mut group = Loading::of(&entries).continuing(number, hash);
        let refusal = group.block(&[chunk(1, &group.calls()[0])]).unwrap_err().to_string();
        assert!(refusal.contains("declare a new Group with sourceBlock: 7"), "{refusal}");
    }
}

#[test]
fn group_that_continues_a_chain_refuses_a_transaction_without_a_chain_id() {
    for (source_block, chain_id, expected) in [
        (Some(7), None, Err(InvalidReason::Unprotected)),
        (Some(7), Some(ids().evm), Ok(())),
        (None, None, Ok(())),
    ] {
        let mut group = Loading::of(&[Entry::Options(Options::of(&genesis(&[])))]).continuing(source_block, None);
        group.block(&[chunk(1, &group.calls()[0])]).unwrap();
        assert_eq!(group.block(&[legacy(sender(3), chain_id, place(1), 0)]), expected);
    }
}

#[test]
fn lists_of_writers_are_loaded_only_into_a_group_with_a_committee() {
    let accounts = || vec![sender(7)];
    for entry in [
        Entry::ContractWriters {
            contract: place(1),
            accounts: accounts(),
        },
        Entry::TableWriters {
            table: "u_t".to_owned(),
            accounts: accounts(),
        },
    ] {
        let entries = [entry];
        Loading::with_committee(&entries).finish();
        let mut group = Loading::of(&entries);
        let refusal = group.block(&[chunk(1, &group.calls()[0])]).unwrap_err().to_string();
        assert!(refusal.contains("only a committee can protect"), "{refusal}");
    }
}

#[test]
fn no_chunk_is_loaded_twice() {
    let mut group = Loading::of(&entries());
    let calls = group.calls();
    let twice = [chunk(1, &calls[0]), chunk(2, &calls[0])];
    assert_eq!(group.block(&twice), Err(InvalidReason::ChunkLoaded));
    group.block(&twice[..1]).unwrap();
    assert_eq!(group.block(&twice[1..]), Err(InvalidReason::ChunkLoaded));
    group.block(&[chunk(3, &calls[1]), chunk(4, &calls[2])]).unwrap();
    // Otherwise the sender would get its coins back.
    group.block(&[transfer()]).unwrap();
    for call in calls {
        assert_eq!(group.block(&[chunk(5, &call)]), Err(InvalidReason::ChunkLoaded));
    }
}

#[test]
fn snapshot_cannot_set_who_governs() {
    for address in [GOVERNANCE, CONSENSUS, PERMISSION, LOADER] {
        let slot = Entry::Slot {
            address,
            slot: U256::ZERO,
            value: U256::ONE,
        };
        let account = Entry::Account {
            address,
            nonce: 1,
            balance: U256::ZERO,
            code: Bytes::from_static(STORE),
        };
        for entry in [slot, account] {
            let mut group = Loading::of(&[entry]);
            let refusal = group.block(&[chunk(1, &group.calls()[0])]).unwrap_err().to_string();
            assert!(refusal.contains("chunk 0 of the snapshot is invalid"), "{refusal}");
        }
    }
}

#[test]
fn file_that_is_cut_changed_or_of_another_snapshot_is_refused() {
    let Loading { mut file, hash, .. } = Loading::of(&entries());
    let error = |file: &[u8], hash| Reader::open(file, hash).map(drop).unwrap_err();
    assert!(matches!(error(&file, B256::ZERO), FileError::OtherHash { found, .. } if found == hash));
    assert!(matches!(error(&file[..file.len() - 1], hash), FileError::Truncated));
    assert!(matches!(error(&file[..30], hash), FileError::Truncated));
    assert!(matches!(error(b"{}", hash), FileError::OtherFormat));
    file[100] ^= 1;
    let reader = Reader::open(&file[..], hash).unwrap();
    assert!(matches!(reader.call(0), Err(FileError::Damaged(0))));
    assert!(reader.call(1).is_ok());
}

#[test]
fn constructor_creates_its_contract_at_the_given_address() {
    let state = MemoryState::default();
    // Stores its own address in slot 0.
    let code = [&hex!("305f55")[..], &hex!("60015f5360015ff3")].concat();
    let changes = run_constructor(&state, place(1), code.into(), 1, 0).unwrap();
    assert_eq!(Vec::from_iter(changes.accounts.keys()), [&place(1)]);
    let state = MemoryState::new(&changes);
    let stored = state.storage(&place(1), &U256::ZERO).unwrap();
    assert_eq!(Address::from_word(stored.into()), place(1));
    assert!(run_constructor(&state, place(2), REVERTER.into(), 1, 0).is_err());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn changed_chunk_is_invalid(near_the_proof: bool, at: prop::sample::Index, bit in 0..8_u8) {
        let mut group = Loading::of(&entries());
        let mut call = group.calls()[1].to_vec();
        let at = at.index(if near_the_proof { 80 } else { call.len() });
        call[at] ^= 1 << bit;
        prop_assert!(matches!(group.block(&[chunk(1, &call)]), Err(InvalidReason::Other(_))));
    }
}

#[test]
fn snapshot_whose_balances_overflow_is_refused() {
    let rich = |n| Entry::Account {
        address: sender(n),
        nonce: 0,
        balance: U256::ONE << 255,
        code: Bytes::new(),
    };
    let refusal = |result: Result<(), InvalidReason>| result.unwrap_err().to_string();
    let mut loading = Loading::of(&[rich(2), rich(3)]);
    let calls = loading.calls();
    assert!(refusal(loading.block(&[chunk(1, &calls[0])])).contains("add up to more than 2^256 - 1"));

    let mut loading = Loading::of(&[vec![rich(2)], entries(), vec![rich(3)]].concat());
    let calls = loading.calls();
    loading.block(&[chunk(1, &calls[0])]).unwrap();
    let last = chunk(2, calls.last().unwrap());
    let gate = Gate::of(&loading.rules, &loading.state).unwrap();
    let admitted = gate.admit(&loading.state, &last).unwrap();
    assert_eq!(admitted.map(drop), loading.block(std::slice::from_ref(&last)));
    assert!(refusal(loading.block(&[last])).contains("add up to more than 2^256 - 1"));
}

#[test]
fn account_with_slots_but_without_code_gets_a_nonce_in_either_order() {
    let account = Entry::Account {
        address: sender(2),
        nonce: 0,
        balance: U256::ONE,
        code: Bytes::new(),
    };
    let slot = Entry::Slot {
        address: sender(2),
        slot: U256::ONE,
        value: U256::ONE,
    };
    for entries in [[account.clone(), slot.clone()], [slot, account]] {
        let state = Loading::of(&entries).finish();
        assert_eq!(state.account(&sender(2)).unwrap().unwrap().nonce, 1);
    }
}

fn account_with_code(address: Address, code: &[u8]) -> Entry {
    Entry::Account {
        address,
        nonce: 1,
        balance: U256::ZERO,
        code: Bytes::copy_from_slice(code),
    }
}

/// Returns a genesis whose seats are `sender(1)` to `sender(4)`.
fn genesis_with_seats() -> Genesis {
    let mut seats = Vec::from_iter((1..=4).map(|n| Seat {
        account: sender(n),
        weight: 1,
    }));
    seats.sort();
    Genesis {
        committee: Committee { seats, threshold: 50 },
        ..genesis(&[])
    }
}

#[test]
fn snapshot_gives_no_code_to_a_seat_or_an_administrator() {
    let mut genesis = genesis_with_seats();
    let grantees = Grantees::new([Grantee::Administrator(sender(5))]).unwrap();
    genesis.permissions.set(Permission::Deploy, grantees);
    let delegation = [&hex!("ef0100")[..], place(1).as_slice()].concat();
    for account in [sender(1), sender(5)] {
        for code in [&delegation[..], &[0]] {
            let mut loading = Loading::in_group(&[account_with_code(account, code)], genesis.clone());
            let reader = Reader::open(&loading.file[..], loading.hash).unwrap();
            let early = reader.check(&loading.genesis).unwrap_err().to_string();
            assert!(early.contains(&format!("code at account {account:#x}")), "{early}");
            let refusal = loading.block(&[chunk(1, &loading.calls()[0])]).unwrap_err();
            assert_eq!(refusal.to_string(), early);
        }
    }
}

#[test]
fn imported_nonce_silences_no_seat() {
    let account = |nonce| Entry::Account {
        address: sender(1),
        nonce,
        balance: U256::ZERO,
        code: Bytes::new(),
    };
    assert!(account(1 << 53).check().is_err());
    let mut chain = Chain::new();
    chain.state = Loading::in_group(&[account((1 << 53) - 1)], genesis_with_seats()).finish();
    assert_eq!(chain.code(1, CONSENSUS, super::system::observer(7)), 0);
}

#[test]
fn code_from_the_genesis_or_its_snapshot_does_not_act_as_a_later_administrator() {
    let code = forwarder(PERMISSION);
    let declared = AccountText {
        address: format!("{:#x}", sender(5)),
        code: Some(hex::encode_prefixed(&code)),
        ..AccountText::default()
    };
    let with_account = Genesis {
        accounts: vec![declared].try_into().unwrap(),
        ..genesis_with_seats()
    };
    for state in [
        MemoryState::new(&genesis_changes(&with_account, B256::ZERO)),
        Loading::in_group(&[account_with_code(sender(5), &code)], genesis_with_seats()).finish(),
    ] {
        let mut chain = Chain { state, ..Chain::new() };
        let deployed = chain.deploy(sender(7), &code);
        let administrators = format!("administrator/{:#x},administrator/{deployed:#x}", sender(5));
        chain.permit(Permission::Deploy, &administrators);
        let add = addAccountsCall::new(("deploy".into(), vec![sender(8)])).abi_encode();
        let (_, output, _) = chain.call(sender(8), sender(5), add.clone());
        assert!(
            String::from_utf8_lossy(&output).contains("came with the genesis"),
            "{output}"
        );
        assert_eq!(chain.call(sender(8), deployed, add).1[..], word(1));
    }
}
