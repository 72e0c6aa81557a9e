//! Generates the manifests of a new consortium for `init`, and those of an agency and its nodes for `init` and `join`.
//! This module performs no I/O.

use std::net::IpAddr;

use althing_planner::name::{AgencyName, NodeName};
use anyhow::{Context, bail, ensure};
use serde_json::{Value, json};

use super::args::{InitArgs, NodeArgs, Nodes};
use super::folder::{DRAFT, Folder, name_of};
use super::view::View;
use crate::status::Platform;

pub(super) const FIRST_GROUP: &str = "group-1";
/// The number of sealers that the default node counts aim for. With fewer, a single failure stops a group.
const SEALERS_WANTED: usize = 4;
/// The port on which Gateways and ingress controllers usually accept TLS.
const PASSTHROUGH_PORT: u16 = 443;
const DAY_SECONDS: i64 = 86_400;

const CONSORTIUM: &str = "The chain. This namespace is its registrar: it keeps the chain key, which gives no vote.\n\
    `admit` lists each agency that it certifies in spec.registrar.admit.";
const AGENCY: &str =
    "Your company. Its keys are made where this is applied and never leave: back them up (docs/guides/backup.md).";
const NODE: &str =
    "One of your nodes. Other agencies dial spec.p2p.advertise. All fields: docs/reference/manifests.md.";
pub(super) const GROUP: &str = "A ledger. spec.genesis is the same for all members and never changes.\n\
    spec.agreed lists the changes that you vote for (docs/guides/members.md).";

/// The platform on which new nodes will run, and the default peer-to-peer port of the first node.
pub(super) type Ground = (Platform, u16);

/// Returns the manifest folder extended by a new Consortium, its Agencies and Nodes, and its first Group. `chain_id` is
/// used unless `args` specifies one.
///
/// A folder that already has the consortium is returned unchanged, provided that it matches `args`.
pub(super) fn init(view: &View, args: &InitArgs, ground: Ground, chain_id: i64) -> anyhow::Result<Folder> {
    if let Some(own) = args.invite.iter().find(|it| args.agencies.contains(it)) {
        bail!("--invite names {own}, which is one of your own agencies; name only your own with --agency");
    }
    let mut folder = view.folder.clone();
    if !view.known.consortiums.is_empty() {
        let (name, found) = view.consortium()?;
        let is_same = *name == args.consortium
            && found.spec.registrar.is_some()
            && args.chain_id.is_none_or(|id| id == found.spec.chain_id)
            && args
                .agencies
                .iter()
                .all(|it| view.own_agencies().any(|(own, _)| own == it));
        ensure!(
            is_same,
            "the folder has Consortium/{name} already, with other settings; edit its manifests, or begin again with another folder and another namespace or state directory"
        );
        ensure!(
            !args.sm || json!(found.spec.cryptography) == "SM",
            "--sm differs from spec.cryptography in {}, for which the keys are made; begin again with another folder and another namespace or state directory",
            folder.file_of("Consortium", name.as_str())?
        );
        ensure!(
            !args.alone || !folder.files.contains_key(&format!("{FIRST_GROUP}.{DRAFT}")),
            "--alone differs from the folder, whose group is a draft that waits for other founders; rename {FIRST_GROUP}.{DRAFT} to \
             {FIRST_GROUP}.yaml, and repeat this command"
        );
        if args.closed {
            let drafts = folder
                .with_ending(DRAFT)
                .filter_map(|(_, text)| serde_yaml::from_str(text).ok());
            let mut groups = drafts.chain(folder.get("Group", FIRST_GROUP));
            ensure!(
                groups.all(|it: Value| !it["spec"]["genesis"]["permissions"].is_null()),
                "--closed differs from the folder, whose group is open to everybody; set its permissions (docs/guides/access-control.md), \
                 or begin again with another folder and another namespace or state directory"
            );
        }
        check_node_options(&folder, &args.agencies, &args.nodes, ground)?;
        return Ok(folder);
    }
    let spec = json!({
        "chainId": args.chain_id.unwrap_or(chain_id),
        "cryptography": if args.sm { "SM" } else { "Standard" },
        "registrar": {"managed": {"validity": "87600h"}},
    });
    folder.add(
        "consortium.yaml",
        CONSORTIUM,
        ("Consortium", args.consortium.as_str()),
        spec,
    )?;
    let is_draft = !args.invite.is_empty() || (args.agencies.len() == 1 && !args.alone);
    let founders = args.agencies.len() + args.invite.len();
    let count = if founders < SEALERS_WANTED { 2 } else { 1 };
    let mut sealers = vec![];
    for agency in &args.agencies {
        let own = (args.consortium.as_str(), agency);
        sealers.extend(add_agency(&mut folder, own, &args.nodes, count, ground, sealers.len())?);
    }
    // Use the start of the day, because the genesis timestamp must not be in the future by another founder's clock.
    let day = jiff::Timestamp::from_second((view.now.as_second() - 3600) / DAY_SECONDS * DAY_SECONDS)?;
    let seats: Vec<_> = args.agencies.iter().map(seat).collect();
    let mut spec = json!({
        "consortium": args.consortium,
        "groupId": 1,
        "genesis": {"timestamp": day, "sealers": sealers, "committee": {"seats": seats, "threshold": 50}},
    });
    if args.closed {
        spec["genesis"]["permissions"] = closed_permissions(&spec["genesis"]);
    }
    let file = format!("{FIRST_GROUP}.{}", if is_draft { DRAFT } else { "yaml" });
    folder.add(&file, GROUP, ("Group", FIRST_GROUP), spec)?;
    Ok(folder)
}

