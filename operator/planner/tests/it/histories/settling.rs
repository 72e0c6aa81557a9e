//! After the last edit: everybody comes back, and what a majority declares is so in the end.

use std::collections::BTreeMap;

use althing_governance::{BlockTime, Change, GovernanceRefusal, Proposal, Subject, Value, WAIT_MS_MAX};
use althing_planner::governance::Stage;
use proptest::prelude::*;

use super::agency::{intent, only, vote_of};
use super::world::World;
use super::{Checked, Freshness, NODES, subjects};

/// More than the entries of all manifests, each of which makes at most a withdrawal, a vote and the steps of a role.
const ROUNDS: u64 = 60;
/// Rounds without anything new, one of them long enough for what waits to give way, after which nothing new comes.
const QUIET_ROUNDS: u32 = 9;

/// A change that agencies above the threshold declare, each of them willing.
struct Expected {
    subject: Subject,
    change: Change,
    who: Vec<usize>,
}

impl World {
    /// The next changes that are declared by agencies with a combined weight above the threshold.
    fn expected(&self) -> Vec<Expected> {
        let mut by_request = BTreeMap::<_, Expected>::new();
        for (who, agency) in self.agencies.iter().enumerate() {
            for entry in &agency.manifest {
                let subject = entry.request.subject();
                let intent = intent(entry, &self.passed, &self.chain);
                let is_next = intent.0 == self.chain.next_number(&subject);
                let is_willing = agency.seat.approves || !agency.needs_person(entry);
                if !is_next || !is_willing || self.chain.target_value(&subject) == entry.request.to() {
                    continue;
                }
                let change = Change {
                    request: entry.request.clone(),
                    number: intent.0,
                    force: entry.force,
                };
                let expected = by_request.entry((subject.clone(), intent)).or_insert(Expected {
                    subject,
                    change,
                    who: vec![],
                });
                expected.who.push(who);
            }
        }
        let weight = |who: &usize| self.agencies[*who].seat.weight;
        let all = by_request.into_values();
        all.filter(|expected| self.is_enough(expected.who.iter().map(weight)))
            .collect()
    }

    /// The manifests stay as they are, and everybody is there: soon nothing happens any more, and what a majority wants is so.
    pub(super) fn settle(&mut self) -> Checked {
        for agency in &mut self.agencies {
            agency.freshness = Freshness::Newest;
        }
        self.chain = self.newest().governance;
        let mut expected = self.expected();
        let mut rounds = 0;
        let mut quiet = 0;
        while quiet < QUIET_ROUNDS {
            rounds += 1;
            prop_assert!(
                rounds <= ROUNDS,
                "no end: {:?}",
                self.agencies
                    .iter()
                    .map(|agency| agency.transactions(&self.passed))
                    .collect::<Vec<_>>()
            );
            let before = self.governance_state();
            let ms = if rounds % 4 == 0 { WAIT_MS_MAX + 1 } else { 1_000 };
            let made = self.block(0, ms)?;
            self.prove(1..=NODES)?;
            let approved = self.cast_manual_votes()?;
            quiet = if made + approved == 0 && self.governance_state() == before {
                quiet + 1
            } else {
                0
            };
            if rounds == 1 {
                // Until everybody has acted on the last manifest, a change may pass that was wanted before.
                let rival = |expected: &Expected| {
                    let passed = self.passed.get(&(expected.subject.clone(), expected.change.number));
                    passed.is_some_and(|passed| passed.0 != expected.change.request.to())
                };
                expected.retain(|expected| !rival(expected));
            }
        }
        self.refresh_views();
        for expected in &expected {
            self.is_not_lost(expected)?;
        }
        self.nothing_waits_for_a_transaction()
    }

    /// People vote for what their manifests declare, where that needs them and they want it; how many votes the chain took.
    fn cast_manual_votes(&mut self) -> Checked<usize> {
        let mut taken = 0;
        for who in 0..self.agencies.len() {
            let agency = &self.agencies[who];
            if !agency.seat.approves {
                continue;
            }
            let view = self.newest();
            let account = agency.account;
            let mine = agency.manifest.iter().filter(|entry| {
                let subject = entry.request.subject();
                let has_voted =
                    vote_of(&view.governance, &subject, &account) == Some((entry.request.to(), entry.force));
                let number = intent(entry, &self.passed, &view.governance).0;
                agency.needs_person(entry) && number == view.governance.next_number(&subject) && !has_voted
            });
            let words: Vec<_> = mine.map(|entry| (entry.request.clone(), entry.force)).collect();
            for proposal in self.votable(who) {
                let change = only(&proposal);
                if words.contains(&(change.request.clone(), change.force)) {
                    taken += usize::from(self.by_hand(who, proposal)?);
                }
            }
        }
        Ok(taken)
    }

    /// It passed with its number, or the chain refuses it and its agencies say so.
    fn is_not_lost(&self, expected: &Expected) -> Checked {
        let Expected { subject, change, who } = expected;
        let passed = self.passed.get(&(subject.clone(), change.number));
        if passed.is_some_and(|passed| passed.0 == change.request.to()) {
            return Ok(());
        }
        let change = Change {
            number: self.chain.next_number(subject),
            ..change.clone()
        };
        let refusal = self.chain.clone().vote(
            self.now,
            self.agencies[who[0]].account,
            &Proposal::single(change.clone()),
            self.now.height,
        );
        prop_assert!(
            matches!(
                refusal,
                Err(GovernanceRefusal::LastSealer | GovernanceRefusal::Config { .. })
            ),
            "lost: {change:?}, {passed:?} instead: {refusal:?}"
        );
        let name = match subject {
            Subject::Config(key) => key.clone(),
            Subject::Node(node) => node.to_string(),
            other => format!("{other:?}"),
        };
        for agency in who.iter().map(|who| &self.agencies[*who]) {
            let is_asked = agency.entry(subject).is_some_and(|entry| agency.needs_person(entry));
            // Given before the chain would have refused it; it counts again when others can vote too.
            let has_voted = vote_of(&self.chain, subject, &agency.account) == Some((change.request.to(), change.force));
            let changes = agency.vote_plan().changes;
            let is_shown = changes
                .iter()
                .any(|listed| listed.subject == name && listed.stage == Stage::Refused);
            prop_assert!(
                is_asked || has_voted || is_shown || passed.is_some(),
                "{change:?}: {changes:?}"
            );
        }
        Ok(())
    }

    /// Checks that every approved and declared change still pending is blocked by something that no agency can provide.
    fn nothing_waits_for_a_transaction(&self) -> Checked {
        let next = BlockTime {
            height: self.now.height + 1,
            ..self.now
        };
        for pending in self.chain.pending(next) {
            let subject = Subject::Node(pending.node);
            let entries = self.agencies.iter().filter_map(|agency| agency.entry(&subject));
            let is_declared = entries.clone().any(|entry| {
                entry.number < self.chain.next_number(&subject) && entry.request.to() == Value::Role(pending.to)
            });
            prop_assert!(!is_declared || pending.blocked_by.is_some(), "{pending:?}");
        }
        Ok(())
    }

    /// All that transactions can change.
    fn governance_state(&self) -> String {
        let pending = self.chain.pending(self.now);
        let pending: Vec<_> = pending.iter().map(|found| (found.id, found.is_deferred)).collect();
        let votes: Vec<_> = self.chain.proposals().collect();
        let members = self.chain.members();
        let values: Vec<_> = subjects()
            .iter()
            .map(|subject| self.chain.target_value(subject))
            .collect();
        format!("{pending:?} {votes:?} {members:?} {values:?}")
    }
}
