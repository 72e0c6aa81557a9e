//! Nodes are asked in rounds, apart from reconciliation, so that one that does not answer holds nobody up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use althing_governance::logs::Removals;
use althing_operator::governance::{ChainView, best_source};
use althing_operator::group_id;
use althing_operator::manifest::NamespaceManifests;
use althing_operator::name::{AgencyName, GroupName, Namespace, NodeName};
use althing_operator::plan::Identity;
use althing_operator::plan::report::NodeReport;
use althing_operator::status::{ConditionType, ObjectRef, ObjectStatus};
use futures::stream::FuturesUnordered;
use futures::{StreamExt, stream};
use jiff::SignedDuration;
use rustls::ClientConfig;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::Context;
use super::look::Picture;
use crate::ask::{AskError, Door, Heard, Pace, ask, ask_chain, ask_removals};
use crate::lower::PodProcess;
use crate::observe::gather;
use crate::placement::ports;
use crate::secrets::{Contents, key_places};
use crate::world::{Item, Kind, Shelf};
use crate::{json, names};

/// The pause between two rounds.
const BETWEEN: Duration = Duration::from_millis(200);
/// In the first of so many rounds, all namespaces are asked.
const ROUNDS: u32 = 25;
/// The namespaces of one round are spread over this time, so that their connections are not all open at once.
const SPREAD: Duration = Duration::from_secs(1);
/// How long a pod counts as starting. A node that takes longer waits for peers or fetches blocks.
const STARTING: SignedDuration = SignedDuration::from_secs(15);
/// How long the nodes of one namespace may take together.
const PATIENCE: Duration = Duration::from_secs(15);
/// Nodes of one namespace asked at the same time.
const NODES: usize = 32;
/// Bytes of memory for the answers of one namespace, divided among its own nodes.
const ANSWERS_BYTES: usize = 24 << 20;

/// Asks until `stop`: at most every 200 ms, every second or every five, by each namespace's [`Pace`].
pub async fn ask_in_rounds(context: Arc<Context>, stop: CancellationToken) {
    let due = |round: u32| {
        let mut namespaces = context.world.namespaces();
        namespaces.retain(|namespace| match context.reports.pace(namespace) {
            Pace::Starting => true,
            Pace::Waiting => round.is_multiple_of(5),
            Pace::AtRest => round == 0,
        });
        namespaces
    };
    let rounds = schedule(due, |namespace| ask_and_push(Arc::clone(&context), namespace));
    stop.run_until_cancelled(rounds).await;
}

/// Starts the questions of each namespace that is due, unless its last ones are still open. No namespace waits for another.
async fn schedule<F: Future<Output = ()>>(due: impl Fn(u32) -> Vec<String>, ask: impl Fn(String) -> F) {
    let mut ticks = tokio::time::interval(BETWEEN);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let (mut open, mut answers) = (BTreeSet::<String>::new(), FuturesUnordered::new());
    let mut round = 0;
    loop {
        tokio::select! {
            _ = ticks.tick() => {
                let mut namespaces = due(round);
                namespaces.retain(|namespace| open.insert(namespace.clone()));
                let step = SPREAD.div_f64(namespaces.len().max(1) as f64);
                for (place, namespace) in (0..).zip(namespaces) {
                    let asked = ask(namespace.clone());
                    answers.push(async move {
                        tokio::time::sleep(step * place).await;
                        asked.await;
                        namespace
                    });
                }
                round = (round + 1) % ROUNDS;
            }
            Some(namespace) = answers.next() => drop(open.remove(&namespace)),
        }
    }
}

/// The pace for a namespace as it is now.
pub(super) fn pace(picture: &Picture) -> Pace {
    let (observed, plan) = (&picture.sight.observed, &picture.plan);
    let pod = |node: &NodeName| match &picture.shelf.get(&(Kind::Pod, names::pod(node)))?.item {
        Item::Pod(pod) if pod.is_running => Some(pod),
        _ => None,
    };
    let is_starting = |status: &ObjectStatus| {
        let ObjectRef::Node(node) = &status.object else {
            return false;
        };
        let started = pod(node).and_then(|pod| pod.started);
        !status.is(ConditionType::InSync) && started.is_some_and(|at| picture.now.duration_since(at) < STARTING)
    };
    let has_new_pods = !observed.unconfirmed.is_subset(&observed.unresponsive);
    if plan.statuses.iter().any(is_starting) {
        Pace::Starting
    } else if picture.is_unasked || has_new_pods || !plan.acts.is_empty() || !plan.leases.is_empty() {
        Pace::Waiting
    } else {
        Pace::AtRest
    }
}

async fn ask_and_push(context: Arc<Context>, namespace: String) {
    // A task of its own, so that long answers delay no other namespace.
    let asked = tokio::spawn(async move {
        if ask_now(&context, &namespace).await {
            context.queue.push(&namespace);
        }
    });
    let _ = asked.await;
}

