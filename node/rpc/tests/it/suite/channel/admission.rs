//! The allowlist, the permission read and `limit_req`, for each kind of frame.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;

use althing_rpc::Limits;
use althing_rpc::backend::NodeBackend as _;
use althing_types::permissions::Grantees;
use serde_json::{Value, json};
use tokio::io::AsyncReadExt;

use super::super::chain::{MemoryGroup, node_id};
use super::super::server::{node, soon};
use super::super::transactions::{fisco, fisco_request};
use super::{Application, Channel, HEARTBEAT, RPC, TOPICS, request};

const FILTER: u16 = 0x15;
const AMOP_REQUEST: u16 = 0x30;
const AMOP_ANSWER: u16 = 0x31;
const BLOCK: u16 = 0x1001;
/// Far more than a limit of one a second lets through.
const TRIES: u64 = 40;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Rule {
    Open,
    Allowlist,
    Read,
    GroupRate,
    NodeRate,
}

impl Rule {
    fn limits(self) -> Limits {
        Limits {
            requests_per_second: (self == Self::NodeRate).then_some(1),
            ..Limits::default()
        }
    }

    fn impose(self, group: &MemoryGroup) {
        group.has_allowlist.store(self == Self::Allowlist, Ordering::Relaxed);
        *group.requests_per_second.write().unwrap() = (self == Self::GroupRate).then_some(1);
        *group.readers.write().unwrap() = match self {
            Self::Read => Grantees::new([]).unwrap(),
            _ => Grantees::default(),
        };
    }
}

/// An application that notes the kinds of all frames that it gets.
struct Probe {
    application: Application,
    seen: BTreeSet<u16>,
    /// The seq of the last request.
    seq: u32,
}

impl Probe {
    async fn of(channel: &Channel) -> Self {
        let application = channel.connect(3).await;
        let seen = BTreeSet::new();
        Self {
            application,
            seen,
            seq: 0,
        }
    }

    /// The result and the JSON of the next frame of this kind.
    async fn next_of(&mut self, kind: u16) -> (i64, Value) {
        loop {
            let mut head = [0; 42];
            soon(self.application.0.read_exact(&mut head)).await.unwrap();
            let word = |at: usize| i32::from_be_bytes(head[at..at + 4].try_into().unwrap());
            let mut body = vec![0; word(0) as usize - 42];
            soon(self.application.0.read_exact(&mut body)).await.unwrap();
            let found = u16::from_be_bytes([head[4], head[5]]);
            self.seen.insert(found);
            // The hash of an earlier transaction comes a second time.
            let is_repeat = found == RPC && head[6..38] != *format!("{:032}", self.seq).as_bytes();
            if found == kind && !is_repeat {
                let json = serde_json::from_slice(body.strip_prefix(&[1]).unwrap_or(&body));
                return (word(38).into(), json.unwrap_or_default());
            }
        }
    }

    async fn ask(&mut self, kind: u16, body: impl AsRef<[u8]>) -> Value {
        self.seq += 1;
        self.application.send(kind, self.seq, body).await;
        self.next_of(kind).await.1
    }

    async fn code(&mut self, method: &str, params: Value) -> i64 {
        let answer = self.ask(RPC, request(method, params)).await;
        answer["error"]["code"].as_i64().unwrap_or_default()
    }

    /// The last code other than 0 among many requests.
    async fn refusal(&mut self, kind: u16, body: impl Fn(u64) -> String) -> i64 {
        let mut refusal = 0;
        for number in 0..TRIES {
            let answer = self.ask(kind, body(number)).await;
            let answer = answer.get(0).unwrap_or(&answer);
            let code = answer["error"]["code"].as_i64().or_else(|| answer["result"].as_i64());
            refusal = code.filter(|code| *code != 0).unwrap_or(refusal);
        }
        refusal
    }

    async fn subscribe(&mut self, topics: Value) {
        self.application.send(TOPICS, 1, topics.to_string()).await;
        self.ask(HEARTBEAT, "").await;
    }

    async fn send_to(&mut self, topic: &str) {
        let body = [&[topic.len() as u8 + 1], topic.as_bytes()].concat();
        self.application.send(AMOP_REQUEST, 2, body).await;
    }
}

