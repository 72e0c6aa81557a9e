//! Byzantine behaviours, one per file. Each runs a real replica to track the protocol, and alters its outgoing messages.

mod amnesiac;
mod bad_blocks;
mod body_swapper;
mod context;
mod denier;
mod deserter;
mod equivocator;
pub(crate) mod falsifier;
mod forger;
mod liar;
mod lying_sync;
mod out_of_turn;
mod silent;
mod usurper;
mod withholder;

pub use amnesiac::Amnesiac;
pub use bad_blocks::BadBlocks;
pub use body_swapper::BodySwapper;
pub use context::LiarContext;
pub use denier::Denier;
pub use deserter::Deserter;
pub use equivocator::Equivocator;
pub use forger::Forger;
pub use liar::{Liar, Outbox, Recipient};
pub use lying_sync::LyingSync;
pub use out_of_turn::OutOfTurn;
pub use silent::Silent;
pub use usurper::Usurper;
pub use withholder::Withholder;

use crate::plan::Plan;
use crate::random::Random;
use crate::swarm::Feature;

/// One of two nodes that have the same key. Each behaves honestly, and together they equivocate.
#[derive(Debug)]
pub(crate) struct Twin;

impl Liar for Twin {}

/// Draws a behaviour.
pub(crate) fn draw(random: &mut Random, plan: &Plan) -> Box<dyn Liar> {
    if plan.has(Feature::NewGroup) && random.per_mille(500) {
        let share = [0, 700][random.index(2)];
        return Box::new(Deserter {
            helped: plan.ids.iter().map(|_| random.per_mille(share)).collect(),
            ignores_others: random.per_mille(500),
            last_height: random.below(2),
        });
    }
    match random.below(16) {
        0 | 1 => Box::<Equivocator>::default(),
        2 | 3 => Box::<Forger>::default(),
        4 | 5 => Box::<Usurper>::default(),
        6 => Box::<Amnesiac>::default(),
        7 | 8 => Box::new(LyingSync),
        9 | 10 => Box::new(Withholder::new(random.per_mille(700))),
        11 => Box::new(BadBlocks),
        12 => Box::new(BodySwapper),
        13 => Box::new(Denier {
            height: random.below(3),
        }),
        14 if plan.genesis.consensus.step_ms.is_some() => Box::new(OutOfTurn),
        _ => Box::new(Silent::new(random, plan.ids.len())),
    }
}
