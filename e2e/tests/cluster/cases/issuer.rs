//! Keys that others put into Secrets (docs/guides/keys.md). cert-manager does not run: its Secrets are written in its form.

use std::time::Duration;

use althing_e2e::Shell;
use althing_e2e::cluster::Case;
use althing_e2e::operator::{Operator, footprints};
use anyhow::{Context, ensure};
use serde_json::Value;

use super::backups::{block, unreadable_target, waits_for_its_target};
use super::consortium::{CONVERGENCE, gone, ledger, manifests, uid, whole};

/// Three refreshes of a pod's files, each of which a kubelet may delay by over a minute.
const ROLLOVER: Duration = Duration::from_secs(420);
const P256: &str = "openssl ecparam -name prime256v1 -genkey -noout";

struct Desk<'a>(&'a Case, Shell);

impl<'a> Desk<'a> {
    fn new(case: &'a Case) -> anyhow::Result<Self> {
        let mut shell = Shell::new()?;
        case.install_kubectl(&mut shell)?;
        Ok(Self(case, shell))
    }

    /// Runs `script`, then writes the Secret that `kubectl create secret` makes of `arguments`, labelled for its owner.
    async fn secret(&self, script: &str, arguments: &str, (kind, owner): (&str, &str)) -> anyhow::Result<()> {
        let commands = format!(
            "{script}\nkubectl create secret generic {arguments} --dry-run=client -o yaml |
             kubectl label --local -f - althing.dev/kind={kind} althing.dev/owner={owner} -o yaml |
             kubectl apply -n {} --server-side --field-manager=issuer -f -",
            self.0.namespace()
        );
        self.1.run_commands(&commands, CONVERGENCE).await.map(drop)
    }

