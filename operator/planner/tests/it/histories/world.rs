//! The agencies and their chain, and what must hold whenever it changes.

use std::collections::BTreeMap;

use althing_governance::{BlockTime, Change, Governance, Proof, Proposal, SEEN_MS, Subject};
use althing_planner::governance::{Call, ChainView, Entry, Voter, votable};
use althing_planner::name::AgencyName;
use althing_types::genesis::{Committee, Genesis, Seat};
use althing_types::{Address, B256, GroupId, SealerSet};
use proptest::prelude::*;
use proptest::test_runner::TestCaseError;

use super::agency::{Agency, Passed, only, subject_of, vote_of, with_directory};
use super::{Checked, DeclaredValue, Freshness, History, SeatConfig, Step, node, subjects};

/// Sealers are the first of the nodes.
const SEALERS: u8 = 4;

pub(super) struct World {
    pub(super) agencies: Vec<Agency>,
    pub(super) chain: Governance,
    pub(super) now: BlockTime,
    pub(super) passed: Passed,
    /// The votes that the chain took, each with its agency, the height that it named and the time of its block.
    taken: Vec<(usize, Call, u64, u64)>,
}

impl World {
    pub(super) fn new(history: &History) -> Self {
        let accounts = (1_u8..).map(Address::repeat_byte);
        let seats = accounts.zip(&history.agencies);
        let committee = Committee {
            seats: seats
                .clone()
                .map(|(account, seat)| Seat {
                    account,
                    weight: seat.weight,
                })
                .collect(),
            threshold: history.threshold,
        };
        let chain = Governance::new(&genesis(committee), B256::repeat_byte(9));
        let now = BlockTime {
            height: 1_000,
            unix_ms: 1_000_000_000,
        };
        let agency = |(account, seat): (Address, &SeatConfig)| Agency {
            seat: *seat,
            account,
            voter: Voter {
                agency: AgencyName::new(format!("agency-{}", account[0])).unwrap(),
                account,
                follows_manifests: !seat.is_manual,
            },
            manifest: vec![],
            commits: vec![vec![]],
            freshness: Freshness::Newest,
            seen: ChainView {
                hash: B256::ZERO,
                now,
                governance: chain.clone(),
            },
            voted: BTreeMap::new(),
            intents: BTreeMap::new(),
        };
        Self {
            agencies: seats.map(agency).collect(),
            chain,
            now,
            passed: BTreeMap::new(),
            taken: vec![],
        }
    }

    pub(super) fn step(&mut self, step: &Step) -> Checked {
        self.refresh_views();
        let count = self.agencies.len();
        match step {
            Step::Edit {
                who,
                want,
                ahead,
                force,
            } => {
                let all = self.agencies.iter_mut().enumerate();
                for (_, agency) in all.filter(|(index, _)| who.contains(index)) {
                    let request = want.request();
                    let number = agency.seen.governance.next_number(&request.subject());
                    let mut manifest = agency.manifest.clone();
                    manifest.retain(|entry| entry.request.subject() != request.subject());
                    manifest.push(Entry {
                        field: format!("{want:?}"),
                        number: number.saturating_add_signed(*ahead).max(1),
                        force: *force && matches!(want, DeclaredValue::Role(..)),
                        request,
                        list: None,
                    });
                    agency.commit(manifest);
                }
            }
            Step::Revert { who, commits } => {
                let agency = &mut self.agencies[who % count];
                let before = agency.commits[agency.commits.len().saturating_sub(*commits)].clone();
                agency.commit(before);
            }
            Step::Prune { who, want } => {
                let agency = &mut self.agencies[who % count];
                let subject = want.request().subject();
                let kept = agency
                    .manifest
                    .iter()
                    .filter(|entry| entry.request.subject() != subject);
                agency.commit(kept.cloned().collect());
            }
            Step::PruneAll { who } => self.agencies[who % count].commit(vec![]),
            Step::Turn { who, freshness } => self.agencies[who % count].freshness = *freshness,
            Step::Person { who, choice } => {
                let who = who % count;
                let open = self.votable(who);
                if let Some(open) = open.get(choice % open.len().max(1)) {
                    self.by_hand(who, open.clone())?;
                }
            }
            Step::Late => self.replay_votes()?,
            Step::Prove(nodes) => self.prove(nodes.iter().copied())?,
            Step::Block { first, ms } => drop(self.block(*first, *ms)?),
        }
        Ok(())
    }

