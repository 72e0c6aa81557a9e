//! The implementation of `Backend` for a namespace of a Kubernetes cluster.
//!
//! Nodes are reached by port-forward, and keys are read from their Secrets when they are needed.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use althing_cli::backend::{ADMIN_TIMEOUT, AbiFile, Access, Backend, ConfiguredNode, Inventory, Pending, RunningNode};
use althing_cli::describe_error;
use althing_cli::doctor::Finding;
use althing_cli::status::{Gap, NamespaceStatus, Observation, Platform, Unreachable};
use althing_client::http::Connection;
use althing_operator::node_client::{AdminCredentials, tls_over};
use althing_operator::{names, secrets};
use althing_planner::backup::access::BACKUP_SECRET;
use althing_planner::backup::target;
use althing_planner::exchange::bundle_gossip::manifests_of;
use althing_planner::group_id;
use althing_planner::health::status::ObjectRef;
use althing_planner::manifest::NamespaceManifests;
use althing_planner::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_planner::pki::PrivateKey;
use althing_planner::plan::{Identity, Ports, console};
use althing_types::backup::{KEY_FILE, lock_out_folder};
use althing_types::genesis::parse_canonical;
use althing_types::rpc_code::{NOT_ON_ALLOWLIST, OVER_RATE, UNAUTHORIZED};
use althing_types::{B256, Genesis};
use anyhow::{Context, anyhow};
use futures::future::LocalBoxFuture;
use k8s_openapi::api::core::v1::{ConfigMap, Secret};
use kube::core::NamespaceResourceScope;
use kube::{Api, Client, Resource};
use serde_json::Value;

use crate::backup::decisions::Record;
use crate::backup::ledger_pods::LedgerPods;
use crate::extras::{self, Extras};
use crate::index::index;
use crate::reports::{self, within};
use crate::snapshot::{self, NamespaceSnapshot, describe_api_error};
use crate::target::{Scope, Target};
use crate::token_use::TokenUse;
use crate::tunnels::{Endpoint, RequestError, Tunnels, exchange, no_answer};
use crate::{doctor, exec};

/// How long a node may take to respond to a request of the web console.
const PAGE_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the cached list of the namespace's objects is reused before it is fetched again.
const SNAPSHOT_AGE_MAX: Duration = Duration::from_secs(2);
/// How long the web console caches the user's permissions and the certificates read from Secrets.
const EXTRAS_AGE_MAX: Duration = Duration::from_secs(60);

/// The annotation on a pod whose change makes the kubelet update the pod's files.
const REFRESHED_AT: &str = "althing.dev/refreshed-at";

/// What a backend is used for, which determines what it reads and how long it waits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// The backend serves `status` or `doctor`. It never reads the contents of a Secret, and ignores ConfigMaps that
    /// the user may not read.
    Inspection,
    /// The backend serves a command other than `status`, `doctor` or `web`, and reads Secrets as needed.
    Command,
    /// The backend serves the web console. It uses a shorter timeout than a command, and also reads certificates and
    /// the user's permissions.
    Web,
    /// The backend serves the shared web console, from a pod. It reads only manifests, pods and ConfigMaps, and presents
    /// the pod's token to nodes that restrict their clients.
    SharedWeb,
}

