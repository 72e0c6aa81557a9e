//! A company loses its cluster: its partners go on without it, or it is rebuilt from Git and a backup.

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Operator, Options};
use anyhow::{Context, ensure};
use futures::TryStreamExt;
use k8s_openapi::api::core::v1::Secret;
use kube::api::{ListParams, WatchEvent, WatchParams};
use serde_json::{Value, json};
use tokio::process::Command;

use super::backups::{NODE_0, unreadable_target, waits_for_its_target};
use super::consortium::{CONVERGENCE, bare, delete_kept, gone, ledger, manifests, node_id, whole};
use super::copies::is_reported_as_copy;
use super::kubectl::Plugin;
use super::sovereign::{Home, TWO_AGENCIES_NODES, form, group, two_agencies};

const RESTORE: &str = "configmap/althing.restore";
const REMOVED: &str = "has removed node-2 with the votes of agency-a,";

pub(crate) async fn group_recovers_when_a_company_never_returns(case: Case) -> anyhow::Result<()> {
    let homes = two_agencies(&case).await?;
    let [a, b] = homes.as_slice() else {
        anyhow::bail!("two agencies")
    };
    let mut manifest = group(1, &TWO_AGENCIES_NODES, &["agency-a", "agency-b"]);
    manifest["spec"]["genesis"]["committee"]["seats"][0]["weight"] = json!(2);
    form(&[a, b], &manifest).await?;
    let ledger = a.ledger(1, a.nodes());
    let acknowledged = ledger.commit(&ledger.account("before").await?, CONVERGENCE).await?;
    // Three sealers commit without the fourth, and `recover` refuses while a survivor is still opening the group.
    ledger.holds(&[acknowledged], CONVERGENCE).await?;
    let recover = ["recover", "group-1", "--sealers=node-0,node-1", "--as=agency-a"];
    let refused = a.plugin.run(&recover).await?;
    ensure!(refused.err.contains("needs no recovery"), "{refused:?}");

    for node in b.nodes() {
        delete_kept(&b.case, &format!("ledgernode/{node}")).await?;
        gone(&b.case, &format!("pod/{node}-0"), CONVERGENCE).await?;
    }
    doctor_says(a, "node-2 of agency-b, node-3 of agency-b").await?;
    doctor_says(a, "kubectl althing recover").await?;
    let document = case
        .eventually("a signed recovery", CONVERGENCE, || succeeds(&a.plugin, &recover))
        .await?;
    a.amend("group-1.yaml", |spec| spec["recovery"] = json!(document))
        .await?;
    ledger.advance(CONVERGENCE).await?;
    ledger.holds(&[acknowledged], CONVERGENCE).await
}

pub(crate) async fn company_is_told_when_it_is_voted_out(case: Case) -> anyhow::Result<()> {
    let homes = two_agencies(&case).await?;
    let [a, b] = homes.as_slice() else {
        anyhow::bail!("two agencies")
    };
    let mut manifest = group(1, &["node-0", "node-1", "node-2"], &["agency-a", "agency-b"]);
    manifest["spec"]["genesis"]["committee"]["seats"][0]["weight"] = json!(2);
    form(&[a, b], &manifest).await?;
    let removal = json!({"members": [{"node": "node-2", "role": "Free", "change": 1}]});
    a.declare("group-1", &removal).await?;
    a.agrees("group-1").await?;
    b.case
        .condition("althing.dev/v1alpha1/Group", "group-1", "VotedOut", CONVERGENCE)
        .await?;
    Object::group(&b.case, "group-1").wait_for_event("VotedOut").await?;
    doctor_says(b, REMOVED).await?;
    // After a restart the node no longer runs the group, and the report must outlast that.
    b.case.kubectl(&["delete", "pod/node-2-0"]).await?;
    b.case.condition("v1/Pod", "node-2-0", "Ready", CONVERGENCE).await?;
    b.case
        .condition("althing.dev/v1alpha1/Node", "node-2", "InSync", CONVERGENCE)
        .await?;
    case.eventually("the node to drop the group", CONVERGENCE, || async {
        let status = b.plugin.run(&["status", "-o", "json"]).await?;
        ensure!(
            status.out.contains("VotedOut") && !status.out.contains("no member"),
            "{status:?}"
        );
        Ok(())
    })
    .await?;
    doctor_says(b, REMOVED).await?;

    b.declare("group-1", &removal).await?;
    case.eventually("doctor to find no problem", CONVERGENCE, || {
        succeeds(&b.plugin, &["doctor"])
    })
    .await?;
    let denied = json!({"spec": {"p2p": {"deny": [node_id(&b.case, "node-2").await?]}}});
    a.case.patch("ledgernode/node-0", &denied).await?;
    doctor_says(a, "(blacklisted)").await?;
    doctor_says(b, " node-2: another node has refused its connection").await
}