/// Asks every running node of a namespace; true when the answers are news.
pub(super) async fn ask_now(context: &Context, namespace: &str) -> bool {
    let Ok(name) = Namespace::new(namespace) else {
        return false;
    };
    let shelf = context.world.shelf(namespace);
    if context.world.budget.refusal(&shelf).is_some() || context.ceded.lock().contains_key(namespace) {
        context.reports.forget(namespace);
        return false;
    }
    let manifests = gather(name, &shelf).manifests;
    let doors = doors(&manifests, &shelf);
    let answers = tokio::time::timeout(PATIENCE, answers(context, &manifests, &shelf, &doors)).await;
    // A round that fails leaves no older answer standing.
    let mut heard = answers.ok().flatten().unwrap_or_else(|| {
        debug!(%namespace, "its nodes could not be asked");
        Heard {
            unanswered: doors.keys().cloned().collect(),
            ..Heard::default()
        }
    });
    heard.unanswered.extend(unasked(&manifests, &shelf));
    context.reports.set(namespace, heard)
}

/// The answers behind these doors; none when the Secrets with the credentials cannot be read.
async fn answers(context: &Context, manifests: &NamespaceManifests, shelf: &Shelf, doors: &Doors) -> Option<Heard> {
    if doors.is_empty() {
        return Some(Heard::default());
    }
    let (namespace, places) = (manifests.namespace.as_str(), key_places(manifests));
    let contents = context.secrets.read(&context.writer, namespace, shelf, &places).await;
    let contents = contents.inspect_err(|error| debug!(%namespace, "{error}")).ok()?;
    let asking = Asking {
        context,
        namespace,
        contents: &contents,
        doors,
    };
    let (reports, unanswered) = asking.reports().await;
    let chains = asking.chains(manifests, &reports).await;
    let pod = |node: &NodeName| Some((node.clone(), shelf.get(&(Kind::Pod, names::pod(node)))?.uid.clone()));
    Some(Heard {
        pods: reports.keys().filter_map(pod).collect(),
        removals: asking.removals(manifests, &reports).await,
        reports,
        chains,
        unanswered,
        ..Heard::default()
    })
}

/// Where an own node that runs is reached.
pub(super) struct Doorway {
    agency: AgencyName,
    /// The identity that it shows there.
    listener: Identity,
    door: Door,
}

/// Where the own nodes that run are reached.
pub(super) type Doors = BTreeMap<NodeName, Doorway>;

/// The own nodes that run and that nobody can ask, because their agency's manifest is gone: nothing is known of them.
fn unasked(manifests: &NamespaceManifests, shelf: &Shelf) -> BTreeSet<NodeName> {
    let runs = |node: &NodeName| {
        let pod = shelf.get(&(Kind::Pod, names::pod(node)));
        pod.is_some_and(|pod| matches!(&pod.item, Item::Pod(pod) if pod.is_running))
    };
    let own = manifests.nodes.iter().filter(|(_, it)| it.spec.external.is_none());
    let orphans = own.filter(|(_, it)| !manifests.agencies.contains_key(it.spec.agency.as_str()));
    orphans.map(|(node, _)| node.clone()).filter(runs).collect()
}

/// Where the own nodes of a namespace are reached now.
pub(super) fn doors(manifests: &NamespaceManifests, shelf: &Shelf) -> Doors {
    let namespace = &manifests.namespace;
    let own = manifests
        .nodes
        .iter()
        .filter(|(_, object)| object.spec.external.is_none());
    let share = (ANSWERS_BYTES / own.clone().count().max(1)).min(json::COST_MAX);
    let own = own.filter_map(|(node, object)| {
        let Item::Pod(pod) = &shelf.get(&(Kind::Pod, names::pod(node)))?.item else {
            return None;
        };
        let address = pod.address.filter(|_| pod.is_running)?;
        let running = pod.process.as_deref().and_then(|text| PodProcess::read(text).ok());
        let agency = manifests.agencies.get_key_value(object.spec.agency.as_str())?.0;
        let door = Door {
            host: format!("{}.{namespace}.svc", names::node(node)),
            address,
            share,
            // The port that it was started with; the manifest may have another one by now.
            port: running.map_or_else(|| ports(object), |process| process.ports).rpc,
        };
        let doorway = Doorway {
            agency: agency.clone(),
            listener: manifests.rpc_identity(node),
            door,
        };
        Some((node.clone(), doorway))
    });
    own.collect()
}

/// The context for querying the nodes of a namespace.
#[derive(Clone, Copy)]
pub(super) struct Asking<'a> {
    pub(super) context: &'a Context,
    pub(super) namespace: &'a str,
    pub(super) contents: &'a Contents,
    pub(super) doors: &'a Doors,
}

