//! A consortium on which mistakes are made: five own nodes, two groups of four sealers, an agency and a node of somebody else's.

use std::collections::BTreeMap;
use std::time::Duration;

use althing_e2e::cluster::{Case, sentence};
use althing_e2e::mistakes::laws::{NamespaceSnapshot, Refusals, condition, troubles};
use althing_e2e::mistakes::{Manifest, manifest};
use althing_e2e::operator::{Inventory, Operator, Options};
use anyhow::{Context, ensure};
use serde_json::{Value, json};
use tokio::time::Instant;

use super::super::authority::Authority;
use super::super::certificates::text;
use super::super::consortium::{CONVERGENCE, allow_delete, end_group, pods};

/// How long nothing may change before something that is not well is taken for its end.
const STABLE: Duration = Duration::from_secs(2);
/// The same where everything is well.
const CALM: Duration = Duration::from_millis(600);
/// The same where something is being done: a pod that starts changes nothing for seconds.
const UNDER_WAY: Duration = Duration::from_secs(30);
/// How long something may go on changing.
/// One edit can restart five nodes in turn, and each takes up to half a minute on a busy machine.
const RESTLESS: Duration = Duration::from_secs(300);
/// The agency and the node of somebody else's.
pub(super) const STRANGERS: [&str; 2] = ["agency-b", "node-b"];
/// The longest wait before looking again. Versions show every write between two looks, and a look lists thirteen kinds.
const GLANCE: Duration = Duration::from_secs(1);

pub(crate) struct World {
    pub(crate) case: Case,
    pub(crate) manifests: Manifest,
    pub(crate) operator: Operator,
}

impl World {
    /// One in a namespace of its own, with these manifests beside those of others; the usual ones unless given.
    pub(super) async fn start(case: &Case, name: &str, manifests: Option<&Manifest>) -> anyhow::Result<Self> {
        let case = case.within(&case.another_namespace(name).await?);
        Self::under(&case, Options::default(), manifests).await
    }

    /// One in the case's namespace, under an operator that is started so.
    pub(crate) async fn under(case: &Case, options: Options, manifests: Option<&Manifest>) -> anyhow::Result<Self> {
        let mut world = Self {
            operator: Operator::start_with(case, options).await?,
            case: case.clone(),
            manifests: Manifest::new(),
        };
        let mut manifests = manifests.cloned().unwrap_or_else(own);
        manifests.retain(|(_, name), _| !STRANGERS.contains(&name.as_str()));
        let refused = world.turn_into(&manifests).await?;
        ensure!(refused.is_empty(), "{refused:?}");
        manifests.extend(world.strangers().await?);
        let refused = world.turn_into(&manifests).await?;
        ensure!(refused.is_empty(), "{refused:?}");
        world.is_well().await?;
        Ok(world)
    }

    /// An agency and a node of somebody else's, with the signatures of this chain.
    async fn strangers(&self) -> anyhow::Result<Manifest> {
        let secret = |name: &'static str, key: &'static str| {
            let case = self.case.clone();
            async move {
                let what = format!("the Secret {name}");
                case.eventually(&what, CONVERGENCE, || text(&case, name, key)).await
            }
        };
        let chain = Authority::of(
            &secret("trade-chain-key", "key.pem").await?,
            &secret("trade-chain", "tls.crt").await?,
        )?;
        let agency = chain.agency("agency-b")?;
        let (mut public_data, id) = agency.node("node-b", "node-b.agency-b.example:30300")?;
        public_data["nodeId"] = json!(id);
        Ok(Manifest::from([
            place(
                "Agency",
                "agency-b",
                json!({"consortium": "trade", "external": agency.as_external("agency-b")?}),
            ),
            place(
                "Node",
                "node-b",
                json!({"agency": "agency-b", "external": agency.node_as_external("node-b", "agency-b", &public_data)?}),
            ),
        ]))
    }

    /// Applies what differs from what was applied before and deletes what is not wanted any more; what the API server refused stays as
    /// it was.
    pub(crate) async fn turn_into(&mut self, wanted: &Manifest) -> anyhow::Result<Refusals> {
        let mut refused = Refusals::new();
        for (place @ (kind, name), spec) in wanted {
            if self.manifests.get(place) == Some(spec) {
                continue;
            }
            let spec = self.resolved(spec).await?;
            let text = manifest(kind, name, &spec).to_string();
            let mut applied = self.case.apply(&text).await;
            // Server-side apply drops an object whose last field it removes, and stores the same `{}` at the next apply.
            if applied.is_ok() && text.contains("{}") {
                applied = self.case.apply(&text).await;
            }
            match applied {
                Ok(_) => drop(self.manifests.insert(place.clone(), wanted[place].clone())),
                Err(error) if is_refusal(&error) => drop(refused.insert(format!("{kind}/{name}"), sentence(&error))),
                Err(error) => return Err(error),
            }
        }
        let gone: Vec<_> = self
            .manifests
            .keys()
            .filter(|place| !wanted.contains_key(*place))
            .cloned()
            .collect();
        for place in gone {
            let (kind, name) = &place;
            if kind == "Group" {
                end_group(&self.case, name).await?;
            } else {
                let object = format!("{kind}/{name}");
                allow_delete(&self.case, &object).await?;
                self.case.delete(&object).await?;
            }
            self.manifests.remove(&place);
        }
        Ok(refused)
    }

