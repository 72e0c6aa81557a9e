//! Recovery of a group that has permanently lost its quorum (ADR 0016), under any order of messages, restarts and returns: nodes that adopt
//! the recovery never fork, no node signs twice in one domain, and returning nodes follow.
//!
//! The cluster's invariants allow one chain, and a recovery can leave two honest ones. So this model is apart from it, and smaller: the real
//! core and vote log, blocks flagged as carrying the recovery, and instantly durable disks.
//! The node's own sync fetches blocks, and its own rules decide on adoption and import.

mod post;
mod sync;
mod world;

use std::collections::BTreeSet;

use alloy_primitives::B256;
use althing_consensus::pbft::PbftProtocol;
use althing_consensus::raft::RaftProtocol;
use althing_consensus::{Protocol, Record};

use sync::Refusal;
use world::{Event, World, carries};

/// Coverage counters, so that the test can assert that every case occurred.
#[derive(Default)]
struct Seen {
    votes_before: u64,
    lost_blocks: u64,
    early_returns: u64,
    went_on_without: u64,
    refusals: BTreeSet<Refusal>,
}

fn run(seed: u64, protocol: &'static dyn Protocol, overlooked: Option<Refusal>, seen: &mut Seen) {
    let mut world = World::new(seed, protocol);
    world.overlooked = overlooked;
    let count = world.peers.len();
    let (quorum, blocks) = (
        protocol.fault_model().quorum(world.old_sealers().len()),
        world.random.between(1, 4),
    );
    assert!(
        world.run_until(|world| (0..count).any(|node| world.head(node).height >= blocks)),
        "seed {seed}"
    );
    // The quorum is lost at a random point within a height.
    let moment = world.random.below(400);
    world.run_for(moment);
    let alive = 1 + world.random.index(quorum - 1);
    let mut order: Vec<usize> = (0..count).collect();
    for n in (1..count).rev() {
        order.swap(n, world.random.index(n + 1));
    }
    let (live, lost) = order.split_at(alive);
    for node in lost {
        world.kill(*node);
    }
    let highest = |world: &World| live.iter().map(|node| world.head(*node).height).max().unwrap();
    world.run_for(8_000);
    let height = highest(&world);
    assert!(
        live.iter().all(|node| world.head(*node).height == height),
        "seed {seed}: the live ones are equal"
    );
    let voted = |record: &Record| record.is_signed() && record.height() == height + 1;
    seen.votes_before += u64::from(live.iter().any(|node| world.peers[*node].log.iter().any(voted)));
    world.sign_recovery(live);
    let mut last = 0;
    for node in live {
        let at = world.random.below(20_000);
        last = last.max(at);
        world.after(at, Event::Install { node: *node });
        if world.random.per_mille(400) {
            let at = world.random.below(25_000);
            world.after(at, Event::Restart { node: *node });
        }
    }
    let is_early = world.random.per_mille(300);
    for node in lost {
        let at = if is_early {
            world.random.below(last + 1)
        } else {
            last + 1 + world.random.below(20_000)
        };
        world.after(at, Event::Return { node: *node });
        let later = at + world.random.below(20_000);
        world.after(later, Event::Install { node: *node });
    }
    // If a lost node has a block that the live nodes lack, all returning nodes need the recovery file, or they could fetch that block.
    // They also need it if they are a quorum, which would go on by itself. Otherwise they get it after their return.
    let before: BTreeSet<usize> = lost
        .iter()
        .copied()
        .filter(|node| world.head(*node).height > height)
        .collect();
    for node in lost {
        world.peers[*node].holds = !before.is_empty() || (!is_early && lost.len() >= quorum);
    }
    seen.lost_blocks += u64::from(!before.is_empty());
    seen.early_returns += u64::from(is_early);
    check(seed, &mut world, live, &before, is_early, seen);
    seen.refusals.extend(world.refusals.iter().map(|(_, refusal)| refusal));
}

/// Asserts that nodes that adopted the recovery agree, and that all nodes progress if the lost ones returned only after all had.
fn check(seed: u64, world: &mut World, live: &[usize], before: &BTreeSet<usize>, is_early: bool, seen: &mut Seen) {
    let recovery = world.recovery.clone().unwrap();
    let at = usize::try_from(recovery.height).unwrap();
    let goal = recovery.height + 3;
    let followers: Vec<usize> = (0..world.peers.len()).filter(|node| !before.contains(node)).collect();
    let reached =
        world.run_until(|world| world.now_ms > 60_000 && followers.iter().all(|node| world.head(*node).height >= goal));
    let took = |node: &usize| {
        world.peers[*node]
            .log
            .iter()
            .any(|record| matches!(record, Record::Recovered(_)))
    };
    let taken: Vec<usize> = live.iter().copied().filter(took).collect();
    let decided: BTreeSet<B256> = taken
        .iter()
        .filter_map(|node| Some(world.peers[*node].chain.get(at)?.hash))
        .collect();
    assert!(
        decided.len() <= 1,
        "seed {seed}: nodes that adopted the recovery forked"
    );
    for node in &taken {
        if let Some(stored) = world.peers[*node].chain.get(at) {
            assert!(
                carries(&stored.block),
                "seed {seed}: node {node} adopted the recovery and continued without it"
            );
        }
    }
    if is_early {
        let without = |node: &usize| {
            world.peers[*node]
                .chain
                .get(at)
                .is_some_and(|stored| !carries(&stored.block))
        };
        seen.went_on_without += u64::from(live.iter().any(without));
        return;
    }
    let heights: Vec<u64> = (0..world.peers.len()).map(|node| world.head(node).height).collect();
    assert!(
        reached,
        "seed {seed}: goes on from {} to {heights:?}, live {live:?}, ahead {before:?}",
        recovery.height
    );
    for height in 0..usize::try_from(goal).unwrap() {
        let hashes: BTreeSet<B256> = followers
            .iter()
            .map(|node| world.peers[*node].chain[height].hash)
            .collect();
        assert_eq!(hashes.len(), 1, "seed {seed}: a fork at {}", height + 1);
    }
    assert!(carries(&world.peers[live[0]].chain[at].block));
}

