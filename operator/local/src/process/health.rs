//! Small blocking probes of local processes: whether a node is ready, whether a port accepts connections, and an HTTP
//! GET for a bridge agent's status.

use std::io::{Read, Write};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::time::Duration;

use althing_planner::plan::ProcessGroup;

/// The timeout for each network operation of a probe. A node that is too busy to answer counts as running, but not as
/// ready.
const TIMEOUT: Duration = Duration::from_millis(500);

/// Returns whether a node's `/readyz` answers 200 for the given groups. Other groups that the node runs are ignored,
/// because the plan does not manage them.
pub(crate) fn is_ready(address: IpAddr, port: u16, groups: &[ProcessGroup]) -> bool {
    let ids: Vec<String> = groups.iter().map(|group| group.id.to_string()).collect();
    probe(SocketAddr::new(address, port), &ids.join(",")).unwrap_or(false)
}

fn probe(address: SocketAddr, ids: &str) -> std::io::Result<bool> {
    let mut stream = TcpStream::connect_timeout(&address, TIMEOUT)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.set_write_timeout(Some(TIMEOUT))?;
    let request = format!("GET /readyz?among={ids} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes())?;
    let mut status = [0; 12];
    stream.read_exact(&mut status)?;
    // `HTTP/1.0` or `HTTP/1.1`, then the code (RFC 9112, 4).
    Ok(status.starts_with(b"HTTP/1.") && status.ends_with(b" 200"))
}

/// Sends an HTTP GET request and returns the body, reading at most `bytes_max` bytes of the response. Returns `None` on
/// an error or a status other than 200. Uses HTTP/1.0 to avoid chunked encoding.
pub(crate) fn get(address: SocketAddr, path: &str, bytes_max: usize) -> Option<String> {
    let mut stream = TcpStream::connect_timeout(&address, TIMEOUT).ok()?;
    stream.set_read_timeout(Some(4 * TIMEOUT)).ok()?;
    stream
        .write_all(format!("GET {path} HTTP/1.0\r\nHost: localhost\r\n\r\n").as_bytes())
        .ok()?;
    let mut answer = String::new();
    stream.take(bytes_max as u64).read_to_string(&mut answer).ok()?;
    let (head, body) = answer.split_once("\r\n\r\n")?;
    (head.split(' ').nth(1) == Some("200")).then(|| body.to_owned())
}

/// Returns whether the port accepts connections. This connects instead of binding, because binding could take the port
/// from a node that is about to listen.
pub(crate) fn is_listening(address: IpAddr, port: u16) -> bool {
    TcpStream::connect_timeout(&SocketAddr::new(address, port), TIMEOUT).is_ok()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    fn answer(text: &'static str) -> bool {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap();
        let server = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut request = [0; 128];
            let _ = stream.read(&mut request).unwrap();
            stream.write_all(text.as_bytes()).unwrap();
        });
        let ready = is_ready(address.ip(), address.port(), &[]);
        server.join().unwrap();
        ready
    }

    #[test]
    fn only_a_200_is_ready() {
        assert!(answer("HTTP/1.1 200 OK\r\n\r\n"));
        assert!(!answer("HTTP/1.1 503 Service Unavailable\r\n\r\n"));
        assert!(!answer("HTTP"));
    }
}
