//! Scripted runs for behaviour that the invariants do not describe.

use alloy_primitives::{Address, B256, U256};
use althing_bridge_types::{Cause, Side};

use super::chain::signed;
use super::world::{DEPTH, Distortion, TURN_MS, World, toggle_sealer};
use crate::OnChain;
use crate::abi::Hook;
use crate::agent::signature_pool::{self, SPARE_ENTRIES, UNKNOWN_MAX};

/// Runs all agents for as long as a transfer takes, with time for each to have its turn.
fn run(world: &mut World) {
    for _ in 0..20 {
        world.mine(Side::Foreign, |_, _| ());
        world.now_ms += TURN_MS / 3;
        for agent in 0..world.agents.len() {
            world.look(agent);
        }
    }
}

fn funded() -> World {
    let mut world = World::new(3);
    world.transfer(Side::Foreign, 1000);
    run(&mut world);
    world
}

#[test]
fn nothing_is_signed_once_a_paid_transfer_is_taken_back() {
    for (side, is_restarted) in Side::BOTH.into_iter().flat_map(|side| [(side, false), (side, true)]) {
        let mut world = funded();
        let kept = world.chains[side].len();
        world.transfer(side, 5);
        run(&mut world);
        world.chains[side].truncate(kept);
        world.final_height = world.final_height.min(world.chains.foreign.len() - 1);
        world.has_lost_blocks = true;
        if is_restarted {
            (0..3).for_each(|agent| world.restart(agent));
        }
        // Another message with the same nonce.
        world.transfer(side, 77);
        let before = world.signatures.clone();
        run(&mut world);
        world.now_ms += world.config.timing.patience_ms;
        for agent in 0..3 {
            assert!(world.look(agent).problem(Cause::Unreconciled).is_some());
        }
        assert_eq!(world.signatures, before);
    }
}

#[test]
fn bridge_is_paused_while_one_agency_can_fork_the_group() {
    let mut world = funded();
    let paused = |world: &World| Side::BOTH.map(|side| world.head(side).settings.paused);
    world.mine(Side::Home, |block, _| toggle_sealer(block));
    world.transfer(Side::Home, 5);
    run(&mut world);
    let status = world.look(0);
    assert!(
        status
            .problem(Cause::UnsafeGroup)
            .unwrap()
            .message
            .starts_with("agency-0 alone")
    );
    assert_eq!((paused(&world), world.under_way(Side::Home).count()), ([true; 2], 1));
    world.mine(Side::Home, |block, _| toggle_sealer(block));
    run(&mut world);
    assert_eq!(paused(&world), [true; 2], "only the owners resume");
    assert!(
        world
            .look(0)
            .problem(Cause::SettingsDiffer)
            .unwrap()
            .remedy
            .contains("propose resume")
    );
    world.resume();
    run(&mut world);
    assert_eq!((paused(&world), world.under_way(Side::Home).count()), ([false; 2], 0));
}

#[test]
fn bridge_is_paused_while_one_agency_decides_votes() {
    let mut world = funded();
    for (weight, is_paused) in [(2, false), (3, true)] {
        world.mine(Side::Home, |block, _| {
            block
                .group
                .as_mut()
                .unwrap()
                .seats
                .insert(Address::repeat_byte(1), weight);
        });
        run(&mut world);
        assert_eq!(Side::BOTH.map(|side| world.head(side).settings.paused), [is_paused; 2]);
        let problem = world.look(0).problem(Cause::UnsafeGroup).cloned();
        assert_eq!(
            problem.is_some_and(|it| it.message.starts_with("agency-1 alone can decide")),
            is_paused
        );
    }
}

#[test]
fn no_deposit_is_signed_if_the_two_sides_describe_the_token_differently() {
    let terms: [fn(&mut OnChain); 2] = [|it| it.token.symbol = "USD".to_owned(), |it| it.token.decimals = 3];
    for change in terms {
        let mut world = World::new(3);
        world.mine(Side::Home, |block, _| change(&mut block.settings));
        world.transfer(Side::Foreign, 5);
        run(&mut world);
        assert!(world.look(0).problem(Cause::WrongContracts).is_some() && world.signatures.is_empty());
    }
}

#[test]
fn agents_sign_no_change_of_the_settings() {
    let mut world = World::new(3);
    world.config.settings.limits.daily += U256::ONE;
    run(&mut world);
    let status = world.look(0);
    assert!(status.obstacle().is_none());
    assert!(
        status
            .problem(Cause::SettingsDiffer)
            .unwrap()
            .remedy
            .contains("propose change")
    );
    assert!(Side::BOTH.iter().all(|side| world.head(*side).nonces.is_empty()));
}

#[test]
fn pause_needs_a_threshold_of_agents_and_the_others_do_not_undo_it() {
    let mut world = World::new(5);
    for count in [2, 3] {
        for _ in 0..10 {
            world.now_ms += TURN_MS / 3;
            for agent in 0..5 {
                world.config.settings.paused = agent < count;
                world.look(agent);
            }
        }
        assert_eq!(Side::BOTH.map(|side| world.head(side).settings.paused), [count == 3; 2]);
    }
    // The signatures for that pause do not count for the next.
    world.resume();
    world.config.settings.paused = true;
    for _ in 0..10 {
        world.now_ms += TURN_MS / 3;
        world.look(0);
    }
    assert!(!world.is_paused());
}

