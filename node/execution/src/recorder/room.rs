//! The bytes that the traces of one request may take. A thing counts with about the larger of its sizes in memory and in JSON.

/// The traces did not fit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceTooLong;

#[derive(Clone, Copy, Debug)]
pub(crate) struct Room(Option<usize>);

impl Room {
    pub(crate) const fn new(bytes: usize) -> Self {
        Self(Some(bytes))
    }

    /// Returns whether so many bytes fit. After one refusal nothing does.
    pub(super) fn take(&mut self, bytes: usize) -> bool {
        self.0 = self.0.and_then(|left| left.checked_sub(bytes));
        !self.is_exceeded()
    }

    pub(super) const fn is_exceeded(&self) -> bool {
        self.0.is_none()
    }
}

/// The room of so many bytes of data, which JSON has in hex.
pub(super) const fn hex(bytes: usize) -> usize {
    bytes.saturating_mul(2)
}
