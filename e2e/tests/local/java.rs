//! FISCO's Java SDKs over the channel, with the scenarios of `e2e/clients/java`, and Caliper.

use std::time::Duration;

use althing_e2e::{Consortium, Edition, JavaSdk, Manifests, Member, Page, SdkFolder, copy_folder, repository, run};
use tempfile::TempDir;
use tokio::process::Command;

use crate::{amop, room};

const BOUND: Duration = Duration::from_secs(300);
const SECOND_AGENCY: &str = "---
apiVersion: althing.dev/v1alpha1
kind: Agency
metadata: {name: agency-b}
spec: {consortium: trade, approval: Manifest}
";

/// node-0 of agency-a and node-1 of agency-b, each with the folder of an application.
pub(crate) struct TwoAgencies {
    pub(crate) consortium: Consortium,
    manifests: TempDir,
    pub(crate) nodes: Vec<Member>,
    pub(crate) folders: [SdkFolder; 2],
}

impl TwoAgencies {
    pub(crate) async fn start(rendered: &str) -> Self {
        let manifests = tempfile::tempdir().unwrap();
        let text = rendered.replace("node-1}\nspec: {agency: agency-a", "node-1}\nspec: {agency: agency-b");
        std::fs::write(manifests.path().join("consortium.yaml"), text + SECOND_AGENCY).unwrap();
        let consortium = Consortium::start_folder(manifests.path()).await.unwrap();
        let nodes = consortium.members().unwrap();
        let folders = [
            SdkFolder::write(&consortium, "agency-a", &nodes[0]).await.unwrap(),
            SdkFolder::write(&consortium, "agency-b", &nodes[1]).await.unwrap(),
        ];
        Self {
            consortium,
            manifests,
            nodes,
            folders,
        }
    }

    /// Replaces a text of the manifests, and applies them.
    async fn change(&self, old: &str, new: &str) -> anyhow::Result<()> {
        let file = self.manifests.path().join("consortium.yaml");
        let text = std::fs::read_to_string(&file)?;
        anyhow::ensure!(text.contains(old), "the manifests lack {old}");
        std::fs::write(file, text.replace(old, new))?;
        self.consortium.up().await.map(drop)
    }
}

