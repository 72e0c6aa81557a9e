//! Bugs that the simulator injects to test its own checks. A node cannot be configured with them: [`super::Pbft::new`] enables none.

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Faults {
    /// The quorum is one too small.
    pub quorum_too_small: bool,
    /// Proposals and votes of abandoned views are processed.
    pub stale_view: bool,
    /// A proposal of a later view needs no justification.
    pub unjustified_view: bool,
}
