//! Validates the checkpoints in manifests: those that partners have signed, and the one that a person may set.

use althing_types::{B256, CheckpointFile};

use super::{Outcome, PlanError};

/// Parses the text of a `group.N.checkpoint` file, which must belong to the group with this genesis hash.
pub(crate) fn parse_checkpoint(field: &str, text: &str, genesis: B256) -> Outcome<CheckpointFile> {
    let found = match CheckpointFile::parse(text) {
        Ok(file) if file.genesis == genesis => return Ok(file),
        Ok(file) => format!("a checkpoint of the genesis {}", file.genesis),
        // The parser's message would quote text that a partner has chosen.
        Err(_) => "a malformed checkpoint".to_owned(),
    };
    let accepted = format!("the contents of a group.N.checkpoint file with the genesis {genesis}");
    Err(PlanError::field(field, found, &accepted))
}
