//! The folder of FISCO's SDKs as a Secret, and a Java application that has nothing else (docs/add-ons/fisco.md).

use althing_e2e::cluster::{Case, lookup_pod};
use althing_e2e::{JavaSdk, SdkFolder, cache, repository};
use althing_planner::pki::inspect;
use althing_planner::sdk;
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::certificates::text;
use super::consortium::{CONVERGENCE, Running, uid};
use super::kubectl::Plugin;

const OWN: &str = "agency-a-sdk-key";
const COPY: &str = "ledger";

pub(crate) async fn java_in_another_namespace_needs_only_the_secret(case: Case) -> anyhow::Result<()> {
    let running = Running::start(&case, 1).await?;
    lists_the_service(&case).await?;
    let key = text(&case, OWN, sdk::KEY).await?;
    let service = uid(&case, "service/node-0").await?;
    case.kubectl(&["delete", "service/node-0"]).await?;
    ensure!(uid(&case, "service/node-0").await? != service, "the Service stayed");
    lists_the_service(&case).await?;
    ensure!(text(&case, OWN, sdk::KEY).await? == key, "the key is another one");

    let shop = case.within(&case.another_namespace("shop").await?);
    let plugin = Plugin::new(&case)?;
    let copy = ["sdk", "agency-a", "--to-namespace", shop.namespace(), "--secret", COPY];
    shop.kubectl(&["create", "secret", "generic", COPY, "--from-literal=password=1"])
        .await?;
    let refused = plugin.run(&copy).await?;
    ensure!(
        refused.code == Some(1) && refused.err.contains("is no copy"),
        "{}",
        refused.err
    );
    shop.kubectl(&["delete", "secret", COPY]).await?;
    let early = plugin.run(&copy).await?;
    ensure!(
        early.code == Some(0) && early.err.contains("clientNamespaces"),
        "{}",
        early.err
    );

    let admitted = json!({"spec": {"local": {"service": {"clientNamespaces": [shop.namespace()]}}}});
    case.patch("ledgergroup/group-1", &admitted).await?;
    let renewed = plugin.run(&copy).await?;
    ensure!(renewed.code == Some(0) && renewed.err.is_empty(), "{}", renewed.err);
    running.is_whole().await?;
    if case.target().cluster().is_some() {
        runs_java(&shop).await?;
    } else {
        eprintln!("    the Java application is left out: it needs a cluster of this machine");
    }
    let secrets = shop.kubectl(&["get", "secrets", "--output=name"]).await?;
    ensure!(secrets.trim() == format!("secret/{COPY}"), "{secrets}");
    replaces_keys(&case, &plugin, &copy).await?;
    running.ends_well().await
}

/// A running pod takes up a new key of its channel, and a revoked key of applications is replaced.
async fn replaces_keys(case: &Case, plugin: &Plugin, copy: &[&str]) -> anyhow::Result<()> {
    let pod = uid(case, "pod/node-0-0").await?;
    let certificate = || text(case, "node-0-channel", "node.crt");
    let first = certificate().await?;
    case.kubectl(&["delete", "secret", "node-0-channel-key"]).await?;
    case.eventually("a certificate over the new key", CONVERGENCE, || async {
        ensure!(certificate().await? != first);
        Ok(())
    })
    .await?;
    let log = || case.kubectl(&["logs", "node-0-0"]);
    let before = log().await?.lines().count();
    let key = async || anyhow::Ok(inspect::first(&text(case, OWN, sdk::CERTIFICATE).await?)?.key_hash);
    let old = key().await?;
    case.patch("agency/agency-a", &json!({"spec": {"revokedKeys": [old]}}))
        .await?;
    case.eventually("a certificate over a new key of applications", CONVERGENCE, || async {
        ensure!(key().await? != old);
        Ok(())
    })
    .await?;
    let renewed = plugin.run(copy).await?;
    ensure!(renewed.code == Some(0), "{}", renewed.err);
    // With the old key beside the new certificate, every reload from here on would fail.
    case.eventually("a whole reload", CONVERGENCE, || async {
        let log = log().await?;
        let last = log.lines().skip(before).filter(|line| line.contains("reload")).last();
        ensure!(last.is_some_and(|line| line.contains("were reloaded")), "{last:?}");
        Ok(())
    })
    .await?;
    ensure!(uid(case, "pod/node-0-0").await? == pod, "the node was restarted");
    Ok(())
}

