//! The tree → text of at most 80 columns. Pure.

use std::collections::BTreeMap;
use std::fmt::Display;

use althing_cli::status::command::verdict_style;
use althing_cli::status::{MemberHealth, protocol_name};
use althing_cli::terminal::paint::{Painter, Style};
use althing_cli::terminal::wrap::{COLUMNS as WIDTH, elide_middle, wrap};

use super::model::{AgencyBranch, ConsortiumBranch, GroupBranch, Membership, NodeBranch, Tree};
use crate::state::ObjectState;

/// Widths of the columns after the name: role, state, height, lag, end of the certificate.
const COLUMNS: [usize; 5] = [8, 12, 9, 5, 10];
/// Columns of a group: state, protocol, leader, live sealers, height.
const GROUP_COLUMNS: [usize; 5] = [11, 8, 10, 8, 9];
/// Between two columns.
const GAP: usize = 2;

/// The text of one namespace.
pub(crate) fn text(tree: &Tree, paint: Painter) -> String {
    let mut rows = vec![];
    for consortium in &tree.consortiums {
        consortium_rows(consortium, &mut rows);
    }
    let taken: usize = COLUMNS.iter().map(|width| width + GAP).sum();
    let names = rows
        .iter()
        .filter_map(|row| row.cells.as_ref().map(|_| row.label.chars().count()));
    let first = names
        .max()
        .unwrap_or(0)
        .max(tree.namespace.chars().count())
        .min(WIDTH - taken);
    let mut lines = vec![];
    let headers = ["ROLE", "STATE", "HEIGHT", "LAG", "CERT UNTIL"].map(|header| (header.to_owned(), Style::Dim));
    lines.push(line((&tree.namespace, Style::Strong), first, &COLUMNS, &headers, paint));
    for row in &rows {
        match &row.cells {
            Some(cells) => lines.push(line((&row.label, Style::Plain), first, &COLUMNS, cells, paint)),
            None => lines.push(format!("{}{}", row.label, paint.paint(row.style, &row.note))),
        }
    }
    group_lines(tree, paint, &mut lines);
    let groups = tree.consortiums.iter().flat_map(|it| &it.groups);
    for group in groups {
        lines.extend(group.raised.map(|raised| format!("{}: {raised}", group.name)));
        if !group.archive_nodes.is_empty() {
            lines.push(format!(
                "{}: archive nodes: {}",
                group.name,
                group.archive_nodes.join(", ")
            ));
        }
    }
    bridge_lines(tree, paint, &mut lines);
    image_lines(tree, &mut lines);
    lines.extend((!tree.space.is_empty()).then(String::new));
    lines.extend(tree.space.iter().flat_map(|text| wrap(text, WIDTH)));
    unknown_lines(tree, paint, &mut lines);
    lines.join("\n") + "\n"
}

/// One line of the tree: an object with its cells, or a note under one.
struct Row {
    label: String,
    cells: Option<[(String, Style); 5]>,
    note: String,
    style: Style,
}

type Cell = (String, Style);

fn cell(value: Option<impl Display>) -> Cell {
    (
        value.map_or_else(|| "?".to_owned(), |value| value.to_string()),
        Style::Plain,
    )
}

fn empty_cell() -> Cell {
    (String::new(), Style::Plain)
}

fn date(moment: Option<jiff::Timestamp>) -> Cell {
    (
        moment.map_or_else(String::new, |moment| moment.strftime("%Y-%m-%d").to_string()),
        Style::Plain,
    )
}

fn state_cell(state: &ObjectState) -> Cell {
    (state.state.as_str().to_owned(), state.state.style())
}

fn consortium_rows(consortium: &ConsortiumBranch, rows: &mut Vec<Row>) {
    let label = format!("Consortium/{}", consortium.name);
    let until = date(consortium.certificate_not_after);
    rows.push(object(
        label,
        [
            empty_cell(),
            state_cell(&consortium.state),
            empty_cell(),
            empty_cell(),
            until,
        ],
    ));
    let bar = if consortium.agencies.is_empty() { "   " } else { "│  " };
    notes(&consortium.state, bar, rows);
    for (position, agency) in consortium.agencies.iter().enumerate() {
        agency_rows(agency, position + 1 == consortium.agencies.len(), rows);
    }
}

