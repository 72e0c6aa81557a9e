//! Invariants of every run, one per file.

mod agreement;
mod certificate_quorum;
mod no_double_vote;
mod no_false_accusation;
mod one_vote_a_term;
mod progress;
mod schedule;
mod validity;
mod verdict;

pub use agreement::Agreement;
pub use certificate_quorum::CertificateQuorum;
pub use no_double_vote::NoDoubleVote;
pub use no_false_accusation::NoFalseAccusation;
pub use one_vote_a_term::OneVoteATerm;
pub use progress::Progress;
pub use schedule::Schedule;
pub use validity::Validity;
pub use verdict::{Commitment, Verdict, Violation};
