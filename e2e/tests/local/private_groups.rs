//! Two of three companies open a private group (docs/guides/members.md, "Add a group").

use std::time::Duration;

use althing_e2e::{MACHINE_FUNCTIONS, Page, Shell};

use crate::room;

const PATIENCE: Duration = Duration::from_secs(300);

/// Founds group-1 with two sealers of agency-a, and one each of agency-b and agency-c.
const FOUND: &str = r#"a init trade --agency agency-a --invite agency-b,agency-c --nodes 2 -f agency-a
    for x in b c; do $x join agency-$x-invitation.yaml --nodes 1 -f agency-$x; done
    a admit agency-?-application.yaml -f agency-a
    for x in a b; do $x accept group-1-welcome.yaml --phrase "$(cat agency-a/founding-phrase.txt)" --no-wait -f agency-$x; done
    c accept group-1-welcome.yaml --phrase "$(cat agency-a/founding-phrase.txt)" -f agency-c
    "#;

const FUNCTIONS: &str = r#"
    offered() { $1 approvals | grep -oE '^0x[0-9a-f]{64}'; }
    is_clean() { $1 doctor | grep 'nothing is wrong'; }
    "#;

/// An offer that nobody accepts disturbs neither side, and can be withdrawn.
const IGNORED: &str = r#"a open-group draft --with agency-c
    eventually 'offered c'
    id=$(offered c)
    eventually 'is_clean c'
    a up
    a restart agency-a-0
    a open-group draft --withdraw
    [ ! -e agency-a/group-draft.yaml ]
    eventually 'c approvals 2>&1 | grep "No proposal"'
    refused 'no proposal with the id' c vote $id
    eventually 'is_clean a'
    "#;

/// Neither an anonymous client nor the third company gets anything of the group.
const CLOSED: &str = r#"number=$(sed -n 's/^  groupId: //p' agency-a/group-deal.yaml)
    rpc() { $1 status -o json | grep -oE '"rpc": "[^"]+' | cut -d'"' -f4 | sed -n 1p; }
    ask() { curl -sS -d '{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}' "${@:2}" "$(rpc $1)/group/$number"; }
    ask a | grep 'permission read'
    ask b -H "Authorization: Bearer $(b token create app)" | grep '"result"'
    token=$(c token create app)
    for at in a c; do ask $at -H "Authorization: Bearer $token" >answer; if grep '"result"' answer; then exit 1; fi; done
    refused 'no proposal with the id' c vote $id
    if grep -rlE "\bdeal\b|$(printf '"deal"' | od -An -tx1 | tr -d ' \n')" ../state-c/default --include='*.json' --include='*.log'; then exit 1; fi
    "#;

/// The group tolerates no fault, and still holds up no restart.
const RESTARTS: &str = r#"a restart agency-a-0
    b restart agency-b-0
    refused 'pauseUntil' b stop agency-b-0
    for x in a b c; do eventually "is_clean $x"; done
    "#;

/// Once the partner is gone, every refusal names the way out, and the node restarts again after it.
const ABANDONED: &str = r#"refused 'can vote you out' a leave --group deal --abandon --yes
    a open-group pair --with agency-c
    eventually 'offered c'
    c vote $(offered c)
    c console stopGroup agency-c-0 $(sed -n 's/^  groupId: //p' agency-c/group-pair.yaml)
    eventually "{ a leave --group pair --abandon 2>&1 || true; } | grep 'add --yes'"
    for words in 'restart agency-a-0' 'leave --group pair' 'expel agency-c --group pair' 'open-group pair --withdraw'; do
        refused 'leave --group pair --abandon' a $words
    done
    a leave --group pair --abandon --yes
    [ ! -e agency-a/group-pair.yaml ]
    a leave --group pair --abandon --yes | grep 'already ended'
    a restart agency-a-0
    eventually 'is_clean a'
    "#;

#[tokio::test(flavor = "multi_thread")]
async fn two_of_three_companies_open_a_group_that_is_closed_and_pauses_for_restarts() {
    let _room = room::enter().await;
    let mut desk = Shell::new().unwrap();
    for company in ["a", "b", "c"] {
        desk.add_machine(company).unwrap();
    }
    let run = async |commands: &str| {
        let script = format!("{MACHINE_FUNCTIONS}{FUNCTIONS}{commands}");
        desk.run_commands(&script, PATIENCE).await.unwrap()
    };
    run(FOUND).await;
    run(IGNORED).await;

    let section = Page::read("guides/members.md").unwrap();
    let blocks = section.section("## Add a group").unwrap().blocks("sh").unwrap();
    let on_machine = |block: &String| block.replace("as_", "");
    let [open, list, accept] = <[String; 3]>::try_from(Vec::from_iter(blocks.iter().map(on_machine))).unwrap();
    let opened = run(&open).await;
    let id = opened.split_whitespace().last().unwrap();
    let repeated = run(&open).await;
    assert!(repeated.contains(id) && !repeated.contains("Written"), "{repeated}");
    let card = run(&format!("eventually 'offered b'\n{list}")).await;
    for words in [
        id,
        "agency-a-0 of agency-a",
        "agency-b-0 of agency-b",
        "accepted by agency-a",
    ] {
        assert!(card.contains(words), "{words} in {card}");
    }
    let accept = accept.replace("ID", id);
    let accepted = run(&format!(
        "{accept}{accept}cmp agency-a/group-deal.yaml agency-b/group-deal.yaml\n"
    ))
    .await;
    assert_eq!(accepted.matches("deal runs.").count(), 2, "{accepted}");

    run(&format!("id={id}\n{CLOSED}")).await;
    run(RESTARTS).await;
    run(ABANDONED).await;
}
