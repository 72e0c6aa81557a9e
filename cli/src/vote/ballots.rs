//! The changes open to a vote in a namespace, and the eligible agencies.

use std::time::{Duration, Instant};

use althing_operator::governance::{ChainView, Names, OpenChange, entries, open, value_text};
use althing_operator::name::{AgencyName, GroupName};
use althing_operator::transaction::ChainTarget;
use althing_types::Address;
use anyhow::{Context, bail, ensure};

use super::table::Row;
use super::{NamespaceIndex, VoteArgs, VoteBackend};
use crate::output;

/// How long a vote may take to be seen on the chain.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The pause between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(300);
/// The fewest letters that name a change.
const ID_LETTERS_MIN: usize = 6;

/// Everything that can be voted on in one group.
pub(super) struct GroupBallots {
    pub group: GroupName,
    pub chain: ChainTarget,
    pub view: ChainView,
    open: Vec<OpenChange>,
}

/// A namespace with its ballots.
pub(super) struct NamespaceBallots {
    pub index: NamespaceIndex,
    pub groups: Vec<GroupBallots>,
}

impl NamespaceBallots {
    pub(super) async fn fetch(backend: &impl VoteBackend, index: NamespaceIndex) -> anyhow::Result<Self> {
        let mut all = Self { index, groups: vec![] };
        for (group, view) in backend.fetch_chains().await? {
            let agreed = all.index.agreed.get(&group);
            let (mut declared, lacking) = entries(agreed, &all.index.nodes, &all.index.accounts);
            let asks = all.index.asks.get(&group).into_iter().flatten();
            declared.extend(asks.map(|ask| ask.entry.clone()));
            for why in lacking {
                output::line_to_stderr(&format!("althing: group {group}: {why}"));
            }
            all.groups.push(GroupBallots {
                chain: ChainTarget::of(&backend.genesis(&group).await?, &view),
                open: open(&view, &declared),
                group,
                view,
            });
        }
        Ok(all)
    }

    pub(super) fn rows(&self) -> impl Iterator<Item = Row> {
        let groups = self.groups.iter();
        groups.flat_map(|ballots| ballots.open.iter().map(|open| self.row(ballots, open)))
    }

    fn row(&self, ballots: &GroupBallots, open: &OpenChange) -> Row {
        let governance = &ballots.view.governance;
        let (subject, to) = (open.ballot.request.subject(), open.ballot.request.to());
        let seats = governance.seats().keys();
        let (voted, missing): (Vec<_>, Vec<_>) = seats.partition(|account| governance.has_voted(account, &open.ballot));
        let names = self.names();
        let named = |accounts: Vec<&Address>| accounts.into_iter().map(|account| names.agency(account)).collect();
        Row {
            group: ballots.group.to_string(),
            id: open.id,
            subject: names.subject(&subject),
            from: value_text(&governance.value(&subject)),
            to: value_text(&to),
            force: open.ballot.force,
            votes: governance.tally(&subject, &to, open.ballot.force).0,
            needed: governance.required_weight(),
            voted: named(voted),
            missing: named(missing),
            asked_by: self.asked_by(ballots, open),
            effect: open.effect.clone(),
        }
    }

    fn asked_by(&self, ballots: &GroupBallots, open: &OpenChange) -> Vec<String> {
        let governance = &ballots.view.governance;
        let asks = self.index.asks.get(&ballots.group).into_iter().flatten();
        let asks = asks.filter(|ask| {
            ask.entry.request == open.ballot.request && ask.entry.number_on(governance) == open.ballot.number
        });
        asks.map(|ask| ask.agency.to_string()).collect()
    }

