//! The pages for agencies that share nothing, followed word by word.

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::operator::definitions;
use althing_e2e::{Page, Shell, filled_in};
use anyhow::Context;
use tokio::sync::Mutex;

/// The namespaces that the pages name.
const NAMESPACES: [&str; 3] = ["agency-a", "agency-b", "agency-c"];
/// Held by the case that has those namespaces.
static TURN: Mutex<()> = Mutex::const_new(());
/// For one page; each command that waits says itself how long.
const PATIENCE: Duration = Duration::from_secs(600);

/// Returns the commands of a section about invitations, of which `count` must be Althing's.
///
/// The verification phrases are read from the other agency's folder instead of being heard by telephone. Nodes in the
/// cluster advertise their Services, because it has no load balancers.
fn invitation_commands(page: &str, section: &str, count: usize) -> anyhow::Result<String> {
    let commands = Page::read(page)?.section(section)?.commands()?;
    let found = commands.lines().filter(|line| line.contains("althing ")).count();
    anyhow::ensure!(found == count, "{section} has {found} commands, not {count}");
    let accept = "accept group-1-welcome.yaml";
    let confirmed = format!(r#"{accept} --phrase "$(cat agency-a/founding-phrase.txt)""#);
    Ok(commands
        .replace(
            &format!("{accept} -n agency-a"),
            &format!("{confirmed} --no-wait -n agency-a"),
        )
        .replace(&format!("{accept} -n agency-b"), &format!("{confirmed} -n agency-b"))
        .replace(" --advertise '{node}.a.example'", "")
        .replace(" --advertise '{node}.b.example'", ""))
}

/// Returns `commands` of guides/members.md as a script in which all agencies are on the cluster.
fn as_agencies(commands: &str) -> anyhow::Result<String> {
    let [_, functions, _] = steps("guides/members.md", "## Before you begin")?;
    Ok(functions + &filled_in(commands))
}

/// Returns all commands of a section of guides/members.md as such a script.
fn section_on_members(section: &str) -> anyhow::Result<String> {
    as_agencies(&Page::read("guides/members.md")?.section(section)?.commands()?)
}

/// Returns the shell blocks of a section, which must have exactly `N` of them.
fn steps<const N: usize>(page: &str, section: &str) -> anyhow::Result<[String; N]> {
    let blocks = Page::read(page)?.section(section)?.blocks("sh")?;
    <[String; N]>::try_from(blocks).map_err(|blocks| anyhow::anyhow!("{section} has {} blocks", blocks.len()))
}

/// Returns the commands that add a second group and change a node's address.
fn add_group_and_move_node() -> anyhow::Result<String> {
    let open = section_on_members("## Add a group")?;
    let ready = "kubectl wait -n agency-a lgroup/deal --for=condition=Ready --timeout=180s\n";
    let [move_node] = steps("guides/members.md", "## Change a node's address")?;
    Ok(format!("{open}{ready}{move_node}"))
}

/// Returns the commands that replace the chain key. Agency C does what the page shows for agency B.
fn rotate_chain_key() -> anyhow::Result<String> {
    let [function, add_key, read, copy, remove_key, check] = steps("guides/keys.md", "### Rotate the key")?;
    let [copy, check] = [copy, check].map(|step| step.clone() + &step.replace("agency-b", "agency-c"));
    let until_trusted = |count: usize| {
        let trusted = "kubectl get -n agency-a consortium trade -o jsonpath='{.status.trusted}'";
        format!("until [ \"$({trusted} | grep -o BEGIN | wc -l)\" -eq {count} ]; do sleep 2; done\n")
    };
    let both = until_trusted(2);
    let only_new = until_trusted(1);
    Ok(format!(
        "{function}{add_key}{both}{read}{copy}{remove_key}{only_new}{read}{copy}{check}"
    ))
}

/// Returns the commands that revoke agency C. The revocation must wait until A and B have expelled it.
fn revoke_agency() -> anyhow::Result<String> {
    let revoke = section_on_members("## Revoke an agency")?;
    let waits = r#"kubectl wait -n agency-b consortium/trade --timeout=60s \
        --for=jsonpath='{.status.conditions[?(@.type=="InSync")].reason}'=RevocationWaits"#;
    let [propose, vote, _] = steps("guides/members.md", "## Remove an agency")?;
    let expel = as_agencies(&(propose + &vote))?;
    let enforced = r"kubectl wait -n agency-a consortium/trade --for=condition=InSync --timeout=180s
        kubectl wait -n agency-b consortium/trade --for=condition=InSync --timeout=180s";
    Ok(format!("{revoke}{waits}\n{expel}{enforced}\n"))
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

/// The laptop is the machine beside the cluster.
pub(crate) async fn five_commands_found_a_group_and_seven_add_a_laptop(case: Case) -> anyhow::Result<()> {
    let _turn = TURN.lock().await;
    let mut desk = founded(&case, "agency-a agency-b").await?;
    let cluster = case.target().cluster().context("a cluster of this machine")?;
    desk.set("LAPTOP", cluster.network().gateway().to_string());
    let on_laptop = section_on_members("## Add an agency")?
        .replace("kubectl althing -n agency-c", "althing")
        .replace("-invitation.yaml -f", "-invitation.yaml --advertise $LAPTOP -f");
    follow(&case, &desk, &on_laptop).await?;
    let sealing = "for second in $(seq 120); do althing console getSealerList >sealers || true; \
        [ $(grep -cE '[0-9a-f]{128}' sealers) = 5 ] && break; sleep 1; done; [ $second != 120 ]\n\
        for at in agency-a agency-b; do kubectl wait -n $at lgroup/group-1 --for=condition=InSync --timeout=120s; done\n";
    follow(&case, &desk, sealing).await
}

/// Follows guides/found.md until two agencies run a group, with an operator for each of `agencies`.
async fn founded(case: &Case, agencies: &str) -> anyhow::Result<Shell> {
    definitions(case).await?;
    for namespace in NAMESPACES {
        case.own_namespace(namespace).await?;
        case.own_namespace(&format!("{namespace}-operator")).await?;
    }
    let mut desk = Shell::new()?;
    case.install_kubectl(&mut desk)?;
    let operator = Page::read("guides/found.md")?.section("## Install the operator")?;
    let install = operator.commands()?.replacen("agency=agency-a\n", "", 1);
    follow(case, &desk, &format!("for agency in {agencies}; do\n{install}done\n")).await?;
    let found = invitation_commands("guides/found.md", "## Found a group", 5)?;
    follow(case, &desk, &found).await?;
    Ok(desk)
}

pub(crate) async fn documented_start_join_rotation_and_revocation_work(case: Case) -> anyhow::Result<()> {
    let _turn = TURN.lock().await;
    let desk = founded(&case, "agency-a agency-b agency-c").await?;
    let joined = "for at in agency-a agency-c; do kubectl wait -n $at lgroup/group-1 --for=condition=InSync --timeout=180s; done\n";
    follow(&case, &desk, &(section_on_members("## Add an agency")? + joined)).await?;
    for (task, commands) in [
        ("add a group and move a node", add_group_and_move_node()?),
        ("rotate the chain key", rotate_chain_key()?),
        ("revoke an agency", revoke_agency()?),
    ] {
        follow(&case, &desk, &commands).await.context(task)?;
    }
    Ok(())
}
