//! Finds whether a port is free, and the process that holds it.

use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, TcpListener};

use super::pid;

/// Returns whether a TCP port is free, by binding it and releasing it at once.
pub(crate) fn is_free(address: IpAddr, port: u16) -> bool {
    TcpListener::bind((address, port)).is_ok()
}

/// Describes the process listening on a port.
pub(crate) fn holder(port: u16) -> String {
    match holder_pid(port) {
        Some(pid) => {
            let name = fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
            format!("process {pid} ({})", name.trim())
        }
        None => "a process of another user".to_owned(),
    }
}

/// Returns the process listening on a port, if it belongs to this user.
pub(crate) fn holder_pid(port: u16) -> Option<u32> {
    let sockets = sockets_on(port);
    let has_it = |pid: &u32| {
        let Ok(open) = fs::read_dir(format!("/proc/{pid}/fd")) else {
            return false;
        };
        open.flatten()
            .any(|file| fs::read_link(file.path()).is_ok_and(|to| sockets.contains(&*to.to_string_lossy())))
    };
    pid::all().into_iter().find(has_it)
}

/// Returns the sockets that listen on a port, in the form `socket:[inode]` that the links in `/proc/<pid>/fd` use.
fn sockets_on(port: u16) -> BTreeSet<String> {
    let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|table| fs::read_to_string(table).unwrap_or_default());
    tables
        .iter()
        .flat_map(|table| table.lines())
        .filter_map(|line| listening_socket(line, port))
        .collect()
}

/// Parses a line of `/proc/net/tcp`, and returns `socket:[inode]` if the socket listens on `port`. The columns are `sl
/// local_address rem_address st … inode`, and state 0A is LISTEN (proc_pid_net(5)).
fn listening_socket(line: &str, port: u16) -> Option<String> {
    let fields: Vec<&str> = line.split_ascii_whitespace().collect();
    let local = fields.get(1)?.rsplit_once(':')?.1;
    let listens = *fields.get(3)? == "0A" && u16::from_str_radix(local, 16) == Ok(port);
    listens
        .then(|| fields.get(9).map(|inode| format!("socket:[{inode}]")))
        .flatten()
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    #[test]
    fn a_taken_port_is_found_with_its_process() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let port = listener.local_addr().unwrap().port();
        let address = IpAddr::from([127, 0, 0, 1]);
        assert!(!is_free(address, port));
        assert!(
            holder(port).starts_with(&format!("process {} (", std::process::id())),
            "{}",
            holder(port)
        );
        drop(listener);
        // A process that another test is starting has a copy of the listener until its own program begins.
        let deadline = Instant::now() + Duration::from_secs(60);
        while !is_free(address, port) {
            assert!(Instant::now() < deadline, "port {port} stays taken");
            std::thread::yield_now();
        }
    }
}