impl<'a> Asking<'a> {
    /// The nodes' reports, and the nodes without one: they do not answer, or the credentials to ask them are missing.
    async fn reports(self) -> (BTreeMap<NodeName, NodeReport>, BTreeSet<NodeName>) {
        let asked = self.doors.keys().map(|node| async move {
            let answer = match self.entrance(node).await {
                Ok((tls, door)) => ask(tls, door).await,
                Err(error) => Err(error),
            };
            Some((node.clone(), self.heard(node, answer)))
        });
        let answers: BTreeMap<_, _> = side_by_side(asked).await;
        let is_silent = |(node, answer): (&NodeName, &Option<NodeReport>)| answer.is_none().then(|| node.clone());
        let silent = answers.iter().filter_map(is_silent).collect();
        let reports = answers.into_iter().filter_map(|(node, answer)| Some((node, answer?)));
        (reports.collect(), silent)
    }

    /// Reads the state of each chain from one of its nodes.
    async fn chains(
        self,
        manifests: &NamespaceManifests,
        reports: &BTreeMap<NodeName, NodeReport>,
    ) -> BTreeMap<GroupName, ChainView> {
        let tellers = manifests.groups.iter().filter_map(|(name, object)| {
            let id = group_id(object)?;
            Some((name, id, best_source(reports, id)?))
        });
        let asked = tellers.map(|(name, id, node)| async move {
            let answer = match self.entrance(node).await {
                Ok((tls, door)) => ask_chain(tls, door, id).await,
                Err(error) => Err(error),
            };
            self.heard(node, answer).map(|chain| (name.clone(), chain))
        });
        side_by_side(asked).await
    }

    /// A removed node keeps its ledger open until it restarts, and its last blocks hold the votes.
    async fn removals(
        self,
        manifests: &NamespaceManifests,
        reports: &BTreeMap<NodeName, NodeReport>,
    ) -> BTreeMap<GroupName, Removals> {
        let asked = manifests.groups.iter().map(|(name, object)| async move {
            let status = object.status.as_ref().filter(|status| status.voted_out_by.is_empty())?;
            // A ledger without the votes is searched once.
            if !status.voted_out.is_empty()
                && let Some(known) = self.context.reports.of(self.namespace).removals.remove_entry(name)
            {
                return Some(known);
            }
            let id = group_id(object)?;
            let removed = status
                .voted_out
                .iter()
                .filter_map(|node| reports.get_key_value(node.as_str()));
            let (height, node) = removed
                .filter_map(|(node, report)| Some((report.groups.get(&id)?.height, node)))
                .max()?;
            let (tls, door) = self.heard(node, self.entrance(node).await)?;
            Some((
                name.clone(),
                self.heard(node, ask_removals(tls, door, id, height).await)?,
            ))
        });
        side_by_side(asked).await
    }

    /// The door of a node, and the credentials that open it.
    pub(super) async fn entrance(self, node: &NodeName) -> Result<(Arc<ClientConfig>, &'a Door), AskError> {
        let away = || AskError::Answer(format!("Node {node} does not run"));
        let Doorway { agency, listener, door } = self.doors.get(node).ok_or_else(away)?;
        let none = |of: &str| AskError::NoCertificate {
            agency: agency.clone(),
            why: format!("{of} is not there yet"),
        };
        let files = |identity: &Identity| {
            let name = names::certificate_secret(identity)?;
            self.contents.public.get(&name).cloned()
        };
        let admin = files(&Identity::Admin(agency.clone())).ok_or_else(|| none("it"))?;
        let trust = files(listener);
        let trust = trust.and_then(|files| files.get(names::TRUST_FILE).cloned());
        let trust = trust.ok_or_else(|| none("the certificate of its node's listener"))?;
        let (context, namespace) = (self.context, self.namespace);
        let tls = context
            .clients
            .of(&context.writer, namespace, agency, &admin, &trust)
            .await?;
        Ok((tls, door))
    }

    fn heard<T>(self, node: &NodeName, answer: Result<T, AskError>) -> Option<T> {
        answer
            .inspect_err(|error| debug!(namespace = %self.namespace, %node, "no answer: {error}"))
            .ok()
    }
}

/// Runs the queries concurrently and collects the answers of those that succeed.
async fn side_by_side<K: Ord, V>(asked: impl Iterator<Item = impl Future<Output = Option<(K, V)>>>) -> BTreeMap<K, V> {
    stream::iter(asked.collect::<Vec<_>>())
        .buffer_unordered(NODES)
        .filter_map(std::future::ready)
        .collect()
        .await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_namespace_is_asked_again_when_another_never_answers() {
        let (tell, told) = futures::channel::mpsc::unbounded();
        let ask = |namespace: String| {
            let is_silent = namespace == "silent";
            tell.unbounded_send(namespace).unwrap();
            async move {
                if is_silent {
                    std::future::pending::<()>().await;
                }
            }
        };
        let rounds = schedule(|_| vec!["well".to_owned(), "silent".to_owned()], ask);
        tokio::select! {
            _ = tokio::time::timeout(PATIENCE, rounds) => panic!("the silent namespace holds up the other"),
            asked = told.take(4).collect::<Vec<_>>() => assert_eq!(asked, ["well", "silent", "well", "well"]),
        }
    }
}
