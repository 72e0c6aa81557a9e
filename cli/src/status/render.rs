//! Formats the statuses of namespaces as tables or as JSON, for `status` and `up`.

use std::collections::BTreeMap;

use althing_crds::v1alpha1::PermissionStatus;
use althing_planner::governance::tolerance;
use althing_planner::health::status::ObjectRef;
use althing_planner::name::Namespace;
use althing_planner::permissions::of_name;
use althing_types::store::StoreState;
use althing_types::text::printable;
use serde::Serialize;

use crate::status::{
    BridgeState, Gap, GroupState, MemberHealth, MemberState, NamespaceStatus, NodeHealth, NodeState, ObjectSummary,
    Platform, Verdict, bridge_table, protocol_name,
};
use crate::terminal::paint::{Painter, Style};
use crate::terminal::table::{Table, or_dash};
use crate::terminal::wrap::{COLUMNS, wrap};

/// The JSON document that `status -o json` prints.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report<'a> {
    nodes: Vec<&'a NodeState>,
    groups: Vec<&'a GroupState>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    permissions: Vec<Permission<'a>>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    bridges: Vec<&'a BridgeState>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    external_nodes: Vec<&'a NodeState>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    objects: Vec<&'a ObjectSummary>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    keys: Vec<&'a super::KeyPlace>,
    /// The queries that failed, each with its reason.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    unknown: Vec<String>,
}

/// A group's current `read`, `send` or `deploy` permission, with the namespace and the group's name for display.
#[derive(Serialize)]
struct Permission<'a> {
    namespace: &'a Namespace,
    group: String,
    #[serde(flatten)]
    status: &'a PermissionStatus,
}

/// Returns the nodes that run, or should run, in any of these namespaces.
pub fn own_nodes(statuses: &[NamespaceStatus]) -> impl Iterator<Item = &NodeState> {
    statuses.iter().flat_map(NamespaceStatus::own_nodes)
}

/// Returns the groups that local nodes run or should run, each with the status of its namespace.
fn groups(statuses: &[NamespaceStatus]) -> impl Iterator<Item = (&NamespaceStatus, &GroupState)> {
    let all = statuses
        .iter()
        .flat_map(|status| status.groups.iter().map(move |group| (status, group)));
    all.filter(|(status, group)| status.hosts(group.id).next().is_some())
}

fn permissions(statuses: &[NamespaceStatus]) -> impl Iterator<Item = Permission<'_>> {
    // Without the chain's state the permissions are the recorded ones, which only an operator keeps up to date.
    let read = groups(statuses).filter(|(status, group)| group.chain.is_some() || status.platform == Platform::Cluster);
    read.flat_map(|(_, group)| {
        group.permissions.iter().map(|status| Permission {
            namespace: &group.namespace,
            group: group.label(),
            status,
        })
    })
}

/// Formats the statuses as one JSON document.
pub fn json(statuses: &[NamespaceStatus]) -> anyhow::Result<String> {
    let report = Report {
        nodes: own_nodes(statuses).collect(),
        groups: groups(statuses).map(|(_, group)| group).collect(),
        permissions: permissions(statuses).collect(),
        external_nodes: external_nodes(statuses).collect(),
        objects: statuses.iter().flat_map(|it| &it.objects).collect(),
        keys: statuses.iter().flat_map(|it| &it.keys).collect(),
        unknown: failed_queries(statuses),
        bridges: statuses.iter().flat_map(|status| &status.bridges).collect(),
    };
    Ok(serde_json::to_string_pretty(&report)? + "\n")
}

/// Formats the statuses as text. Unless `is_wide`, some columns are left out and long names are shortened.
pub fn tables(statuses: &[NamespaceStatus], is_wide: bool, paint: Painter) -> String {
    let width = if is_wide { usize::MAX } else { COLUMNS };
    let nodes = node_table(statuses, is_wide).fitted(width, paint);
    let all = [
        nodes,
        external_table(statuses).fitted(width, paint),
        group_tables(statuses, width, paint),
        bridges(statuses, width, paint),
        store_table(statuses).fitted(width, paint),
        key_table(statuses).fitted(usize::MAX, paint),
        space_lines(statuses, width, paint),
        program_table(statuses, is_wide).fitted(width, paint),
        permission_table(statuses).fitted(usize::MAX, paint),
        object_table(statuses).fitted(width, paint),
        problem_lines(statuses, width, paint),
    ];
    all.into_iter()
        .filter(|it| !it.is_empty())
        .collect::<Vec<_>>()
        .join("\n")
}