#[test]
fn signer_of_entries_that_no_honest_agent_makes_is_muted_and_named() {
    let entry = |kind, epoch| Hook::Entry {
        kind,
        epoch,
        ..Hook::Entry::default()
    };
    for (entry, count, words) in [
        (entry(3, 0), 1, "unknown kind"),
        (entry(0, 1), 1, "epoch that has not begun"),
        (entry(signature_pool::PAUSE, 0), 1, "invalid signature"),
        (entry(0, 0), SPARE_ENTRIES + 2, "far more entries"),
    ] {
        let mut world = World::new(3);
        let junk = world.agents[2].key.address();
        world.agents[2].is_honest = false;
        world.mine(Side::Home, |block, _| {
            block.entries.extend((0..count).map(|_| signed(junk, &entry)))
        });
        let named = world.look(0).problem(Cause::FalseSignature).unwrap().message.clone();
        assert!(named.starts_with("agency-c") && named.contains(words), "{named}");
        assert!(
            !world.agents[0]
                .core
                .signature_pool
                .senders(Address::ZERO)
                .contains(&junk)
        );
    }
}

#[test]
fn refunded_deposit_is_not_delivered_when_the_group_loses_its_cancellation() {
    let mut world = funded();
    let kept = world.chains.home.len();
    world.transfer(Side::Foreign, 5);
    let deposit = *world.under_way(Side::Foreign).next().unwrap();
    world.refund(deposit);
    world.chains.home.truncate(kept);
    // The cancellation of a transfer that does not exist is no reason to stop either.
    world.mine(Side::Home, |block, _| block.record_arrival(B256::ZERO, true));
    run(&mut world);
    world.now_ms += world.config.timing.patience_ms;
    assert_eq!(world.look(0).problems, []);
    assert_eq!(world.head(Side::Home).held, U256::from(1000));
}

#[test]
fn one_refused_simulation_does_not_put_a_transfer_behind_dust() {
    let mut world = funded();
    world.config.paid_deliveries_per_day = 2;
    world.transfer(Side::Home, 300);
    let too_much_gas = 16_000_000;
    for _ in 0..8 {
        world.now_ms += TURN_MS / 3;
        for agent in 0..3 {
            world.read(agent, Side::Home, Distortion::default());
            world.step(agent, too_much_gas, false);
        }
    }
    (0..40).for_each(|_| world.transfer(Side::Home, 1));
    for _ in 0..3 {
        run(&mut world);
        world.now_ms += 24 * 3_600_000;
    }
    let waiting: Vec<_> = world.under_way(Side::Home).map(|it| it.amount).collect();
    assert!(
        !waiting.is_empty() && !waiting.contains(&U256::from(300)),
        "{waiting:?}"
    );
}

#[test]
fn agents_pay_for_no_more_than_their_budget_and_the_largest_transfers_first() {
    let mut world = funded();
    world.config.paid_deliveries_per_day = 2;
    for amount in [1; 20].into_iter().chain([300]) {
        world.transfer(Side::Home, amount);
    }
    run(&mut world);
    let waiting: Vec<_> = world.under_way(Side::Home).map(|it| it.amount).collect();
    assert!(
        (15..20).contains(&waiting.len()) && !waiting.contains(&U256::from(300)),
        "{waiting:?}"
    );
    let status = world.look(0);
    assert!(
        status
            .problem(Cause::Undeliverable)
            .unwrap()
            .message
            .contains("2 paid deliveries")
    );
    assert!(status.transfers[0].delivery.is_some(), "users can still deliver");
}

#[test]
fn agent_that_lags_behind_a_flood_reads_its_signatures_again() {
    let mut world = World::new(3);
    let count = UNKNOWN_MAX + 10;
    world.mine(Side::Foreign, |block, deployment| {
        (0..count).for_each(|_| block.depart(deployment, Side::Foreign, U256::ONE));
    });
    (0..DEPTH).for_each(|_| world.mine(Side::Foreign, |_, _| ()));
    world.look(0);
    let lagging = Distortion {
        lag: DEPTH + 1,
        ..Distortion::default()
    };
    world.read(1, Side::Foreign, lagging);
    world.read(1, Side::Home, Distortion::default());
    world.step(1, 1, true);
    for _ in 0..2 {
        world.read(1, Side::Foreign, Distortion::default());
        world.step(1, 1, true);
    }
    let last = world.head(Side::Foreign).sent[count - 1];
    let signer = world.agents[0].key.address();
    assert_eq!(
        world.agents[1]
            .core
            .signature_pool
            .signatures(
                Side::Foreign,
                &last,
                &OnChain {
                    validators: vec![signer],
                    ..OnChain::default()
                }
            )
            .len(),
        1
    );
}

#[test]
fn junk_of_a_validator_is_bounded_and_that_of_others_dropped() {
    let mut world = World::new(3);
    let junk = world.agents[2].key.address();
    let stranger = Address::repeat_byte(5);
    let entry = |nonce| Hook::Entry {
        kind: signature_pool::kind(Side::Foreign),
        nonce,
        ..Hook::Entry::default()
    };
    let entries = (0..3000).flat_map(|it| [junk, stranger].map(|signer| signed(signer, &entry(it))));
    world.mine(Side::Home, |block, _| block.entries.extend(entries));
    world.look(0);
    assert_eq!(world.agents[0].core.signature_pool.unknown().count(), UNKNOWN_MAX);
    assert!(!world.agents[0].core.signature_pool.senders(stranger).contains(&junk));
    world.now_ms += world.config.timing.patience_ms;
    let problems = world.look(0).problems;
    assert!(matches!(&problems[..], [it] if it.cause == Cause::FalseSignature && it.message.starts_with("agency-c")));
}
