//! The pages about changes and about a lost quorum, followed word by word on one machine.

use std::time::Duration;

use althing_e2e::{Page, Shell, filled_in, first_missing, until_some};
use serde_json::Value;

use crate::room;

/// For the commands of one block.
const COMMANDS: Duration = Duration::from_secs(180);
/// Proofs of life come every ten seconds while a change waits for them.
const CARRIED_OUT: Duration = Duration::from_secs(60);

/// Somebody who follows a page.
struct Reader {
    desk: Shell,
    page: Page,
}

impl Reader {
    fn of(page: &str) -> Self {
        Self {
            desk: Shell::new().unwrap(),
            page: Page::read(page).unwrap(),
        }
    }

    /// A block of a section, the first being 0.
    fn block(&self, section: &str, language: &str, number: usize) -> String {
        let mut blocks = self.page.section(section).unwrap().blocks(language).unwrap();
        blocks.swap_remove(number)
    }

    async fn run_commands(&self, commands: &str) -> String {
        self.desk.run_commands(commands, COMMANDS).await.unwrap()
    }

    /// Types a block of a section.
    async fn follows(&self, section: &str, number: usize) -> String {
        self.run_commands(&self.block(section, "sh", number)).await
    }

    /// Types all commands of a section, and checks that they print the excerpts that follow them.
    async fn follows_all(&self, section: &str) {
        let mut printed = String::new();
        for (language, block) in self.page.section(section).unwrap().all_blocks() {
            match language {
                "sh" => printed = self.run_commands(&format!("exec 2>&1\n{}", filled_in(&block))).await,
                "text" => assert_eq!(first_missing(&block, &printed, |it| it), None, "{section}:\n{printed}"),
                _ => {}
            }
        }
    }

    /// Writes lines below `spec` of a group into a manifest.
    fn declares(&self, file: &str, group: &str, lines: &str) {
        let path = self.desk.folder().join(file);
        let text = std::fs::read_to_string(&path).unwrap();
        let named = text.find(&format!("name: {group}")).unwrap();
        let spec = named + text[named..].find("\nspec:\n").unwrap() + "\nspec:\n".len();
        std::fs::write(&path, format!("{}{lines}{}", &text[..spec], &text[spec..])).unwrap();
    }

    /// Waits until `althing status` shows these nodes of a group in these roles.
    async fn sees(&self, group: u32, roles: &[(&str, &str)]) {
        self.sees_as("althing", group, roles).await;
    }

    /// Does the same with the `program` of one company.
    async fn sees_as(&self, program: &str, group: u32, roles: &[(&str, &str)]) {
        let what = format!("{roles:?} in group {group}");
        let shown = until_some(&what, CARRIED_OUT, || async {
            let status = self.run_commands(&format!("{program} status -o json || true\n")).await;
            let status: Value = serde_json::from_str(&status).ok()?;
            let is_so = |(node, wanted): &(&str, &str)| role(&status, group, node) == Some(wanted);
            roles.iter().all(is_so).then_some(())
        });
        shown.await.unwrap();
    }
}

/// A node's role in a group, by `althing status`.
fn role<'a>(status: &'a Value, group: u32, node: &str) -> Option<&'a str> {
    let mut nodes = status["nodes"].as_array()?.iter();
    let mut groups = nodes.find(|found| found["name"] == node)?["groups"].as_array()?.iter();
    match groups.find(|member| member["group"] == group) {
        // A node that was removed runs the group until it is restarted.
        Some(member) if member["role"] != "removed" => member["role"].as_str(),
        _ => Some("free"),
    }
}

#[tokio::test]
async fn agencies_are_admitted_and_removed_as_the_page_says() {
    let _room = room::enter().await;
    let mut reader = Reader::of("guides/members.md");
    // These replace the page's functions, whose ports might be in use.
    for company in ["as_a", "as_b", "as_c", "as_regulator"] {
        reader.desk.add_machine(company).unwrap();
    }

    reader.follows("## Before you begin", 2).await;
    reader.follows_all("## Add an agency").await;
    reader.sees_as("as_c", 1, &[("agency-c-0", "sealer")]).await;
    reader.follows_all("## Add an observer").await;
    reader.sees_as("as_regulator", 1, &[("regulator-0", "observer")]).await;
    reader.follows_all("## Remove an agency").await;
    reader.sees_as("as_c", 1, &[("agency-c-0", "free")]).await;
    reader.follows_all("## Leave a group").await;
    reader.sees_as("as_regulator", 1, &[("regulator-0", "free")]).await;
    reader.run_commands("as_regulator up\nas_regulator doctor\n").await;
    let listed = reader.run_commands("as_a console listPermissions\n").await;
    assert_eq!(listed.matches("agency/").count(), 3 * 2, "{listed}");
    reader.follows_all("## Revoke an agency").await;
    let again = "as_b revoke --list trade-revocations.yaml -f agency-b | grep 'no entry that is new'\n";
    reader.run_commands(again).await;
}