/// Formats the table of token bridges and their health. Returns an empty string if there are no bridges.
pub fn bridges(statuses: &[NamespaceStatus], width: usize, paint: Painter) -> String {
    let all = statuses.iter().flat_map(|status| &status.bridges);
    let named = all.map(|it| (qualified(statuses, &it.namespace, it.name.as_str()), it));
    bridge_table::text(named, width, paint)
}

/// Builds the table that shows which nodes run which image or executable. Unless `is_wide`, it is empty while all nodes
/// run the same one, so it appears only during an unfinished upgrade.
fn program_table(statuses: &[NamespaceStatus], is_wide: bool) -> Table {
    let mut programs: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for node in own_nodes(statuses).filter(|node| node.state.is_running()) {
        if let Some(program) = &node.image {
            programs
                .entry(program)
                .or_default()
                .push(qualified(statuses, &node.namespace, node.name.as_str()));
        }
    }
    let mut table = Table::new(&["PROGRAM", "NODES"]);
    if is_wide || programs.len() > 1 {
        for (program, nodes) in programs {
            table.row(vec![program.to_owned(), nodes.join(", ")]);
        }
    }
    table
}

/// Formats the notes about each local node: why it is not ready, how long its disk will last, when it was backed up,
/// and which old data it lacks. Returns an empty string if there are no notes.
fn space_lines(statuses: &[NamespaceStatus], width: usize, paint: Painter) -> String {
    let notes = statuses.iter().flat_map(|status| {
        let named = move |(node, style, text): (&NodeState, Style, String)| {
            (
                style,
                format!("{}: {text}", qualified(statuses, &node.namespace, node.name.as_str())),
            )
        };
        unready_notes(status).chain(space_notes(status)).map(named)
    });
    let lines = notes.flat_map(|(style, text)| wrap(&text, width).into_iter().map(move |line| (style, line)));
    lines
        .map(|(style, line)| format!("{}\n", paint.paint(style, &line)))
        .collect()
}

/// Returns each node's reasons for not being ready. They are the only sign of progress while a node joins from a snapshot.
fn unready_notes(status: &NamespaceStatus) -> impl Iterator<Item = (&NodeState, Style, String)> {
    status.own_nodes().flat_map(|node| {
        let steps = node.groups.iter().filter_map(|it| it.message.as_ref());
        steps.map(move |step| (node, Style::Waiting, printable(step)))
    })
}

/// Returns a note that gives the oldest block whose state a node has, and the members that have the older states.
/// Returns `None` if the node has all states.
fn states_note(status: &NamespaceStatus, member: &crate::status::MemberState) -> Option<String> {
    let first = member.states_from()?;
    let others = match status.nodes_with_all_states(member.group).as_slice() {
        [] => "no connected member has all states".to_owned(),
        names => format!("all states are on {}", names.join(", ")),
    };
    Some(format!(
        "group {} has states from block {first}; {others}",
        member.group
    ))
}

