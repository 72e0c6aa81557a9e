//! Runs a backup pod with the user's rights. The pod has the namespace's access to the backup target, so the user's
//! machine needs none.

use std::time::{Duration, Instant};

use althing_cli::terminal::output;
use althing_operator::backup_pod::{NO_CLAIM, PodOutcome, leave_ids_to_platform, outcome};
use althing_types::key_backup::BYTES_MAX;
use anyhow::{Context, anyhow, bail, ensure};
use k8s_openapi::api::core::v1::{Event, Pod};
use kube::api::{DeleteParams, ListParams, LogParams, PostParams};
use kube::{Api, Client, ResourceExt};

use crate::snapshot::describe_api_error;
use althing_cli::wait::Wait;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long the operator may take to create the pod's ServiceAccount in a new namespace.
const ACCOUNT_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a pod's obstacles are not shown. The scheduler reports one for every pod whose volume is still being made.
const USUAL_START: Duration = Duration::from_secs(15);
/// How long a pod may stay `Pending`. Its own deadline does not run until it has been scheduled.
const START_TIMEOUT: Duration = Duration::from_mins(10);
/// How long the API server may fail to answer while the pod runs.
const OUTAGE_MAX: Duration = Duration::from_mins(1);
/// The maximum number of bytes that are read of a log. The largest key backup fits in base64.
const LOG_BYTES_MAX: usize = 2 * BYTES_MAX;

/// The output of a pod that has succeeded.
pub(super) struct Finished {
    /// The termination message, which is JSON.
    pub result: String,
    /// The text that the container has printed.
    pub log: String,
}

/// Creates the pod, waits until it has ended, and deletes it. Progress goes to standard error.
pub(super) async fn run(client: &Client, namespace: &str, pod: Pod) -> anyhow::Result<Finished> {
    let pod = Box::pin(Created::new(client, namespace, pod)).await?;
    let finished = async {
        let result = Box::pin(pod.wait()).await?;
        let log = pod.log(None).await?;
        anyhow::Ok(Finished { result, log })
    };
    let finished = finished.await;
    pod.delete().await;
    finished.with_context(|| format!("pod {}", pod.name))
}

/// Creates the pod, and returns its name.
async fn create(api: &Api<Pod>, pod: &mut Pod) -> anyhow::Result<String> {
    let mut retry = Wait::new(ACCOUNT_TIMEOUT);
    loop {
        let refusal = match api.create(&PostParams::default(), pod).await {
            Ok(created) => return Ok(created.name_any()),
            Err(error) => describe_api_error(&error),
        };
        // The plugin cannot read the operator's settings, so only this refusal shows that OpenShift assigns user IDs.
        if refusal.contains("security context constraint") {
            leave_ids_to_platform(pod);
        } else {
            ensure!(refusal.contains("looking up service account"), "{refusal}");
        }
        retry.pause(refusal).await?;
    }
}

/// A backup pod that exists until [`Created::delete`] is called.
pub(super) struct Created {
    pub api: Api<Pod>,
    events: Api<Event>,
    pub name: String,
    container: Option<String>,
}

impl Created {
    /// Creates the pod. Its name gets a random suffix, so that a pod left by an interrupted command is never mistaken for it.
    pub(super) async fn new(client: &Client, namespace: &str, mut pod: Pod) -> anyhow::Result<Self> {
        let api = Api::<Pod>::namespaced(client.clone(), namespace);
        pod.metadata.generate_name = pod.metadata.name.take().map(|name| format!("{name}-"));
        let name = Box::pin(create(&api, &mut pod)).await;
        let name = name.with_context(|| format!("create a backup pod in {namespace}"))?;
        output::line_to_stderr(&format!("waiting for pod {name}"));
        Ok(Self {
            api,
            events: Api::namespaced(client.clone(), namespace),
            name,
            container: pod.spec.and_then(|spec| Some(spec.containers.first()?.name.clone())),
        })
    }

    /// Waits until the pod has succeeded, and returns its termination message. Says what keeps the pod from starting.
    pub(super) async fn wait(&self) -> anyhow::Result<String> {
        let name = &self.name;
        let created = Instant::now();
        let mut answered = created;
        let mut shown = None;
        loop {
            tokio::time::sleep(POLL_INTERVAL).await;
            let pod = match self.api.get_opt(name).await {
                Ok(pod) => pod.context("it was deleted before it had finished; run the command again")?,
                Err(_) if answered.elapsed() < OUTAGE_MAX => continue,
                Err(error) => bail!("read its status: {}", describe_api_error(&error)),
            };
            answered = Instant::now();
            let obstacle = match outcome(&pod) {
                PodOutcome::Succeeded(result) => return Ok(result),
                PodOutcome::Failed(message) => bail!("{}", message.trim()),
                PodOutcome::Running { obstacle } => obstacle.filter(|_| created.elapsed() >= USUAL_START),
            };
            if obstacle != shown
                && let Some(text) = obstacle.as_ref()
            {
                let refusal = if text == NO_CLAIM {
                    self.claim_refusal().await
                } else {
                    None
                };
                let text = refusal.as_ref().unwrap_or(text);
                output::line_to_stderr(&format!("pod {name} is waiting: {text}"));
            }
            shown = obstacle;
            let is_pending = pod.status.and_then(|it| it.phase).is_none_or(|it| it == "Pending");
            ensure!(
                !is_pending || created.elapsed() < START_TIMEOUT,
                "it has not started within {START_TIMEOUT:?}; kubectl get events shows the cause"
            );
        }
    }

    /// Returns why the claim of the pod's scratch volume was refused, such as by which quota, if the user may read events.
    async fn claim_refusal(&self) -> Option<String> {
        let selector = format!("involvedObject.name={},reason=FailedBinding", self.name);
        let events = self.events.list(&ListParams::default().fields(&selector)).await;
        events.ok()?.items.pop()?.message
    }

    /// Reads what the container has printed, or only the `last_lines` of that.
    pub(super) async fn log(&self, last_lines: Option<i64>) -> anyhow::Result<String> {
        let wanted = LogParams {
            container: self.container.clone(),
            limit_bytes: Some(LOG_BYTES_MAX.try_into()?),
            tail_lines: last_lines,
            ..LogParams::default()
        };
        let log = self.api.logs(&self.name, &wanted).await;
        log.map_err(|error| anyhow!("read its log: {}", describe_api_error(&error)))
    }

    /// Deletes the pod, or warns that it could not.
    pub(super) async fn delete(&self) {
        if let Err(error) = self.api.delete(&self.name, &DeleteParams::default()).await {
            let cause = describe_api_error(&error);
            output::warning(format!("pod {} was not deleted: {cause}", self.name));
        }
    }
}
