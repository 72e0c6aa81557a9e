//! What the companies learn from each other's bundles, which their nodes pass on after a founding by invitation.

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

/// Follows "Start a group despite a false checkpoint" in docs/guides/history.md.
#[tokio::test(flavor = "multi_thread")]
async fn committee_starts_a_group_for_which_a_partner_signed_a_false_checkpoint() {
    let _room = room::enter().await;
    let desk = founded("").await;
    let group = "apiVersion: althing.dev/v1alpha1\nkind: Group\nmetadata: {name: group-2}\nspec:\n  consortium: trade\n  \
        groupId: 2\n  genesis:\n    timestamp: \"2026-01-01T00:00:00Z\"\n    sealers: [node-0, node-1, node-2]\n    \
        committee: {seats: [{agency: agency-a, weight: 1}], threshold: 50}\n";
    std::fs::write(desk.folder().join("group-2.yaml"), group).unwrap();

    // B starts the group on its own node first, and signs an invented block 50.
    let lie = r#"cp group-2.yaml agency-b
        genesis=$(b up 2>&1 | grep -oE 'have the hash 0x[0-9a-f]+' | sed -n '1s/.* //p')
        sed -i "s/^  genesis:/&\n    hash: \"$genesis\"/" agency-b/group-2.yaml
        b up --timeout 1 || true
        conf=../state-b/default/nodes/node-2/conf
        until grep -qs '"height"' $conf/group.1.checkpoint; do sleep 0.5; done
        sed "s/\"genesis\": .*/\"genesis\": \"$genesis\",/; s/\"height\": .*/\"height\": 50,/" \
          $conf/group.1.checkpoint >$conf/group.2.checkpoint
        b up --timeout 1 || true
        b bundle export --for agency-a >bundle
        a bundle import bundle -f agency-a
        cp group-2.yaml agency-a
        until a up --timeout 2 >said 2>&1 || grep -q 'node-1 is not ready: .* below its checkpoint' said; do sleep 0.5; done
        cat said
        "#;
    let said = desk.run_commands(lie, PATIENCE).await.unwrap();
    assert!(
        said.contains("block 50, the checkpoint that agency-b has signed"),
        "{said}"
    );

    let remedy = r#"echo '  agreed: {members: [{node: node-2, role: Free, change: 1}]}' >>agency-a/group-2.yaml
        a up --timeout 1 || true
        a recover group-2 --restored --force --sealers node-0,node-1 --as agency-a >document
        { echo '  recovery: |'; sed 's/^/    /' document; } >>agency-a/group-2.yaml
        a up
        "#;
    let said = desk.run_commands(remedy, PATIENCE).await.unwrap();
    assert!(said.contains("2 of 2 nodes are ready"), "{said}");
}
