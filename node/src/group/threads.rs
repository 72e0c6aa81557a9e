//! The threads of a group: their names, their log span, and the order in which they end.

use std::sync::Arc;
use std::thread::JoinHandle;

use parking_lot::Mutex;

use super::context::Context;
use crate::halt_reason::HaltReason;

pub(super) struct Threads {
    context: Arc<Context>,
    chain_id: u64,
    running: Mutex<Vec<JoinHandle<()>>>,
}

impl Threads {
    pub(super) fn new(context: Arc<Context>, chain_id: u64) -> Self {
        Self {
            context,
            chain_id,
            running: Mutex::default(),
        }
    }

    /// A panic of `work`, which nothing is known to cause, halts the group instead of leaving it silently stuck.
    pub(super) fn spawn(&self, name: &'static str, work: impl FnOnce() + Send + 'static) -> std::io::Result<()> {
        let (context, chain) = (Arc::clone(&self.context), self.chain_id);
        let group = context.ledger.genesis().group_id;
        let thread = std::thread::Builder::new()
            .name(format!("{name}-{group}"))
            .spawn(move || {
                // Every line of its threads names the consortium, by its chain id, and the group.
                let _span = tracing::error_span!("ledger", chain, %group).entered();
                if std::panic::catch_unwind(std::panic::AssertUnwindSafe(work)).is_err() {
                    let why = format!("its {name} thread ended with a panic; report this with the log");
                    context.halt.halt(HaltReason::internal(why));
                }
            })?;
        self.running.lock().push(thread);
        Ok(())
    }

    /// Joins the threads, the newest first. The oldest works for the others, so `stop_oldest` is called only after they have ended.
    pub(super) fn join(&self, stop_oldest: impl Fn()) {
        let mut running = self.running.lock();
        while let Some(thread) = running.pop() {
            if running.is_empty() {
                stop_oldest();
            }
            let name = thread.thread().name().unwrap_or_default().to_owned();
            if thread.join().is_err() {
                tracing::error!("the thread {name} had ended with a panic");
            }
        }
    }
}
