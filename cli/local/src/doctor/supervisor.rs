//! Checks the state directory as a whole: that it is no copy, and that its supervisor runs and works.

use althing_cli::doctor::{Finding, Subject, UP};
use althing_local_edge::{LocalError, LocalView};
use althing_planner::health::status::Reason;

use crate::supervisor::VERSION;

/// Returns the problems of the state directory and of its supervisor.
pub(crate) fn examine(view: &LocalView) -> anyhow::Result<Vec<Finding>> {
    let finding = |reason, why: String| Finding::new(Subject::Machine, reason, why);
    let root = view.layout().root().display();
    if let Err(LocalError::Copy { why, .. }) = view.require_original() {
        return Ok(vec![finding(Reason::NamespaceCopied, format!("{root}: {why}"))]);
    }
    let stopped_before = view.namespaces()?.into_iter().filter_map(|it| view.requests(&it).ok());
    // Such a node is the only one in the status, which would otherwise pass for a healthy one.
    if view.is_down() && stopped_before.flat_map(|it| it.stopped).next().is_some() {
        let found = finding(Reason::NotRunning, "althing down has stopped all nodes".to_owned());
        return Ok(vec![found.advising("althing up starts them".to_owned()).fixed_by(UP)]);
    }
    let Some(supervisor) = view.supervisor() else {
        let is_needed = !view.nodes()?.is_empty();
        let why = "it was ended, or the machine has restarted; nodes that still run are not affected";
        let missing = is_needed.then(|| finding(Reason::NoSupervisor, why.to_owned()).fixed_by(UP));
        return Ok(Vec::from_iter(missing));
    };
    let mut findings = Vec::from_iter(supervisor.failure.map(|why| finding(Reason::SupervisorFails, why)));
    findings.extend(supervisor.clock_jump.map(|why| finding(Reason::ClockJumped, why)));
    if supervisor.version != VERSION {
        let why = format!("it has version {}, and this program {VERSION}", supervisor.version);
        findings.push(finding(Reason::SupervisorOutdated, why));
    }
    if supervisor.has_other_program {
        let why = "the running nodes keep their program, because only althing up begins an upgrade";
        findings.push(finding(Reason::ProgramChanged, why.to_owned()).fixed_by(UP));
    }
    Ok(findings)
}
