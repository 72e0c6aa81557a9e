//! Argo CD's application controller, repository server and Redis, as processes of this machine. They run in the network namespace
//! of the cluster, because the controller's metrics port listens on all addresses.

use althing_e2e::cluster::{Case, api, documents};
use althing_e2e::{cache, repository};
use anyhow::{Context, ensure};
use kube::api::{DeleteParams, DynamicObject, Patch, PatchParams};
use kube::core::GroupVersionKind;
use kube::{Api, ResourceExt};
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::process::Child;

use crate::controller;
use crate::repository::Repository;
use crate::site::{CONVERGENCE, Site};

/// Argo CD's own namespace, as in the examples.
const NAMESPACE: &str = "argocd";
const GROUP: &str = "argoproj.io";
const VERSION: &str = "v1alpha1";
const APPLICATIONS: &str = "deploy/gitops/argocd/applications.yaml";
const HEALTH_CHECKS: &str = "deploy/gitops/argocd/health";
/// The annotation that requests a comparison with the repository. Argo CD removes it afterwards.
const REFRESH: &str = "argocd.argoproj.io/refresh";
/// The name and the command line of each process. The program `argocd` is the component that `ARGOCD_BINARY_NAME` names.
const PROCESSES: [(&str, &str); 3] = [
    ("redis", "redis-server --bind 127.0.0.1"),
    (
        "argocd-repo-server",
        "argocd --redis=127.0.0.1:6379 --address=127.0.0.1 --metrics-address=127.0.0.1 --disable-tls",
    ),
    (
        "argocd-application-controller",
        "argocd --redis=127.0.0.1:6379 --repo-server=127.0.0.1:8081 --repo-server-plaintext --namespace=argocd --persist-resource-health",
    ),
];

/// A running Argo CD that reads one repository.
#[derive(Debug)]
pub(crate) struct ArgoCd<'a> {
    /// The site's case, in Argo CD's namespace.
    case: Case,
    repository: &'a Repository,
    applications: Api<DynamicObject>,
    /// They end with this value.
    _processes: Vec<Child>,
    _folder: TempDir,
}

impl<'a> ArgoCd<'a> {
    /// Starts Argo CD on the site's cluster, with the example's health checks and without any Application.
    pub(crate) async fn start(site: &Site, repository: &'a Repository) -> anyhow::Result<Self> {
        let target = site.case().target();
        let cluster = target.cluster().filter(|_| target.is_own());
        let cluster = cluster.context("this case needs a cluster of its own: unset ALTHING_E2E_KUBECONFIG")?;
        let case = site.case().within(NAMESPACE);
        configure(site, &case).await?;

        let folder = tempfile::tempdir()?;
        let usual_path = std::env::var("PATH").unwrap_or_default();
        let path = format!("{}:{usual_path}", cache()?.join("argocd/bin").display());
        let mut processes = vec![];
        for (name, command_line) in PROCESSES {
            let process = controller::command(site, folder.path(), name)?
                .args(["nsenter", &format!("--net=/run/netns/{}", cluster.name())])
                .args(command_line.split(' '))
                .current_dir(folder.path())
                .env("PATH", &path)
                .env("HOME", folder.path())
                .env("ARGOCD_BINARY_NAME", name)
                .env("ARGOCD_ASK_PASS_SOCK", folder.path().join("ask-pass"))
                // The kubeconfig stands for the destination https://kubernetes.default.svc.
                .env("ARGOCD_FAKE_IN_CLUSTER", "true")
                .env("ARGOCD_GPG_ENABLED", "false")
                .spawn();
            processes.push(process.with_context(|| format!("start {name}"))?);
        }
        let kind = GroupVersionKind::gvk(GROUP, VERSION, "Application");
        Ok(Self {
            applications: api(&case.client(), NAMESPACE, &kind).await?,
            case,
            repository,
            _processes: processes,
            _folder: folder,
        })
    }

    /// Returns one of the example's Applications, pointed at the repository and at the images that are on the machine.
    pub(crate) fn example(&self, name: &str) -> anyhow::Result<Value> {
        let text = std::fs::read_to_string(repository().join(APPLICATIONS)).context(APPLICATIONS)?;
        let mut examples = documents(&text)?.into_iter();
        let example = examples.find(|example| example.metadata.name.as_deref() == Some(name));
        let example = example.with_context(|| format!("{APPLICATIONS} has no Application {name}"))?;
        let mut application = serde_json::to_value(example)?;
        let source = application["spec"]["source"].as_object_mut().context("a source")?;
        source.insert("repoURL".to_owned(), json!(self.repository.url()));
        source.remove("kustomize");
        Ok(application)
    }

    /// Creates an Application.
    pub(crate) async fn create(&self, application: &Value) -> anyhow::Result<()> {
        self.case.apply(&application.to_string()).await.map(drop)
    }

