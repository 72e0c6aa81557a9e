//! Administrative methods that create, start, stop, remove and recover groups on one node. Errors are returned as FISCO's codes in the
//! result, where its clients expect them.

use althing_types::GroupId;
use serde::Serialize;
use serde_json::Value;

use crate::backend::{GroupLifecycle, LifecycleAnswer, LifecycleCode};
use crate::error::RpcError;
use crate::fisco::error;
use crate::fisco::parameters::Decimal;
use crate::session::{Answer, Call};

#[derive(Serialize)]
struct AnswerObject {
    code: String,
    message: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<&'static str>,
}

impl From<LifecycleAnswer> for AnswerObject {
    fn from(answer: LifecycleAnswer) -> Self {
        Self {
            code: format!("{:#x}", answer.code as u8),
            message: answer.message,
            status: None,
        }
    }
}

fn lifecycle<'a>(call: &'a Call<'_>) -> Result<&'a dyn GroupLifecycle, RpcError> {
    call.session
        .context
        .node
        .lifecycle()
        .ok_or_else(error::no_dynamic_groups)
}

/// Parses the group id in the first parameter. The outer error is for a malformed parameter, and the inner one is
/// FISCO's response to an id that is out of range.
fn group(call: &Call<'_>) -> Result<Result<GroupId, LifecycleAnswer>, RpcError> {
    let asked @ Decimal(number) = call.arguments.required(0, "groupID")?;
    Ok(asked.group().ok_or_else(|| {
        let message = format!("groupID is {number}; accepted is 1 to 32767");
        LifecycleAnswer::new(LifecycleCode::Parameters, message)
    }))
}

fn change(call: &Call<'_>, act: impl FnOnce(&dyn GroupLifecycle, GroupId) -> LifecycleAnswer) -> Answer {
    let lifecycle = lifecycle(call)?;
    let answer = match group(call)? {
        Ok(group) => act(lifecycle, group),
        Err(refused) => refused,
    };
    call.answer(&AnswerObject::from(answer))
}

/// Handles FISCO's `generateGroup`: creates a group's files on this node, without starting it.
pub(super) fn generate(call: &Call<'_>) -> Answer {
    let asked: Value = call.arguments.required(1, "{timestamp, sealers}")?;
    change(call, |lifecycle, group| lifecycle.generate(group, &asked))
}

/// Handles FISCO's `startGroup`: starts a created or stopped group on this node.
pub(super) fn start(call: &Call<'_>) -> Answer {
    change(call, |lifecycle, group| lifecycle.start(group))
}

/// Handles FISCO's `stopGroup`: stops a group on this node until it is started again.
pub(super) fn stop(call: &Call<'_>) -> Answer {
    change(call, |lifecycle, group| lifecycle.stop(group))
}

/// Handles FISCO's `removeGroup`: marks a stopped group as removed, keeping its data.
pub(super) fn remove(call: &Call<'_>) -> Answer {
    change(call, |lifecycle, group| lifecycle.remove(group))
}

/// Handles FISCO's `recoverGroup`: undoes `removeGroup`.
pub(super) fn recover(call: &Call<'_>) -> Answer {
    change(call, |lifecycle, group| lifecycle.recover(group))
}

/// Handles FISCO's `queryGroupStatus`: returns whether a group is running, stopped or removed. Ordinary clients may
/// call it, but only administrators get the explanation, which can name the node's files.
pub(super) fn status(call: &Call<'_>) -> Answer {
    let lifecycle = lifecycle(call)?;
    let group = match group(call)? {
        Ok(group) => group,
        Err(refused) => return call.answer(&AnswerObject::from(refused)),
    };
    let (status, why) = lifecycle.status(group);
    let why = if call.session.access.is_administrator() {
        why
    } else {
        None
    };
    call.answer(&AnswerObject {
        code: "0x0".to_owned(),
        message: why.unwrap_or_default(),
        status: Some(status.as_str()),
    })
}
