//! A company on one machine shares a ledger with a company on the cluster (docs/guides/one-machine.md).
//!
//! The machine is the host, which pods reach through their gateway. It cannot resolve the names of the cluster's nodes, so
//! those open the connections.

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::{Edition, MACHINE_FUNCTIONS, Page, Shell};
use althing_servers::S3;
use anyhow::{Context, bail};
use serde_json::json;

use super::consortium::{API, CONVERGENCE, RESOURCES};
use super::sovereign::{Home, Reach};

const PAGE: &str = "guides/one-machine.md";
const SCRIPT: Duration = Duration::from_secs(600);

/// Stands for a service manager, which starts the supervisor again whenever it ends.
const SERVICE: &str = "for _ in $(seq 10); do althing up --foreground >>service.log 2>&1 || true; done";

/// Replaces the node's certificate by one that is due for renewal. The supervisor is paused until the node presents it.
const AGE_CERTIFICATE: &str = r#"
kill -STOP $(supervisor)
identities=$ALTHING_STATE/default/identities
openssl x509 -x509toreq -copy_extensions copy -in $identities/node/mill-0/certificate.pem -key $identities/node/mill-0/key.pem -out aged.csr
LD_PRELOAD=$FAKETIME_LIBRARY FAKETIME=-20h openssl x509 -req -in aged.csr -copy_extensions copy -days 1 \
  -CA $identities/agency-ca/mill/certificate.pem -CAkey $identities/agency-ca/mill/key.pem -set_serial 7 -out aged.pem
cp aged.pem $identities/node/mill-0/certificate.pem
chain=$ALTHING_STATE/default/nodes/mill-0/conf/node.crt
{ cat aged.pem; sed '1,/END CERTIFICATE/d' $chain; } >chain.pem; cp chain.pem $chain
"#;

/// Waits until the running node has taken up the short certificate, and then a renewed one.
const AWAIT_RENEWAL: &str = r#"
first=$(node mill-0)
metrics=$(status -o json | grep -oP 'http://127.0.0.1:\d+/metrics')
days() { echo $((($(curl -s $metrics | awk '/^althing_certificate_not_after_seconds/ { printf "%d\n", $2 }' | sort -n | head -1) - $(date +%s)) / 86400)); }
eventually '[ $(days) = 0 ]'
kill -CONT $(supervisor)
eventually '[ $(days) -gt 300 ]'
[ $(node mill-0) = $first ]
"#;

struct Companies {
    farm: Home,
    mill: Shell,
}

impl Companies {
    async fn on_machine(&self, script: &str) -> anyhow::Result<String> {
        let script = format!("{MACHINE_FUNCTIONS}{script}");
        self.mill.run_commands(&script, SCRIPT).await
    }

    /// Commits a transaction through the cluster, and waits until the machine's node has it.
    async fn share_a_transaction(&self) -> anyhow::Result<String> {
        let ledger = self.farm.ledger(1, self.farm.nodes());
        let hash = ledger.commit(&ledger.account("trader").await?, CONVERGENCE).await?;
        let check = format!("eventually 'althing console getTransactionReceipt {hash} | grep -i blockNumber'");
        self.on_machine(&check).await?;
        Ok(check)
    }
}

pub(crate) async fn company_on_a_machine_needs_nobody_and_returns_from_its_bucket(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let s3 = S3::start("127.0.0.1")?;
    let nodes = &["farm-0", "farm-1", "farm-2"];
    let farm = Home::new(&case, Edition::Standard, ("farm", nodes), Reach::Names).await?;
    let mut mill = Shell::new()?;
    farm.case.install_kubectl(&mut mill)?;
    mill.set("HOST", cluster.network().gateway().to_string());
    mill.set(
        "FARM",
        format!("-n {} -f {}", farm.case.namespace(), farm.folder().display()),
    );
    mill.set("FARM_FOLDER", farm.folder());
    mill.set("FAKETIME_LIBRARY", althing_e2e::faketime_library()?);
    let companies = Companies { farm, mill };
    let outcome = tokio::select! {
        ended = companies.mill.run_commands(SERVICE, 4 * SCRIPT) => bail!("the service has ended: {ended:?}"),
        outcome = Box::pin(run(&companies, &s3)) => outcome,
    };
    let log = std::fs::read_to_string(companies.mill.folder().join("service.log"));
    outcome.with_context(|| format!("the supervisor's log:\n{}", log.unwrap_or_default()))
}

