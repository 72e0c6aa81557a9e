//! The client that fetches a namespace's status through a backend, reads from its chains and submits governance
//! transactions.

use althing_planner::health::status::Reason;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use althing_planner::governance::{ChainView, GovernanceTransaction, rpc, sign_transactions};
use althing_types::{B256, GroupId};
use anyhow::{Context, anyhow};
use futures::future::{join_all, try_join_all};
use serde_json::Value;

use super::model::{ChainRole, MemberHealth, NamespaceStatus, Verdict};
use super::observation::{Gap, NodeHealth, Observation};
use crate::backend::{Access, Backend};
use crate::describe_error;
use crate::doctor::{self, Finding};

/// How long the findings of `doctor` are cached while the namespace's health is unchanged. The checks are expensive,
/// because they write to disks and read logs.
const DIAGNOSIS_AGE_MAX: Duration = Duration::from_secs(10);

/// A client for repeatedly fetching the status of one namespace, and for sending requests to its groups. All of its
/// futures are `Send`.
pub struct StatusClient {
    backend: Arc<dyn Backend>,
    diagnosis: Mutex<Option<Diagnosis>>,
}

struct Diagnosis {
    at: Instant,
    of: States,
    findings: Vec<Finding>,
}

/// The parts of a namespace's status that invalidate the cached `doctor` findings when they change.
#[derive(PartialEq, Eq)]
struct States {
    nodes: Vec<(NodeHealth, bool)>,
    members: Vec<(ChainRole, MemberHealth)>,
    groups: Vec<(Verdict, usize)>,
    bridges: Vec<Finding>,
}

impl States {
    fn of(status: &NamespaceStatus) -> Self {
        let members = status.nodes.iter().flat_map(|node| &node.groups);
        Self {
            nodes: status
                .nodes
                .iter()
                .map(|it| (it.state, it.unreachable.is_some()))
                .collect(),
            members: members.map(|it| (it.role, it.health)).collect(),
            groups: status.groups.iter().map(|it| (it.verdict, it.live.len())).collect(),
            bridges: doctor::bridge::examine(status),
        }
    }
}

impl fmt::Debug for StatusClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("StatusClient").finish_non_exhaustive()
    }
}

impl StatusClient {
    /// Creates a client for the namespace of `backend`. Nothing is read yet.
    pub fn new(backend: Arc<dyn Backend>) -> Self {
        Self {
            backend,
            diagnosis: Mutex::default(),
        }
    }

    /// Returns the underlying backend, for example to send a request to a specific node or to read ABI files.
    pub fn backend(&self) -> &dyn Backend {
        &*self.backend
    }

    /// Fetches the namespace's status together with the findings of `doctor`, which may come from a short-lived cache.
    ///
    /// # Errors
    ///
    /// Fails if the namespace itself cannot be read. A node that does not respond is reported in the status instead.
    pub async fn diagnose(&self) -> anyhow::Result<NamespaceStatus> {
        let observation = self.observe().await?;
        let mut status = NamespaceStatus::of(&observation);
        let states = States::of(&status);
        let diagnosis = || self.diagnosis.lock().unwrap_or_else(PoisonError::into_inner);
        let is_current = |kept: &&Diagnosis| kept.of == states && kept.at.elapsed() < DIAGNOSIS_AGE_MAX;
        let kept = diagnosis().as_ref().filter(is_current).map(|it| it.findings.clone());
        status.findings = match kept {
            Some(findings) => findings,
            None => {
                let mut findings = doctor::examine(self.backend(), &observation, &status).await?;
                // The group's verdict already shows that it cannot lose a sealer.
                findings.retain(|finding| finding.reason != Reason::NoFaultTolerated);
                *diagnosis() = Some(Diagnosis {
                    at: Instant::now(),
                    of: states,
                    findings: findings.clone(),
                });
                findings
            }
        };
        Ok(status)
    }

    /// Fetches the namespace's status without running the checks of `doctor`.
    ///
    /// # Errors
    ///
    /// Fails if the namespace itself cannot be read.
    pub async fn fetch(&self) -> anyhow::Result<NamespaceStatus> {
        Ok(NamespaceStatus::of(&self.observe().await?))
    }

    /// Fetches the statuses of several namespaces concurrently.
    pub async fn fetch_all(clients: &[Self]) -> anyhow::Result<Vec<NamespaceStatus>> {
        try_join_all(clients.iter().map(Self::fetch)).await
    }