/// The backend through which commands access one namespace of a Kubernetes cluster. It caches the namespace's objects
/// and keeps port-forwards open.
pub(crate) struct ClusterBackend {
    client: Client,
    namespace: Namespace,
    purpose: Purpose,
    tunnels: Tunnels,
    token_use: TokenUse,
    snapshot: Mutex<(Instant, Arc<NamespaceSnapshot>)>,
    extras: Mutex<Option<(Instant, Extras)>>,
    /// The cache of parsed genesis documents, keyed by the genesis hash in each Group's status.
    genesis: Mutex<BTreeMap<B256, Arc<Genesis>>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl ClusterBackend {
    pub(crate) fn new(client: Client, snapshot: NamespaceSnapshot, purpose: Purpose) -> Self {
        let namespace = snapshot.manifests.namespace.clone();
        Self {
            tunnels: match purpose {
                Purpose::SharedWeb => Tunnels::direct(&client, namespace.as_str()),
                _ => Tunnels::new(&client, namespace.as_str()),
            },
            client,
            namespace,
            purpose,
            snapshot: Mutex::new((Instant::now(), Arc::new(snapshot))),
            token_use: TokenUse::default(),
            extras: Mutex::default(),
            genesis: Mutex::default(),
        }
    }

    /// Connects to the cluster and reads the namespace that `target` selects. Fails if the namespace has no Althing
    /// objects.
    pub(crate) async fn connect(target: &Target, purpose: Purpose) -> anyhow::Result<Self> {
        let (client, namespace) = target.connect_to_one().await?;
        Self::read(client, namespace, purpose).await
    }

    /// Reads `namespace` with `client`. Fails if the namespace has no Althing objects.
    pub(crate) async fn read(client: Client, namespace: Namespace, purpose: Purpose) -> anyhow::Result<Self> {
        let snapshot = read_one(&client, &Scope::Namespace(namespace.to_string())).await?;
        Ok(Self::new(client, snapshot, purpose))
    }

    /// Replaces the cached objects with ones that have just been read.
    pub(crate) fn update(&self, snapshot: NamespaceSnapshot) {
        *lock(&self.snapshot) = (Instant::now(), Arc::new(snapshot));
    }

    /// Returns the cached objects of the namespace, without contacting the API server.
    pub(crate) fn snapshot(&self) -> Arc<NamespaceSnapshot> {
        Arc::clone(&lock(&self.snapshot).1)
    }

    /// Returns the RPC port of each node in the namespace whose pod is running.
    fn running(&self) -> BTreeMap<NodeName, u16> {
        let snapshot = self.snapshot();
        let all = reports::endpoints(&snapshot).into_iter();
        let running = all.filter(|(node, _)| snapshot.pods.get(node).is_some_and(|pod| pod.is_running));
        running.map(|(node, endpoint)| (node, endpoint.ports.rpc)).collect()
    }

    /// Returns the name of the backend's namespace.
    pub(crate) fn namespace(&self) -> &str {
        self.namespace.as_str()
    }

    /// Returns an API client for the objects of kind `K` in the backend's namespace.
    pub(crate) fn api<K>(&self) -> Api<K>
    where
        K: Resource<Scope = NamespaceResourceScope, DynamicType = ()>,
    {
        Api::namespaced(self.client.clone(), self.namespace())
    }

    /// Reads the Secret `name` from the backend's namespace.
    pub(crate) async fn secret(&self, name: &str) -> anyhow::Result<Secret> {
        let found = self.api::<Secret>().get(name).await;
        found.map_err(|error| {
            anyhow!(
                "read Secret {name} in {}: {}",
                self.namespace(),
                describe_api_error(&error)
            )
        })
    }

    async fn stored_key(&self, identity: &Identity) -> anyhow::Result<PrivateKey> {
        let secret = self.secret(&names::key_secret(identity)).await?;
        secrets::private_key(identity, &secret).map_err(|error| anyhow!(error))
    }

    /// Reads the entry `file` from the Secret that holds the certificate of `identity`.
    async fn certificate_file(&self, identity: &Identity, file: &str) -> anyhow::Result<String> {
        let name = names::certificate_secret(identity).with_context(|| format!("{identity} has no certificate"))?;
        let files = secrets::texts(&self.secret(&name).await?);
        files
            .get(file)
            .cloned()
            .with_context(|| format!("Secret {name} has no {file}"))
    }

    async fn read_namespace(&self) -> anyhow::Result<Observation> {
        if lock(&self.snapshot).0.elapsed() > SNAPSHOT_AGE_MAX {
            let snapshot = read_one(&self.client, &Scope::Namespace(self.namespace.to_string())).await?;
            self.update(snapshot);
        }
        let snapshot = self.snapshot();
        let (answers, agents) = tokio::join!(
            reports::fetch_through(&self.tunnels, &snapshot, self.timeout()),
            crate::agents::fetch(&self.tunnels, &snapshot, self.timeout())
        );
        let mut observation = reports::observation(&snapshot, answers);
        observation.agents = agents;
        self.add_genesis(&mut observation).await;
        if self.purpose == Purpose::Web {
            let kept = lock(&self.extras)
                .clone()
                .filter(|(at, _)| at.elapsed() < EXTRAS_AGE_MAX);
            let extras = match kept {
                Some(kept) => kept,
                None => (Instant::now(), Extras::fetch(&self.client, &observation).await),
            };
            *lock(&self.extras) = Some(extras.clone());
            extras.1.add_to(&mut observation);
        }
        Ok(observation)
    }

    async fn add_genesis(&self, observation: &mut Observation) {
        for group in observation.groups.values_mut() {
            let Some(name) = group.name.clone() else { continue };
            let object = ObjectRef::Group(name.clone());
            let status = observation.statuses.iter().find(|status| status.object == object);
            let Some(hash) = status.and_then(|status| status.details.genesis_hash) else {
                continue;
            };
            if !lock(&self.genesis).contains_key(&hash) {
                match self.read_genesis(&name).await {
                    Ok(genesis) => drop(lock(&self.genesis).insert(hash, Arc::new(genesis))),
                    Err(_) if self.purpose == Purpose::Inspection => {}
                    Err(error) => observation.gaps.push(Gap::Other(describe_error(&error))),
                }
            }
            group.genesis = lock(&self.genesis).get(&hash).cloned();
        }
    }

    async fn read_genesis(&self, group: &GroupName) -> anyhow::Result<Genesis> {
        let name = names::genesis(group);
        let object = self.api::<ConfigMap>().get(&name).await;
        let object = object.map_err(|error| anyhow!("read ConfigMap {name}: {}", describe_api_error(&error)))?;
        let document = object.data.unwrap_or_default().remove(names::GENESIS_FILE);
        let document = document.with_context(|| format!("ConfigMap {name} has no {}", names::GENESIS_FILE))?;
        parse_canonical(document.as_bytes()).with_context(|| format!("ConfigMap {name}"))
    }

    /// Sends a JSON-RPC request to a node without a client certificate, because most users may not read the
    /// administrator's key. If the node refuses that client, the request is repeated as an administrator, or with the
    /// token of the shared web console. For `Purpose::Inspection`, it is not repeated.
    async fn ask(&self, node: &NodeName, path: &str, request: &Value) -> anyhow::Result<Value> {
        let target = (node.clone(), path.to_owned());
        if !self.token_use.is_needed(&target, Instant::now())? {
            let answer = self.exchange(node, Endpoint::Rpc, path, request).await?;
            if !is_restricted(&answer) || self.purpose == Purpose::Inspection {
                return Ok(answer);
            }
        }
        if self.purpose == Purpose::SharedWeb {
            let answer = self.exchange(node, Endpoint::RpcWithToken, path, request).await?;
            self.token_use.record(target, &answer, Instant::now());
            return Ok(answer);
        }
        self.exchange(node, Endpoint::RpcAsAdmin, path, request).await.context(
            "ask the node as an administrator, because the permission read, sdk_allowlist or limit_req refuses this client",
        )
    }

    async fn exchange(
        &self,
        node: &NodeName,
        endpoint: Endpoint,
        path: &str,
        request: &Value,
    ) -> anyhow::Result<Value> {
        let connect = Box::pin(self.connect_rpc(node, endpoint, self.timeout()));
        let sent = self.tunnels.send((node, endpoint), connect, path, Some(request));
        parse(node, within(self.timeout(), sent).await)
    }

    /// Sends a JSON-RPC request to a node as an administrator of its agency. It uses a new connection, so that no retry
    /// can deliver the request twice.
    async fn administer(&self, node: &NodeName, path: &str, request: &Value) -> anyhow::Result<Value> {
        let sent = Box::pin(async {
            let mut connection = self.connect_rpc(node, Endpoint::RpcAsAdmin, ADMIN_TIMEOUT).await?;
            exchange(&mut connection, path, Some(request)).await
        });
        parse(node, within(ADMIN_TIMEOUT, sent).await)
    }

    async fn connect_rpc(
        &self,
        node: &NodeName,
        endpoint: Endpoint,
        timeout: Duration,
    ) -> Result<Connection, Unreachable> {
        let port = self.running().remove(node);
        let port = port.ok_or_else(|| Unreachable::Stopped("it does not run".to_owned()))?;
        let (forward, stream) = self.tunnels.open(node, port, timeout).await?;
        let snapshot = self.snapshot();
        let identity = Identity::Listener(node.clone());
        let trust = match self.purpose {
            Purpose::Inspection | Purpose::SharedWeb => Err(anyhow!(
                "the CA certificate needed to verify Node {node} is not in any object's status"
            )),
            Purpose::Command | Purpose::Web => self.certificate_file(&identity, names::TRUST_FILE).await,
        };
        let trust = trust.or_else(|error| published_trust(&snapshot.manifests, node).ok_or(error));
        let admin = match endpoint {
            Endpoint::RpcAsAdmin => Some(
                self.admin_credentials(&snapshot.manifests, node)
                    .await
                    .map_err(no_answer)?,
            ),
            Endpoint::Metrics | Endpoint::Rpc | Endpoint::RpcWithToken => None,
        };
        let host = format!("{}.{}.svc", names::node(node), self.namespace());
        let stream = tls_over(stream, &trust.map_err(no_answer)?, admin.as_ref(), &host).await;
        let connection = Connection::over(stream.map_err(no_answer)?, &host, forward).await;
        let connection = connection.map_err(no_answer)?;
        match snapshot.manifests.agency_name_of(node.as_str()) {
            Some(agency) if endpoint == Endpoint::RpcWithToken => {
                // The kubelet replaces the file before the token expires.
                let file = Path::new(console::FOLDER).join(console::token_file(agency));
                Ok(connection.with_token(move || std::fs::read_to_string(&file).ok()))
            }
            _ => Ok(connection),
        }
    }

    async fn admin_credentials(
        &self,
        manifests: &NamespaceManifests,
        node: &NodeName,
    ) -> anyhow::Result<AdminCredentials> {
        let declared = manifests.nodes.get(node).context("it has no manifest")?;
        let identity = Identity::Admin(AgencyName::new(&*declared.spec.agency)?);
        Ok(AdminCredentials {
            chain: self
                .certificate_file(&identity, names::certificate_file(&identity))
                .await?,
            key: self.stored_key(&identity).await?,
        })
    }
}

impl Backend for ClusterBackend {
    fn platform(&self) -> Platform {
        Platform::Cluster
    }

