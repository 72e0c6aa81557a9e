//! Rules that once caused a fork or a stall. The simulator puts them in place of the node's own, to show that its scenarios find them.

use althing_consensus::{Input, Output, Settings, Timer};
use althing_replication::sync::{SyncHost, SyncMessage, SyncOutput};

use crate::cluster::Cluster;

/// The size at which an answer was full.
const ANSWER_BYTES: usize = 4 << 20;

impl Cluster {
    pub(crate) fn apply_old_sync_rules(&mut self, n: usize, outputs: &mut Vec<SyncOutput>) {
        if self.old_rules.trusts_heights {
            outputs.retain(|output| !matches!(output, SyncOutput::SubmitBarrier));
            let is_writing = !self.nodes[n].decided.is_empty();
            if let Some(through) = self.end_by_reported_heights(n).filter(|_| !is_writing) {
                self.start_core(n, Some(through));
            }
        }
        if self.old_rules.begins_alone {
            self.with_machines(n, |it, _| it.pool_report.release());
        }
        if self.old_rules.overfills_answers {
            self.with_machines(n, |_, host| outputs.iter_mut().for_each(|it| overfill(it, host)));
        }
    }

    fn end_by_reported_heights(&mut self, n: usize) -> Option<u64> {
        let status = self.nodes[n].core.status();
        status.abstaining_through.filter(|through| *through == u64::MAX)?;
        let own = self.nodes[n].ledger.head().height;
        let view = self.with_machines(n, |it, _| Some(it.sync.view()).filter(|view| view.group_has_begun))?;
        let others = view.peers.iter().filter(|(peer, _)| status.sealers.contains(peer));
        let heights: Vec<u64> = others.map(|(_, it)| it.height).chain([own]).collect();
        let highest = heights.iter().copied().max()?;
        (heights.len() >= status.quorum() && highest <= own + 1).then_some(highest + 2)
    }

    /// The inputs that make a core forget how long its round has run, if it has just paused the timer: two changes of the timeout.
    pub(crate) fn old_timer_inputs(&self, outputs: &[Output]) -> Option<[Input; 2]> {
        let pauses = || outputs.contains(&Output::Cancel { timer: Timer::Round });
        let timeout_ms = Settings::default().timeout_ms;
        (self.old_rules.restarts_round_timer && pauses())
            .then(|| [timeout_ms + 1, timeout_ms].map(|timeout_ms| Input::Timeout { timeout_ms }))
    }
}

fn overfill(output: &mut SyncOutput, host: &dyn SyncHost) {
    let SyncOutput::Send {
        message: SyncMessage::Blocks(blocks),
        ..
    } = output
    else {
        return;
    };
    while blocks.iter().map(|it| host.block_bytes(&it.block)).sum::<usize>() < ANSWER_BYTES {
        match blocks.last().and_then(|last| host.block(last.certificate.height + 1)) {
            Some(next) => blocks.push(next),
            None => return,
        }
    }
}
