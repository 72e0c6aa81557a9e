//! Room for long frames that are still arriving. An agency certifies any number of nodes, and each could hold one in this node's memory.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Bytes of an unfinished frame from which on it is long.
pub(crate) const LONG_BYTES: usize = 128 << 10;
/// Long frames that the nodes of one agency which are members of no group here may send at once.
const OF_AGENCY: usize = 2;

/// The fingerprint of the certificate that issued a node's. Names would not do: an agency writes them itself.
type Issuer = Option<[u8; 32]>;

/// The places for long frames, by agency.
#[derive(Debug, Default)]
pub(crate) struct LongFrames(Mutex<HashMap<Issuer, Weak<Semaphore>>>);

impl LongFrames {
    /// Waits for a place of this agency.
    pub(crate) async fn enter(&self, agency: Issuer) -> Option<OwnedSemaphorePermit> {
        self.of(agency).acquire_owned().await.ok()
    }

    fn of(&self, agency: Issuer) -> Arc<Semaphore> {
        let mut agencies = self.0.lock();
        agencies.get(&agency).and_then(Weak::upgrade).unwrap_or_else(|| {
            let places = Arc::new(Semaphore::new(OF_AGENCY));
            agencies.retain(|_, places| places.strong_count() > 0);
            agencies.insert(agency, Arc::downgrade(&places));
            places
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_agency_waits_alone_when_it_holds_its_places() {
        let frames = LongFrames::default();
        let _held = (frames.enter(Some([1; 32])).await, frames.enter(Some([1; 32])).await);
        assert_eq!(
            [Some([1; 32]), Some([2; 32])].map(|agency| frames.of(agency).available_permits()),
            [0, OF_AGENCY]
        );
    }
}
