//! Four founders and a regulator, each with a state directory of its own, take all decisions about their members.

use althing_e2e::decisions;

use crate::room;

#[tokio::test(flavor = "multi_thread")]
async fn consortium_admits_opens_a_group_expels_and_lets_leave_under_load() {
    let _room = room::enter().await;
    decisions::on_machines().await.unwrap();
}
