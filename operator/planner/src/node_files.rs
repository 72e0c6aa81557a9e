//! Renders the files in a node's folder: its configuration, peer list, certificates and access policy, and each group's genesis and
//! settings.
//!
//! Each configuration file is rendered by a typed writer of `althing_types`, parsed back and compared with its input.
//! Text from a manifest therefore cannot inject settings (spec/safety.md 8).

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::slice;

use alloy_primitives::keccak256;
use althing_types::access::{AccessPolicy, POLICY_FILE};
use althing_types::config::{
    Blacklist, ChannelTls, ClientAuth, GroupConfig, IdentityFiles, LogFormat, NetworkSecurity, NodeConfig, PeerAddress,
    RpcTls, parse_group_config, parse_node_config, parse_nodes_json, render_group_config, render_node_config,
    render_nodes_json, without_allowlist,
};
use althing_types::genesis::{parse_genesis, render_genesis};
use althing_types::recovery::{parse_recovery, render_recovery};
use althing_types::{AgencyKey, B256, GroupId, Recovery};

use crate::clients::files as client_file;
use crate::health::status::Reason;
use crate::kinds::certificate::Certificate;
use crate::kinds::consortium::PlannedConsortium;
use crate::kinds::group::PlannedGroup;
use crate::kinds::node::listener::Listener;
use crate::kinds::node::{OwnNode, PlannedNode, group_config};
use crate::kinds::{Outcome, PlanError};
use crate::name::NodeName;
use crate::plan::{Endpoint, File, FileContent, FileRef, Folders, Identity, LogTarget, Peer, RpcSecurity};

/// The rendered files of one node, with the digests that show whether a change needs a restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NodeFiles {
    /// All files of the node, sorted by path.
    pub files: Vec<File>,
    /// The digest of the settings that the node reads only at start-up, excluding those of its groups. The node needs a
    /// restart when it changes.
    pub restart_digest: B256,
    /// The digest of each group's `group.N.ini` without its allowlist. The node needs a restart when one changes.
    pub settings_digests: BTreeMap<GroupId, B256>,
}

/// Renders all files of a local node. `enforced` lists the revoked identities that the node must refuse, and `groups`
/// has its groups by ascending number.
///
/// # Errors
///
/// Fails if an address is invalid, or if a file would not parse back to the values that it was rendered from.
pub fn node_files(
    node: &PlannedNode,
    own: &OwnNode,
    (chain, enforced): (&PlannedConsortium, &Blacklist),
    agency_keys: BTreeSet<AgencyKey>,
    groups: &[&PlannedGroup],
    peers: &[Peer],
    policy: &AccessPolicy,
) -> Outcome<NodeFiles> {
    let config = NodeConfig {
        agency_keys,
        ..complete_config(own, chain, enforced)?
    };
    // A running node reloads these settings, so they are left out of the restart digest.
    let without_lists = NodeConfig {
        blacklist: Blacklist::default(),
        whitelist: Default::default(),
        agency_keys: BTreeSet::new(),
        ..config.clone()
    };
    let folders = &own.endpoint.folders;
    let names = IdentityFiles::of(chain.consortium.cryptography);
    let mut texts: Vec<(String, String)> = vec![
        ("config.ini".to_owned(), config_text(&config)?),
        ("nodes.json".to_owned(), peers_text(peers)?),
        (folders.configured(names.chain_certificates), bundle(&chain.trusted)),
        (
            folders.configured(names.certificate),
            bundle(&[own.certificate.clone(), own.agency_certificate.clone()]),
        ),
        (folders.configured(names.node_id), format!("{}\n", node.node_id)),
    ];
    let mut settings_digests = BTreeMap::new();
    for group in groups {
        let id = group.group.id;
        let settings = group_text(&group_config(&own.spec, &own.endpoint, group.group.config.clone()))?;
        settings_digests.insert(id, keccak256(without_allowlist(&settings)));
        texts.push((folders.configured(&format!("group.{id}.genesis")), genesis_text(group)?));
        texts.push((folders.configured(&format!("group.{id}.ini")), settings));
        if let Some(recovery) = &group.group.recovery {
            let file = format!("group.{id}.recovery");
            texts.push((folders.configured(&file), recovery_text(&file, recovery)?));
        }
    }
    let file = |path: String, content| File {
        at: FileRef {
            node: node.name.clone(),
            path,
        },
        content,
    };
    let mut files: Vec<File> = texts
        .into_iter()
        .map(|(path, text)| file(path, FileContent::Text(text)))
        .collect();
    files.push(file(
        folders.configured(names.key),
        FileContent::PrivateKey(Identity::Node(node.name.clone())),
    ));
    files.extend(client_files(&node.name, folders, policy, Some(&own.listener)));
    files.sort_by(|one, other| one.at.cmp(&other.at));
    let mut decided = non_default_lines(&config_text(&without_lists)?, &config_text(&NodeConfig::default())?);
    // A node reads its key once, and would keep a private key that has since moved into the HSM.
    if own.is_key_in_hsm {
        decided.push_str("the key is in an HSM\n");
    }
    Ok(NodeFiles {
        files,
        restart_digest: keccak256(decided),
        settings_digests,
    })
}

