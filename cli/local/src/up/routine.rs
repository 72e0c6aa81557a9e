//! Summarises the routine steps of `up`, such as creating keys and files, as counts instead of printing each step.

use std::collections::BTreeMap;

use althing_cli::terminal::progress::Progress;
use althing_planner::health::status::abridge_list;
use althing_planner::plan::Step;

/// The routine steps that `up` has applied since it last printed a summary of them.
#[derive(Debug, Default)]
pub(super) struct Routine {
    /// The number of items created of each kind. The key is the kind's position in the summary line and its name.
    made: BTreeMap<(u8, &'static str), u32>,
    started: Vec<String>,
}

impl Routine {
    /// Adds a step that creates something or starts a node to the next summary. Any other step, such as restarting a
    /// running node, is printed immediately.
    pub(super) fn add(&mut self, step: &Step, progress: &mut Progress) {
        match (kind(step), step) {
            (Some(kind), _) => *self.made.entry(kind).or_default() += 1,
            // Signing the data for partners accompanies most changes, and needs nothing from the user.
            (None, Step::Attest(_)) => {}
            (None, Step::StartProcess(process)) => self.started.push(process.node.to_string()),
            (None, Step::AmendProcess(process)) => {
                self.report(progress);
                progress.done(&format!(
                    "gave {} its changed groups, which needs no restart",
                    process.node
                ));
            }
            (None, _) => {
                self.report(progress);
                progress.done(&step.to_string());
            }
        }
    }

    /// Takes a step that has failed out of the next summary.
    pub(super) fn remove(&mut self, step: &Step) {
        if let Some(count) = kind(step).and_then(|kind| self.made.get_mut(&kind)) {
            *count -= 1;
        }
        self.made.retain(|_, count| *count > 0);
    }

    pub(super) fn report(&mut self, progress: &mut Progress) {
        let Self { made, started } = std::mem::take(self);
        let counted = |((_, name), count)| format!("{count} {name}{}", if count == 1 { "" } else { "s" });
        let made: Vec<_> = made.into_iter().map(counted).collect();
        for (verb, list) in [("made", made), ("started", abridge_list(started.iter()))] {
            if !list.is_empty() {
                progress.done(&format!("{verb} {}", list.join(", ")));
            }
        }
    }
}

/// Returns the kind of item that `step` creates, if the summary counts those.
const fn kind(step: &Step) -> Option<(u8, &'static str)> {
    Some(match step {
        Step::CreateKey(_) => (0, "key"),
        Step::CreateRequest(_) => (1, "certificate request"),
        Step::IssueCertificate(_) | Step::StoreCertificate { .. } => (2, "certificate"),
        Step::RecordGenesis(_) => (3, "group"),
        Step::WriteFile(_) => (4, "node configuration file"),
        _ => return None,
    })
}
