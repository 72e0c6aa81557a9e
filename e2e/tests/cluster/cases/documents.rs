//! The pages for agencies that share nothing, followed word by word (issue 5, done when 9).

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::operator::definitions;
use althing_e2e::{Page, Shell};
use anyhow::Context;
use tokio::sync::Mutex;

/// In this order, each with the section that is followed; where none is named, the whole page is.
const PAGES: [(&str, Option<&str>); 3] = [
    ("operations/changes.md", Some("## Between companies")),
    ("operations/rotate.md", Some("### Agencies in other namespaces")),
    ("operations/revoke.md", Some("## In other agencies' namespaces")),
];
/// The namespaces that the pages name.
const NAMESPACES: [&str; 3] = ["agency-a", "agency-b", "agency-c"];
/// Held by the case that has those namespaces.
static TURN: Mutex<()> = Mutex::const_new(());
/// For one page; each command that waits says itself how long.
const PATIENCE: Duration = Duration::from_secs(600);

/// The commands of a section of start.md, of which `count` are Althing's.
fn commands_of_start(section: &str, count: usize) -> anyhow::Result<String> {
    let commands = Page::read("operations/start.md")?.section(section)?.commands()?;
    let found = commands.lines().filter(|line| line.contains("althing ")).count();
    anyhow::ensure!(found == count, "{section} has {found} commands, not {count}");
    Ok(commands)
}

async fn follow(case: &Case, desk: &Shell, commands: &str) -> anyhow::Result<()> {
    let Err(error) = desk.run_commands(commands, PATIENCE).await else {
        return Ok(());
    };
    let mut told = format!("{error:#}\n");
    for namespace in NAMESPACES {
        told += &case.within(namespace).evidence().await;
    }
    anyhow::bail!(told)
}

/// Issue 60, done when 1. The laptop is the machine beside the cluster.
pub(crate) async fn five_commands_found_a_group_and_six_add_a_laptop(case: Case) -> anyhow::Result<()> {
    let _turn = TURN.lock().await;
    let mut desk = founded(&case, "agency-a agency-b").await?;
    let cluster = case.target().cluster().context("a cluster of this machine")?;
    desk.set("LAPTOP", cluster.network().gateway().to_string());
    follow(&case, &desk, &commands_of_start("## Add an agency", 6)?).await?;
    let sealing = "for second in $(seq 120); do althing console getSealerList >sealers || true; \
        [ $(grep -cE '[0-9a-f]{128}' sealers) = 5 ] && break; sleep 1; done; [ $second != 120 ]\n\
        for at in agency-a agency-b; do kubectl wait -n $at lgroup/group-1 --for=condition=InSync --timeout=120s; done\n";
    follow(&case, &desk, sealing).await
}

/// Follows start.md until two agencies run a group, with an operator for each of `agencies`.
async fn founded(case: &Case, agencies: &str) -> anyhow::Result<Shell> {
    definitions(case).await?;
    for namespace in NAMESPACES {
        case.own_namespace(namespace).await?;
        case.own_namespace(&format!("{namespace}-operator")).await?;
    }
    let mut desk = Shell::new()?;
    case.install_kubectl(&mut desk)?;
    let operators = Page::read("operations/start.md")?.section("## Install the operators")?;
    follow(
        case,
        &desk,
        &operators.commands()?.replacen("agency-a agency-b", agencies, 1),
    )
    .await?;
    follow(case, &desk, &commands_of_start("## Found a group", 5)?).await?;
    Ok(desk)
}

pub(crate) async fn documented_start_join_rotation_and_revocation_work(case: Case) -> anyhow::Result<()> {
    let _turn = TURN.lock().await;
    let desk = founded(&case, "agency-a agency-b agency-c").await?;
    // The later pages have C on a cluster.
    let on_laptop = commands_of_start("## Add an agency", 6)?;
    let on_cluster = on_laptop
        .replace("\nalthing ", "\nkubectl althing -n agency-c ")
        .replace(" --advertise \"$LAPTOP\"", "");
    let joined = "for at in agency-a agency-c; do kubectl wait -n $at lgroup/group-1 --for=condition=InSync --timeout=180s; done\n";
    follow(&case, &desk, &(on_cluster + joined)).await?;
    for (name, section) in PAGES {
        let page = Page::read(name)?;
        let page = match section {
            Some(section) => page.section(section)?,
            None => page,
        };
        follow(&case, &desk, &page.commands()?).await.context(name)?;
    }
    Ok(())
}