    /// Returns the proposals that a person at an agency can vote for on the newest block.
    pub(super) fn votable(&self, who: usize) -> Vec<Proposal> {
        let entries = &self.agencies[who].manifest;
        let all = with_directory(|directory| votable(&self.newest().governance, entries, &[], directory));
        all.into_iter().map(|it| it.proposal).collect()
    }

    /// A person votes, on the newest block and in the next one; whether the chain takes it.
    pub(super) fn by_hand(&mut self, who: usize, proposal: Proposal) -> Checked<bool> {
        let seen = self.now.height;
        self.now.height += 1;
        self.call(who, &Call::Vote(proposal), seen)
    }

    /// A leader replays a signed copy of every vote: none may count a second time.
    fn replay_votes(&self) -> Checked {
        // The contract refuses a call that is older than this before it looks at the vote.
        let unexpired = self
            .taken
            .iter()
            .filter(|(.., unix_ms)| self.now.unix_ms - unix_ms <= SEEN_MS);
        for (who, vote, seen, _) in unexpired {
            let taken = vote.simulate(&mut self.chain.clone(), self.now, self.agencies[*who].account, *seen);
            prop_assert!(taken.is_err(), "agency {who} votes a second time: {vote:?}");
        }
        Ok(())
    }

    pub(super) fn newest(&self) -> ChainView {
        ChainView {
            hash: B256::ZERO,
            now: self.now,
            governance: self.chain.clone().as_of(self.now),
        }
    }

    /// Gives the newest block to every agency with an up-to-date view.
    pub(super) fn refresh_views(&mut self) {
        let newest = self.newest();
        for agency in self
            .agencies
            .iter_mut()
            .filter(|agency| agency.freshness == Freshness::Newest)
        {
            agency.seen = newest.clone();
        }
    }

    /// One block with what everybody does; how much that is.
    pub(super) fn block(&mut self, first: usize, ms: u64) -> Checked<usize> {
        self.refresh_views();
        let count = self.agencies.len();
        let turns = (first..first + count).map(|who| who % count);
        let turns = turns.filter(|who| self.agencies[*who].freshness != Freshness::Away);
        let turns = turns.map(|who| Ok((who, self.agencies[who].transactions(&self.passed)?)));
        let turns = turns.collect::<Checked<Vec<_>>>()?;
        // Before the block, as everybody who sends a transaction sees it.
        let passed = self.passed.clone();
        self.now.height += 1;
        self.now.unix_ms += ms;
        let mut made = 0;
        for (who, transactions) in turns {
            let mut refused = vec![];
            for transaction in &transactions {
                made += 1;
                let subject = match &transaction.call {
                    Call::Vote(proposal) => only(proposal).request.subject(),
                    Call::Withdraw { id, .. } => subject_of(&self.agencies[who].seen.governance, id),
                    Call::WithdrawAll | Call::Advance(_) | Call::RequestLease { .. } | Call::ReturnLease { .. } => {
                        Subject::Threshold
                    }
                };
                if !self.call(who, &transaction.call, transaction.chain.height)? {
                    refused.push(subject);
                }
            }
            let agency = &mut self.agencies[who];
            if agency.freshness == Freshness::Newest {
                agency.has_acted(&refused, &passed);
            }
        }
        Ok(made)
    }

