//! Has the messages in a group's inbox executed, and tries failed ones again.

use std::collections::BTreeMap;

use alloy_sol_types::SolCall;
use althing_types::B256;

use super::{Group, Obstacle, inbox, open_end, simulate};
use crate::End;
use crate::abi::Gateway;
use crate::end::{DAY_MS, PAGE};

/// The pause after a message's first failure. It doubles with each further one.
const RETRY_MS: u64 = 1_000;
const RETRY_MS_MAX: u64 = 600_000;
/// The number of waiting messages that are remembered. Older ones are found again later.
const REMEMBERED_MAX: usize = 500_000;

/// Executes the messages that one group has received over one link.
#[derive(Debug, Default)]
pub struct Executor {
    /// The hash of the route that the other fields are about.
    route: B256,
    /// The inbox has been read above this sequence number, up to `read_through`. It is read downwards only while messages are
    /// missing, so a start does not take longer as the link gets older.
    read_above: u64,
    read_through: u64,
    /// The messages that have been seen in the inbox, by sequence number.
    waiting: BTreeMap<u64, Attempts>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Attempts {
    failures: u32,
    /// The number of transactions that have failed after a successful simulation. They take room in blocks, so the pause after
    /// them grows faster and further.
    wasted: u32,
    next_ms: u64,
}

/// What one round of an [`Executor`] has done.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Executed {
    /// The number of messages that it has executed successfully.
    pub count: usize,
    /// The messages that have failed for the first time, each with its sequence number and the reason.
    pub failed: Vec<(u64, String)>,
}

impl Executor {
    /// Executes up to 256 messages that `destination` has received from the chain `peer`. `now_ms` is any clock in milliseconds.
    ///
    /// # Errors
    ///
    /// Fails if the group does not answer, or its end of the link is closed or frozen.
    pub async fn round(&mut self, destination: &impl Group, peer: u64, now_ms: u64) -> Result<Executed, Obstacle> {
        let end = open_end(destination, peer).await?;
        self.read_inbox(destination, &end).await?;
        let mut due = Vec::from_iter(self.waiting.iter().filter(|(_, it)| it.next_ms <= now_ms));
        // Messages that keep failing must not hold up new ones.
        due.sort_by_key(|(_, it)| it.failures);
        let due = Vec::from_iter(due.into_iter().take(PAGE as usize).map(|(sequence, _)| *sequence));
        let call = |sequence: &u64| Gateway::executeCall::new((peer, *sequence));
        let inputs = |sequences: &[u64]| Vec::from_iter(sequences.iter().map(|it| call(it).abi_encode()));
        let mut executed = Executed::default();
        let mut promising = Vec::new();
        // Recipients can make a batch fail as a whole, by their output or their time. Each message is then tried alone.
        let mut together = destination
            .simulate(&inputs(&due))
            .await
            .unwrap_or_default()
            .into_iter();
        for sequence in due {
            let result = match together.next() {
                Some(result) => result,
                None => simulate(destination, &call(&sequence))
                    .await
                    .map_err(|it| it.to_string()),
            };
            match result {
                Ok(_) => promising.push(sequence),
                // The reason cannot tell whether another relayer was faster, because a recipient may revert with any text.
                Err(_) if inbox(destination, peer, sequence, 1).await?.is_empty() => {
                    self.waiting.remove(&sequence);
                }
                Err(why) if self.postpone(sequence, now_ms).failures == 1 => executed.failed.push((sequence, why)),
                Err(_) => {}
            }
        }
        let committed = destination.commit(&inputs(&promising)).await;
        for (index, sequence) in promising.into_iter().enumerate() {
            let attempts = self.postpone(sequence, now_ms);
            match committed.as_ref().ok().and_then(|hashes| hashes.get(index)) {
                None => {}
                Some(Some(_)) => {
                    self.waiting.remove(&sequence);
                    executed.count += 1;
                }
                Some(None) => {
                    attempts.wasted += 1;
                    attempts.next_ms = now_ms + DAY_MS.min(RETRY_MS << (3 * attempts.wasted.min(8)));
                    let why = "its transaction has failed: it may exceed a transaction's limits, or another relayer was faster";
                    executed
                        .failed
                        .extend((attempts.wasted == 1).then(|| (sequence, why.to_owned())));
                }
            }
        }
        committed.map(|_| executed)
    }

    /// Reads the next page of the inbox, if it has messages that are not known.
    async fn read_inbox(&mut self, destination: &impl Group, end: &End) -> Result<(), Obstacle> {
        let received = end.received.count;
        if end.waiting == 0 || self.route != end.inbound() || self.read_through > received {
            *self = Self {
                route: end.inbound(),
                read_above: received,
                read_through: received,
                waiting: BTreeMap::new(),
            };
        }
        let (above, through) = if self.read_through < received {
            (self.read_through, received.min(self.read_through.saturating_add(PAGE)))
        } else if (self.waiting.len() as u64) < end.waiting {
            // If all has been read, a recovery has undone an execution or the node that answered was behind.
            let through = if self.read_above == 0 {
                received
            } else {
                self.read_above
            };
            self.read_above = through;
            (through.saturating_sub(PAGE), through)
        } else {
            return Ok(());
        };
        for message in inbox(destination, end.setting.peer.chain_id, above + 1, through - above).await? {
            if (above + 1..=through).contains(&message.sequence) {
                self.waiting.entry(message.sequence).or_default();
            }
        }
        while self.waiting.len() > REMEMBERED_MAX {
            self.waiting.pop_first();
        }
        self.read_above = self.read_above.min(above);
        self.read_through = self.read_through.max(through);
        Ok(())
    }

