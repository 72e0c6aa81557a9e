use std::sync::Arc;

use althing_consensus::{BlockRole, To};
use althing_types::{
    B256, Block, Bytes, FiscoRequest, FiscoSignature, HashFn, Header, NodeId, Section, Transaction, U256,
};

use super::{Answer, Compact, Enclosed, Message, Named, Offers, Rebuilds, Request, ShortId, Source, Step};

const HASH: HashFn = |bytes| alloy_primitives::keccak256(bytes);
const ROUND_MS: u64 = 3_000;
const WAIT_MAX_MS: u64 = ROUND_MS / 3;
const HEIGHT: u64 = 7;

type Transactions = Vec<Arc<Transaction>>;

fn transactions(numbers: std::ops::Range<u64>, bytes: usize) -> Transactions {
    let one = |number: u64| {
        let request = FiscoRequest {
            random_id: U256::from(number + 1_000),
            input: vec![1; bytes].into(),
            ..FiscoRequest::default()
        };
        let signature = FiscoSignature::recoverable(U256::from(1), U256::from(1), false);
        Arc::new(Transaction::decode(request.signed(signature).encode(), HASH).unwrap())
    };
    numbers.map(one).collect()
}

fn named(transactions: &[Arc<Transaction>]) -> Vec<Named> {
    transactions.iter().map(|it| it.as_ref().into()).collect()
}

fn node(byte: u8) -> NodeId {
    NodeId::new([byte; 64])
}

fn sealer(number: u8) -> Source {
    Source {
        peer: node(number),
        role: BlockRole::Proposal,
        is_sealer: true,
    }
}

fn find(pool: &[Arc<Transaction>]) -> impl Fn(ShortId) -> Option<Named> {
    move |id| {
        pool.iter()
            .find(|it| it.hash().starts_with(&id))
            .map(|it| it.as_ref().into())
    }
}

/// Node 1 sends, and node 2 receives.
#[derive(Default)]
struct Pair {
    offers: Offers,
    rebuilds: Rebuilds,
    message: Bytes,
}

impl Pair {
    fn offer(&mut self, transactions: &[Arc<Transaction>], shared: usize) -> Option<Compact> {
        let block = Block {
            header: Header {
                number: HEIGHT,
                ..Header::default()
            },
            section: Section {
                protocol_version: 1,
                unix_ms: 0,
                proposer: Bytes::new(),
                next_sealers: B256::ZERO,
                genesis: None,
                proof_roots: None,
                totals: None,
                snapshot_schedule: None,
                snapshot: None,
            },
            transactions: transactions.to_vec(),
        };
        let bytes = block.encode();
        self.message = [b"before", &bytes[..], b"after"].concat().into();
        let mut enclosed = Enclosed {
            role: BlockRole::Proposal,
            height: HEIGHT,
            hash: block.hash(HASH),
            bytes: &bytes,
            named: named(transactions),
        };
        let pool = &transactions[transactions.len() - shared..];
        enclosed.keep_shared(|hash| pool.iter().any(|it| it.hash() == *hash));
        match Message::decode(&self.offers.compact(To::All, &self.message, &enclosed, HASH)?) {
            Ok(Some(Message::Compact(compact))) => Some(compact),
            other => panic!("{other:?}"),
        }
    }

    fn send(&mut self, transactions: &[Arc<Transaction>], pool: &[Arc<Transaction>], now_ms: u64) -> Option<Step> {
        let compact = self.offer(transactions, transactions.len()).unwrap();
        self.rebuilds
            .begin(sealer(1), compact, Vec::new(), (now_ms, ROUND_MS), &find(pool));
        self.at(now_ms, pool)
    }

    fn at(&mut self, now_ms: u64, pool: &[Arc<Transaction>]) -> Option<Step> {
        self.rebuilds.look(now_ms, &find(pool));
        self.rebuilds.step(now_ms, HASH).map(|(_, step)| step)
    }

    /// The answer to a step that must ask for so many transactions.
    fn answer(&mut self, step: Option<Step>, count: usize) -> Answer {
        let Some(Step::Ask { request, misses }) = step else {
            panic!("{step:?}");
        };
        assert_eq!(misses, count);
        let Ok(Some(Message::Request(request))) = Message::decode(&request) else {
            panic!("no request");
        };
        match Message::decode(&self.offers.answer(node(2), request, 0, 0).unwrap().unwrap()) {
            Ok(Some(Message::Answer(answer))) => answer,
            other => panic!("{other:?}"),
        }
    }

    fn take(&mut self, answer: &Answer, now_ms: u64) -> Option<Step> {
        assert_eq!(
            self.rebuilds.answered(&node(1), answer, now_ms, HASH),
            Ok(Some(sealer(1)))
        );
        self.at(now_ms, &[])
    }

    fn rebuilt(&self, hits: usize) -> Option<Step> {
        let message = self.message.clone();
        Some(Step::Rebuilt { message, hits })
    }
}

