//! The roles of nodes, and the steps between them (spec/ledger.md 4).

/// A node's role in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Role {
    /// Connected, in no list of the group; gets nothing of it.
    Free = 0,
    /// Follows, does not vote.
    Observer = 1,
    /// Votes on blocks.
    Sealer = 2,
}

impl Role {
    /// The role of this number.
    pub const fn from_number(number: u8) -> Option<Self> {
        match number {
            0 => Some(Self::Free),
            1 => Some(Self::Observer),
            2 => Some(Self::Sealer),
            _ => None,
        }
    }

    /// The next role on the way to another one: one step at a time.
    pub const fn towards(self, to: Self) -> Self {
        match (self, to) {
            (Self::Free, Self::Free) => Self::Free,
            (Self::Sealer, Self::Sealer) => Self::Sealer,
            (Self::Observer, to) => to,
            (Self::Free | Self::Sealer, _) => Self::Observer,
        }
    }
}