#[tokio::test]
async fn each_rule_holds_for_each_kind_of_frame() {
    let elsewhere = Channel::start(Limits::default()).await;
    // The codes of a call about a group, one about the node, a filter and an AMOP request without subscribers; whether frames are pushed.
    for (rule, of_group, of_node, of_filter, of_amop, is_pushed) in [
        (Rule::Open, 0, 0, 0, 100, true),
        (Rule::Allowlist, -40012, -40012, -41006, 103, false),
        (Rule::Read, 4100, 4100, -41006, 103, false),
        (Rule::GroupRate, -40011, 0, -40011, 100, true),
        (Rule::NodeRate, -40011, -40011, -40011, 100, true),
    ] {
        let channel = Channel::start(rule.limits()).await;
        let topic = format!("{rule:?}");
        let mut probe = Probe::of(&channel).await;
        let mut sender = Probe::of(&elsewhere).await;
        probe.subscribe(json!(["_block_notify_1", topic])).await;
        channel.groups.iter().for_each(|group| rule.impose(group));
        channel.server.group.commit(vec![]);
        sender.send_to(&topic).await;
        sender.ask(HEARTBEAT, "").await;

        let call = |_| request("getBlockNumber", json!([1]));
        let transaction = |number| {
            let sent = fisco(fisco_request(10 + number));
            request("sendRawTransaction", json!([1, sent.transaction.raw()]))
        };
        let filter = json!({"groupID": 1, "filterID": "f", "fromBlock": 1000});
        let found = [
            probe.refusal(RPC, call).await,
            probe.refusal(RPC, |number| format!("[{}]", call(number))).await,
            probe.refusal(RPC, |_| request("eth_blockNumber", json!([]))).await,
            probe.refusal(RPC, transaction).await,
            probe.refusal(RPC, |_| request("getPeers", json!([1]))).await,
            probe.refusal(FILTER, |_| format!("\x01{filter}")).await,
        ];
        assert_eq!(
            found,
            [of_group, of_group, of_group, of_group, of_node, of_filter],
            "{rule:?}"
        );
        probe.send_to("without subscribers").await;
        assert_eq!(probe.next_of(AMOP_ANSWER).await.0, of_amop, "{rule:?}");
        for kind in [BLOCK, AMOP_REQUEST] {
            if is_pushed && !probe.seen.contains(&kind) {
                probe.next_of(kind).await;
            }
            assert_eq!(probe.seen.contains(&kind), is_pushed, "{rule:?} {kind:#x}");
        }
    }
}

#[tokio::test]
async fn refusing_group_is_hidden_and_charges_the_node_nothing() {
    for (rule, code) in [(Rule::Allowlist, -40012), (Rule::Read, 4100)] {
        let channel = Channel::start(Rule::NodeRate.limits()).await;
        rule.impose(&channel.server.group);
        let mut probe = Probe::of(&channel).await;
        for _ in 0..TRIES {
            for method in [
                "getBlockNumber",
                "queryGroupStatus",
                "sendRawTransaction",
                "eth_gasPrice",
            ] {
                assert_eq!(probe.code(method, json!([1])).await, code, "{method}");
            }
            assert_eq!(probe.code("stopGroup", json!([2])).await, 4100);
        }
        assert_eq!(probe.code("getBlockNumber", json!([2])).await, 0);
        assert_eq!(
            probe.ask(RPC, request("getGroupList", json!([]))).await["result"],
            json!([2])
        );
    }
}

#[tokio::test]
async fn amop_has_the_topics_of_a_client_while_a_group_admits_it() {
    let channel = Channel::start(Limits::default()).await;
    let node = node().1;
    // It sorts before the topics of other tests, of which only the first are listed.
    let topic = "!topic".to_owned();
    let is_registered = || {
        node.amop().tick();
        node.amop().topics_of(&node_id(1)).contains(&topic)
    };
    let impose = |rule: Rule| channel.groups.iter().for_each(|group| rule.impose(group));
    impose(Rule::Allowlist);
    let mut probe = Probe::of(&channel).await;
    probe.subscribe(json!([topic])).await;
    assert!(!is_registered());
    for (rule, expected) in [(Rule::Open, true), (Rule::Read, false)] {
        impose(rule);
        probe.ask(HEARTBEAT, "").await;
        assert_eq!(is_registered(), expected, "{rule:?}");
    }
}
