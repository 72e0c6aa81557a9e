//! Companies replace a stolen and a lost governance key, as "Replace an agency's governance key" in docs/guides/keys.md
//! describes.

use std::time::Duration;

use althing_e2e::{Page, Rpc, RpcError, Shell, until};

use crate::invitations::founded;
use crate::room;

const PATIENCE: Duration = Duration::from_secs(300);

const FOUND: &str = r#"a init trade --agency a --invite b,c --closed -f a
    for x in b c; do $x join $x-invitation.yaml -f $x; done
    a admit ?-application.yaml -f a
    for x in a b; do $x accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" --no-wait -f $x; done
    c accept group-1-welcome.yaml --phrase "$(cat a/founding-phrase.txt)" -f c
"#;

/// Shell functions that read the output of `replace-key` in a file, and that wait for a proposal to be shown.
const HELPERS: &str = r#"id_in() { grep -om1 '^0x[0-9a-f]\{64\}' $1; }
    phrase_in() { grep -E '^  [0-9]{5} ' $1; }
    sees() { until $1 approvals >shown && grep -q $2 shown; do sleep 0.5; done; }
    fails() { words=$1; shift; if "$@" >said 2>&1; then cat said; exit 1; fi; tr -s '\n ' ' ' <said | grep -q "$words" || { cat said; exit 1; }; }
"#;

struct Scene {
    desk: Shell,
    /// The page's commands: to begin, to vote, to send a file, and to resume.
    blocks: [String; 4],
}

impl Scene {
    fn new(desk: Shell) -> Self {
        let page = Page::read("guides/keys.md").unwrap();
        let section = page.section("## Replace an agency's governance key").unwrap();
        let blocks = section.blocks("sh").unwrap().try_into().unwrap();
        Self { desk, blocks }
    }

    async fn run(&self, commands: &str) -> String {
        self.desk
            .run_commands(&format!("{HELPERS}{commands}\n"), PATIENCE)
            .await
            .unwrap()
    }

    /// Returns a block of the page as `company` runs it for `agency`.
    fn block(&self, index: usize, company: &str, agency: &str) -> String {
        let commands = self.blocks[index].trim().replace("agency-b", agency);
        commands.replace("althing ", &format!("{company} "))
    }

    /// Returns the page's `vote` at `company`, for the proposal and the phrase in two outputs of `replace-key`.
    fn vote(&self, company: &str, with_id: &str, with_phrase: &str) -> String {
        let vote = self.block(1, company, "");
        vote.replace("$ID", &format!("$(id_in {with_id})"))
            .replace("$PHRASE", &format!("$(phrase_in {with_phrase})"))
    }

    /// Waits until an application of `company` can read the group.
    async fn application_reads(&self, company: &str) {
        let token = self.run(&format!("{company} token create shop")).await;
        let token = token.lines().next().unwrap();
        let port = self.desk.member(company, &format!("{company}-0")).unwrap().rpc_port;
        let rpc = Rpc::new(format!("http://token:{token}@127.0.0.1:{port}/group/1")).unwrap();
        let reads = || async {
            match rpc.block_hash(0).await {
                Err(RpcError::Refused { .. }) => false,
                answer => answer.unwrap().is_some(),
            }
        };
        until("the application to read", Duration::from_secs(60), reads)
            .await
            .unwrap();
    }

    /// Checks that the key in old.pem has no rights left, and that `company` and `partner` can pass `limit` by their votes.
    async fn only_the_new_key_counts(&self, company: &str, partner: &str, limit: u32) {
        self.run(&format!(
            "fails 'is frozen' {partner} console --key old.pem 'create table loot (shelf text primary key, name text)'
            {company} console setSystemConfigByKey tx_count_limit {limit} >voted
            id=$(awk '$1 == \"change:\" {{print $2}}' voted)
            sees {partner} $id
            fails 'has no seat' {partner} vote $id --key old.pem
            {partner} vote $id | grep passed"
        ))
        .await;
        self.application_reads(company).await;
    }