    /// Reads the namespace's objects, queries its nodes, and adds each group's governance state.
    pub(crate) async fn observe(&self) -> anyhow::Result<Observation> {
        let mut observation = self.backend.observe().await?;
        let ids = observation.group_ids();
        let asked: Vec<_> = ids.iter().map(|id| self.fetch_chain(&observation, *id)).collect();
        for (group, found) in ids.iter().copied().zip(join_all(asked).await) {
            match found {
                Ok(view) => observation.chains.extend(view.map(|view| (group, view))),
                Err(error) => observation.gaps.push(Gap::Chain {
                    group,
                    why: describe_error(&error),
                }),
            }
        }
        Ok(observation)
    }

    /// Fetches a group's governance state, trying its nodes by descending height until one supplies it. Returns `None`
    /// if no node runs the group.
    async fn fetch_chain(&self, observation: &Observation, id: GroupId) -> anyhow::Result<Option<ChainView>> {
        let path = format!("/group/{id}");
        let request = rpc::state_request();
        let nodes: Vec<_> = observation.by_height(id).into_iter().map(|it| it.0.clone()).collect();
        let attempts = async {
            let mut outcome = Ok(None);
            for node in &nodes {
                let answer = self.backend.post(node, &path, &request, Access::Public).await;
                match answer.and_then(|answer| Ok(rpc::parse_state(&answer)?)) {
                    Ok(view) => return Ok(Some(view)),
                    Err(error) => outcome = outcome.and_then(|_| Err(error.context(format!("ask Node {node}")))),
                }
            }
            outcome
        };
        let timeout = self.backend.timeout();
        let answer = tokio::time::timeout(timeout, attempts).await;
        answer.map_err(|_| anyhow!("no answer within {} s", timeout.as_secs()))?
    }

    /// Posts a JSON-RPC request or batch to the group's most up-to-date member (`GroupState::source`), and returns the
    /// whole response. Both Ethereum's and FISCO's methods are served.
    ///
    /// As with [`Backend::post`], administrator credentials may be used, so the method must never come from untrusted
    /// input.
    ///
    /// # Errors
    ///
    /// Fails if `status` shows no responding member, or if the request cannot be delivered.
    pub async fn read(&self, status: &NamespaceStatus, group: GroupId, request: &Value) -> anyhow::Result<Value> {
        let source = status.group(group).and_then(|found| found.source.as_ref());
        let node = source.with_context(|| format!("none of your members of group {group} answers",))?;
        let answer = self
            .backend
            .post(node, &format!("/group/{group}"), request, Access::Public)
            .await;
        answer.with_context(|| format!("ask Node {node}"))
    }

    /// Signs a governance transaction with the agency's key, and sends it to the group's local nodes in turn until one
    /// accepts it. Returns the transaction's hash without waiting for a block.
    ///
    /// # Errors
    ///
    /// Fails if the key cannot be read or used, or if no node accepts the transaction.
    pub async fn submit(&self, status: &NamespaceStatus, transaction: &GovernanceTransaction) -> anyhow::Result<B256> {
        let key = self.backend.key(self.backend.voting_key(&transaction.agency)?).await?;
        self.submit_with(status, transaction, &key).await
    }

    /// Does what [`Self::submit`] does, but signs with `key`.
    pub(crate) async fn submit_with(
        &self,
        status: &NamespaceStatus,
        transaction: &GovernanceTransaction,
        key: &althing_planner::pki::PrivateKey,
    ) -> anyhow::Result<B256> {
        let signed = sign_transactions(std::slice::from_ref(transaction), key)
            .with_context(|| format!("sign as {}", transaction.agency))?;
        let hash = signed.first().context("nothing was signed")?.hash;
        let group = transaction.chain.group;
        let path = format!("/group/{group}");
        let request = rpc::send(&signed);
        let mut hosts: Vec<_> = status.hosts(group).filter(|(_, it)| it.height.is_some()).collect();
        hosts.sort_by_key(|(_, member)| (member.is_outside(), member.halted, member.lag));
        let mut refused = None;
        for (node, _) in hosts {
            let answer = self.backend.post(&node.name, &path, &request, Access::Public).await;
            match answer.and_then(|answer| Ok(rpc::parse_submission(&answer, 1)?)) {
                Ok(()) => return Ok(hash),
                Err(error) => {
                    refused.get_or_insert_with(|| error.context(format!("send a transaction to Node {}", node.name)))
                }
            };
        }
        Err(refused.unwrap_or_else(|| anyhow!("none of your nodes answers for group {group}",)))
    }
}
