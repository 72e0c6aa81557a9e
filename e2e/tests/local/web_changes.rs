//! The web console's proposals, votes and history, in a browser.

use althing_e2e::{Browser, Consortium, PATIENCE, Shell, binary, repository, until};
use serde_json::json;
use tokio::process::Command;

use crate::{invitations, room};

/// Goes from the list of proposals to the question of the button with this text.
async fn ask(browser: &mut Browser, button: &str) {
    browser.open("/approvals").await.unwrap();
    browser.click(&format!("a.button:text-is('{button}')")).await.unwrap();
    browser.sees("#confirm", button).await.unwrap();
    browser.run("await page.waitForLoadState()", json!([])).await.unwrap();
}

/// Answers the question with these fields, and waits for this result.
async fn confirm(browser: &mut Browser, fields: &[(&str, &str)], result: &str) {
    for (name, value) in fields {
        browser.fill(&format!("#confirm [name={name}]"), value).await.unwrap();
    }
    browser.click("#confirm form button").await.unwrap();
    browser.sees("#notice", result).await.unwrap();
}

/// A running copy of the sample, and a browser in its console.
struct Desk {
    browser: Browser,
    consortium: Consortium,
    _folder: tempfile::TempDir,
}

impl Desk {
    /// Starts the sample of four agencies, none of which votes by itself.
    async fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        for file in std::fs::read_dir(repository().join("deploy/samples/four-agencies")).unwrap() {
            let file = file.unwrap();
            let text = std::fs::read_to_string(file.path()).unwrap();
            let text = text.replace("approval: Manifest", "approval: Manual");
            std::fs::write(folder.path().join(file.file_name()), text).unwrap();
        }
        let consortium = Consortium::start_folder(folder.path()).await.unwrap();
        let browser = Browser::start(&consortium).await.unwrap();
        Self {
            browser,
            consortium,
            _folder: folder,
        }
    }

    async fn sees(&mut self, selector: &str, text: &str) {
        self.browser.sees(selector, text).await.unwrap();
    }

    async fn open(&mut self, path: &str) {
        self.browser.open(path).await.unwrap();
    }

    /// Sets `spec.agreed` of group-1 to this role of node-2, without applying it.
    fn declare(&self, role: &str, change: u32) {
        let groups = std::fs::read_to_string(repository().join("deploy/samples/four-agencies/groups.yaml")).unwrap();
        let agreed = format!("groupId: 1\n  agreed: {{members: [{{node: node-2, role: {role}, change: {change}}}]}}\n");
        std::fs::write(
            self.consortium.manifests().join("groups.yaml"),
            groups.replace("groupId: 1\n", &agreed),
        )
        .unwrap();
    }

    async fn ask(&mut self, button: &str) {
        ask(&mut self.browser, button).await;
    }

    /// Answers the question, with a name if the proposal is dangerous, and waits for this result.
    async fn confirm(&mut self, name: Option<&str>, result: &str) {
        confirm(&mut self.browser, name.map(|it| ("name", it)).as_slice(), result).await;
    }

    /// Waits until a list of the group, such as that of `getSealerList`, holds exactly these nodes.
    async fn lists(&self, method: &str, group: u32, nodes: &[usize]) {
        let id = |node: &usize| {
            let folder = self.consortium.member(*node).unwrap().folder.join("conf");
            let read = |file| std::fs::read_to_string(folder.join(file));
            read("node.nodeid").unwrap().trim().to_owned()
        };
        let mut expected: Vec<_> = nodes.iter().map(id).collect();
        expected.sort();
        // node-3 stays in every group.
        let rpc = self.consortium.member(3).unwrap().rpc(group).unwrap();
        let holds = || async {
            let mut found: Vec<String> = rpc.call(method, json!([group])).await.unwrap_or_default();
            found.sort();
            found == expected
        };
        until(&format!("{method} of group {group} to be {nodes:?}"), PATIENCE, holds)
            .await
            .unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn role_is_passed_by_clicks() {
    let _room = room::enter().await;
    let mut desk = Desk::start().await;
    desk.sees("#findings", "agency-a alone can make blocks").await;
    desk.open("/network/groups/1").await;
    desk.sees(
        "#tolerance",
        "agency-a can stop the group, fork the ledger, make blocks",
    )
    .await;
    desk.declare("Observer", 1);
    desk.consortium.up().await.unwrap();

    desk.open("/approvals").await;
    desk.sees("h2", "node-2 becomes an observer").await;
    desk.sees("main", "agency-b will be able to stop the group").await;
    desk.sees("main", "Without a seat in group-1, agency-c and agency-d cannot vote.")
        .await;
    assert_eq!(desk.browser.count("a:has-text('Approve as')").await.unwrap(), 2);

    // A second tab keeps the question, while the first answers it.
    desk.ask("Approve as agency-a").await;
    let second_tab =
        "globalThis.stale = await context.newPage(); await stale.goto(page.url()); await page.bringToFront()";
    desk.browser.run(second_tab, json!([])).await.unwrap();
    desk.confirm(Some("node-1"), "To approve it, type node-2").await;
    desk.confirm(Some("node-2"), "The vote of agency-a is recorded").await;
    let answer_late = "await stale.fill('#confirm [name=name]', 'node-2'); await stale.click('#confirm form button');
        await stale.locator('#notice', { hasText: 'Your page was out of date' }).waitFor(); await stale.close()";
    desk.browser.run(answer_late, json!([])).await.unwrap();
    desk.open("/approvals").await;
    desk.sees(".tally", "1 of 2 votes").await;

    desk.ask("Take back as agency-a").await;
    desk.confirm(None, "The vote of agency-a is taken back").await;
    desk.sees(".tally", "0 of 2 votes").await;
    desk.lists("getSealerList", 1, &[0, 1, 2, 3]).await;
    for (agency, result) in [
        ("agency-a", "is recorded"),
        ("agency-b", "Passed: node-2 becomes an observer"),
    ] {
        desk.ask(&format!("Approve as {agency}")).await;
        desk.confirm(Some("node-2"), result).await;
    }
    desk.open("/network/nodes/node-2").await;
    desk.sees("main", "Observer").await;
    desk.lists("getSealerList", 1, &[0, 1, 3]).await;

    desk.open("/history?group=1").await;
    desk.sees("tbody tr", "node-2 went from sealer to observer").await;
    desk.sees("tbody tr", "node-2 becomes an observer").await;
    desk.sees("li:has-text('Taken back')", "agency-a").await;
    let votes = "tr:has-text('node-2 becomes an observer') .badge:text-is('Vote')";
    assert_eq!(desk.browser.count(votes).await.unwrap(), 3);

    // The way back has no button once the group has lost its quorum.
    desk.declare("Sealer", 2);
    desk.open("/approvals").await;
    desk.sees("a.button", "Approve as agency-a").await;
    desk.consortium.member(0).unwrap().kill().await.unwrap();
    desk.sees("main", "group-1 is stalled, so it cannot record a vote")
        .await;
    assert_eq!(desk.browser.count("a:has-text('Approve as')").await.unwrap(), 0);
    desk.browser.finish().await.unwrap();
}

/// Runs `commands` at the desk of the three companies, and returns their output.
async fn run(shell: &Shell, commands: &str) -> String {
    shell
        .run_commands(&format!("{commands}\n"), PATIENCE * 2)
        .await
        .unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn clicks_adopt_and_pass_an_admission_and_an_expulsion() {
    let _room = room::enter().await;
    let shell = invitations::founded("--sm").await;
    let admission = r#"a invite agency-c -f agency-a
        c join agency-c-invitation.yaml --nodes node-4 -f agency-c
        a admit agency-c-application.yaml --phrase "$(cat agency-c/phrase.txt)" -f agency-a
        c accept agency-c-welcome.yaml --phrase "$(b phrase)" -f agency-c"#;
    run(&shell, admission).await;
    let mut web = Command::new(binary("althing").unwrap());
    web.arg("--state").arg(shell.namespace_of("b").parent().unwrap());
    let mut browser = Browser::start_with(web.arg("web")).await.unwrap();
    let read = |file: &str| std::fs::read_to_string(shell.folder().join(file)).unwrap();

    // The page does not know the phrase, and takes no other than that of C.
    let phrase = read("agency-c/phrase.txt");
    ask(&mut browser, "Approve as agency-b").await;
    browser
        .sees("h2", "Unverified: Admit agency-c as a member")
        .await
        .unwrap();
    let html = browser.run("return page.content()", json!([])).await.unwrap();
    assert!(!html.to_string().contains(phrase.trim()));
    browser.examine().await.unwrap();
    ask(&mut browser, "Approve as agency-b").await;
    let other = read("agency-b/phrase.txt");
    // Until then C could belong to A, which would decide alone, so the form also asks for the name.
    let name = ("name", "agency-c");
    let wrong = [("phrase", other.trim()), name];
    confirm(&mut browser, &wrong, "the phrase is not that of the agency-c").await;
    run(&shell, "if grep -r agency-c agency-b; then exit 1; fi").await;
    confirm(
        &mut browser,
        &[("phrase", phrase.trim()), name],
        "Passed: Admit agency-c as a member",
    )
    .await;
    invitations::has_sealers(&shell, "b", 5).await;

    run(&shell, "cp -r agency-b before\na expel agency-c -f agency-a").await;
    browser.open("/approvals").await.unwrap();
    browser.sees("h2", "Expel agency-c").await.unwrap();
    for change in [
        "node-4 leaves the group",
        "agency-c loses its seat",
        "Account agency-c is frozen",
    ] {
        browser.sees(".changes", change).await.unwrap();
    }
    assert_eq!(browser.count(".tally").await.unwrap(), 1);
    browser.examine().await.unwrap();
    ask(&mut browser, "Approve as agency-b").await;
    confirm(&mut browser, &[name], "Passed: Expel agency-c").await;
    browser.sees("#notice", "group-1.yaml").await.unwrap();
    assert!(read("agency-b/group-1.yaml").contains("expel agency-c"));
    invitations::has_sealers(&shell, "b", 4).await;

    browser.open("/history").await.unwrap();
    let expulsion = "tr:has-text('not checked: expel agency-c')";
    browser.sees(expulsion, "node-4 went from").await.unwrap();
    browser.sees(expulsion, "agency-c loses its seat").await.unwrap();
    assert_eq!(browser.count(expulsion).await.unwrap(), 1);
    browser.examine().await.unwrap();

    // A revert in Git undoes nothing, and a click catches up again.
    run(&shell, "cp before/*.yaml agency-b\nb up").await;
    ask(&mut browser, "Update the manifests").await;
    confirm(&mut browser, &[], "The manifests are up to date").await;
    assert_ne!(read("agency-b/group-1.yaml"), read("before/group-1.yaml"));
    browser.open("/approvals").await.unwrap();
    browser.sees("#open", "No proposal is known to wait").await.unwrap();
    browser.finish().await.unwrap();
}
