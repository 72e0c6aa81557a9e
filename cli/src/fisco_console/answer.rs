//! Results of console commands.

use serde_json::Value;

use super::contract::Grant;

/// The result of one console command, with an optional hint for the user.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Reply {
    pub answer: Answer,
    /// A hint for the user; not part of the answer.
    pub note: Option<String>,
    /// Whether the answer reports a failure, so that the command counts as failed although it has output.
    pub is_refused: bool,
}

impl From<Answer> for Reply {
    fn from(answer: Answer) -> Self {
        Self {
            answer,
            note: None,
            is_refused: false,
        }
    }
}

/// A command's result, by display format.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Answer {
    /// A value that is printed as indented, multi-line JSON.
    Json(Value),
    /// A number, a string or a list of them, printed on one line.
    Line(Value),
    /// Preformatted text for the terminal, and the value that `-o json` prints instead.
    Text(String, Value),
    /// Permission grants, each with the name of the Agency that owns the account, if any.
    Grants(Vec<(Grant, Option<String>)>),
    /// A transaction that was executed successfully.
    Sent(SentTransaction),
    /// An empty result, with the message to show in its place.
    Nothing(&'static str),
}

/// A transaction that the console sent and that was included in a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct SentTransaction {
    pub hash: String,
    /// The state of the vote, if the transaction voted for a change that still needs more votes.
    pub vote: Option<Tally>,
}

/// The progress of a committee vote on a change that has not passed yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Tally {
    /// The id of the proposal that has only this change.
    pub change: String,
    /// Description of the proposed change.
    pub what: String,
    /// A description of the consequences that the change has if it passes.
    pub effect: String,
    /// The total weight of the votes cast for the change so far.
    pub votes: u64,
    /// The total weight of votes that the change needs to pass.
    pub needed: u64,
    /// Committee members that voted for the change.
    pub voted: Vec<String>,
    /// Committee members that have not voted for it.
    pub missing: Vec<String>,
    /// A hint that names the commands for viewing the change and voting on it.
    pub next: String,
}