    pub(super) const fn names(&self) -> Names<'_> {
        Names {
            nodes: &self.index.nodes,
            accounts: &self.index.accounts,
        }
    }

    /// The change whose identity begins so.
    pub(super) fn find(&self, text: &str) -> anyhow::Result<(&GroupBallots, &OpenChange)> {
        let wanted = text.strip_prefix("0x").unwrap_or(text).to_lowercase();
        ensure!(
            wanted.len() >= ID_LETTERS_MIN,
            "{text:?} names no change: at least {ID_LETTERS_MIN} letters of its id are needed; approvals shows them"
        );
        let all = self.groups.iter();
        let all = all.flat_map(|ballots| ballots.open.iter().map(move |open| (ballots, open)));
        let mut found = all.filter(|(_, open)| open.id.to_string().trim_start_matches("0x").starts_with(&wanted));
        let first = found.next().with_context(|| {
            format!(
                "no change whose id begins with {wanted} can be voted on in {}; approvals shows them all",
                self.index.namespace
            )
        })?;
        ensure!(
            found.next().is_none(),
            "more than one change begins with {wanted}: give more of its id"
        );
        Ok(first)
    }

    /// The agency that is asked for, or the only one that can.
    pub(super) fn select_voter(
        &self,
        ballots: &GroupBallots,
        open: &OpenChange,
        vote_args: &VoteArgs,
    ) -> anyhow::Result<AgencyName> {
        let governance = &ballots.view.governance;
        let is_eligible = |account: &Address| {
            let is_seated = governance.seats().is_empty() || governance.seats().contains_key(account);
            is_seated && governance.has_voted(account, &open.ballot) == vote_args.withdraw
        };
        if let Some(name) = &vote_args.agency {
            let index = self.index.accounts.get_key_value(name.as_str());
            let index = index.filter(|(agency, _)| self.index.own.contains(*agency));
            let (agency, account) = index.with_context(|| {
                let index: Vec<_> = self.index.own.iter().map(AgencyName::as_str).collect();
                format!(
                    "--as {name}: no governance key of it is in {}; there are {}",
                    self.index.namespace,
                    index.join(", ")
                )
            })?;
            ensure!(
                governance.seats().is_empty() || governance.seats().contains_key(account),
                "--as {name}: it has no seat in group {}",
                ballots.group
            );
            return Ok(agency.clone());
        }
        let own = self
            .index
            .accounts
            .iter()
            .filter(|(agency, _)| self.index.own.contains(*agency));
        let eligible: Vec<_> = own.filter(|(_, account)| is_eligible(account)).collect();
        match eligible.as_slice() {
            [(agency, _)] => Ok((*agency).clone()),
            [] => bail!(
                "no agency of {} has a seat in group {} and can cast or withdraw this vote",
                self.index.namespace,
                ballots.group
            ),
            several => {
                let names: Vec<_> = several.iter().map(|(agency, _)| agency.as_str()).collect();
                bail!("which agency? --as one of {}", names.join(", "))
            }
        }
    }

    /// Waits until the chain shows the vote.
    pub(super) async fn wait(
        &self,
        backend: &impl VoteBackend,
        ballots: &GroupBallots,
        open: &OpenChange,
        account: Address,
        is_withdrawn: bool,
    ) -> anyhow::Result<String> {
        let started = Instant::now();
        let subject = open.ballot.request.subject();
        let name = self.names().subject(&subject);
        loop {
            let view = backend.fetch_chains().await?.remove(&ballots.group);
            if let Some(view) = view {
                let governance = &view.governance;
                if governance.next_number(&subject) > open.ballot.number {
                    return Ok(if governance.target_value(&subject) == open.ballot.request.to() {
                        format!("passed: {name} is to be {}", value_text(&open.ballot.request.to()))
                    } else {
                        format!("another change of {name} passed first")
                    });
                }
                if governance.has_voted(&account, &open.ballot) != is_withdrawn {
                    let (votes, _) = governance.tally(&subject, &open.ballot.request.to(), open.ballot.force);
                    return Ok(format!(
                        "recorded: {votes} of {} votes for it",
                        governance.required_weight()
                    ));
                }
            }
            ensure!(
                started.elapsed() < TIMEOUT,
                "the vote was sent and is in no block after {} s; doctor, or kubectl althing why, says what group {} lacks",
                TIMEOUT.as_secs(),
                ballots.group
            );
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}
