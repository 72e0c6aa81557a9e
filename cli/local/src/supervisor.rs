//! The supervisor: the process that goes on reconciling a state directory after `althing up` has exited (ADR 0125).
//!
//! It runs the same rounds as `up`, on the manifests that were applied last. It therefore restarts nodes, renews certificates,
//! takes in partners' bundles, casts declared votes, performs rolling restarts and backs up keys. It skips its rounds while a command
//! changes the state directory.

use std::path::Path;
use std::time::{Duration, Instant, SystemTime};

use althing_cli::describe_error;
use althing_cli::terminal::output;
use althing_local_edge::{CONTAINER_VARIABLE, LocalEdge, LocalView, ProcessId, Registration, Turn};
use althing_planner::edge;
use althing_planner::health::status::{ConditionStatus, ConditionType};
use anyhow::ensure;
use jiff::Timestamp;
use tokio::signal::unix::{SignalKind, signal};

use crate::up::round::Memory;
use crate::up::{Declaration, clock};

/// The version of this program. Commands do not leave their work to a supervisor of another version.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The interval between checks for a process that has ended, and for a request of a command.
const TICK: Duration = Duration::from_millis(250);
/// The interval between rounds shortly after something has happened.
const BUSY_INTERVAL: Duration = Duration::from_secs(1);
/// For how long after its last step the supervisor expects more work.
const BUSY_TIME: Duration = Duration::from_secs(20);
const IDLE_INTERVAL: Duration = Duration::from_secs(5);
/// The longest interval between rounds that fail.
const FAILURE_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// The number of consecutive rounds with steps that follow each other without a pause. A plan that does not converge then
/// costs no more than any other failure.
const HASTY_ROUNDS_MAX: u32 = 50;

/// Makes sure that a supervisor of this version runs. One in the background is replaced, so that it has the environment and
/// the program of this command.
///
/// # Errors
///
/// Fails if the supervisor is a service of another version, or if a new one does not start.
pub(crate) fn provide(edge: &LocalEdge) -> anyhow::Result<()> {
    if is_service(&LocalView::new(edge.layout().root()))? {
        return Ok(());
    }
    let state = edge.layout().root().display().to_string();
    let arguments = ["--state".to_owned(), state, "supervise".to_owned()];
    Ok(edge.replace_supervisor(&std::env::current_exe()?, &arguments)?)
}

/// Warns if the supervisor's service is stopped, because what a command starts then runs outside that service.
pub(crate) fn warn_of_stopped_service(view: &LocalView) {
    if view.has_stopped_service() {
        output::warning(
            "the supervisor's service is not running, so nodes that start now run outside it, without its limits. Start the service, \
             for example with systemctl start althing, and then restart those nodes with althing restart",
        );
    }
}

/// Returns whether the supervisor runs in the foreground. Fails if it does, and is of another version.
pub(crate) fn is_service(view: &LocalView) -> anyhow::Result<bool> {
    let Some(found) = view.supervisor().filter(|it| it.is_service) else {
        return Ok(false);
    };
    ensure!(
        found.version == VERSION,
        "the supervisor (process {}) is of version {}, and this program of version {VERSION}; nothing was changed. Restart its \
         service with this version, for example with systemctl restart althing, and run the command again",
        found.process.pid,
        found.version
    );
    Ok(true)
}

/// Prints a line of the supervisor's log.
pub(crate) fn log(line: &str) {
    output::line_to_stderr(&format!("{:.0} {line}", Timestamp::now()));
}