/// Returns the notes that `status` prints about disks, backups, old blocks and old states, each with its node and its
/// terminal style.
fn space_notes(status: &NamespaceStatus) -> Vec<(&NodeState, Style, String)> {
    let mut notes = Vec::new();
    for node in status.own_nodes() {
        if let Some(disk) = node.disk {
            let style = if disk.runs_out() { Style::Waiting } else { Style::Plain };
            notes.push((node, style, format!("the disk lasts {disk}")));
        }
        for (group, backup) in node
            .groups
            .iter()
            .filter_map(|it| Some((it.group, it.backup.as_ref()?)))
        {
            let (style, text) = crate::backup::note(backup);
            notes.push((node, style, format!("group {group} {text}")));
        }
        let states = node.groups.iter().filter_map(|member| states_note(status, member));
        notes.extend(states.map(|text| (node, Style::Plain, text)));
        for (group, past) in node.groups.iter().filter_map(|it| Some((it.group, it.past.as_ref()?))) {
            if past.oldest.receipt > 1 {
                let names: Vec<String> = past.kept_by.iter().map(|id| status.node_label(id)).collect();
                let first = past.oldest.receipt;
                let others = if names.is_empty() {
                    "no connected member has the earlier ones".to_owned()
                } else {
                    format!("all blocks are on {}", names.join(", "))
                };
                notes.push((
                    node,
                    Style::Plain,
                    format!("group {group} has blocks from block {first}; {others}"),
                ));
            }
            if let Some(why) = &past.waits {
                let why = printable(why);
                notes.push((
                    node,
                    Style::Plain,
                    format!("group {group} keeps more than its retention: {why}"),
                ));
            }
        }
    }
    notes
}

/// Returns the nodes that are run outside these namespaces. Nodes in the state `Stopped` are excluded even if `is_own`
/// is false, because they belong to these namespaces and only await their first start.
fn external_nodes(statuses: &[NamespaceStatus]) -> impl Iterator<Item = &NodeState> {
    let nodes = statuses.iter().flat_map(|it| &it.nodes);
    nodes.filter(|it| !it.is_own && it.state != NodeHealth::Stopped)
}

fn external_table(statuses: &[NamespaceStatus]) -> Table {
    let mut table = Table::new(&["EXTERNAL NODE", "AGENCY", "STATE", "GROUP", "ROLE"]);
    for node in external_nodes(statuses) {
        for member in node
            .groups
            .iter()
            .map(Some)
            .chain(node.groups.is_empty().then_some(None))
        {
            table.row(vec![
                qualified(statuses, &node.namespace, node.name.as_str()),
                or_dash(node.agency.as_ref()),
                node.state.as_str().to_owned(),
                or_dash(member.map(|it| it.group)),
                member.map_or("free", |it| it.role.into()).to_owned(),
            ]);
        }
    }
    table
}

/// Lists the Kubernetes objects, except for healthy Nodes, which the table of nodes covers.
fn object_table(statuses: &[NamespaceStatus]) -> Table {
    let mut table = Table::new(&["OBJECT", "STATE", "CERT UNTIL", "GENESIS"]);
    let objects = statuses.iter().flat_map(|it| &it.objects);
    for it in objects.filter(|it| !(matches!(it.object, ObjectRef::Node(_)) && it.state.is_ready())) {
        let suffix = if it.external { " (external)" } else { "" };
        let cells = vec![
            qualified(statuses, &it.namespace, &format!("{}{suffix}", it.object)),
            it.state.state.as_str().to_owned(),
            or_dash(it.certificate_not_after.map(|moment| moment.strftime("%Y-%m-%d"))),
            or_dash(
                it.genesis_hash
                    .map(|hash| alloy_primitives::hex::encode_prefixed(&hash[..6])),
            ),
        ];
        table.painted_row(cells, 1, it.state.state.style());
    }
    table
}

/// Describes what could not be read. Nodes with the same cause share a line.
fn failed_queries(statuses: &[NamespaceStatus]) -> Vec<String> {
    let mut causes: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for node in own_nodes(statuses).filter(|it| it.state != NodeHealth::Suspended) {
        if let Some(cause) = &node.unreachable {
            let name = qualified(statuses, &node.namespace, node.name.as_str());
            causes.entry(cause.message()).or_default().push(name);
        }
    }
    let nodes = causes
        .iter()
        .map(|(cause, nodes)| format!("{}: {cause}", nodes.join(", ")));
    let gaps = statuses.iter().flat_map(|it| &it.gaps);
    nodes
        .chain(
            gaps.filter(|it| matches!(it, Gap::Other(_) | Gap::Outside { .. }))
                .map(Gap::to_string),
        )
        .collect()
}

