//! A namespace under a platform team's rules (docs/guides/platform.md).

use althing_e2e::cluster::Case;
use althing_e2e::operator::{Audit, Operator};
use althing_planner::pki::inspect;
use anyhow::{Context, ensure};
use serde_json::{Value, json};

use super::consortium::{CONVERGENCE, PROMISED, manifests, node, whole};

const CHILDREN: &str = "secrets,configmaps,services,serviceaccounts,persistentvolumeclaims,statefulsets,networkpolicies,poddisruptionbudgets,pods";

pub(crate) async fn node_runs_when_policies_demand_labels(case: Case) -> anyhow::Result<()> {
    let audit = Audit::begin(&case)?;
    let operator = Operator::start(&case).await?;
    case.kubectl(&["create", "secret", "generic", "site", "--from-literal=SITE_TOKEN=4711"])
        .await?;
    demand_a_cost_centre(&case).await?;
    let template = json!({
        "labels": {"cost-centre": "4711", "tier": "gold"},
        "nodeSelector": {"kubernetes.io/os": "linux"},
        "tolerations": [{"key": "ledgers", "operator": "Exists"}],
        "imagePullSecrets": [{"name": "mirror"}],
        "affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {
            "nodeSelectorTerms": [{"matchExpressions": [{"key": "pool", "operator": "NotIn", "values": ["spot"]}]}],
        }}},
        "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "rack", "whenUnsatisfiable": "ScheduleAnyway"}],
        "secretEnv": {"SITE_TOKEN": "site"},
    });
    let mut objects = althing_e2e::cluster::documents(&manifests(1))?;
    for object in &mut objects {
        match object.metadata.name.as_deref() {
            Some("trade") => object.data["spec"]["template"] = template.clone(),
            Some("group-1") => object.data["spec"]["local"] = json!({"pauseUntil": "2999-01-01T00:00:00Z"}),
            _ => {}
        }
        case.apply(&json!(object).to_string()).await?;
    }
    let rpc = "storage: {size: 1Gi}, rpc: {dnsNames: [ledger.bank.example, 192.0.2.1], clientNamespaces: [shop]}";
    case.apply(&node("node-0", rpc)).await?;
    let label = "althing.dev/secret-of=consortium.trade";
    case.eventually("the node to wait for the Secret's label", CONVERGENCE, || async {
        let conditions = field(&case, "ledgernode/node-0", "/status/conditions").await?;
        ensure!(conditions.to_string().contains(label), "{conditions}");
        Ok(())
    })
    .await?;
    ensure!(
        case.get("statefulset/node-0").await?.is_none(),
        "it got a foreign Secret"
    );
    case.kubectl(&["label", "secret/site", label]).await?;
    whole(&case, CONVERGENCE).await?;
    let pod = field(&case, "pod/node-0-0", "/spec").await?;
    for name in ["nodeSelector", "imagePullSecrets", "topologySpreadConstraints"] {
        ensure!(pod[name] == template[name], "{pod}");
    }
    ensure!(pod["tolerations"][0] == template["tolerations"][0], "{pod}");
    ensure!(
        pod["affinity"]["nodeAffinity"] == template["affinity"]["nodeAffinity"],
        "{pod}"
    );
    ensure!(pod["affinity"]["podAntiAffinity"].is_object(), "{pod}");
    ensure!(pod["containers"][0]["env"].to_string().contains("SITE_TOKEN"), "{pod}");
    let certificate = field(&case, "ledgernode/node-0", "/status/certificate").await?;
    let names = inspect::first(certificate.as_str().unwrap_or_default())?.dns_names;
    ensure!(names.contains(&"ledger.bank.example".to_owned()), "{names:?}");
    let rule = field(&case, "networkpolicy/node-0", "/spec/ingress/2").await?;
    ensure!(rule["from"][0]["namespaceSelector"]["matchExpressions"][0]["values"] == json!(["shop"]));
    let ports = [8545, 20200].map(|port| json!({"port": port, "protocol": "TCP"}));
    ensure!(rule["ports"] == json!(ports), "{rule}");

    let less = json!({"spec": {"template": {"labels": {"tier": null}, "nodeSelector": null}}});
    case.patch("consortium/trade", &less).await?;
    case.eventually("the label to be removed", CONVERGENCE, || async {
        let left = case
            .kubectl(&["get", CHILDREN, "--selector=tier", "--output=name"])
            .await?;
        ensure!(left.trim().is_empty(), "{left}");
        ensure!(field(&case, "pod/node-0-0", "/spec").await?["nodeSelector"].is_null());
        Ok(())
    })
    .await?;

    // As a policy engine does.
    let added = json!({"spec": {"template": {"spec": {"nodeSelector": template["nodeSelector"]}}}});
    case.patch("statefulset/node-0", &added).await?;
    if let Some(audit) = &audit {
        audit.settled(operator.user(), PROMISED, CONVERGENCE).await?;
    }
    field(&case, "statefulset/node-0", "/spec/template/spec/nodeSelector").await?;
    whole(&case, CONVERGENCE).await?;
    let policies = "validatingadmissionpolicybinding,validatingadmissionpolicy";
    case.kubectl(&["delete", policies, case.namespace()]).await?;
    operator.stop().await
}

async fn field(case: &Case, object: &str, pointer: &str) -> anyhow::Result<Value> {
    let found = case
        .get(object)
        .await?
        .and_then(|found| found.pointer(pointer).cloned());
    found.with_context(|| format!("{object} has no {pointer}"))
}

async fn demand_a_cost_centre(case: &Case) -> anyhow::Result<()> {
    let name = case.namespace();
    let head = format!("apiVersion: admissionregistration.k8s.io/v1\nmetadata: {{name: {name}}}");
    let policy = format!(
        "{head}
kind: ValidatingAdmissionPolicy
spec:
  matchConstraints:
    namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {name}}}}}
    objectSelector: {{matchExpressions: [{{key: cost-centre, operator: DoesNotExist}}]}}
    resourceRules: [{{apiGroups: ['*'], apiVersions: [v1], operations: [CREATE], resources: [{CHILDREN}]}}]
  validations: [{{expression: 'false', message: a cost centre is required}}]
---
{head}
kind: ValidatingAdmissionPolicyBinding
spec: {{policyName: {name}, validationActions: [Deny]}}
"
    );
    case.apply(&policy).await?;
    case.eventually("the policy to be in force", CONVERGENCE, || async {
        let tried = case
            .kubectl(&["create", "configmap", "probe", "--dry-run=server"])
            .await;
        ensure!(format!("{tried:?}").contains("cost centre"), "{tried:?}");
        Ok(())
    })
    .await
}
