//! Renders the imported consortium as YAML manifests. The text is built without a serialiser, so that it can contain
//! explanatory comments.

use std::collections::BTreeMap;

use althing_planner::kinds::node::is_setting;
use althing_planner::manifest::SourceFile;
use althing_types::GroupId;
use althing_types::config::{GroupConfig, NodeConfig, render_node_config};
use althing_types::genesis::{ConsensusKind, StateKind};

use super::chain::{Chain, Group, Node};
use super::databases::Moved;
use super::settings::entries;
use crate::state::genesis_field;

const PAUSE: &str = "consensus.min_block_generation_time";

/// Renders all manifest files for the imported chain. `name` is used for both the consortium and its namespace,
/// `chain_id` is the new id, and `moved` has the snapshots of the groups.
pub(super) fn files(chain: &Chain<'_>, name: &str, chain_id: u64, moved: &BTreeMap<GroupId, Moved>) -> Vec<SourceFile> {
    let agencies = chain.agencies.iter().map(|(new, first)| {
        let old = &first.agency;
        let head = head("Agency", new, name);
        comment(&format!("FISCO's agency {old}.")) + &format!("{head}  consortium: {name}\n  approval: Manifest\n")
    });
    let groups = chain
        .groups
        .iter()
        .map(|it| group(chain, it, name, moved.get(&it.genesis.group_id)));
    let files = [
        ("00-namespace.yaml", namespace(name)),
        ("consortium.yaml", consortium(chain, name, chain_id)),
        ("agencies.yaml", documents(agencies)),
        ("nodes.yaml", nodes(chain, name)),
        ("groups.yaml", documents(groups)),
    ];
    let files = files.map(|(name, text)| SourceFile {
        name: name.to_owned(),
        text,
    });
    files.into()
}

fn namespace(name: &str) -> String {
    format!(
        "apiVersion: v1
kind: Namespace
metadata:
  name: {name}
  labels:
    # The API server then refuses to delete the namespace, which holds all keys and ledgers.
    althing.dev/keep: \"true\"
    pod-security.kubernetes.io/enforce: restricted
"
    )
}

fn consortium(chain: &Chain<'_>, name: &str, id: u64) -> String {
    let head = head("Consortium", name, name);
    let old_id = chain.config.id;
    let edition = chain.config.cryptography;
    format!(
        "# Written by `althing import fisco`. See docs/add-ons/fisco.md.
# Every node and agency gets new keys.
# This namespace holds the keys of all agencies. docs/guides/found.md gives each its own.
{head}  # FISCO's id is {old_id}. With that id, anybody could have the old ledger's transactions executed again here.
  # The id cannot change after the first start.
  chainId: {id}
  cryptography: {edition}
  registrar:
    managed:
      validity: 87600h # ten years
"
    )
}

/// Renders `nodes.yaml`. Unconverted settings are listed in comments, and those common to all nodes appear only once,
/// at the top.
fn nodes(chain: &Chain<'_>, name: &str) -> String {
    let configs = || chain.nodes.iter().filter_map(|node| node.config);
    let is_shared = |line: &&String| configs().all(|config| config.lost.contains(line));
    let shared = configs().take(1).flat_map(|config| &config.lost).filter(is_shared);
    let nodes = chain.nodes.iter().map(|it| {
        let own = it
            .config
            .iter()
            .flat_map(|config| &config.lost)
            .filter(|line| !is_shared(line));
        let origin = &it.identity.origin;
        let id = it.identity.node_id.short();
        comment(&format!("From {origin}, whose nodeID began with {id}."))
            + &lost("its config.ini", own)
            + &node(it, name)
    });
    lost("the config.ini of every node", shared) + "\n" + &documents(nodes)
}

fn node(node: &Node<'_>, namespace: &str) -> String {
    let text = format!("{}  agency: {}\n", head("Node", &node.name, namespace), node.agency);
    let Some(config) = node.config.map(|config| &config.value) else {
        return text + "  # Only the certificate of this sealer was found, so it has default settings.\n";
    };
    let written = |config: &NodeConfig| entries(&render_node_config(config).unwrap_or_default());
    let mut settings = written(config);
    let defaults = written(&NodeConfig::default());
    settings.retain(|name, value| {
        let is_taken = name
            .split_once('.')
            .is_some_and(|(section, key)| is_setting(section, key));
        is_taken && defaults.get(name) != Some(value)
    });
    text + &map("  settings:\n", "    ", &settings)
}