    fn timeout(&self) -> Duration {
        match self.purpose {
            Purpose::Web | Purpose::SharedWeb => PAGE_TIMEOUT,
            Purpose::Inspection | Purpose::Command => reports::TIMEOUT,
        }
    }

    fn first_port(&self) -> u16 {
        Ports::FIRST.p2p
    }

    fn inventory(&self) -> anyhow::Result<Inventory> {
        let snapshot = self.snapshot();
        let manifests = &snapshot.manifests;
        let configured = manifests.nodes.iter().map(|(name, node)| ConfiguredNode {
            name: name.clone(),
            has_store: node.spec.storage.as_ref().is_some_and(|it| it.connection.is_some()),
            has_backups: !matches!(target::of_node(manifests, name), Ok(None)),
        });
        let running = self.running().into_iter().filter_map(|(name, port)| {
            let node = manifests.nodes.get(&name)?;
            let groups = node.status.iter().flat_map(|it| &it.groups).filter_map(|name| {
                let (name, group) = manifests.groups.get_key_value(name.as_str())?;
                Some((group_id(group)?.get(), name.clone()))
            });
            Some(RunningNode {
                agency: AgencyName::new(&*node.spec.agency).ok()?,
                end_point: reports::rpc_address(&self.namespace, &name, port),
                name,
                groups: groups.collect(),
            })
        });
        Ok(Inventory {
            index: index(manifests),
            groups: (manifests.groups.iter())
                .filter_map(|(name, it)| Some((name.clone(), group_id(it)?)))
                .collect(),
            edition: manifests
                .consortiums
                .keys()
                .find_map(|name| manifests.edition(name.as_str())),
            configured: configured.collect(),
            running: running.collect(),
        })
    }

