//! Pods under a platform's demands (docs/guides/platform.md).

use althing_e2e::cluster::{Case, lookup_pod};
use althing_e2e::operator::{Operator, Options};
use anyhow::{Context, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::api::PostParams;
use serde_json::json;

use super::consortium::{CONVERGENCE, ledger, manifests, whole};

/// The first id of the range that OpenShift might give a namespace.
const ASSIGNED: i64 = 1_000_680_000;

async fn says(case: &Case, objects: &str, words: &[&str]) -> anyhow::Result<()> {
    case.eventually("the remedy", CONVERGENCE, || async {
        let said = case
            .kubectl(&[
                "get",
                objects,
                "--output=jsonpath={.items[*].status.conditions[*].message}",
            ])
            .await?;
        ensure!(words.iter().all(|word| said.contains(word)), "{said}");
        Ok(())
    })
    .await
}

/// Two policies do as `restricted-v2` does: one assigns the ids that a pod leaves open, the other refuses ids outside the range.
pub(crate) async fn node_runs_with_the_ids_that_openshift_assigns(case: Case) -> anyhow::Result<()> {
    let name = case.namespace();
    let [head, beta] = ["v1", "v1beta1"]
        .map(|it| format!("apiVersion: admissionregistration.k8s.io/{it}\nmetadata: {{name: {name}}}"));
    let pods = format!(
        "matchConstraints:
    namespaceSelector: {{matchLabels: {{kubernetes.io/metadata.name: {name}}}}}
    resourceRules: [{{apiGroups: [''], apiVersions: [v1], operations: [CREATE], resources: [pods]}}]"
    );
    let policy = format!(
        "{beta}
kind: MutatingAdmissionPolicy
spec:
  {pods}
  reinvocationPolicy: Never
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          [JSONPatch{{op: 'add', path: '/spec/securityContext/runAsUser', value: object.spec.securityContext.?runAsUser.orValue({ASSIGNED})}},
          JSONPatch{{op: 'add', path: '/spec/securityContext/fsGroup', value: object.spec.securityContext.?fsGroup.orValue({ASSIGNED})}}]
---
{beta}
kind: MutatingAdmissionPolicyBinding
spec: {{policyName: {name}}}
---
{head}
kind: ValidatingAdmissionPolicy
spec:
  {pods}
  validations:
    - message: unable to validate against any security context constraint
      expression: >-
        object.spec.?securityContext.?fsGroup.orValue({ASSIGNED}) == {ASSIGNED}
        && object.spec.?securityContext.?runAsUser.orValue({ASSIGNED}) >= {ASSIGNED}
        && object.spec.containers.all(it, it.?securityContext.?runAsUser.orValue({ASSIGNED}) >= {ASSIGNED})
---
{head}
kind: ValidatingAdmissionPolicyBinding
spec: {{policyName: {name}, validationActions: [Deny]}}
"
    );
    case.apply(&policy).await?;
    case.eventually("the policy to be in force", CONVERGENCE, || async {
        let trial = PostParams {
            dry_run: true,
            ..PostParams::default()
        };
        let probe = serde_yaml::from_str(&lookup_pod("probe", "[]", "", ""))?;
        let tried = case.api::<Pod>().create(&trial, &probe).await;
        ensure!(format!("{tried:?}").contains("context constraint"), "{tried:?}");
        Ok(())
    })
    .await?;
    let operator = Operator::start(&case).await?;
    case.apply(&manifests(1)).await?;
    says(&case, "ledgernodes", &["ALTHING_ASSIGNED_IDS=true"]).await?;
    operator.stop().await?;

    let options = Options {
        environment: vec![("ALTHING_ASSIGNED_IDS".to_owned(), "true".to_owned())],
        ..Options::default()
    };
    let operator = Operator::start_with(&case, options).await?;
    whole(&case, CONVERGENCE).await?;
    ledger(&case, 1).advance(CONVERGENCE).await?;
    let pod = case.get("pod/node-0-0").await?.context("the pod")?;
    ensure!(pod["spec"]["securityContext"]["runAsUser"] == ASSIGNED);
    operator.stop().await?;
    let policies = "validatingadmissionpolicybinding,validatingadmissionpolicy,mutatingadmissionpolicybinding,mutatingadmissionpolicy";
    case.kubectl(&["delete", policies, name]).await.map(drop)
}

pub(crate) async fn sealers_wait_for_a_machine_and_work_with_narrow_egress(case: Case) -> anyhow::Result<()> {
    let operator = Operator::start(&case).await?;
    // One more than the cluster has machines.
    let sealers = case.kubectl(&["get", "nodes", "--output=name"]).await?.lines().count() + 1;
    let egress = json!({"networks": ["2001:db8::/32"], "allow": [{"network": "192.0.2.0/24", "port": 443}]});
    for mut object in althing_e2e::cluster::documents(&manifests(sealers))? {
        if object.metadata.name.as_deref() == Some("trade") {
            object.data["spec"]["template"] = json!({"sealersApart": "Machines", "egress": egress});
        }
        case.apply(&json!(object).to_string()).await?;
    }
    says(&case, "ledgernodes", &["must run apart", "spec.template.sealersApart"]).await?;
    case.patch(
        "consortium/trade",
        &json!({"spec": {"template": {"sealersApart": null}}}),
    )
    .await?;
    case.patch(
        "ledgergroup/group-1",
        &json!({"spec": {"local": {"pauseUntil": "2999-01-01T00:00:00Z"}}}),
    )
    .await?;
    whole(&case, CONVERGENCE).await?;
    ledger(&case, sealers).advance(CONVERGENCE).await?;
    operator.stop().await
}
