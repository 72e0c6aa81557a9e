//! A namespace is lost with all its volumes, and returns from Git, S3 and the backup of its keys, by the commands of
//! docs/guides/backup.md and docs/guides/disaster-recovery.md. The S3 server runs on the host, which pods reach through
//! their gateway.

use std::time::Duration;

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Operator, Options};
use althing_e2e::{Page, Shell};
use althing_servers::S3;
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::consortium::{group, manifests, node, node_id, whole};
use super::deletion::ends;
use super::scene::{CONVERGED, Scene};

const PAGE: &str = "guides/backup.md";
const RECOVERY_PAGE: &str = "guides/disaster-recovery.md";
/// The spec of node-0 in `manifests`, up to its first field.
pub(super) const NODE_0: &str = "{name: node-0}\nspec: {";

/// A reader of pages: types their commands, with the namespace `trade` replaced by its own.
pub(super) struct Reader {
    shell: Shell,
    namespace: String,
}

impl Reader {
    pub(super) fn of(case: &Case) -> anyhow::Result<Self> {
        let mut shell = Shell::new()?;
        let namespace = case.namespace().to_owned();
        case.install_kubectl(&mut shell)?;
        Ok(Self { shell, namespace })
    }

    /// Returns the folder in which the commands run.
    pub(super) fn folder(&self) -> std::path::PathBuf {
        self.shell.folder()
    }

    pub(super) async fn types(&self, commands: &str) -> anyhow::Result<String> {
        self.types_within(commands, CONVERGED).await
    }

    /// Runs commands from the guide in the case's namespace, and fails if they take longer than `timeout`.
    pub(super) async fn types_within(&self, commands: &str, timeout: Duration) -> anyhow::Result<String> {
        let commands = ["-n", "namespace", "--original-stopped"]
            .iter()
            .fold(commands.to_owned(), |text, word| {
                text.replace(&format!(" {word} trade"), &format!(" {word} {}", self.namespace))
            });
        self.shell.run_commands(&commands, timeout).await
    }

    /// The nodes in `status -o json`, whether or not all is well.
    pub(super) async fn nodes(&self) -> anyhow::Result<Value> {
        let status = self.types("kubectl althing status -n trade -o json || true").await?;
        Ok(serde_json::from_str::<Value>(&status)?["nodes"].take())
    }
}

/// Returns a Consortium's `spec.backup` for the S3 server at `endpoint`. It also stores the credentials, and leaves the
/// private key in the reader's file `recipient.key`.
pub(super) async fn backup_spec(case: &Case, reader: &Reader, endpoint: &str) -> anyhow::Result<Value> {
    store_credentials(case).await?;
    reader.types("age-keygen -o recipient.key").await?;
    let recipient = reader.types("age-keygen -y recipient.key").await?;
    let bucket = json!({"bucket": S3::BUCKET, "prefix": "consortium", "endpoint": endpoint});
    Ok(json!({"target": {"s3": bucket, "credentialsSecretName": "bucket"}, "recipients": [recipient.trim()]}))
}

/// Returns `git` with a Consortium that has the [`backup_spec`], and with nodes other than node-0 that have no backups.
pub(super) async fn with_key_backups(
    case: &Case,
    reader: &Reader,
    git: &str,
    endpoint: &str,
) -> anyhow::Result<String> {
    let backup = backup_spec(case, reader, endpoint).await?;
    let mut git = git.replacen("chainId:", &format!("backup: {backup}\n  chainId:"), 1);
    for node in 1..4 {
        let spec = format!("{{name: node-{node}}}\nspec: {{");
        git = git.replace(&spec, &format!("{spec}backup: {{disabled: true}}, "));
    }
    Ok(git)
}

/// Creates the Secret `bucket`, with which the Consortium reaches the test server.
async fn store_credentials(case: &Case) -> anyhow::Result<()> {
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret",
        "metadata": {"name": "bucket", "labels": {"althing.dev/secret-of": "consortium.trade"}},
        "stringData": {"access-key-id": S3::ACCESS_KEY, "secret-access-key": S3::SECRET_KEY},
    });
    case.apply(&secret.to_string()).await.map(drop)
}

/// Returns the first block of a section in `language`, which is `""` for a block without one.
pub(super) fn block(page: &str, section: &str, language: &str) -> anyhow::Result<String> {
    Ok(Page::read(page)?.section(section)?.blocks(language)?.remove(0))
}

