//! Looks at a namespace through a backend, reads its chains and submits its transactions.

use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use althing_operator::governance::{Act, ChainView, rpc, sign_acts};
use althing_types::{B256, GroupId};
use anyhow::{Context, anyhow};
use futures::future::{join_all, try_join_all};
use serde_json::Value;

use super::model::{ChainRole, MemberHealth, NamespaceStatus, Verdict};
use super::observation::{Gap, NodeHealth, Observation};
use crate::backend::{Access, Backend};
use crate::describe_error;
use crate::doctor::{self, Finding, Symptom};

/// Findings are kept so long while no state changes: the checks write to disks and read logs.
const DIAGNOSIS_AGE_MAX: Duration = Duration::from_secs(10);

/// A namespace, to look at repeatedly. All its futures are `Send`.
pub struct StatusClient {
    backend: Arc<dyn Backend>,
    diagnosis: Mutex<Option<Diagnosis>>,
}

struct Diagnosis {
    at: Instant,
    of: States,
    findings: Vec<Finding>,
}

/// The parts of a status whose change calls for a new diagnosis.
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
    pub fn new(backend: Arc<dyn Backend>) -> Self {
        Self {
            backend,
            diagnosis: Mutex::default(),
        }
    }

    /// For requests to a named node, and for ABI files.
    pub fn backend(&self) -> &dyn Backend {
        &*self.backend
    }

    /// The status with its findings. Nodes that do not answer are part of it; an error means that the namespace itself cannot be read.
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
                // A status has these as verdicts.
                findings.retain(|finding| finding.symptom != Symptom::NoSpareSealer);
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

    /// The status without findings.
    pub async fn fetch(&self) -> anyhow::Result<NamespaceStatus> {
        Ok(NamespaceStatus::of(&self.observe().await?))
    }

    /// Fetches the statuses of several namespaces concurrently.
    pub async fn fetch_all(clients: &[Self]) -> anyhow::Result<Vec<NamespaceStatus>> {
        try_join_all(clients.iter().map(Self::fetch)).await
    }

    /// Observes the namespace, and adds each group's governance state.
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

    /// The governance state from the first node that gives it; `None` if no node runs the group.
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
        let patience = self.backend.patience();
        let answer = tokio::time::timeout(patience, attempts).await;
        answer.map_err(|_| anyhow!("no answer within {} s", patience.as_secs()))?
    }

    /// Posts a request or batch to the member of a group that the status names as its source, and returns the whole response.
    /// Ethereum's methods and FISCO's are both answered. The caution of [`Backend::post`] applies.
    pub async fn read(&self, status: &NamespaceStatus, group: GroupId, request: &Value) -> anyhow::Result<Value> {
        let source = status.group(group).and_then(|found| found.source.as_ref());
        let node = source.with_context(|| format!("no member of group {group} in {} answers", status.namespace))?;
        let answer = self
            .backend
            .post(node, &format!("/group/{group}"), request, Access::Public)
            .await;
        answer.with_context(|| format!("ask Node {node}"))
    }

    /// Signs with the agency's governance key, and gives the transaction to the first member that takes it. Returns its hash without
    /// waiting for a block.
    pub async fn submit(&self, status: &NamespaceStatus, act: &Act) -> anyhow::Result<B256> {
        let key = self.backend.governance_key(&act.agency).await?;
        let signed = sign_acts(std::slice::from_ref(act), &key).with_context(|| format!("sign as {}", act.agency))?;
        drop(key);
        let hash = signed.first().context("nothing was signed")?.hash;
        let group = act.chain.group;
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
        Err(refused.unwrap_or_else(|| anyhow!("no node of {} answers for group {group}", status.namespace)))
    }
}
