//! The accounts of a genesis: their rules, and their way through file and document.

use alloy_primitives::keccak256;
use althing_types::genesis::{
    ACCOUNTS_BYTES_MAX, AccountText, Accounts, AccountsError, Committee, Genesis, Predeploy, Seat, canonical_document,
    differences, genesis_hash, parse_canonical, parse_genesis, render_genesis,
};
use althing_types::permissions::{Grantee, Grantees, Permission};
use althing_types::{Address, GroupId, NodeId, SealerSet, U256};
use serde_json::{Value, json};

fn at(number: u64) -> String {
    format!("0x{number:040x}")
}

const ALICE: u64 = 0xa_11ce_0000;
const BOB: u64 = 0xb_0b00_0000;

fn accounts(list: Value) -> Result<Accounts, AccountsError> {
    serde_json::from_value::<Vec<AccountText>>(list).unwrap().try_into()
}

fn genesis(list: Value) -> Genesis {
    let sealers = SealerSet::new(vec![NodeId::new([1; 64])]);
    Genesis {
        accounts: accounts(list).unwrap(),
        ..Genesis::with_defaults(1, GroupId::try_from(1).unwrap(), sealers).unwrap()
    }
}

#[test]
fn order_and_spelling_of_accounts_change_no_hash() {
    let one = genesis(json!([
        {"address": at(ALICE), "balance": "255", "nonce": 3},
        {"address": at(BOB), "code": "0x60ff", "storage": {"0x1": "0xa"}},
    ]));
    let other = genesis(json!([
        {"address": at(BOB).replace('b', "B"), "balance": "0", "code": "0x60FF", "storage": {"0x01": "0x0A", "0x2": "0x0"}},
        {"address": at(ALICE), "balance": "0xff", "nonce": 3, "code": "0x"},
    ]));
    let hash = |genesis: &Genesis| genesis_hash(genesis, |bytes| keccak256(bytes));
    assert_eq!(hash(&one), hash(&other));
    assert_ne!(hash(&one), hash(&genesis(json!([]))));
    assert_eq!(parse_genesis("file", &render_genesis(&one)).unwrap(), one);
    let document = String::from_utf8(canonical_document(&one)).unwrap();
    let expected = format!(
        r#"{{"accounts":[{{"address":"{}","balance":"255","nonce":3}},{{"address":"{}","code":"0x60ff","storage":{{"0x{:064x}":"0x{:064x}"}}}}],"blockBytes""#,
        at(ALICE),
        at(BOB),
        1,
        10
    );
    assert!(document.starts_with(&expected), "{document}");
    assert_eq!(parse_canonical(document.as_bytes()).unwrap(), one);
    assert!(parse_canonical(document.replace("\"255\"", "\"0xff\"").as_bytes()).is_err());
}

#[test]
fn account_is_refused_with_the_rule_that_it_breaks() {
    for (address, mut account, words) in [
        (0x1000, json!({"balance": "1"}), "system contracts"),
        (0x5003, json!({"code": "0x00"}), "system contracts"),
        (1, json!({"code": "0x00"}), "precompiled"),
        (0x100, json!({"nonce": 1}), "precompiled"),
        (ALICE, json!({"balance": "1"}), "twice"),
        (BOB, json!({"balance": U256::MAX.to_string()}), "the sum of all"),
        (BOB, json!({"balance": "9".repeat(78)}), "its balance is not"),
        (BOB, json!({"balance": "1_000"}), "its balance is not"),
        (BOB, json!({"balance": "0"}), "is empty"),
        (BOB, json!({"storage": {"0x1": "0x1"}}), "no code"),
        (BOB, json!({"code": "0xef0100"}), "0xEF"),
        (BOB, json!({"code": "0x0"}), "even number"),
        (
            BOB,
            json!({"code": format!("0x{}", "00".repeat((256 << 10) + 1))}),
            "at most 196608",
        ),
        (BOB, json!({"code": "0x00", "storage": {"16": "0x1"}}), "key or value"),
        (
            BOB,
            json!({"code": "0x00", "storage": {"0x1": "0x1", "0x01": "0x0"}}),
            "two spellings",
        ),
        (BOB, json!({"nonce": 1_u64 << 53}), "nonce exceeds"),
    ] {
        account["address"] = at(address).into();
        let error = accounts(json!([{"address": at(ALICE), "balance": "1"}, account])).unwrap_err();
        assert!(error.to_string().contains(words), "{words}: {error}");
    }
    let handle = althing_types::genesis::handle_address(1);
    let error = accounts(json!([{"address": handle, "balance": "1"}])).unwrap_err();
    assert!(error.to_string().contains("handles"), "{error}");
    for address in [0, 1, 0x100, 0x8888, 0x1_0000, 0x1_8888, 0xffff_ffff] {
        accounts(json!([{"address": at(address), "balance": U256::MAX.to_string()}])).unwrap();
    }
}