async fn doctor_says(home: &Home, words: &str) -> anyhow::Result<()> {
    home.case
        .eventually(&format!("doctor to say {words:?}"), CONVERGENCE, || async {
            let found = home.plugin.run(&["doctor"]).await?;
            ensure!(found.out.contains(words), "{found:?}");
            Ok(())
        })
        .await
}

pub(crate) async fn identities_return_when_a_backup_is_restored(case: Case) -> anyhow::Result<()> {
    let mut namespaces = vec![case.namespace().to_owned()];
    for suffix in ["git", "keys", "other", "copy"] {
        namespaces.push(case.another_namespace(suffix).await?);
    }
    let [git_first, keys_first, other, copy] = [1, 2, 3, 4].map(|index| case.within(&namespaces[index]));
    let operator = Operator::start_with(
        &case,
        Options {
            namespaces,
            ..Options::default()
        },
    )
    .await?;
    for place in [&case, &other] {
        place.apply(&manifests(1)).await?;
    }
    let before = identities(&case).await?;
    // Partners refuse a bundle whose counter has started again.
    let first = counter(&case).await?;
    let moved = json!({"spec": {"p2p": {"advertise": "moved.example:30300"}}});
    Object::node(&case, "node-0").change(&moved).await?;
    let is_signed_again = async |place: &Case| {
        ensure!(
            counter(place).await? > first,
            "the counter of bundles is at most {first}"
        );
        Ok(())
    };
    case.eventually("the address to be signed", CONVERGENCE, || is_signed_again(&case))
        .await?;

    let folder = tempfile::tempdir()?;
    let [identity, file] = ["identity", "backup"].map(|name| folder.path().join(name).display().to_string());
    althing_e2e::run(Command::new("age-keygen").args(["-o", &identity]), CONVERGENCE).await?;
    let recipient = althing_e2e::run(Command::new("age-keygen").args(["-y", &identity]), CONVERGENCE).await?;
    succeeds(
        &Plugin::new(&case)?,
        &["namespace", "backup", &file, "--recipient", recipient.trim()],
    )
    .await?;
    ensure!(std::fs::read(&file)?.starts_with(b"age-encryption.org/v1"));

    let stopped = format!("--original-stopped={}", case.namespace());
    let restore = ["namespace", "restore", &file, "--identity", &identity, &stopped];
    let undeclared = Plugin::new(&keys_first)?.run(&restore[..5]).await?;
    ensure!(undeclared.err.contains("add --original-stopped"), "{undeclared:?}");
    let contradicted = Plugin::new(&keys_first)?.run(&restore).await?;
    ensure!(contradicted.err.contains("still runs node-0"), "{contradicted:?}");
    case.patch("consortium/trade", &json!({"spec": {"suspend": true}}))
        .await?;
    gone(&case, "pod/node-0-0", CONVERGENCE).await?;
    let git = manifests(1);
    let protected = git
        .replacen(
            "  chainId:",
            &format!("  backup: {}\n  chainId:", unreadable_target()),
            1,
        )
        .replace(NODE_0, &format!("{NODE_0}backup: {{disabled: true}}, "));
    git_first.apply(&protected).await?;
    waits_for_its_target(&git_first).await?;
    succeeds(&Plugin::new(&keys_first)?, &restore).await?;
    let first_id = restore_id(&keys_first).await?;
    succeeds(&Plugin::new(&keys_first)?, &restore).await?;
    ensure!(
        restore_id(&keys_first).await? == first_id,
        "a repetition has begun another restore"
    );
    keys_first.kubectl(&["delete", "configmap/node-0-config"]).await?;
    succeeds(&Plugin::new(&keys_first)?, &restore).await?;
    let id = restore_id(&keys_first).await?;
    ensure!(id != first_id, "the decisions of the first restore still apply");
    // The command would refuse a second place once the first has a pod.
    succeeds(&Plugin::new(&git_first)?, &restore).await?;
    for place in [&git_first, &keys_first] {
        place.apply(&git).await?;
    }
    // A group starts at block 0 again only by its committee's word, or by a recorded decision.
    let document = recovery_from_block_0(&git_first).await?;
    git_first
        .patch("ledgergroup/group-1", &json!({"spec": {"recovery": document}}))
        .await?;
    recovery_from_block_0(&keys_first).await?;
    succeeds(&Plugin::new(&keys_first)?, &["namespace", "start-group", "group-1"]).await?;
    case.eventually("the decision to be in force", CONVERGENCE, || async {
        let group = keys_first.get("ledgergroup/group-1").await?.unwrap_or_default();
        ensure!(group.to_string().contains("delete the pods"), "{group}");
        Ok(())
    })
    .await?;
    keys_first.kubectl(&["delete", "pod/node-0-0"]).await?;
    for place in [&git_first, &keys_first] {
        ensure!(identities(place).await? == before, "{place:?}");
        is_signed_again(place).await?;
        ledger(place, 1).advance(CONVERGENCE).await?;
    }

    let refused = Plugin::new(&other)?.run(&restore).await?;
    ensure!(refused.err.contains("nothing was restored"), "{refused:?}");
    ensure!(identities(&other).await? != before);

    // Another tool copies the keys, and the record of an earlier restore.
    let plain = folder.path().join("plain").display().to_string();
    let decrypt = ["-d", "-i", &identity, "-o", &plain, &file];
    althing_e2e::run(Command::new("age").args(decrypt), CONVERGENCE).await?;
    copy.kubectl(&["create", "-f", &plain]).await?;
    let mut record = bare(keys_first.get(RESTORE).await?.context(RESTORE)?);
    record["metadata"]["namespace"] = json!(copy.namespace());
    copy.apply(&record.to_string()).await?;
    copy.apply(&git).await?;
    is_reported_as_copy(&copy).await?;
    ensure!(
        restore_id(&keys_first).await? == id,
        "the restored namespace counts as a copy"
    );

    checkpoint_returns_when_all_nodes_are_lost(&other).await?;
    operator.stop().await
}