#[test]
fn recovery_resumes_group_without_fork_when_nodes_return() {
    let mut seen = Seen::default();
    for seed in 0..160 {
        run(seed, &PbftProtocol, None, &mut seen);
    }
    assert!(
        seen.votes_before > 20,
        "votes of the height were given before: {}",
        seen.votes_before
    );
    assert!(
        seen.lost_blocks > 2,
        "blocks that only lost sealers had: {}",
        seen.lost_blocks
    );
    assert!(
        seen.early_returns > 20,
        "returns before everybody had it: {}",
        seen.early_returns
    );
    assert!(
        seen.went_on_without > 2,
        "groups that went on without it: {}",
        seen.went_on_without
    );
    assert_eq!(
        seen.refusals.len(),
        3,
        "reasons for refused blocks: {:?}",
        seen.refusals
    );
}

#[test]
fn recovery_resumes_a_raft_group_without_fork() {
    let mut seen = Seen::default();
    (0..60).for_each(|seed| run(seed, &RaftProtocol, None, &mut seen));
    assert!(seen.votes_before > 0 && seen.early_returns > 5);
}

#[test]
#[should_panic(expected = "adopted the recovery and continued without it")]
fn import_without_the_adopted_recovery_is_caught() {
    for seed in 0..160 {
        run(
            seed,
            &PbftProtocol,
            Some(Refusal::WithoutRecovery),
            &mut Seen::default(),
        );
    }
}

/// All sealers return at block 2 of 6, with new vote logs or with all their votes.
#[test]
fn whole_group_signs_no_height_of_its_lost_branch_twice() {
    let protocols: [&'static dyn Protocol; 2] = [&PbftProtocol, &RaftProtocol];
    for (seed, protocol) in (0..4).flat_map(|seed| protocols.map(|protocol| (seed, protocol))) {
        let mut world = World::new(seed, protocol);
        let all: Vec<usize> = (0..world.peers.len()).collect();
        let reaches =
            |world: &mut World, height| world.run_until(|it| all.iter().all(|node| it.head(*node).height >= height));
        assert!(reaches(&mut world, 6));
        let lost = world.peers[0].chain[4].certificate.clone();
        all.iter().for_each(|node| world.kill(*node));
        world.run_for(1_000);
        for peer in &mut world.peers {
            peer.chain.truncate(2);
            if seed % 2 == 0 {
                peer.log.truncate(1);
            }
        }
        world.sign_recovery(&all);
        for &node in &all {
            world.peers[node].holds = true;
            let recovery = world.recovery.clone().unwrap();
            world.peers[node].log.push(Record::Recovered(Box::new(recovery)));
            world.start(node);
        }
        // Every message is compared with those of the lost branch as it is sent.
        assert!(reaches(&mut world, 8), "seed {seed}");
        let (suite, domains) = (world.crypto.suite.as_ref(), world.peers[0].domains);
        let verified = protocol.verify_certificate(&lost, suite, domains, &world.old_sealers());
        assert!(verified.is_err(), "a certificate of the lost branch counts");
    }
}

/// A recovery is signed and abandoned. Later a node with a new disk and no recovery file hears first from the holder of that branch.
fn holder_dials_first(seed: u64, overlooked: Option<Refusal>) {
    let mut world = World::new(seed, &PbftProtocol);
    world.overlooked = overlooked;
    let (holder, fresh, others) = (0, 1, 1..world.peers.len());
    assert!(world.run_until(|world| world.head(holder).height >= 2));
    others.clone().for_each(|node| world.kill(node));
    world.run_for(1_000);
    // One node builds on the document, while the others return and go on without it.
    let height = world.head(holder).height;
    world.sign_recovery(&[holder]);
    world.after(0, Event::Install { node: holder });
    assert!(world.run_until(|world| world.head(holder).height > height + 3));
    world.kill(holder);
    others.clone().for_each(|node| world.start(node));
    assert!(world.run_until(|world| others.clone().all(|node| world.head(node).height > height + 1)));

    others.clone().for_each(|node| world.kill(node));
    world.peers[fresh].chain.clear();
    world.peers[fresh].log = vec![Record::Abstain { through: u64::MAX }];
    world.start(holder);
    world.start(fresh);
    world.run_for(10_000);
    assert!(
        world.head(fresh).height <= height,
        "seed {seed}: follows the abandoned branch"
    );
    assert_eq!(world.head(fresh).height, height, "seed {seed}: takes the common blocks");
    assert!(world.refusals.contains(&(fresh, Refusal::NotInstalled)), "seed {seed}");
    // The holder stays connected and announces the greater height, which must not keep sync from the group's branch.
    world.start(2);
    assert!(world.head(holder).height > world.head(2).height, "seed {seed}");
    assert!(
        world.run_until(|world| world.head(fresh).hash == world.head(2).hash),
        "seed {seed}"
    );
}

#[test]
fn new_disk_does_not_follow_an_abandoned_recovery() {
    (0..8).for_each(|seed| holder_dials_first(seed, None));
}

#[test]
#[should_panic(expected = "follows the abandoned branch")]
fn import_of_a_recovery_that_is_not_installed_is_caught() {
    holder_dials_first(0, Some(Refusal::NotInstalled));
}
