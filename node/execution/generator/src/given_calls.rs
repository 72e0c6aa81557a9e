//! Checks calls whose input comes from elsewhere, such as the fuzzer's corpus for the decoders of system contracts.

use std::cell::RefCell;

use alloy_primitives::U512;
use althing_types::genesis::{Committee, Cryptography, GenesisSnapshot, Seat};
use althing_types::{Address, B256, Bytes};

use crate::check::context::Context;
use crate::check::{read_back, transaction};
use crate::choices::Choices;
use crate::draw::genesis::default_genesis;
use crate::draw::scope::{Focus, Scope};
use crate::draw::snapshot::Snapshot;
use crate::draw::transaction::{Action, Sender};
use crate::failure::Failure;
use crate::group::Group;

/// The sender of all calls, which has the only seat of the committee.
const SENDER: Address = Address::repeat_byte(0xaa);

/// Executes and commits each call, given as an address and an input, in a block of its own. The group has the privacy
/// contracts, and its genesis names the genesis snapshot with the hash `snapshot`.
///
/// # Errors
///
/// Fails if a call breaks one of the rules for a single transaction.
pub fn check_calls(snapshot: Option<B256>, calls: impl IntoIterator<Item = (Address, Bytes)>) -> Result<(), Failure> {
    let scope = Scope::new(Focus::Everything, Cryptography::Standard);
    let mut genesis = default_genesis(&scope, 1);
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
        source_stopped: false,
    });
    // Nothing is known about the entries of the snapshot.
    let snapshot = snapshot.map(|hash| Snapshot {
        hash,
        chunks: Vec::new(),
        coins: U512::MAX,
        is_consistent: false,
    });
    let mut group = Group::new(&genesis, &scope.keys.suite)?;
    let counts = RefCell::default();
    for (random_id, (to, input)) in (1..).zip(calls) {
        let context = Context {
            group: &group,
            block: group.next_block(1_000),
            snapshot: snapshot.as_ref(),
            counts: &counts,
        };
        let sender = Sender {
            scope: &scope,
            state: &group.state,
            block: &context.block,
            random_id,
        };
        // Without any bytes to draw from, the transaction has no deliberate mistake.
        let drawn = sender.fisco(&mut Choices::new(&[]), SENDER, &Action::call(to, &input));
        let Some(executed) = transaction::execute(&context, &group.state, &drawn)? else {
            continue;
        };
        let mut after = group.state.clone();
        after.apply(&executed.changes);
        read_back::check(&context, &after, &drawn.recovered.transaction, &executed)?;
        let block = context.block;
        group.commit(&block, &[drawn.recovered], &executed)?;
    }
    Ok(())
}