    fn observe(&self) -> Pending<'_, Observation> {
        Box::pin(self.read_namespace())
    }

    fn examine<'a>(&'a self, observation: &'a Observation, _: &'a NamespaceStatus) -> Pending<'a, Vec<Finding>> {
        Box::pin(async move {
            let mut answers = observation.answers.clone();
            if self.purpose == Purpose::Web {
                // The web console shows a missing permission once, instead of a finding for each node.
                answers.retain(|_, answer| !matches!(answer.report, Err(Unreachable::Forbidden(_))));
            }
            let client = if self.purpose == Purpose::SharedWeb {
                None
            } else {
                Some(&self.client)
            };
            Ok(doctor::examine(client, &self.snapshot(), &answers).await)
        })
    }

    fn log<'a>(&'a self, node: &'a NodeName) -> Pending<'a, String> {
        match self.purpose {
            Purpose::SharedWeb => Box::pin(async { Ok(String::new()) }),
            _ => Box::pin(doctor::log(self.api(), node)),
        }
    }

    fn post<'a>(&'a self, node: &'a NodeName, path: &'a str, request: &'a Value, access: Access) -> Pending<'a, Value> {
        Box::pin(async move {
            match access {
                Access::Public => self.ask(node, path, request).await,
                Access::Admin => self.administer(node, path, request).await,
            }
        })
    }

    fn run_node<'a>(&'a self, node: &'a NodeName, arguments: &'a [String]) -> Pending<'a, (bool, String)> {
        Box::pin(async move {
            let snapshot = self.snapshot();
            let pods = LedgerPods {
                client: &self.client,
                manifests: &snapshot.manifests,
                node,
            };
            match arguments {
                [command, action, options @ ..] if command == "backup" && action == "verify" => {
                    Box::pin(pods.verify(options)).await
                }
                [command, action, ..] if command == "backup" && action == "restore" => {
                    Box::pin(pods.restore(arguments)).await
                }
                _ => Box::pin(exec::run_node(self.api(), node, arguments)).await,
            }
        })
    }

    fn key(&self, identity: Identity) -> Pending<'_, PrivateKey> {
        Box::pin(async move {
            Box::pin(Record::read(&self.client, self.namespace()))
                .await?
                .refuse_copy()?;
            let key = self.stored_key(&identity).await?;
            if key.reference().is_none() {
                return Ok(key);
            }
            let signer = self.snapshot().manifests.signer_of(&identity);
            let signer = signer.with_context(|| format!("the key of {identity} cannot be in an HSM"))?;
            crate::signer::connect(key, self.api(), &signer).await
        })
    }

    fn voting_key(&self, agency: &AgencyName) -> anyhow::Result<Identity> {
        Ok(self.snapshot().manifests.voting_key(agency))
    }

    fn secret_text<'a>(&'a self, name: &'a str, key: &'a str) -> Pending<'a, String> {
        Box::pin(async move {
            let text = secrets::texts(&self.secret(name).await?).remove(key);
            text.with_context(|| format!("Secret {name} has no key {key}"))
        })
    }

    fn genesis<'a>(&'a self, group: &'a GroupName) -> Pending<'a, Genesis> {
        Box::pin(self.read_genesis(group))
    }

    fn abi_files(&self) -> Pending<'_, Vec<AbiFile>> {
        Box::pin(extras::abi_files(self.api()))
    }

    fn received<'a>(&'a self, agency: &'a AgencyName) -> Pending<'a, Option<String>> {
        Box::pin(async move {
            let api = self.api::<ConfigMap>();
            let found = api.get_opt(&names::bundle(agency)).await;
            let found =
                found.map_err(|error| anyhow!("read the bundle of {agency}: {}", describe_api_error(&error)))?;
            Ok(found.and_then(|it| manifests_of(it.data?.get(names::BUNDLE_FILE)?)))
        })
    }

    fn applied(&self) -> Pending<'_, NamespaceManifests> {
        Box::pin(async move {
            let mut found = snapshot::read(&self.client, &Scope::Namespace(self.namespace.to_string())).await?;
            self.update(
                found
                    .pop()
                    .unwrap_or_else(|| NamespaceSnapshot::empty(self.namespace.clone())),
            );
            Ok(self.snapshot().manifests.clone())
        })
    }

    fn stored_keys(&self) -> Pending<'_, Vec<(String, althing_planner::health::status::ObjectRef)>> {
        Box::pin(async move {
            let labelled = kube::api::ListParams::default().labels(names::label::OWNER);
            let secrets = self
                .api::<k8s_openapi::api::core::v1::Secret>()
                .list_metadata(&labelled)
                .await?;
            let keys = secrets.into_iter().filter_map(|secret| {
                let name = secret.metadata.name.filter(|name| names::is_key_secret(name))?;
                let labels = secret.metadata.labels?;
                let [kind, owner] = [names::label::KIND, names::label::OWNER].map(|label| labels.get(label));
                Some((
                    format!("Secret {name}"),
                    althing_planner::health::status::ObjectRef::new(kind?, owner?)?,
                ))
            });
            Ok(keys.collect())
        })
    }

    fn refresh_files<'a>(&'a self, agency: &'a AgencyName) -> LocalBoxFuture<'a, ()> {
        Box::pin(async move {
            // The kubelet updates a pod's volumes about once a minute, and whenever the pod changes.
            let annotations = serde_json::json!({REFRESHED_AT: jiff::Timestamp::now()});
            let patch = kube::api::Patch::Merge(serde_json::json!({"metadata": {"annotations": annotations}}));
            let manifests = &self.snapshot().manifests;
            let is_own = |node: &NodeName| manifests.agency_name_of(node.as_str()) == Some(agency.as_str());
            let pods = self.api::<k8s_openapi::api::core::v1::Pod>();
            for node in self.running().into_keys().filter(is_own) {
                drop(
                    pods.patch(&names::pod(&node), &kube::api::PatchParams::default(), &patch)
                        .await,
                );
            }
        })
    }

    fn apply<'a>(&'a self, _: &'a Path, objects: &'a [Value], _: bool) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(crate::apply::apply(&self.client, self.namespace(), objects))
    }

    fn discard<'a>(
        &'a self,
        objects: &'a [althing_planner::health::status::ObjectRef],
    ) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(crate::discard::discard(&self.client, self.namespace(), objects))
    }

    fn forget_genesis<'a>(&'a self, group: &'a GroupName) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(crate::discard::forget_genesis(&self.client, self.namespace(), group))
    }

    fn patch<'a>(&'a self, object: &'a ObjectRef, patch: &'a Value) -> LocalBoxFuture<'a, anyhow::Result<()>> {
        Box::pin(crate::apply::patch(&self.client, self.namespace(), object, patch))
    }

    fn lock_out_of_backup_secret(&self) -> Pending<'_, Option<String>> {
        Box::pin(async move {
            let found = self.api::<Secret>().get_opt(BACKUP_SECRET).await;
            let found =
                found.map_err(|error| anyhow!("read Secret/{BACKUP_SECRET}: {}", describe_api_error(&error)))?;
            let key = found.map(|secret| secrets::texts(&secret).remove(KEY_FILE).unwrap_or_default());
            Ok(key.map(|key| lock_out_folder(&key).to_owned()))
        })
    }

    fn delete_backup_secret(&self) -> LocalBoxFuture<'_, anyhow::Result<()>> {
        Box::pin(crate::discard::delete_backup_secret(&self.client, self.namespace()))
    }
}

