//! A group as its clients see it: JSON-RPC on the pods of its members, over TLS by what clients trust.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, RandomState};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use alloy_primitives::B256;
use anyhow::{Context, bail, ensure};
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Pod, Secret};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use serde_json::json;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_rustls::TlsConnector;

use crate::cluster::Case;
use crate::{Account, Edition, Rpc};

/// The RPC port of a node in a pod.
const PORT: u16 = 8545;
/// How long a receipt is waited for at one member.
const RECEIPT_PATIENCE: Duration = Duration::from_secs(8);
/// The address of a deleted pod does not answer at all, and a watchdog counts the wait as a pause of the group.
const CONNECT_PATIENCE: Duration = Duration::from_secs(3);
/// A request that is in flight while a case kills the API server must not hold up the next attempt.
const LOOKUP_PATIENCE: Duration = Duration::from_secs(15);

/// One group.
#[derive(Clone, Debug)]
pub struct Ledger {
    case: Case,
    namespace: String,
    group: u32,
    members: Vec<String>,
    /// The agency whose certificate for applications the client shows.
    agency: Option<String>,
    /// The bearer token that the client shows to each node, if any.
    tokens: BTreeMap<String, String>,
}

impl Ledger {
    /// Group `group` of the case's namespace, on these nodes.
    pub fn new(case: &Case, group: u32, members: &[&str]) -> Self {
        Self {
            case: case.clone(),
            namespace: case.namespace().to_owned(),
            group,
            members: members.iter().map(|member| (*member).to_owned()).collect(),
            agency: None,
            tokens: BTreeMap::new(),
        }
    }

    /// The same in another namespace.
    #[must_use]
    pub fn within(mut self, namespace: &str) -> Self {
        namespace.clone_into(&mut self.namespace);
        self
    }

    /// The same for a client that shows the certificate of this agency's applications.
    #[must_use]
    pub fn for_application_of(mut self, agency: &str) -> Self {
        self.agency = Some(agency.to_owned());
        self
    }

    /// The same for a client that shows a bearer token to each node, given by the node's name.
    #[must_use]
    pub fn with_tokens(self, tokens: BTreeMap<String, String>) -> Self {
        Self { tokens, ..self }
    }

    /// The group's id.
    pub const fn group(&self) -> u32 {
        self.group
    }

    pub(super) fn namespace(&self) -> &str {
        &self.namespace
    }

    /// The nodes.
    pub fn members(&self) -> &[String] {
        &self.members
    }

    /// A client of the group on one node, as its pod is now.
    pub async fn rpc(&self, node: &str) -> anyhow::Result<Rpc> {
        // Together, because a watchdog counts the API server's time as a pause of the group.
        let (address, trust) = tokio::join!(self.address(node), self.trust(node));
        let address = address?;
        self.client(node, trust?, move || std::future::ready(Ok(address))).await
    }

    /// A client of the group on one node, which looks up the node's pod for each new connection.
    pub async fn following_rpc(&self, node: &str) -> anyhow::Result<Rpc> {
        let ledger = self.clone();
        let name = node.to_owned();
        let address = move || {
            let ledger = ledger.clone();
            let name = name.clone();
            async move { ledger.address(&name).await }
        };
        self.client(node, self.trust(node).await?, address).await
    }

    async fn address(&self, node: &str) -> anyhow::Result<SocketAddr> {
        let pods: kube::Api<Pod> = kube::Api::namespaced(self.case.client(), &self.namespace);
        let pod = pods.get(&format!("{node}-0")).await?;
        let address = pod.status.and_then(|status| status.pod_ip);
        let address: IpAddr = address.with_context(|| format!("{node} has no address yet"))?.parse()?;
        Ok(SocketAddr::new(address, PORT))
    }