/// Formats the messages of objects that are not ready, followed by the failed queries.
fn problem_lines(statuses: &[NamespaceStatus], width: usize, paint: Painter) -> String {
    let mut lines = String::new();
    let mut push = |style, text: String| {
        lines.extend(wrap(&text, width).iter().map(|line| paint.paint(style, line) + "\n"));
    };
    for it in statuses.iter().flat_map(|it| &it.objects) {
        let name = qualified(statuses, &it.namespace, &it.object.to_string());
        if let Some(message) = &it.state.message {
            let reason = it.state.reason.as_deref().unwrap_or_else(|| it.state.state.as_str());
            push(it.state.state.style(), format!("{name}: {reason}: {message}"));
        }
        if let Some(risk) = &it.at_risk {
            push(Style::Waiting, format!("{name}: {risk}"));
        }
    }
    for query in failed_queries(statuses) {
        push(Style::Dim, format!("? {query}"));
    }
    for status in statuses {
        if status.objects.iter().any(|it| !it.state.is_ready()) {
            push(
                Style::Dim,
                format!("kubectl althing doctor -n {} explains the problems", status.namespace),
            );
        }
    }
    lines
}

/// Lists where the keys of agencies and consortiums with an HSM are.
fn key_table(statuses: &[NamespaceStatus]) -> Table {
    let mut table = Table::new(&["KEY", "KEPT IN", "URI"]);
    for status in statuses {
        for key in &status.keys {
            let (place, style) = match (&key.uri, status.platform) {
                (Some(_), _) => ("HSM", Style::Good),
                (None, Platform::Cluster) => ("Secret", Style::Waiting),
                (None, Platform::Machine) => ("file", Style::Waiting),
            };
            let name = qualified(statuses, &key.namespace, &key.identity.to_string());
            let uri = key.uri.as_deref().unwrap_or("-");
            table.painted_row(vec![name, place.to_owned(), uri.to_owned()], 1, style);
        }
    }
    table
}

fn store_table(statuses: &[NamespaceStatus]) -> Table {
    let mut table = Table::new(&["NODE", "GROUP", "DATABASE", "ENGINE", "ADDRESS"]);
    for node in own_nodes(statuses) {
        for (group, store) in node.groups.iter().filter_map(|it| Some((it.group, it.store.as_ref()?))) {
            let (state, style) = match store.state {
                StoreState::Ready => ("ready", Style::Good),
                StoreState::MovedOut => ("moved out", Style::Good),
                StoreState::Slow => ("slow", Style::Waiting),
                StoreState::TakingOver => ("taking over", Style::Waiting),
                StoreState::MovingIn => ("moving in", Style::Waiting),
                StoreState::MovingOut => ("moving out", Style::Waiting),
                StoreState::Unreachable => ("unreachable", Style::Bad),
                StoreState::Refused => ("refused", Style::Bad),
                StoreState::Fenced => ("fenced", Style::Bad),
            };
            let percent = store.percent.map(|percent| format!(" {percent} %")).unwrap_or_default();
            let name = qualified(statuses, &node.namespace, node.name.as_str());
            let cells = vec![
                name,
                group.to_string(),
                format!("{state}{percent}"),
                store.engine.clone(),
                store.address.clone(),
            ];
            table.painted_row(cells, 2, style);
        }
    }
    table
}

fn permission_table(statuses: &[NamespaceStatus]) -> Table {
    let mut table = Table::new(&["GROUP", "PERMISSION", "CHANGE", "ALLOWS"]);
    for Permission { group, status, .. } in permissions(statuses) {
        let permission = of_name(status.permission).to_string();
        table.row(vec![group, permission, status.change.to_string(), allowed(status)]);
    }
    table
}

/// Formats the allow list of a permission as a comma-separated line, or as "nobody" if the list is empty.
pub(crate) fn allowed(status: &PermissionStatus) -> String {
    match status.allow.as_slice() {
        [] => "nobody".to_owned(),
        entries => entries.join(", "),
    }
}