/// Waits until the agency's Secret names the present cluster IP of its node.
async fn lists_the_service(case: &Case) -> anyhow::Result<()> {
    case.eventually("the Secret to name the cluster IP", CONVERGENCE, || async {
        let service = case.get("service/node-0").await?.context("no Service")?;
        let ip = service["spec"]["clusterIP"].as_str().context("no cluster IP")?;
        let config = text(case, OWN, sdk::CONFIG).await?;
        ensure!(sdk::peers(&config) == [format!("{ip}:20200")], "{config}");
        Ok(())
    })
    .await
}

/// The cluster has no registry for an image with Java, so the pod borrows the JDK and the scenario from this machine.
async fn runs_java(shop: &Case) -> anyhow::Result<()> {
    let relaxed = "pod-security.kubernetes.io/enforce=privileged";
    shop.kubectl(&["label", "--overwrite", "namespace", shop.namespace(), relaxed])
        .await?;
    // The cluster has a /tmp of its own.
    let classes = tempfile::tempdir_in(cache()?)?;
    let java = JavaSdk::LATEST
        .command("Basics", &SdkFolder(classes.path().to_owned()))
        .await?;
    let arguments: Vec<_> = java.as_std().get_args().map(|it| it.to_string_lossy()).collect();
    let path = std::env::var_os("PATH").context("no PATH")?;
    let program = std::env::split_paths(&path).find_map(|folder| folder.join("java").canonicalize().ok());
    let program = program.context("java is not on PATH")?;

    let mut borrowed = vec![
        cache()?.join("java"),
        cache()?.join("bin"),
        repository().join("e2e/clients/java"),
    ];
    borrowed.extend(["/usr", "/lib", "/lib64"].map(Into::into));
    borrowed.extend(program.ancestors().nth(2).map(Into::into));
    // Debian's JDK links to its settings there.
    let settings = std::fs::read_dir("/etc")?.flatten().map(|entry| entry.path());
    borrowed.extend(settings.filter(|path| path.to_string_lossy().starts_with("/etc/java")));
    borrowed.retain(|path| path.exists());
    borrowed.push(classes.path().to_owned());
    let mut volumes = vec![json!({"name": "sdk", "secret": {"secretName": COPY}})];
    let mut mounts = vec![json!({"name": "sdk", "mountPath": sdk::MOUNT_PATH, "readOnly": true})];
    for (number, path) in borrowed.iter().enumerate() {
        let name = format!("borrowed-{number}");
        volumes.push(json!({"name": name, "hostPath": {"path": path}}));
        mounts.push(json!({"name": name, "mountPath": path, "readOnly": path != classes.path()}));
    }
    let mut pod: Value = serde_yaml::from_str(&lookup_pod("application", "[]", "", ""))?;
    pod["metadata"]["labels"]["althing.dev/client"] = json!("true");
    let spec = &mut pod["spec"];
    // The NetworkPolicy may admit the pod only after its first attempt.
    spec["restartPolicy"] = json!("OnFailure");
    spec["securityContext"] = json!({"runAsUser": 0});
    spec["volumes"] = json!(volumes);
    let container = &mut spec["containers"][0];
    container["command"] = json!([program]);
    container["args"] = json!(arguments);
    container["workingDir"] = json!(sdk::MOUNT_PATH);
    container["volumeMounts"] = json!(mounts);
    shop.apply(&pod.to_string()).await?;
    shop.eventually("the application to pass", CONVERGENCE, || async {
        let log = shop.kubectl(&["logs", "application"]).await?;
        ensure!(log.contains("Basics: passed"), "{log}");
        Ok(())
    })
    .await
}