#[test]
fn mistyped_address_is_refused_by_its_checksum() {
    let funded = |address: &str| accounts(json!([{"address": address, "balance": "1"}]));
    funded("0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266").unwrap();
    let error = funded("0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92267").unwrap_err();
    assert!(error.to_string().contains("checksum"), "{error}");
}

#[test]
fn account_may_replace_no_predeploy_and_give_no_code_to_a_seat_or_an_administrator() {
    let address = Predeploy::Create2.address();
    let free = genesis(json!([{"address": address, "code": "0x00"}]));
    let reread = |genesis: &Genesis| parse_genesis("file", &render_genesis(genesis)).map_err(|it| it.to_string());
    reread(&free).unwrap();
    let mut taken = free.clone();
    taken.predeploys.insert(Predeploy::Create2);
    assert!(reread(&taken).unwrap_err().contains("predeploys"));
    let mut seated = free;
    seated.committee.threshold = 50;
    seated.committee.seats.push(Seat {
        account: address,
        weight: 1,
    });
    assert!(
        reread(&seated)
            .unwrap_err()
            .contains("has a seat in the committee or administers")
    );

    let mut administered = seated;
    administered.committee.seats[0].account = Address::repeat_byte(1);
    reread(&administered).unwrap();
    let grantees = Grantees::new([Grantee::Administrator(address)]).unwrap();
    administered.permissions.set(Permission::Deploy, grantees);
    assert!(reread(&administered).unwrap_err().contains("administers a permission"));
    administered.accounts = Accounts::default();
    reread(&administered).unwrap();
    administered.predeploys.insert(Predeploy::Create2);
    assert!(reread(&administered).unwrap_err().contains("administers a permission"));
}

#[test]
fn the_largest_accounts_fit_beside_the_most_members() {
    let code = |bytes: usize| json!([{"address": at(BOB), "code": format!("0x{}", "00".repeat(bytes))}]);
    let most = (ACCOUNTS_BYTES_MAX - code(0).to_string().len()) / 2;
    assert!(matches!(accounts(code(most + 1)), Err(AccountsError::TooLarge(_))));
    let seat = |n| Seat {
        account: Address::repeat_byte(n),
        weight: 1_000_000,
    };
    let largest = Genesis {
        sealers: SealerSet::new((0..=255).map(|n| NodeId::new([n; 64])).collect()),
        committee: Committee {
            seats: (0..=255).map(seat).collect(),
            threshold: 50,
        },
        ..genesis(code(most))
    };
    assert_eq!(parse_canonical(&canonical_document(&largest)).unwrap(), largest);
    assert_eq!(parse_genesis("file", &render_genesis(&largest)).unwrap(), largest);
}

#[test]
fn difference_names_the_account_and_stays_short() {
    let none = genesis(json!([]));
    let some = genesis(json!([{"address": at(BOB), "code": format!("0x{}", "00".repeat(50_000))}]));
    for found in [differences(&none, &some), differences(&some, &none)] {
        assert_eq!(found.len(), 1);
        assert_eq!(found[0].field, format!("accounts[{}]", at(BOB)));
        assert!(found[0].left.len() + found[0].right.len() < 200, "{found:?}");
    }
}