fn node_table(statuses: &[NamespaceStatus], is_wide: bool) -> Table {
    const HEADERS: [&str; 13] = [
        "NODE",
        "AGENCY",
        "STATE",
        "GROUP",
        "ROLE",
        "HEIGHT",
        "LAG",
        "PEERS",
        "CERT UNTIL",
        "VIEW",
        "NODEID",
        "RPC",
        "P2P",
    ];
    const NARROW: &[&str] = HEADERS.split_at(9).0;
    let headers = if is_wide { &HEADERS } else { NARROW };
    let mut table = Table::new(headers);
    for node in own_nodes(statuses) {
        let members = node.groups.iter().map(Some);
        for member in members.chain(node.groups.is_empty().then_some(None)) {
            let (state, style) = node_state(node, member);
            let mut cells = vec![
                qualified(statuses, &node.namespace, node.name.as_str()),
                or_dash(node.agency.as_ref()),
                state.to_owned(),
                or_dash(member.map(|it| it.group)),
                member.map_or("free", |it| it.role.into()).to_owned(),
                or_dash(member.and_then(|it| it.height)),
                or_dash(member.and_then(|it| it.lag)),
                or_dash(node.peers.as_ref().map(|peers| peers.len())),
                or_dash(node.certificate_not_after.map(|moment| moment.strftime("%Y-%m-%d"))),
                or_dash(member.and_then(|it| it.view)),
                or_dash(node.node_id.map(|id| id.short())),
                or_dash(node.listeners.rpc.as_ref().or(node.listeners.rpc_in_cluster.as_ref())),
                or_dash(node.listeners.p2p.as_ref()),
            ];
            cells.truncate(headers.len());
            table.painted_row(cells, 2, style);
        }
    }
    table
}

/// Returns the text and style of the STATE column for a node in one of its groups. The most severe state that applies
/// is shown.
fn node_state(node: &NodeState, member: Option<&MemberState>) -> (&'static str, Style) {
    match (member.map(|member| member.health), node.state) {
        (Some(health @ (MemberHealth::Forked | MemberHealth::Halted | MemberHealth::Stalled)), _) => {
            (health.into(), Style::Bad)
        }
        (Some(health @ (MemberHealth::Abstains | MemberHealth::NotRunning)), _) => (health.into(), Style::Waiting),
        (Some(MemberHealth::NotMember), NodeHealth::Ready) => ("not serving", Style::Waiting),
        // A ready pod does not prove that each of its groups is in sync.
        (_, NodeHealth::Ready) if node.is_hidden() => ("?", Style::Waiting),
        (Some(health @ MemberHealth::NotReady), NodeHealth::Ready) => (health.into(), Style::Waiting),
        (_, state @ NodeHealth::Ready) => (state.as_str(), Style::Good),
        (_, state @ NodeHealth::Stopped) => (state.as_str(), Style::Bad),
        (_, state @ NodeHealth::Suspended) => (state.as_str(), Style::Dim),
        (_, state) => (state.as_str(), Style::Waiting),
    }
}