/// Uploads a copy of the key backup `$name` under the number 99, with one more Secret for the key of a future node.
const FORGE: &str = r#"
s3() { curl --fail --silent --aws-sigv4 aws:amz:us-east-1:s3 --user $credentials -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@"; }
s3 $keys/$name | age -d -i recipient.key | python3 -c '
import copy, json, sys
it = json.load(sys.stdin)
items = {item["metadata"]["name"]: item for item in it["items"] if item["kind"] == "Secret"}
notes = items["althing.backup"]["metadata"]["annotations"]
record = json.loads(notes["althing.dev/key-backup"])
record["number"] = record["last"]["number"] = 99
notes["althing.dev/key-backup"] = json.dumps(record)
planted = copy.deepcopy(items["node-0-key"])
planted["metadata"]["name"] = "node-9-key"
it["items"].insert(0, planted)
json.dump(it, sys.stdout)' | age -r $(age-keygen -y recipient.key) >forged.age
s3 --upload-file forged.age $keys/${name%-*}-0000000099.age
"#;

/// Locks out an intruder as in docs/guides/break-in.md, after he has uploaded a backup with the right origin.
pub(crate) async fn intruders_backup_adds_no_key_and_new_backups_begin(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let host = cluster.network().gateway().to_string();
    let s3 = S3::start(&host)?;
    let endpoint = format!("http://{host}:{}", s3.port());
    let reader = Reader::of(&case)?;
    // A kubelet keeps its copy of a Secret while any of its pods uses it, so a second node has backups too.
    let git = with_key_backups(&case, &reader, &manifests(4), &endpoint).await?;
    let git = git.replacen("backup: {disabled: true}, ", "", 1);
    let _scene = Scene::from_text(&case, &git, 4, Options::default()).await?;
    let newest = async || {
        let consortium = case.get("consortium/trade").await?.context("the Consortium")?;
        let name = consortium["status"]["keyBackup"]["name"].as_str();
        anyhow::Ok(name.context("no key backup")?.to_owned())
    };
    let old = case.eventually("a key backup", CONVERGED, &newest).await?;
    let (user, password, bucket) = (S3::ACCESS_KEY, S3::SECRET_KEY, S3::BUCKET);
    reader
        .types(&format!(
            r#"credentials={user}:{password} keys={endpoint}/{bucket}/consortium/keys name={old}{FORGE}
            agency=$(kubectl get -n trade agencies -o name | head -n 1)
            kubectl patch -n trade $agency --type merge -p '{{"spec": {{"lockOut": "2027-01-01T00:00:00Z"}}}}'
            kubectl althing namespace restore -n trade --identity recipient.key 2>&1 | tee restored
            grep 'leaves out Secret/node-9-key' restored
            [ -z "$(kubectl get -n trade secret node-9-key --ignore-not-found)" ]"#
        ))
        .await?;

    std::fs::create_dir(reader.folder().join("manifests"))?;
    std::fs::write(reader.folder().join("manifests/all.yaml"), &git)?;
    let lock_out = "agency=$(kubectl get -n trade ledgernode node-0 -o jsonpath={.spec.agency})
        kubectl althing lock-out $agency --yes -n trade -f manifests";
    let said = reader.types(lock_out).await?;
    ensure!(
        said.contains("The old secret of the backups has been deleted"),
        "{said}"
    );
    case.eventually("a backup of a new origin", CONVERGED, || async {
        let name = newest().await?;
        ensure!(name.split('-').next() != old.split('-').next(), "{name}");
        Ok(())
    })
    .await?;
    case.eventually("a ledger backup under the new secret", CONVERGED, || async {
        let commands = "kubectl althing backup now -n trade node-0\nkubectl althing backup verify -n trade node-0";
        let said = reader.types(commands).await?;
        ensure!(said.contains("is sound"), "{said}");
        // The node refuses the old key at the new prefix, so backups there prove that it has the new one.
        let listing = format!(
            "curl --fail --silent --aws-sigv4 aws:amz:us-east-1:s3 --user {user}:{password} -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' \
             '{endpoint}/{bucket}?prefix=consortium%2Fafter-lock-out-'"
        );
        let objects = reader.types(&listing).await?;
        ensure!(objects.contains("/ledgers/"), "{objects}");
        Ok(())
    })
    .await
}

/// Only node-0 has ledger backups, in a target of its own. Its disk is encrypted under a data key that is lost with it. The
/// keys return from a file.
pub(crate) async fn deleted_namespace_returns_from_git_s3_and_its_keys(case: Case) -> anyhow::Result<()> {
    let Some(cluster) = case.target().cluster() else {
        return Ok(());
    };
    let host = cluster.network().gateway().to_string();
    let s3 = S3::start(&host)?;
    let namespace = case.another_namespace("lost").await?;
    let home = case.within(&namespace);
    let reader = Reader::of(&home)?;

    let encrypt = block("guides/encryption.md", "## Use a key from a Secret", "sh")?;
    reader.types(&encrypt).await?;
    let git = manifests(4).replace(NODE_0, &format!("{NODE_0}encryption: {{secretName: node-0-disk}}, "));
    let Scene { operator, ledger, .. } = Scene::from_text(&home, &git, 4, Options::default()).await?;
    let doctor = reader.types("kubectl althing doctor -n trade || true").await?;
    ensure!(doctor.contains("no Consortium has spec.backup"), "{doctor}");

    let own_target = "## Give a node its own target";
    let secret = block(PAGE, own_target, "sh")?;
    reader.types(&with_credentials(&secret)).await?;
    let endpoint = format!("http://{host}:{}", s3.port());
    let mut documented: Value = serde_yaml::from_str(&block(PAGE, own_target, "yaml")?)?;
    documented["spec"]["backup"]["target"]["s3"]["endpoint"] = json!(endpoint);
    let git = git.replace(NODE_0, &format!("{NODE_0}backup: {}, ", documented["spec"]["backup"]));
    home.apply(&git).await?;
    case.eventually("node-0 to ask for a backup of the keys", CONVERGED, || async {
        let status = Object::node(&home, "node-0").get().await?["status"].to_string();
        ensure!(status.contains("spec.backup in the Consortium"), "{status}");
        Ok(())
    })
    .await?;
    let git = with_key_backups(&home, &reader, &git, &endpoint).await?;
    home.apply(&git).await?;
    case.eventually("the backup of the start, and the mark", CONVERGED, || async {
        let node = Object::node(&home, "node-0").get().await?;
        ensure!(node["status"]["lastBackupTime"].is_string(), "{}", node["status"]);
        let files = home.get("configmap/node-3-config").await?.unwrap_or_default();
        ensure!(
            files["data"]["group.1.checkpoint"].is_string(),
            "node-3 has no checkpoint file"
        );
        Ok(())
    })
    .await?;
    home.condition("althing.dev/v1alpha1/Consortium", "trade", "KeysBackedUp", CONVERGED)
        .await?;
    let keys = block(PAGE, "## Back up to a file", "sh")?;
    reader.types(&keys).await?;

    let saved = ledger.commit(&ledger.account("saved").await?, CONVERGED).await?;
    ledger.holds(&[saved], CONVERGED).await?;
    let checks = Page::read(PAGE)?.section("## Check the backups")?.blocks("sh")?;
    let back_up_and_verify = checks.get(1).context("the page does not verify a backup")?;
    let said = reader.types(back_up_and_verify).await?;
    ensure!(said.contains("increment") && said.contains("is sound"), "{said}");
    let status = reader.types("kubectl althing status -n trade || true").await?;
    ensure!(status.contains("node-0: group 1 was backed up at"), "{status}");
    // node-0 backs this up when it is stopped.
    let last = ledger.commit(&ledger.account("last").await?, CONVERGED).await?;
    ledger.holds(&[last], CONVERGED).await?;

    case.kubectl(&["annotate", "namespace", &namespace, "althing.dev/allow-delete=true"])
        .await?;
    ends(&case, &namespace).await?;
    // Its rights went with the namespace.
    drop(operator);

    let restore = block(RECOVERY_PAGE, "### Restore from a file", "sh")?;
    let recover = block(RECOVERY_PAGE, "## Restore a whole group", "sh")?;
    let (restore, apply) = restore.split_at(restore.find("kubectl apply").context("no manifests are applied")?);
    let restored = reader.types(restore).await;
    // So that it goes with the case.
    case.another_namespace("lost").await?;
    let restored = restored?;
    store_credentials(&home).await?;
    // The encryption key has returned with the backup of the keys, but the credentials of the node's target have not.
    let credentials = "kubectl -n trade create secret generic ledger-bucket \
                       --from-literal=access-key-id=ID --from-literal=secret-access-key=SECRET
                       kubectl -n trade label secret ledger-bucket althing.dev/secret-of=agency.agency-a";
    reader.types(&with_credentials(credentials)).await?;
    let operator = Operator::start(&home).await?;
    let in_git = reader.shell.folder().join("YOUR-MANIFESTS");
    std::fs::write(&in_git, &git)?;
    reader.types(apply).await?;

    ledger.holds(&[saved], CONVERGED).await?;
    let incarnations = case.eventually("all members to be at one height", CONVERGED, || async {
        let nodes = reader.nodes().await?;
        let of = |field: &str| [0, 1, 2, 3].map(|node| nodes[node]["groups"][0][field].clone());
        ensure!(of("lag") == [0; 4], "{nodes}");
        Ok(of("incarnation"))
    });
    let incarnations = incarnations.await?;
    case.eventually("doctor to name the remedy", CONVERGED, || async {
        let findings = reader.types("! kubectl althing doctor -n trade").await?;
        ensure!(findings.contains("--restored"), "{findings}");
        Ok(())
    })
    .await?;
    let said = reader.types(&format!("exec 2>&1\n{recover}")).await?;
    ensure!(said.contains("lost, if there were any"), "{said}");
    let document = std::fs::read_to_string(reader.shell.folder().join("group.1.recovery"))?;
    let is_named = |incarnation: &Value| incarnation.as_str().is_some_and(|it| document.contains(&it[2..]));
    ensure!(incarnations.iter().all(is_named), "{incarnations:?} {document}");
    std::fs::write(&in_git, format!("{git}  recovery: {}\n", json!(document)))?;
    reader.types(apply).await?;

    whole(&home, CONVERGED).await?;
    ledger.advance(CONVERGED).await?;
    ledger.holds(&[saved, last], CONVERGED).await?;
    let said = reader.types(back_up_and_verify).await?;
    ensure!(said.contains("is sound"), "{said}");
    home.apply(&node("node-4", "backup: {disabled: true}")).await?;
    Object::node(&home, "node-4")
        .wait_for_condition("Stalled", "KeyMissing", CONVERGED)
        .await?;

    let doctor = reader.types("kubectl althing doctor -n trade || true").await?;
    for said in [restored, doctor] {
        ensure!(said.contains("namespace complete-restore"), "{said}");
    }
    reader
        .types(&block(RECOVERY_PAGE, "### Complete a restore", "sh")?)
        .await?;
    case.eventually("node-4 to get a key", CONVERGED, || node_id(&home, "node-4"))
        .await?;
    newer_group_does_not_start_at_block_0(&home).await?;
    operator.stop().await
}

/// Replaces the placeholders in a page's commands with the credentials of the test server.
pub(super) fn with_credentials(commands: &str) -> String {
    commands
        .replace("=ID", &format!("={}", S3::ACCESS_KEY))
        .replace("=SECRET", &format!("={}", S3::SECRET_KEY))
}

/// Applies a Group that the backup of the keys does not know.
async fn newer_group_does_not_start_at_block_0(home: &Case) -> anyhow::Result<()> {
    home.apply(&group("group-2", 2, "sealers: [node-3]")).await?;
    let files = home.eventually("node-3 to get group 2", CONVERGED, || async {
        let files = home.get("configmap/node-3-config").await?.unwrap_or_default();
        ensure!(files["data"]["group.2.genesis"].is_string());
        Ok(files)
    });
    let files = files.await?;
    ensure!(
        files["data"]["group.2.checkpoint"].is_string(),
        "group 2 may start at block 0"
    );
    Ok(())
}

/// Returns a Consortium's `spec.backup` whose target cannot be read. The target may hold a backup, so no key is generated.
pub(super) fn unreadable_target() -> Value {
    json!({
        "target": {"s3": {"bucket": "ledgers"}, "credentialsSecretName": "lost"},
        "recipients": ["age1p25fsc8p7kwt6dqe88cwvv2lp5lkv9x45kzw2kz85zkr7tj6eddsjrhzgx"],
    })
}

/// Waits until the Consortium reports on its key backups, and checks that agency-a has got no key.
pub(super) async fn waits_for_its_target(case: &Case) -> anyhow::Result<()> {
    case.eventually("the Consortium to wait for its target", CONVERGED, || async {
        let consortium = case.get("consortium/trade").await?.unwrap_or_default();
        ensure!(
            consortium["status"].to_string().contains("KeysBackedUp"),
            "{consortium}"
        );
        Ok(())
    })
    .await?;
    ensure!(
        case.get("secret/agency-a-ca-key").await?.is_none(),
        "a key was generated"
    );
    Ok(())
}