    /// Makes Argo CD recognise its objects by the label `app.kubernetes.io/instance`, as it did by default before version 3.
    pub(crate) async fn track_by_label(&self) -> anyhow::Result<()> {
        let setting = json!({"data": {"application.resourceTrackingMethod": "label"}});
        self.case.patch("configmap/argocd-cm", &setting).await
    }

    /// Tells Argo CD to compare an Application with the repository now, as a webhook does, and waits until it has.
    pub(crate) async fn refresh(&self, name: &str) -> anyhow::Result<()> {
        let request = json!({"annotations": {REFRESH: "normal"}});
        self.change_metadata(name, request).await?;
        // A further request would be lost while the annotation is still there.
        let what = format!("the Application {name} to be refreshed");
        self.case
            .eventually(&what, CONVERGENCE, || async {
                let application = self.applications.get(name).await?;
                ensure!(
                    !application.annotations().contains_key(REFRESH),
                    "{}",
                    application.data["status"]
                );
                Ok(())
            })
            .await
    }

    /// Waits until an Application has applied the last commit, and returns its status.
    pub(crate) async fn has_applied(&self, name: &str) -> anyhow::Result<Value> {
        let commit = self.repository.head().await?;
        self.until(name, &format!("apply {commit}"), |status| {
            status["sync"]["revision"] == commit.as_str()
                && status["sync"]["status"] == "Synced"
                && status["operationState"]["phase"] == "Succeeded"
        })
        .await
    }

    /// Waits until an Application has this health, which Argo CD computes from that of its objects.
    pub(crate) async fn has_health(&self, name: &str, health: &str) -> anyhow::Result<()> {
        let what = format!("be {health}");
        let found = self.until(name, &what, |status| status["health"]["status"] == health);
        found.await.map(drop)
    }

    /// Waits until the status of an Application meets a condition, and returns that status.
    pub(crate) async fn until(&self, name: &str, what: &str, holds: impl Fn(&Value) -> bool) -> anyhow::Result<Value> {
        let what = format!("the Application {name} to {what}");
        self.case
            .eventually(&what, CONVERGENCE, || async {
                let status = self.applications.get(name).await?.data["status"].take();
                ensure!(holds(&status), "{status}");
                Ok(status)
            })
            .await
    }

    /// Begins to delete an Application together with its objects, as `argocd app delete` does by default.
    pub(crate) async fn delete_with_cascade(&self, name: &str) -> anyhow::Result<()> {
        let finalizers = json!({"finalizers": ["resources-finalizer.argocd.argoproj.io"]});
        self.change_metadata(name, finalizers).await?;
        self.applications.delete(name, &DeleteParams::default()).await?;
        Ok(())
    }

    /// Lets an Application that is being deleted go without its remaining objects.
    pub(crate) async fn abandon_cascade(&self, name: &str) -> anyhow::Result<()> {
        self.change_metadata(name, json!({"finalizers": null})).await
    }

    /// Waits until an Application no longer exists.
    pub(crate) async fn is_gone(&self, name: &str) -> anyhow::Result<()> {
        let what = format!("the Application {name} to be gone");
        self.case
            .eventually(&what, CONVERGENCE, || async {
                let found = self.applications.get_opt(name).await?;
                let status = found.map(|mut application| application.data["status"].take());
                ensure!(status.is_none(), "{status:?}");
                Ok(())
            })
            .await
    }

    async fn change_metadata(&self, name: &str, metadata: Value) -> anyhow::Result<()> {
        let patch = Patch::Merge(json!({"metadata": metadata}));
        let patched = self.applications.patch(name, &PatchParams::default(), &patch).await;
        patched.map(drop).with_context(|| format!("change {name}"))
    }
}

/// Creates the objects that an installation of Argo CD has, and adds the example's health checks.
async fn configure(site: &Site, case: &Case) -> anyhow::Result<()> {
    site.kubectl(&["create", "namespace", NAMESPACE]).await?;
    let kinds = [("Application", "applications"), ("AppProject", "appprojects")];
    let definitions = kinds.map(|(kind, plural)| controller::definition(GROUP, VERSION, kind, plural));
    controller::define(site, &definitions).await?;
    let secret = json!({
        "apiVersion": "v1", "kind": "Secret",
        "metadata": {"name": "argocd-secret", "labels": {"app.kubernetes.io/part-of": "argocd"}},
        "stringData": {"server.secretkey": "unused"},
    });
    let project = json!({
        "apiVersion": format!("{GROUP}/{VERSION}"), "kind": "AppProject", "metadata": {"name": "default"},
        "spec": {
            "sourceRepos": ["*"],
            "destinations": [{"server": "*", "namespace": "*"}],
            "clusterResourceWhitelist": [{"group": "*", "kind": "*"}],
        },
    });
    case.apply(&format!("{secret}\n---\n{project}")).await?;
    site.plain_kubectl(&["apply", "--server-side", "-k", HEALTH_CHECKS])
        .await
}
