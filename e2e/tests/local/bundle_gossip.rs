//! Issue 60, done when 3: after a founding by invitation, no file passes between the companies.

use std::time::Duration;

use crate::invitations::founded;
use crate::room;

const PATIENCE: Duration = Duration::from_secs(200);
const GROUP: &str = "apiVersion: althing.dev/v1alpha1\nkind: Group\nmetadata: {name: group-2}\nspec:\n  consortium: trade\n  groupId: 2\n  \
    genesis: {timestamp: \"2026-01-01T00:00:00Z\", sealers: [node-0, node-2]}\n";

#[tokio::test(flavor = "multi_thread")]
async fn second_group_and_moved_node_need_no_file() {
    let _room = room::enter().await;
    let desk = founded("").await;
    for folder in ["agency-a", "agency-b"] {
        std::fs::write(desk.folder().join(folder).join("group-2.yaml"), GROUP).unwrap();
    }
    // `up` ends when the group has its first blocks, which take the sealers of both.
    let said = desk
        .run_commands("a up >of-a &\nb up\nwait $!\ncat of-a\n", PATIENCE)
        .await
        .unwrap();
    assert_eq!(said.matches("2 of 2 nodes are ready").count(), 2, "{said}");
    desk.run_commands("a console --group 2 getBlockNumber\n", PATIENCE)
        .await
        .unwrap();

    // The restart takes a quorum of A's sealers and a lease. Group 2 could not spare node-2.
    let commands = r#"port=$(( $(b status -o json | grep -oE '"p2p": "127.0.0.1:[0-9]+' | cut -d: -f3 | sed -n 2p) + 5 ))
        sed -i "/name: node-3/,\$ s/^  agency: agency-b/&\n  p2p: {port: $port}/" agency-b/nodes.yaml
        b up
        until a up >/dev/null && grep -q ":$port" ../state-a/default/nodes/node-0/nodes.json; do sleep 0.5; done
        until a status >status && grep -q '4 of 4' status; do sleep 0.5; done
        a doctor
        "#;
    desk.run_commands(commands, PATIENCE).await.unwrap();
}