/// Renders the files with which a node serves its clients: the access policy, and the certificates and keys of `listener`.
pub(crate) fn client_files(
    node: &NodeName,
    folders: &Folders,
    policy: &AccessPolicy,
    listener: Option<&Listener>,
) -> Vec<File> {
    let mut contents = vec![(POLICY_FILE, FileContent::Text(policy.render()))];
    if let Some(listener) = listener {
        let text = |certificate| FileContent::Text(bundle(slice::from_ref(certificate)));
        contents.extend([
            (client_file::AUTHORITY, text(&listener.authority)),
            (client_file::CERTIFICATE, text(&listener.certificate)),
            (
                client_file::KEY,
                FileContent::PrivateKey(Identity::Listener(node.clone())),
            ),
            (client_file::CHANNEL_CERTIFICATE, text(&listener.channel)),
            (
                client_file::CHANNEL_KEY,
                FileContent::PrivateKey(Identity::Channel(node.clone())),
            ),
        ]);
    }
    let file = |(name, content)| File {
        at: FileRef {
            node: node.clone(),
            path: folders.configured(name),
        },
        content,
    };
    contents.into_iter().map(file).collect()
}

/// Returns a node's existing `config.ini`, whose content is `text`, with a new blacklist. The listed nodeIDs stay, because
/// they include those of the Node's own `spec.p2p.deny`. Returns `None` if nothing changes, or if `text` is invalid.
pub(crate) fn config_with_blacklist(node: &NodeName, text: &str, mut blacklist: Blacklist) -> Option<File> {
    let mut config = parse_node_config("config.ini", text).ok()?;
    blacklist.node_ids.extend(config.blacklist.node_ids.iter().copied());
    if config.blacklist == blacklist {
        return None;
    }
    config.blacklist = blacklist;
    Some(File {
        at: FileRef {
            node: node.clone(),
            path: "config.ini".to_owned(),
        },
        content: FileContent::Text(config_text(&config).ok()?),
    })
}

/// Returns the lines of an INI text that differ from `defaults`, each prefixed with its section. Only these enter the
/// restart digest, so an operator upgrade that adds a key with its default value restarts no node.
fn non_default_lines(text: &str, defaults: &str) -> String {
    fn lines(text: &str) -> impl Iterator<Item = (&str, &str)> {
        let mut section = "";
        text.lines().map(str::trim).filter_map(move |line| {
            if line.starts_with('[') {
                section = line;
                None
            } else {
                (!line.is_empty()).then_some((section, line))
            }
        })
    }
    let defaults: BTreeSet<_> = lines(defaults).collect();
    let decided = lines(text).filter(|line| !defaults.contains(line));
    decided.map(|(section, line)| format!("{section} {line}\n")).collect()
}

/// Fails unless `read`, the result of parsing a rendered file, equals the value `written`. A difference means a bug, or
/// an injection attempt in a manifest.
fn verify_round_trip<T: PartialEq>(file: &str, written: &T, read: Result<T, impl std::fmt::Display>) -> Outcome<()> {
    let fault = |why: String| PlanError::stalled(Reason::InvalidSpec, format!("{file} cannot be written: {why}"));
    match read {
        Ok(read) if read == *written => Ok(()),
        Ok(_) => Err(fault("it would be read as something else".to_owned())),
        Err(error) => Err(fault(error.to_string())),
    }
}

/// Completes the configuration from a Node's manifest with its addresses, ports and folders, the consortium's chain id
/// and cryptographic edition, and the revocations.
fn complete_config(own: &OwnNode, chain: &PlannedConsortium, enforced: &Blacklist) -> Outcome<NodeConfig> {
    let address = |what: &str, text: &str| {
        text.parse::<IpAddr>()
            .map_err(|_| PlanError::field(what, format!("{text:?}"), "an IP address to listen on"))
    };
    let client = address("the client address", &own.endpoint.client_listen)?;
    let ports = own.endpoint.ports;
    let folders = &own.endpoint.folders;
    let cryptography = chain.consortium.cryptography;
    let mut config = own.spec.config.clone();
    config.rpc.listen_ip = client;
    config.rpc.listen_port = ports.rpc;
    config.rpc.channel_listen_ip = client;
    config.rpc.channel_listen_port = ports.channel;
    if let Some(remote) = own.endpoint.remote_rpc {
        config.rpc.local_listen_port = Some(ports.rpc);
        config.rpc.listen_ip = remote.ip();
        config.rpc.listen_port = remote.port();
        config.rpc.channel_listen_ip = remote.ip();
    }
    config.rpc.tls = rpc_tls(&own.endpoint);
    config.rpc.channel_tls = channel_tls(&own.endpoint);
    config.p2p.listen_ip = address("the p2p address", &own.endpoint.p2p_listen)?;
    config.p2p.listen_port = ports.p2p;
    config.metrics.listen_ip = client;
    config.metrics.listen_port = ports.metrics;
    let denied = std::mem::replace(&mut config.blacklist, enforced.clone());
    config.blacklist.node_ids.extend(denied.node_ids);
    config.groups.data_path.clone_from(&folders.data);
    config.groups.config_path.clone_from(&folders.configuration);
    config.security = NetworkSecurity {
        data_path: folders.configuration.clone(),
        ..NetworkSecurity::of(cryptography)
    };
    config.chain.id = chain.consortium.chain_id;
    config.chain.cryptography = cryptography;
    if own.endpoint.log == LogTarget::Console {
        config.log.console = true;
        config.log.format = LogFormat::Json;
    }
    Ok(config)
}