    /// A new key in SEC1 or PKCS#1, and a certificate of 90 days from an intermediate under a new root.
    async fn renew(&self, secret: &str, owner: (&str, &str), make_key: &str) -> anyhow::Result<()> {
        let script = format!(
            "{make_key} >tls.key
             certify() {{ openssl req -x509 -days 90 -addext keyUsage=critical,digitalSignature,keyEncipherment,keyCertSign \"$@\"; }}
             {P256} >ca.key; certify -key ca.key -subj /CN=root >ca.crt
             {P256} >middle.key; certify -key middle.key -subj /CN=middle -CA ca.crt -CAkey ca.key >middle.crt
             certify -key tls.key -subj /CN=trade -CA middle.crt -CAkey middle.key | cat - middle.crt >tls.crt"
        );
        let files = "--type=kubernetes.io/tls --from-file=tls.key --from-file=tls.crt --from-file=ca.crt";
        self.secret(&script, &format!("{secret} {files}"), owner).await
    }

    /// Checks that OpenSSL, as in Node.js and Python, verifies a node with the applications' `ca.crt`, and that the node
    /// trusts a single certificate.
    async fn check_trust(&self) -> anyhow::Result<()> {
        let commands = format!(
            r#"entry() {{ kubectl get secret -n {} "$1" -o "jsonpath={{.data.$2\.crt}}" | base64 -d; }}
            entry agency-a-sdk ca >trust.crt; entry node-0-tls node >node.crt
            openssl verify -CAfile trust.crt node.crt &&
            test "$(entry node-0-certificate ca | grep -c BEGIN)" = 1"#,
            self.0.namespace()
        );
        self.1.run_commands(&commands, CONVERGENCE).await.map(drop)
    }
}

async fn status(case: &Case, object: &str) -> anyhow::Result<Value> {
    Ok(case.get(object).await?.context("the object")?["status"].clone())
}

/// Restores the keys into a namespace that Git and the issuer have reached first. `old` is the Consortium's status.
async fn saved_pair_replaces_an_unused_one(desk: &Desk<'_>, old: &Value) -> anyhow::Result<()> {
    let Desk(case, shell) = desk;
    let backup = block("guides/backup.md", "## Back up to a file", "sh")?;
    let backup = backup.replace("-n trade", &format!("-n {}", case.namespace()));
    shell.run_commands(&backup, CONVERGENCE).await?;

    let namespace = case.another_namespace("restored").await?;
    let new = case.within(&namespace);
    let operator = Operator::start(&new).await?;
    let issuer = Desk::new(&new)?;
    issuer.renew("chain-pair", ("Consortium", "trade"), P256).await?;
    new.kubectl(&[
        "annotate",
        "secret/chain-pair",
        "cert-manager.io/certificate-name=chain",
    ])
    .await?;
    for object in ["consortium/trade", "agency/agency-a"] {
        let found = case.get(object).await?.context("the object")?;
        let mut manifest = serde_json::json!({
            "apiVersion": found["apiVersion"], "kind": found["kind"], "spec": found["spec"],
            "metadata": {"name": found["metadata"]["name"]},
        });
        if found["kind"] == "Consortium" {
            manifest["spec"]["backup"] = unreadable_target();
        }
        new.apply(&manifest.to_string()).await?;
    }
    waits_for_its_target(&new).await?;
    let restore = format!(
        "kubectl althing namespace restore -n {namespace} trade.age --identity backup.key --original-stopped {}",
        case.namespace()
    );
    let suspend = |value: Value| serde_json::json!({"spec": {"suspend": value}});
    case.patch("consortium/trade", &suspend(true.into())).await?;
    for pod in ["pod/node-0-0", "pod/node-1-0"] {
        gone(case, pod, CONVERGENCE).await?;
    }
    shell.run_commands(&restore, CONVERGENCE).await?;
    // The rest of the case needs the original. The copy has no Node, so no key runs twice.
    case.patch("consortium/trade", &suspend(Value::Null)).await?;
    whole(case, CONVERGENCE).await?;
    new.patch("consortium/trade", &serde_json::json!({"spec": {"backup": null}}))
        .await?;
    whole(&new, CONVERGENCE).await?;
    let restored = status(&new, "consortium/trade").await?;
    ensure!(restored["trusted"] == old["trusted"], "{restored}");
    operator.stop().await
}

pub(crate) async fn renewed_secret_rolls_over_and_a_wrong_one_holds_only_itself(case: Case) -> anyhow::Result<()> {
    let desk = Desk::new(&case)?;
    let owner = ("Consortium", "trade");
    let operator = Operator::start(&case).await?;
    desk.renew("chain-pair", owner, P256).await?;
    for mut object in althing_e2e::cluster::documents(&manifests(2))? {
        if object.metadata.name.as_deref() == Some("trade") {
            object.data["spec"]["registrar"] = serde_json::json!({"secretName": "chain-pair"});
        }
        case.apply(&serde_json::json!(object).to_string()).await?;
    }
    whole(&case, CONVERGENCE).await?;
    desk.check_trust().await?;
    let old = status(&case, "consortium/trade").await?;
    saved_pair_replaces_an_unused_one(&desk, &old).await?;
    let pods = footprints(&case).await?;

    desk.renew("chain-pair", owner, P256).await?;
    let unready = std::sync::OnceLock::new();
    case.eventually("the new certificate alone to be trusted", ROLLOVER, || async {
        let all = case
            .kubectl(&["get", "consortiums,agencies,ledgernodes,ledgergroups", "--output=json"])
            .await?;
        for object in serde_json::from_str::<Value>(&all)?["items"]
            .as_array()
            .into_iter()
            .flatten()
        {
            let ready = althing_e2e::operator::condition_of(object, "Ready")?;
            if ready["status"] != "True" {
                unready.get_or_init(|| format!("{}: {ready}", object["metadata"]["name"]));
            }
        }
        let now = status(&case, "consortium/trade").await?;
        ensure!(
            now["fingerprint"] != old["fingerprint"] && now["trusted"][1].is_null(),
            "{}",
            now["conditions"]
        );
        Ok(())
    })
    .await?;
    ensure!(unready.get().is_none(), "{unready:?}");
    ensure!(footprints(&case).await? == pods, "a node was restarted");

    desk.renew("chain-pair", owner, "openssl genrsa -traditional 2048")
        .await?;
    case.eventually("the refusal", CONVERGENCE, || async {
        let said = status(&case, "consortium/trade").await?["conditions"].to_string();
        ensure!(said.contains("found an RSA key; accepted: a P-256 key"), "{said}");
        Ok(())
    })
    .await?;
    let service = uid(&case, "service/node-0").await?;
    case.kubectl(&["delete", "service/node-0"]).await?;
    case.eventually("the repair", CONVERGENCE, || async {
        ensure!(
            uid(&case, "service/node-0")
                .await?
                .is_some_and(|new| Some(new) != service)
        );
        Ok(())
    })
    .await?;
    desk.check_trust().await?;
    ledger(&case, 2).advance(CONVERGENCE).await?;
    operator.stop().await
}

pub(crate) async fn keys_under_a_passphrase_run_and_an_agency_gets_a_new_key(case: Case) -> anyhow::Result<()> {
    let desk = Desk::new(&case)?;
    let agency = ("Agency", "agency-a");
    let operator = Operator::start(&case).await?;
    let keystore = althing_e2e::repository().join("node/key-files/tests/testdata/pbkdf2.json");
    let script = format!("echo open sesame >passphrase; cp '{}' key.pem", keystore.display());
    let files = "--from-file=key.pem --from-file=passphrase";
    desk.secret(&script, &format!("agency-a-governance {files}"), agency)
        .await?;
    let script = format!("{P256} | openssl pkcs8 -topk8 -passout file:passphrase -outform DER >key.pem");
    desk.secret(&script, &format!("node-0-key {files}"), ("Node", "node-0"))
        .await?;
    desk.renew("agency-a-ca-key", agency, P256).await?;
    case.apply(&manifests(1)).await?;
    whole(&case, CONVERGENCE).await?;
    let before = status(&case, "agency/agency-a").await?;
    ensure!(
        before["governanceAccount"]
            .to_string()
            .to_lowercase()
            .contains("0x9d8a62f656a8d161"),
        "{before}"
    );

    desk.renew("agency-a-ca-key", agency, P256).await?;
    case.eventually("a certificate over the new key", CONVERGENCE, || async {
        ensure!(status(&case, "agency/agency-a").await?["certificate"] != before["certificate"]);
        Ok(())
    })
    .await?;
    ledger(&case, 1).advance(ROLLOVER).await?;
    whole(&case, CONVERGENCE).await?;
    operator.stop().await
}