    /// Has the registrar revoke the CA keys that the `doctor` of `company` names, and waits until every `doctor` is clean.
    async fn revoke_and_examine(&self, company: &str) {
        self.run(&format!(
            r#"until {company} doctor | grep 'until the registrar adds' >advice; do sleep 0.5; done
            a revoke $(grep -oE '[0-9a-f]{{64}}' advice | sed 's/^/--key /') --yes --out list
            for x in b c; do $x revoke --list list --yes; done
            for x in a b c; do
              n=0
              until $x doctor >found && grep -q 'nothing is wrong' found && [ -z "$($x approvals | tee -a found)" ]; do
                [ $((n += 1)) -lt 30 ] || {{ echo $x; cat found; exit 1; }}
                sleep 1
              done
            done"#
        ))
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stolen_and_lost_keys_are_replaced_on_a_closed_ledger() {
    let _room = room::enter().await;
    let mut desk = Shell::new().unwrap();
    for company in ["a", "b", "c", "d"] {
        desk.add_machine(company).unwrap();
    }
    let scene = Scene::new(desk);
    scene.run(FOUND).await;
    let key_of = |company: &str| {
        let folder = scene.desk.namespace_of(company).join("identities/governance");
        format!("{}/{company}/key.pem", folder.display())
    };

    // A thief at B announces a key of his own, and opens its proposal with B's old key.
    scene
        .run(&format!(
            "b console 'create table goods (shelf text primary key, name text)'
            account=$(b bundle export | b bundle inspect - | awk '$1 == \"account\" {{print $2}}')
            for x in a b; do $x console grantUserTableManager goods $account; done
            cp {} old.pem
            b replace-key b --yes >his
            b vote $(id_in his) --key old.pem --no-adopt
            b lock-out b --yes | grep replace-key
            {} | tee true",
            key_of("b"),
            scene.block(0, "b", "b")
        ))
        .await;
    scene.application_reads("b").await;
    scene
        .run(&format!(
            "sees a $(id_in true); sees a $(id_in his); cat shown; cp -r a before
            for id in $(id_in his) $(id_in true); do fails 'call it' a vote $id; done
            fails 'for another key' {}
            diff -r a before
            {}
            sees c $(id_in true)
            {} | grep passed",
            scene.vote("a", "his", "true"),
            scene.vote("a", "true", "true"),
            scene.vote("c", "true", "true"),
        ))
        .await;
    scene
        .run(&format!(
            "until b console listCommitteeMembers | grep -w b; do sleep 0.5; done
            {} | tee rights
            sees c $(id_in rights)
            c vote $(id_in rights) | grep passed
            c console listUserTableManager goods | grep -w b",
            scene.block(3, "b", "b")
        ))
        .await;
    scene.only_the_new_key_counts("b", "a", 2001).await;
    scene.revoke_and_examine("b").await;

    // The registrar loses its key. C confirms the new one from a file.
    let by_file = scene
        .block(2, "c", "a")
        .replacen("c bundle export", "a bundle export", 1);
    scene
        .run(&format!(
            "mv {} old.pem
            {} | tee true
            PHRASE=$(phrase_in true)
            {by_file}
            {}
            sees b $(id_in true)
            {} | grep passed",
            key_of("a"),
            scene.block(0, "a", "a"),
            scene.vote("c", "true", "true"),
            scene.vote("b", "true", "true"),
        ))
        .await;
    scene.only_the_new_key_counts("a", "c", 2002).await;
    scene.revoke_and_examine("a").await;

    // A company that joins later knows only the new keys.
    scene
        .run(
            r#"a invite d --role observer -f a
            d join d-invitation.yaml -f d
            a admit d-application.yaml --phrase "$(cat d/phrase.txt)" -f a
            d accept d-welcome.yaml --phrase "$(c phrase)" --no-wait -f d
            d doctor >found || true
            if grep GenesisRecordDiffers found; then exit 1; fi"#,
        )
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn one_of_two_members_needs_its_old_key() {
    let _room = room::enter().await;
    let scene = Scene::new(founded("--sm").await);
    let key = scene
        .desk
        .namespace_of("b")
        .join("identities/governance/agency-b/key.pem");
    let key = key.display();
    scene
        .run(&format!(
            "mv {key} old.pem
            b replace-key agency-b --yes --no-apply
            b up
            b replace-key agency-b --resume | tr '\\n' ' ' | grep 'cannot pass without'
            mv old.pem {key}
            b replace-key agency-b --resume >true
            sees a $(id_in true)
            {} | grep passed",
            scene.vote("a", "true", "true")
        ))
        .await;
}