    /// The spec with what objects have at the places that it names.
    async fn resolved(&self, spec: &Value) -> anyhow::Result<Value> {
        let mut resolved = spec.to_string();
        while let Some((before, rest)) = resolved.split_once("\"$") {
            let (place, after) = rest.split_once('"').context("the end of a text")?;
            let mut parts = place.splitn(3, '/');
            let kind = parts.next().context("a kind")?;
            let name = parts.next().context("a name")?;
            let pointer = format!("/{}", parts.next().context("a field")?);
            let object = self.case.get(&format!("{kind}/{name}")).await?;
            let value = object.and_then(|object| object.pointer(&pointer).cloned());
            resolved = format!("{before}{}{after}", value.unwrap_or_default());
        }
        Ok(serde_json::from_str(&resolved)?)
    }

    /// Waits until the operator has taken notice of every manifest and nothing changes any more.
    pub(crate) async fn settles(&self) -> anyhow::Result<NamespaceSnapshot> {
        let deadline = Instant::now() + RESTLESS;
        let mut last = BTreeMap::new();
        let mut since = Instant::now();
        loop {
            let look = self.look().await?;
            let versions = versions(&look);
            if versions != last {
                (last, since) = (versions, Instant::now());
            }
            let patience = match (is_calm(&look), is_under_way(&look)) {
                (true, _) => CALM,
                (false, true) => UNDER_WAY,
                (false, false) => STABLE,
            };
            if is_noticed(&look) && since.elapsed() >= patience {
                return Ok(look);
            }
            ensure!(
                Instant::now() < deadline,
                "nothing comes to rest: {:?}\n{}",
                troubles(&look),
                self.operator.log_tail()
            );
            tokio::time::sleep(patience.min(GLANCE)).await;
        }
    }

    /// Waits until everything is well.
    pub(crate) async fn is_well(&self) -> anyhow::Result<NamespaceSnapshot> {
        let deadline = Instant::now() + CONVERGENCE;
        loop {
            let look = self.settles().await?;
            if is_calm(&look) {
                return Ok(look);
            }
            ensure!(
                Instant::now() < deadline,
                "it does not get well again: {:?}",
                unwell(&look)
            );
        }
    }

    /// Describes everything that is not as usual, with the end of the operator's log.
    pub(crate) async fn told(&self) -> anyhow::Result<String> {
        let unusual = unwell(&self.look().await?);
        Ok(format!("{}\n{}", unusual.join("\n"), self.operator.log_tail()))
    }

    async fn look(&self) -> anyhow::Result<NamespaceSnapshot> {
        let pods = pods(&self.case).await?.into_iter();
        let inventory = Inventory::of(&self.case).await?;
        // The pod of a node that was deleted ends in its own time.
        let pods = pods.filter_map(|(name, pod)| {
            let node = name.strip_suffix("-0")?;
            inventory.get(&format!("Node/{node}")).map(|_| (node.to_owned(), pod))
        });
        Ok(NamespaceSnapshot {
            pods: pods.collect(),
            inventory,
        })
    }

    /// Kills the operator and starts it again.
    pub(crate) async fn kill_operator(&mut self) -> anyhow::Result<()> {
        self.operator.halt().await?;
        self.operator.restart()?;
        self.operator.ready().await
    }

    /// Applies every manifest again, as a GitOps controller would.
    pub(crate) async fn apply_again(&mut self) -> anyhow::Result<()> {
        let wanted = std::mem::take(&mut self.manifests);
        let refused = self.turn_into(&wanted).await?;
        ensure!(refused.is_empty(), "{refused:?}");
        Ok(())
    }

    /// Ends it, with its namespace.
    pub(super) async fn end(self) -> anyhow::Result<()> {
        self.operator.kill().await?;
        let namespace = self.case.namespace().to_owned();
        self.case
            .kubectl(&["delete", "namespace", &namespace, "--wait=false"])
            .await
            .map(drop)
    }
}

fn own() -> Manifest {
    let resources = json!({"requests": {"cpu": "10m", "memory": "32Mi"}, "limits": {"memory": "1Gi"}});
    let group = |id: u32| {
        let genesis = json!({
            "timestamp": "2026-01-01T00:00:00Z", "sealers": ["node-0", "node-1", "node-2", "node-3"],
            "committee": {"seats": [{"agency": "agency-a", "weight": 1}]},
        });
        let spec = json!({"consortium": "trade", "groupId": id, "genesis": genesis});
        place("Group", &format!("group-{id}"), spec)
    };
    let node = |number: u32| {
        let spec = json!({"agency": "agency-a", "resources": resources, "storage": {"size": "1Gi"}});
        place("Node", &format!("node-{number}"), spec)
    };
    let registrar = json!({"managed": {"validity": "87600h"}});
    let above = [
        place("Consortium", "trade", json!({"chainId": 20260, "registrar": registrar})),
        place("Agency", "agency-a", json!({"consortium": "trade"})),
    ];
    above
        .into_iter()
        .chain((0..5).map(node))
        .chain((1..3).map(group))
        .collect()
}