/// Checks that `--nodes`, `--advertise`, `--passthrough` and `--storage` match the Nodes that are already in the folder.
/// A repeated command keeps those Nodes, so different options would otherwise be silently ignored.
pub(super) fn check_node_options(
    folder: &Folder,
    agencies: &[AgencyName],
    args: &NodeArgs,
    ground: Ground,
) -> anyhow::Result<()> {
    let mut nodes = folder.objects();
    nodes.retain(|it| it["kind"] == "Node" && it["spec"]["external"].is_null());
    for (index, node) in nodes.iter().enumerate() {
        let name = name_of(node);
        let spec = &node["spec"];
        if agencies.iter().all(|it| spec["agency"] != it.as_str()) {
            continue;
        }
        let file = folder.file_of("Node", name)?;
        let siblings = nodes.iter().filter(|it| it["spec"]["agency"] == spec["agency"]);
        let siblings: Vec<_> = siblings.map(name_of).collect();
        let is_same = args.nodes.as_ref().is_none_or(|given| match given {
            Nodes::Count(count) => usize::from(*count) == siblings.len(),
            Nodes::Named(names) => {
                names.len() == siblings.len() && names.iter().all(|it| siblings.contains(&it.as_str()))
            }
        });
        ensure!(
            is_same,
            "--nodes differs from the folder, which has {}; edit the Nodes in {file} and the Group's sealers, or begin again with another folder and another namespace or state directory",
            siblings.join(", ")
        );
        if let Some(advertise) = &args.advertise {
            let wanted = p2p(advertise, args.passthrough, &NodeName::new(name)?, index, ground)?;
            let has_unwanted_balancer = args.passthrough && spec["p2p"]["service"]["type"] == "LoadBalancer";
            ensure!(
                spec["p2p"]["advertise"] == wanted["advertise"] && !has_unwanted_balancer,
                "--advertise differs from the folder, whose Nodes stay as they are; set spec.p2p of Node/{name} in {file} to {wanted}, and repeat this command"
            );
        }
        if let Some(size) = &args.storage {
            ensure!(
                spec["storage"]["size"] == size.as_str(),
                "--storage differs from the folder, whose Nodes stay as they are; set spec.storage.size of Node/{name} in {file} to {size}, and repeat this command"
            );
        }
    }
    Ok(())
}

pub(super) fn seat(agency: &AgencyName) -> Value {
    json!({"agency": agency, "weight": 1})
}

/// Returns the permissions that admit exactly the agencies with a seat in `genesis`.
pub(super) fn closed_permissions(genesis: &Value) -> Value {
    let seats = genesis["committee"]["seats"].as_array().into_iter().flatten();
    let entries: Vec<_> = seats
        .filter_map(|it| Some(format!("agency/{}", it["agency"].as_str()?)))
        .collect();
    json!({"read": entries, "send": entries, "deploy": entries})
}

/// Returns the default number of nodes for an agency that joins a group with `sealers` sealers: one if that brings the
/// group to at least four, and otherwise two.
pub(super) const fn nodes_beside(sealers: usize) -> u8 {
    if sealers + 1 < SEALERS_WANTED { 2 } else { 1 }
}