fn agency_rows(agency: &AgencyBranch, is_last: bool, rows: &mut Vec<Row>) {
    let (branch, bar) = branch(is_last);
    let until = date(agency.certificate_not_after);
    let role = ownership_cell(agency.external);
    rows.push(object(
        format!("{branch}Agency/{}", agency.name),
        [role, state_cell(&agency.state), empty_cell(), empty_cell(), until],
    ));
    let deeper = if agency.nodes.is_empty() { "   " } else { "│  " };
    notes(&agency.state, &format!("{bar}{deeper}"), rows);
    for (position, node) in agency.nodes.iter().enumerate() {
        node_rows(node, bar, position + 1 == agency.nodes.len(), rows);
    }
}

fn node_rows(node: &NodeBranch, above: &str, is_last: bool, rows: &mut Vec<Row>) {
    let (branch, bar) = branch(is_last);
    let role = match (node.external, node.groups.is_empty()) {
        (false, true) => ("free".to_owned(), Style::Plain),
        (external, _) => ownership_cell(external),
    };
    let until = date(node.certificate_not_after);
    rows.push(object(
        format!("{above}{branch}Node/{}", node.name),
        [role, state_cell(&node.state), empty_cell(), empty_cell(), until],
    ));
    let deeper = if node.groups.is_empty() { "   " } else { "│  " };
    notes(&node.state, &format!("{above}{bar}{deeper}"), rows);
    for (position, membership) in node.groups.iter().enumerate() {
        let is_last = position + 1 == node.groups.len();
        membership_rows(membership, node.external, &format!("{above}{bar}"), is_last, rows);
    }
}

fn membership_rows(found: &Membership, external: bool, above: &str, is_last: bool, rows: &mut Vec<Row>) {
    let (branch, bar) = branch(is_last);
    // External nodes cannot be queried.
    let known = |value: Option<u64>| if external { empty_cell() } else { cell(value) };
    let state = match found.state {
        None if external => empty_cell(),
        None => ("?".to_owned(), Style::Waiting),
        Some(state) => {
            let style = match state {
                MemberHealth::InSync => Style::Good,
                MemberHealth::Halted | MemberHealth::Forked | MemberHealth::StandsStill => Style::Bad,
                _ => Style::Waiting,
            };
            (<&str>::from(state).to_owned(), style)
        }
    };
    rows.push(object(
        format!("{above}{branch}{}", found.group),
        [
            cell(found.role),
            state,
            known(found.height),
            known(found.lag),
            empty_cell(),
        ],
    ));
    if let Some(message) = &found.message {
        note(message, &format!("{above}{bar}   "), Style::Waiting, rows);
    }
}

fn ownership_cell(external: bool) -> Cell {
    (if external { "external" } else { "" }.to_owned(), Style::Dim)
}

const fn branch(is_last: bool) -> (&'static str, &'static str) {
    if is_last {
        ("└─ ", "   ")
    } else {
        ("├─ ", "│  ")
    }
}

fn object(label: String, cells: [Cell; 5]) -> Row {
    Row {
        label,
        cells: Some(cells),
        note: String::new(),
        style: Style::Plain,
    }
}

/// Why an object is not as it should be, under it.
fn notes(state: &ObjectState, bars: &str, rows: &mut Vec<Row>) {
    if let Some(text) = reason_and_message(state) {
        note(&text, bars, state.state.style(), rows);
    }
}

fn reason_and_message(state: &ObjectState) -> Option<String> {
    let message = state.message.as_ref()?;
    Some(match &state.reason {
        Some(reason) => format!("{reason}: {message}"),
        _ => message.clone(),
    })
}

fn note(text: &str, bars: &str, style: Style, rows: &mut Vec<Row>) {
    for text in wrap(text, WIDTH.saturating_sub(bars.chars().count())) {
        rows.push(Row {
            label: bars.to_owned(),
            cells: None,
            note: text,
            style,
        });
    }
}

/// A name and its cells, each as wide as its column; nothing after the last word.
fn line(name: (&str, Style), first: usize, columns: &[usize], cells: &[Cell], paint: Painter) -> String {
    let mut text = String::new();
    // Spaces are written only before the next word.
    let mut padding = 0;
    for (width, (word, style)) in std::iter::once(&first)
        .chain(columns)
        .zip(std::iter::once(&(name.0.to_owned(), name.1)).chain(cells))
    {
        let word = elide_middle(word, *width);
        if !word.is_empty() {
            text.extend(std::iter::repeat_n(' ', padding));
            padding = 0;
            text.push_str(&paint.paint(*style, &word));
        }
        padding += width - word.chars().count() + GAP;
    }
    text
}

