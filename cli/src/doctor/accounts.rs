//! The check that no governance account has code, such as a delegation (EIP-7702) that an intruder has had signed.

use althing_planner::health::status::Reason;
use std::collections::BTreeSet;

use althing_client::jsonrpc;
use althing_types::{Address, Bytes};
use futures::future::join_all;
use serde_json::json;

use super::finding::Finding;
use super::location::Subject;
use crate::backend::{Access, Backend};
use crate::status::{GroupState, NamespaceStatus};

/// The number of accounts in one batch request.
const BATCH: usize = 32;
/// The first bytes of the code of an account that has delegated. The address of the delegate follows.
const DELEGATION: [u8; 3] = [0xef, 0x01, 0x00];

/// Warns about each seat, and each agency's governance account, that has code in a group.
pub(super) async fn examine(backend: &dyn Backend, status: &NamespaceStatus) -> Vec<Finding> {
    let groups: Vec<_> = status
        .groups
        .iter()
        .map(|group| examine_group(backend, status, group))
        .collect();
    join_all(groups).await.concat()
}

async fn examine_group(backend: &dyn Backend, status: &NamespaceStatus, group: &GroupState) -> Vec<Finding> {
    let Some((node, view)) = group.source.as_ref().zip(group.chain.as_ref()) else {
        return vec![];
    };
    let accounts = status.index.accounts.values().chain(view.governance.seats().keys());
    let accounts = Vec::from_iter(accounts.copied().collect::<BTreeSet<_>>());
    let path = format!("/group/{}", group.id);
    let mut findings = vec![];
    for accounts in accounts.chunks(BATCH) {
        let request = jsonrpc::batch(accounts.iter().map(|it| ("eth_getCode", json!([it, "latest"]))));
        // Other checks report a node that does not answer, and a group that is still loading its snapshot.
        let Ok(response) = backend.post(node, &path, &request, Access::Public).await else {
            break;
        };
        for (id, account) in accounts.iter().enumerate() {
            let code = jsonrpc::find(&response, id).and_then(jsonrpc::result::<Bytes>);
            findings.extend(code.ok().and_then(|code| finding(status, group, *account, &code)));
        }
    }
    findings
}

fn finding(status: &NamespaceStatus, group: &GroupState, account: Address, code: &[u8]) -> Option<Finding> {
    if code.is_empty() {
        return None;
    }
    let agency = status.index.accounts.iter().find(|(_, it)| **it == account);
    let owner = agency.map_or_else(|| format!("{account:#x}"), |(name, _)| name.to_string());
    let delegate = code.strip_prefix(&DELEGATION).and_then(|it| Address::try_from(it).ok());
    let (why, advice) = match delegate {
        Some(delegate) => (
            format!(
                "{account:#x} has delegated to the code at {delegate:#x} (EIP-7702), which Althing never does. That code can neither vote \
                 nor change a list of accounts, but it can call other contracts in the account's name"
            ),
            "if the key's owner did not do this, somebody else has used the key or supplied the group's initial state; have the committee \
             move the seat and the permissions to a new governance account",
        ),
        None => (
            format!(
                "the group's genesis or its snapshot has put a contract at {account:#x}, so the account cannot send transactions"
            ),
            "use another governance account in this group, or declare a new Group whose initial state lacks this code",
        ),
    };
    Some(
        Finding::new(
            Subject::Group(group.id),
            Reason::GovernanceAccountHasCode,
            format!("the account of {owner}: {why}"),
        )
        .advising(advice),
    )
}

#[cfg(test)]
mod tests {
    use althing_governance::ChangeRequest;
    use serde_json::Value;

    use super::*;
    use crate::testing::backend::FakeBackend;
    use crate::testing::proposal::{OWN, PARTNER, propose};
    use crate::testing::status::{node, observation};

    #[tokio::test]
    async fn governance_account_is_reported_when_it_has_delegated() {
        let mut seen = observation(vec![node("a", Some(7), &[])]);
        propose(&mut seen, PARTNER, ChangeRequest::Threshold(60));
        let delegate = Address::repeat_byte(0x42);
        let answer = move |call: &Value| {
            let code = if call["params"][0] == json!(OWN) {
                format!("0xef0100{delegate:x}")
            } else {
                "0x".to_owned()
            };
            json!({"id": call["id"], "result": code})
        };
        let backend = FakeBackend {
            respond: Box::new(move |_, batch| Ok(batch.as_array().unwrap().iter().map(answer).collect())),
            ..FakeBackend::default()
        };
        let found = examine(&backend, &NamespaceStatus::of(&seen)).await;
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].why.starts_with("the account of bank-a: "));
        assert!(
            found[0]
                .why
                .contains(&format!("delegated to the code at {delegate:#x}"))
        );
    }
}
