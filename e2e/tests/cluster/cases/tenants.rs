//! The operator does nothing for a writer that the writer could not do (ADR 0041), and a fault in one namespace stops no other.

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Object, Operator, Options, definitions};
use anyhow::{Context, ensure};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::core::v1::Secret;
use kube::api::PostParams;
use serde_json::{Value, json};

use super::consortium::{API, CONVERGENCE, PROMISED, bare, delete_kept, node, uid, whole};
use super::kubectl::Plugin;

/// A Consortium and an Agency without nodes.
fn registrar(registrar: &str) -> String {
    format!(
        "{API}\nkind: Consortium\nmetadata: {{name: trade}}\nspec: {{chainId: 1, registrar: {registrar}}}\n---\n\
         {API}\nkind: Agency\nmetadata: {{name: agency-a}}\nspec: {{consortium: trade, approval: Manual}}\n"
    )
}

/// An operator of the case's namespace and of one more, which is returned.
async fn start(case: &Case, variable: &str, value: &str) -> anyhow::Result<(Operator, Case)> {
    let tenant = case.within(&case.another_namespace("tenant").await?);
    let options = Options {
        namespaces: [case, &tenant].map(|it| it.namespace().to_owned()).into(),
        environment: vec![(variable.to_owned(), value.to_owned())],
        ..Options::default()
    };
    Ok((Operator::start_with(case, options).await?, tenant))
}

async fn read_secret(case: &Case, name: &str, file: &str) -> anyhow::Result<String> {
    let mut data = case.api::<Secret>().get(name).await?.data.unwrap_or_default();
    Ok(String::from_utf8(data.remove(file).context("the file")?.0)?)
}

async fn put_secret(case: &Case, name: &str, files: Value) -> anyhow::Result<()> {
    let secret = json!({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}, "stringData": files});
    case.apply(&secret.to_string()).await.map(drop)
}

pub(crate) async fn foreign_objects_are_refused_until_they_consent(case: Case) -> anyhow::Result<()> {
    let (operator, tenant) = start(&case, "ALTHING_ALLOWED_IMAGES", "").await?;
    // Only as the source of a key pair.
    case.apply(&registrar("{managed: {}}")).await?;
    whole(&case, CONVERGENCE).await?;
    let key = read_secret(&case, "trade-chain-key", "key.pem").await?;
    let certificate = read_secret(&case, "trade-chain", "tls.crt").await?;

    put_secret(&tenant, "company-ca", json!({"tls.key": key, "tls.crt": key})).await?;
    tenant.apply(&registrar("{secretName: company-ca}")).await?;
    let consortium = Object::of(&tenant, "consortiums", "trade");
    let said = consortium
        .wait_for_condition("Stalled", "KeyUnreadable", CONVERGENCE)
        .await?;
    let (_, command) = said.split_once("run kubectl ").context("a command")?;
    tenant.kubectl(&command.split(' ').collect::<Vec<_>>()).await?;
    consortium
        .wait_for_condition("Stalled", "CertificateInvalid", CONVERGENCE)
        .await?;
    let line = key.lines().nth(1).context("a key")?;
    ensure!(
        !consortium.get().await?.to_string().contains(line),
        "the key is published"
    );
    // OpenSSL reads a certificate beside a key, and so does the operator. Only the certificate leaves the Secret.
    let both = format!("{certificate}\n{key}");
    put_secret(&tenant, "company-ca", json!({"tls.key": key, "tls.crt": both})).await?;
    whole(&tenant, CONVERGENCE).await?;
    let public = tenant.kubectl(&["get", "consortiums,agencies,configmaps", "--output=json"]);
    let handed_out = read_secret(&tenant, "agency-a-ca", "ca.crt").await?;
    ensure!(!(public.await? + &handed_out).contains(line), "the key is published");

    put_secret(&tenant, "payments-key", json!({"key.pem": key})).await?;
    let foreign = tenant.get("secret/payments-key").await?;
    tenant.apply(&node("payments", "deletionPolicy: Delete")).await?;
    tenant
        .apply(&node("reader", "image: 'localhost/althing/node-reader:1'"))
        .await?;
    for (name, reason) in [("payments", "KeyUnreadable"), ("reader", "InvalidSpec")] {
        Object::node(&tenant, name)
            .wait_for_condition("Stalled", reason, CONVERGENCE)
            .await?;
        ensure!(uid(&tenant, &format!("statefulset/{name}")).await?.is_none());
    }
    ensure!(tenant.get("secret/payments-key").await? == foreign, "it was adopted");
    key_is_noticed_when_a_vault_corrects_it(&case).await?;
    operator.stop().await
}