/// Each image with the nodes that run it.
fn image_lines(tree: &Tree, lines: &mut Vec<String>) {
    let agencies = tree.consortiums.iter().flat_map(|consortium| &consortium.agencies);
    let mut images: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for node in agencies.flat_map(|agency| &agency.nodes) {
        if let Some(image) = &node.image {
            images.entry(image).or_default().push(&node.name);
        }
    }
    lines.extend((!images.is_empty()).then(String::new));
    for (image, nodes) in images {
        lines.extend(wrap(&format!("image {image}: {}", nodes.join(", ")), WIDTH));
    }
}

fn group_lines(tree: &Tree, paint: Painter, lines: &mut Vec<String>) {
    let groups: Vec<&GroupBranch> = tree
        .consortiums
        .iter()
        .flat_map(|consortium| &consortium.groups)
        .collect();
    if groups.is_empty() {
        return;
    }
    let taken: usize = GROUP_COLUMNS.iter().map(|width| width + GAP).sum();
    let label = |group: &GroupBranch| format!("Group/{} ({})", group.name, group.group_id);
    let longest = groups.iter().map(|group| label(group).chars().count()).max();
    let first = longest.unwrap_or(0).min(WIDTH - taken);
    let headers = ["STATE", "PROTOCOL", "LEADER", "LIVE", "HEIGHT"];
    let headers = headers.map(|header| (header.to_owned(), Style::Dim));
    lines.push(String::new());
    lines.push(line(("GROUP", Style::Dim), first, &GROUP_COLUMNS, &headers, paint));
    for group in groups {
        let cells = [
            state_cell(&group.state),
            (group.protocol.map_or("-", protocol_name).to_owned(), Style::Plain),
            (group.leader.clone().unwrap_or_else(|| "-".to_owned()), Style::Plain),
            (
                format!("{} of {}", cell(group.sealers_live).0, group.sealers),
                Style::Plain,
            ),
            cell(group.height),
        ];
        lines.push(line(
            (&label(group), Style::Plain),
            first,
            &GROUP_COLUMNS,
            &cells,
            paint,
        ));
        let state = reason_and_message(&group.state).map(|text| (text, group.state.state.style()));
        let cause = group
            .at_risk
            .as_ref()
            .map_or_else(String::new, |text| format!(": {text}"));
        let genesis = group
            .genesis_hash
            .iter()
            .map(|hash| format!("; genesis {}", hash.get(..14).unwrap_or(hash)));
        let verdict = format!("{}{cause}{}", group.verdict.as_str(), genesis.collect::<String>());
        let risk = Some((verdict, verdict_style(group.verdict)));
        for (text, style) in state.into_iter().chain(risk) {
            let message = wrap(&text, WIDTH - 3).into_iter();
            lines.extend(message.map(|text| format!("   {}", paint.paint(style, &text))));
        }
    }
}

fn bridge_lines(tree: &Tree, paint: Painter, lines: &mut Vec<String>) {
    let named = tree.bridges.iter().map(|it| (it.seen.name.to_string(), &it.seen));
    let table = althing_cli::status::bridge_table::text(named, WIDTH, paint);
    if !table.is_empty() {
        lines.push(format!("\n{}", table.trim_end()));
    }
    for it in &tree.bridges {
        let text = reason_and_message(&it.state).map(|text| format!("{}: {text}", it.seen.name));
        let message = text.into_iter().flat_map(|text| wrap(&text, WIDTH - 3));
        lines.extend(message.map(|text| format!("   {}", paint.paint(it.state.state.style(), &text))));
    }
}

fn unknown_lines(tree: &Tree, paint: Painter, lines: &mut Vec<String>) {
    if !tree.unknown.is_empty() {
        lines.push(String::new());
    }
    for text in &tree.unknown {
        for (position, text) in wrap(text, WIDTH - 2).into_iter().enumerate() {
            let mark = if position == 0 { "? " } else { "  " };
            lines.push(format!("{mark}{}", paint.paint(Style::Dim, &text)));
        }
    }
    if !tree.is_healthy() {
        lines.push(String::new());
        let hint = format!("kubectl althing why -n {} explains the problems", tree.namespace);
        lines.push(paint.paint(Style::Dim, &hint));
    }
}

#[cfg(test)]
mod tests {
    use althing_cli::status::{Answer, Unreachable};
    use althing_operator::name::{GroupName, NodeName};

    use super::super::build;
    use super::*;
    use crate::testing::{condition, healthy, node_name, set_condition};