async fn passes(scenario: &str) {
    let _room = room::enter().await;
    let consortium = Consortium::start(&Manifests::uniform(1, 1)).await.unwrap();
    let node = consortium.member(0).unwrap();
    let folder = SdkFolder::write(&consortium, "agency-a", &node).await.unwrap();
    println!("{}", JavaSdk::LATEST.run(scenario, &folder, &[]).await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn java_sdk_deploys_calls_sends_and_subscribes() {
    passes("Basics").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn java_sdk_reports_fiscos_status_for_a_thousand_refusals() {
    passes("Refusals").await;
}

async fn queries_restarts_and_administers(agencies: &TwoAgencies) {
    let sdk = JavaSdk::LATEST;
    let node = &agencies.nodes[0];
    let [own, other] = &agencies.folders;
    println!("{}", sdk.run("Queries", own, &[]).await.unwrap());
    let restart = async |_: &str| {
        node.kill().await?;
        agencies.consortium.up().await.map(drop)
    };
    println!(
        "{}",
        sdk.run_with("Restart", own, &[&other.config()], restart).await.unwrap()
    );
    // Last, because it removes node-1 from the group.
    let seat = node.folder.join("../../identities/governance/agency-a/key.pem");
    println!("{}", sdk.run("Services", own, &[seat.to_str().unwrap()]).await.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn java_sdk_uses_every_service_and_outlasts_a_restart() {
    let _room = room::enter().await;
    queries_restarts_and_administers(&TwoAgencies::start(&Manifests::uniform(2, 1).render()).await).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn java_sdk_uses_an_sm_group_over_the_standard_channel() {
    let _room = room::enter().await;
    let manifests = Manifests {
        edition: Edition::Sm,
        ..Manifests::uniform(2, 1)
    };
    let agencies = TwoAgencies::start(&manifests.render()).await;
    println!(
        "{}",
        JavaSdk::LATEST.run("Basics", &agencies.folders[0], &[]).await.unwrap()
    );
    amop::exchange_messages(&agencies).await;
    queries_restarts_and_administers(&agencies).await;
}

/// Admits a second application of agency-b with its own certificate, as docs/guides/keys.md says, and returns its folder.
async fn second_application(agencies: &TwoAgencies) -> SdkFolder {
    let folder = SdkFolder(agencies.consortium.scratch().join("second-application"));
    copy_folder(&agencies.folders[1].0, &folder.0).unwrap();
    let config = std::fs::read_to_string(folder.config()).unwrap();
    let [old, new] = [&agencies.folders[1], &folder].map(|it| it.0.display().to_string());
    std::fs::write(folder.config(), config.replace(&old, &new)).unwrap();

    let authority = agencies.nodes[1]
        .folder
        .join("../../identities/client-authority/agency-b");
    std::fs::copy(authority.join("key.pem"), folder.0.join("ca.key")).unwrap();
    let page = Page::read("guides/keys.md").unwrap();
    let section = page.section("### Give an application its own certificate").unwrap();
    let commands = section.blocks("sh").unwrap()[1..].concat();
    let mut shell = Command::new("bash");
    let said = run(shell.args(["-e", "-c", &commands]).current_dir(&folder.0), BOUND).await;
    let said = said.unwrap();
    let hash = said.split_whitespace().find(|word| word.len() == 64).unwrap();
    let agency = "{name: agency-b}\nspec: {";
    let listed = format!("{agency}clientKeys: {{applications: [\"{hash}\"]}}, ");
    agencies.change(agency, &listed).await.unwrap();
    folder
}

#[tokio::test(flavor = "multi_thread")]
async fn java_sdk_meets_fiscos_limits_and_the_permission_read() {
    let _room = room::enter().await;
    // node-1 has only group 1, so a client that may not read it gets no AMOP there either.
    let mut manifests = Manifests::uniform(2, 3);
    for group in &mut manifests.groups[1..] {
        group.sealers = vec![0];
    }
    let text = manifests.render().replace(
        "groupId: 3",
        "groupId: 3\n  local: {settings: {flow_control.limit_req: \"5\"}}",
    );
    let agencies = TwoAgencies::start(&text).await;
    let consortium = &agencies.consortium;
    let nodes = &agencies.nodes;
    let [of_a, of_b] = &agencies.folders;

    let mut sdk = consortium.althing().unwrap();
    sdk.args(["sdk", "agency-a", "--out"]).arg(&of_a.0);
    let said = run(&mut sdk, BOUND).await.unwrap();
    let key = said.split_whitespace().find(|word| word.len() == 128).unwrap();
    let another = "ab".repeat(64);
    let list = async |action: &str| match action {
        "list this key" => agencies.change(&another, key).await,
        _ => {
            let listed = format!("groupId: 2\n  local: {{settings: {{sdk_allowlist.public_key.0: \"{another}\"}}}}");
            agencies.change("groupId: 2", &listed).await
        }
    };
    // This application even trusts the node.
    let foreign = SdkFolder::write(consortium, "agency-b", &nodes[0]).await.unwrap();
    std::fs::copy(of_a.0.join("ca.crt"), foreign.0.join("ca.crt")).unwrap();
    let said = JavaSdk::LATEST
        .run_with("Limits", of_a, &[&foreign.config()], list)
        .await;
    println!("{}", said.unwrap());

    let stranger = second_application(&agencies).await;
    let readers = "{permission: Read, allow: [certificate/agency-b/agency-b-sdk], change: 1}";
    let readers = format!("groupId: 1\n  agreed: {{permissions: [{readers}]}}");
    let withdraw = async |_: &str| agencies.change("groupId: 1", &readers).await;
    let said = JavaSdk::LATEST
        .run_with("Readers", of_b, &[&stranger.config()], withdraw)
        .await;
    println!("{}", said.unwrap());
}

#[tokio::test(flavor = "multi_thread")]
async fn older_sdks_work_and_caliper_completes_a_round() {
    let _room = room::enter().await;
    // Caliper signs for chain 1 only.
    let agencies = TwoAgencies::start(
        &Manifests::uniform(2, 1)
            .render()
            .replace("chainId: 20260", "chainId: 1"),
    )
    .await;
    let node = &agencies.nodes[0];
    let folder = &agencies.folders[0];
    for name in ["java-sdk-2.7.2", "java-sdk-2.8.0", "java-sdk-2.9.1", "java-sdk-2.9.3"] {
        println!("{name}: {}", JavaSdk(name).run("Basics", folder, &[]).await.unwrap());
    }
    let address = format!("127.0.0.1:{}", node.channel_port);
    println!(
        "{}",
        JavaSdk("web3sdk-2.1.2")
            .run("Web3sdk", folder, &[&address])
            .await
            .unwrap()
    );

    let mut caliper = Command::new("node");
    caliper.arg(repository().join("e2e/clients/caliper/round.js"));
    caliper.args([node.rpc_port, node.channel_port].map(|port| port.to_string()));
    run(caliper.current_dir(&folder.0), BOUND).await.unwrap();
}