/// Adds the manifests of an Agency that is run in this namespace, and of its Nodes, to `folder`, and returns the names
/// of the Nodes. `placed` is the number of nodes already added to the namespace, which offsets the ports of the new
/// ones.
pub(super) fn add_agency(
    folder: &mut Folder,
    (consortium, agency): (&str, &AgencyName),
    args: &NodeArgs,
    default_count: u8,
    ground: Ground,
    placed: usize,
) -> anyhow::Result<Vec<NodeName>> {
    folder.add(
        "agency.yaml",
        AGENCY,
        ("Agency", agency.as_str()),
        json!({"consortium": consortium}),
    )?;
    // A node has the same name in all namespaces. The agency's name as a prefix keeps two agencies that join at the
    // same time from choosing the same names.
    let numbered = |count: u8| (0..count).map(|it| NodeName::new(format!("{agency}-{it}"))).collect();
    let names: Result<Vec<_>, _> = match &args.nodes {
        Some(Nodes::Named(names)) => Ok(names.clone()),
        Some(Nodes::Count(count)) => numbered(*count),
        None => numbered(default_count),
    };
    let names = names?;
    for (index, name) in names.iter().enumerate() {
        let p2p = args
            .advertise
            .as_deref()
            .map(|it| p2p(it, args.passthrough, name, placed + index, ground));
        let storage = args.storage.as_ref().map(|size| json!({"size": size}));
        let spec = json!({"agency": agency, "p2p": p2p.transpose()?, "storage": storage});
        folder.add("nodes.yaml", NODE, ("Node", name.as_str()), spec)?;
    }
    Ok(names)
}

/// Builds a Node's `spec.p2p` from the values of `--advertise` and `--passthrough`. On a cluster each node gets its own
/// load balancer, unless it is behind the user's proxy. On a machine, `index` is added to the port.
fn p2p(
    advertise: &str,
    passthrough: bool,
    node: &NodeName,
    index: usize,
    (platform, first_port): Ground,
) -> anyhow::Result<Value> {
    let (host, port) = match advertise.rsplit_once(':') {
        Some((host, port)) if !advertise.ends_with(']') => {
            let port = port.parse::<u16>();
            (
                host,
                port.with_context(|| format!("--advertise {advertise}: accepted are HOST and HOST:PORT"))?,
            )
        }
        _ if passthrough => (advertise, PASSTHROUGH_PORT),
        _ => (advertise, first_port),
    };
    let address = |port: usize| format!("{}:{port}", host.replace("{node}", node.as_str()));
    let port = usize::from(port);
    Ok(match platform {
        Platform::Machine => {
            ensure!(
                !passthrough,
                "--passthrough is for clusters; on a machine, the nodes share one host with a port each, so leave it out"
            );
            let listen = if host.starts_with('[') { "::" } else { "0.0.0.0" };
            json!({"listen": listen, "port": port + index, "advertise": address(port + index)})
        }
        Platform::Cluster if passthrough => {
            let is_ip_address = host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
            ensure!(
                !is_ip_address && (index == 0 || host.contains("{node}")),
                "--advertise {advertise}: with --passthrough each node needs its own DNS name, such as {{node}}.bank.example"
            );
            json!({"advertise": address(port)})
        }
        Platform::Cluster => {
            ensure!(
                index == 0 || host.contains("{node}"),
                "--advertise {advertise}: each node has its own load balancer, so the host needs {{node}} in it"
            );
            json!({"service": {"type": "LoadBalancer"}, "port": port, "advertise": address(port)})
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn behind_a_proxy(advertise: &str, index: usize, platform: Platform) -> anyhow::Result<Value> {
        p2p(advertise, true, &NodeName::new("node-1")?, index, (platform, 30_300))
    }

    #[test]
    fn node_behind_a_proxy_keeps_its_port_and_gets_no_load_balancer() {
        for (advertise, address) in [
            ("{node}.bank.example", "node-1.bank.example:443"),
            ("{node}.bank.example:8443", "node-1.bank.example:8443"),
        ] {
            let found = behind_a_proxy(advertise, 1, Platform::Cluster).unwrap();
            assert_eq!(found, json!({"advertise": address}));
        }
    }

    #[test]
    fn address_that_a_proxy_cannot_route_is_refused() {
        for (advertise, index) in [("bank.example", 1), ("192.0.2.7", 0), ("[2001:db8::7]:443", 0)] {
            let error = behind_a_proxy(advertise, index, Platform::Cluster).unwrap_err();
            assert!(error.to_string().contains("its own DNS name"), "{error}");
        }
        assert!(behind_a_proxy("{node}.bank.example", 0, Platform::Machine).is_err());
    }
}