    #[test]
    fn a_whole_consortium_reads_as_a_tree() {
        let (snapshot, reports) = healthy();
        let text = text(&build::tree(&snapshot, &reports), Painter::OFF);
        let expected = "\
trade               ROLE      STATE         HEIGHT     LAG    CERT UNTIL
Consortium/trade              Ready
└─ Agency/agency-a            Ready
   ├─ Node/node-0             Ready                           2027-02-19
   │  └─ group-1    sealer    in sync       7          0
   ├─ Node/node-1             Ready                           2027-02-19
   │  └─ group-1    sealer    in sync       7          0
   ├─ Node/node-2             Ready                           2027-02-19
   │  └─ group-1    sealer    in sync       7          0
   └─ Node/node-3             Ready                           2027-02-19
      └─ group-1    sealer    in sync       7          0

GROUP              STATE        PROTOCOL  LEADER      LIVE      HEIGHT
Group/group-1 (1)  Ready        PBFT      node-3      4 of 4    7
   well; genesis 0xabababababab
";
        assert_eq!(text, expected);
    }

    #[test]
    fn the_days_of_a_growing_disk_follow_the_groups() {
        let (snapshot, mut reports) = healthy();
        let metrics = [
            "althing_data_free_bytes 10737418240",
            "althing_data_growth_bytes_per_second 50000",
        ];
        let samples = metrics.into_iter().filter_map(althing_cli::metrics::sample);
        reports.get_mut(&node_name(2)).unwrap().samples = samples.collect();
        let text = text(&build::tree(&snapshot, &reports), Painter::OFF);
        let line = "\n\nnode-2: the disk lasts 2 days (10240 MiB free, 4120 MiB more a day)\n";
        assert!(text.ends_with(line), "{text}");
    }

    #[test]
    fn problems_follow_their_object_and_unknowns_come_last() {
        let (mut snapshot, mut reports) = healthy();
        let message = "the key of node node-1 is missing, but its public half is recorded: it is never made again; put it back from a backup";
        set_condition(&mut snapshot, 1, condition("Stalled", "True", "KeyMissing", message));
        reports.insert(
            node_name(1),
            Answer::silent(Unreachable::Stopped("its pod does not run".to_owned())),
        );
        let text = text(&build::tree(&snapshot, &reports), Painter::OFF);
        let wanted = "
   ├─ Node/node-1             Stalled                         2027-02-19
   │  │  KeyMissing: the key of node node-1 is missing, but its public half is
   │  │  recorded: it is never made again; put it back from a backup
   │  └─ group-1    sealer    ?             ?          ?
";
        assert!(text.contains(wanted), "{text}");
        assert!(text.contains("\n? node-1: its pod does not run\n"), "{text}");
        assert!(text.ends_with("kubectl althing why -n trade explains the problems\n"));
    }

    #[test]
    fn a_group_at_risk_says_so_under_its_line() {
        let (mut snapshot, mut reports) = healthy();
        reports.insert(node_name(1), Answer::silent(Unreachable::Stopped(String::new())));
        let group = snapshot.manifests.groups.values_mut().next().unwrap();
        let message = "faults tolerated: 1 of 4 sealers; 1 are down and 3 must be live";
        let risk = condition("QuorumAtRisk", "True", "NoFaultTolerated", message);
        group.status.as_mut().unwrap().conditions.push(risk);
        let found = build::tree(&snapshot, &reports);
        let text = text(&found, Painter::OFF);
        assert!(
            text.contains("\n   one more failure stops it: faults tolerated: 1 of 4"),
            "{text}"
        );
        assert!(found.is_healthy(), "its part is done");
    }

    #[test]
    fn lines_fit_80_columns_when_names_are_long() {
        let (mut snapshot, reports) = healthy();
        let long = "n".repeat(40);
        let mut node = snapshot.manifests.nodes.remove("node-0").unwrap();
        node.metadata.name = Some(long.clone());
        node.status.as_mut().unwrap().groups = vec!["g".repeat(40)];
        snapshot.manifests.nodes.insert(NodeName::new(long).unwrap(), node);
        let mut group = snapshot.manifests.groups.remove("group-1").unwrap();
        group.spec.group_id = 32767;
        snapshot
            .manifests
            .groups
            .insert(GroupName::new("g".repeat(40)).unwrap(), group);
        set_condition(
            &mut snapshot,
            1,
            condition("Ready", "False", "Progressing", &"very ".repeat(80)),
        );
        let text = text(&build::tree(&snapshot, &reports), Painter::OFF);
        for line in text.lines() {
            assert!(line.chars().count() <= WIDTH, "{line}");
        }
    }
}
