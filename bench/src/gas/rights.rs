//! Operations under rights. Any client can freeze a contract of its own or restrict its writers, and the checks cost no gas (ADR 0020).

use alloy_primitives::{Address, TxKind, U256, hex, keccak256};

use super::code::Case;
use super::{SENDER, address};

/// The contracts of [`preparation`], by the nonce that creates each.
const FROZEN: u64 = 0;
const WRITABLE: u64 = 1;
const FORBIDDEN: u64 = 2;
/// The case whose contract must be a writer of [`WRITABLE`].
const GRANTED: &str = "rights: SSTORE, granted";

/// Targets and inputs of the transactions that make the rules.
pub(super) fn preparation(cases: &[Case]) -> Vec<(TxKind, Vec<u8>)> {
    let writes = Case::new("SSTORE", &[], &hex!("5a5f55")).code;
    // Returns the code after these eleven bytes.
    let creation = (TxKind::Create, [&hex!("600b380380600b5f395ff3")[..], &writes].concat());
    let call = |contract: u16, signature: &str, arguments: &[Address]| {
        let mut input = keccak256(signature)[..4].to_vec();
        input.extend(arguments.iter().flat_map(|address| address.into_word().0));
        (TxKind::Call(Address::from_word(U256::from(contract).into())), input)
    };
    let grant = |nonce, account| call(0x1005, "grantWrite(address,address)", &[SENDER.create(nonce), account]);
    let mut transactions = vec![creation; 3];
    transactions.extend([
        call(0x1007, "freeze(address)", &[SENDER.create(FROZEN)]),
        grant(WRITABLE, SENDER),
        grant(FORBIDDEN, Address::repeat_byte(1)),
    ]);
    let writer = cases.iter().position(|case| case.name == GRANTED);
    transactions.extend(writer.map(|number| grant(WRITABLE, address(number))));
    transactions
}

pub(super) fn cases() -> [Case; 3] {
    // A jump to no destination fails the case when the call ends otherwise.
    let is_refused = &hex!("5f57")[..];
    let succeeds = &hex!("155f57")[..];
    let calls = |name, nonce, check: &[u8]| {
        let body = [
            &hex!("5f5f5f5f5f73")[..],
            SENDER.create(nonce).as_slice(),
            &hex!("5af1"),
            check,
        ]
        .concat();
        Case::new(name, &[], &body)
    };
    [
        calls("rights: CALL that is frozen", FROZEN, is_refused),
        calls(GRANTED, WRITABLE, succeeds),
        calls("rights: SSTORE, refused", FORBIDDEN, is_refused),
    ]
}