/// Returns the TLS settings of a node's RPC port, or `None` if the port uses plain HTTP.
fn rpc_tls(endpoint: &Endpoint) -> Option<RpcTls> {
    let file = |name| endpoint.folders.configured(name);
    match endpoint.rpc_security {
        RpcSecurity::Plain if endpoint.remote_rpc.is_none() => None,
        RpcSecurity::Plain | RpcSecurity::Tls => Some(RpcTls {
            certificate: file(client_file::CERTIFICATE),
            key: file(client_file::KEY),
            client_ca: Some(file(client_file::AUTHORITY)),
            // Any client that reaches the port may read and submit; administration requires an administrator's certificate.
            client_auth: ClientAuth::Optional,
        }),
    }
}

/// Returns the TLS settings of a node's channel port. That port always uses TLS, even if the RPC port does not, because
/// FISCO's SDKs require it.
fn channel_tls(endpoint: &Endpoint) -> ChannelTls {
    let file = |name| Some(endpoint.folders.configured(name));
    ChannelTls {
        certificate: file(client_file::CERTIFICATE),
        key: file(client_file::KEY),
        client_ca: file(client_file::AUTHORITY),
        secp256k1_certificate: file(client_file::CHANNEL_CERTIFICATE),
        secp256k1_key: file(client_file::CHANNEL_KEY),
    }
}

fn config_text(config: &NodeConfig) -> Outcome<String> {
    let text = render_node_config(config)
        .map_err(|error| PlanError::stalled(Reason::InvalidSpec, format!("config.ini cannot be written: {error}")))?;
    verify_round_trip("config.ini", config, parse_node_config("config.ini", &text))?;
    Ok(text)
}

fn peers_text(peers: &[Peer]) -> Outcome<String> {
    let addresses = peers.iter().map(|peer| {
        let read = peer.address.parse::<PeerAddress>();
        read.map_err(|error| {
            PlanError::stalled(
                Reason::InvalidSpec,
                format!("the address of Node {}: {error}", peer.node),
            )
        })
    });
    let addresses = addresses.collect::<Outcome<Vec<_>>>()?;
    let text = render_nodes_json(&addresses);
    verify_round_trip("nodes.json", &addresses, parse_nodes_json("nodes.json", &text))?;
    Ok(text)
}

fn bundle(certificates: &[Certificate]) -> String {
    let block = |certificate: &Certificate| format!("{}\n", certificate.pem.trim());
    certificates.iter().map(block).collect()
}

fn genesis_text(group: &PlannedGroup) -> Outcome<String> {
    let file = format!("group.{}.genesis", group.group.id);
    let text = render_genesis(&group.genesis.genesis);
    verify_round_trip(&file, &group.genesis.genesis, parse_genesis(&file, &text))?;
    Ok(text)
}

/// Renders a `group.N.recovery` file, which a running node loads without a restart.
fn recovery_text(file: &str, recovery: &Recovery) -> Outcome<String> {
    let text = render_recovery(recovery);
    verify_round_trip(file, recovery, parse_recovery(file, &text))?;
    Ok(text)
}

fn group_text(config: &GroupConfig) -> Outcome<String> {
    let text = render_group_config(config);
    verify_round_trip("group.N.ini", config, parse_group_config("group.N.ini", &text))?;
    Ok(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn new_key_needs_no_restart_when_it_has_its_default() {
        let older = non_default_lines("[rpc]\nport=1\n[p2p]\nport=2\n", "[rpc]\nport=9\n[p2p]\nport=2\n");
        let newer = non_default_lines(
            "[rpc]\nnew=7\nport=1\n[p2p]\nport=2\n",
            "[rpc]\nnew=7\nport=9\n[p2p]\nport=2\n",
        );
        assert_eq!(older, "[rpc] port=1\n");
        assert_eq!(older, newer);
        let decided = non_default_lines("[rpc]\nnew=8\nport=1\n", "[rpc]\nnew=7\nport=9\n");
        assert_ne!(older, decided, "what it decides otherwise does");
    }
}
