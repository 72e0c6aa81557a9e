//! The block hashes of consensus protocols that do not simply hash an Ethereum header.

use alloy_consensus::Header;
use alloy_primitives::{Bloom, hex};
use alloy_trie::EMPTY_ROOT_HASH;
use althing_types::{B256, Bytes};
use serde_json::{Value, json};

use crate::state::rpc::block::{claimed_hash, state_root};

/// Checks that `header` is accepted with its own hash, but not with another state root or as another block.
#[track_caller]
fn assert_verified(mut header: Value, number: u64) {
    let hash = claimed_hash(&header).unwrap();
    assert_eq!(json!(state_root(&header, number, hash).unwrap()), header["stateRoot"]);
    state_root(&header, number + 1, hash).unwrap_err();
    header["stateRoot"] = json!(B256::repeat_byte(1));
    state_root(&header, number, hash).unwrap_err();
}

/// Adds the fields that all blocks without transactions and uncles share.
fn empty_block(mut header: Value) -> Value {
    header["sha3Uncles"] = json!(Header::default().ommers_hash);
    header["transactionsRoot"] = json!(EMPTY_ROOT_HASH);
    header["receiptsRoot"] = json!(EMPTY_ROOT_HASH);
    header["logsBloom"] = json!(Bloom::ZERO);
    header["gasUsed"] = json!("0x0");
    header
}

#[test]
fn block_of_a_real_besu_with_ibft_2_is_verified() {
    let extra_data = concat!(
        "0xf90148a00000000000000000000000000000000000000000000000000000000000000000f8549406e23768a0f59cf365e18c2e0c89e151bcdedc70",
        "944592c8e45706cc08b8f44b11e43cba0cfc5892cb94ab5e7f4061c605820d3744227eed91ff8e2c890894c5327f96ee02d7bcbc1bf1236b8c151489",
        "71e1de808400000000f8c9b841c6e9abd6a83c34c10081f10462e024a2ba6874ef8a703bfb4f0c40ec3bc026a61975137f22dab536564dbb8fcced81",
        "6a6243f779e09a6f145ff445ac6a8ec6f501b8419010c572d87af02452bc52eed2f60e57e6f4be2d831203f55277831c343a5d1245909687d66b5076",
        "bc38c303c78d40ed65426065e5842e19fd845215b287964a00b84196b799d69e6df023c8a4f06d025b33607046a7d9f0a14cee05936847f69bc5ca59",
        "25bc1f086beba28135e0b3424efbbf0aec81516620ea1f20f68d2e489923ac01"
    );
    let header = json!({
        "number": "0x1310",
        "hash": "0x2bec7d776aae84f311e81843588cf3c07d00ca72fb26b320705b1f1667e0246c",
        "mixHash": "0x63746963616c2062797a616e74696e65206661756c7420746f6c6572616e6365",
        "parentHash": "0xe32d8410a8b98e459fe3391d71cafad61d8afb96f7474dc1e223ccaa0b6507cc",
        "nonce": "0x0000000000000000",
        "stateRoot": "0xa061120042355a5e53e2b616c6568d26d60021a41f5d9787d827486840baf0df",
        "miner": "0x06e23768a0f59cf365e18c2e0c89e151bcdedc70",
        "difficulty": "0x1",
        "extraData": extra_data,
        "gasLimit": "0xf7b760",
        "timestamp": "0x61136a54",
    });
    assert_verified(empty_block(header), 0x1310);
}

#[test]
fn block_of_a_real_parity_with_aura_is_verified_in_both_notations() {
    let signature = "12e39d2e9ad0615a14334ab49a9896a6ef9d6ca65df5d2de96cf852caa74d1775a65bc4671b35bc50622ba9ef4a75b8730be96534aed014ca14759a1656c733600";
    let header = empty_block(json!({
        "number": "0x8d",
        "hash": "0xfacba8827d937891d382a254270147631c8ca9d967fb642f7ab237946cc2c7c6",
        "parentHash": "0xfeea29ff7745d0cbaf00b3fab5d82a9e9d172227378ca86b93c618fe286387e6",
        "stateRoot": "0x83dfd73a6ecc322c1b6eb5be107b7d0ec664ee5c63d740f5d1b1ee1f53c1dadc",
        "miner": "0x00bd138abd70e2f00903268f3db08f2d25677c9e",
        "difficulty": "0xfffffffffffffffffffffffffffffffe",
        "extraData": "0xde830207028f5061726974792d457468657265756d86312e34312e30826c69",
        "gasLimit": "0x690ec9",
        "timestamp": "0x60a679f5",
    }));
    let mut in_rlp = header.clone();
    in_rlp["sealFields"] = json!(["0x8420377df1", format!("0xb841{signature}")]);
    assert_verified(in_rlp, 0x8d);
    let mut by_name = header;
    by_name["step"] = json!(0x2037_7df1);
    by_name["signature"] = json!(signature);
    assert_verified(by_name, 0x8d);
}

#[test]
fn hash_of_qbft_ignores_the_round_and_the_seals() {
    let hashed = Header {
        number: 9,
        extra_data: hex!("c7 01 c20203 c0 80 c0").into(),
        base_fee_per_gas: Some(0),
        ..Header::default()
    };
    let mut header = json!(hashed);
    header["hash"] = json!(hashed.hash_slow());
    header["extraData"] = json!(Bytes::from(hex!("c9 01 c20203 c0 05 c20607")));
    assert_verified(header, 9);
}
