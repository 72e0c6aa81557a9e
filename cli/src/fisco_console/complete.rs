//! Computes tab completions for the console's prompt. This module performs no I/O.

use std::collections::BTreeMap;

use althing_governance::setting_names;
use althing_types::permissions::Permission;

use super::table::{self, Kind};

const SQL_WORDS: &str = "and from into key limit primary set table values varchar where";

/// Completion candidates other than command names.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Completions {
    /// The names of the namespace's Nodes, offered wherever a nodeID is expected.
    pub nodes: Vec<String>,
    /// The nodeIDs of the namespace's Nodes and of connected peers.
    pub node_ids: Vec<String>,
    /// The names of the namespace's Agencies, offered wherever an account is expected.
    pub agencies: Vec<String>,
    /// The addresses of the Agencies' governance accounts.
    pub accounts: Vec<String>,
    /// The ids of the groups that the namespace's nodes run.
    pub groups: Vec<String>,
    /// Completions for the `endPoint` parameter, which selects the node that receives a request.
    pub end_points: Vec<String>,
    /// The addresses of the accounts whose key files the console has stored.
    pub stored: Vec<String>,
    /// The function names of each compiled contract, by contract name.
    pub contracts: BTreeMap<String, Vec<String>>,
}

/// Completes the last word of `line`. Returns the byte offset at which that word starts, and the candidates that can
/// replace it.
pub(super) fn complete(line: &str, words: &Completions) -> (usize, Vec<String>) {
    let start = line.rfind(char::is_whitespace).map_or(0, |space| {
        let width = line[space..].chars().next().map_or(1, char::len_utf8);
        space + width
    });
    let prefix = &line[start..];
    let mut before = line[..start].split_whitespace();
    let Some(name) = before.next() else {
        let names = table::rows().map(|row| row.name.to_owned());
        return (start, with_prefix(names, prefix));
    };
    let contract = before.clone().next().and_then(|word| word.split(':').next());
    let functions = contract.and_then(|name| words.contracts.get(name));
    let position = before.count();
    let Some(row) = table::find(name) else {
        return (start, vec![]);
    };
    let last = row.parameters.last().filter(|parameter| parameter.arity.repeats());
    let parameter = row.parameters.get(position).or(last);
    let candidates = parameter.map(|parameter| candidates(parameter.kind, prefix, words, functions));
    (start, candidates.unwrap_or_default())
}

fn candidates(kind: Kind, prefix: &str, words: &Completions, functions: Option<&Vec<String>>) -> Vec<String> {
    let known = |lists: &[&Vec<String>]| {
        let all = lists.iter().flat_map(|list| list.iter().cloned());
        with_prefix(all, prefix)
    };
    match kind {
        // NodeIDs would flood the list, so they are offered only for a non-empty prefix.
        Kind::NodeId if prefix.is_empty() => known(&[&words.nodes]),
        Kind::NodeId => known(&[&words.nodes, &words.node_ids]),
        Kind::Account if prefix.is_empty() => known(&[&words.agencies]),
        Kind::Account => known(&[&words.agencies, &words.accounts]),
        Kind::Group => known(&[&words.groups]),
        Kind::EndPoint => known(&[&words.end_points]),
        Kind::Key => with_prefix(setting_names().map(str::to_owned), prefix),
        Kind::Boolean => with_prefix(["true", "false"].map(str::to_owned).into_iter(), prefix),
        Kind::Permission => with_prefix(Permission::ALL.iter().map(ToString::to_string), prefix),
        Kind::Command => with_prefix(table::rows().map(|row| row.name.to_owned()), prefix),
        Kind::Artifact | Kind::Registered => with_prefix(words.contracts.keys().cloned(), prefix),
        Kind::Function => known(functions.as_slice()),
        Kind::Deployed => with_prefix(std::iter::once("latest".to_owned()), prefix),
        Kind::Signer => known(&[&words.agencies, &words.stored]),
        Kind::Sql => with_prefix(SQL_WORDS.split(' ').map(str::to_owned), prefix),
        Kind::Value
        | Kind::Version
        | Kind::Table
        | Kind::KeyFile
        | Kind::Contract
        | Kind::Hash
        | Kind::Number
        | Kind::Count
        | Kind::Peer
        | Kind::Setting
        | Kind::Weight
        | Kind::Percent
        | Kind::Timestamp => {
            vec![]
        }
    }
}

/// Returns the candidates that start with `prefix`, ignoring case, sorted and without duplicates.
fn with_prefix(all: impl Iterator<Item = String>, prefix: &str) -> Vec<String> {
    let prefix = prefix.to_lowercase();
    let mut found: Vec<String> = all.filter(|word| word.to_lowercase().starts_with(&prefix)).collect();
    found.sort();
    found.dedup();
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words() -> Completions {
        let own = |list: &[&str]| list.iter().map(|word| (*word).to_owned()).collect();
        Completions {
            nodes: own(&["node-0", "node-1"]),
            node_ids: own(&["abcd", "abef", "12"]),
            agencies: own(&["agency-a"]),
            accounts: own(&["0x22"]),
            groups: own(&["1", "2", "12"]),
            end_points: own(&["127.0.0.1:8545", "node-0"]),
            stored: own(&["0x33"]),
            contracts: BTreeMap::from([("Asset".to_owned(), own(&["issue", "transfer"]))]),
        }
    }

    #[test]
    fn completions_match_the_prefix_and_the_parameter() {
        for (line, start, wanted) in [
            ("getSe", 0, &["getSealerList"][..]),
            ("  getcode", 2, &["getCode"]),
            ("addSealer ", 10, &["node-0", "node-1"]),
            ("addSealer ab", 10, &["abcd", "abef"]),
            ("addSealer node-0 ", 17, &[]),
            ("generateGroup node-0 7 1 abcd a", 30, &["abcd", "abef"]),
            ("switch 1", 7, &["1", "12"]),
            ("startGroup n", 11, &["node-0"]),
            ("startGroup node-0 2", 18, &["2"]),
            ("setSystemConfigByKey tx", 21, &["tx_count_limit", "tx_gas_limit"]),
            ("grantCommitteeMember ", 21, &["agency-a"]),
            ("grantCommitteeMember 0", 21, &["0x22"]),
            ("getBlockByNumber 1 t", 19, &["true"]),
            ("help addO", 5, &["addObserver"]),
            ("deploy a", 7, &["Asset"]),
            ("call Asset l", 11, &["latest"]),
            ("call Asset latest t", 18, &["transfer"]),
            ("callByCNS Asset:1 ", 18, &["issue", "transfer"]),
            ("loadAccount 0", 12, &["0x33"]),
            ("select * f", 9, &["from"]),
            ("nothing ", 8, &[]),
            ("getBlockByHash 0x", 15, &[]),
        ] {
            let (found, candidates) = complete(line, &words());
            assert_eq!(
                (found, candidates.as_slice()),
                (
                    start,
                    wanted
                        .iter()
                        .map(|word| (*word).to_owned())
                        .collect::<Vec<_>>()
                        .as_slice()
                ),
                "{line}"
            );
        }
    }

    #[test]
    fn an_empty_line_may_become_every_command() {
        let (_, all) = complete("", &words());
        assert_eq!(all.len(), table::rows().count());
    }

    #[test]
    fn a_line_in_any_script_is_cut_between_characters() {
        assert_eq!(complete("é\u{3000}ü", &words()), ("é\u{3000}".len(), vec![]));
    }
}
