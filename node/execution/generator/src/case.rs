//! Draws a case block by block, and applies every check to it.
//!
//! Each transaction is drawn for the state that the earlier ones have left, so that its nonce is right and it can call the
//! contracts that they have created.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fmt::{self, Display};

use althing_execution::genesis_snapshot::missing_chunks;
use althing_execution::memory::MemoryState;
use althing_execution::{ExecutedBlock, status};
use althing_types::genesis::check_address;
use althing_types::state::EMPTY_CODE_HASH;
use althing_types::{Receipt, RecoveredTransaction};

use crate::check::block::{self, Built, Leader};
use crate::check::context::{Context, Counts};
use crate::check::limits::Resource;
use crate::check::{read_back, read_only, transaction};
use crate::choices::Choices;
use crate::draw::genesis::Start;
use crate::draw::scope::{Focus, Scope};
use crate::draw::transaction::{Action, Drawn, Sender};
use crate::failure::{Checked, Failure, catching_panics};
use crate::group::Group;
use crate::specification;

/// The way in which a case is run.
#[derive(Clone, Copy, Debug, Default)]
pub struct Options {
    /// Whether to draw only what Ethereum has too, and to fill [`Report::records`].
    pub for_specification: bool,
}

/// The result of a case. It is displayed as the case's genesis and blocks, followed by its first
/// failure of each kind.
#[derive(Debug, Default)]
pub struct Report {
    /// The rules that execution has broken. A case goes on after a failure for as long as it has a block to commit.
    pub failures: Vec<Failure>,
    pub counts: Counts,
    /// The transactions and results for the comparison with Ethereum's specification.
    pub records: Vec<serde_json::Value>,
    lines: Vec<String>,
}

impl Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.lines.iter().try_for_each(|line| writeln!(f, "{line}"))?;
        let mut kinds = BTreeSet::new();
        let mut first_of_each_kind = self.failures.iter().filter(|failure| kinds.insert(failure.kind()));
        first_of_each_kind.try_for_each(|failure| writeln!(f, "\n{failure}"))
    }
}

/// Draws a case from `bytes`, executes it and checks it. The same bytes always give the same case.
pub fn run(bytes: &[u8], options: Options) -> Report {
    let mut choices = Choices::new(bytes);
    let focus = if options.for_specification {
        Focus::Ethereum
    } else {
        use Focus::*;
        choices.pick(&[
            Ethereum, Ethereum, Everything, Everything, Tables, Tables, Governance, Access, Access,
        ])
    };
    let start = Start::draw(&mut choices, focus);
    let mut case = Case {
        choices,
        options,
        scope: start.scope.clone(),
        transactions: 0,
        report: Report {
            lines: start.description.clone(),
            ..Report::default()
        },
    };
    let counts = RefCell::default();
    let ended = catching_panics(|| case.run(&start, &counts));
    case.report.failures.extend(ended.err());
    case.report.counts = counts.take();
    case.report
}

/// A case while it runs.
struct Case<'a> {
    choices: Choices<'a>,
    options: Options,
    scope: Scope,
    /// The number of transactions that have been drawn.
    transactions: u64,
    report: Report,
}

