//! The permission read on the channel, for an application whose certificate is valid and has no entry.

use althing_rpc::{Limits, method_names};
use althing_types::permissions::Grantees;
use serde_json::json;

use super::{Channel, RPC, TOPICS, events, request};

#[tokio::test]
async fn closed_groups_give_no_answer_event_or_block() {
    let channel = Channel::start(Limits::default()).await;
    let mut application = channel.connect(3).await;
    application.send(TOPICS, 1, r#"["_block_notify_1"]"#).await;
    application.is_served().await;
    for group in &channel.groups {
        *group.readers.write().unwrap() = Grantees::new([]).unwrap();
    }
    channel.server.group.commit(vec![]);

    // `ask` also fails if a notification of that block comes between these answers.
    for method in method_names() {
        let answer = application.ask(RPC, request(method, json!([1, "0x00"]))).await.json();
        assert_eq!(answer["error"]["code"], 4100, "{method}: {answer}");
    }
    assert_ne!(events::ask(&mut application, events::REGISTER, json!({})).await, 0);
}
