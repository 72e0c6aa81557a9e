//! Byzantine behaviours, one per file. Each runs the real core to track the protocol, and alters its outgoing messages.

mod amnesiac;
mod bad_blocks;
mod body_swapper;
mod context;
mod equivocator;
mod forger;
mod kind;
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
pub use equivocator::Equivocator;
pub use forger::Forger;
pub use kind::LiarKind;
pub use liar::{Liar, Outbox, Recipient};
pub use lying_sync::LyingSync;
pub use out_of_turn::OutOfTurn;
pub use silent::Silent;
pub use usurper::Usurper;
pub use withholder::Withholder;

use crate::plan::Plan;
use crate::random::Random;

impl LiarKind {
    /// `None` for twins, which are two honest nodes with one key.
    pub fn liar(self, random: &mut Random, plan: &Plan) -> Option<Box<dyn Liar>> {
        match self {
            Self::Silent | Self::BadBlocks | Self::BodySwapper if plan.steps.is_some() && random.per_mille(500) => {
                Some(Box::new(OutOfTurn))
            }
            Self::Silent => Some(Box::new(Silent::new(random, plan.ids.len()))),
            Self::Equivocator => Some(Box::<Equivocator>::default()),
            Self::Twins => None,
            Self::Forger => Some(Box::<Forger>::default()),
            Self::Usurper => Some(Box::<Usurper>::default()),
            Self::Amnesiac => Some(Box::<Amnesiac>::default()),
            Self::LyingSync => Some(Box::new(LyingSync)),
            Self::Withholder => Some(Box::new(Withholder::new(random.per_mille(700)))),
            Self::BadBlocks => Some(Box::new(BadBlocks)),
            Self::BodySwapper => Some(Box::new(BodySwapper)),
        }
    }
}