fn place(kind: &str, name: &str, spec: Value) -> ((String, String), Value) {
    ((kind.to_owned(), name.to_owned()), spec)
}

/// Whether the API server refused it. A value of the wrong type is answered with 500.
fn is_refusal(error: &anyhow::Error) -> bool {
    let mut causes = error.chain().filter_map(|cause| cause.downcast_ref::<kube::Error>());
    causes.any(|cause| matches!(cause, kube::Error::Api(status) if [400, 403, 422, 500].contains(&status.code)))
}

fn ours(look: &NamespaceSnapshot) -> impl Iterator<Item = &Value> {
    let objects = look.inventory.objects().map(|(_, object)| object);
    objects.filter(|object| object["apiVersion"] == "althing.dev/v1alpha1")
}

/// Whether each status is about the present generation.
fn is_noticed(look: &NamespaceSnapshot) -> bool {
    ours(look).all(|object| object["status"]["observedGeneration"] == object["metadata"]["generation"])
}

/// Whether everything is well and nothing waits.
pub(crate) fn is_calm(look: &NamespaceSnapshot) -> bool {
    is_noticed(look)
        && ours(look).all(|object| {
            let is_own_node = object["kind"] == "Node" && object["spec"].get("external").is_none();
            let is_own_agency = object["kind"] == "Agency" && object["spec"].get("external").is_none();
            condition(object, "Ready") == Some("True")
                // An agency signs its nodes' trust only after it has heard of them.
                && (!is_own_agency || object["status"].get("trust").is_some())
                && condition(object, "Reconciling") != Some("True")
                && condition(object, "RestartPending") != Some("True")
                && (!is_own_node || is_in_its_groups(look, object))
        })
}

/// Whether a node is in sync, or says that it joins a group that has yet to list it: as in the Group, a wait for votes is no disturbance.
/// The node learns of both the request and its admission later than the Group, and until then its status is about to change.
fn is_in_its_groups(look: &NamespaceSnapshot, node: &Value) -> bool {
    let items = |list: &Value| list.as_array().cloned().unwrap_or_default();
    let is_joined = |group: &&Value| {
        let is_request = |it: &Value| it["node"] == node["metadata"]["name"] && it["role"] != "Free";
        let lists = |role: &str| items(&group["status"][role]).contains(&node["status"]["nodeId"]);
        items(&group["spec"]["agreed"]["members"]).iter().any(is_request) && !lists("sealers") && !lists("observers")
    };
    let joined = ours(look)
        .filter(is_joined)
        .filter_map(|group| group["spec"]["groupId"].as_u64());
    match joined.min() {
        Some(group) => node["status"]["conditions"]
            .to_string()
            .contains(&format!("joining group {group},")),
        None => condition(node, "InSync") == Some("True"),
    }
}

/// Whether an object says that something is being done about it.
fn is_under_way(look: &NamespaceSnapshot) -> bool {
    ours(look).any(|object| {
        let conditions = object["status"]["conditions"].as_array().into_iter().flatten();
        let mut conditions = conditions.filter(|it| it["type"] == "Reconciling" && it["status"] == "True");
        // A kubelet can be refused a claim until the API server's authorizer knows of its new pod, and tries again by itself.
        conditions.any(|it| {
            ["Progressing", "NoQuorum", "NotObserved", "PodCannotStart"]
                .contains(&it["reason"].as_str().unwrap_or_default())
        })
    })
}

/// The conditions that mark a namespace as unhealthy.
fn unwell(look: &NamespaceSnapshot) -> Vec<String> {
    let usual = |it: &Value| match it["type"].as_str().unwrap_or_default() {
        "Ready" | "InSync" | "CertificatesValid" => it["status"] == "True",
        _ => it["status"] != "True",
    };
    let unusual = ours(look).flat_map(|object| {
        let conditions = object["status"]["conditions"].as_array().into_iter().flatten();
        let unusual = conditions.filter(|it| !usual(it));
        unusual.map(|it| format!("{}/{}: {it}", object["kind"], object["metadata"]["name"]))
    });
    unusual.collect()
}

fn versions(look: &NamespaceSnapshot) -> BTreeMap<String, String> {
    let objects = look
        .inventory
        .versions()
        .into_iter()
        .map(|(name, version)| (name.to_owned(), version));
    let pods = look
        .pods
        .iter()
        .map(|(name, pod)| (format!("Pod/{name}"), format!("{pod:?}")));
    objects.chain(pods).collect()
}
