//! Companies on machines of their own, which share nothing but the files of invitations (docs/guides/found.md).

use std::time::Duration;

use althing_e2e::{MACHINE_FUNCTIONS, Shell};

use crate::room;

const PATIENCE: Duration = Duration::from_secs(300);

/// A shell in which `a`, `b` and `c` are `althing` at three companies. The first two run group-1 from the folders agency-a and
/// agency-b, with node-0 to node-3.
pub(crate) async fn founded(options_of_init: &str) -> Shell {
    let mut desk = Shell::new().unwrap();
    for company in ["a", "b", "c"] {
        desk.add_machine(company).unwrap();
    }
    let commands = format!(
        r#"a init trade --agency agency-a --invite agency-b --nodes node-0,node-1 -f agency-a {options_of_init}
        b join agency-b-invitation.yaml --nodes node-2,node-3 -f agency-b
        a admit agency-b-application.yaml -f agency-a
        a accept group-1-welcome.yaml --phrase "$(cat agency-a/founding-phrase.txt)" --no-wait -f agency-a
        b accept group-1-welcome.yaml --phrase "$(cat agency-a/founding-phrase.txt)" -f agency-b
        "#
    );
    desk.run_commands(&commands, PATIENCE).await.unwrap();
    desk
}

/// Waits until the nodes of a company list so many sealers.
pub(crate) async fn has_sealers(desk: &Shell, company: &str, count: usize) {
    let listed = format!("[ $({company} console getSealerList | grep -cE '[0-9a-f]{{128}}') = {count} ]");
    let commands = format!("until {listed}; do sleep 0.5; done\n");
    desk.run_commands(&commands, Duration::from_secs(90)).await.unwrap();
}

/// Checks that a company's `status` describes group 1 with these words, and that its `doctor` warns of no agency.
async fn has_tolerance_without_a_warning(desk: &Shell, company: &str, words: &str) {
    let commands = format!("{company} status || true\n{company} doctor -o json || true\n");
    let said = desk.run_commands(&commands, PATIENCE).await.unwrap();
    assert!(said.contains(&format!("group 1: {words}")), "{said}");
    assert!(!said.contains("PowerConcentrated"), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn two_companies_found_a_group_with_five_commands() {
    let _room = room::enter().await;
    let desk = founded("").await;
    has_sealers(&desk, "a", 4).await;
    has_sealers(&desk, "b", 4).await;
    has_tolerance_without_a_warning(&desk, "b", "agency-a or agency-b alone can stop").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn four_companies_found_a_group_without_a_fifth_that_stops_after_the_call() {
    let _room = room::enter().await;
    let mut desk = Shell::new().unwrap();
    for company in ["a", "b", "c", "d", "e"] {
        desk.add_machine(company).unwrap();
    }
    // `script` gives `accept` a terminal, on which it asks its question.
    let commands = r#"a init trade --agency a --invite b,c,d,e -f a
        for x in b c d e; do $x join $x-invitation.yaml -f $x; done
        a admit ?-application.yaml -f a
        if echo n | script -qec 'b accept group-1-welcome.yaml -f b' /dev/null; then exit 1; fi
        [ ! -e b/group-1.yaml ]
        for x in a b c; do echo y | script -qec "$x accept group-1-welcome.yaml --no-wait -f $x" /dev/null; done
        if d accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --timeout 10 -f d 2>waited; then exit 1; fi
        grep 'admit --without' waited
        a admit --without e -f a
        # E accepts after all, so that the nodes of the others get the group that A has given up.
        e accept group-1-welcome.yaml --phrase "$(cat b/founding-phrase.txt)" --no-wait -f e
        until [ -e ../state-d/default/nodes/d-0/conf/group.1.genesis ]; do sleep 0.5; done
        for x in a b c; do $x accept group-2-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --no-wait -f $x; done
        d accept group-2-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" -f d
        # E goes on dialling, which is the only thing about its revocation that may be reported.
        for x in a d; do until $x status | grep -E '^2 .* 4 of 4' && $x doctor >found && ! grep -v 'needs no action' found | grep revocation; do sleep 0.5; done; done
        "#;
    desk.run_commands(commands, PATIENCE).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn third_company_joins_a_group_of_the_sm_edition() {
    let _room = room::enter().await;
    let desk = founded("--sm").await;
    let commands = r#"a invite agency-c -f agency-a
        c join agency-c-invitation.yaml -f agency-c
        a admit agency-c-application.yaml --phrase "$(cat agency-c/phrase.txt)" -f agency-a | tee admitted
        c accept agency-c-welcome.yaml --phrase "$(b phrase)" -f agency-c
        grep 'Next, agency-b: .* vote 0x' admitted
        "#;
    let said = desk.run_commands(commands, PATIENCE).await.unwrap();
    assert!(said.contains("agency-a or agency-b alone will no longer"), "{said}");

    // Until B has heard the phrase, C could be the registrar's invention.
    let commands = r#"until b approvals >shown && grep 'admit agency-c as a member (unverified)' shown; do sleep 0.5; done
        id=$(grep -o '^0x[0-9a-f]*' shown)
        refused 'is new to you' b vote $id
        refused 'is new to you' b vote $id --no-adopt
        refused 'the whole id' b vote ${id:0:14} --phrase "$(cat agency-c/phrase.txt)"
        b vote $id --phrase "$(cat agency-c/phrase.txt)" -f agency-b | grep passed
        "#;
    desk.run_commands(&format!("{MACHINE_FUNCTIONS}{commands}"), PATIENCE)
        .await
        .unwrap();
    has_sealers(&desk, "c", 5).await;
    let repeated = "for x in a b; do $x vote $(grep -o '^0x[0-9a-f]*' shown) -f agency-$x; done\n";
    let said = desk.run_commands(repeated, PATIENCE).await.unwrap();
    assert_eq!(said.matches("passed earlier").count(), 2, "{said}");

    // The partners' doctor names a sealer that is down, and the joiner's folder brings it back.
    let commands = r#"c down
        until ! a doctor >found && grep -q 'agency-c-0 of agency-c' found; do sleep 0.5; done
        c up
        until a doctor && c doctor; do sleep 0.5; done
        "#;
    desk.run_commands(commands, PATIENCE).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn init_alone_starts_four_agencies() {
    let _room = room::enter().await;
    let desk = Shell::new().unwrap();
    let said = desk
        .run_commands("althing init\nalthing init\nalthing up\n", PATIENCE)
        .await
        .unwrap();
    assert!(
        said.contains("In group-1 as founded, no agency alone can stop"),
        "{said}"
    );
    has_sealers(&desk, "althing", 4).await;
    has_tolerance_without_a_warning(&desk, "althing", "no agency alone can stop").await;
}
