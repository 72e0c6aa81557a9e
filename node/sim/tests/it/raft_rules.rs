//! The rules of Raft that seeds rarely depend on, shown on single cores.

use alloy_primitives::B256;
use althing_consensus::raft::{Body, Message, RaftProtocol, decode_message};
use althing_consensus::{
    Consensus, Head, Input, Limits, MessageRefusal, Now, Outcome, Output, Protocol, Record, Settings, Start,
};
use althing_sim::Crypto;
use althing_sim::block::{Block, Reader};
use althing_types::{NodeId, SealerSet};

const LIMITS: Limits = Limits { block_bytes: 4_096 };
const HEAD: Head = Head {
    height: 9,
    hash: B256::repeat_byte(9),
    unix_ms: 0,
};
const HEAD_TERM: u64 = 4;

fn id(node: usize) -> NodeId {
    NodeId::new(Crypto::toy().keys[node].public_key())
}

fn reader() -> Reader {
    Reader::new(Crypto::toy().suite.hash_fn())
}

fn sealers() -> SealerSet {
    SealerSet::new((0..3).map(id).collect())
}

fn message(sender: usize, term: u64, body: Body) -> Message {
    Message {
        sender: id(sender),
        height: HEAD.height + 1,
        parent: HEAD.hash,
        term,
        body,
    }
}

fn verified(message: &Message) -> Result<Input, MessageRefusal> {
    let read = RaftProtocol.read_message(&message.encode(), LIMITS)?;
    read.verify(None, &reader(), Crypto::toy().suite.as_ref(), B256::ZERO.into())
        .map(Input::Message)
}

struct Node {
    core: Box<dyn Consensus>,
    log: Vec<Record>,
}

impl Node {
    fn start(node: usize, log: Vec<Record>) -> Self {
        let Crypto { suite, keys } = Crypto::toy();
        let core = RaftProtocol.create(keys[node].clone(), suite.hash_fn(), B256::ZERO, Settings::default());
        let mut started = Self { core, log: log.clone() };
        started.step(Input::Start(Start {
            head: HEAD,
            head_view: HEAD_TERM,
            sealers: sealers(),
            log,
            abstain_through: None,
            recovered: None,
        }));
        started
    }

    /// The messages that it sends. Disk and execution take no time.
    fn step(&mut self, input: Input) -> Vec<Message> {
        let mut sent = Vec::new();
        for output in self.core.step(Now::default(), input) {
            sent.extend(match output {
                Output::Persist { id, record, .. } => {
                    self.log.push(RaftProtocol.decode_record(&record).unwrap());
                    self.step(Input::Persisted(id))
                }
                Output::Execute { candidate, .. } => self.step(Input::Executed {
                    hash: candidate.hash,
                    outcome: Outcome::Valid {
                        next_sealers: sealers(),
                    },
                }),
                Output::Send { message, .. } => vec![decode_message(&message, LIMITS, &reader()).unwrap()],
                _ => Vec::new(),
            });
        }
        sent
    }

    fn hears(&mut self, message: &Message) -> Vec<Message> {
        self.step(verified(message).unwrap())
    }

    fn votes(&mut self, candidate: usize, term: u64, acknowledged: u64) -> bool {
        !self
            .hears(&message(candidate, term, Body::Stand { acknowledged }))
            .is_empty()
    }

    fn acknowledges(&mut self, term: u64) -> Option<Message> {
        let block = Block {
            height: HEAD.height + 1,
            parent: HEAD.hash,
            ..Block::genesis()
        };
        self.hears(&message(2, term, Body::Propose(block.candidate(reader().hash))))
            .pop()
    }
}

#[test]
fn acknowledgements_of_two_terms_do_not_add_up() {
    let [mut first, mut second] = [0, 1].map(|node| Node::start(node, vec![]));
    first.acknowledges(5).unwrap();
    first.hears(&second.acknowledges(6).unwrap());
    assert_eq!(first.core.status().head, HEAD);
    first.acknowledges(6).unwrap();
    assert_eq!(first.core.status().head.height, HEAD.height + 1);
}

#[test]
fn vote_and_acknowledged_block_bind_after_a_restart() {
    let mut node = Node::start(0, vec![]);
    node.acknowledges(5).unwrap();
    assert!(!node.votes(1, 5, 5), "the term has a leader");
    assert!(node.votes(1, 7, 5));
    let mut node = Node::start(0, node.log);
    assert_eq!(node.acknowledges(6), None);
    assert_eq!(
        [node.votes(2, 7, 5), node.votes(2, 8, 4), node.votes(2, 9, 5)],
        [false, false, true]
    );
}

#[test]
fn sealer_skips_the_terms_that_a_lost_disk_may_have_held() {
    let lost = |through| Node::start(0, vec![Record::Abstain { through }]);
    assert!(lost(0).votes(1, HEAD_TERM + 1, 0));
    assert!(!lost(HEAD.height + 1).votes(1, HEAD_TERM + 9, 0));
    let mut node = lost(HEAD.height);
    assert_eq!([1, 2].map(|step| node.votes(1, HEAD_TERM + step, 0)), [false, true]);
}

#[test]
fn observers_and_other_chains_change_no_term() {
    let mut node = Node::start(0, vec![]);
    node.hears(&message(3, 99, Body::Heartbeat));
    node.hears(&Message {
        parent: B256::ZERO,
        ..message(1, 99, Body::Heartbeat)
    });
    assert_eq!((node.core.status().view, node.core.status().leader), (HEAD_TERM, None));
}

#[test]
fn acknowledgement_is_refused_for_another_term_or_sender() {
    let ack = Node::start(0, vec![]).acknowledges(5).unwrap();
    for forged in [Message { term: 6, ..ack.clone() }, Message { sender: id(1), ..ack }] {
        assert!(verified(&forged).unwrap_err().is_malice());
    }
}
