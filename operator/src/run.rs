//! Starts the parts of the operator in order: the API client, the admin server, the leader election, the watches and
//! the driver. They run until a signal arrives or the Lease is lost.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, bail};
use kube::client::{ClientBuilder, DynBody};
use kube::{Client, Config};
use prometheus_client::registry::Registry;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::OnceCell;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tower::util::MapResponseLayer;
use tracing::{info, warn};

use crate::admin::AdminServer;
use crate::apply::Writer;
use crate::cache::{self, ObjectCache, StoreRestored, WatchOptions};
use crate::cli::RunArguments;
use crate::driver::{self, Context};
use crate::events::Events;
use crate::leader::Leadership;
use crate::metrics::Metrics;
use crate::node_client::{ReportCache, TlsConfigCache};
use crate::queue::Queue;
use crate::secret_cache::SecretCache;
use crate::settings::Settings;

/// How long reconciliations in progress may take to finish after SIGTERM or SIGINT.
const GRACE: Duration = Duration::from_secs(20);
/// The time that is added to the watch timeout to get the client's read timeout, so that an idle watch is not taken for
/// a dead connection.
const READ_TIMEOUT_MARGIN: Duration = Duration::from_secs(10);

/// Runs the operator until it receives SIGTERM or SIGINT.
///
/// # Errors
///
/// Fails if startup fails, the Lease is lost, or etcd is restored from a backup.
pub async fn run(arguments: RunArguments) -> anyhow::Result<()> {
    let mut terminate = signal(SignalKind::terminate()).context("listen for SIGTERM")?;
    let mut interrupt = signal(SignalKind::interrupt()).context("listen for SIGINT")?;
    let stop = CancellationToken::new();
    let client = client(arguments.watch_seconds).await?;
    let mut registry = Registry::default();
    let metrics = Metrics::register(&mut registry);
    let outstanding = Arc::new(OnceCell::new());
    let admin = AdminServer {
        registry: Arc::new(registry),
        outstanding: Arc::clone(&outstanding),
    };
    let address = admin.serve(arguments.listen, stop.clone()).await?;
    info!(%address, version = env!("CARGO_PKG_VERSION"), namespaces = ?arguments.namespaces(), "the operator has started");
    let work = work(arguments, client, metrics, outstanding, stop.clone());
    tokio::pin!(work);
    tokio::select! {
        watch_exit = &mut work => return watch_exit,
        _ = terminate.recv() => info!("SIGTERM: stopping"),
        _ = interrupt.recv() => info!("SIGINT: stopping"),
    }
    stop.cancel();
    // A large namespace can take longer than any grace period, and interrupting it is safe, so this is not a failure.
    // The Lease is then left to expire, because a write may still be on its way.
    tokio::time::timeout(GRACE, work).await.unwrap_or_else(|_| {
        warn!(
            "work in progress did not finish within {} s; it is repeated at the next start",
            GRACE.as_secs()
        );
        Ok(())
    })
}

async fn client(watch_seconds: u32) -> anyhow::Result<Client> {
    let mut config = Config::infer()
        .await
        .context("find the API server (in-cluster, or KUBECONFIG)")?;
    // The driver reports and retries each failed write itself. Retries in the client would hide the failures.
    config.default_retry = false;
    config.connect_timeout = Some(Duration::from_secs(10));
    // The list that begins a watch has no time limit of its own: without this, one that is never answered is waited for forever.
    config.read_timeout = Some(Duration::from_secs(u64::from(watch_seconds)) + READ_TIMEOUT_MARGIN);
    config.reset_reader_on_write = true;
    crate::tls_provider::install();
    let builder = ClientBuilder::try_from(config).context("make a client of the API server")?;
    let bound = MapResponseLayer::new(|response: hyper::Response<Box<DynBody>>| response.map(crate::response::bounded));
    Ok(builder.with_layer(&bound).build())
}

async fn work(
    arguments: RunArguments,
    client: Client,
    metrics: Metrics,
    outstanding: Arc<OnceCell<Arc<std::sync::atomic::AtomicUsize>>>,
    stop: CancellationToken,
) -> anyhow::Result<()> {
    let leadership = if arguments.leader_election {
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            won = Leadership::acquire(&client, &arguments.pod_namespace, &arguments.pod_name) => won?,
        }
    } else {
        Leadership::NoElection
    };
    metrics.set_leader(true);
    let cache = Arc::new(ObjectCache::default());
    let queue = Arc::new(Queue::default());
    let context = Arc::new(Context {
        cache: Arc::clone(&cache),
        queue: Arc::clone(&queue),
        writer: Writer::new(client.clone(), Arc::clone(&cache)),
        secrets: SecretCache::default(),
        reports: ReportCache::default(),
        clients: TlsConfigCache::default(),
        events: Events::new(client.clone(), &arguments.pod_name),
        metrics,
        settings: Settings {
            bridge_image: arguments.bridge_image.clone(),
            console_image: arguments.console_image.clone(),
            node_image: arguments.node_image.clone(),
            allowed_images: arguments.images(),
            canary_period: jiff::SignedDuration::from_secs(arguments.canary_seconds.into()),
            cluster_domain: arguments.cluster_domain.clone(),
            operator_namespace: arguments.pod_namespace.clone(),
            assigned_ids: arguments.assigned_ids,
        },
        leadership: leadership.clone(),
        retry_states: driver::RetryStates::default(),
        foreign: driver::ForeignNamespaces::default(),
        cluster_issuer: driver::ClusterIssuerCache::default(),
    });
    let mut watches = cache::start(
        &client,
        &arguments.namespaces(),
        &WatchOptions {
            machines: arguments.watch_machines,
            seconds: arguments.watch_seconds,
        },
        &cache,
        &queue,
    );
    let _ = outstanding.set(watches.outstanding());
    let listed = watches.listed();
    tokio::select! {
        () = stop.cancelled() => return leadership.resign().await,
        () = leadership.lost() => bail!("the Lease is lost: another replica leads; this process exits"),
        () = listed => info!("every watch has listed its objects"),
        watch_exit = watch_exit(&mut watches.tasks) => return watch_exit,
    }
    let polling = tokio::spawn(driver::poll_nodes(Arc::clone(&context), stop.clone()));
    let driving = driver::drive(context, arguments.concurrency, stop.clone());
    tokio::select! {
        () = driving => {}
        () = leadership.lost() => bail!("the Lease is lost: another replica leads; this process exits"),
        watch_exit = watch_exit(&mut watches.tasks) => return watch_exit,
    }
    let _ = polling.await;
    if let Err(error) = leadership.resign().await {
        warn!("the leader election Lease could not be released and will expire by itself: {error:#}");
    }
    Ok(())
}

/// Waits until a watch task ends, and always returns an error. A task ends when etcd was restored from a backup, and
/// the process must then exit to discard its cache.
async fn watch_exit(watches: &mut JoinSet<StoreRestored>) -> anyhow::Result<()> {
    match watches.join_next().await {
        Some(Ok(restored)) => bail!("{restored}; this process exits to discard its cache"),
        other => bail!("a watch has ended: {other:?}"),
    }
}
