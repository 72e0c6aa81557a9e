//! Checks the table "Who may change what" of docs/reference/system-contracts.md by executing each of its cells.

use alloy_sol_types::SolCall;
use althing_execution::memory::MemoryState;
use althing_execution::{
    CHAIN_GOVERNANCE, CONSENSUS, GOVERNANCE, LIFE_CYCLE, PERMISSION, SYSTEM_CONFIG, genesis_changes, status,
};
use althing_governance::abi;
use althing_governance::fisco_abi::{Accounts, Committee, Configuration};
use althing_types::Address;

use super::genesis::genesis;
use super::lifecycle::{freeze, grant, revoke, unfreeze};
use super::permission::{grant_write, insert, remove, revoke_write};
use super::support::*;
use super::system::{Chain, GENESIS, NEWEST, observer, vote_call};

const PAGE: &str = include_str!("../../../../../docs/reference/system-contracts.md");

const MAJORITY: &[u8] = &[1, 2, 3];
const ADMINISTRATOR: u8 = 6;
const MANAGER: u8 = 7;
const WITHOUT_COMMITTEE: &str = "any account, if there is no committee";

/// A system contract and the input of a call to it.
type Call = (Address, Vec<u8>);

/// Lets each of `signers` make the call until it takes effect, and returns whether it did.
fn attempt(chain: &mut Chain, signers: &[u8], (to, input): &Call) -> bool {
    signers.iter().any(|signer| {
        let (status, output, executed) = chain.call(sender(*signer), *to, input.clone());
        let is_done = status == status::OK && output[..32] == word(1);
        let mut written = executed.changes.storage.keys();
        assert!(is_done || written.all(|(contract, _)| *contract == GOVERNANCE));
        is_done
    })
}

fn permission(name: &str, entries: String) -> Call {
    (GOVERNANCE, vote_call(&format!("1 permission {name} {entries}"), NEWEST))
}

/// Returns the calls that a row of the table stands for. Each is valid once the earlier ones have taken effect.
fn calls(change: &str, contract: Address, user: Address) -> Vec<Call> {
    let at = |to, inputs: &[Vec<u8>]| inputs.iter().map(|input| (to, input.clone())).collect::<Vec<Call>>();
    let writers = |table| at(PERMISSION, &[insert, remove].map(|call| call(table, &user.to_string())));
    match change {
        "sealers and observers" => at(CONSENSUS, &[observer(7)]),
        "the system configuration" => {
            let call = Configuration::setValueByKeyCall::new(("tx_count_limit".into(), "77".into()));
            at(SYSTEM_CONFIG, &[call.abi_encode()])
        }
        "seats and the threshold" => at(
            CHAIN_GOVERNANCE,
            &[
                Committee::grantCommitteeMemberCall::new((user,)).abi_encode(),
                Committee::revokeCommitteeMemberCall::new((user,)).abi_encode(),
                Committee::updateThresholdCall::new(("60".parse().unwrap(),)).abi_encode(),
            ],
        ),
        "the permissions read, send and deploy" => {
            vec![permission("read", "nobody".into()), permission("send", "nobody".into())]
        }
        "an administrator's list of accounts" => at(
            PERMISSION,
            &[
                abi::Lists::addAccountsCall::new(("deploy".into(), vec![user])).abi_encode(),
                abi::Lists::removeAccountsCall::new(("deploy".into(), vec![user])).abi_encode(),
            ],
        ),
        "operators" => at(
            CHAIN_GOVERNANCE,
            &[
                Accounts::grantOperatorCall::new((user,)).abi_encode(),
                Accounts::revokeOperatorCall::new((user,)).abi_encode(),
            ],
        ),
        "whether an account is frozen" => at(
            CHAIN_GOVERNANCE,
            &[
                Accounts::freezeAccountCall::new((user,)).abi_encode(),
                Accounts::unfreezeAccountCall::new((user,)).abi_encode(),
            ],
        ),
        "the writers of `_sys_tables_` and `_sys_cns_`" => [writers("_sys_tables_"), writers("_sys_cns_")].concat(),
        "the writers of a user table" => writers("goods"),
        "whether a contract is frozen" => at(LIFE_CYCLE, &[freeze(contract), unfreeze(contract)]),
        "the managers of a contract" => at(LIFE_CYCLE, &[grant(contract, user), revoke(contract, user)]),
        "the writers of a contract" => at(PERMISSION, &[grant_write(contract, user), revoke_write(contract, user)]),
        _ => panic!("the row {change:?} has no test"),
    }
}

/// Returns, for each call of the row `change`, whether it takes effect if `who` makes it.
fn outcomes(change: &str, who: &str) -> Vec<bool> {
    let signers: &[u8] = match who {
        "a vote" => MAJORITY,
        "a manager" => &[MANAGER],
        "an administrator" => &[ADMINISTRATOR],
        "one seat" => &[4],
        "another account" | WITHOUT_COMMITTEE => &[9],
        _ => panic!("the column {who:?} has no test"),
    };
    let mut chain = Chain::new();
    let has_committee = who != WITHOUT_COMMITTEE;
    if !has_committee {
        chain.state = MemoryState::new(&genesis_changes(&genesis(&[]), GENESIS));
    }
    let contract = chain.deploy(sender(MANAGER), STORE);
    let user = chain.existing_account(8);
    let appointment = permission("deploy", format!("administrator/{:#x}", sender(ADMINISTRATOR)));
    assert_eq!(attempt(&mut chain, MAJORITY, &appointment), has_committee);

    let entitled = [&[MANAGER, ADMINISTRATOR], MAJORITY].concat();
    let outcome = |call: Call| {
        let is_done = attempt(&mut chain, signers, &call);
        // This shows that only the authority was missing, and prepares the next call.
        assert!(
            is_done || attempt(&mut chain, &entitled, &call) || !has_committee,
            "{change}"
        );
        is_done
    };
    calls(change, contract, user).into_iter().map(outcome).collect()
}

#[test]
fn documented_table_of_authorities_matches_execution() {
    let section = PAGE.split_once("## Who may change what").unwrap().1;
    let lines = section.lines().skip_while(|line| !line.starts_with('|'));
    let table: Vec<Vec<&str>> = lines
        .take_while(|line| line.starts_with('|'))
        .map(|line| line.trim_matches('|').split('|').map(str::trim).collect())
        .collect();
    let rows = &table[2..];
    assert_eq!(rows.iter().map(Vec::len).collect::<Vec<_>>(), [7; 12]);
    let mut wrong = vec![];
    for row in rows {
        for (who, cell) in table[0].iter().zip(row).skip(1) {
            let found = outcomes(row[0], who);
            if found.iter().any(|is_done| *cell != if *is_done { "yes" } else { "no" }) {
                wrong.push(format!("{} by {who}: {found:?}", row[0]));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}
