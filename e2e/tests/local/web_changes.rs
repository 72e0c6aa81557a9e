//! The web console's forms, votes and history, in a browser.

use std::path::Path;

use althing_e2e::{Browser, Consortium, PATIENCE, repository, until};
use serde_json::json;

use crate::room;

/// A running copy of a sample, and a browser in its console.
struct Desk {
    browser: Browser,
    consortium: Consortium,
    _folder: tempfile::TempDir,
}

impl Desk {
    /// `approval` is that of every Agency.
    async fn start(sample: &str, approval: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        for file in std::fs::read_dir(repository().join("deploy/samples").join(sample)).unwrap() {
            let file = file.unwrap();
            let text = std::fs::read_to_string(file.path()).unwrap();
            let text = text.replace("approval: Manifest", &format!("approval: {approval}"));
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

    /// Fills a form in with the mouse and the keyboard, and waits until its link for the download has every value.
    async fn fill(&mut self, form: &str, fields: &[(&str, &str)]) {
        self.open(&format!("/make/{form}")).await;
        let code = r#"
            for (const name of new Set(args.map(([name]) => name))) {
              const values = args.filter((it) => it[0] === name).map((it) => it[1]);
              const controls = await page.locator(`#form [name="${name}"]`).all();
              for (const control of controls) {
                const { tag, type, value } = await control.evaluate((it) => ({ tag: it.tagName, type: it.type, value: it.value }));
                if (tag === 'SELECT') await control.selectOption(values[0]);
                else if (type === 'checkbox') await control.setChecked(values.includes(value));
                else if (type === 'radio') value === values[0] && await control.check();
                else await control.fill(values[0]);
              }
            }
            await page.waitForFunction(() => {
              const typed = new URLSearchParams(new FormData(document.querySelector('#form form')));
              return document.querySelector('#download')?.search === `?${typed}&download=1`;
            });"#;
        self.browser.run(code, json!(fields)).await.unwrap();
    }

    /// Saves the download where the page says, as it is.
    async fn save(&mut self) {
        let file = self.browser.text("#file").await.unwrap();
        let folder = Path::new(&file).parent().unwrap().canonicalize().unwrap();
        assert_eq!(folder, self.consortium.manifests().canonicalize().unwrap());
        let code = "const [it] = await Promise.all([page.waitForEvent('download'), page.click('#download')]); await it.saveAs(args)";
        self.browser.run(code, json!(file)).await.unwrap();
    }

    async fn apply(&mut self, form: &str, fields: &[(&str, &str)]) {
        self.fill(form, fields).await;
        self.save().await;
        self.consortium.up().await.unwrap();
    }

    /// Goes from the list of changes to the question of the button with this text.
    async fn ask(&mut self, button: &str) {
        self.open("/approvals").await;
        self.browser
            .click(&format!("a.button:text-is('{button}')"))
            .await
            .unwrap();
        self.sees("#confirm", button).await;
        self.browser
            .run("await page.waitForLoadState()", json!([]))
            .await
            .unwrap();
    }

    /// Answers the question, with a name if the change is dangerous, and waits for this result.
    async fn confirm(&mut self, name: Option<&str>, result: &str) {
        if let Some(name) = name {
            self.browser.fill("#confirm [name=name]", name).await.unwrap();
        }
        self.browser.click("#confirm form button").await.unwrap();
        self.sees("#notice", result).await;
    }

    /// Waits until a list of the group, such as that of `getSealerList`, holds exactly these nodes.
    async fn lists(&self, method: &str, group: u32, nodes: &[usize]) {
        let id = |node: &usize| {
            let folder = self.consortium.member(*node).unwrap().folder.join("conf");
            let read = |file| std::fs::read_to_string(folder.join(file));
            read("node.nodeid")
                .or_else(|_| read("gmnode.nodeid"))
                .unwrap()
                .trim()
                .to_owned()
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
async fn role_is_written_by_a_form_and_passed_by_clicks() {
    let _room = room::enter().await;
    let mut desk = Desk::start("four-agencies", "Manual").await;
    desk.sees("#findings", "agency-a alone can make blocks").await;
    desk.open("/network/groups/1").await;
    desk.sees(
        "#tolerance",
        "agency-a can stop the group, fork the ledger, make blocks",
    )
    .await;
    desk.apply(
        "role",
        &[("group", "group-1"), ("node", "node-2"), ("role", "Observer")],
    )
    .await;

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
    desk.sees("#notice a", "Block").await;
    let answer_late = "await stale.fill('#confirm [name=name]', 'node-2'); await stale.click('#confirm form button');
        await stale.locator('#notice', { hasText: 'Your page was out of date' }).waitFor(); await stale.close()";
    desk.browser.run(answer_late, json!([])).await.unwrap();
    // A form is drawn once, so the console must have seen the vote before it opens.
    desk.open("/approvals").await;
    desk.sees(".tally", "1 of 2 votes").await;
    desk.open("/make/role?group=group-1&node=node-2&role=Observer").await;
    desk.sees("#steps", "has 1 of the 2 votes").await;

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
    desk.sees("tr:has-text('Taken back'):has-text('agency-a')", "The role of node-2")
        .await;
    let votes = "tr:has(.badge:text-is('Vote')):has-text('node-2 becomes an observer')";
    assert_eq!(desk.browser.count(votes).await.unwrap(), 3);

    // The way back has the next number, and no button once the group has lost its quorum.
    desk.fill("role", &[("group", "group-1"), ("node", "node-2"), ("role", "Sealer")])
        .await;
    desk.sees("ins", "change: 2").await;
    desk.save().await;
    desk.open("/approvals").await;
    desk.sees("a.button", "Approve as agency-a").await;
    desk.consortium.member(0).unwrap().kill().await.unwrap();
    desk.sees("main", "group-1 is stalled, so it cannot record a vote")
        .await;
    assert_eq!(desk.browser.count("a:has-text('Approve as')").await.unwrap(), 0);
    desk.browser.finish().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn seed_000_is_carried_out_from_the_pages() {
    seed_000("four-agencies").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn seed_000_sm_is_carried_out_from_the_pages() {
    seed_000("four-agencies-sm").await;
}

async fn seed_000(sample: &str) {
    let _room = room::enter().await;
    let mut desk = Desk::start(sample, "Manifest").await;

    // Agency A takes node 2 out of group 1, and makes node 1 an observer.
    for (node, role) in [("node-2", "Free"), ("node-1", "Observer")] {
        desk.apply("role", &[("group", "group-1"), ("node", node), ("role", role)])
            .await;
    }
    desk.lists("getSealerList", 1, &[0, 3]).await;
    desk.lists("getObserverList", 1, &[1]).await;

    // Agency D joins group 2: its node by the manifests, its seat by people.
    desk.apply("role", &[("group", "group-2"), ("node", "node-5"), ("role", "Sealer")])
        .await;
    desk.lists("getSealerList", 2, &[3, 4, 5]).await;
    desk.apply("seat", &[("group", "group-2"), ("agency", "agency-d"), ("weight", "1")])
        .await;
    desk.ask("Approve as agency-b").await;
    desk.sees("main", "agency-b and agency-c can be outvoted").await;
    desk.confirm(None, "The vote of agency-b is recorded").await;
    desk.ask("Approve as agency-c").await;
    // The sweep of all pages has no open change and no history.
    desk.browser.examine().await.unwrap();
    desk.ask("Approve as agency-c").await;
    desk.confirm(None, "Passed: agency-d gets a seat of weight 1").await;
    desk.open("/history?group=2").await;
    desk.sees("tr:has-text('Passed')", "agency-d gets a seat of weight 1")
        .await;
    desk.browser.examine().await.unwrap();

    // B and D form group 3.
    let members = [
        ("sealer", "node-3"),
        ("sealer", "node-5"),
        ("seat", "agency-b"),
        ("seat", "agency-d"),
    ];
    desk.apply("group", &members).await;
    desk.lists("getSealerList", 3, &[3, 5]).await;

    // A further node of D follows that group.
    desk.apply("node", &[("agency", "agency-d"), ("size", "20Gi")]).await;
    desk.apply(
        "role",
        &[("group", "group-3"), ("node", "node-6"), ("role", "Observer")],
    )
    .await;
    desk.lists("getObserverList", 3, &[6]).await;
    let groups = std::fs::read_to_string(desk.consortium.manifests().join("groups.yaml")).unwrap();
    assert!(groups.starts_with('#'), "the comments are gone: {groups}");

    for (path, refusal) in [
        ("node?name=a%0A---%0Akind:+Node", "A name has 1 to 40"),
        ("node?name=node-6", "There is a node node-6 already"),
        ("node?size=1%0Aimage:+evil", "spec.storage.size"),
        ("group?name=more&id=2&sealer=node-0", "group-2 has the number 2 already"),
        ("group?name=more&sealer=node-0&seat=agency-a&threshold=20", "threshold"),
        (
            "role?group=group-1&node=node-0&role=Sealer",
            "The chain has this value already",
        ),
    ] {
        desk.open(&format!("/make/{path}&download=1")).await;
        desk.sees("#refusal", refusal).await;
    }
    desk.browser.finish().await.unwrap();
}