/// Supervises the state directory until a signal arrives or the directory is deleted. The nodes keep running afterwards,
/// except in a container.
pub(crate) async fn run(state: &Path, registration: Registration) -> anyhow::Result<bool> {
    let mut terminate = signal(SignalKind::terminate())?;
    let mut interrupt = signal(SignalKind::interrupt())?;
    log(&format!("supervising {} with version {VERSION}", state.display()));
    let mut supervisor = Supervisor::new(state, registration);
    while supervisor.registration.is_in_place() {
        supervisor.tick().await;
        tokio::select! {
            () = tokio::time::sleep(TICK) => continue,
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        if std::env::var_os(CONTAINER_VARIABLE).is_some() {
            // The container's end would kill them, before their last backup.
            let stopped = supervisor.work.map(|mut it| it.edge.interrupt_all()).transpose()?;
            log(&format!("stopped {} nodes", stopped.map_or(0, |it| it.nodes.len())));
        } else {
            log("the supervisor ends, and the nodes keep running");
        }
        return Ok(true);
    }
    log("the supervisor ends, because the state directory is gone");
    Ok(true)
}

/// What the supervisor has loaded from the files that commands write.
struct Work {
    edge: LocalEdge,
    declaration: Declaration,
    memory: Memory,
}

struct Supervisor {
    view: LocalView,
    registration: Registration,
    /// `None` before the first `up`, and while the files cannot be read.
    work: Option<Work>,
    /// The modification times of the files from which `work` was loaded, or `None` if they must be read again.
    loaded: Option<Vec<Option<SystemTime>>>,
    /// The processes that ran after the last round.
    processes: Vec<ProcessId>,
    due: Instant,
    last_activity: Instant,
    /// The number of consecutive rounds that have had steps.
    active_rounds: u32,
    failures: u32,
    /// The last lines about the state of the work, which are not repeated.
    said: Vec<String>,
}

impl Supervisor {
    fn new(state: &Path, registration: Registration) -> Self {
        Self {
            view: LocalView::new(state),
            registration,
            work: None,
            loaded: None,
            processes: vec![],
            due: Instant::now(),
            last_activity: Instant::now(),
            active_rounds: 0,
            failures: 0,
            said: vec![],
        }
    }

    /// Runs a round if one is due, a process has ended or a command has changed something.
    async fn tick(&mut self) {
        // `althing down` waits for this while it has the turn.
        self.work.iter_mut().for_each(|it| it.edge.reap());
        let is_changed = self.loaded.as_ref().is_some_and(|it| *it != self.view.request_times());
        let has_ended = self.processes.iter().any(|it| !it.is_alive());
        if !is_changed && !has_ended && Instant::now() < self.due {
            return;
        }
        let outcome = match Turn::of_supervisor(self.view.layout()) {
            Ok(None) => return,
            Ok(Some(_turn)) => self.round().await,
            Err(error) => Err(error.into()),
        };
        self.processes = self.view.live_processes();
        self.active_rounds = if matches!(outcome, Ok(true)) {
            self.active_rounds + 1
        } else {
            0
        };
        self.failures = if outcome.is_err() { self.failures + 1 } else { 0 };
        if is_changed || has_ended || self.active_rounds > 0 {
            self.last_activity = Instant::now();
        }
        let pause = match &outcome {
            Err(_) => FAILURE_INTERVAL_MAX.min(Duration::from_secs(1 << self.failures.min(8))),
            Ok(true) if self.active_rounds <= HASTY_ROUNDS_MAX => Duration::ZERO,
            Ok(false) if self.last_activity.elapsed() < BUSY_TIME => BUSY_INTERVAL,
            Ok(_) => IDLE_INTERVAL,
        };
        self.due = Instant::now() + pause;
        let failure = outcome.err().map(|error| describe_error(&error));
        if let Some(failure) = &failure {
            self.say(vec![format!("error: {failure}")]);
        }
        self.registration.status.failure = failure;
        self.registration.publish();
    }

    /// Logs those of `lines` that were not among the previous ones.
    fn say(&mut self, lines: Vec<String>) {
        lines.iter().filter(|it| !self.said.contains(it)).for_each(|it| log(it));
        self.said = lines;
    }

    /// Reads the manifests and the requests again if a command has changed them.
    fn load(&mut self) -> anyhow::Result<()> {
        let times = self.view.request_times();
        if self.loaded.replace(times.clone()) == Some(times) && self.work.is_some() {
            return Ok(());
        }
        // The edge is kept, because it has the child processes that must be reaped.
        let former = self.work.take().map(|it| it.edge);
        self.view.require_original()?;
        let Some(mut declaration) = Declaration::applied(&self.view)? else {
            return Ok(());
        };
        declaration.keep_stopped(&self.view)?;
        self.work = LocalEdge::supervising(self.view.layout().root(), former)?.map(|edge| Work {
            edge,
            declaration,
            memory: Memory::default(),
        });
        Ok(())
    }

    /// Reconciles once. Returns whether that has changed anything, so that another round should follow at once.
    async fn round(&mut self) -> anyhow::Result<bool> {
        self.load()?;
        let Some(Work {
            edge,
            declaration,
            memory,
        }) = &mut self.work
        else {
            self.say(vec!["waiting for the first althing up".to_owned()]);
            return Ok(false);
        };
        edge.begin_round()?;
        if self.view.is_down() {
            self.say(vec![
                "althing down has stopped the nodes; althing up starts them".to_owned(),
            ]);
            return Ok(false);
        }
        let manifests = declaration.manifests();
        let bundles = self.view.bundles(&manifests.namespace)?;
        memory.observe(edge, manifests, &mut log).await?;
        let (now, jump) = clock::trusted_time(edge, &declaration.all)?;
        let plan = edge::round(edge, &declaration.all, manifests, now, |step| log(&step.to_string()))?;
        let has_steps = plan.steps.iter().any(|it| !edge.is_prevented(it));
        let mut lines = Vec::from_iter(jump.iter().map(|it| format!("warning: {it}")));
        if !has_steps {
            let refusal = memory.vote(&self.view, &plan, &mut log).await;
            lines.extend(refusal.map(|it| format!("warning: {it}")));
        }
        if !plan.transactions.is_empty() || !plan.leases.is_empty() || edge.is_backing_up() {
            self.last_activity = Instant::now();
        }
        lines.extend(edge.problems().map(|it| format!("error: {it}")));
        lines.extend(plan.statuses.iter().filter_map(|status| {
            let stalled = status
                .condition(ConditionType::Stalled)
                .filter(|_| status.is(ConditionType::Stalled))?;
            Some(format!("error: {}: {}", status.object, stalled.message))
        }));
        let conditions = plan
            .statuses
            .iter()
            .filter_map(|it| it.condition(ConditionType::KeysBackedUp));
        lines.extend(conditions.filter_map(|it| match it.status {
            ConditionStatus::True => Some(it.message.clone()),
            ConditionStatus::False => Some(format!("error: {}", it.message)),
            ConditionStatus::Unknown => None,
        }));
        self.registration.status.clock_jump = jump;
        self.registration.status.has_other_program = edge.has_other_program();
        let has_new_bundles = self.view.bundles(&manifests.namespace)? != bundles;
        self.say(lines);
        Ok(has_steps || has_new_bundles)
    }
}
