//! The threads that serve JSON-RPC. Peers, timers and probes use another runtime, so that requests cannot starve them.

use std::io;

use tokio::runtime::{Builder, Handle, Runtime};
use tokio_util::context::TokioContext;

/// The Tokio runtime that serves clients. Unlike a plain `Runtime`, it can be dropped from async code.
#[derive(Debug)]
pub(crate) struct ClientThreads {
    handle: Handle,
    runtime: Option<Runtime>,
}

impl ClientThreads {
    pub(crate) fn start() -> io::Result<Self> {
        let runtime = Builder::new_multi_thread()
            .thread_name("clients")
            // The trace of 1,024 nested calls is serialised recursively, which needs a large stack.
            .thread_stack_size(16 << 20)
            .enable_all()
            .build()?;
        Ok(Self {
            handle: runtime.handle().clone(),
            runtime: Some(runtime),
        })
    }

    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.handle.spawn(task);
    }

    /// Wraps the future so that its sockets and spawned tasks use these threads.
    pub(crate) fn enter<F: Future>(&self, future: F) -> TokioContext<F> {
        TokioContext::new(future, self.handle.clone())
    }
}

impl Drop for ClientThreads {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn caller_runs_on_when_a_client_s_task_blocks() {
        let threads = ClientThreads::start().unwrap();
        let (release, released) = mpsc::channel();
        let mut blocked = None;
        let spawn = async {
            blocked = Some(tokio::spawn(
                async move { released.recv_timeout(Duration::from_secs(60)) },
            ))
        };
        threads.enter(spawn).await;
        // On the caller's only thread the task would start here and time out.
        tokio::task::yield_now().await;
        release.send(()).unwrap();
        assert_eq!(blocked.unwrap().await.unwrap(), Ok(()));
    }
}