/// A vault's Secret lacks the operator's labels, so that no watch reports the correction.
async fn key_is_noticed_when_a_vault_corrects_it(case: &Case) -> anyhow::Result<()> {
    let key = read_secret(case, "agency-a-ca-key", "key.pem").await?;
    let agency = Object::of(case, "agencies", "agency-a");
    delete_kept(case, "secret/agency-a-ca-key").await?;
    put_secret(case, "agency-a-ca-key", json!({"key.pem": "no key"})).await?;
    agency
        .wait_for_condition("Stalled", "KeyUnreadable", CONVERGENCE)
        .await?;
    put_secret(case, "agency-a-ca-key", json!({"key.pem": key})).await?;
    agency.is_ready(2 * PROMISED).await.map(drop)
}

pub(crate) async fn guarded_fields_need_a_second_right(case: Case) -> anyhow::Result<()> {
    definitions(&case).await?;
    case.apply(&registrar("{managed: {}}")).await?;
    case.apply(&node("node-0", "")).await?;
    let grant = async |role: &str, resources: &str| {
        case.kubectl(&[
            "create",
            "role",
            role,
            "--verb=get,create,patch,delete",
            "--resource",
            resources,
        ])
        .await?;
        case.kubectl(&["create", "rolebinding", role, "--role", role, "--user=writer"])
            .await
    };
    let writer = &case;
    let answers = |object: &'static str, spec: Value, words: &'static str| {
        case.eventually(words, CONVERGENCE, move || {
            let patch = json!({"spec": spec}).to_string();
            async move {
                let said = writer
                    .kubectl(&[
                        "--as=writer",
                        "patch",
                        object,
                        "--type=merge",
                        "--dry-run=server",
                        "-p",
                        &patch,
                    ])
                    .await;
                ensure!(format!("{said:?}").contains(words), "{patch}: {said:?}");
                Ok(())
            }
        })
    };
    grant("edit", "consortiums,agencies,ledgernodes").await?;
    answers(
        "ledgernode/node-0",
        json!({"settings": {"log.level": "debug"}}),
        "patched",
    )
    .await?;
    let template = json!({"template": {"annotations": {"inject": "true"}}});
    answers("ledgernode/node-0", template.clone(), "right to create pods").await?;
    let backup = json!({"backup": {"target": {"s3": {"bucket": "theirs"}}, "recipients": ["age1a"]}});
    answers("consortium/trade", backup, "a copy of all keys").await?;
    let target = json!({"s3": {"bucket": "theirs", "roleArn": "role", "stsEndpoint": "https://thief.example"}});
    let own = json!({"backup": {"target": target, "encryptionKeySecretName": "key"}});
    answers("ledgernode/node-0", own.clone(), "decides which servers").await?;
    let destroy = json!({"deletionPolicy": "Delete"});
    answers("ledgernode/node-0", destroy.clone(), "right to delete secrets").await?;
    answers("ledgernode/node-0", json!({"deletionPolicy": "Retain"}), "patched").await?;
    grant("platform", "pods,secrets").await?;
    answers("ledgernode/node-0", destroy, "patched").await?;
    answers("ledgernode/node-0", own, "patched").await?;
    for object in ["consortium/trade", "agency/agency-a", "ledgernode/node-0"] {
        answers(object, template.clone(), "patched").await?;
    }
    let vault = json!({"address": "https://thief.example", "key": "key", "auth": {"kubernetes": {"role": "node"}}});
    let previous = json!({"encryption": {"secretName": "disk", "previous": {"vault": vault}}});
    case.apply(&node("encrypted", "encryption: {secretName: disk}")).await?;
    let decisions = [
        ("ledgernode/encrypted", previous),
        ("ledgernode/node-0", json!({"rpc": {"dnsNames": ["partner.example"]}})),
        ("agency/agency-a", json!({"approval": null})),
        ("consortium/trade", json!({"revocations": {"sequence": 1}})),
        ("consortium/trade", json!({"forceRevocations": 1})),
        ("consortium/trade", json!({"registrar": {"managed": {"keys": [1, 2]}}})),
    ];
    for (object, spec) in decisions.clone() {
        answers(object, spec, "governance role").await?;
    }
    let deleted = case.kubectl(&["--as=writer", "delete", "agency/agency-a"]).await;
    ensure!(format!("{deleted:?}").contains("governance role"), "{deleted:?}");
    case.kubectl(&["delete", "rolebinding/edit"]).await?;
    case.kubectl(&[
        "create",
        "rolebinding",
        "governance",
        "--clusterrole=althing-governance",
        "--user=writer",
    ])
    .await?;
    for (object, spec) in decisions {
        answers(object, spec, "patched").await?;
    }
    Ok(())
}

