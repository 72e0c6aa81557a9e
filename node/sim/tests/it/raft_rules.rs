//! The rules of Raft that seeds rarely depend on, shown on single cores.

use alloy_primitives::{B256, Bytes};
use althing_consensus::raft::{Body, Message, RaftProtocol, decode_message};
use althing_consensus::{
    BlockSummary, BuiltBlock, Candidate, Consensus, Head, Input, Limits, MessageRefusal, Now, Outcome, Output,
    Protocol, Record, RecoveredHeight, Settings, Slot, Start, Timer, WorkReason, open_envelope,
};
use althing_replication::StartLog;
use althing_sim::Crypto;
use althing_types::{NodeId, SealerSet};

const LIMITS: Limits = Limits { block_bytes: 4_096 };
const HEAD: Head = Head {
    height: 9,
    hash: B256::repeat_byte(9),
    unix_ms: 0,
};
const BLOCK: B256 = B256::repeat_byte(10);
const HEAD_TERM: u64 = 4;

fn id(node: usize) -> NodeId {
    NodeId::new(Crypto::default().keys[node].public_key())
}

/// Takes any bytes for the next block, whose contents do not matter here.
fn summarise(_: &Bytes) -> Option<BlockSummary> {
    Some(BlockSummary {
        height: HEAD.height + 1,
        parent: HEAD.hash,
        hash: BLOCK,
        unix_ms: 0,
    })
}

fn candidate() -> Candidate {
    Candidate {
        height: HEAD.height + 1,
        parent: HEAD.hash,
        hash: BLOCK,
        unix_ms: 0,
        bytes: Bytes::from_static(b"block"),
    }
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
    read.verify(None, &summarise, Crypto::default().suite.as_ref(), B256::ZERO.into())
        .map(Input::Message)
}

struct Node {
    core: Box<dyn Consensus>,
    log: Vec<Record>,
    start_log: StartLog,
    now: Now,
}

impl Node {
    fn start(node: usize, log: Vec<Record>) -> Self {
        Self::start_at(HEAD, node, log)
    }

    fn start_at(head: Head, node: usize, log: Vec<Record>) -> Self {
        let Crypto { suite, keys, .. } = Crypto::default();
        let mut started = Self {
            core: RaftProtocol.create(keys[node].clone(), suite.hash_fn(), B256::ZERO, Settings::default()),
            start_log: StartLog::new(log.clone()),
            log,
            now: Now::default(),
        };
        started.start_core(head, None);
        started
    }

    fn start_core(&mut self, head: Head, recovered: Option<RecoveredHeight>) {
        let log = self.start_log.next_start();
        self.step(Input::Start(Start {
            head,
            head_view: HEAD_TERM,
            sealers: sealers(),
            log,
            abstain_through: None,
            recovered,
        }));
    }

    /// Node 0, elected in the term after the head's.
    fn leader() -> Self {
        let mut node = Self::start(0, vec![]);
        node.times_out(1_000);
        node.hears(&message(1, HEAD_TERM + 1, Body::PreVoteGranted));
        node.hears(&message(1, HEAD_TERM + 1, Body::Vote { candidate: id(0) }));
        assert!(node.leads());
        node
    }

    fn leads(&self) -> bool {
        self.core.status().leader == Some(id(0))
    }

    fn times_out(&mut self, after_ms: u64) -> Vec<Message> {
        self.now.monotonic_ms += after_ms;
        self.step(Input::Wake(Timer::Round))
    }

    /// The messages that it sends. Disk and execution take no time, and a build never ends.
    fn step(&mut self, input: Input) -> Vec<Message> {
        let mut sent = Vec::new();
        for output in self.core.step(self.now, input) {
            sent.extend(match output {
                Output::Persist { id, height, record } => {
                    if self.start_log.persisted(height, &record) {
                        self.log.retain(|it| it.height() != height);
                    }
                    self.log.push(RaftProtocol.decode_record(&record).unwrap());
                    self.step(Input::Persisted(id))
                }
                Output::Execute { candidate, .. } => self.step(Input::Executed {
                    hash: candidate.hash,
                    outcome: Outcome::Valid {
                        next_sealers: sealers(),
                    },
                }),
                Output::Send { message, .. } => {
                    vec![decode_message(&open_envelope(&message).1, LIMITS, &summarise).unwrap()]
                }
                _ => Vec::new(),
            });
        }
        sent
    }