#[test]
fn message_is_rebuilt_at_once_when_the_pool_has_all() {
    let mut pair = Pair::default();
    let all = transactions(0..200, 90);
    let compact = Message::Compact(pair.offer(&all, 200).unwrap()).encode();
    assert!(compact.len() * 8 < pair.message.len(), "{}", compact.len());
    assert_eq!(pair.send(&all, &all, 0), pair.rebuilt(200));
    assert!(pair.rebuilds.is_empty());
}

#[test]
fn small_blocks_and_unshared_transactions_travel_whole() {
    let mut pair = Pair::default();
    let all = transactions(0..100, 90);
    assert_eq!([pair.offer(&[], 0), pair.offer(&all[..5], 5)], [None, None]);
    let compact = pair.offer(&all, 99).unwrap();
    pair.rebuilds
        .begin(sealer(1), compact, Vec::new(), (0, ROUND_MS), &find(&all[1..]));
    assert_eq!(pair.at(0, &[]), pair.rebuilt(99));
}

#[test]
fn block_that_was_decoded_before_needs_no_pool() {
    let mut pair = Pair::default();
    let all = transactions(0..100, 90);
    let compact = pair.offer(&all, 90).unwrap();
    pair.rebuilds
        .begin(sealer(1), compact, named(&all), (0, ROUND_MS), &find(&[]));
    assert_eq!(pair.at(0, &[]), pair.rebuilt(90));
}

#[test]
fn only_missing_transactions_are_requested_after_a_wait() {
    let mut pair = Pair::default();
    let all = transactions(0..100, 90);
    let pool = [&all[..9], &all[10..99]].concat();
    assert_eq!(pair.send(&all, &pool, 0), None);
    let due_ms = pair.rebuilds.wake_ms().unwrap();
    assert!(due_ms < 30, "{due_ms}");
    let step = pair.at(due_ms, &pool);
    let answer = pair.answer(step, 2);
    assert_eq!((pair.at(9_000, &pool), pair.rebuilds.wake_ms()), (None, None));
    assert_eq!(pair.rebuilds.answered(&node(3), &answer, 9_000, HASH), Ok(None));
    assert_eq!(pair.take(&answer, 9_000), pair.rebuilt(98));
}

#[test]
fn nothing_is_requested_when_gossip_arrives_in_time() {
    let mut pair = Pair::default();
    let all = transactions(0..8, 200_000);
    assert_eq!(pair.send(&all, &[], 0), None);
    for count in 1..8 {
        assert_eq!(pair.at(count as u64 * 100, &all[8 - count..]), None);
    }
    assert_eq!(pair.at(800, &all), pair.rebuilt(8));
}

#[test]
fn no_arrivals_delay_the_request_beyond_a_third_of_the_round() {
    let all = [transactions(0..100, 90), transactions(100..104, 250_000)].concat();
    for (every_ms, repeats) in [10, 50, 250, 1_000]
        .into_iter()
        .flat_map(|ms| [(ms, false), (ms, true)])
    {
        let mut pair = Pair::default();
        assert_eq!(pair.send(&all, &[], 0), None);
        let asked_ms = (1..=100).find_map(|count| {
            let now_ms = count as u64 * every_ms;
            let pool = &all[..count];
            let step = if repeats {
                pair.send(&all, pool, now_ms)
            } else {
                pair.at(now_ms, pool)
            };
            matches!(step, Some(Step::Ask { .. })).then_some(now_ms)
        });
        assert_eq!(asked_ms, Some(WAIT_MAX_MS), "every {every_ms} ms");
    }
}

#[test]
fn wait_is_short_once_the_sender_has_answered_fast() {
    let mut pair = Pair::default();
    assert_eq!(pair.send(&transactions(0..2, 200_000), &[], 0), None);
    assert_eq!(pair.rebuilds.wake_ms(), Some(WAIT_MAX_MS));
    let step = pair.at(WAIT_MAX_MS, &[]);
    let answer = pair.answer(step, 2);
    assert_eq!(pair.take(&answer, WAIT_MAX_MS + 5), pair.rebuilt(0));

    // Another sealer's slow answer changes nothing.
    let compact = pair.offer(&transactions(9..10, 3_000), 1).unwrap();
    pair.rebuilds
        .begin(sealer(3), compact, Vec::new(), (1_010, 0), &find(&[]));
    let step = pair.at(1_010, &[]);
    let answer = pair.answer(step, 1);
    assert_eq!(
        pair.rebuilds.answered(&node(3), &answer, 1_900, HASH),
        Ok(Some(sealer(3)))
    );
    assert_eq!(pair.at(1_900, &[]), pair.rebuilt(0));

    assert_eq!(pair.send(&transactions(2..4, 200_000), &[], 2_000), None);
    assert_eq!(pair.rebuilds.wake_ms(), Some(2_040));
}