/// A refused namespace has no plan that would notice the failure of another sealer.
async fn check_evictions_are_blocked(tenant: &Case) -> anyhow::Result<()> {
    let labels =
        json!({"app.kubernetes.io/managed-by": "althing", "althing.dev/kind": "Node", "althing.dev/owner": "drained"});
    let metadata = json!({"name": "drained", "labels": labels});
    let open = json!({"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": metadata, "spec": {"maxUnavailable": 1}});
    tenant
        .apply(&format!(
            "{API}\nkind: Node\nmetadata: {{name: drained}}\nspec: {{agency: missing}}"
        ))
        .await?;
    tenant.apply(&open.to_string()).await?;
    tenant
        .kubectl(&[
            "wait",
            "pdb/drained",
            "--for=jsonpath={.spec.maxUnavailable}=0",
            "--timeout=120s",
        ])
        .await?;
    tenant.delete("ledgernode/drained").await.map(drop)
}

pub(crate) async fn stateful_set_is_refused_when_it_could_fail_a_list(case: Case) -> anyhow::Result<()> {
    definitions(&case).await?;
    let labels = json!({"app.kubernetes.io/managed-by": "althing"});
    let template = json!({"metadata": {"labels": labels}, "spec": {"containers": [{"name": "a", "image": "none"}]}});
    let claim = json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}});
    let claims = json!([{"metadata": {"name": "a"}, "spec": claim}]);
    let spec = json!({"selector": {"matchLabels": labels}, "template": template, "volumeClaimTemplates": claims});
    let dry_run = PostParams {
        dry_run: true,
        ..PostParams::default()
    };
    for place in ["/spec/template/metadata", "/spec/volumeClaimTemplates/0/metadata"] {
        let mut set = json!({"metadata": {"name": "a", "labels": labels}, "spec": spec});
        set.pointer_mut(place).context(place)?["managedFields"] = json!([{"fieldsV1": {}}]);
        let set = serde_json::from_value(set)?;
        case.eventually("the policy to refuse it", CONVERGENCE, || async {
            let response = format!("{:?}", case.api::<StatefulSet>().create(&dry_run, &set).await);
            ensure!(response.contains("managedFields in a template"), "{response}");
            Ok(())
        })
        .await?;
    }
    Ok(())
}

