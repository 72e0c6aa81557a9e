//! From a Git repository, by Argo CD with the Applications of `deploy/gitops/argocd`.

use althing_e2e::operator::Watchdog;
use anyhow::{Context, ensure};
use serde_json::Value;

use super::git::{CONSORTIUM, FREE, LIVE, NODES, PAUSE, edited, is_gone, with_field, without};
use crate::argocd::ArgoCd;
use crate::repository::Repository;
use crate::site::{SAMPLE, Site};
use crate::snapshot;

/// The example's Applications besides that of the sample.
const DEFINITIONS: &str = "althing-crds";
const POLICIES: &str = "althing-policies";
const OPERATOR: &str = "althing-operator";
/// The files with the sample's Agencies and Groups.
const AGENCIES: &str = "deploy/samples/four-agencies/agencies.yaml";
const GROUPS: &str = "deploy/samples/four-agencies/groups.yaml";
/// The number of the sample's manifests, including its namespace.
const MANIFESTS: usize = 14;

pub(crate) async fn commits_are_applied_despite_a_stopped_node_a_refusal_and_an_open_vote(
    site: &Site,
) -> anyhow::Result<()> {
    site.has_reference().await?;
    let repository = Repository::new().await?;
    let argocd = ArgoCd::start(site, &repository).await?;
    // In the wrong order, and without the operator.
    for name in [CONSORTIUM, POLICIES, DEFINITIONS] {
        argocd.create(&argocd.example(name)?).await?;
    }
    nothing_is_healthy_without_an_operator(site, &argocd).await?;
    argocd.create(&argocd.example(OPERATOR)?).await?;
    argocd.has_applied(POLICIES).await?;
    argocd.has_health(CONSORTIUM, "Healthy").await?;
    site.is_whole().await?;
    snapshot::of(site).await?.agrees_with_kubectl()?;

    prune_beside_a_stopped_node(site, &argocd, &repository).await?;
    repair_of_a_refused_commit(site, &argocd, &repository).await?;
    change_that_waits_for_a_vote(site, &argocd, &repository).await
}

pub(crate) async fn ledgers_keep_running_when_applications_are_deleted(site: &Site) -> anyhow::Result<()> {
    let repository = Repository::new().await?;
    let argocd = ArgoCd::start(site, &repository).await?;
    // No policy can protect the policies, so their own annotations must.
    argocd.create(&unprotected(argocd.example(POLICIES)?)?).await?;
    for name in [DEFINITIONS, OPERATOR, CONSORTIUM] {
        argocd.create(&argocd.example(name)?).await?;
    }
    let names = [POLICIES, DEFINITIONS, OPERATOR, CONSORTIUM];
    for name in names {
        argocd.has_applied(name).await?;
    }
    site.is_whole().await?;
    let watchdog = Watchdog::start(&site.ledger(1)).await?;
    let traces = site.traces().await?;

    let before = installed(site).await?;
    for name in names {
        argocd.delete_with_cascade(name).await?;
        argocd.is_gone(name).await?;
    }
    let after = installed(site).await?;
    ensure!(after == before, "{before} became {after}");
    site.is_untouched(&traces, "the deletion of the Applications").await?;

    careless_application(site, &argocd).await?;
    site.apply_sample().await?;
    site.is_whole().await?;
    site.traces().await?.are(&traces, FREE)?;
    watchdog.finish(PAUSE).await.map(drop)
}

async fn nothing_is_healthy_without_an_operator(site: &Site, argocd: &ArgoCd<'_>) -> anyhow::Result<()> {
    argocd.has_applied(CONSORTIUM).await?;
    argocd.has_health(CONSORTIUM, "Progressing").await?;
    // Flux compares this field with the object's generation.
    let generations = "--output=jsonpath={.items[*].status.observedGeneration}";
    let generations = site.kubectl(&["get", "althing", generations]).await?;
    ensure!(generations == ["0"; MANIFESTS - 1].join(" "), "{generations}");
    Ok(())
}

async fn prune_beside_a_stopped_node(site: &Site, argocd: &ArgoCd<'_>, repository: &Repository) -> anyhow::Result<()> {
    repository.edit(NODES, |nodes| with_field(&nodes, "node-2", "suspend: true"))?;
    repository.commit("Stop a node").await?;
    sync(argocd).await?;
    argocd.has_health(CONSORTIUM, "Suspended").await?;
    repository.edit(NODES, |nodes| without(&nodes, FREE))?;
    repository.commit("Remove the free node").await?;
    sync(argocd).await?;
    is_gone(site, FREE).await?;

    repository.revert(2).await?;
    sync(argocd).await?;
    site.is_whole().await
}

