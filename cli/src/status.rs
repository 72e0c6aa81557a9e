//! `althing status`: tables of the nodes and groups of this machine.

use std::collections::BTreeSet;

use althing_crds::v1alpha1::PermissionStatus;
use althing_operator::edge::local::LocalView;
use althing_operator::name::Namespace;
use althing_operator::permissions::{in_force, of_name};
use althing_operator::plan::ProcessState;

use crate::args::GlobalArgs;
use crate::output::{self, Format};
use crate::report::{self, MachineReport, MemberReport, NodeReport, PermissionReport};
use crate::table::{Table, or_dash};
use crate::{chain, state, vote};

/// Prints facts; false when a node is not ready.
pub(crate) async fn run(global: &GlobalArgs) -> anyhow::Result<bool> {
    let directory = state::directory(global)?;
    let view = LocalView::new(&directory);
    let mut report = report::fetch(&view).await?;
    let namespaces: BTreeSet<_> = report.groups.iter().map(|group| group.namespace.clone()).collect();
    for namespace in namespaces {
        // The other tables show why a namespace does not answer.
        report
            .permissions
            .extend(permissions(&view, &namespace).await.unwrap_or_default());
    }
    if report.nodes.is_empty() && global.output == Format::Table {
        output::line_to_stderr(&format!(
            "no node runs from {}; start some with althing up -f DIR",
            directory.display()
        ));
    }
    show(global, &report)?;
    Ok(report.nodes.iter().all(|node| node.state == ProcessState::Ready))
}

/// The facts in the format asked for.
pub(crate) fn show(global: &GlobalArgs, report: &MachineReport) -> anyhow::Result<()> {
    match global.output {
        Format::Json => output::json(report),
        Format::Table if report.nodes.is_empty() => Ok(()),
        Format::Table => {
            let mut tables = vec![node_table(report).to_string(), group_table(report).to_string()];
            tables.extend((!report.permissions.is_empty()).then(|| permission_table(report).to_string()));
            output::text(&tables.join("\n"))
        }
    }
}

async fn permissions(view: &LocalView, name: &str) -> anyhow::Result<Vec<PermissionReport>> {
    let namespace = Namespace::new(name)?;
    let accounts = vote::read_index(view, &namespace)?.accounts;
    let mut found = vec![];
    for (group, chain) in chain::fetch_chains(view, &namespace).await? {
        found.extend(
            in_force(&chain.governance, &accounts)
                .into_iter()
                .map(|status| PermissionReport {
                    namespace: name.to_owned(),
                    group: group.to_string(),
                    status,
                }),
        );
    }
    Ok(found)
}

fn permission_table(report: &MachineReport) -> Table {
    let mut table = Table::new(&["GROUP", "PERMISSION", "CHANGE", "ALLOWS"]);
    for PermissionReport { group, status, .. } in &report.permissions {
        let permission = of_name(status.permission).to_string();
        table.row(vec![
            group.clone(),
            permission,
            status.change.to_string(),
            allowed(status),
        ]);
    }
    table
}

/// A permission's entries on one line.
pub(crate) fn allowed(status: &PermissionStatus) -> String {
    match status.allow.as_slice() {
        [] => "nobody".to_owned(),
        entries => entries.join(", "),
    }
}

fn node_table(report: &MachineReport) -> Table {
    let mut table = Table::new(&[
        "NODE",
        "AGENCY",
        "STATE",
        "GROUP",
        "ROLE",
        "HEIGHT",
        "VIEW",
        "LAG",
        "PEERS",
        "CERTIFICATE UNTIL",
        "RPC",
        "P2P",
    ]);
    for node in &report.nodes {
        let shared = |state: &str, rest: [String; 5]| {
            let mut cells = vec![name_of(report, node), node.agency.clone(), state.to_owned()];
            cells.extend(rest);
            cells.push(or_dash(node.peers));
            cells.push(or_dash(
                node.certificate_not_after
                    .map(|moment| moment.strftime("%Y-%m-%d").to_string()),
            ));
            cells.extend([node.rpc.clone(), node.p2p.clone()]);
            cells
        };
        if node.groups.is_empty() {
            table.row(shared(
                state_label(node.state),
                ["-", "free", "-", "-", "-"].map(str::to_owned),
            ));
        }
        for member in &node.groups {
            let numbers = [member.height, member.view, member.lag].map(or_dash);
            let [height, view, lag] = numbers;
            let state = match member {
                MemberReport { forked: true, .. } => "forked",
                MemberReport { halted: true, .. } => "halted",
                MemberReport { abstains: true, .. } => "abstains",
                MemberReport { stands_still: true, .. } => "stands still",
                _ if node.state == ProcessState::Ready && member.is_outside() => "not serving",
                _ => state_label(node.state),
            };
            table.row(shared(
                state,
                [member.group.to_string(), member.role.clone(), height, view, lag],
            ));
        }
    }
    table
}

fn group_table(report: &MachineReport) -> Table {
    let mut table = Table::new(&[
        "GROUP",
        "NAME",
        "SEALERS",
        "LIVE",
        "FAULTS TOLERATED",
        "HEIGHT",
        "ETHEREUM ENDPOINT",
    ]);
    for group in &report.groups {
        table.row(vec![
            group.id.to_string(),
            group.name.clone(),
            group.sealers.to_string(),
            group.live_sealers.to_string(),
            group.faults_tolerated.to_string(),
            or_dash(group.height),
            or_dash(group.endpoint.as_deref()),
        ]);
    }
    table
}

/// The namespace is shown only if there are several.
fn name_of(report: &MachineReport, node: &NodeReport) -> String {
    if report.nodes.iter().all(|other| other.namespace == node.namespace) {
        node.name.clone()
    } else {
        format!("{}/{}", node.namespace, node.name)
    }
}

pub(crate) const fn state_label(state: ProcessState) -> &'static str {
    match state {
        ProcessState::Ready => "ready",
        ProcessState::Running => "not ready",
        ProcessState::Stopped => "stopped",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::tests::{node, report};

    #[test]
    fn node_outside_its_group_is_not_shown_as_ready() {
        let report = report(vec![node("a", Some(7), &["a"]), node("new", Some(0), &["a"])]);
        let table = node_table(&report).to_string();
        let ready: Vec<_> = table.lines().skip(1).map(|row| row.contains("ready")).collect();
        assert_eq!(ready, [true, false], "{table}");
    }
}
