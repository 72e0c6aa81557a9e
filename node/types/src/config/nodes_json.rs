//! Reads and writes `nodes.json`, FISCO 3.x's list of peers, which has the form `{"nodes":["host:port", …]}`.

use serde::{Deserialize, Serialize};

use super::{PeerAddress, PeerAddressError};
use crate::ini_file::FILE_BYTES_MAX;

/// The maximum number of peers in `nodes.json`.
const PEERS_MAX: usize = 10_000;

/// Why a `nodes.json` is not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum NodesJsonError {
    /// The file has too many bytes or too many peers.
    #[error("{file} has {found} {unit}; at most {accepted} are accepted")]
    TooLong {
        file: String,
        /// The number of bytes or peers in the file.
        found: usize,
        /// What was counted: "bytes" or "peers".
        unit: &'static str,
        /// The maximum accepted number of bytes or peers.
        accepted: usize,
    },
    /// The file is not valid JSON, or has the wrong structure.
    #[error("{file}: {why}; accepted is {{\"nodes\":[\"host:port\", …]}}")]
    Malformed {
        file: String,
        /// The parser's error message, with line and column.
        why: String,
    },
    /// An entry of the list is not a valid peer address.
    #[error("{file}: nodes[{index}]: {source}")]
    Peer {
        file: String,
        /// The zero-based position of the invalid entry in the list.
        index: usize,
        source: PeerAddressError,
    },
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Document<T> {
    nodes: Vec<T>,
}

/// Parses the text of a `nodes.json` into peer addresses. `file_name` is used only in error messages.
///
/// # Errors
///
/// Fails if the file is too large or malformed, or contains an invalid address.
pub fn parse_nodes_json(file_name: &str, text: &str) -> Result<Vec<PeerAddress>, NodesJsonError> {
    let too_long = |found, unit, accepted| NodesJsonError::TooLong {
        file: file_name.to_owned(),
        found,
        unit,
        accepted,
    };
    if text.len() > FILE_BYTES_MAX {
        return Err(too_long(text.len(), "bytes", FILE_BYTES_MAX));
    }
    let document: Document<String> = serde_json::from_str(text).map_err(|e| NodesJsonError::Malformed {
        file: file_name.to_owned(),
        why: e.to_string(),
    })?;
    if document.nodes.len() > PEERS_MAX {
        return Err(too_long(document.nodes.len(), "peers", PEERS_MAX));
    }
    let read = |(index, text): (usize, &String)| {
        text.parse().map_err(|source| NodesJsonError::Peer {
            file: file_name.to_owned(),
            index,
            source,
        })
    };
    document.nodes.iter().enumerate().map(read).collect()
}

/// Returns the text of a `nodes.json` that lists these peers.
pub fn render_nodes_json(nodes: &[PeerAddress]) -> String {
    let nodes = nodes.iter().map(ToString::to_string).collect();
    // Serialising a list of strings cannot fail.
    let mut text = serde_json::to_string_pretty(&Document::<String> { nodes }).unwrap_or_default();
    text.push('\n');
    text
}
