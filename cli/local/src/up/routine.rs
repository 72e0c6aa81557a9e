//! Summarises the routine steps of `up`, such as creating keys and files, as counts instead of printing each step.

use std::collections::BTreeMap;

use althing_cli::terminal::progress::Progress;
use althing_operator::plan::Step;
use althing_operator::status::abridge_list;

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
        let kind = match step {
            Step::CreateKey(_) => (0, "key"),
            Step::CreateRequest(_) => (1, "certificate request"),
            Step::IssueCertificate(_) | Step::StoreCertificate { .. } => (2, "certificate"),
            Step::Attest(_) => (3, "signature"),
            Step::RecordGenesis(_) => (4, "group"),
            Step::WriteFile(_) => (5, "file"),
            Step::StartProcess(process) => return self.started.push(process.node.to_string()),
            _ => {
                self.report(progress);
                return progress.done(&step.to_string());
            }
        };
        *self.made.entry(kind).or_default() += 1;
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