/// Waits until node-0 abstains, and returns a signed recovery that lets it start group 1 empty.
pub(super) async fn recovery_from_block_0(case: &Case) -> anyhow::Result<String> {
    let plugin = Plugin::new(case)?;
    let recover = [
        "recover",
        "group-1",
        "--restored",
        "--sealers=node-0",
        "--as=agency-a",
        "--force",
    ];
    case.eventually("a signed recovery", CONVERGENCE, || async {
        let document = succeeds(&plugin, &recover).await?;
        ensure!(document.contains("ticket."), "node-0 does not abstain: {document}");
        Ok(document)
    })
    .await
}

async fn checkpoint_returns_when_all_nodes_are_lost(case: &Case) -> anyhow::Result<()> {
    ledger(case, 1).advance(CONVERGENCE).await?;
    case.eventually("the first block to be recorded", CONVERGENCE, || async {
        let record = case.get("configmap/group-1-genesis").await?.unwrap_or_default();
        ensure!(record["metadata"]["annotations"]["althing.dev/started"] == "true");
        Ok(())
    })
    .await?;
    let claim = "persistentvolumeclaim/node-0-data";
    delete_kept(case, "ledgernode/node-0").await?;
    delete_kept(case, claim).await?;
    for object in ["configmap/node-0-config", claim] {
        gone(case, object, CONVERGENCE).await?;
    }
    case.apply(&manifests(1)).await?;
    has_checkpoint(case).await?;
    ensure!(case.get(RESTORE).await?.is_none(), "the namespace counts as a copy");
    Ok(())
}

/// Copies each key as it was at the moment of its creation, which is the earliest that a backup tool can see it.
pub(crate) async fn copy_of_keys_that_were_just_generated_is_recognised(case: Case) -> anyhow::Result<()> {
    let copy = case.within(&case.another_namespace("copy").await?);
    let options = Options {
        namespaces: vec![case.namespace().to_owned(), copy.namespace().to_owned()],
        ..Options::default()
    };
    let operator = Operator::start_with(&case, options).await?;
    let secrets = case.api::<Secret>();
    let before = secrets.list(&ListParams::default()).await?.metadata.resource_version;
    case.apply(&manifests(1)).await?;
    whole(&case, CONVERGENCE).await?;

    let mut missing = secrets.list(&ListParams::default()).await?.items.len();
    let changes = secrets
        .watch(&WatchParams::default(), &before.unwrap_or_default())
        .await?;
    let mut changes = std::pin::pin!(changes);
    while missing > 0 {
        if let WatchEvent::Added(secret) = changes.try_next().await?.context("the watch has ended")? {
            let mut secret = bare(json!(secret));
            secret["metadata"]["namespace"] = json!(copy.namespace());
            copy.apply(&secret.to_string()).await?;
            missing -= 1;
        }
    }
    copy.apply(&manifests(1)).await?;
    is_reported_as_copy(&copy).await?;
    ensure!(case.get(RESTORE).await?.is_none(), "the original counts as a copy");
    operator.stop().await
}

/// Waits until the operator has configured node-0 for group 1, and requires a checkpoint file in the same write.
pub(super) async fn has_checkpoint(case: &Case) -> anyhow::Result<()> {
    let files = case.eventually("node-0 to get group 1", CONVERGENCE, || async {
        let files = case.get("configmap/node-0-config").await?.unwrap_or_default();
        ensure!(files["data"]["config.ini"].is_string() && files["data"]["group.1.genesis"].is_string());
        Ok(files)
    });
    let files = files.await?;
    ensure!(
        files["data"]["group.1.checkpoint"].is_string(),
        "group 1 may start at block 0"
    );
    Ok(())
}