/// The commit that brings back a live Node is applied while Argo CD still retries the one that removed it.
async fn repair_of_a_refused_commit(site: &Site, argocd: &ArgoCd<'_>, repository: &Repository) -> anyhow::Result<()> {
    let before = site.traces().await?;
    repository.edit(NODES, |nodes| without(&nodes, LIVE))?;
    repository.commit("Remove a node that its group needs").await?;
    argocd.refresh(CONSORTIUM).await?;
    let is_refused = |status: &Value| says(&status["operationState"]["message"], "takes part in group-2");
    argocd.until(CONSORTIUM, "report the refusal", is_refused).await?;

    repository.revert(1).await?;
    let revocation = "tokens: {revoked: [subject/stolen]}";
    repository.edit(AGENCIES, |agencies| with_field(&agencies, "agency-a", revocation))?;
    repository.commit("Revoke a token").await?;
    sync(argocd).await?;
    let revoked = "--output=jsonpath={.spec.tokens.revoked[0]}";
    let revoked = site.kubectl(&["get", "agency", "agency-a", revoked]).await?;
    ensure!(revoked == "subject/stolen", "revoked: {revoked}");
    site.is_untouched(&before, "a commit that was refused").await
}

/// A Group whose change lacks a vote is healthy and says so, and later commits are applied.
async fn change_that_waits_for_a_vote(site: &Site, argocd: &ArgoCd<'_>, repository: &Repository) -> anyhow::Result<()> {
    let set_approval = |from: &str, to: &str| {
        repository.edit(AGENCIES, |agencies| {
            edited(&agencies, "agency-b", |agency| agency.replace(from, to))
        })
    };
    set_approval("approval: Manifest", "approval: Manual")?;
    repository.commit("A person votes for agency-b").await?;
    sync(argocd).await?;
    site.is_ready().await?;

    let change = "agreed: {systemConfig: [{key: tx_count_limit, value: '900', change: 1}]}";
    repository.edit(GROUPS, |groups| with_field(&groups, "group-1", change))?;
    repository.commit("Propose smaller blocks").await?;
    sync(argocd).await?;
    let has_one_vote = "--for=jsonpath={.status.changes[0].votes}=1";
    site.kubectl(&["wait", "ledgergroup/group-1", has_one_vote, "--timeout=170s"])
        .await?;
    // Argo CD does not react to a new message while the health stays the same.
    argocd.refresh(CONSORTIUM).await?;
    let waits = |status: &Value| {
        let mut resources = status["resources"].as_array().into_iter().flatten();
        status["health"]["status"] == "Healthy"
            && resources.any(|resource| says(&resource["health"]["message"], "somebody at agency-b must approve"))
    };
    argocd.until(CONSORTIUM, "report the missing vote", waits).await?;

    set_approval("approval: Manual", "approval: Manifest")?;
    repository.commit("The operator votes for agency-b").await?;
    sync(argocd).await?;
    site.is_whole().await?;
    argocd.has_health(CONSORTIUM, "Healthy").await
}

/// An Application that departs from the example: it has the Consortium's name, is tracked by label, and may delete its objects.
/// It claims none of the operator's objects, and its deletion removes only the free node.
async fn careless_application(site: &Site, argocd: &ArgoCd<'_>) -> anyhow::Result<()> {
    argocd.track_by_label().await?;
    let mut application = unprotected(argocd.example(CONSORTIUM)?)?;
    application["metadata"]["name"] = SAMPLE.into();
    argocd.create(&application).await?;
    let status = argocd.has_applied(SAMPLE).await?;
    let resources = &status["resources"];
    ensure!(resources.as_array().map(Vec::len) == Some(MANIFESTS), "{resources}");
    let tracked = format!("--selector=app.kubernetes.io/instance={SAMPLE}");
    let before = site.kubectl(&["get", "althing", &tracked, "--output=name"]).await?;
    ensure!(before.lines().count() == MANIFESTS - 1, "tracked by label: {before}");

    argocd.delete_with_cascade(SAMPLE).await?;
    let is_refused = |status: &Value| says(&status["conditions"], "ValidatingAdmissionPolicy");
    argocd.until(SAMPLE, "report the refusal", is_refused).await?;
    is_gone(site, FREE).await?;
    argocd.abandon_cascade(SAMPLE).await?;
    argocd.is_gone(SAMPLE).await?;
    let after = site.kubectl(&["get", "althing", "--output=name"]).await?;
    let expected = before.lines().filter(|name| !name.ends_with(FREE));
    ensure!(after.lines().eq(expected), "{before} became {after}");
    Ok(())
}

/// Tells Argo CD of the last commit, and waits until the sample's Application has applied it.
async fn sync(argocd: &ArgoCd<'_>) -> anyhow::Result<()> {
    argocd.refresh(CONSORTIUM).await?;
    argocd.has_applied(CONSORTIUM).await.map(drop)
}

/// Returns an Application without the option `Delete=false`.
fn unprotected(mut application: Value) -> anyhow::Result<Value> {
    let options = application["spec"]["syncPolicy"]["syncOptions"].as_array_mut();
    options
        .context("sync options")?
        .retain(|option| option != "Delete=false");
    Ok(application)
}

/// Lists the definitions, policies, operators and manifests of the cluster.
async fn installed(site: &Site) -> anyhow::Result<String> {
    let kinds = "crd,validatingadmissionpolicies,validatingadmissionpolicybindings,deployments,althing";
    site.kubectl(&["get", kinds, "--all-namespaces", "--output=name"]).await
}

fn says(value: &Value, words: &str) -> bool {
    value.to_string().contains(words)
}
