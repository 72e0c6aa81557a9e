//! Stops a process with SIGTERM and then SIGKILL, without the risk of signalling another process that has reused its
//! pid.

use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Pid, PidfdFlags, Signal, pidfd_open, pidfd_send_signal};

use super::pid::ProcessId;

/// The interval between checks whether a signalled process has exited.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// How long to wait for a process to exit after SIGKILL.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

/// Stops a process with SIGTERM, followed by SIGKILL if it has not exited within `timeout`. Returns `false` if it
/// survives both.
pub(crate) fn stop(id: &ProcessId, timeout: Duration) -> bool {
    signal(id, Signal::TERM);
    if ends_within(id, timeout) {
        return true;
    }
    signal(id, Signal::KILL);
    ends_within(id, KILL_TIMEOUT)
}

/// Sends a signal to the process if it is still running. A pidfd is opened before the process's identity is checked, so
/// a reused pid is never signalled.
fn signal(id: &ProcessId, signal: Signal) {
    let pid = i32::try_from(id.pid).ok().and_then(Pid::from_raw);
    let Some(Ok(handle)) = pid.map(|pid| pidfd_open(pid, PidfdFlags::empty())) else {
        return;
    };
    if id.is_alive() {
        // The process may have exited in the meantime, which is the goal anyway.
        let _ = pidfd_send_signal(&handle, signal);
    }
}

fn ends_within(id: &ProcessId, timeout: Duration) -> bool {
    let started = Instant::now();
    while id.is_alive() {
        if started.elapsed() >= timeout {
            return false;
        }
        thread::sleep(POLL_INTERVAL);
    }
    true
}

#[cfg(test)]
mod tests {
    use std::process::{Command, Stdio};

    use super::*;

    #[test]
    fn a_process_that_ignores_sigterm_is_killed_after_a_while() {
        let script = "trap '' TERM; echo ready; while :; do sleep 0.05; done";
        let mut child = Command::new("sh")
            .args(["-c", script])
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut ready = [0; 5];
        std::io::Read::read_exact(child.stdout.as_mut().unwrap(), &mut ready).unwrap();
        let id = ProcessId::of(child.id()).unwrap();
        assert!(stop(&id, Duration::from_millis(100)));
        assert!(!id.is_alive());
        assert_eq!(
            std::os::unix::process::ExitStatusExt::signal(&child.wait().unwrap()),
            Some(9)
        );
    }

    #[test]
    fn a_process_of_the_same_pid_is_not_signalled() {
        let mut child = Command::new("sleep").arg("60").spawn().unwrap();
        let id = ProcessId::of(child.id()).unwrap();
        assert!(
            stop(
                &ProcessId {
                    start_ticks: id.start_ticks + 1,
                    ..id.clone()
                },
                Duration::ZERO
            ),
            "that one is gone"
        );
        assert!(id.is_alive());
        assert!(stop(&id, Duration::from_secs(5)));
        child.wait().unwrap();
    }
}