/// Formats the table of groups and their health, followed by notes on the powers of single agencies, protocol versions
/// and archive nodes, and by each group's chain id and URL.
pub fn group_tables(statuses: &[NamespaceStatus], width: usize, paint: Painter) -> String {
    let mut table = Table::new(&["GROUP", "NAME", "PROTOCOL", "LEADER", "LIVE", "HEIGHT", "VERDICT"]);
    let mut notes = String::new();
    for (status, group) in groups(statuses) {
        let id = qualified(statuses, &group.namespace, &group.id.to_string());
        let live = group.live_sealers.map_or_else(|| "?".to_owned(), |it| it.to_string());
        let cells = vec![
            id.clone(),
            or_dash(group.name.as_ref()),
            or_dash(group.protocol.map(protocol_name)),
            or_dash(group.leader.map(|leader| status.node_label(&leader))),
            format!("{live} of {}", group.sealers.len()),
            or_dash(group.height),
            group.verdict.as_str().to_owned(),
        ];
        table.painted_row(cells, 6, verdict_style(group.verdict));
        if let Some(found) = &group.tolerance {
            let style = if group.unaccepted_powers.is_empty() {
                Style::Plain
            } else {
                Style::Waiting
            };
            let lines = wrap(&format!("group {id}: {}", tolerance::describe(found)), width);
            notes.extend(lines.iter().map(|line| paint.paint(style, line) + "\n"));
            if found.agencies > 1 && !found.alone.is_empty() {
                notes += "  This is not a fault. It is the trust that these sealers and votes require.\n";
            }
        }
        if let Some(raised) = group.raised {
            notes += &format!("group {id}: {raised}\n");
        }
        for extension in &group.extensions {
            notes += &format!("group {id}: extension {extension}\n");
        }
        for link in &group.links {
            let text = format!("group {id}: {}", althing_planner::links::describe(link));
            notes += &(wrap(&text, width).join("\n") + "\n");
        }
        for relayer in &group.relayers {
            notes += &format!(
                "group {id}: the relayer for chain {} sends as\n  {} with standard cryptography\n  {} with SM\n",
                relayer.chain_id, relayer.account, relayer.sm_account
            );
        }
        if let Some(progress) = status.loading(group.id) {
            notes += &(wrap(&format!("group {id}: {progress}"), width).join("\n") + "\n");
        }
        if let Some(silent) = status.silent_note(group) {
            notes += &(wrap(&format!("group {id}: {silent}"), width).join("\n") + "\n");
        }
        let archives = status.archive_nodes(group.id);
        if !archives.is_empty() {
            notes += &format!("group {id}: archive nodes: {}\n", archives.join(", "));
        }
    }
    let all = [
        table.fitted(width, paint),
        notes,
        endpoint_table(&endpoints(statuses), paint),
    ];
    all.into_iter()
        .filter(|it| !it.is_empty())
        .collect::<Vec<_>>()
        .join("\n")
}

/// What an Ethereum client needs to connect to a group.
#[derive(Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Endpoint {
    /// The group's number, after its namespace if several are shown.
    group: String,
    chain_id: Option<u64>,
    /// The JSON-RPC URL, or `None` if no member runs. On a cluster, only pods can use it.
    url: Option<String>,
}

/// Returns the endpoint of each group that nodes of these namespaces run.
pub fn endpoints(statuses: &[NamespaceStatus]) -> Vec<Endpoint> {
    let all = groups(statuses).map(|(_, group)| Endpoint {
        group: qualified(statuses, &group.namespace, &group.id.to_string()),
        chain_id: group.chain_id,
        url: group.endpoint.clone().or_else(|| group.endpoint_in_cluster.clone()),
    });
    all.filter(|it| it.chain_id.is_some() || it.url.is_some()).collect()
}

/// Formats the table of chain ids and URLs. Returns an empty string if there are no endpoints.
pub fn endpoint_table(endpoints: &[Endpoint], paint: Painter) -> String {
    let mut table = Table::new(&["GROUP", "CHAIN ID", "URL"]);
    for it in endpoints {
        table.row(vec![it.group.clone(), or_dash(it.chain_id), or_dash(it.url.as_ref())]);
    }
    // Not shortened, so that a URL can be copied.
    table.fitted(usize::MAX, paint)
}

const fn verdict_style(verdict: Verdict) -> Style {
    match verdict {
        Verdict::Healthy => Style::Good,
        Verdict::AtRisk | Verdict::Unknown => Style::Waiting,
        Verdict::Stalled | Verdict::Forked => Style::Bad,
        Verdict::Suspended => Style::Dim,
    }
}