async fn restore_id(case: &Case) -> anyhow::Result<String> {
    let record = case.get(RESTORE).await?.unwrap_or_default();
    let id = record["data"]["id"].as_str().context("the restore has no id")?;
    Ok(id.to_owned())
}

/// B joins a group of A, and its folder lacks the entry that made its node a member.
pub(crate) async fn joiner_is_a_sealer_again_after_a_restore(case: Case) -> anyhow::Result<()> {
    let homes = super::invitations::founded(&case).await?;
    let [a, b] = homes.as_slice() else {
        anyhow::bail!("two agencies")
    };
    let mut manifest = group(2, &["node-0", "node-1", "node-2"], &["agency-a"]);
    for home in [a, b] {
        home.put("group-2.yaml", &manifest.to_string()).await?;
    }
    manifest["spec"] = json!({"agreed": {"members": [{"node": "node-3", "role": "Sealer", "change": 1}]}});
    for home in [a, b] {
        home.is_ready("Group", &["group-2"]).await?;
        home.case
            .patch("ledgergroup/group-2", &json!({"spec": manifest["spec"]}))
            .await?;
    }
    a.agrees("group-2").await?;

    let folder = tempfile::tempdir()?;
    let [identity, file] = ["identity", "backup"].map(|name| folder.path().join(name).display().to_string());
    althing_e2e::run(Command::new("age-keygen").args(["-o", &identity]), CONVERGENCE).await?;
    let recipient = althing_e2e::run(Command::new("age-keygen").args(["-y", &identity]), CONVERGENCE).await?;
    succeeds(
        &b.plugin,
        &["namespace", "backup", &file, "--recipient", recipient.trim()],
    )
    .await?;
    delete_kept(&b.case, "ledgernode/node-3").await?;
    gone(&b.case, "pod/node-3-0", CONVERGENCE).await?;
    doctor_says(a, "node-3 of agency-b").await?;
    ensure!(a.plugin.run(&["doctor"]).await?.code == Some(1));

    // The node comes back at another address, without its ledger, so A's nodes must learn where it is.
    let new = case.within(&case.another_namespace("restored").await?);
    let operator = Operator::start(&new).await?;
    let stopped = format!("--original-stopped={}", b.case.namespace());
    succeeds(
        &Plugin::new(&new)?,
        &["namespace", "restore", &file, "--identity", &identity, &stopped],
    )
    .await?;
    for file in std::fs::read_dir(b.folder())? {
        let path = file?.path();
        let text = std::fs::read_to_string(&path)?;
        std::fs::write(path, text.replace(b.case.namespace(), new.namespace()))?;
    }
    new.kubectl(&["apply", "--server-side", "-f", &b.folder().to_string_lossy()])
        .await?;
    case.eventually("A to see all sealers, and the new address", CONVERGENCE, || async {
        let node = Object::node(&a.case, "node-3").get().await?;
        let address = node["status"]["address"].as_str().unwrap_or_default();
        ensure!(address.contains(new.namespace()), "{}", node["status"]);
        let conditions = a.status("ledgergroup/group-2", "conditions").await?.to_string();
        ensure!(conditions.contains("1 of 4 sealers; 0 are down"), "{conditions}");
        Ok(())
    })
    .await?;
    operator.stop().await
}

async fn counter(case: &Case) -> anyhow::Result<u64> {
    case.eventually("node-0 to be attested", CONVERGENCE, || async {
        let node = Object::node(case, "node-0").get().await?;
        let attestation: althing_crds::v1alpha1::Attestation =
            serde_json::from_value(node["status"]["attestation"].clone()).context("no attestation")?;
        u64::try_from(attestation.sequence).context("a negative sequence")
    })
    .await
}

async fn identities(case: &Case) -> anyhow::Result<Vec<Value>> {
    whole(case, CONVERGENCE).await?;
    let mut all = vec![json!(node_id(case, "node-0").await?)];
    for (object, field) in [
        ("consortium/trade", "fingerprint"),
        ("agency/agency-a", "certificate"),
        ("ledgergroup/group-1", "genesisHash"),
    ] {
        let found = case.get(object).await?.context(object)?;
        all.push(found["status"].get(field).context(field)?.clone());
    }
    Ok(all)
}

async fn succeeds(plugin: &Plugin, arguments: &[&str]) -> anyhow::Result<String> {
    let outcome = plugin.run(arguments).await?;
    ensure!(outcome.code == Some(0), "{outcome:?}");
    Ok(outcome.out)
}