    async fn client<F>(
        &self,
        node: &str,
        trust: ClientConfig,
        address: impl Fn() -> F + Send + 'static,
    ) -> anyhow::Result<Rpc>
    where
        F: Future<Output = anyhow::Result<SocketAddr>> + Send + 'static,
    {
        let host = format!("{node}.{}.svc", self.namespace);
        let (local, open) = tunnel(trust, host, address).await?;
        let token = self.tokens.get(node).map(String::as_str);
        Rpc::new(format!("http://{local}/group/{}", self.group))?.through(open, token)
    }

    #[expect(deprecated, reason = "ring stays the provider of our connections")]
    async fn trust(&self, node: &str) -> anyhow::Result<ClientConfig> {
        let secrets: kube::Api<Secret> = kube::Api::namespaced(self.case.client(), &self.namespace);
        let secret = secrets.get(&format!("{node}-tls")).await?;
        let pem = secret
            .data
            .and_then(|mut data| data.remove("ca.crt"))
            .context("it has no ca.crt")?;
        let mut roots = RootCertStore::empty();
        for certificate in CertificateDer::pem_slice_iter(&pem.0) {
            roots.add(certificate?)?;
        }
        let config = ClientConfig::builder_with_provider(Arc::new(rustls::crypto::ring::default_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots);
        let Some(agency) = &self.agency else {
            return Ok(config.with_no_client_auth());
        };
        let public = secrets.get(&format!("{agency}-sdk")).await?.data.unwrap_or_default();
        let private = secrets
            .get(&format!("{agency}-sdk-key"))
            .await?
            .data
            .unwrap_or_default();
        let chain = CertificateDer::pem_slice_iter(&public.get("tls.crt").context("it has no tls.crt")?.0);
        let key = private
            .values()
            .find_map(|pem| PrivateKeyDer::from_pem_slice(&pem.0).ok());
        Ok(config.with_client_auth_cert(chain.collect::<Result<_, _>>()?, key.context("it has no key")?)?)
    }

    /// The account that `seed` names, for this group's chain and edition.
    pub async fn account(&self, seed: &str) -> anyhow::Result<Account> {
        let mut last = anyhow::anyhow!("the group has no member");
        for member in &self.members {
            match self.account_at(member, seed).await {
                Ok(account) => return Ok(account),
                Err(error) => last = error,
            }
        }
        Err(last)
    }

    async fn account_at(&self, member: &str, seed: &str) -> anyhow::Result<Account> {
        let rpc = self.rpc(member).await?;
        let chain = rpc.quantity("eth_chainId", json!([])).await?;
        let consortiums = self.case.within(&self.namespace).list("consortiums").await?;
        let is_sm = consortiums.iter().any(|it| it["spec"]["cryptography"] == "SM");
        let edition = if is_sm { Edition::Sm } else { Edition::Standard };
        edition.account(seed, chain, rpc.height().await?)
    }

    /// Commits one transaction through whichever member answers; its hash.
    pub async fn commit(&self, account: &Account, bound: Duration) -> anyhow::Result<B256> {
        self.commit_logged(account, bound, &mut vec![]).await
    }

    /// As `commit`; `attempts` gets a line for each attempt, which tells a slow API server from a slow group.
    pub(super) async fn commit_logged(
        &self,
        account: &Account,
        bound: Duration,
        attempts: &mut Vec<String>,
    ) -> anyhow::Result<B256> {
        let patience = crate::patience(bound);
        let deadline = Instant::now() + patience;
        let mut last = anyhow::anyhow!("the group has no member");
        loop {
            for member in &self.members {
                let at = Timestamp::now();
                let begun = Instant::now();
                let rpc = tokio::time::timeout(LOOKUP_PATIENCE, self.rpc(member)).await;
                let rpc = rpc.context("ask the API server for its address").flatten();
                let lookup = begun.elapsed();
                let result = async { commit_on(&rpc?, account).await }.await;
                attempts.push(format!(
                    "{at:.1} {member}, {lookup:.1?} for its address, {:.1?} in all: {}",
                    begun.elapsed(),
                    result
                        .as_ref()
                        .map_or_else(|error| format!("{error:#}"), |_| "committed".to_owned())
                ));
                match result {
                    Ok(hash) => return Ok(hash),
                    Err(error) => last = error.context(member.clone()),
                }
                if Instant::now() > deadline {
                    return Err(last.context(format!("nothing was committed within {patience:?}")));
                }
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    /// The heights of all members; an error names the first that does not answer.
    pub async fn heights(&self) -> anyhow::Result<BTreeMap<String, u64>> {
        let mut heights = BTreeMap::new();
        for member in &self.members {
            let height = async { Ok::<_, anyhow::Error>(self.rpc(member).await?.height().await?) };
            heights.insert(member.clone(), height.await.with_context(|| member.clone())?);
        }
        Ok(heights)
    }

    /// Commits a transaction and waits until every member has its block.
    pub async fn advance(&self, bound: Duration) -> anyhow::Result<u64> {
        let what = format!("a member of group {} to answer", self.group);
        let account = self.case.eventually(&what, bound, || self.account("goes on"));
        let hash = self.commit(&account.await?, bound).await?;
        self.holds(&[hash], bound).await?;
        let what = format!("every member of group {} to tell its height", self.group);
        let heights = self.case.eventually(&what, bound, || self.heights()).await?;
        Ok(heights.values().copied().min().unwrap_or_default())
    }

    /// Waits until every member has these transactions.
    pub async fn holds(&self, transactions: &[B256], bound: Duration) -> anyhow::Result<()> {
        let what = format!("every member of group {} to hold what was acknowledged", self.group);
        self.case
            .eventually(&what, bound, || async {
                for member in &self.members {
                    let rpc = self.rpc(member).await?;
                    for hash in transactions {
                        if rpc.receipt(*hash).await?.is_none() {
                            bail!("{member} has no receipt of {hash}");
                        }
                    }
                }
                Ok(())
            })
            .await
    }
}

/// Sends one transaction and waits for its receipt.
async fn commit_on(rpc: &Rpc, account: &Account) -> anyhow::Result<B256> {
    let (raw, hash) = if account.has_nonces() {
        let params = json!([account.address(), "latest"]);
        account.nothing(rpc.quantity("eth_getTransactionCount", params).await?)
    } else {
        // Any number that the account has not used lately.
        account
            .at(rpc.height().await?)
            .nothing(RandomState::new().hash_one(rpc.url()))
    };
    match rpc.send_raw(&raw).await {
        Ok(_) => {}
        // An earlier try through another member got there first.
        Err(crate::RpcError::Refused { message, .. }) if message.contains("known") => {}
        Err(error) => return Err(error.into()),
    }
    let receipt = rpc.receipt_within(hash, RECEIPT_PATIENCE).await?;
    ensure!(receipt.status == "0x1", "{hash} failed");
    Ok(hash)
}

/// A port of this machine behind which the node is reached under TLS, for clients that need not speak it. It lives as long as
/// its task.
async fn tunnel<F>(
    tls: ClientConfig,
    host: String,
    address: impl Fn() -> F + Send + 'static,
) -> anyhow::Result<(SocketAddr, JoinSet<()>)>
where
    F: Future<Output = anyhow::Result<SocketAddr>> + Send + 'static,
{
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let local = listener.local_addr()?;
    let connector = TlsConnector::from(Arc::new(tls));
    let name = ServerName::try_from(host)?;
    let mut open = JoinSet::new();
    open.spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let connector = connector.clone();
            let name = name.clone();
            let node = address();
            tokio::spawn(async move {
                let connected = async {
                    let stream = tokio::time::timeout(CONNECT_PATIENCE, TcpStream::connect(node.await?));
                    anyhow::Ok(connector.connect(name, stream.await??).await?)
                };
                // A node that is away is a connection that ends, as without the tunnel.
                if let Ok(mut node) = connected.await {
                    let _ = tokio::io::copy_bidirectional(&mut client, &mut node).await;
                }
            });
        }
    });
    Ok((local, open))
}
