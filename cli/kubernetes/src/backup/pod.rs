//! Runs a backup pod with the user's rights. The pod has the namespace's access to the backup target, so the user's
//! machine needs none.

use std::time::{Duration, Instant};

use althing_cli::terminal::output;
use althing_cli::terminal::output::printable_lines;
use althing_operator::backup_pod::{PodOutcome, leave_ids_to_platform, outcome};
use althing_types::key_backup::BYTES_MAX;
use anyhow::{Context, anyhow, bail, ensure};
use k8s_openapi::api::core::v1::Pod;
use kube::api::{DeleteParams, LogParams, PostParams};
use kube::{Api, Client, ResourceExt};

use crate::snapshot::describe_api_error;
use crate::wait::Wait;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How long the operator may take to create the pod's ServiceAccount in a new namespace.
const ACCOUNT_TIMEOUT: Duration = Duration::from_secs(30);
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
///
/// The pod's name gets a random suffix, so that a pod left by an interrupted command is never mistaken for this one.
pub(super) async fn run(client: &Client, namespace: &str, mut pod: Pod) -> anyhow::Result<Finished> {
    let api = Api::<Pod>::namespaced(client.clone(), namespace);
    pod.metadata.generate_name = pod.metadata.name.take().map(|name| format!("{name}-"));
    let name = Box::pin(create(&api, &mut pod)).await;
    let name = name.with_context(|| format!("create a backup pod in {namespace}"))?;
    output::line_to_stderr(&format!("waiting for pod {name}"));
    let container = pod.spec.and_then(|spec| Some(spec.containers.first()?.name.clone()));
    let finished = Box::pin(wait(&api, &name, container)).await;
    if let Err(error) = api.delete(&name, &DeleteParams::default()).await {
        let cause = describe_api_error(&error);
        output::warning(format!("pod {name} was not deleted: {cause}"));
    }
    finished.with_context(|| format!("pod {name}"))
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

async fn wait(api: &Api<Pod>, name: &str, container: Option<String>) -> anyhow::Result<Finished> {
    let created = Instant::now();
    let mut answered = created;
    let mut shown = None;
    let result = loop {
        tokio::time::sleep(POLL_INTERVAL).await;
        let pod = match api.get_opt(name).await {
            Ok(pod) => pod.context("it was deleted before it had finished; run the command again")?,
            Err(_) if answered.elapsed() < OUTAGE_MAX => continue,
            Err(error) => bail!("read its status: {}", describe_api_error(&error)),
        };
        answered = Instant::now();
        let obstacle = match outcome(&pod) {
            PodOutcome::Succeeded(result) => break result,
            PodOutcome::Failed(message) => bail!("{}", message.trim()),
            PodOutcome::Running { obstacle } => obstacle,
        };
        if obstacle != shown
            && let Some(text) = obstacle.as_ref()
        {
            output::line_to_stderr(&format!("pod {name} is waiting: {}", printable_lines(text)));
        }
        shown = obstacle;
        let is_pending = pod.status.and_then(|it| it.phase).is_none_or(|it| it == "Pending");
        ensure!(
            !is_pending || created.elapsed() < START_TIMEOUT,
            "it has not started within {START_TIMEOUT:?}; kubectl get events shows the cause"
        );
    };
    let wanted = LogParams {
        container,
        limit_bytes: Some(LOG_BYTES_MAX.try_into()?),
        ..LogParams::default()
    };
    let log = api.logs(name, &wanted).await;
    let log = log.map_err(|error| anyhow!("read its log: {}", describe_api_error(&error)))?;
    Ok(Finished { result, log })
}