#[test]
fn whole_block_is_requested_when_a_short_id_collides() {
    let mut pair = Pair::default();
    let all = transactions(0..100, 90);
    let other = transactions(100..101, 90);
    let collides = |id: ShortId| find(&all[1..])(id).or_else(|| Some(other[0].as_ref().into()));
    let compact = pair.offer(&all, 100).unwrap();
    pair.rebuilds
        .begin(sealer(1), compact, Vec::new(), (0, ROUND_MS), &collides);
    let step = pair.at(0, &[]);
    let answer = pair.answer(step, 100);
    pair.rebuilds.look(0, &collides);
    assert_eq!(pair.take(&answer, 0), pair.rebuilt(0));
}

#[test]
fn sender_is_blamed_when_its_answer_differs_from_its_digest() {
    let mut pair = Pair::default();
    let all = transactions(0..100, 90);
    pair.send(&all, &[], 0);
    let step = pair.at(WAIT_MAX_MS, &[]);
    let mut answer = pair.answer(step, 100);
    let mut changed = answer.transactions.to_vec();
    changed[50] ^= 1;
    answer.transactions = changed.into();
    assert!(matches!(pair.take(&answer, WAIT_MAX_MS), Some(Step::Failed(_))));
    assert!(pair.rebuilds.is_empty());
}

#[test]
fn ids_do_not_expand_beyond_the_declared_bytes() {
    let mut pair = Pair::default();
    let large = transactions(0..1, 200_000);
    let mut compact = pair.offer(&vec![Arc::clone(&large[0]); 20], 20).unwrap();
    compact.bytes = 300_000;
    pair.rebuilds
        .begin(sealer(1), compact, Vec::new(), (0, ROUND_MS), &find(&large));
    let step = pair.at(0, &large);
    let answer = pair.answer(step, 20);
    assert!(matches!(pair.take(&answer, 0), Some(Step::Failed(_))));
}

#[test]
fn request_is_repeated_when_its_message_is() {
    let mut pair = Pair::default();
    let all = transactions(0..100, 90);
    pair.send(&all, &all[1..], 0);
    assert!(matches!(pair.at(WAIT_MAX_MS, &[]), Some(Step::Ask { .. })));
    let step = pair.send(&all, &[], 2_000);
    let answer = pair.answer(step, 1);
    assert_eq!(pair.take(&answer, 2_000), pair.rebuilt(98));
    assert!(pair.rebuilds.is_empty());
}

#[test]
fn each_sending_buys_a_peer_two_answers() {
    let mut pair = Pair::default();
    let all = transactions(0..100, 90);
    for _ in 0..2 {
        let request = Request::new(pair.offer(&all, 100).unwrap().digest, &[true; 200]);
        let answered = [2, 2, 2, 3].map(|peer| pair.offers.answer(node(peer), request.clone(), 0, 0).is_ok());
        assert_eq!(answered, [true, true, false, true]);
    }
}

#[test]
fn large_answer_stays_behind_a_long_queue_in_view_0_only() {
    let mut pair = Pair::default();
    let all = transactions(0..2, 200_000);
    let cases = [(2, 0, 1 << 20), (1, 0, 1 << 20), (2, 1, 1 << 20), (2, 0, 1_000)];
    let answered = cases.map(|(count, view, queued_bytes)| {
        let request = Request::new(pair.offer(&all, 2).unwrap().digest, &vec![true; count]);
        pair.offers
            .answer(node(2), request, view, queued_bytes)
            .unwrap()
            .is_some()
    });
    assert_eq!(answered, [false, true, true, true]);
}

#[test]
fn waiting_messages_are_bounded_and_end_with_their_height() {
    let mut pair = Pair::default();
    for number in 0..20 {
        let compact = pair.offer(&transactions(number..number + 1, 3_000), 1).unwrap();
        let observer = Source {
            is_sealer: false,
            ..sealer(10 + number as u8)
        };
        for source in [sealer(1), sealer(3), observer] {
            pair.rebuilds
                .begin(source, compact.clone(), Vec::new(), (0, ROUND_MS), &find(&[]));
        }
    }
    pair.rebuilds.retain(HEIGHT);
    assert_eq!(std::iter::from_fn(|| pair.at(WAIT_MAX_MS, &[])).count(), 9);
    pair.rebuilds.retain(HEIGHT + 1);
    assert!(pair.rebuilds.is_empty());
}

#[test]
fn ids_are_refused_when_too_many_or_cut_short() {
    let compact = Pair::default().offer(&transactions(0..1, 3_000), 1).unwrap();
    let decodes = |bytes: usize| {
        let ids = vec![0; bytes].into();
        Message::decode(&Message::Compact(Compact { ids, ..compact.clone() }).encode()).is_ok()
    };
    assert_eq!([800_000, 800_008, 15].map(decodes), [true, false, false]);
    assert_eq!(Message::decode(&[1, 0xc0]), Ok(None));
}
