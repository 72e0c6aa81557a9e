//! Byzantine behaviours. Each liar runs a real replica to track the protocol, and alters its outgoing messages.
//!
//! Most liars are a `fuzzer`, which has no script. The others implement [`Liar`], and tell a lie that must stay consistent over many
//! messages, or one that a scripted test needs.

mod bad_blocks;
mod composer;
mod context;
mod denier;
mod deserter;
pub(crate) mod falsifier;
pub(crate) mod fuzzer;
mod liar;
mod material;
mod out_of_turn;
mod silent;
mod tree;
mod withholder;

pub use bad_blocks::BadBlocks;
pub use context::LiarContext;
pub use denier::Denier;
pub use deserter::Deserter;
pub use liar::{Liar, Outbox, Recipient};
pub use out_of_turn::OutOfTurn;
pub use silent::Silent;
pub use withholder::Withholder;

use self::fuzzer::Fuzzer;
use crate::plan::Plan;
use crate::random::Random;
use crate::swarm::Feature;

/// The way in which a node is Byzantine.
#[derive(Debug)]
pub(crate) enum Misconduct {
    /// Its replica's messages are sent as they are, but another replica has the same key, or it follows a false chain.
    Duplicate,
    Scripted(Box<dyn Liar>),
    Random(Fuzzer),
}

/// Draws a scripted behaviour.
pub(crate) fn draw(random: &mut Random, plan: &Plan) -> Box<dyn Liar> {
    if plan.has(Feature::NewGroup) && random.per_mille(500) {
        let share = [0, 700][random.index(2)];
        return Box::new(Deserter {
            helped: plan.ids.iter().map(|_| random.per_mille(share)).collect(),
            ignores_others: random.per_mille(500),
            last_height: plan.genesis.height() + random.below(2),
        });
    }
    match random.below(6) {
        0..3 => Box::new(Withholder::new(random.per_mille(700))),
        3 => Box::new(Denier {
            genesis_height: plan.genesis.height(),
            blocks: random.below(3),
        }),
        4 if plan.genesis.consensus.step_ms.is_some() => Box::new(OutOfTurn),
        _ => Box::new(Silent::new(random, plan.ids.len())),
    }
}