fn group(chain: &Chain<'_>, group: &Group, name: &str, moved: Option<&Moved>) -> String {
    let genesis = &group.genesis;
    let id = group.genesis.group_id;
    let lost = lost(&format!("group.{id}.genesis and group.{id}.ini"), group.lost.iter());
    let head = head("Group", &format!("group-{id}"), name);
    let seconds = i64::try_from(genesis.timestamp_ms / 1000).unwrap_or_default();
    let timestamp = jiff::Timestamp::from_second(seconds).unwrap_or_default();
    let sealers = group.sealers.join(", ");
    let kind = match genesis.consensus.kind {
        ConsensusKind::Raft => "Raft",
        ConsensusKind::Pbft => "PBFT",
        ConsensusKind::Aura => "Aura",
    };
    let transactions = genesis.consensus.max_transactions;
    let timeout_ms = genesis.consensus.timeout_ms;
    let step = genesis.consensus.step_ms;
    let step = step.map_or_else(String::new, |ms| format!("      stepDuration: {ms}ms\n"));
    let gas = group
        .gas_limit
        .map_or_else(String::new, |gas| format!("    gasLimit: {gas}\n"));
    let state = match genesis.state {
        StateKind::Storage => "Storage",
        StateKind::Mpt => "MPT",
    };
    let hash = if chain.config.cryptography.sm_crypto() {
        "SM3"
    } else {
        "Keccak256"
    };
    let seats: String = group
        .seats
        .iter()
        .map(|agency| format!("        - {{agency: {agency}, weight: 1}}\n"))
        .collect();
    let origin = if group.is_current {
        "The sealers and limits are the last ones in FISCO's ledger."
    } else {
        "These are the values of FISCO's block 0: later changes of sealers, limits and\n  \
         # permissions are in its ledger, so compare them with its console."
    };
    let notes = moved.map(notes).unwrap_or_default();
    let snapshot = moved.map(snapshot).unwrap_or_default();
    let mut text = format!(
        "{lost}{notes}{head}  consortium: {name}
  groupId: {id}
  # The genesis cannot change after the first start. {origin}
  genesis:
    timestamp: \"{timestamp}\"
    sealers: [{sealers}]
    consensus:
      type: {kind}
      maxTransactions: {transactions}
      timeout: {timeout_ms}ms
{step}    state: {state}
{gas}    # The agencies of the sealers vote on members and limits. FISCO begins without a committee, so that any account may change them.
    committee:
      seats:
{seats}      threshold: 50
    # The hash of FISCO's compiler for this edition.
    evmHash: {hash}
    # As on FISCO, block.timestamp is in milliseconds and selfdestruct ends a contract. Contracts for Ethereum expect seconds.
    fiscoSemantics: true
    # Paillier addition, group signatures and ring signatures. They are not audited: remove this unless you need them.
    privacyContracts: true
{snapshot}"
    );
    if !group.observers.is_empty() {
        if !group.is_current {
            text += "  # These nodes have the group's files and are not in its genesis. Only FISCO's ledger has their roles: make them Sealer if they seal.\n";
        }
        text += "  agreed:\n    members:\n";
        text.extend(
            group
                .observers
                .iter()
                .map(|node| format!("      - {{node: {node}, role: Observer, change: 1}}\n")),
        );
    }
    if let Some(pause) = group.settings.get(PAUSE) {
        let default = GroupConfig::default().min_block_generation_ms;
        text += &format!(
            "  # {PAUSE} is {pause} ms, as on the old chain. Remove it for the default, {default} ms between blocks.\n"
        );
    }
    text + &map("  local:\n    settings:\n", "      ", &group.settings)
}

/// Renders the field `snapshot` of a genesis.
fn snapshot(moved: &Moved) -> String {
    let comment = "    # The group refuses transactions until `althing state load` has loaded the file with this hash.";
    format!("{comment}\n{}", genesis_field(&moved.snapshot))
}

/// Renders the notes on a group's ledger as comments.
fn notes(moved: &Moved) -> String {
    let mut text = String::new();
    for note in &moved.notes {
        text += &comment(&format!("In FISCO's ledger, {}:", note.heading));
        text.extend(note.items.iter().map(|item| comment(&format!("  {item}"))));
        let more = note.count - note.items.len();
        text.extend((more > 0).then(|| comment(&format!("  and {more} more"))));
    }
    text
}

/// Renders the start of a manifest, up to and including the line `spec:`.
fn head(kind: &str, name: &str, namespace: &str) -> String {
    let version = althing_crds::API_VERSION;
    format!("apiVersion: {version}\nkind: {kind}\nmetadata:\n  name: {name}\n  namespace: {namespace}\nspec:\n")
}

fn documents(texts: impl Iterator<Item = String>) -> String {
    texts.collect::<Vec<_>>().join("---\n")
}

/// Renders `entries` as a YAML mapping below `heading`. Returns an empty string if there are no entries.
fn map(heading: &str, indent: &str, entries: &BTreeMap<String, String>) -> String {
    titled(
        heading,
        entries.iter().map(|(key, value)| format!("{indent}{key}: {value:?}\n")),
    )
}

fn lost<'a>(files: &str, lines: impl Iterator<Item = &'a String>) -> String {
    titled(
        &format!("# No counterpart, in {files}:\n"),
        lines.map(|line| comment(&format!("  {line}"))),
    )
}

fn titled(heading: &str, lines: impl Iterator<Item = String>) -> String {
    let lines: String = lines.collect();
    if lines.is_empty() {
        lines
    } else {
        format!("{heading}{lines}")
    }
}

fn comment(text: &str) -> String {
    format!("# {}\n", escaped(text))
}

/// Escapes the non-printable characters of text that comes from other agencies' files. An unescaped line break, such as
/// U+2028, could end a YAML comment and inject a manifest.
pub(super) fn escaped(text: &str) -> String {
    let escaped = |c: char| {
        if c.is_ascii_graphic() {
            c.to_string()
        } else {
            c.escape_debug().to_string()
        }
    };
    text.chars().map(escaped).collect()
}
