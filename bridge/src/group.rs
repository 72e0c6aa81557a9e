//! Deals with what only an Althing group has: its governance state, and the managers of its contracts.
//!
//! On a group, the account that creates a contract becomes its *manager*, which can freeze the contract and restrict its
//! writers (docs/reference/system-contracts.md). The deployer therefore hands all contracts over to the Safe. A Safe cannot sign a
//! transaction, and so cannot use that right: afterwards only a vote of the group's committee can freeze a contract.

use alloy_primitives::{Address, Bytes};
use althing_governance::fisco_abi::{LIFE_CYCLE, LifeCycle, PERMISSION, Permission};
use althing_governance::{Governance, abi};
use serde_json::{Value, json};

use crate::abi::Call;
use crate::deployment::Contracts;
use crate::key::Key;
use crate::rpc::{Block, Client, Error};

/// Reads a group's governance state at `block`. Returns `None` if the chain is not a group.
pub(crate) async fn governance(client: &Client, block: Block) -> Result<Option<Governance>, Error> {
    let params = json!([{"to": abi::ADDRESS, "data": abi::state()}, client.pin(block).await?]);
    let answer = match client.request::<Bytes>("eth_call", params).await {
        Err(Error::Reverted(_)) => return Ok(None),
        answer => answer?,
    };
    // A state of another version must not pass for "no group", which would skip the checks of the managers.
    let state = abi::decode_state(&answer).map(|state| Governance::decode(&state));
    state.transpose().map_err(|_| Error::Malformed {
        method: "the query for the group's governance state".to_owned(),
    })
}

async fn managers(client: &Client, target: Address, block: Block) -> Result<Vec<Address>, Error> {
    let function = LifeCycle::listManagerCall { target };
    Ok(client.call(LIFE_CYCLE, &function, block).await?.managers)
}

/// Makes the Safe the only manager of those `contracts` that the account of `key` still manages.
pub(crate) async fn hand_over(client: &Client, key: &Key, contracts: &Contracts) -> Result<(), Error> {
    let mut grants = Vec::new();
    let mut revocations = Vec::new();
    for (_, target) in contracts.all() {
        let managers = managers(client, target, Block::Latest).await?;
        if !managers.contains(&key.address()) {
            continue;
        }
        if !managers.contains(&contracts.safe) {
            let account = contracts.safe;
            grants.push(Call::new(LIFE_CYCLE, &LifeCycle::grantManagerCall { target, account }));
        }
        let account = key.address();
        revocations.push(Call::new(LIFE_CYCLE, &LifeCycle::revokeManagerCall { target, account }));
    }
    // A contract's last manager cannot be removed, so the revocations can be estimated only after the grants.
    for calls in [grants, revocations] {
        let mut hashes = Vec::new();
        for call in calls {
            hashes.push(client.send(key, call.to.into(), call.data).await?);
        }
        for hash in hashes {
            client.confirm(hash).await?;
        }
    }
    Ok(())
}

/// Describes the first of the `contracts` that has another manager than the Safe, is frozen or has a list of writers.
/// Returns `None` if there is none.
pub(crate) async fn restriction(client: &Client, contracts: &Contracts, block: Block) -> Result<Option<String>, Error> {
    for (name, target) in contracts.all() {
        let managers = managers(client, target, block).await?;
        let status = client
            .call(LIFE_CYCLE, &LifeCycle::getStatusCall { target }, block)
            .await?;
        let writers = client
            .call(PERMISSION, &Permission::queryPermissionCall { target }, block)
            .await?;
        let fault = if managers != [contracts.safe] {
            format!("has the managers {managers:?} instead of only the Safe")
        } else if status.status != "available" {
            "is frozen".to_owned()
        } else if !serde_json::from_str::<Vec<Value>>(&writers).is_ok_and(|rows| rows.is_empty()) {
            "has a list of writers".to_owned()
        } else {
            continue;
        };
        return Ok(Some(format!("the {name} at {target} {fault}")));
    }
    Ok(None)
}