impl Case<'_> {
    fn run(&mut self, start: &Start, counts: &RefCell<Counts>) -> Checked {
        let mut group = Group::new(&start.genesis, &self.scope.keys.suite)?;
        self.scope.genesis_hash = group.genesis_hash;
        let blocks = self.choices.number(1..=4) + u64::from(start.snapshot.is_some());
        for number in 1..=blocks {
            let head = group.ledger.head();
            self.scope.height = head.height;
            self.scope.block_hash = head.hash;
            self.scope.unix_ms = head.unix_ms();
            // Votes and leases expire during the long delays.
            let delay_ms = self.choices.mostly(&[1_000, 1], &[3_600_000, 400 * 86_400_000]);
            self.report.lines.push(format!("block {number}, {delay_ms} ms later"));
            let context = Context {
                group: &group,
                block: group.next_block(delay_ms),
                snapshot: start.snapshot.as_ref(),
                counts,
            };
            let offered = self.draw_transactions(&context);
            let built = self.check_block(&context, &offered);
            let built = built.map_err(|failure| failure.during(format_args!("block {number}")))?;
            let block = context.block;
            group.commit(&block, &built.transactions, &built.executed)?;
            // A node stops when a vote selects a protocol version or an extension that it does not know.
            if group.governance.protocol_version() != group.rules.version()
                || *group.governance.extensions() != start.genesis.extensions
            {
                break;
            }
        }
        Ok(())
    }

    /// Draws the transactions of a block, and checks each one on the state that the earlier ones have left.
    fn draw_transactions(&mut self, context: &Context<'_>) -> Vec<RecoveredTransaction> {
        let mut state = context.group.state.clone();
        let mut offered = Vec::new();
        for _ in 0..self.choices.number(1..=5) {
            let drawn = self.draw_transaction(context, &state);
            self.report
                .lines
                .push(format!("  transaction {}: {drawn}", self.transactions));
            if let Some(executed) = self.check_transaction(context, &state, &drawn) {
                state.apply(&executed.changes);
                self.note_contracts(&executed);
                let transaction = &drawn.recovered.transaction;
                let place = format!("after transaction {}", self.transactions);
                self.attempt(place, |_| read_back::check(context, &state, transaction, &executed));
            }
            offered.push(drawn.recovered);
        }
        offered
    }

    fn draw_transaction(&mut self, context: &Context<'_>, state: &MemoryState) -> Drawn {
        self.transactions += 1;
        let choices = &mut self.choices;
        let sender = Sender {
            scope: &self.scope,
            state,
            block: &context.block,
            random_id: self.transactions,
        };
        let action = match context.snapshot {
            Some(snapshot) if context.is_loading(state) && !choices.one_in(6) => {
                let all = Vec::from_iter(0..snapshot.chunks.len() as u64);
                let missing = missing_chunks(state, all.iter().copied(), all.len()).ok();
                let missing = missing.filter(|missing| !missing.is_empty());
                let index = choices.mostly(missing.as_ref().unwrap_or(&all), &all) as usize;
                Action::load_chunk(index, &snapshot.chunks[index])
            }
            None if self.transactions == 1 && self.scope.focus != Focus::Ethereum && choices.index(4) < 3 => {
                Action::create_table()
            }
            _ => return sender.draw(choices),
        };
        let from = self.scope.user(choices);
        sender.fisco(choices, from, &action)
    }

    /// Applies the checks for a single transaction. Returns its result, unless it is invalid or has broken a rule.
    fn check_transaction(
        &mut self,
        context: &Context<'_>,
        state: &MemoryState,
        drawn: &Drawn,
    ) -> Option<ExecutedBlock> {
        let place = format!("transaction {} alone", self.transactions);
        if self.choices.one_in(3) {
            self.attempt(&place, |case| {
                read_only::check(&mut case.choices, &case.scope, context, state, &drawn.recovered)
            });
        }
        let executed = self.attempt(&place, |_| transaction::execute(context, state, drawn))?;
        if self.options.for_specification {
            let record = specification::record(context, state, self.transactions, &drawn.recovered, executed.as_ref());
            self.report.records.extend(record);
        }
        self.note_result(context, executed.as_ref().map(|executed| &executed.receipts[0]));
        let executed = executed?;
        // No limit of a transaction applies to a chunk of a snapshot.
        if context.is_loading(state) {
            return Some(executed);
        }
        for resource in Resource::OF_TRANSACTION {
            let Some(just_below) = resource.used(&executed.usage[0]).checked_sub(1) else {
                continue;
            };
            let lower = self.choices.one_in(3).then(|| self.somewhere_below(just_below));
            for limit in lower.into_iter().chain([just_below]) {
                self.attempt(format_args!("{place}, with {resource:?} limited to {limit}"), |_| {
                    transaction::execute_over_limit(context, state, drawn, resource, limit)
                });
            }
        }
        Some(executed)
    }

    /// Applies the checks for a block, and returns the block to commit.
    fn check_block(&mut self, context: &Context<'_>, offered: &[RecoveredTransaction]) -> Checked<Built> {
        let built = block::build(context, offered, Leader::Serial)?;
        let place = format!("block {}", context.block.number);
        self.attempt(&place, |_| block::check_one_by_one(context, &built));
        self.attempt(&place, |_| block::check_parallel(context, offered, &built));
        if built.transactions.len() < offered.len() {
            self.attempt(&place, |_| block::check_unfiltered(context, offered, &built));
        }

        // Each transaction is offered a second time, so that one which was undone can still enter the block.
        let offered_twice = [offered, offered].concat();
        for _ in 0..2 {
            let leader = Leader::Interrupted {
                read: self.choices.number(0..=8 * offered.len() as u64),
            };
            self.attempt(format_args!("{place}, with the leader {leader:?}"), |_| {
                block::build(context, &offered_twice, leader)
            });
        }

        let usage = &built.executed.usage;
        let parallel_resource = self.choices.pick(&Resource::OF_BLOCK);
        for index in 0..usage.len() {
            // This transaction exceeds each limit of the block in turn, and then one of its own limits.
            let totals = Resource::OF_BLOCK.map(|resource| (resource, &usage[..=index]));
            let own = (self.choices.pick(&Resource::OF_TRANSACTION), &usage[index..=index]);
            for (resource, counted) in totals.into_iter().chain([own]) {
                if resource.used(&usage[index]) == 0 {
                    continue;
                }
                let limit = counted.iter().map(|usage| resource.used(usage)).sum::<u64>() - 1;
                let context = context.with_limits(resource.limited(context.block.limits.resources, limit));
                self.attempt(format_args!("{place}, with {resource:?} limited to {limit}"), |_| {
                    let built = block::build(&context, offered, Leader::Serial)?;
                    if resource == parallel_resource || resource == own.0 {
                        block::check_parallel(&context, offered, &built)?;
                    }
                    if resource == parallel_resource {
                        block::check_unfiltered(&context, offered, &built)?;
                    }
                    // The code that a transaction must load depends on the earlier transactions of its block.
                    if resource == own.0 && resource != Resource::Code {
                        block::check_one_by_one(&context, &built)?;
                    }
                    Ok(())
                });
            }
        }
        Ok(built)
    }

    /// Runs a check, and records its failure or panic as having happened at `place`.
    fn attempt<T>(&mut self, place: impl Display, check: impl FnOnce(&mut Self) -> Checked<T>) -> Option<T> {
        let checked = catching_panics(|| check(self));
        checked
            .map_err(|failure| self.report.failures.push(failure.during(place)))
            .ok()
    }

    /// Draws a limit between half of `limit` and `limit`, at which a transaction stops in the middle of its program.
    fn somewhere_below(&mut self, limit: u64) -> u64 {
        limit - limit * self.choices.number(0..=255) / 512
    }

    fn note_result(&mut self, context: &Context<'_>, receipt: Option<&Receipt>) {
        let mut counts = context.counts.borrow_mut();
        match receipt.map(|receipt| receipt.status) {
            Some(status::OK) => counts.succeeded += 1,
            Some(_) => counts.failed += 1,
            None => counts.invalid += 1,
        }
        self.report.lines.push(receipt.map_or_else(
            || "    is invalid".to_owned(),
            |receipt| format!("    has status {} and uses {} gas", receipt.status, receipt.gas_used),
        ));
    }

    /// Lets later programs refer to the contracts that a transaction has created.
    fn note_contracts(&mut self, executed: &ExecutedBlock) {
        let scope = &mut self.scope;
        for (address, account) in &executed.changes.accounts {
            let has_code = account.is_some_and(|account| account.code_hash != EMPTY_CODE_HASH);
            let is_known = scope.users.contains(address) || scope.contracts.contains(address);
            if has_code && !is_known && check_address(address, true).is_ok() {
                scope.contracts.push(*address);
            }
        }
    }
}