async fn run(companies: &Companies, s3: &S3) -> anyhow::Result<()> {
    let farm = &companies.farm;
    let origin = set_up(companies, s3).await?;
    let first_transaction = companies.share_a_transaction().await?;

    // Until the restore, the commands on the machine only break things and watch.
    let kill_node = r#"killed=$(node mill-0); kill -KILL $killed
        eventually '[ "$(node mill-0)" != $killed ] && status | grep -E "^1 .* 4 of 4"'"#;
    companies.on_machine(kill_node).await?;
    let kill_supervisor = r#"first=$(node mill-0) dead=$(supervisor); kill -KILL $dead
        eventually '[ "$(supervisor)" != $dead ] && runs "$(supervisor)"'; runs $first"#;
    companies.on_machine(kill_supervisor).await?;
    companies.on_machine(kill_node).await?;

    let spec = format!("{{agency: farm, resources: {RESOURCES}, storage: {{size: 1Gi}}}}");
    let node = format!("{API}\nkind: Node\nmetadata: {{name: farm-3}}\nspec: {spec}\n");
    farm.put("farm-3.yaml", &node).await?;
    let member = json!({"node": "farm-3", "role": "Sealer", "change": 1});
    farm.declare("group-1", &json!({"members": [member]})).await?;
    farm.is_ready("Node", &["farm-3"]).await?;
    let five_sealers = r#"eventually 'status | grep -E "^1 .* 5 of 5"'"#;
    companies.on_machine(five_sealers).await?;

    companies
        .on_machine(&format!("{AGE_CERTIFICATE}{AWAIT_RENEWAL}"))
        .await?;
    companies.share_a_transaction().await?;

    // The supervisor dies with the machine. In the middle of a round, it would otherwise write into a new state directory.
    let lose_everything = r#"eventually 'althing doctor'
        old=$(node mill-0) dead=$(supervisor)
        kill -STOP $dead; mv "$ALTHING_STATE" lost; kill -KILL $old $dead; eventually '! runs $old && ! runs $dead'; rm -r lost
        eventually 'runs "$(supervisor)"'"#;
    companies.on_machine(lose_everything).await?;
    let restore = Page::read(PAGE)?.section("## Restore a lost machine")?.commands()?;
    companies.on_machine(&restore.replace("ORIGIN", &origin)).await?;
    companies.on_machine(&first_transaction).await?;
    companies.share_a_transaction().await?;
    companies.on_machine(five_sealers).await?;
    companies.on_machine("eventually 'althing doctor'").await.map(drop)
}

/// Founds the ledger, sets up the mill's backups as the page says, and declares its vote for a node that the farm will add.
/// Returns the origin of the backups.
async fn set_up(companies: &Companies, s3: &S3) -> anyhow::Result<String> {
    let section = Page::read(PAGE)?.section("## Back up to a bucket")?;
    let make_key = section.commands()?;
    let [secret, backup] = <[String; 2]>::try_from(section.blocks("yaml")?)
        .ok()
        .context("two manifests")?;
    let secret = secret
        .replace(": ID", &format!(": {}", S3::ACCESS_KEY))
        .replace(": SECRET", &format!(": {}", S3::SECRET_KEY));
    let backup = backup
        .replace("https://s3.example.org", &format!("http://127.0.0.1:{}", s3.port()))
        .replace("age1…", "$(age-keygen -y backup.key)");
    let script = format!(
        r#"eventually 'runs "$(supervisor)"'
kubectl althing init grain --agency farm --nodes farm-0,farm-1,farm-2 $FARM
kubectl althing invite mill $FARM
althing join mill-invitation.yaml --nodes 1 --advertise $HOST -f ours
kubectl althing admit mill-application.yaml $FARM
kubectl althing accept group-1-welcome.yaml --phrase "$(cat $FARM_FOLDER/founding-phrase.txt)" --no-wait $FARM
althing accept group-1-welcome.yaml --phrase "$(cat $FARM_FOLDER/founding-phrase.txt)" -f ours
{make_key}
cat >ours/bucket.yaml <<END
{secret}END
cat >>ours/consortium.yaml <<END
{backup}END
cat >ours/farm-3.yaml <<END
{API}
kind: Node
metadata: {{name: farm-3}}
spec: {{agency: farm, external: {{}}}}
END
echo '  agreed: {{members: [{{node: farm-3, role: Sealer, change: 1}}]}}' >>ours/group-1.yaml
althing up -f ours"#
    );
    let said = companies.on_machine(&script).await?;
    let (_, rest) = said.rsplit_once("of origin ").with_context(|| said.clone())?;
    Ok(rest.chars().take(32).collect())
}