    fn hears(&mut self, message: &Message) -> Vec<Message> {
        self.step(verified(message).unwrap())
    }

    fn votes(&mut self, candidate: usize, term: u64, acknowledged: u64) -> bool {
        let stand = Message {
            height: self.core.status().height,
            ..message(candidate, term, Body::RequestVote { acknowledged })
        };
        !self.hears(&stand).is_empty()
    }

    fn acknowledges(&mut self, term: u64) -> Option<Message> {
        self.hears(&message(2, term, Body::Propose(candidate()))).pop()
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
fn term_and_vote_outlive_the_pruning_and_every_restart() {
    let mut node = Node::start(0, vec![]);
    assert!(node.votes(1, 6, 0) && node.votes(1, 7, 0));
    // Later blocks of an older term, whose certificates do not tell of the vote.
    let head = Head {
        height: HEAD.height + 5,
        ..HEAD
    };
    node.log.retain(|it| it.height() > head.height);
    let mut new_process = Node::start_at(head, 0, node.log.clone());
    for node in [&mut new_process, &mut node] {
        node.start_core(head, None);
        assert_eq!(node.core.status().view, 7);
        assert_eq!([node.votes(2, 7, 0), node.votes(2, 8, 0)], [false, true]);
    }
}

#[test]
fn each_height_and_each_recovery_has_terms_of_its_own() {
    let mut node = Node::start(0, vec![]);
    let last = (HEAD.height + 1) << 24;
    assert_eq!(
        [u64::MAX, last, last + 1].map(|term| node.votes(1, term, 0)),
        [false, true, false]
    );
    let height = HEAD.height + 1;
    let digest = B256::repeat_byte(1);
    node.start_core(HEAD, Some(RecoveredHeight { height, digest }));
    assert!(node.votes(1, last + 1, 0));
    node.start_core(Head { height, ..HEAD }, None);
    assert!(node.votes(1, last + (1 << 24), 0));
}

/// An answer to a heartbeat.
fn follow(height: u64, term: u64) -> Message {
    let proposed = 0;
    let unix_ms = 0;
    Message {
        height,
        ..message(1, term, Body::Follow { proposed, unix_ms })
    }
}

#[test]
fn follower_that_is_behind_deposes_no_leader() {
    let mut node = Node::leader();
    node.hears(&follow(HEAD.height, 99));
    assert!(node.leads());
    node.hears(&follow(HEAD.height + 1, 99));
    assert!(!node.leads());
}

#[test]
fn overdue_leader_resigns_and_stands_after_the_others() {
    // It builds in vain, or cannot catch up, or has nothing to do.
    for (on, ahead, stays) in [(true, 0, false), (false, 1, false), (false, 0, true)] {
        let mut node = Node::leader();
        let reason = WorkReason::Pool;
        node.step(Input::Work { reason, on });
        let leads = [(); 5].map(|()| {
            node.hears(&follow(HEAD.height + 1 + ahead, HEAD_TERM + 1));
            node.times_out(2_000);
            node.leads()
        });
        assert_eq!(leads, [true, true, true, true, stays]);
        if !stays {
            assert_eq!([3_000, 3_000].map(|ms| node.times_out(ms).len()), [0, 1]);
        }
    }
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

fn pre_vote(sender: usize, term: u64) -> Message {
    message(sender, term, Body::PreVote { acknowledged: 0 })
}

#[test]
fn new_group_holds_no_election_until_a_block_is_needed() {
    let mut node = Node::start(0, vec![]);
    node.step(Input::Start(Start {
        head: HEAD,
        head_view: 0,
        sealers: sealers(),
        log: vec![],
        abstain_through: None,
        recovered: None,
    }));
    assert_eq!(node.times_out(60_000), []);
    let reason = WorkReason::Pool;
    node.step(Input::Work { reason, on: true });
    assert_eq!(node.times_out(1_000), [pre_vote(0, 1)]);
}

#[test]
fn leader_sends_four_heartbeats_a_second() {
    let mut node = Node::leader();
    for _ in 0..4 {
        node.now.monotonic_ms += 250;
        let sent = node.step(Input::Wake(Timer::Resend));
        assert_eq!(sent, [message(0, HEAD_TERM + 1, Body::Heartbeat)]);
    }
}

#[test]
fn heartbeat_is_answered_in_the_newest_term_and_followed_unless_it_is_outdated() {
    for (term, leader) in [
        (HEAD_TERM - 1, None),
        (HEAD_TERM, Some(id(2))),
        (HEAD_TERM + 1, Some(id(2))),
    ] {
        let mut node = Node::start(1, vec![]);
        let answer = node.hears(&message(2, term, Body::Heartbeat));
        assert_eq!(answer, [follow(HEAD.height + 1, term.max(HEAD_TERM))]);
        assert_eq!(node.core.status().leader, leader, "term {term}");
    }
}

#[test]
fn abstaining_follower_neither_answers_nor_campaigns() {
    let through = HEAD.height + 1;
    let mut node = Node::start(0, vec![Record::Abstain { through }]);
    assert_eq!(node.hears(&message(2, HEAD_TERM, Body::Heartbeat)), []);
    assert_eq!(node.core.status().leader, Some(id(2)));
    assert_eq!(node.times_out(60_000), []);
    assert_eq!(node.core.status().leader, None);
}

#[test]
fn leader_resigns_after_two_seconds_without_a_majority() {
    for answered_periods in [0, 1] {
        let mut node = Node::leader();
        for _ in 0..answered_periods {
            node.hears(&follow(HEAD.height + 1, HEAD_TERM + 1));
            node.times_out(2_000);
        }
        node.times_out(1_999);
        assert!(node.leads());
        assert_eq!(node.times_out(1), [], "it waits for its turn to campaign");
        assert!(!node.leads());
        assert_eq!(node.times_out(1_000), [pre_vote(0, HEAD_TERM + 2)]);
    }
}

/// The followers may be silent because they reject the block, which this node would have to propose again.
#[test]
fn leader_whose_proposal_is_unanswered_lets_the_others_campaign_first() {
    let mut node = Node::leader();
    let slot = Slot {
        height: HEAD.height + 1,
        view: HEAD_TERM + 1,
    };
    let built = Some(BuiltBlock {
        candidate: candidate(),
        next_sealers: sealers(),
    });
    node.step(Input::Built { slot, built });
    node.times_out(2_000);
    assert!(!node.leads());
    assert_eq!([3_000, 3_000].map(|ms| node.times_out(ms).len()), [0, 1]);
}

#[test]
fn pre_vote_is_granted_only_if_the_leader_is_silent_or_asks_for_it() {
    let leader = 2;
    for (sender, silent_ms, is_granted) in [(1, 0, false), (1, 749, false), (1, 750, true), (leader, 0, true)] {
        let mut node = Node::start(0, vec![]);
        node.now.monotonic_ms = 10_000;
        node.hears(&message(leader, HEAD_TERM, Body::Heartbeat));
        node.now.monotonic_ms += silent_ms;
        let granted = message(0, HEAD_TERM + 1, Body::PreVoteGranted);
        let answer = node.hears(&pre_vote(sender, HEAD_TERM + 1));
        assert_eq!(
            answer.contains(&granted),
            is_granted,
            "node {sender} after {silent_ms} ms"
        );
    }
    assert_eq!(Node::leader().hears(&pre_vote(1, HEAD_TERM + 2)), []);
}
