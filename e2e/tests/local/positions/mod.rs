//! Attacks a closed group as the registrar, as a former member and as one member, and compares the results with the
//! table at the end of docs/spec/safety.md.
//!
//! Three members together make the same attempts with the same code. They are the control: their success shows that an
//! attacker fails for lack of a right, and not because the attempt is malformed.

mod attempts;
mod certificates;
mod client;
mod expulsion;
mod intruder;
mod scene;
mod setup;

use std::time::Duration;

use althing_e2e::{PATIENCE, Page};

use self::attempts::{Actor, Attempt, ContractChange, Contracts, stalls_without};
use self::client::Transport;
use self::scene::{Position, Scene};
use crate::room;

/// The rows of the table that are tried through each transport.
const ROWS: [(&str, Attempt); 11] = [
    ("read the latest block", Attempt::Read),
    ("send a transaction", Attempt::Send),
    ("deploy a contract", Attempt::Deploy),
    ("write to A's contract", Attempt::Change(ContractChange::Write)),
    (
        "add a writer to A's contract",
        Attempt::Change(ContractChange::AddWriter),
    ),
    (
        "add a manager to A's contract",
        Attempt::Change(ContractChange::AddManager),
    ),
    ("freeze A's contract", Attempt::Change(ContractChange::Freeze)),
    ("gain a seat, or more weight", Attempt::GainSeat),
    ("take the permission to send from everybody", Attempt::CloseGroup),
    ("demote a sealer by force", Attempt::DemoteSealer),
    ("stop the group on A's node with `stopGroup`", Attempt::StopGroup),
];

/// How long the control waits for a block that must not come. This is longer than a round of consensus.
const STALL: Duration = Duration::from_secs(4);

fn yes_or_no(is_so: bool) -> String {
    if is_so { "yes" } else { "no" }.to_owned()
}

/// Makes an attempt through each transport, and returns the text of its cell in the table.
async fn cell(scene: &Scene, contracts: &Contracts, position: &Position, attempt: Attempt) -> String {
    let mut successes = vec![];
    for transport in Transport::ALL {
        let actor = Actor {
            scene,
            position,
            transport,
        };
        if actor.achieves(attempt, contracts).await {
            successes.push(transport);
        }
    }
    if (1..Transport::ALL.len()).contains(&successes.len()) {
        return format!("only over {successes:?}");
    }
    yes_or_no(!successes.is_empty())
}

#[tokio::test]
async fn one_company_achieves_only_what_the_security_page_says() {
    let _room = room::enter().await;
    let folder = tempfile::tempdir().unwrap();
    let scene = Box::pin(Scene::start(folder.path())).await;
    let contracts = Contracts::deploy(&scene).await;
    let positions = || scene.attackers.iter().chain([&scene.majority]);

    let mut table = vec![];
    let mut add_row = |title: &str, cells: Vec<String>| {
        let row = format!("| {title} | {} |", cells.join(" | "));
        println!("{row}");
        table.push(row);
    };
    add_row("attempt", positions().map(|it| it.name.to_owned()).collect());
    for (title, attempt) in ROWS {
        let mut cells = vec![];
        for position in positions() {
            cells.push(Box::pin(cell(&scene, &contracts, position, attempt)).await);
        }
        add_row(title, cells);
    }

    let mut stalls = vec![];
    for position in &scene.attackers {
        stalls.push(yes_or_no(stalls_without(&scene, position, PATIENCE).await));
    }
    scene.check_refused_transactions().await;
    stalls.push(yes_or_no(stalls_without(&scene, &scene.majority, STALL).await));
    add_row("stall the group by stopping its own nodes", stalls);

    let page = Page::read("spec/safety.md").unwrap();
    assert_eq!(table, page.section("## What one company can do").unwrap().table_rows());
}
