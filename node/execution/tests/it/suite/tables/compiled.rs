//! A contract on `Table.sol` and `KVTable.sol`, as FISCO's compilers make it (`fixtures/tables`).

use alloy_sol_types::sol;
use althing_test_edition::Edition;
use althing_types::genesis::EvmHash;

use super::*;

sol! {
    function add(string name, int256 price) returns (int256);
    function total(int256 above, int256 below) view returns (int256);
    function reprice(string name, int256 price) returns (int256);
    function drop(string name) returns (int256);
    function write(string text) returns (int256);
    function read() view returns (string, address);
    function keep();
    function useKept() view returns (address);
}

#[test]
fn shop_of_either_compiler_version_works() {
    let compiled = match Edition::current().evm_hash() {
        EvmHash::Keccak256 => [
            include_str!("../../fixtures/tables/ecdsa-0.4.25.1.hex"),
            include_str!("../../fixtures/tables/ecdsa-0.5.2.0.hex"),
        ],
        EvmHash::Sm3 => [
            include_str!("../../fixtures/tables/sm-0.4.25.1.hex"),
            include_str!("../../fixtures/tables/sm-0.5.2.0.hex"),
        ],
    };
    for code in compiled {
        let mut tables = Tables::new();
        let (status, _, executed) = tables
            .chain
            .transact(sender(9), None, hex::decode(code.trim()).unwrap());
        assert_eq!(status, status::OK);
        let shop = executed.receipts[0].contract_address().unwrap();
        for (name, price) in [("tea", 5), ("rice", 20), ("tea", 7), ("wine", 100)] {
            assert_eq!(tables.code(&[step(shop, addCall::new((name.into(), int(price))))]), 1);
        }
        let total = [step(shop, totalCall::new((int(5), int(100))))];
        assert_eq!(tables.code(&total), 27);
        assert_eq!(tables.code(&[step(shop, repriceCall::new(("tea".into(), int(10))))]), 2);
        assert_eq!(tables.code(&[step(shop, dropCall::new(("rice".into(),)))]), 1);
        assert_eq!(tables.code(&total), 20);

        let read =
            |tables: &mut Tables| <(String, Address)>::abi_decode_params(&tables.output(&[step(shop, readCall {})]));
        assert_eq!(read(&mut tables).unwrap(), Default::default());
        let text = "v".repeat(100 << 10);
        assert_eq!(tables.code(&[step(shop, writeCall::new((text.clone(),)))]), 1);
        assert_eq!(read(&mut tables).unwrap(), (text, sender(9)));

        tables.output(&[step(shop, keepCall {}), step(shop, useKeptCall {})]);
        assert_eq!(
            tables.run(&[step(shop, useKeptCall {})]).0,
            status::REVERT,
            "a handle of another transaction"
        );
    }
}
