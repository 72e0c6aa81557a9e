//! The size budget for the trace of one transaction. Each item is charged at least its size in JSON, and roughly its
//! size in memory if that is larger.

/// The error returned when a request's traces exceed their size limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceTooLong;

/// The number of bytes left for a trace, or `None` once the limit has been exceeded.
#[derive(Clone, Copy, Debug)]
pub(super) struct Room(Option<usize>);

impl Room {
    pub(super) const fn new(bytes: usize) -> Self {
        Self(Some(bytes))
    }

    /// Deducts `bytes` from the budget, and returns whether they fit. After one failure, all later calls fail too.
    pub(super) fn take(&mut self, bytes: usize) -> bool {
        self.0 = self.0.and_then(|left| left.checked_sub(bytes));
        !self.is_exceeded()
    }

    /// Returns the number of bytes left, or `None` if the limit has been exceeded.
    pub(super) const fn left(self) -> Option<usize> {
        self.0
    }

    pub(super) const fn is_exceeded(&self) -> bool {
        self.0.is_none()
    }
}

/// Returns the size of `bytes` bytes when they are hex-encoded for JSON.
pub(super) const fn hex(bytes: usize) -> usize {
    bytes.saturating_mul(2)
}
