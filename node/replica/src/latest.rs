//! A value that one thread replaces often and others read.

use std::sync::Arc;

use parking_lot::RwLock;

/// A shared cell that holds the most recently published version of a value.
///
/// It uses a lock because each store to an `ArcSwap` visits every thread of the process, so the work of idle groups
/// would grow with the square of their number.
#[derive(Debug, Default)]
pub(crate) struct Latest<T>(RwLock<Arc<T>>);

impl<T> Latest<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(RwLock::new(Arc::new(value)))
    }

    pub(crate) fn load(&self) -> Arc<T> {
        Arc::clone(&self.0.read())
    }

    pub(crate) fn store(&self, value: Arc<T>) {
        *self.0.write() = value;
    }
}