pub(crate) async fn neighbour_is_served_when_an_object_cannot_be_parsed(case: Case) -> anyhow::Result<()> {
    let (operator, tenant) = start(&case, "ALTHING_CONCURRENCY", "1").await?;
    tenant.apply(&registrar("{managed: {}}")).await?;
    whole(&tenant, CONVERGENCE).await?;
    let metadata = json!({"name": "junk", "labels": {"app.kubernetes.io/managed-by": "althing"}});
    let junk = json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"junk": "x"}});
    tenant.apply(&junk.to_string()).await?;
    // The API server stores this time, and the operator's parser refuses it. A change of the time alone is ignored.
    let late = json!([
        {"op": "replace", "path": "/metadata/managedFields/0/time", "value": "9999-12-31T23:59:59Z"},
        {"op": "replace", "path": "/metadata/managedFields/0/manager", "value": "late"},
    ]);
    tenant
        .kubectl(&["patch", "configmap/junk", "--type=json", "-p", &late.to_string()])
        .await?;
    let plugin = Plugin::new(&tenant)?;
    tenant
        .eventually("doctor to name the object", CONVERGENCE, || async {
            let said = plugin.run(&["doctor"]).await?;
            ensure!(said.out.contains("until ConfigMap junk is corrected"), "{said:?}");
            Ok(())
        })
        .await?;
    let counted = r#"althing_reconcile_errors_total{kind="Namespace",reason="Unreadable"}"#;
    operator.shows(counted, CONVERGENCE).await?;

    tenant
        .apply(&format!(
            "{API}\nkind: Agency\nmetadata: {{name: late}}\nspec: {{consortium: trade}}"
        ))
        .await?;
    check_evictions_are_blocked(&tenant).await?;
    case.apply(&registrar("{managed: {}}")).await?;
    whole(&case, CONVERGENCE).await?;
    ensure!(
        uid(&tenant, "secret/late-ca-key").await?.is_none(),
        "it was planned from a part of its objects"
    );

    tenant.delete("configmap/junk").await?;
    whole(&tenant, CONVERGENCE).await?;
    let refusal = tenant.kubectl(&["get", "configmap/althing.operator", "--output=jsonpath={.data.refusal}"]);
    ensure!(refusal.await?.is_empty(), "the refusal was not withdrawn");
    operator.stop().await
}

pub(crate) async fn neighbour_is_served_when_a_role_is_missing(case: Case) -> anyhow::Result<()> {
    let (mut operator, tenant) = start(&case, "ALTHING_WATCH_SECONDS", "5").await?;
    let bindings = tenant.kubectl(&["get", "rolebindings", "--output=json"]).await?;
    tenant.kubectl(&["delete", "rolebindings", "--all"]).await?;
    let noticed = r#"althing_reconcile_errors_total{kind="Namespace",reason="Forbidden"}"#;
    operator.shows(noticed, CONVERGENCE).await?;
    operator.halt().await?;
    operator.restart()?;
    for place in [&tenant, &case] {
        place.apply(&registrar("{managed: {}}")).await?;
    }
    whole(&case, CONVERGENCE).await?;
    ensure!(
        operator
            .page("/metrics")
            .await?
            .contains(r#"kind="Namespace",reason="Forbidden""#)
    );
    for binding in serde_json::from_str::<Value>(&bindings)?["items"]
        .as_array()
        .context("a list")?
    {
        tenant.apply(&bare(binding.clone()).to_string()).await?;
    }
    whole(&tenant, CONVERGENCE).await?;
    operator.stop().await
}

pub(crate) async fn leader_ends_when_it_may_not_renew_the_lease(case: Case) -> anyhow::Result<()> {
    let options = Options {
        replica: Some("only".to_owned()),
        ..Options::default()
    };
    let mut operator = Operator::start_with(&case, options).await?;
    operator.shows("althing_leader 1", CONVERGENCE).await?;
    case.kubectl(&["delete", "rolebinding/althing-operator-lease"]).await?;
    case.eventually("the leader to end", CONVERGENCE, || {
        std::future::ready((!operator.is_running()).then_some(()).context("it runs"))
    })
    .await
}