async fn read_one(client: &Client, scope: &Scope) -> anyhow::Result<NamespaceSnapshot> {
    let first = snapshot::read(client, scope).await?.into_iter().next();
    first.with_context(|| format!("no consortium, agency, group or node in {scope}"))
}

fn parse(node: &NodeName, answer: Result<String, RequestError>) -> anyhow::Result<Value> {
    let text = answer.map_err(|error| match error {
        RequestError::Unreachable(cause) => anyhow!("ask Node {node}: {}", cause.message()),
        RequestError::Http(error) => anyhow!(error).context(format!("ask Node {node}")),
    })?;
    serde_json::from_str(&text).with_context(|| format!("read the answer of Node {node}"))
}

/// Returns the PEM certificate that verifies a node's RPC listener, from the status of its Agency.
/// This is the fallback for a user who may not read Secrets.
fn published_trust(manifests: &NamespaceManifests, node: &NodeName) -> Option<String> {
    let agency = manifests
        .agencies
        .get(manifests.nodes.get(node)?.spec.agency.as_str())?;
    agency.status.as_ref()?.client_authority.clone()
}

/// Returns whether a JSON-RPC response, or any response in a batch, refuses the client because of the `read`
/// permission, `flow_control.limit_req` or `sdk_allowlist`.
fn is_restricted(answer: &Value) -> bool {
    match answer.as_array() {
        Some(batch) => batch.iter().any(is_restricted),
        None => [UNAUTHORIZED, OVER_RATE, NOT_ON_ALLOWLIST]
            .into_iter()
            .any(|code| answer["error"]["code"] == code),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use http_body_util::Full;
    use hyper::body::{Bytes, Incoming};
    use hyper::server::conn::http1;
    use hyper::service::service_fn;
    use hyper::{Request, Response};
    use hyper_util::rt::TokioIo;
    use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, IsCa, KeyPair};
    use rustls::pki_types::pem::PemObject;
    use rustls::pki_types::{CertificateDer, PrivateKeyDer};
    use rustls::server::WebPkiClientVerifier;
    use rustls::{RootCertStore, ServerConfig};
    use serde_json::json;
    use tokio::io::DuplexStream;
    use tokio_rustls::TlsAcceptor;

    use super::*;

    /// A name in the certificate of the node.
    const HOST: &str = "node-0.trade.svc";

    fn chain() -> CertifiedIssuer<'static, KeyPair> {
        let mut params = CertificateParams::default();
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        CertifiedIssuer::self_signed(params, KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap()).unwrap()
    }

    /// A certificate for a name, with its key in PEM.
    fn issue(issuer: &CertifiedIssuer<'static, KeyPair>, name: &str) -> (String, String) {
        let key = KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap();
        let params = CertificateParams::new(vec![name.to_owned()]).unwrap();
        (params.signed_by(&key, issuer).unwrap().pem(), key.serialize_pem())
    }

    /// Answers one connection as a node does whose clients may show a certificate: with the path, and whether they did.
    #[expect(deprecated, reason = "ring stays the provider of our connections")]
    async fn serve(stream: DuplexStream, issuer: &CertifiedIssuer<'static, KeyPair>) {
        let (certificate, key) = issue(issuer, HOST);
        let der = |pem: &str| CertificateDer::from_pem_slice(pem.as_bytes()).unwrap();
        let mut roots = RootCertStore::empty();
        roots.add(der(&issuer.pem())).unwrap();
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider));
        let config = ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_client_cert_verifier(verifier.allow_unauthenticated().build().unwrap())
            .with_single_cert(
                vec![der(&certificate)],
                PrivateKeyDer::from_pem_slice(key.as_bytes()).unwrap(),
            )
            .unwrap();
        // A client that does not trust the node ends here.
        let Ok(stream) = TlsAcceptor::from(Arc::new(config)).accept(stream).await else {
            return;
        };
        let shown = stream.get_ref().1.peer_certificates().is_some();
        let answer = service_fn(move |request: Request<Incoming>| async move {
            let text = json!({"path": request.uri().path(), "shown": shown}).to_string();
            Ok::<_, hyper::Error>(Response::new(Full::new(Bytes::from(text))))
        });
        let _ = http1::Builder::new()
            .serve_connection(TokioIo::new(stream), answer)
            .await;
    }

    async fn ask(
        trust: &str,
        issuer: &CertifiedIssuer<'static, KeyPair>,
        admin: Option<&AdminCredentials>,
    ) -> anyhow::Result<Value> {
        let (ours, theirs) = tokio::io::duplex(64 * 1024);
        let request = json!({});
        let response = async {
            let stream = tls_over(ours, trust, admin, HOST).await.map_err(no_answer)?;
            let mut connection = Connection::over(stream, HOST, ()).await.map_err(no_answer)?;
            // The second request shows that the connection stays usable.
            exchange(&mut connection, "/first", Some(&request)).await?;
            exchange(&mut connection, "/", Some(&request)).await
        };
        let (answer, ()) = tokio::join!(response, serve(theirs, issuer));
        parse(&NodeName::new("node-0").unwrap(), answer)
    }

    #[tokio::test]
    async fn admin_certificate_is_sent_only_for_administration() {
        let issuer = chain();
        let (chain_text, key) = issue(&issuer, "admin");
        let identity = Identity::Admin(AgencyName::new("agency-a").unwrap());
        let admin = AdminCredentials {
            chain: chain_text,
            key: PrivateKey::from_pem(identity.purpose(), &key).unwrap(),
        };
        let trust = issuer.pem();
        assert_eq!(
            ask(&trust, &issuer, None).await.unwrap(),
            json!({"path": "/", "shown": false})
        );
        assert_eq!(
            ask(&trust, &issuer, Some(&admin)).await.unwrap(),
            json!({"path": "/", "shown": true})
        );
    }

    #[tokio::test]
    async fn a_node_of_another_chain_is_not_asked() {
        let error = ask(&chain().pem(), &chain(), None).await.unwrap_err();
        assert!(error.to_string().contains("certificate"), "{error}");
    }

    #[test]
    fn oversized_response_keeps_its_cause() {
        use althing_client::http::Error::TooLarge;
        let failure = RequestError::Http(TooLarge { limit: 1 });
        let error = parse(&NodeName::new("node-0").unwrap(), Err(failure)).unwrap_err();
        assert!(matches!(error.downcast_ref(), Some(TooLarge { .. })));
    }
}