    /// Records a failure of a message.
    fn postpone(&mut self, sequence: u64, now_ms: u64) -> &mut Attempts {
        let attempts = self.waiting.entry(sequence).or_default();
        attempts.next_ms = now_ms + RETRY_MS_MAX.min(RETRY_MS << attempts.failures.min(16));
        attempts.failures += 1;
        attempts
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::collections::BTreeSet;
    use std::task::{Context, Poll, Waker};

    use alloy_sol_types::{SolInterface, SolValue};
    use althing_governance::{LinkPeer, LinkSetting, SolePower};
    use althing_proof::BlockProof;
    use althing_types::{Address, Bytes, SealerSet};

    use super::*;
    use crate::abi::Gateway::GatewayCalls;
    use crate::{LinkRefusal, Message, Store};

    /// The message whose simulation makes the node's whole answer fail.
    const BREAKS_ANSWER: u64 = 1;
    /// The message that succeeds only in a simulation.
    const FAILS_IN_BLOCK: u64 = 2;
    const HONEST: u64 = 3;

    struct Destination {
        inbox: RefCell<BTreeSet<u64>>,
        transactions: RefCell<Vec<u64>>,
    }

    impl Store for Option<Bytes> {
        type Error = LinkRefusal;

        fn get(&mut self, _: &[u8]) -> Result<Option<Bytes>, LinkRefusal> {
            Ok(self.clone())
        }

        fn set(&mut self, _: &[u8], value: Option<Bytes>) -> Result<(), LinkRefusal> {
            *self = value;
            Ok(())
        }
    }

    impl Destination {
        fn end(&self) -> End {
            let peer = LinkPeer {
                chain_id: 9,
                genesis: B256::ZERO,
                is_sm: false,
                height: 0,
                sealers: B256::ZERO,
                recovery: B256::ZERO,
                sole_power: SolePower::Nothing,
            };
            let mut store = None;
            End::open(
                &mut store,
                LinkSetting {
                    peer,
                    trust_days: 1,
                    generation: 1,
                },
                1,
                B256::ZERO,
                0,
            )
            .unwrap();
            let mut end = End::load(&mut store, 9).unwrap().unwrap();
            end.received.count = HONEST;
            end.waiting = self.inbox.borrow().len() as u64;
            end
        }

        fn answer(&self, input: &[u8]) -> Result<Vec<u8>, Obstacle> {
            let message = |sequence: &u64| Message {
                sequence: *sequence,
                sender: Address::ZERO,
                recipient: Address::ZERO,
                gas: 0,
                payload: Bytes::new(),
            };
            Ok(match GatewayCalls::abi_decode(input).unwrap() {
                GatewayCalls::link(_) => alloy_rlp::encode(self.end()),
                GatewayCalls::inbox(it) => self
                    .inbox
                    .borrow()
                    .range(it.first..it.first + it.count)
                    .map(message)
                    .flat_map(alloy_rlp::encode)
                    .collect(),
                GatewayCalls::execute(it) if it.sequence == BREAKS_ANSWER => {
                    return Err(Obstacle::unavailable(self, "too large"));
                }
                _ => Vec::new(),
            })
        }
    }

    impl Group for Destination {
        fn evm_chain_id(&self) -> u64 {
            1
        }

        async fn simulate(&self, inputs: &[Vec<u8>]) -> Result<Vec<Result<Bytes, String>>, Obstacle> {
            inputs
                .iter()
                .map(|input| Ok(Ok(Bytes::from(self.answer(input)?).abi_encode().into())))
                .collect()
        }

        async fn commit(&self, inputs: &[Vec<u8>]) -> Result<Vec<Option<B256>>, Obstacle> {
            let execute = |input: &Vec<u8>| {
                let sequence = Gateway::executeCall::abi_decode(input).unwrap().sequence;
                self.transactions.borrow_mut().push(sequence);
                (sequence != FAILS_IN_BLOCK && self.inbox.borrow_mut().remove(&sequence)).then_some(B256::ZERO)
            };
            Ok(inputs.iter().map(execute).collect())
        }

        async fn block_proof(&self, _: Option<u64>, _: u64) -> Result<BlockProof, Obstacle> {
            Err(Obstacle::OtherRoute)
        }

        async fn receipt_proof(&self, _: B256, _: u64) -> Result<Bytes, Obstacle> {
            Err(Obstacle::OtherRoute)
        }

        async fn sealers(&self, _: u64) -> Result<SealerSet, Obstacle> {
            Err(Obstacle::OtherRoute)
        }
    }

    #[test]
    fn hostile_recipients_delay_no_other_message_and_cause_few_transactions() {
        let destination = Destination {
            inbox: RefCell::new([BREAKS_ANSWER, FAILS_IN_BLOCK, HONEST].into()),
            transactions: RefCell::default(),
        };
        let mut executor = Executor::default();
        let mut round = |now_ms| {
            let round = std::pin::pin!(executor.round(&destination, 9, now_ms));
            let Poll::Ready(executed) = round.poll(&mut Context::from_waker(Waker::noop())) else {
                panic!("nothing waits")
            };
            executed.unwrap()
        };
        let first = round(0);
        assert_eq!((first.count, first.failed.len()), (1, 2));
        for now_ms in (1_000..DAY_MS).step_by(10_000) {
            assert_eq!(round(now_ms), Executed::default());
        }
        assert_eq!(*destination.transactions.borrow(), [2, HONEST, 2, 2, 2, 2, 2]);
    }
}
