//! The folder that FISCO's SDKs connect with: an agency's certificate for applications, its key, and java-sdk's `config.toml`.

use std::net::{IpAddr, SocketAddr};

use serde_json::json;

use crate::name::AgencyName;
use crate::plan::FileDigest;

/// The settings of java-sdk.
pub const CONFIG: &str = "config.toml";
/// The certificates that nodes are verified with. This and the next two are the names that java-sdk looks for in `certPath`.
pub const TRUST: &str = "ca.crt";
/// The leaf, then its agency's certificate unless a root issued it. With the leaf alone java-sdk hangs without a message.
pub const CERTIFICATE: &str = "sdk.crt";
/// The private key.
pub const KEY: &str = "sdk.key";
/// Where a pod mounts the folder. It is fixed because java-sdk does not resolve paths from the place of `config.toml`.
pub const MOUNT_PATH: &str = "/etc/althing-sdk";

const PEERS: &str = "peers = ";

/// The first line of [`config`], by which a folder is known as this agency's.
pub fn heading(agency: &AgencyName) -> String {
    format!("# Althing wrote this folder for the applications of {agency}.\n")
}

/// The `config.toml` of a folder at the absolute path `folder`. java-sdk connects to every one of `peers`, which [`peer`] formats.
pub fn config(agency: &AgencyName, folder: &str, peers: &[String]) -> String {
    // JSON's strings and lists are TOML's too.
    let folder = json!(folder);
    let peers = json!(peers);
    let settings = format!("\n[cryptoMaterial]\ncertPath = {folder}\n\n[network]\n{PEERS}{peers}\n");
    format!("{}{}\n{settings}", heading(agency), checksum(&settings))
}

/// Whether a text is as [`config`] wrote it, for whichever folder and peers.
pub fn is_unedited(agency: &AgencyName, config: &str) -> bool {
    let parts = config.strip_prefix(&heading(agency));
    let parts = parts.and_then(|rest| rest.split_once('\n'));
    parts.is_some_and(|(line, settings)| line == checksum(settings))
}

/// Other values cannot tell an edit: addresses change, and folders move.
fn checksum(settings: &str) -> String {
    let digits: String = FileDigest::of(settings).0.to_string().chars().take(18).collect();
    format!("# Checksum of the lines below, which tells an edit: {digits}")
}

/// The peers of a text that [`config`] wrote; none if it cannot be read.
pub fn peers(config: &str) -> Vec<String> {
    let list = config.lines().find_map(|line| line.strip_prefix(PEERS));
    list.and_then(|list| serde_json::from_str(list).ok())
        .unwrap_or_default()
}

/// An address as Java prints it. java-sdk finds its connections by this text, so IPv6 has neither brackets nor `::`.
pub fn peer(address: SocketAddr) -> String {
    let ip = match address.ip() {
        IpAddr::V4(ip) => ip.to_string(),
        IpAddr::V6(ip) => ip.segments().map(|part| format!("{part:x}")).join(":"),
    };
    format!("{ip}:{}", address.port())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn config_quotes_its_folder_and_gives_back_its_peers() {
        let listed = ["10.0.0.1:20200", "[fd00::a]:1"].map(|text| peer(text.parse().unwrap()));
        assert_eq!(listed, ["10.0.0.1:20200", "fd00:0:0:0:0:0:0:a:1"]);
        let text = config(&AgencyName::new("a").unwrap(), "/x\"\npeers = []", &listed);
        assert!(text.contains(r#"certPath = "/x\"\npeers = []""#), "{text}");
        assert_eq!(peers(&text), listed);
    }
}