/// Returns `name` for display, prefixed with `namespace/` if the output covers more than one namespace.
fn qualified(statuses: &[NamespaceStatus], namespace: &Namespace, name: &str) -> String {
    let mut shown = statuses
        .iter()
        .filter(|it| it.own_nodes().next().is_some() || !it.objects.is_empty());
    if shown.all(|it| it.namespace == *namespace) {
        name.to_owned()
    } else {
        format!("{namespace}/{name}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::status::{node, observation, status_of};

    #[test]
    fn status_tells_the_days_of_a_disk_and_the_pruned_blocks() {
        let nodes = ["a", "b"].map(|name| node(name, Some(9_000), &["a", "b"]));
        let [pruned, keeper] = nodes;
        let pruned = pruned.with(|report| {
            let past = report.past.insert(Default::default());
            past.oldest.receipt = 7_001;
            past.kept_by = vec![report.sealers[1]];
            past.waits = Some("a\nreason".to_owned());
        });
        let keeper = keeper.with(|report| report.past.insert(Default::default()).oldest.receipt = 801);
        let mut seen = observation(vec![pruned, keeper]);
        let disk = althing_types::status::DiskStatus {
            size_bytes: 20 << 30,
            free_bytes: 10 << 30,
            growth_bytes_per_day: 50_000 * 86_400,
        };
        seen.answers.values_mut().last().unwrap().report.as_mut().unwrap().disk = Some(disk);
        let text = tables(&[NamespaceStatus::of(&seen)], false, Painter::OFF);
        let lines = "
a: group 1 has blocks from block 7001; all blocks are on b
a: group 1 keeps more than its retention: a reason
b: the disk lasts 2 days (10240 MiB free, 4120 MiB more a day)
b: group 1 has blocks from block 801; no connected member has the earlier ones
";
        assert!(text.contains(lines), "{text}");
    }

    #[test]
    fn status_names_the_archive_nodes_and_tells_of_missing_states() {
        let joined = node("a", Some(90), &["a", "b"]).with(|it| it.past.insert(Default::default()).oldest.state = 30);
        let text = tables(&[status_of(vec![joined.clone()])], false, Painter::OFF);
        assert!(
            text.contains("a: group 1 has states from block 30; no connected member has all states"),
            "{text}"
        );
        let archive = node("b", Some(90), &["a", "b"]).with(|it| {
            it.history.archive_nodes.extend(&it.live);
            it.history.with_all_states.extend(&it.live);
        });
        let text = tables(&[status_of(vec![joined, archive])], false, Painter::OFF);
        assert!(text.contains("from block 30; all states are on b\n"), "{text}");
        assert!(text.contains("group 1: archive nodes: b\n"), "{text}");
    }

    #[test]
    fn status_tells_the_step_of_a_node_that_joins() {
        let joiner = node("b", Some(0), &["a", "b"]).with(|it| it.not_ready = Some("group 1 joins".into()));
        let seen = observation(vec![node("a", Some(9_000), &["a", "b"]), joiner]);
        let text = tables(&[NamespaceStatus::of(&seen)], false, Painter::OFF);
        assert!(text.contains("\nb: group 1 joins\n"), "{text}");
    }

    #[test]
    fn node_outside_its_group_is_not_shown_as_ready() {
        let statuses = [status_of(vec![
            node("a", Some(7), &["a"]),
            node("new", Some(0), &["a"]),
        ])];
        let table = node_table(&statuses, false).to_string();
        let ready: Vec<_> = table.lines().skip(1).map(|row| row.contains("ready")).collect();
        assert_eq!(ready, [true, false], "{table}");
    }

    #[test]
    fn tables_fit_80_columns_and_keep_the_verdict_whole() {
        let long = "node-with-the-longest-name-of-them-all";
        let statuses = [status_of(vec![node(long, Some(12_345_678), &[long])])];
        let text = tables(&statuses, false, Painter::OFF);
        assert!(text.lines().all(|line| line.chars().count() <= 80), "{text}");
        for words in ["PBFT", "1 of 1", "12345678", "one more failure stops it"] {
            assert!(text.contains(words), "{text}");
        }
        assert!(tables(&statuses, true, Painter::OFF).contains(long));
    }

    #[test]
    fn unknown_number_of_live_sealers_is_null() {
        let mut seen = observation(vec![node("a", None, &[])]);
        let group = |seen: &_| serde_json::to_value(&NamespaceStatus::of(seen).groups[0]).unwrap();
        assert_eq!(group(&seen)["liveSealers"], 0);
        seen.answers.get_mut("a").unwrap().report = Err(crate::status::Unreachable::Forbidden(String::new()));
        assert_eq!(group(&seen).get("liveSealers"), Some(&serde_json::Value::Null));
    }
}
