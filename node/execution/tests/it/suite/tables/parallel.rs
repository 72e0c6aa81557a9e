//! 0x1006 and 0x5002 (docs/spec/ledger.md, "Parallel execution").

use althing_governance::fisco_abi::DagTransfer::*;
use althing_governance::fisco_abi::ParallelConfig::*;
use althing_governance::fisco_abi::{DAG_TRANSFER, PARALLEL_CONFIG};
use althing_types::StateReader;

use super::*;

fn add(name: &str, balance: U256) -> Step {
    step(DAG_TRANSFER, userAddCall::new((name.into(), balance)))
}

fn save(name: &str, amount: u64) -> Step {
    step(DAG_TRANSFER, userSaveCall::new((name.into(), U256::from(amount))))
}

fn draw(name: &str, amount: u64) -> Step {
    step(DAG_TRANSFER, userDrawCall::new((name.into(), U256::from(amount))))
}

fn pay(from: &str, to: &str, amount: u64) -> Step {
    let arguments = (from.into(), to.into(), U256::from(amount));
    step(DAG_TRANSFER, userTransferCall::new(arguments))
}

fn balance(name: &str) -> Step {
    step(DAG_TRANSFER, userBalanceCall::new((name.into(),)))
}

fn declare(signature: &str, keys: U256) -> Step {
    let arguments = (place(1), signature.into(), keys);
    step(PARALLEL_CONFIG, registerParallelFunctionInternalCall::new(arguments))
}

fn withdraw(signature: &str) -> Step {
    let arguments = (place(1), signature.into());
    step(PARALLEL_CONFIG, unregisterParallelFunctionInternalCall::new(arguments))
}

#[test]
fn dag_transfer_keeps_balances_and_returns_fisco_s_codes() {
    let mut tables = Tables::new();
    for (index, (step, code)) in [
        (add("ann", U256::ZERO), 0),
        (add("ann", U256::ONE), -51_403),
        (add("rich", U256::MAX), 0),
        (add("", U256::ONE), -51_400),
        (save("ann", 10), 0),
        (save("bob", 5), 0),
        (save("", 0), -51_400),
        (save("ann", 0), -51_401),
        (save("rich", 1), -51_405),
        (draw("bob", 5), 0),
        (draw("bob", 1), -51_404),
        (draw("", 1), -51_400),
        (draw("bob", 0), -51_401),
        (draw("eve", 1), -51_402),
        (pay("ann", "cy", 3), 0),
        (pay("ann", "ann", 99), 0),
        (pay("ann", "", 1), -51_400),
        (pay("ann", "cy", 0), -51_401),
        (pay("eve", "cy", 1), -51_402),
        (pay("ann", "eve", 8), -51_404),
        (pay("ann", "rich", 1), -51_405),
    ]
    .into_iter()
    .enumerate()
    {
        assert_eq!(tables.code(&[step]), code, "{index}");
    }
    for (name, code, amount) in [
        ("ann", 0, 7),
        ("bob", 0, 0),
        ("cy", 0, 3),
        ("eve", -51_402, 0),
        ("", -51_400, 0),
    ] {
        assert_eq!(tables.output(&[balance(name)]), (int(code), int(amount)).abi_encode());
    }
    tables.raises(&[save(&"n".repeat(256), 1)], "-50005");
}

#[test]
fn any_declaration_is_recorded_under_the_function_s_selector() {
    let mut tables = Tables::new();
    for signature in ["transfer(string,string,uint256)", "", "((,\u{e9}"] {
        let slot = U256::from_be_slice(&[place(1).as_slice(), &evm_hash(signature.as_bytes())[..4]].concat());
        for (step, is_declared) in [
            (declare(signature, U256::ZERO), true),
            (declare(signature, U256::MAX), true),
            (withdraw(signature), false),
            (withdraw(signature), false),
        ] {
            assert_eq!(tables.code(&[step]), 0);
            let word = tables.chain.state.storage(&PARALLEL_CONFIG, &slot).unwrap();
            assert_eq!(!word.is_zero(), is_declared);
        }
    }
    let (to, input) = declare("f()", U256::ONE);
    tables.raises(&[(to, input[..40].to_vec())], "do not fit");
}

#[test]
fn both_contracts_have_both_selector_sets() {
    let keccak = hex!("0553904e 11e3f2af 3fe8e3f5 e555f3d9 ff2b0127 0b37617b 1536aedd");
    let sm3 = hex!("dc536a62 714c65bd ebceb511 622793a5 2f327550 1626c092 01d04396");
    for selectors in [keccak, sm3] {
        let mut tables = Tables::new();
        let declarations = [declare("f()", U256::ONE), withdraw("f()")];
        let changes = [add("a", U256::from(9)), save("a", 4), draw("a", 2), pay("a", "b", 1)];
        let steps = declarations.into_iter().chain(changes).chain([balance("a")]);
        let outputs = steps.zip(selectors.chunks(4)).map(|((to, input), selector)| {
            let input = [selector, &input[4..]].concat();
            tables.output(&[(to, input)]).to_vec()
        });
        assert_eq!(outputs.collect::<Vec<_>>().concat(), words(&[0, 0, 0, 0, 0, 0, 0, 10]));
    }
}