    /// Whether the chain takes it.
    pub(super) fn call(&mut self, who: usize, what: &Call, seen: u64) -> Checked<bool> {
        let before = self.newest().governance;
        let account = self.agencies[who].account;
        let is_taken = what.simulate(&mut self.chain, self.now, account, seen).is_ok();
        if let (Call::Withdraw { id, voted_in }, true) = (what, is_taken) {
            let vote = before.vote_of(id, &account).map(|at| at.height);
            prop_assert_eq!(vote, Some(*voted_in), "a vote that was not seen is taken back");
        }
        let change = match what {
            Call::Vote(proposal) if is_taken => {
                let change = only(proposal);
                self.taken.push((who, what.clone(), seen, self.now.unix_ms));
                let intent = (change.number, change.request.to(), change.force);
                // A manual vote, or one cast on a stale view, overrides the earlier intent.
                self.agencies[who].intents.remove(&change.request.subject());
                self.agencies[who].voted.insert(change.request.subject(), intent);
                Some(change)
            }
            _ => None,
        };
        self.check(&before, change.map(|change| (account, change)))?;
        Ok(is_taken)
    }

    pub(super) fn prove(&mut self, nodes: impl IntoIterator<Item = u8>) -> Checked {
        let before = self.newest().governance;
        for number in nodes {
            let proof = Proof {
                node: node(number),
                height: self.now.height - 1,
                unix_ms: self.now.unix_ms,
                version: 1,
                extensions: althing_types::extension::Extensions::NONE,
            };
            // The chain refuses proofs from nodes outside the group.
            drop(self.chain.alive(self.now, &proof));
        }
        self.check(&before, None)
    }

    /// Checks that a decided value changes only through a vote, with its number raised by one and its supporters above the threshold.
    pub(super) fn check(&mut self, before: &Governance, vote: Option<(Address, &Change)>) -> Checked {
        let after = self.newest().governance;
        for subject in subjects() {
            let number = before.next_number(&subject);
            let next = after.next_number(&subject);
            if number == next {
                prop_assert_eq!(before.target_value(&subject), after.target_value(&subject));
                continue;
            }
            let vote = vote.filter(|(_, change)| change.request.subject() == subject);
            let (voter, change) = vote.ok_or_else(|| TestCaseError::fail(format!("{subject:?} moved by itself")))?;
            let intent = (number, change.request.to(), change.force);
            prop_assert_eq!((change.number, next), (number, number + 1));
            prop_assert_eq!(&after.target_value(&subject), &intent.1);
            let agrees = |agency: &&Agency| {
                let vote = vote_of(before, &subject, &agency.account);
                agency.account == voter || vote == Some((intent.1.clone(), intent.2))
            };
            let agreed: Vec<_> = self.agencies.iter().filter(agrees).collect();
            for agency in &agreed {
                let voter = &agency.voter.agency;
                prop_assert_eq!(agency.voted.get(&subject), Some(&intent), "{} did not vote so", voter);
                let intents = agency.intents.get(&subject).filter(|intents| intents.0 == number);
                prop_assert!(
                    intents.is_none_or(|intents| *intents == intent),
                    "{voter} means {intents:?}, not {intent:?}"
                );
            }
            prop_assert!(self.is_enough(agreed.iter().map(|agency| agency.seat.weight)));
            let other = self.passed.insert((subject, number), (intent.1, intent.2));
            prop_assert_eq!(other, None, "once a number");
        }
        Ok(())
    }

    pub(super) fn is_enough(&self, weights: impl Iterator<Item = u32>) -> bool {
        let all: u32 = self.agencies.iter().map(|agency| agency.seat.weight).sum();
        weights.sum::<u32>() * 100 > self.chain.threshold() * all
    }
}

fn genesis(committee: Committee) -> Genesis {
    let sealers = SealerSet::new((1..=SEALERS).map(node).collect());
    let plain = Genesis::with_defaults(20_260, GroupId::try_from(1).unwrap(), sealers).unwrap();
    Genesis { committee, ..plain }
}
