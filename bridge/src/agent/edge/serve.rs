//! The bridge agent's HTTP server: `/livez` for liveness probes, `/status` for the JSON status and `/metrics` for
//! Prometheus.

use alloy_primitives::U256;
use althing_bridge_types::{Cause, Problem, STATUS_PATH, Side, Status, metrics};
use axum::Router;
use axum::extract::State;
use axum::http::header::CONTENT_TYPE;
use axum::routing::get;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::registry::Registry;
use tokio::net::TcpListener;
use tokio::sync::watch::{Receiver, Sender};

const OPEN_METRICS: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
const COIN_DECIMALS: u8 = 18;

/// The data that the main loop shares with the HTTP server for `/status` and `/metrics`.
#[derive(Debug)]
pub(super) struct Published {
    pub bridge: String,
    pub agency: String,
    pub status: Status,
    pub longest_wait_ms: u64,
}

impl Default for Published {
    fn default() -> Self {
        let starting = Problem {
            cause: Cause::CatchingUp,
            message: "the agent is reading both chains".to_owned(),
            remedy: "wait".to_owned(),
        };
        Self {
            bridge: String::new(),
            agency: String::new(),
            status: Status {
                problems: vec![starting],
                ..Status::default()
            },
            longest_wait_ms: 0,
        }
    }
}

impl Published {
    /// Reports `problem` as the reason why the bridge agent cannot complete an iteration of its main loop. The last
    /// figures and any `Deficit` or `Unreconciled` problem are kept, so that an outage does not clear their alerts.
    pub(super) fn interrupt(&mut self, problem: Problem) {
        self.status.problems.retain(|it| it.cause <= Cause::Unreconciled);
        self.status.problems.push(problem);
        self.status.compared = None;
    }

    fn metrics(&self) -> String {
        let labels = [("bridge", &self.bridge), ("agency", &self.agency)];
        let mut registry = Registry::with_labels(labels.into_iter().map(|it| (it.0.into(), it.1.clone().into())));
        let mut gauge = |name: &str, help: &str, label: &'static str, values: &[(&'static str, f64)]| {
            type Value = Gauge<f64, std::sync::atomic::AtomicU64>;
            if let [("", value)] = values {
                let gauge = Value::default();
                gauge.set(*value);
                return registry.register(name, help, gauge);
            }
            let family = Family::<[(&str, &str); 1], Value>::default();
            for (key, value) in values {
                family.get_or_create(&[(label, *key)]).set(*value);
            }
            registry.register(name, help, family);
        };
        let status = &self.status;
        let flag = |is: bool| f64::from(u8::from(is));
        let causes = Cause::ALL.map(|cause| (cause.name(), flag(status.problem(cause).is_some())));
        gauge(metrics::PROBLEM, "1 while the agent has this problem", "cause", &causes);
        let mut plain = vec![
            (
                metrics::READY,
                "1 while the agent does all its work",
                flag(status.obstacle().is_none()),
            ),
            (
                metrics::WAITING_SECONDS,
                "Seconds for which the oldest undelivered transfer has waited since its block became final",
                self.longest_wait_ms as f64 / 1e3,
            ),
        ];
        if let (Some(sums), Some(token)) = (&status.sums, &status.token) {
            plain.extend([
                (
                    metrics::LOCKED,
                    "Tokens in the lock",
                    whole(sums.locked, token.decimals),
                ),
                (
                    metrics::SUPPLY,
                    "The supply of the wrapped token",
                    whole(sums.supply, token.decimals),
                ),
                (
                    metrics::UNDER_WAY_TOKENS,
                    "Tokens in transfers that are not delivered yet",
                    whole(sums.under_way, token.decimals),
                ),
            ]);
        }
        for (name, help, value) in plain {
            gauge(name, help, "", &[("", value)]);
        }
        if let Some(chains) = &status.chains {
            let mut sided = |name, help, value: fn(&althing_bridge_types::ChainStatus) -> f64| {
                gauge(
                    name,
                    help,
                    "side",
                    &Side::BOTH.map(|side| (side.name(), value(&chains[side]))),
                );
            };
            sided(metrics::HEIGHT, "The newest block read", |it| it.head as f64);
            sided(metrics::FINAL_HEIGHT, "The newest final block", |it| {
                it.final_height as f64
            });
            sided(metrics::SENT, "Transfers that began here", |it| it.sent as f64);
            sided(metrics::UNDER_WAY, "Those not yet delivered", |it| it.under_way as f64);
            sided(metrics::GAS_BALANCE, "The agent's coins", |it| {
                whole(it.gas_balance, COIN_DECIMALS)
            });
        }
        let mut text = String::new();
        // Writing to a string cannot fail.
        let _ = prometheus_client::encoding::text::encode(&mut text, &registry);
        text
    }
}

/// Applies `change` to the status that the HTTP server shows, and logs each kind of problem that appears or ends.
pub(super) fn publish(publisher: &Sender<Published>, change: impl FnOnce(&mut Published)) {
    publisher.send_modify(|published| {
        let causes = |status: &Status| status.problems.iter().map(|it| it.cause).collect::<Vec<_>>();
        let before = causes(&published.status);
        change(published);
        let after = causes(&published.status);
        for problem in published
            .status
            .problems
            .iter()
            .filter(|it| !before.contains(&it.cause))
        {
            tracing::warn!(cause = problem.cause.name(), "{}; {}", problem.message, problem.remedy);
        }
        for cause in before.iter().filter(|it| !after.contains(it)) {
            tracing::info!(cause = cause.name(), "the problem is resolved");
        }
    });
}

fn whole(amount: U256, decimals: u8) -> f64 {
    f64::from(amount) / 10_f64.powi(decimals.into())
}

pub(super) async fn serve(listener: TcpListener, published: Receiver<Published>) -> std::io::Result<()> {
    let status = async |State(published): State<Receiver<Published>>| {
        let text = serde_json::to_string(&published.borrow().status).unwrap_or_default();
        ([(CONTENT_TYPE, "application/json")], text)
    };
    let metrics = async |State(published): State<Receiver<Published>>| {
        let text = published.borrow().metrics();
        ([(CONTENT_TYPE, OPEN_METRICS)], text)
    };
    let router = Router::new()
        .route("/livez", get(async || "ok\n"))
        .route(STATUS_PATH, get(status))
        .route("/metrics", get(metrics));
    axum::serve(listener, router.with_state(published)).await
}
