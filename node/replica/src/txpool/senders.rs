//! A cache of recovered senders, so that a node verifies each signature once. A transaction can arrive repeatedly and in any order: from a
//! client, by gossip and in a proposal.

use std::collections::HashMap;
use std::sync::Arc;

use althing_types::{Address, B256, RecoveredTransaction, Transaction};
use parking_lot::Mutex;

/// The number of entries in each of the sender cache's two generations. It is sized to cover the pending transactions
/// and a few seconds of blocks.
const GENERATION: usize = 32 * 1024;

/// A cache of the sender addresses recovered from transaction signatures. It is keyed by transaction hash, which covers
/// the signature. Failures are not cached.
#[derive(Debug, Default)]
pub struct Senders(Mutex<Generations>);

#[derive(Debug, Default)]
struct Generations {
    newest: HashMap<B256, Address>,
    before: HashMap<B256, Address>,
}

impl Senders {
    /// Returns the transaction with its sender, calling `recover` and caching the result if the sender is not cached.
    ///
    /// # Errors
    ///
    /// Returns any error from `recover`.
    pub fn find<E>(
        &self,
        transaction: Arc<Transaction>,
        recover: impl FnOnce(Arc<Transaction>) -> Result<RecoveredTransaction, E>,
    ) -> Result<RecoveredTransaction, E> {
        let hash = transaction.hash();
        if let Some(sender) = self.get(&hash) {
            return Ok(RecoveredTransaction { transaction, sender });
        }
        let recovered = recover(transaction)?;
        self.insert(&recovered);
        Ok(recovered)
    }

    pub(super) fn get(&self, hash: &B256) -> Option<Address> {
        self.0.lock().get(hash)
    }

    /// Remembers the sender of a transaction whose signature has been verified.
    pub(super) fn insert(&self, recovered: &RecoveredTransaction) {
        self.0.lock().insert(recovered.transaction.hash(), recovered.sender);
    }
}

impl Generations {
    fn get(&self, hash: &B256) -> Option<Address> {
        self.newest.get(hash).or_else(|| self.before.get(hash)).copied()
    }

    fn insert(&mut self, hash: B256, sender: Address) {
        if self.newest.len() >= GENERATION {
            self.before = std::mem::take(&mut self.newest);
        }
        self.newest.insert(hash, sender);
    }
}

#[cfg(test)]
mod tests {
    use althing_crypto::{StandardSuite, Suite};
    use althing_types::{FiscoRequest, FiscoSignature, U256};

    use super::*;

    fn transaction(random_id: u64) -> Arc<Transaction> {
        let request = FiscoRequest {
            random_id: U256::from(random_id),
            ..FiscoRequest::default()
        };
        let signature = FiscoSignature::recoverable(U256::from(1), U256::from(1), false);
        let raw = request.signed(signature).encode();
        Arc::new(Transaction::decode(raw, StandardSuite.hash_fn()).unwrap())
    }

    #[test]
    fn signature_is_verified_once_when_transaction_repeats() {
        let senders = Senders::default();
        let mut verified = 0;
        for _ in 0..3 {
            let found = senders.find::<()>(transaction(1), |transaction| {
                verified += 1;
                let sender = Address::repeat_byte(1);
                Ok(RecoveredTransaction { transaction, sender })
            });
            assert_eq!(found.unwrap().sender, Address::repeat_byte(1));
        }
        assert_eq!(verified, 1);
        let mut refused = 0;
        for _ in 0..2 {
            let found = senders.find(transaction(2), |_| {
                refused += 1;
                Err(refused)
            });
            assert_eq!(found, Err(refused));
        }
        assert_eq!(refused, 2, "what nobody signed is not kept");
    }

    #[test]
    fn cache_is_bounded_and_keeps_the_newest_senders() {
        let mut kept = Generations::default();
        let hash = |number: usize| B256::left_padding_from(&number.to_be_bytes());
        for number in 0..GENERATION * 5 {
            kept.insert(hash(number), Address::ZERO);
        }
        assert!(kept.newest.len() + kept.before.len() <= 2 * GENERATION);
        assert!(kept.get(&hash(0)).is_none());
        assert!((GENERATION * 4..GENERATION * 5).all(|number| kept.get(&hash(number)).is_some()));
    }
}
