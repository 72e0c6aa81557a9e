//! The roles of nodes, and the steps between them (spec/ledger.md 4).

/// A node's role in a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Role {
    /// The node is on the network but not a member of the group, and does not receive its data.
    Free = 0,
    /// The node keeps the group's ledger but does not vote on blocks.
    Observer = 1,
    /// The node proposes and votes on the group's blocks.
    Sealer = 2,
}

impl Role {
    /// Returns the role with this number (0 free, 1 observer, 2 sealer), or `None` for any other number.
    pub const fn from_number(number: u8) -> Option<Self> {
        match number {
            0 => Some(Self::Free),
            1 => Some(Self::Observer),
            2 => Some(Self::Sealer),
            _ => None,
        }
    }

    /// Returns the next role on the way to `to`. A node always passes through observer between non-member (`Free`) and
    /// sealer.
    pub const fn towards(self, to: Self) -> Self {
        match (self, to) {
            (Self::Free, Self::Free) => Self::Free,
            (Self::Sealer, Self::Sealer) => Self::Sealer,
            (Self::Observer, to) => to,
            (Self::Free | Self::Sealer, _) => Self::Observer,
        }
    }
}