#[tokio::test]
async fn roles_and_seats_change_as_the_page_says() {
    let _room = room::enter().await;
    let reader = Reader::of("guides/members.md");
    let seats = "### Change seats or settings";
    let groups = "consortium/groups.yaml";

    reader.follows("## Declare a change", 0).await;
    let node_and_seat = reader.block("### Add a node", "yaml", 1) + &reader.block(seats, "yaml", 0);
    reader.declares(groups, "group-2", &node_and_seat);
    reader.follows_all(seats).await;
    reader.sees(2, &[("node-5", "sealer")]).await;

    let together = reader.block("### Change several things together", "yaml", 0);
    reader.declares(groups, "group-1", &together);
    reader.run_commands("althing up -f consortium\n").await;
    reader
        .sees(1, &[("node-2", "free"), ("node-1", "observer"), ("node-0", "sealer")])
        .await;
}

/// The consortium of the examples in docs/guides/quorum-recovery.md: two agencies with two sealers and one seat each.
const TWO_AGENCIES: &str = r#"apiVersion: althing.dev/v1alpha1
kind: Consortium
metadata: {name: trade}
spec:
  chainId: 20260
  cryptography: Standard
  registrar: {managed: {validity: 87600h}}
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata: {name: agency-a}
spec: {consortium: trade, approval: Manifest}
---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata: {name: agency-b}
spec: {consortium: trade, approval: Manifest}
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata: {name: node-0}
spec: {agency: agency-a}
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata: {name: node-1}
spec: {agency: agency-b}
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata: {name: node-2}
spec: {agency: agency-a}
---
apiVersion: althing.dev/v1alpha1
kind: Node
metadata: {name: node-3}
spec: {agency: agency-b}
---
apiVersion: althing.dev/v1alpha1
kind: Group
metadata: {name: group-1}
spec:
  consortium: trade
  groupId: 1
  genesis:
    timestamp: "2026-01-01T00:00:00Z"
    sealers: [node-0, node-1, node-2, node-3]
    committee: {seats: [{agency: agency-a, weight: 1}, {agency: agency-b, weight: 1}], threshold: 50}
"#;

#[tokio::test]
async fn a_group_that_lost_its_quorum_goes_on_as_the_page_says() {
    let _room = room::enter().await;
    let reader = Reader::of("guides/quorum-recovery.md");
    let sign = "### Sign the document";
    let install = "### Install the document";
    let folder = reader.desk.folder();
    std::fs::create_dir(folder.join("trade")).unwrap();
    std::fs::write(folder.join("trade/trade.yaml"), TWO_AGENCIES).unwrap();
    reader.run_commands("althing up -f trade\nalthing status\n").await;

    let status: Value = serde_json::from_str(&reader.run_commands("althing status -o json\n").await).unwrap();
    reader.desk.suspend_supervisors().unwrap();
    for node in status["nodes"].as_array().unwrap() {
        if ["node-2", "node-3"].contains(&node["name"].as_str().unwrap()) {
            reader.run_commands(&format!("kill -9 {}\n", node["pid"])).await;
        }
    }
    let stands = until_some("the doctor says that it stands", CARRIED_OUT, || async {
        let said = reader.run_commands("althing doctor || true\n").await;
        said.contains("it cannot make blocks, because too few sealers are live")
            .then_some(())
    });
    stands.await.unwrap();

    reader.follows("### Create the document", 0).await;
    reader.follows(sign, 0).await;
    let document = reader.follows(sign, 1).await;
    let lines: String = document.lines().map(|line| format!("    {line}\n")).collect();
    reader.declares("trade/trade.yaml", "group-1", &format!("  recovery: |\n{lines}"));
    reader.follows(install, 0).await;
    let roles = [
        ("node-0", "sealer"),
        ("node-1", "sealer"),
        ("node-2", "observer"),
        ("node-3", "observer"),
    ];
    reader.sees(1, &roles).await;
}
