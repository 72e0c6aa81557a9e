//! Defines the folder with which an application connects through FISCO's SDKs. It contains the agency's client
//! certificate, its key, the trusted certificates and java-sdk's `config.toml`.

use std::net::{IpAddr, SocketAddr};

use serde_json::json;

use crate::name::AgencyName;
use crate::plan::FileDigest;

/// The name of the configuration file of FISCO's java-sdk.
pub const CONFIG: &str = "config.toml";
/// The name of the file with the CA certificates that an SDK uses to verify nodes. java-sdk looks for this name in
/// `certPath`.
pub const TRUST: &str = "ca.crt";
/// The name under which java-sdk looks for the client certificate.
pub const CERTIFICATE: &str = "sdk.crt";
/// The name under which java-sdk looks for the client's private key.
pub const KEY: &str = "sdk.key";
/// The path at which an application's pod must mount the SDK folder. It is fixed, because java-sdk does not resolve
/// paths relative to `config.toml`.
pub const MOUNT_PATH: &str = "/etc/althing-sdk";

const PEERS: &str = "peers = ";

/// Returns the comment on the first line of a generated `config.toml` ([`config`]), which identifies the agency that
/// the folder belongs to.
pub fn heading(agency: &AgencyName) -> String {
    format!("# Althing wrote this folder for the applications of {agency}.\n")
}

/// Renders java-sdk's `config.toml` for an SDK folder at the absolute path `folder`. java-sdk connects to all `peers`,
/// which must be formatted by [`peer`].
pub fn config(agency: &AgencyName, folder: &str, peers: &[String]) -> String {
    // JSON strings and lists are also valid TOML.
    let folder = json!(folder);
    let peers = json!(peers);
    let settings = format!("\n[cryptoMaterial]\ncertPath = {folder}\n\n[network]\n{PEERS}{peers}\n");
    format!("{}{}\n{settings}", heading(agency), checksum(&settings))
}

/// Returns whether a `config.toml` is unchanged since [`config`] generated it for this agency, according to its
/// embedded checksum.
pub fn is_unedited(agency: &AgencyName, config: &str) -> bool {
    let parts = config.strip_prefix(&heading(agency));
    let parts = parts.and_then(|rest| rest.split_once('\n'));
    parts.is_some_and(|(line, settings)| line == checksum(settings))
}

/// Returns the comment line with a checksum of `settings`, which reveals manual edits of `config.toml`. Comparing with
/// freshly rendered settings would not, because addresses change and folders move.
fn checksum(settings: &str) -> String {
    let digits: String = FileDigest::of(settings).0.to_string().chars().take(18).collect();
    format!("# Checksum of the lines below, which tells an edit: {digits}")
}

/// Extracts the node addresses from a `config.toml` that [`config`] generated. Returns an empty list if they cannot be
/// parsed.
pub fn peers(config: &str) -> Vec<String> {
    let list = config.lines().find_map(|line| line.strip_prefix(PEERS));
    list.and_then(|list| serde_json::from_str(list).ok())
        .unwrap_or_default()
}

/// Formats a socket address as Java prints it. java-sdk looks up its connections by this text, so an IPv6 address has
/// neither brackets nor `::`.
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
