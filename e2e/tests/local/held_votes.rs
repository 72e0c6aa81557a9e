//! Votes that an intruder has had signed with an agency's governance key, and has held back (ADR 0030).

use alloy_primitives::{Address, Bytes, TxKind};
use alloy_sol_types::SolCall;
use althing_e2e::{Account, Consortium, PATIENCE, Rpc, repository, run};
use althing_governance::fisco_abi::{CHAIN_GOVERNANCE, Committee};
use althing_governance::{ChangeRequest, Governance, abi};
use serde_json::{Value, json};

use crate::membership::{first_vote, newest_block};
use crate::room;

/// Sends a transaction in Ethereum's format, and returns its output.
async fn send(rpc: &Rpc, account: &Account, nonce: u64, to: Address, input: Bytes) -> Bytes {
    let (raw, hash) = account.sign(nonce, TxKind::Call(to), input, 5_000_000);
    rpc.send_raw(&raw).await.unwrap();
    rpc.mined(hash, PATIENCE).await.unwrap();
    let receipt: Value = rpc.call("getTransactionReceipt", json!([1, hash])).await.unwrap();
    receipt["output"].as_str().unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn withdraw_all_ends_open_votes_and_voids_those_that_were_held_back() {
    let _room = room::enter().await;
    let sample = repository().join("deploy/samples/four-agencies");
    let consortium = Consortium::start_folder(&sample).await.unwrap();
    let rpc = consortium.members().unwrap()[0].admin(1).unwrap();
    let stolen = consortium.governance("agency-a", &rpc).await.unwrap();
    let intruder = Address::repeat_byte(0x66);

    let cast = first_vote(ChangeRequest::Threshold(75), newest_block(&rpc).await);
    let output = send(&rpc, &stolen, 0, abi::ADDRESS, cast).await;
    assert_eq!(abi::decode_result(&output), Some((0, String::new())));
    let held = first_vote(ChangeRequest::Weight(intruder, 1), newest_block(&rpc).await);

    let mut command = consortium.althing().unwrap();
    let said = run(command.args(["vote", "--withdraw-all", "--as", "agency-a"]), PATIENCE)
        .await
        .unwrap();
    assert!(said.contains("group-1: these votes are withdrawn"), "{said}");
    assert!(said.contains("75"), "{said}");

    let output = send(&rpc, &stolen, 1, abi::ADDRESS, held).await;
    let (_, reason) = abi::decode_result(&output).unwrap();
    assert!(reason.starts_with("Voided"), "{reason}");
    let held = Committee::grantCommitteeMemberCall { user: intruder }.abi_encode();
    let output = send(&rpc, &stolen, 2, CHAIN_GOVERNANCE, held.into()).await;
    assert!(String::from_utf8_lossy(&output).contains("FISCO's format"), "{output}");

    let call = json!([{"to": abi::ADDRESS, "data": abi::state()}, "latest"]);
    let state = abi::decode_state(&rpc.call::<Bytes>("eth_call", call).await.unwrap()).unwrap();
    assert_eq!(Governance::decode(&state).unwrap().proposals().count(), 0);
}
